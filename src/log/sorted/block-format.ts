/**
 * A block of a sorted file: entries in the order of their keys. Data and both levels of the index use this layout.
 *
 *     u32 count, u32 length of the prefix, the prefix that all keys share
 *     count + 1 offsets of entries: u16, or u32 in a block of more than 65,535 bytes
 *     each entry: varint (4 × length of the suffix + kind), the key's suffix, the value
 *
 * No entry depends on its neighbour, so a block is searched by bisection and read in both directions without being parsed.
 * These functions trust the bytes: sorted-file.ts has compared their checksum.
 */
import { Writer } from "../../codec/writer.ts";
import { getU32 } from "../format/group-format.ts";
import { compareBytes, copyBytes, KeyBytes } from "./key-bytes.ts";

/** The value of a `pointer` entry says where something else is in the file: a block, or a long value. */
export const entryKinds = { inline: 0, tombstone: 1, pointer: 2 } as const;
export type EntryKind = (typeof entryKinds)[keyof typeof entryKinds];

const headerBytes = 8;
const maxNarrowBytes = 0xffff;

export class BlockBuilder {
  readonly lastKey = new KeyBytes();
  /** Whole keys and their values, one after the other. The prefix is known only when the block is complete. */
  readonly #pending = new Writer(256);
  /** Three numbers for each entry: its start in `#pending`, the length of its key, and its kind. */
  #entries: number[] = [];
  #prefixLength = 0;

  get count(): number {
    return this.#entries.length / 3;
  }

  /** About how long the block would be. */
  get sizeBytes(): number {
    return this.#pending.length + this.count * (3 - this.#prefixLength) + this.#prefixLength;
  }

  add(key: KeyBytes, kind: EntryKind, value: Uint8Array): void {
    const pending = this.#pending;
    const start = pending.leaveRoom(key.length + value.length);
    const { bytes } = pending;
    copyBytes(key.bytes, 0, key.length, bytes, start);
    bytes.set(value, start + key.length);
    const maxShared = this.#entries.length === 0 ? key.length : Math.min(key.length, this.#prefixLength);
    let shared = 0;
    while (shared < maxShared && bytes[shared] === key.bytes[shared]) shared++;
    this.#prefixLength = shared;
    this.#entries.push(start, key.length, kind);
    this.lastKey.copyFrom(key);
  }

  /** Appends the block to `out`, and begins an empty one. */
  finish(out: Writer): void {
    const start = out.length;
    this.#write(out, 2);
    if (out.length - start > maxNarrowBytes) {
      out.truncate(start);
      this.#write(out, 4);
    }
    this.#pending.reset();
    this.#entries = [];
    this.#prefixLength = 0;
  }

  #write(out: Writer, width: 2 | 4): void {
    const { count } = this;
    const entries = this.#entries;
    const pending = this.#pending;
    const prefixLength = this.#prefixLength;
    const start = out.length;
    out.u32(count);
    out.u32(prefixLength);
    out.raw(pending.bytes.subarray(0, prefixLength));
    const offsets = out.leaveRoom((count + 1) * width);
    for (let index = 0; index <= count; index++) {
      const offset = out.length - start;
      for (let byte = 0; byte < width; byte++) out.bytes[offsets + index * width + byte] = offset >>> (8 * byte);
      if (index === count) break;
      const from = entries[3 * index]! + prefixLength;
      const end = index + 1 < count ? entries[3 * index + 3]! : pending.length;
      out.uint(4 * (entries[3 * index + 1]! - prefixLength) + entries[3 * index + 2]!);
      const at = out.leaveRoom(end - from);
      copyBytes(pending.bytes, from, end, out.bytes, at);
    }
  }
}

export function entryCount(block: Uint8Array): number {
  return getU32(block, 0);
}

/** The length that a block states, given a reader of its bytes. Undefined if they are not the beginning of a block. */
export function lengthOfBlock(u32At: (offset: number) => number): number | undefined {
  const count = u32At(0);
  const offsets = headerBytes + u32At(4);
  const first = u32At(offsets);
  if (first === offsets + 4 * (count + 1)) return u32At(offsets + 4 * count);
  return (first & maxNarrowBytes) === offsets + 2 * (count + 1)
    ? u32At(offsets + 2 * count) & maxNarrowBytes
    : undefined;
}

/** The position of one entry's fields in its block. It is reused, so that reading allocates nothing. */
export class BlockEntry {
  kind: EntryKind = entryKinds.inline;
  suffixStart = 0;
  valueStart = 0;
  end = 0;

  locate(block: Uint8Array, index: number): this {
    const offsets = headerBytes + getU32(block, 4);
    let at: number;
    if (block.length > maxNarrowBytes) {
      at = getU32(block, offsets + 4 * index);
      this.end = getU32(block, offsets + 4 * index + 4);
    } else {
      const slot = offsets + 2 * index;
      at = block[slot]! | (block[slot + 1]! << 8);
      this.end = block[slot + 2]! | (block[slot + 3]! << 8);
    }
    let byte = block[at++]!;
    this.kind = (byte & 3) as EntryKind;
    let suffixLength = (byte & 0x7f) >> 2;
    for (let shift = 5; byte >= 0x80; shift += 7) {
      byte = block[at++]!;
      suffixLength |= (byte & 0x7f) << shift;
    }
    this.suffixStart = at;
    this.valueStart = at + suffixLength;
    return this;
  }

  readKey(block: Uint8Array, into: KeyBytes): void {
    const prefixLength = getU32(block, 4);
    into.resize(prefixLength + this.valueStart - this.suffixStart);
    copyBytes(block, headerBytes, headerBytes + prefixLength, into.bytes, 0);
    copyBytes(block, this.suffixStart, this.valueStart, into.bytes, prefixLength);
  }
}

const probed = new BlockEntry();

/** The index of the first entry whose key is not less than `key`; the number of entries if there is none. */
export function lowerBound(block: Uint8Array, key: KeyBytes): number {
  const prefixLength = getU32(block, 4);
  const { bytes, length } = key;
  let low = 0;
  let high = entryCount(block);
  const order = compareBytes(block, headerBytes, headerBytes + prefixLength, bytes, Math.min(length, prefixLength));
  if (order !== 0) return order > 0 ? low : high;
  // The entries between two bounds share with the key what both bounds share with it, so comparisons begin after that.
  let sharedLow = prefixLength;
  let sharedHigh = prefixLength;
  while (low < high) {
    const middle = (low + high) >>> 1;
    probed.locate(block, middle);
    // The index in the block at which the entry's key would begin if it had its prefix.
    const start = probed.suffixStart - prefixLength;
    const entryLength = probed.valueStart - start;
    const maxShared = Math.min(length, entryLength);
    let shared = Math.min(sharedLow, sharedHigh);
    while (shared < maxShared && block[start + shared] === bytes[shared]) shared++;
    if (shared < maxShared ? block[start + shared]! < bytes[shared]! : entryLength < length) {
      low = middle + 1;
      sharedLow = shared;
    } else {
      high = middle;
      sharedHigh = shared;
    }
  }
  return low;
}
