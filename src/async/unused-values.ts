/**
 * Decides which values a suspended function keeps although it no longer uses them. A later version of the function may
 * need them, for a log line perhaps (moved-frames.ts). Only small values that are certain to persist are kept, so that
 * no call grows much, or fails because of a value that it does not use.
 */
import { refAddress } from "../codec/ref-value.ts";
import { runningHeap } from "../heap/changes/barrier.ts";
import { shapeIn } from "../heap/objects/mark.ts";

const maxTextLength = 100;
/** How many values an object may consist of, with itself and those inside it. */
const maxValues = 20;

/** The arguments of the message that is being handled. Only its handler refers to them. */
let messageArgs: readonly unknown[] | undefined = [];

/**
 * `args` are the arguments of the message that is being handled, if there is one. With undefined, functions keep no
 * unused values.
 */
export function keepUnusedValues(args: readonly unknown[] | undefined): void {
  messageArgs = args;
}

/**
 * Returns the value if it is to be kept, and otherwise the frame. The frame is a safe marker, because a program never
 * gets hold of it.
 */
export function unusedValue(frame: object, value: unknown): unknown {
  if (messageArgs === undefined || value === frame) return frame;
  if (typeof value === "object" && value !== null && refAddress(value) === undefined) {
    const heap = shapeIn(value)?.heap;
    const persists = heap === undefined ? messageArgs.includes(value) : heap === runningHeap();
    if (!persists) return frame;
  }
  return roomAfter(value, maxValues) >= 0 ? value : frame;
}

/**
 * How many more values there is room for after this one; negative if it does not fit. Instances of classes never fit,
 * because a later version of the program may not have the class.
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
