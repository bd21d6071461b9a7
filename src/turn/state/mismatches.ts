/**
 * Tells apart the errors in answers. A *mismatch* means that the declarations of the receiver have refused a message
 * before any of its code ran, so a deployment can cause it and repair it. Other errors are bugs, or decisions of a service.
 */
import type { ErrorCode } from "../../base/error-codes.ts";
import { MaceKenError } from "../../base/error.ts";
import { formatHandler, formatName, formatPath, isPathName, pathOfName, splitHandler } from "../../base/service-key.ts";

const mismatches: ReadonlySet<string> = new Set([
  "MK_SERVICE_UNKNOWN",
  "MK_METHOD_UNKNOWN",
  "MK_ARGUMENTS_INVALID",
  "MK_ORIGIN_REFUSED",
  "MK_SCHEMA_ASYNC",
]);
const decisions: ReadonlySet<string> = new Set(["MK_GUARDED", "MK_NO_SUCH_KEY", "MK_ERASED", "MK_CANCELLED"]);

export function isMismatch(error: unknown): boolean {
  return error instanceof MaceKenError && error.certainlyDidNotRun && mismatches.has(error.code);
}

/** Whether this error in an answer can hold a call that does not catch it. */
export function isHoldable(error: unknown): error is MaceKenError {
  return error instanceof MaceKenError && !decisions.has(error.code);
}

/** The words that the refusals of all releases have before the name of the service. */
const beforeName = /^(?:there is no service|the arguments of|(?:the schema of )?argument \d+ of) /;

/**
 * Whether the error is about this very message, such as `bank.hold` or `shop/bank.hold`. A handler of a release before
 * 0.4.0 may have done its work, and then passed on the refusal of another message with `certainlyDidNotRun`.
 */
export function namesMessage({ code, message }: MaceKenError, what: string): boolean {
  const { service, method } = splitHandler(what.slice(what.indexOf("/") + 1));
  const [prefix = ""] = beforeName.exec(message) ?? [];
  const text = message.slice(prefix.length);
  const names = [service, formatName(service)];
  // The receiver may store a renamed kind under another path, or under none. No release before 0.4.0 has kinds.
  if (isPathName(service) && mismatches.has(code)) {
    const key = formatPath(pathOfName(service)?.slice(-1) ?? []);
    for (const end of [`.${method}`, " has no message "]) {
      const name = text.slice(0, Math.max(0, text.indexOf(key + end))) + key;
      if (name === key || name.endsWith(`/${key}`)) names.push(name);
    }
  }
  return names.some(
    (name) =>
      text === `${name} on this node` ||
      text === `${name} has no message ${method}` ||
      text.startsWith(`${name}.${method} `) ||
      (prefix !== "" && text.startsWith(`${name}.${method}:`)),
  );
}

/** The error of a message that certainly did not run, with a text in which its sender recognises that message. */
export function withMessageName(error: MaceKenError, handler: string): MaceKenError {
  const { code, message, details, remedy, certainlyDidNotRun } = error;
  if (!certainlyDidNotRun || namesMessage(error, handler)) return error;
  const named = `${formatHandler(handler)} did not run: ${message}`;
  return new MaceKenError(code as ErrorCode, named, { details, remedy, certainlyDidNotRun });
}
