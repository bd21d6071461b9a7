/** A volatile variable is not stored, and begins again at each start. Count in a field. */
import { volatile } from "maceken";
import { Desk, deskWorld } from "../desk.ts";

let issued = volatile(() => 0);

export class CountsOutside extends Desk {
  protected override number(): number {
    return ++issued;
  }
}

export default deskWorld(CountsOutside);
