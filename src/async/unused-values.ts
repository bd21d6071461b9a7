/**
 * What a suspended function keeps of variables that it does not need any more. A later text of the function may need
 * them, for a log line perhaps (moved-frames.ts). Only small values are kept, and only such as surely persist, so no
 * call takes much more room, or fails for a value that it has no use for.
 */
import { refAddress } from "../codec/ref-value.ts";
import { runningHeap } from "../heap/changes/barrier.ts";
import { shapeIn } from "../heap/objects/mark.ts";

const maxTextLength = 100;
/** How many values an object may consist of, with itself and those inside it. */
const maxValues = 20;

/** What came with the message that is being handled: nothing but its handler refers to it. */
let arrived: readonly unknown[] | undefined = [];

/** `args`: those of the message that is being handled, if there is one. Undefined: functions keep no spare values. */
export function keepUnusedValues(args: readonly unknown[] | undefined): void {
  arrived = args;
}

/** The frame itself stands for a value that is not kept: a program never has it. */
export function unusedValue(frame: object, value: unknown): unknown {
  if (arrived === undefined || value === frame) return frame;
  if (typeof value === "object" && value !== null && refAddress(value) === undefined) {
    const heap = shapeIn(value)?.heap;
    const persists = heap === undefined ? arrived.includes(value) : heap === runningHeap();
    if (!persists) return frame;
  }
  return roomAfter(value, maxValues) >= 0 ? value : frame;
}

/**
 * How many more values there is room for after this one; negative if it does not fit. Instances of classes never do: a
 * later version of the program may not have the class.
 */
function roomAfter(value: unknown, room: number): number {
  if (room <= 0) return -1;
  switch (typeof value) {
    case "string":
      return value.length <= maxTextLength ? room - 1 : -1;
    case "number":
    case "boolean":
    case "undefined":
      return room - 1;
    case "object":
      return value === null || refAddress(value) !== undefined ? room - 1 : roomAfterObject(value, room);
    default:
      return -1;
  }
}

function roomAfterObject(object: object, room: number): number {
  const isArray = Array.isArray(object);
  if (isArray && object.length > room) return -1;
  if (Object.getPrototypeOf(object) !== (isArray ? Array.prototype : Object.prototype)) return -1;
  let left = room - 1;
  for (const key in object) {
    left = roomAfter((object as Record<string, unknown>)[key], left);
    if (left < 0) break;
  }
  return left;
}
