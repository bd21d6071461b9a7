/** Nothing says that a payment is under way, so a second one starts. Set the state first. */
import { Hall, hallWorld } from "../hall.ts";

export class PaysTwice extends Hall {
  protected override beginPayment() {
    this.timer?.cancel();
  }
}

export default hallWorld(PaysTwice);
