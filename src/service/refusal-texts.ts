/**
 * Makes and reads the texts by which a caller recognises the refusal of its own message, and so may send it again
 * (turn/work/resending.ts). Released callers parse them, so they are part of the protocol. Never reword a text up to the
 * character after the name of the message. docs/internals/mismatches.md lists them.
 */
import type { ErrorCode } from "../base/error-codes.ts";
import { MaceKenError } from "../base/error.ts";
import { formatHandler, formatName, formatPath, isPathName, pathOfName, splitHandler } from "../base/service-key.ts";

interface MessageName {
  readonly service: string;
  readonly method: string;
}

/** The codes with which the declarations of a receiver refuse a message (turn/state/mismatches.ts). */
export const mismatchCodes: ReadonlySet<string> = new Set([
  "MK_SERVICE_UNKNOWN",
  "MK_METHOD_UNKNOWN",
  "MK_ARGUMENTS_INVALID",
  "MK_ORIGIN_REFUSED",
  "MK_SCHEMA_ASYNC",
]);

/** `ann@example.org.add`, for people. */
export function formatRequest({ service, method }: MessageName): string {
  return `${formatName(service)}.${method}`;
}

export function unknownService({ service }: MessageName): MaceKenError {
  return new MaceKenError("MK_SERVICE_UNKNOWN", `there is no service ${formatName(service)} on this node`);
}

export function unknownMethod({ service, method }: MessageName): MaceKenError {
  return new MaceKenError("MK_METHOD_UNKNOWN", `${formatName(service)} has no message ${method}`);
}

export function refusedOrigin(request: MessageName, rule: string): MaceKenError {
  return new MaceKenError("MK_ORIGIN_REFUSED", `${formatRequest(request)} ${rule}`);
}

export function unreadableArguments(request: MessageName, content: string): MaceKenError {
  return new MaceKenError("MK_ARGUMENTS_INVALID", `the arguments of ${formatRequest(request)} contain ${content}`);
}

export function tooManyArguments(request: MessageName, max: number, given: number): MaceKenError {
  return new MaceKenError("MK_ARGUMENTS_INVALID", `${formatRequest(request)} takes ${max} arguments, not ${given}`);
}

export function invalidArgument(request: MessageName, index: number, reasons: string, details: unknown): MaceKenError {
  const message = `argument ${index + 1} of ${formatRequest(request)}: ${reasons}`;
  return new MaceKenError("MK_ARGUMENTS_INVALID", message, { details });
}

export function asyncSchema(request: MessageName, index: number): MaceKenError {
  return new MaceKenError(
    "MK_SCHEMA_ASYNC",
    `the schema of argument ${index + 1} of ${formatRequest(request)} returned a promise: it threw an error for this value, or validates asynchronously`,
  );
}

/** The words that the refusals of all releases have before the name of the service. */
const beforeName = /^(?:there is no service|the arguments of|(?:the schema of )?argument \d+ of) /;

/** Whether the error is about this very message, such as `bank.hold` or `shop/bank.hold`, and not one that its handler has passed on. */
export function namesMessage({ code, message }: MaceKenError, what: string): boolean {
  const { service, method } = splitHandler(what.slice(what.indexOf("/") + 1));
  const [prefix = ""] = beforeName.exec(message) ?? [];
  const text = message.slice(prefix.length);
  const names = [service, formatName(service)];
  // The receiver may store a renamed kind under another path, or under none.
  if (isPathName(service) && mismatchCodes.has(code)) {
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

/** All releases end the error of a dropped message with these words, so that no retry of its caller sends it again. */
const droppedEnding = "failed, and an operator has given it up";

export function isDroppedError({ message }: MaceKenError): boolean {
  return message.endsWith(droppedEnding);
}

/** Each try of the request was undone. */
export function droppedRequestError(what: string): MaceKenError {
  return new MaceKenError("MK_PARKED", `the message ${what} ${droppedEnding}`, { certainlyDidNotRun: true });
}

export function droppedCallError(what: string): MaceKenError {
  return new MaceKenError("MK_PARKED", `${what} ${droppedEnding}`);
}

/** The error with which a dropped call has ended. Its `catch` or `finally` block may have thrown another than that of the drop. */
export function asDroppedError(error: MaceKenError): MaceKenError {
  if (isDroppedError(error)) return error;
  const { code, message, details, remedy } = error;
  return new MaceKenError(code as ErrorCode, `${message}; before that, the call ${droppedEnding}`, { details, remedy });
}
