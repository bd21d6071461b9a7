/** Two slips can draw the same number. Count them. */
import { Desk, deskWorld } from "../desk.ts";

export class Draws extends Desk {
  protected override number(): number {
    return Math.floor(Math.random() * 1_000_000);
  }
}

export default deskWorld(Draws);
