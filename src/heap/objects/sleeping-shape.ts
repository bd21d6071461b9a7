/**
 * The shape of objects that have left the heap with a sleeping key (images/subgraph-image.ts). The write barrier
 * recognises it, and refuses writes to them.
 */
import { MaceKenError } from "../../base/error.ts";
import { Shape } from "./shapes.ts";

/** This shape belongs to no heap. */
export const sleepingShape = new Shape(undefined as never, 0, { kind: "object" });

export function writeToSleeper(object: object): MaceKenError {
  const name = (Object.getPrototypeOf(object) as object | null)?.constructor?.name || "Object";
  return new MaceKenError("MK_KEY_ASLEEP", `an object (${name}) was changed after its key had gone to sleep`, {
    details: { class: name, keys: Object.keys(object).slice(0, 8) },
  });
}
