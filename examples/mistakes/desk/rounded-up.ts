/** One PIN in 2,000 is rounded up to 1000. Use `Math.floor`. */
import { Desk, deskWorld } from "../desk.ts";

export class Rounds extends Desk {
  protected override pin(): string {
    return `${Math.round(this.turn.random() * 1000)}`.padStart(3, "0");
  }
}

export default deskWorld(Rounds);
