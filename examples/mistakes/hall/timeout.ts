/** A call that has timed out may still succeed. Wait for its answer, or ask the bank to undo it. */
import { Hall, hallWorld } from "../hall.ts";

export class GivesUp extends Hall {
  protected override async charge(who: string) {
    await this.turn.within("5 s", super.charge(who));
  }
}

export default hallWorld(GivesUp);
