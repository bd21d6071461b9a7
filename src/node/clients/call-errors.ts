/**
 * The errors that clients throw, as a web framework needs them when a route does not catch them. Express, Fastify and Nest
 * read the properties of the package http-errors, and Hono calls `getResponse`. None of these is enumerable, and they
 * are only on the caller's own copy of an error.
 */
import type { ServerResponse } from "node:http";
import type { ErrorCode } from "../../base/error-codes.ts";
import { callsIn, MaceKenError } from "../../base/error.ts";
import { Rejection } from "../../base/rejection.ts";
import { programFrames } from "../../observe/format/program-frames.ts";
import type { PlatformResponse } from "../../service/http-options.ts";
import { errorBody, statusOf } from "../http/http-errors.ts";
import type { NodeResponse } from "./mace-node.ts";

type CallError = Rejection | MaceKenError;

/** Errors of `client()` itself. Their messages name the node's address, which is not for the program's own callers. */
const unanswered: Readonly<Record<string, number>> = { MK_CLIENT_UNREACHABLE: 503, MK_CLIENT_WAITING: 504 };

/**
 * Mistakes in the code that makes a call. The node's port answers most of them with 4xx, but a client's caller is the program, so for
 * the program's own callers they are failures of the server.
 */
const mistakes: ReadonlySet<string> = new Set<ErrorCode>([
  "MK_SERVICE_UNKNOWN",
  "MK_METHOD_UNKNOWN",
  "MK_ORIGIN_REFUSED",
  "MK_HTTP_NOT_FOUND",
  "MK_HTTP_METHOD",
  "MK_HTTP_BAD_REQUEST",
  "MK_HTTP_NOT_ACCEPTABLE",
  "MK_HTTP_MEDIA_TYPE",
  "MK_VALUE_NOT_SENDABLE",
  "MK_USAGE",
]);

/** Errors whose code does not say that they are such a mistake. */
const markedMistakes = new WeakSet<MaceKenError>();

/** Returns `error`, which frameworks then answer with 500, whatever its code. */
export function asMistake(error: MaceKenError): MaceKenError {
  markedMistakes.add(error);
  return error;
}

function isCallError(error: unknown): error is CallError {
  return error instanceof Rejection || error instanceof MaceKenError;
}

function isUnanswered(error: CallError): error is MaceKenError {
  return error instanceof MaceKenError && error.code in unanswered;
}

/** Undefined for a failure of the program, which its framework should log, and answer with 500. */
function statusFor(error: CallError): number | undefined {
  const { status } = error as { readonly status?: unknown };
  if (typeof status === "number" && status >= 400 && status <= 599) return status;
  if (error instanceof MaceKenError && (mistakes.has(error.code) || markedMistakes.has(error))) return undefined;
  const usual = isUnanswered(error) ? unanswered[error.code] : statusOf(error);
  return usual === 500 ? undefined : usual;
}

/**
 * Gives `thrown` the caller's stack and the properties that frameworks read, and returns it. `call` is the function of
 * the client that throws it, and `chosen` the result of the app's `status`.
 */
export function forCaller(thrown: unknown, call: (...args: never[]) => unknown, chosen?: number): unknown {
  if (!isCallError(thrown) || !Object.isExtensible(thrown)) return thrown;
  const frames = programFrames(thrown.stack ?? "", "");
  if (frames === "" || `\n${frames}` !== callsIn(thrown.stack!)) Error.captureStackTrace(thrown, call);
  if (isUnanswered(thrown) && thrown.cause instanceof MaceKenError) thrown.cause.stack = String(thrown.cause);
  let status = chosen ?? statusFor(thrown);
  if (status === undefined) return thrown;
  // Frameworks prefer different names, and programs set one of them.
  const set = (value: number): void => {
    status = value;
  };
  const shared = { get: () => status, set, configurable: true };
  const hidden = (value: unknown): PropertyDescriptor => ({ value, writable: true, configurable: true });
  return Object.defineProperties(thrown, {
    status: shared,
    statusCode: shared,
    expose: hidden(!isUnanswered(thrown)),
    headers: hidden(headersOf(thrown, status)),
    getResponse: hidden(() => errorResponse(thrown)),
  });
}

/**
 * Frameworks send the message of an error that has a status, as that of a held call has. So its text moves into the `cause`.
 * A failure without a status is the program's own to read and to log.
 */
export function forFrameworks(error: unknown, hideBug: (error: MaceKenError) => MaceKenError): unknown {
  if (!(error instanceof MaceKenError) || statusFor(error) === undefined) return error;
  const hidden = hideBug(error);
  return hidden === error ? error : Object.defineProperty(hidden, "cause", { value: error, configurable: true });
}

/** The headers do not say whether the call ran, because the route may have done more than this call. */
function headersOf(error: CallError, status: number): Record<string, string> {
  return status === 503 && error instanceof MaceKenError ? { "retry-after": "1" } : {};
}

function answerTo(error: unknown): { status: number; headers: Record<string, string>; body: string } | undefined {
  if (!isCallError(error)) return undefined;
  const status = statusFor(error);
  if (status === undefined) return undefined;
  const shown = isUnanswered(error)
    ? new MaceKenError(error.code as "MK_CLIENT_UNREACHABLE", "the service does not answer", {
        remedy: "Try again later.",
      })
    : error;
  const headers = { "content-type": "application/json", ...headersOf(error, status) };
  return { status, headers, body: errorBody(shown) };
}

/**
 * The Response for an error of a call, with the status and the JSON that a node's own port would send: 409 for a Rejection, 400 for wrong arguments,
 * 503 for overload. Throws all other errors again, and those that mean 500, so that the framework logs them. For route handlers of Next.js, and
 * for Fastify's `setErrorHandler`.
 *
 * A bug means 500, and so does a mistake in the call itself, such as a misspelt method. Fastify would send their messages, so there they are thrown
 * as the `cause` of an error that says nothing.
 *
 * Without it, Fastify and Nest send the status and only the `message`; for Nest on Express, call `errorMiddleware` in a filter. Hono, and
 * Next.js with `withMaceKen`, send all of the JSON by themselves.
 * @example
 * const bank = client<Bank>("http://127.0.0.1:8080/bank");
 * const GET = () =>
 *   bank
 *     .balance("ann")
 *     .then((balance) => Response.json({ balance }), errorResponse);
 */
export function errorResponse(error: unknown, _request?: unknown, reply?: unknown): PlatformResponse {
  const answer = answerTo(error);
  if (answer !== undefined) return new Response(answer.body, { status: answer.status, headers: answer.headers });
  const isInFastify = typeof reply === "object" && reply !== null && "hijack" in reply;
  throw isInFastify && error instanceof MaceKenError ? new Error("Internal Server Error", { cause: error }) : error;
}

/**
 * The same as `errorResponse` for Express, behind all routes: `server.use(errorMiddleware)`. Express finds the status without it, but sends a page
 * of HTML. Other errors are passed on to `next`.
 * @example
 * const mountIn = (server: { use(handler: typeof errorMiddleware): void }) =>
 *   server.use(errorMiddleware);
 */
export function errorMiddleware(
  error: unknown,
  _request: unknown,
  response: NodeResponse,
  next: (error: unknown) => void,
): void {
  const answer = response.headersSent ? undefined : answerTo(error);
  if (answer === undefined) return next(error);
  const headers = { ...answer.headers, "content-length": Buffer.byteLength(answer.body) };
  (response as ServerResponse).writeHead(answer.status, headers).end(answer.body);
}
