/**
 * Errors in HTTP answers: a status and `{code, message, remedy, details}`. Never a stack.
 */
import { type ErrorCode, errorCodes } from "../../base/error-codes.ts";
import { MaceKenError } from "../../base/error.ts";
import type { Rejection } from "../../base/rejection.ts";
import { asksToRepeat } from "../../codec/outcome-bytes.ts";

/** Other codes are 503 if they ask the client to repeat, and otherwise 500: the request was fine, but the node or the program was not. */
const statuses: Partial<Record<ErrorCode, number>> = {
  MK_ADDRESS_INVALID: 400,
  MK_ARGUMENTS_INVALID: 400,
  MK_HTTP_BAD_REQUEST: 400,
  MK_RELEASE_TOO_OLD: 400,
  MK_UNAUTHENTICATED: 401,
  // For HTTP, a method that only peers may call does not exist.
  MK_ORIGIN_REFUSED: 404,
  MK_SERVICE_UNKNOWN: 404,
  MK_METHOD_UNKNOWN: 404,
  MK_NO_SUCH_KEY: 404,
  MK_HTTP_NOT_FOUND: 404,
  MK_HTTP_METHOD: 405,
  MK_HTTP_NOT_ACCEPTABLE: 406,
  MK_GUARDED: 409,
  MK_CLIENT_WAITING: 409,
  MK_ERASED: 410,
  MK_HTTP_MEDIA_TYPE: 415,
  MK_KEY_REUSED: 422,
};

export function statusOf(error: Rejection | MaceKenError): number {
  if (error instanceof MaceKenError) return asksToRepeat(error) ? 503 : (statuses[error.code as ErrorCode] ?? 500);
  return isInvalidCursor(error) ? 400 : 409;
}

/** The status of a request that is refused before it runs. A value that is too large later is the program's mistake. */
export function refusalStatusOf(error: MaceKenError): number {
  return error.code === "MK_TOO_LARGE" ? 413 : statusOf(error);
}

/** The one Rejection that the node throws, and not the program. */
export function isInvalidCursor({ details }: Rejection): boolean {
  return (details as { readonly code?: unknown } | null | undefined)?.code === "MK_CURSOR_INVALID";
}

const rejectionRemedy = "The service refused this request: its message and details say why.";

export function errorBody(error: Rejection | MaceKenError): string {
  const details = nearestJson(error.details) as { code?: unknown } | null;
  if (error instanceof MaceKenError)
    return JSON.stringify({ code: error.code, message: error.message, remedy: error.remedy, details });
  const code = typeof details?.code === "string" ? details.code : "REJECTED";
  const remedy = isInvalidCursor(error) ? errorCodes.MK_CURSOR_INVALID.remedy : rejectionRemedy;
  return JSON.stringify({ code, message: error.message, remedy, details });
}

const maxHoles = 10_000;

/**
 * The JSON value that is nearest to `value`, or null if there is none. For the details of errors: sending an error must
 * not fail because of its content.
 */
export function nearestJson(value: unknown): unknown {
  if (value === undefined) return null;
  try {
    const text = JSON.stringify(value, (_, child: unknown) => {
      if (typeof child === "bigint") return String(child);
      // A few bytes can describe an array with millions of holes, and JSON would write out each of them.
      if (Array.isArray(child) && child.length > Object.keys(child).length + maxHoles) return null;
      if (child instanceof Map || child instanceof Set) return [...child];
      return child instanceof Error ? { name: child.name, message: child.message } : child;
    }) as string | undefined;
    return text === undefined ? null : JSON.parse(text);
  } catch {
    return null;
  }
}
