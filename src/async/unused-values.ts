/**
 * Decides which values a suspended function keeps although it no longer uses them. A later version of the function may
 * need them, for a log line perhaps (moved-frames.ts). Only small values that are certain to persist are kept, so that
 * no call grows much, or fails because of a value that it does not use. For a redo (redo-await.ts), the awaited effect or
 * message keeps the other *operands* of its expression, where that costs only a few bytes.
 */
import { refAddress } from "../codec/ref-value.ts";
import { runningHeap } from "../heap/changes/barrier.ts";
import { shapeIn } from "../heap/objects/mark.ts";
import { ownCopy } from "../heap/own-copy.ts";
import { DurablePromise } from "./durable-promise.ts";

const maxTextLength = 100;
/** How many values an object may consist of, with itself and those inside it. */
const maxValues = 20;
/** About how many bytes the copy of an operand may have. */
const maxOperandBytes = 48;

/** By the name of a variable: its position among the arguments of the step, or its value. A frame keeps all numbers itself. */
export type Operands = Record<string, unknown>;

/** The reply of the effect or message that the turn has asked for last, and its arguments. */
let lastReply: { operands?: Operands } | undefined;
let lastArgs: readonly unknown[] | undefined;

export function noteStep(reply: typeof lastReply, args: typeof lastArgs): void {
  lastReply = reply;
  lastArgs = args;
}

/** The arguments of the message that is being handled. Only its handler refers to them. */
let messageArgs: readonly unknown[] | undefined = [];

/**
 * `args` are the arguments of the message that is being handled, if there is one. With undefined, functions keep no
 * unused values.
 */
export function keepUnusedValues(args: readonly unknown[] | undefined): void {
  messageArgs = args;
  noteStep(undefined, undefined);
}

/**
 * Returns the value if it is to be kept, and otherwise the frame. The frame is a safe marker, because a program never
 * gets hold of it.
 */
export function unusedValue(frame: object, value: unknown, awaited?: unknown, name?: string): unknown {
  if (messageArgs === undefined || value === frame) return frame;
  const isObject = typeof value === "object" && value !== null && refAddress(value) === undefined;
  const heap = isObject ? shapeIn(value)?.heap : undefined;
  const persists = !isObject || (heap === undefined ? messageArgs.includes(value) : heap === runningHeap());
  if (persists && roomAfter(value, maxValues) >= 0) return value;
  const step = awaited instanceof DurablePromise ? (awaited.source as DurablePromise | null)?.source : awaited;
  if (name !== undefined && step === lastReply && step !== undefined) keepOperand(name, value, heap === runningHeap());
  return frame;
}

function keepOperand(name: string, value: unknown, isInState: boolean): void {
  const position = isInState ? -1 : lastArgs!.indexOf(value);
  if (position < 0 && !isInState && bytesOf(value, maxOperandBytes) > maxOperandBytes) return;
  lastReply!.operands ??= {};
  lastReply!.operands[name] = position >= 0 ? position : isInState ? value : ownCopy(value);
}

/** Estimates the stored size of plain data, and stops counting above `max`. Anything else is infinitely large. */
function bytesOf(value: unknown, max: number): number {
  if (typeof value === "string") return value.length + 1;
  if (typeof value !== "object" || value === null) return roomAfter(value, 1) < 0 ? Infinity : 3;
  if (max < 0 || Object.getPrototypeOf(value) !== (Array.isArray(value) ? Array : Object).prototype) return Infinity;
  let bytes = Array.isArray(value) ? 4 + value.length : 4;
  for (const key in bytes > max ? {} : value) {
    const property = Object.getOwnPropertyDescriptor(value, key)!;
    bytes += "value" in property ? bytesOf(property.value, max - bytes) : Infinity;
    if (bytes > max) break;
  }
  return bytes;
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
