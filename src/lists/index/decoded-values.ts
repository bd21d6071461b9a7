/**
 * The decoded values of a segment's rows, for callbacks whose results cannot be kept or change with each call. Copying one is six times as fast
 * as decoding it (`bench select`, a new number each time). Only *plain trees* are kept: values of primitives, plain objects, dense arrays and
 * dates, in which no object occurs twice.
 */
import { refAddress } from "../../codec/ref-value.ts";
import type { Segment } from "./segment.ts";
import { withRoom } from "./typed-arrays.ts";

/** About what V8 needs for each of these, beside the characters of a string. */
const bytesOf = { slot: 8, number: 16, string: 24, container: 64, date: 112 } as const;
/** This bounds the recursion, and the search for an object that occurs twice. */
const maxObjects = 16;
/** How a reader gets its copy of a row. */
const [unknown, decoding, spreading, copying] = [0, 1, 2, 3];

export class KeptValues {
  memoryBytes = 0;
  readonly #values: unknown[] = [];
  #ways = new Uint8Array(0);

  /** Returns a new copy. */
  valueOf(segment: Segment, row: number): unknown {
    const way = row < this.#ways.length ? this.#ways[row] : unknown;
    if (way === spreading) return { ...(this.#values[row] as object) };
    if (way === copying) return copyTree(this.#values[row]);
    const value = segment.valueOf(row);
    if (way === decoding) return value;
    const objects: object[] = [];
    const bytes = measureTree(value, objects);
    const isFlat = objects.length === 1 && Object.getPrototypeOf(value) === Object.prototype;
    this.#ways = withRoom(this.#ways, segment.count);
    this.#ways[row] = bytes === Infinity ? decoding : isFlat ? spreading : copying;
    if (bytes === Infinity) return value;
    while (this.#values.length < row) this.#values.push(undefined);
    this.#values[row] = value;
    this.memoryBytes += bytes + bytesOf.slot;
    return this.valueOf(segment, row);
  }
}

/** About how much memory a decoded message value takes; Infinity unless it is a plain tree. Adds its objects to `objects`. */
function measureTree(value: unknown, objects: object[]): number {
  if (typeof value === "string") return bytesOf.string + 2 * value.length;
  if (typeof value !== "object" || value === null) return bytesOf.number;
  if (objects.length === maxObjects || objects.includes(value) || refAddress(value) !== undefined) return Infinity;
  objects.push(value);
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Date.prototype) return bytesOf.date;
  if (prototype !== Object.prototype && !(prototype === Array.prototype && isDense(value as unknown[])))
    return Infinity;
  let bytes: number = bytesOf.container;
  for (const name in value) bytes += bytesOf.slot + measureTree((value as Record<string, unknown>)[name], objects);
  return bytes;
}

function isDense(array: readonly unknown[]): boolean {
  const names = Object.keys(array);
  return names.length === array.length && names.every((name, at) => name === String(at));
}

function copyTree(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(copyTree);
  if (value instanceof Date) return new Date(value.getTime());
  const copy: Record<string, unknown> = { ...value };
  for (const name in value) {
    const member = (value as Record<string, unknown>)[name];
    if (typeof member === "object") copy[name] = copyTree(member);
  }
  return copy;
}
