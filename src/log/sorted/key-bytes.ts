/**
 * The keys of sorted files as bytes. Each UTF-16 code unit is encoded by itself in the manner of UTF-8 (as in CESU-8), so
 * every string has an encoding, and the order of the bytes is the order of the code units.
 */
import { readNarrow } from "../../codec/narrow-text.ts";

/** More arguments than this could overflow the stack. */
const maxUnitsPerCall = 4096;
const beyondAscii = /[\x80-\xff]/;

/** A reusable buffer for one key. */
export class KeyBytes {
  bytes: Uint8Array = new Uint8Array(64);
  length = 0;

  /** Sets the length. The bytes that were there are kept. */
  resize(length: number): void {
    if (length > this.bytes.length) {
      const grown = new Uint8Array(2 * length);
      grown.set(this.bytes);
      this.bytes = grown;
    }
    this.length = length;
  }

  encode(key: string): this {
    this.resize(3 * key.length);
    const { bytes } = this;
    let at = 0;
    for (let index = 0; index < key.length; index++) {
      const unit = key.charCodeAt(index);
      if (unit < 0x80) {
        bytes[at++] = unit;
        continue;
      }
      if (unit < 0x800) bytes[at++] = 0xc0 | (unit >> 6);
      else {
        bytes[at++] = 0xe0 | (unit >> 12);
        bytes[at++] = 0x80 | ((unit >> 6) & 0x3f);
      }
      bytes[at++] = 0x80 | (unit & 0x3f);
    }
    this.length = at;
    return this;
  }

  decode(): string {
    const { bytes, length } = this;
    const narrow = readNarrow(bytes, 0, length);
    if (!beyondAscii.test(narrow)) return narrow;
    let text = "";
    let units: number[] = [];
    for (let at = 0; at < length;) {
      const first = bytes[at++]!;
      if (first < 0x80) units.push(first);
      else if (first < 0xe0) units.push(((first & 0x1f) << 6) | (bytes[at++]! & 0x3f));
      else units.push(((first & 0x0f) << 12) | ((bytes[at++]! & 0x3f) << 6) | (bytes[at++]! & 0x3f));
      if (units.length === maxUnitsPerCall) {
        text += String.fromCharCode(...units);
        units = [];
      }
    }
    return text + String.fromCharCode(...units);
  }

  copyFrom(other: KeyBytes): void {
    this.resize(other.length);
    copyBytes(other.bytes, 0, other.length, this.bytes, 0);
  }

  /** Negative if this key sorts before the other one, and 0 if they are equal. */
  compare(other: KeyBytes): number {
    return compareBytes(this.bytes, 0, this.length, other.bytes, other.length);
  }

  /** FNV-1a. Bloom filters store its results, so it belongs to the format. */
  hash(): number {
    const { bytes, length } = this;
    let hash = 0x811c9dc5 | 0;
    for (let at = 0; at < length; at++) hash = Math.imul(hash ^ bytes[at]!, 0x01000193);
    return hash;
  }
}

export function compareBytes(a: Uint8Array, aStart: number, aEnd: number, b: Uint8Array, bLength: number): number {
  const length = Math.min(aEnd - aStart, bLength);
  for (let at = 0; at < length; at++) {
    const difference = a[aStart + at]! - b[at]!;
    if (difference !== 0) return difference;
  }
  return aEnd - aStart - bLength;
}

/** For a few bytes, a loop is faster than making a view. */
export function copyBytes(from: Uint8Array, start: number, end: number, to: Uint8Array, at: number): void {
  if (end - start > 48) to.set(from.subarray(start, end), at);
  else for (let index = start; index < end; index++) to[at + index - start] = from[index]!;
}
