/**
 * A growing byte buffer: integers, doubles, strings and bytes, written in place.
 * Lengths and offsets are in bytes. Strings keep every UTF-16 code unit, lone surrogates too:
 * one byte a unit when all units are below 256, two (little endian) otherwise, so equal strings have equal bytes.
 */
import { assert } from "../base/assert.ts";
import { putNarrow } from "./narrow-text.ts";

export const maxUintBytes = 8;
const scratch = new DataView(new ArrayBuffer(8));
const scratchBytes = new Uint8Array(scratch.buffer);

export class Writer {
  bytes: Uint8Array;
  length = 0;
  /** Caches `bytes.length`, which is slower to read. */
  #capacity: number;

  constructor(capacityBytes = 1024) {
    this.bytes = new Uint8Array(capacityBytes);
    this.#capacity = capacityBytes;
  }

  /** Forgets the content, keeps the buffer. */
  reset(): void {
    this.length = 0;
  }

  /** The content as a view: valid until the next write or reset. */
  view(): Uint8Array {
    return this.bytes.subarray(0, this.length);
  }

  /** A copy of the content. */
  copy(): Uint8Array {
    return this.bytes.slice(0, this.length);
  }

  truncate(length: number): void {
    assert(length <= this.length, "truncate only shortens");
    this.length = length;
  }

  /** The slow path is a separate method, so that its callers stay small enough for the engine to inline. */
  #grow(needed: number): void {
    let capacity = this.#capacity * 2;
    while (capacity < needed) capacity *= 2;
    const grown = new Uint8Array(capacity);
    grown.set(this.bytes.subarray(0, this.length));
    this.bytes = grown;
    this.#capacity = capacity;
  }

  u8(value: number): void {
    const { length } = this;
    if (length === this.#capacity) this.#grow(length + 1);
    this.bytes[length] = value;
    this.length = length + 1;
  }

  /** Leaves room for bytes that are only known later, and returns where it begins. */
  leaveRoom(count: number): number {
    const { length } = this;
    if (length + count > this.#capacity) this.#grow(length + count);
    this.length = length + count;
    return length;
  }

  /** Fixed four bytes, little endian. */
  u32(value: number): void {
    this.patchU32(this.leaveRoom(4), value);
  }

  /** Overwrites four bytes that were written before, for lengths that are only known afterwards. */
  patchU32(at: number, value: number): void {
    const { bytes } = this;
    bytes[at] = value;
    bytes[at + 1] = value >>> 8;
    bytes[at + 2] = value >>> 16;
    bytes[at + 3] = value >>> 24;
  }

  /** A non-negative safe integer, 7 bits a byte, least significant first. */
  uint(value: number): void {
    const { length } = this;
    if (length + maxUintBytes > this.#capacity) this.#grow(length + maxUintBytes);
    if (value < 0x80) {
      this.bytes[length] = value;
      this.length = length + 1;
    } else this.length = putUint(this.bytes, length, value);
  }

  /** Overwrites the bytes before `end` with such an integer, and returns where it begins. */
  patchUintBefore(end: number, value: number): number {
    let at = end - 1;
    for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 0x80)) at--;
    putUint(this.bytes, at, value);
    return at;
  }

  f64(value: number): void {
    scratch.setFloat64(0, value, true);
    this.raw(scratchBytes);
  }

  /** Writes bytes without their length. */
  raw(bytes: Uint8Array): void {
    const at = this.leaveRoom(bytes.length);
    this.bytes.set(bytes, at);
  }

  /** Writes the length of the bytes, then the bytes. */
  blob(bytes: Uint8Array): void {
    this.uint(bytes.length);
    this.raw(bytes);
  }

  /** Writes a header of `units * 2 + wide`, then the string. */
  string(text: string): void {
    const units = text.length;
    const start = this.length;
    this.uint(units * 2);
    const at = this.leaveRoom(units);
    if (putNarrow(this.bytes, at, text)) return;
    this.length = start;
    this.#wideString(text);
  }

  #wideString(text: string): void {
    const units = text.length;
    this.uint(units * 2 + 1);
    let at = this.leaveRoom(units * 2);
    const { bytes } = this;
    for (let i = 0; i < units; i++) {
      const unit = text.charCodeAt(i);
      bytes[at++] = unit;
      bytes[at++] = unit >>> 8;
    }
  }
}

/** Returns where the integer ends. */
function putUint(bytes: Uint8Array, from: number, whole: number): number {
  let at = from;
  let value = whole;
  for (; value >= 0x10000000; value = Math.floor(value / 0x80)) bytes[at++] = (value % 0x80) | 0x80;
  for (; value >= 0x80; value >>>= 7) bytes[at++] = value | 0x80;
  bytes[at] = value;
  return at + 1;
}
