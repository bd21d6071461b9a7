/** A seat that is not sold may still be held, or being paid for. Demand that it is free. */
import { Hall, hallWorld } from "../hall.ts";

export class HoldsTooOften extends Hall {
  static override readonly messages: typeof Hall.messages = {
    ...Hall.messages,
    hold: { guard: (hall) => hall.state !== "sold" },
  };
}

export default hallWorld(HoldsTooOften);
