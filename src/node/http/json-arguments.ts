/**
 * Reads arguments from JSON, in which `__proto__` is a key like any other. Refuses what is nested too deep, or has a
 * number that would arrive as a different one. Estimates the memory that a body's values would take, for which
 * http-edge.ts refuses it. Answers are in http-answer.ts.
 */
import { isUtf8 } from "node:buffer";
import { MaceKenError } from "../../base/error.ts";
import { copyArguments } from "../../turn/state/payload.ts";
import { fieldText } from "../../observe/format/field-text.ts";

/**
 * Throws MK_HTTP_BAD_REQUEST if the body is not UTF-8, not JSON, nested too deep, or not an array, and
 * MK_ARGUMENTS_INVALID for numbers that would arrive as different ones.
 */
export function parseArguments(body: Buffer, maxDepth: number, what = "the body"): readonly unknown[] {
  // Without this check, bad bytes would silently become U+FFFD.
  if (!isUtf8(body)) throw bad(`${what} is not UTF-8`);
  if (body.length > maxDepth) refuseDepth(body, maxDepth, what);
  // Some editors and programs write a byte order mark at the start; a reader may skip it (RFC 8259, section 8.1).
  const hasMark = body[0] === 0xef && body[1] === 0xbb && body[2] === 0xbf;
  return parseText(body.toString("utf8", hasMark ? 3 : 0), what);
}

/** Parses text that is too short to exceed the limit of depth. Errors: those of `parseArguments`. */
export function parseText(text: string, what = "the body"): readonly unknown[] {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw bad(`${what} is not JSON: ${(error as Error).message}`);
  }
  if (!Array.isArray(value)) throw bad(`${what} is not a JSON array of arguments`);
  const changed = findChangedNumber(text);
  if (changed !== undefined) throw wouldChange(changed);
  return value;
}

/**
 * The arguments in a body that a framework has parsed. Its own parser does not report numbers that it changed, so large
 * whole numbers are refused. Errors: MK_USAGE if the body was read and thrown away, and those of `parseArguments`.
 */
export function parsedArguments(value: unknown, maxDepth: number): readonly unknown[] {
  if (value === undefined)
    throw new MaceKenError("MK_USAGE", "the body of the request was read before the node got the request", {
      remedy: "Mount the node in front of what reads bodies, or let it keep the result as `request.body`.",
    });
  if (!Array.isArray(value)) throw bad("the body is not a JSON array of arguments");
  refuseChanged(value, [], maxDepth);
  return copyArguments(value, "the body");
}

function refuseChanged(value: unknown, path: readonly (string | number)[], maxDepth: number): void {
  if (typeof value === "number" && !(Number.isInteger(value) ? Number.isSafeInteger(value) : Number.isFinite(value)))
    throw wouldChange({ text: "a number beyond 2^53", value, path });
  if (typeof value !== "object" || value === null) return;
  if (path.length >= maxDepth) throw bad(`the body is nested deeper than ${maxDepth}`);
  for (const [key, part] of Object.entries(value))
    refuseChanged(part, [...path, Array.isArray(value) ? Number(key) : key], maxDepth);
}

const maxShownLength = 50;

function wouldChange({ text, value, path: [argument, ...path] }: ChangedNumber): MaceKenError {
  const location = path.map((step) => (typeof step === "number" ? `[${step}]` : fieldText(shortened(step)))).join("");
  const message = `${shortened(text)} would arrive as ${value}`;
  return new MaceKenError("MK_ARGUMENTS_INVALID", `arguments[${argument}]${location}: ${message}`, {
    remedy: "Send it as a string: a number keeps about 16 digits.",
    details: [{ argument, path: path.map(String), message }],
  });
}

function shortened(text: string): string {
  return text.length > maxShownLength ? `${text.slice(0, maxShownLength)}…` : text;
}

function bad(message: string): MaceKenError {
  return new MaceKenError("MK_HTTP_BAD_REQUEST", message);
}

const quote = 0x22;
const backslash = 0x5c;

/**
 * Refuses a body that is nested too deep. Later code, such as schemas, may process arguments recursively, so the depth
 * is checked here, once, for all of it.
 */
function refuseDepth(body: Buffer, maxDepth: number, what: string): void {
  let depth = 0;
  for (let i = 0; i < body.length; i++) {
    const byte = body[i]!;
    if (byte === quote) {
      for (i++; i < body.length && body[i] !== quote; i++) if (body[i] === backslash) i++;
    } else if (byte === 0x5b || byte === 0x7b) {
      if (++depth > maxDepth) throw bad(`${what} is nested deeper than ${maxDepth}`);
    } else if (byte === 0x5d || byte === 0x7d) depth--;
  }
}

/** The memory that parsed JSON takes, measured on a 64-bit system. */
const objectBytes = 56;
const listBytes = 32;
const stringBytes = 24;
const elementBytes = 8;
/** The largest ratio of memory to text, which `{},` has. */
export const worstFactor = 23;

