/**
 * The patch of a visit has only the new image of its key, and `maceken log` opens no sorted file. So the head of the record has the bytes
 * in which the earlier image differs. Nothing else reads them. Stored data depend on this format:
 *
 *   NAME, the lengths of the common beginning and end, the bytes between them
 */
import { Reader } from "../../codec/reader.ts";
import { Writer } from "../../codec/writer.ts";

const scratch = new Writer(1024);
const noImage = new Uint8Array(0);

/** `later` is absent if the key has entered the heap. */
export function encodeEarlierImage(name: string, earlier: Uint8Array, later: Uint8Array = noImage): Uint8Array {
  const shorter = Math.min(earlier.length, later.length);
  let start = 0;
  while (start < shorter && earlier[start] === later[start]) start++;
  let end = 0;
  while (start + end < shorter && earlier[earlier.length - 1 - end] === later[later.length - 1 - end]) end++;
  scratch.reset();
  scratch.string(name);
  scratch.uint(start);
  scratch.uint(end);
  scratch.raw(earlier.subarray(start, earlier.length - end));
  return scratch.copy();
}

export interface EarlierImage {
  readonly name: string;
  restore(later: Uint8Array | undefined): Uint8Array;
}

export function decodeEarlierImage(bytes: Uint8Array): EarlierImage {
  const reader = new Reader(bytes);
  const name = reader.string();
  const start = reader.uint();
  const end = reader.uint();
  const middle = reader.raw(reader.remaining);
  const restore = (later = noImage as Uint8Array): Uint8Array =>
    Uint8Array.from([...later.subarray(0, start), ...middle, ...later.subarray(later.length - end)]);
  return { name, restore };
}
