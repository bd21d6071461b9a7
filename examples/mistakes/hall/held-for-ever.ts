/** After a declined card the customer keeps the seat, but its timer is gone. Set a new one. */
import { Hall, hallWorld } from "../hall.ts";

export class HoldsOn extends Hall {
  protected override declined() {
    this.state = "held";
  }
}

export default hallWorld(HoldsOn);
