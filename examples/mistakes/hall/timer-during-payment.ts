/** The hold can run out while the bank is asked. Cancel its timer before the `await`. */
import { Hall, hallWorld } from "../hall.ts";

export class CancelsLate extends Hall {
  protected override beginPayment() {
    this.state = "paying";
  }
}

export default hallWorld(CancelsLate);
