/** Clearing the takings after the report loses what was sold in between. Clear them when it is sent. */
import type { Outcome } from "maceken";
import { Till, tillWorld } from "../till.ts";

export class ClearsLate extends Till {
  protected override report() {
    this.turn.when(this.office.book(this.takings), this.onBooked.bind(this));
  }
  protected override onBooked(outcome: Outcome<void>) {
    if (outcome.ok) this.takings = 0;
  }
}

export default tillWorld(ClearsLate);
