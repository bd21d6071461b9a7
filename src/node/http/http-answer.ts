/**
 * The HTTP answers to outcomes and errors: status, media type and body. In JSON, an answer is what JSON.stringify makes
 * of it, so a Date becomes its ISO text, and a property that is undefined is left out. Sends nothing.
 */
import type { ErrorCode } from "../../base/error-codes.ts";
import { MaceKenError } from "../../base/error.ts";
import { bareRejection, type Rejection, type Outcome } from "../../base/rejection.ts";
import { errorBody, statusOf } from "./http-errors.ts";
import { withDoubt } from "../../codec/outcome-bytes.ts";
import type { HttpAnswer, MessageHeaders, HeadFault } from "./http-exchange.ts";
import { didNotRunHeader, encodeOutcome, statusHeader, valueMediaType } from "./http-protocol.ts";
import { answerFormat, mayRepeat, type BodyFormat } from "./http-request.ts";
import { jsonBytes } from "./json-bytes.ts";
import { refAddress } from "../../codec/ref-value.ts";
import { codecOf, shownAs } from "../../codec/value-codec.ts";
import { fieldText } from "../../observe/format/field-text.ts";

const jsonHeaders = ["content-type", "application/json"];
export const uncachedJsonHeaders: readonly string[] = [...jsonHeaders, "cache-control", "no-store"];
const valueHeaders = ["content-type", valueMediaType];

/**
 * Status 401 requires a challenge. Only the program knows which credentials it accepts, and for Bearer browsers show no
 * login dialog.
 */
export const challenge: [string, string] = ["www-authenticate", "Bearer"];

export interface AnswerOptions {
  /** For an error, the default is JSON. */
  readonly format: BodyFormat;
  readonly maxDepth: number;
  /** Overrides the status that belongs to the error's code. */
  readonly status?: number | undefined;
  /** The status that the app has chosen for a Rejection. `client()` gets it in a header, because it tries again after some statuses. */
  readonly chosen?: number | undefined;
  /** The refused request may repeat one that has run, because its idempotency key has not been checked. */
  readonly isRepeated?: boolean;
  /** The methods that the path supports, for status 405. */
  readonly allow?: string | undefined;
}

/** JSON that is about `maxTextLength` long or longer is returned as bytes. */
export function outcomeAnswer(outcome: Outcome<unknown>, options: AnswerOptions, maxTextLength = Infinity): HttpAnswer {
  if (!outcome.ok) return errorAnswer(outcome.error, options);
  const { value } = outcome;
  try {
    if (options.format === "value") return { status: 200, headers: valueHeaders, body: encodeOutcome(outcome) };
    const loss = findLoss(value, options.maxDepth);
    if (loss !== undefined)
      return errorAnswer(notAcceptable(`the request was carried out, but ${loss}`, false), options);
    const body = checkedLength < maxTextLength ? (JSON.stringify(value) ?? "null") : jsonBytes(value);
    return { status: 200, headers: jsonHeaders, body };
  } catch (error) {
    if (!isTooLong(error)) throw error;
    const what = "the request was carried out, but its answer is too long to be sent";
    const remedy = "Let the handler answer in parts, such as a page of a list.";
    const told = new MaceKenError("MK_HTTP_NOT_ACCEPTABLE", what, { remedy, certainlyDidNotRun: false });
    return errorAnswer(told, options);
  }
}

/** The error that undoes a turn whose answer JSON cannot represent; undefined if it can. */
export function lostInJson(value: unknown, maxDepth: number): MaceKenError | undefined {
  const loss = findLoss(value, maxDepth);
  return loss === undefined ? undefined : notAcceptable(`the request changed nothing, because ${loss}`, true);
}

function notAcceptable(message: string, certainlyDidNotRun: boolean): MaceKenError {
  return new MaceKenError("MK_HTTP_NOT_ACCEPTABLE", `${message}, which JSON cannot represent`, { certainlyDidNotRun });
}

export function errorAnswer(given: Rejection | MaceKenError, options: Partial<AnswerOptions> = {}): HttpAnswer {
  const error = options.isRepeated === true && given instanceof MaceKenError ? withDoubt(given) : given;
  const isValue = options.format === "value";
  const bodyOf = (told: Rejection | MaceKenError): string | Buffer =>
    isValue ? encodeOutcome({ ok: false, error: told }) : errorBody(told);
  let body: string | Buffer;
  try {
    body = bodyOf(error);
  } catch (thrown) {
    if (!isTooLong(thrown)) throw thrown;
    body = bodyOf(shortened(error));
  }
  const status = options.status ?? (isValue ? undefined : options.chosen) ?? statusOf(error);
  const headers = [...(isValue ? valueHeaders : jsonHeaders)];
  if (error instanceof MaceKenError) headers.push(didNotRunHeader, String(error.certainlyDidNotRun));
  if (isValue && options.chosen !== undefined) headers.push(statusHeader, String(options.chosen));
  if (status === 401) headers.push(...challenge);
  if (status === 415) headers.push(...acceptedInstead(error));
  if (status === 503) headers.push("retry-after", "1");
  if (options.allow !== undefined) headers.push("allow", options.allow);
  return { status, headers, body };
}

/** The answer to a request that is refused before it is read, in the format that it asks for. */
export function refusalAnswer(
  { status, error }: Omit<HeadFault, "status"> & { readonly status?: number },
  headers: MessageHeaders,
): HttpAnswer {
  return errorAnswer(error, { format: answerFormat(headers), status, isRepeated: mayRepeat(headers) });
}

