/** The day after the 31st is the 32nd. Add to the time, not to the day of the month. */
import { Desk, deskWorld } from "../desk.ts";

export class CountsDays extends Desk {
  protected override lastDay(): string {
    const today = new Date(this.turn.now()); // here
    return today.toISOString().slice(0, 8) + `${today.getUTCDate() + 1}`.padStart(2, "0");
  }
}

export default deskWorld(CountsDays);
