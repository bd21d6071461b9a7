/** Timers survive a restart, so each start adds another. Give the schedule a `name`. */
import { Till, tillWorld } from "../till.ts";

export class AddsTimers extends Till {
  override restarted() {
    this.turn.every(this.closeDay.bind(this), { cron: "0 2 * * *" });
  }
}

export default tillWorld(AddsTimers);
