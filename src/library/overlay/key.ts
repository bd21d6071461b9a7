/**
 * Keys: positions on a ring of 2^128, for nodes and for anything stored by name. A key is a string of 32 hexadecimal
 * digits. So keys are readable in logs, compare like numbers, and share prefixes as Pastry needs it. Pure; holds no
 * state.
 */
import { createHash } from "node:crypto";

/**
 * 32 digits, lower case.
 * @example
 * const key: Key = keyOf("apples"); // 32 digits
 */
export type Key = string;

export const keyDigits = 32;

/**
 * The key of a name: the first half of its SHA-256, which spreads any names evenly over the ring.
 * @example
 * const key = keyOf("apples");
 */
export function keyOf(name: string): Key {
  return createHash("sha256").update(name, "utf8").digest("hex").slice(0, keyDigits);
}

/**
 * Whether a value is a key: 32 hexadecimal digits in lower case.
 * @example
 * const answer: unknown = keyOf("apples");
 * if (isKey(answer)) console.log(distance(answer, keyOf("pears")));
 */
export function isKey(value: unknown): value is Key {
  return typeof value === "string" && /^[0-9a-f]{32}$/.test(value);
}

/**
 * Whether `x` comes after `from` and before `to`, clockwise. If `from` and `to` are the same, that is the whole ring
 * except `from`.
 * @example
 * isBetween(keyAfter(keyOf("ann"), -1n), keyOf("ann"), keyAfter(keyOf("ann"), 1n)); // true
 */
export function isBetween(from: Key, x: Key, to: Key): boolean {
  return from < to ? from < x && x < to : x > from || x < to;
}

/**
 * Like `isBetween`, but includes `to`. In Chord, a node at `to` whose predecessor is at `from` is responsible for these
 * keys.
 * @example
 * isUpTo(keyOf("ann"), keyOf("ben"), keyOf("ben")); // true
 */
export function isUpTo(from: Key, x: Key, to: Key): boolean {
  return x === to || isBetween(from, x, to);
}

/**
 * The distance clockwise, 0 to 2^128 - 1.
 * @example
 * clockwise(keyOf("ann"), keyAfter(keyOf("ann"), 5n)); // 5n
 */
export function clockwise(from: Key, to: Key): bigint {
  return modulo(numberOf(to) - numberOf(from));
}

/**
 * The distance the shorter way round, as Pastry measures it.
 * @example
 * distance(keyOf("ann"), keyAfter(keyOf("ann"), -5n)); // 5n
 */
export function distance(a: Key, b: Key): bigint {
  const there = clockwise(a, b);
  const back = modulo(-there);
  return there < back ? there : back;
}

/**
 * The key `steps` further clockwise; a negative number goes back.
 * @example
 * const next = keyAfter(keyOf("ann"), 1n);
 */
export function keyAfter(from: Key, steps: bigint): Key {
  return modulo(numberOf(from) + steps)
    .toString(16)
    .padStart(keyDigits, "0");
}

/**
 * How many digits two keys have in common at their beginning.
 * @example
 * sharedDigits(keyOf("ann"), keyOf("ann")); // 32
 */
export function sharedDigits(a: Key, b: Key): number {
  let count = 0;
  while (count < keyDigits && a.charCodeAt(count) === b.charCodeAt(count)) count++;
  return count;
}

function numberOf(key: Key): bigint {
  return BigInt(`0x${key}`);
}

function modulo(value: bigint): bigint {
  return BigInt.asUintN(keyDigits * 4, value);
}
