/** Outside of `restarted()`, each call of `every` adds a timer. Give the schedule its `name`. */
import { Till, tillWorld } from "../till.ts";

export class AddsTimers extends Till {
  override sell(amount: number) {
    super.sell(amount);
    this.turn.every(this.closeDay.bind(this), { cron: "0 2 * * *" });
  }
}

export default tillWorld(AddsTimers);
