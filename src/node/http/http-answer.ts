/** The HTTP answers to outcomes and errors: status, media type and body. Sends nothing. */
import type { ErrorCode } from "../../base/error-codes.ts";
import { MaceKenError } from "../../base/error.ts";
import { Rejection, type Outcome } from "../../base/rejection.ts";
import { errorBody, statusOf } from "./http-errors.ts";
import { withDoubt } from "../../turn/state/outcome-bytes.ts";
import type { HttpAnswer, MessageHeaders, HeadFault } from "./http-exchange.ts";
import { didNotRunHeader, encodeOutcome, valueMediaType } from "./http-protocol.ts";
import { answerFormat, mayRepeat, type BodyFormat } from "./http-request.ts";
import { findLoss } from "./json-answer.ts";

const jsonHeaders = ["content-type", "application/json"];
const valueHeaders = ["content-type", valueMediaType];

/** Status 401 needs one. The program knows what it accepts; browsers show no window for this one. */
const challenge: [string, string] = ["www-authenticate", "Bearer"];

export interface AnswerOptions {
  readonly format: BodyFormat;
  readonly maxDepth: number;
  /** Overrides the status that belongs to the error's code. */
  readonly status?: number;
  /** The request is refused, and may be the repetition of one that has run: nobody has looked at its key. */
  readonly isRepeated?: boolean;
  /** The methods that the path supports, for status 405. */
  readonly allow?: string;
}

export function outcomeAnswer(outcome: Outcome<unknown>, options: AnswerOptions): HttpAnswer {
  if (!outcome.ok) return errorAnswer(outcome.error, options);
  const { value } = outcome;
  try {
    if (options.format === "value") return { status: 200, headers: valueHeaders, body: encodeOutcome(outcome) };
    const loss = findLoss(value, options.maxDepth);
    if (loss === undefined) return { status: 200, headers: jsonHeaders, body: JSON.stringify(value) ?? "null" };
    return errorAnswer(notAcceptable(`the request was carried out, but ${loss}`, false), options);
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

export function errorAnswer(given: Rejection | MaceKenError, options: AnswerOptions): HttpAnswer {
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
  const status = options.status ?? statusOf(error);
  const headers = [...(isValue ? valueHeaders : jsonHeaders)];
  if (error instanceof MaceKenError) headers.push(didNotRunHeader, String(error.certainlyDidNotRun));
  if (status === 401) headers.push(...challenge);
  if (status === 415) headers.push(...acceptedInstead(error));
  if (status === 503) headers.push("retry-after", "1");
  if (options.allow !== undefined) headers.push("allow", options.allow);
  return { status, headers, body };
}

export function faultAnswer({ status, error }: HeadFault, headers: MessageHeaders): HttpAnswer {
  return errorAnswer(error, {
    format: answerFormat(headers),
    maxDepth: 0,
    status,
    isRepeated: mayRepeat(headers),
  });
}

/** A client must be able to tell whether the compression or the type was wrong. */
function acceptedInstead({ details }: Rejection | MaceKenError): string[] {
  const { acceptEncoding } = (details ?? {}) as { readonly acceptEncoding?: string };
  return acceptEncoding === undefined ? ["accept", "application/json"] : ["accept-encoding", acceptEncoding];
}

export function textAnswer(type: string, body: string): HttpAnswer {
  return { status: 200, headers: ["content-type", type], body };
}

/** What belongs to the connection on which the program itself got the Response. */
const ofConnection: ReadonlySet<string> = new Set(["connection", "content-length", "keep-alive", "transfer-encoding"]);

/** A Response that the program made, or got from another server. */
export async function answerOf(response: Response): Promise<HttpAnswer> {
  const body = Buffer.from(await response.arrayBuffer());
  const isFetched = response.url !== "";
  const headers = [...response.headers].filter(
    ([name]) => !ofConnection.has(name) && !(isFetched && name === "content-encoding"),
  );
  if (response.status === 401 && !response.headers.has("www-authenticate")) headers.push(challenge);
  return { status: response.status, headers: headers.flat(), body };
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
    : new Rejection(message);
}
