/**
 * The entries that an idempotency key has in the sorted files. Stored data depend on this format.
 *
 *   i KEY             the fingerprint of its request, and the answer
 *   a NAME "\0" KEY   if the request was for the keyed service NAME: what erasing that service needs, so that it need not read `i`
 *   p GIVEN           if a user's page has drawn the key: KEY, which says whose it is (kernel/requests/page-idempotency.ts)
 *
 * KEY is the name in `state.keys`. NAME has no "\0". All three have one layout, so that merging and dividing treat them alike.
 */
import type { KeyRange } from "../../base/sorted-files.ts";
import { Reader } from "../../codec/reader.ts";
import { Writer } from "../../codec/writer.ts";
import { afterAll } from "../state/sorted-texts.ts";

export interface IdempotencyEntry {
  /** Node time of the answer, or of the request while it has none. */
  readonly at: number;
  /** The request has no answer yet, so the entry does not expire. */
  readonly isUnfinished: boolean;
  /** The part among `maxParts` to which a repetition comes. Undefined if the request was for a named service. */
  readonly home: number | undefined;
  /** The length of a long answer that the entry `i` contains, or 0. Only long answers count towards their quota. */
  readonly longBytes: number;
  /** The position of the answer in a file of long answers (state/kept-answers.ts). */
  readonly position: number | undefined;
  /** In `i` the fingerprint, in `a` the fingerprint of the tombstone, and in `p` the KEY. */
  readonly text: string;
  /** As `encodeAnswer` makes it. An entry `a` has it only if the answer holds no data. */
  readonly answer: Uint8Array | undefined;
}

export function requestEntryKey(key: string): string {
  return `i${key}`;
}

/** Undefined for any entry but `i`. */
export function keyInRequestEntry(entryKey: string): string | undefined {
  return entryKey.startsWith("i") ? entryKey.slice(1) : undefined;
}

export function pageEntryKey(given: string): string {
  return `p${given}`;
}

export function erasureEntryKey(name: string, key: string): string {
  return `a${name}\0${key}`;
}

export function parseErasureEntryKey(entryKey: string): { readonly name: string; readonly key: string } {
  const end = entryKey.indexOf("\0");
  return { name: entryKey.slice(1, end), key: entryKey.slice(end + 1) };
}

/** The entries `a` of one service. Stored names have no control characters. */
export function erasureRangeOf(name: string): KeyRange {
  return { from: `a${name}\0`, below: `a${name}\x01` };
}

/** The entries `a` of all services whose names begin with `prefix`. */
export function erasureRangeBelow(prefix: string): KeyRange {
  return { from: `a${prefix}`, below: `a${prefix}${afterAll}` };
}

export function isIdempotencyEntry(entryKey: string): boolean {
  const kind = entryKey[0];
  return kind === "i" || kind === "a" || kind === "p";
}

const scratch = new Writer(1024);

export function encodeEntry(entry: IdempotencyEntry): Uint8Array {
  const { home = -1, position = -1, answer } = entry;
  scratch.reset();
  scratch.f64(entry.at);
  scratch.u8(Number(entry.isUnfinished));
  scratch.uint(home + 1);
  scratch.uint(entry.longBytes);
  scratch.uint(position + 1);
  scratch.string(entry.text);
  if (answer === undefined) return scratch.copy();
  const bytes = new Uint8Array(scratch.length + answer.length);
  bytes.set(scratch.view());
  bytes.set(answer, scratch.length);
  return bytes;
}

export function decodeEntry(bytes: Uint8Array): IdempotencyEntry {
  const reader = new Reader(bytes);
  const at = reader.f64();
  const isUnfinished = reader.u8() === 1;
  const home = readOptional(reader);
  const longBytes = reader.uint();
  const position = readOptional(reader);
  const text = reader.string();
  const answer = reader.done ? undefined : reader.raw(reader.remaining);
  return { at, isUnfinished, home, longBytes, position, text, answer };
}

function readOptional(reader: Reader): number | undefined {
  const value = reader.uint();
  return value === 0 ? undefined : value - 1;
}

export function homeOfEntry(value: Uint8Array): number | undefined {
  return decodeEntry(value).home;
}

/** Takes any entry of a sorted file. `expiredUpTo`: that of `state.idempotency`. */
export function isExpiredEntry(entryKey: string, value: Uint8Array, expiredUpTo: number | undefined): boolean {
  if (expiredUpTo === undefined || !isIdempotencyEntry(entryKey)) return false;
  const reader = new Reader(value);
  return reader.f64() <= expiredUpTo && reader.u8() === 0;
}
