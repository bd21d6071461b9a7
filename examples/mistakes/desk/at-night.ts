/** From 22:00 on, the parcel is ready at 24 or 25 o'clock. Wrap around at midnight. */
import { Desk, deskWorld } from "../desk.ts";

export class NeverWraps extends Desk {
  protected override readyHour(): number {
    return new Date(this.turn.now()).getUTCHours() + 2;
  }
}

export default deskWorld(NeverWraps);