/** A client must be able to tell whether the compression or the type was wrong. */
function acceptedInstead({ details }: Rejection | MaceKenError): string[] {
  const { acceptEncoding } = (details ?? {}) as { readonly acceptEncoding?: string };
  return acceptEncoding === undefined ? ["accept", "application/json"] : ["accept-encoding", acceptEncoding];
}

/** `more`: names and values in turn. */
export function withHeaders({ status, headers, body }: HttpAnswer, ...more: readonly string[]): HttpAnswer {
  return { status, headers: [...headers, ...more], body };
}

export function textAnswer(type: string, body: string): HttpAnswer {
  return { status: 200, headers: ["content-type", type], body };
}

/**
 * JavaScript limits the length of strings and arrays. A handler's answer may need more, which must not end the node.
 */
function isTooLong(error: unknown): boolean {
  return error instanceof RangeError;
}

function shortened(error: Rejection | MaceKenError): Rejection | MaceKenError {
  const message = `${error.message.slice(0, 1_000)}…`;
  return error instanceof MaceKenError
    ? new MaceKenError(error.code as ErrorCode, message, {
        remedy: error.remedy,
        certainlyDidNotRun: error.certainlyDidNotRun,
      })
    : bareRejection(error, message);
}

/**
 * The limit for the steps of checking one answer. JSON repeats a shared object at each occurrence, so a few objects can
 * expand to a huge text.
 */
const maxSteps = 50_000_000;
/** JSON writes `null` for each hole of a sparse array, and a few bytes can describe billions of holes. */
const maxHoles = 10_000;

/** The objects that contain the value being checked, from the root on. Empty between calls. */
const ancestors: object[] = [];
let stepsLeft = 0;
/** About how long the JSON text of the value is that `findLoss` has checked last. */
let checkedLength = 0;

/**
 * What JSON would lose of the value (a Map, NaN) or cannot express (a bigint, a cycle), in words that begin with its
 * path; undefined if nothing. Such an answer must not be sent as if nothing were missing.
 */
export function findLoss(value: unknown, maxDepth: number): string | undefined {
  stepsLeft = maxSteps;
  checkedLength = 0;
  const loss = lossOf(value, maxDepth);
  if (ancestors.length > 0) ancestors.length = 0;
  return loss === undefined ? undefined : `answer${loss}`;
}

/** About how long the value is as JSON, as far as JSON can represent it. */
export function estimateJsonLength(value: unknown, maxDepth: number): number {
  findLoss(value, maxDepth);
  return checkedLength;
}

function lossOf(value: unknown, maxDepth: number): string | undefined {
  if (typeof value === "object" && value !== null) return lossOfObject(value, maxDepth);
  checkedLength += typeof value === "string" ? value.length : 8;
  if (typeof value === "number") return Number.isFinite(value) ? undefined : ` is ${value}`;
  if (typeof value === "bigint") return " is a bigint";
  return typeof value === "function" || typeof value === "symbol" ? ` is a ${typeof value}` : undefined;
}

function lossOfObject(value: object, maxDepth: number): string | undefined {
  if (ancestors.length >= maxDepth) return ` is nested deeper than ${maxDepth}`;
  if (ancestors.includes(value)) return " contains itself";
  if (codecOf(value) !== undefined || value instanceof Date) return lossOfConverted(value, maxDepth);
  const prototype: unknown = Object.getPrototypeOf(value);
  const isArray = Array.isArray(value);
  if (!isArray && prototype !== Object.prototype && prototype !== null)
    return refAddress(value) === undefined ? ` is ${nameOf(value)}` : undefined;
  const keys = Object.keys(value);
  if (isArray && keys.length !== value.length) {
    // The own keys of an array begin with its indexes.
    if (keys.length > value.length || !/^\d+$/.test(keys.at(-1) ?? "0"))
      return ` has the property ${JSON.stringify(keys.at(-1))}`;
    if (value.length - keys.length > maxHoles) return ` has ${value.length - keys.length} empty places`;
  }
  stepsLeft -= keys.length + ancestors.length;
  if (stepsLeft < 0) return " has too many parts";
  ancestors.push(value);
  for (const key of keys) {
    checkedLength += key.length;
    const loss = lossOf((value as Record<string, unknown>)[key], maxDepth);
    if (loss !== undefined) return `${isArray ? `[${key}]` : fieldText(key)}${loss}`;
  }
  ancestors.pop();
  return undefined;
}

/** Checks a value that has its own `toJSON`. */
function lossOfConverted(value: object, maxDepth: number): string | undefined {
  const { toJSON } = value as { toJSON?: unknown };
  if (typeof toJSON !== "function") return ` is ${nameOf(value)}, which has no method toJSON`;
  let converted: unknown;
  try {
    converted = toJSON.call(value);
  } catch {
    // The caller gets this text, so it does not quote the bug.
    return ` is ${nameOf(value)}, whose method toJSON threw an error`;
  }
  if (value instanceof Date) return converted === null ? " is an invalid Date" : undefined;
  return lossOf(converted, maxDepth);
}

function nameOf(value: object): string {
  const { constructor } = Object.getPrototypeOf(value) as { readonly constructor?: { readonly name?: string } };
  const name = shownAs(value)?.name ?? constructor?.name ?? "object";
  return `${/^[AEIOU]/.test(name) ? "an" : "a"} ${name}`;
}
