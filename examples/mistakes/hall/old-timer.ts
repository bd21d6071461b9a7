/** The timer of a hold that was given up frees the next customer's seat. Cancel it. */
import { Hall, hallWorld } from "../hall.ts";

export class LeavesTimer extends Hall {
  override giveUp(who: string) {
    this.demandHolder(who);
    this.free();
  }
}

export default hallWorld(LeavesTimer);