/**
 * Whether the parsed body would take more than `maxBytes`: three bytes of text can become an object of about sixty.
 * Never returns false for a body that does. Reads only as much of the text as necessary, because reading megabytes
 * takes milliseconds.
 */
export function isTooHeavy(body: Uint8Array, maxBytes: number): boolean {
  if (body.length * worstFactor <= maxBytes) return false;
  let weight = body.length;
  for (let i = 0; i < body.length && weight <= maxBytes; i++) {
    const byte = body[i];
    if (byte === 0x22) {
      weight += stringBytes;
      for (i++; i < body.length && body[i] !== 0x22; i++) if (body[i] === 0x5c) i++;
    } else if (byte === 0x7b) weight += objectBytes;
    else if (byte === 0x5b) weight += listBytes;
    else if (byte === 0x2c) weight += elementBytes;
  }
  return weight > maxBytes;
}

export interface ChangedNumber {
  /** The number as it is written in the text. */
  readonly text: string;
  /** The number that would arrive. */
  readonly value: number;
  /** The keys and indexes that lead to the number. */
  readonly path: readonly (string | number)[];
}

/** Only numbers with 16 digits or with an exponent of three digits can change, and most texts have neither. */
const suspicious = /[\d.]{16}|\d[eE][-+]?\d{3}/;
const numberToken = /[-\d][-+.\deE]*/y;

/**
 * The first number in valid JSON that would arrive as a different one, because a double has only about 16 digits and a
 * largest value (RFC 8259, section 6): identifiers of 64 bits, amounts with many digits, 1e400. Undefined if there is
 * none.
 */
export function findChangedNumber(json: string): ChangedNumber | undefined {
  if (!suspicious.test(json)) return undefined;
  /** For each array or object around the current position: the index, or the key as it is written. */
  const path: (string | number)[] = [];
  let isKeyNext = false;
  for (let at = 0; at < json.length; at++) {
    switch (json.charCodeAt(at)) {
      case 0x5b: // [
        path.push(0);
        break;
      case 0x7b: // {
        path.push("");
        isKeyNext = true;
        break;
      case 0x5d: // ]
      case 0x7d: // }
        path.pop();
        isKeyNext = false;
        break;
      case 0x2c: {
        // ,
        const last = path.at(-1)!;
        if (typeof last === "number") path[path.length - 1] = last + 1;
        else isKeyNext = true;
        break;
      }
      case 0x22: {
        // "
        const end = endOfString(json, at);
        if (isKeyNext) path[path.length - 1] = json.slice(at, end + 1);
        isKeyNext = false;
        at = end;
        break;
      }
      default: {
        numberToken.lastIndex = at;
        if (!numberToken.test(json)) break;
        const end = numberToken.lastIndex;
        const text = json.slice(at, end);
        if (suspicious.test(text) && isChanged(text)) return { text, value: Number(text), path: path.map(keyOf) };
        at = end - 1;
      }
    }
  }
  return undefined;
}

function keyOf(step: string | number): string | number {
  return typeof step === "string" ? (JSON.parse(step) as string) : step;
}

/** The position of the closing quote. */
function endOfString(json: string, from: number): number {
  for (let end = json.indexOf('"', from + 1); ; end = json.indexOf('"', end + 1)) {
    let backslashes = 0;
    while (json.charCodeAt(end - 1 - backslashes) === 0x5c) backslashes++;
    if (backslashes % 2 === 0) return end;
  }
}

/**
 * Whether a number would change. A number that JavaScript writes back in the same way does not change, such as 0.1,
 * although no double is exactly that. So all numbers written by JavaScript pass. Other languages write a double with 17
 * digits or more, such as 0.10000000000000001: that is the same double, so it passes too. This second rule is not for
 * whole numbers: they may be identifiers, in which each digit counts.
 */
function isChanged(text: string): boolean {
  const value = Number(text);
  if (!Number.isFinite(value)) return true;
  const given = digitsOf(text);
  if (given === digitsOf(String(value))) return false;
  if (/^-?\d+$/.test(text)) return true;
  const precision = given.indexOf("e");
  return precision > 100 || value === 0 || given !== digitsOf(value.toPrecision(precision));
}

/** The number in a unique form, without its sign: digits that neither begin nor end with zero, and an exponent. */
function digitsOf(text: string): string {
  const [mantissa = "", exponent = "0"] = (text.startsWith("-") ? text.slice(1) : text).split(/[eE]/);
  const [whole = "", fraction = ""] = mantissa.split(".");
  const digits = whole + fraction;
  let start = 0;
  while (digits[start] === "0") start++;
  let end = digits.length;
  while (end > start && digits[end - 1] === "0") end--;
  return start === end
    ? "0e0"
    : `${digits.slice(start, end)}e${Number(exponent) - fraction.length + digits.length - end}`;
}
