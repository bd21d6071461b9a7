/**
 * JSON in HTTP requests: reads arguments from a body, in which `__proto__` is a key like any other. Also the details of
 * errors as JSON. Answers are in json-answer.ts.
 */
import { isUtf8 } from "node:buffer";
import { MaceKenError } from "../../base/error.ts";
import { copyArguments } from "../../turn/state/payload.ts";
import { fieldText } from "../../observe/words/field-text.ts";
import { findChangedNumber, type ChangedNumber } from "./json-numbers.ts";

/**
 * Throws MK_HTTP_BAD_REQUEST if the body is not UTF-8, not JSON, nested too deep, or not an array, and
 * MK_ARGUMENTS_INVALID for numbers that would arrive as different ones.
 */
export function parseArguments(body: Buffer, maxDepth: number, what = "the body"): readonly unknown[] {
  // Without this check, bad bytes would silently become U+FFFD.
  if (!isUtf8(body)) throw bad(`${what} is not UTF-8`);
  if (body.length > maxDepth) refuseDepth(body, maxDepth, what);
  return parseText(body.toString("utf8", hasByteOrderMark(body) ? byteOrderMarkBytes : 0), what);
}

/** The same for text that is short enough to be parsed without a look at its depth. */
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

/**
 * Some editors and programs write a byte order mark at the start of UTF-8; a reader may skip it (RFC 8259, section
 * 8.1).
 */
function hasByteOrderMark(body: Buffer): boolean {
  return body[0] === 0xef && body[1] === 0xbb && body[2] === 0xbf;
}

const byteOrderMarkBytes = 3;
const longestShown = 50;

function wouldChange({ text, value, path: [argument, ...path] }: ChangedNumber): MaceKenError {
  const place = path.map((step) => (typeof step === "number" ? `[${step}]` : fieldText(shortened(step)))).join("");
  const message = `${shortened(text)} would arrive as ${value}`;
  return new MaceKenError("MK_ARGUMENTS_INVALID", `arguments[${argument}]${place}: ${message}`, {
    remedy: "Send it as a string: a number keeps about 16 digits.",
    details: [{ argument, path: path.map(String), message }],
  });
}

function shortened(text: string): string {
  return text.length > longestShown ? `${text.slice(0, longestShown)}…` : text;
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

const mostHoles = 10_000;

/**
 * The JSON value that is nearest to `value`, or null if there is none. For the details of errors: sending an error must
 * not fail because of its content.
 */
export function nearestJson(value: unknown): unknown {
  if (value === undefined) return null;
  try {
    const text = JSON.stringify(value, (_, part: unknown) => {
      if (typeof part === "bigint") return String(part);
      // A few bytes can describe an array with millions of holes, and JSON would write out each of them.
      if (Array.isArray(part) && part.length > Object.keys(part).length + mostHoles) return null;
      if (part instanceof Map) return [...part];
      if (part instanceof Set) return [...part];
      return part instanceof Error ? { name: part.name, message: part.message } : part;
    }) as string | undefined;
    return text === undefined ? null : JSON.parse(text);
  } catch {
    return null;
  }
}
