/**
 * Errors that the user or the environment causes: MaceKenError with a code from the table in error-codes.ts. Bugs of
 * MaceKen itself are assertions (assert.ts), and the refusal of a handler is a Rejection (rejection.ts).
 */
import { errorCodes, type ErrorCode } from "./error-codes.ts";
import { recogniseCopies } from "./other-copy.ts";
import { bigintText } from "./visible-text.ts";

export interface MaceKenErrorOptions {
  readonly details?: unknown;
  readonly cause?: unknown;
  /** Replaces the table's remedy where the code that throws knows a better one. */
  readonly remedy?: string | undefined;
  /** Replaces what the table says of all calls that end with this code, where it is known what became of this one. */
  readonly certainlyDidNotRun?: boolean | undefined;
}

/**
 * An error with a stable `code`, a `message` that says what happened, and a `remedy` that says what to do. `maceken explain CODE` says more.
 * - `retriable`: the same call may succeed later without a change to the program.
 * - `certainlyDidNotRun`: if the error is the result of a call, the call certainly had no effect at the receiver, and will not have one later.
 * @example
 * try {
 *   await client<Bank>("http://127.0.0.1:8080/bank").balance("ann");
 * } catch (error) {
 *   if (error instanceof MaceKenError && error.retriable)
 *     console.log("try again later");
 * }
 */
export class MaceKenError extends Error {
  /** Stable: programs may compare it. `maceken explain CODE` says more. */
  declare readonly code: `MK_${string}`;
  /** What to do about it. */
  declare readonly remedy: string;
  /** The same call may succeed later. */
  declare readonly retriable: boolean;
  /** If this is the result of a call: it certainly had no effect at the receiver, and will not have one later. */
  declare readonly certainlyDidNotRun: boolean;
  /** More about the cause, such as the file and line; which depends on the code. */
  declare readonly details: unknown;

  constructor(code: ErrorCode, message: string, options: MaceKenErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    const entry = errorCodes[code];
    this.code = code;
    this.remedy = options.remedy ?? entry.remedy;
    this.retriable = entry.retriable;
    this.certainlyDidNotRun = options.certainlyDidNotRun ?? entry.didNotRun;
    this.details = options.details;
  }

  /** Always "MaceKenError". */
  override get name(): string {
    return "MaceKenError";
  }

  /** The code and the message, such as `MK_TIMED_OUT: …`. The remedy is not included. */
  override toString(): string {
    return `${this.code}: ${this.message}`;
  }
}

recogniseCopies(MaceKenError, "MaceKenError");

/** Refuses a process of a release that this one does not talk to. The message says it all, because that process may show nothing else. */
export function releaseTooOld(who: string, consequence: string, remedy?: string): MaceKenError {
  const message = `${who} runs a release of MaceKen before 0.9.0: ${consequence}`;
  return new MaceKenError("MK_RELEASE_TOO_OLD", message, remedy === undefined ? {} : { remedy });
}

/**
 * Describes anything that was thrown. Programs throw all kinds of values, and an error that came over the network may
 * have any value as its message. Includes the causes of an error and the errors that it joins. At most 4,000
 * characters.
 */
export function messageOf(thrown: unknown): string {
  return cutText(formatThrown(thrown, []), maxMessageLength);
}

const maxMessageLength = 4000;
const maxStackLength = 16_000;
/** The maximum number of errors that are described: in total, and among those that one AggregateError joins. */
const maxReasons = 16;
const maxJoinedErrors = 5;

/**
 * `seen` has the errors that were visited, so that cycles end. `said` has the texts so far, because a message often
 * repeats the message of its cause.
 */
function formatThrown(thrown: unknown, seen: unknown[], said: string[] = []): string {
  if (typeof thrown === "bigint") return bigintText(thrown);
  if ((typeof thrown !== "object" && typeof thrown !== "function") || thrown === null)
    return unlessSaid(cutText(String(thrown), maxMessageLength), said);
  if (seen.includes(thrown) || seen.length >= maxReasons) return "";
  seen.push(thrown);
  const own = textOf(thrown, "message") ?? "";
  const pieces = [unlessSaid(own, said)];
  const joined = joinedBy(thrown).map((each) => formatThrown(each, seen, said));
  pieces.push(joined.filter((each) => each !== "").join("; "));
  const cause = propertyOf(thrown, "cause");
  if (cause !== undefined && cause !== null) pieces.push(formatThrown(cause, seen, said));
  const text = pieces.filter((piece) => piece !== "").join(": ");
  if (text !== "" || own !== "") return text;
  return unlessSaid(textOf(thrown, "code") ?? dataOf(thrown) ?? "something that has no words", said);
}

/** Returns the text and adds it to `said`, or returns "" if an earlier text already contains it. */
function unlessSaid(text: string, said: string[]): string {
  if (text === "" || said.some((each) => each.includes(text))) return "";
  said.push(text);
  return text;
}

/** The errors in an AggregateError and similar objects. */
function joinedBy(thrown: object): unknown[] {
  const errors = propertyOf(thrown, "errors");
  try {
    return Array.isArray(errors) ? errors.slice(0, maxJoinedErrors) : [];
  } catch {
    return [];
  }
}

/** Describes an object without a message by its simple properties: `{ status: 429 }`. */
function dataOf(thrown: object): string | undefined {
  try {
    const pieces: string[] = [];
    for (const key of Object.keys(thrown)) {
      const value: unknown = Object.getOwnPropertyDescriptor(thrown, key)?.value;
      if (typeof value === "string") pieces.push(`${key}: ${JSON.stringify(cutText(value, 100))}`);
      else if (typeof value === "number" || typeof value === "boolean") pieces.push(`${key}: ${value}`);
      if (pieces.length === maxJoinedErrors) break;
    }
    return pieces.length === 0 ? undefined : `{ ${pieces.join(", ")} }`;
  } catch {
    return undefined;
  }
}

/** Returns a copy of at most this length. A slice of a string would keep the whole string in memory. */
export function cutText(text: string, length: number): string {
  return JSON.parse(JSON.stringify(text.length > length ? `${text.slice(0, length - 1)}…` : text)) as string;
}

/** About the memory of the text, which may be in the message, the stack and the details, with two bytes for each character. */
export function bytesOfError(error: unknown): number {
  return isError(error) ? 6 * (textOf(error, "message")?.length ?? 0) : 0;
}

/** The message, after the name of the error's class, as at the beginning of a stack. */
export function nameAndMessageOf(thrown: unknown): string {
  const text = isError(thrown) ? `${textOf(thrown, "name") ?? "Error"}: ${messageOf(thrown)}` : messageOf(thrown);
  return withoutFalseCalls(text);
}

/** A message may quote a caller's text. A line of it that looks like a call in a stack is joined to the line before. */
export function withoutFalseCalls(message: string): string {
  return message.replace(/\n(?=[^\S\n]*(?:at|caused by) )/g, " ");
}

/** The error's `stack`. Lines of its message that look like stack frames are joined to the line before. */
export function ownStackOf(error: object): string | undefined {
  const stack = textOf(error, "stack");
  const message = textOf(error, "message") ?? "";
  return message.includes("\n") ? stack?.replace(message, () => withoutFalseCalls(message)) : stack;
}

/** The prefix for the stack of a cause, or of an error inside an AggregateError. */
export const causedBy = "    caused by ";

/**
 * The stack of an error, if it has one, below the text of `messageOf`. The stacks of its causes, and of the errors that
 * it joins, follow.
 */
export function stackOf(thrown: unknown): string | undefined {
  const stack = isError(thrown) ? ownStackOf(thrown) : undefined;
  if (stack === undefined) return undefined;
  const own = textOf(thrown as Error, "message") ?? "";
  const whole = messageOf(thrown);
  // The engine's stack begins with the error's own message only.
  const calls = callsIn(stack);
  const text = whole === own || calls === "" ? stack : `${nameAndMessageOf(thrown)}${calls}`;
  return cutText(`${text}${stacksBelow(thrown as Error, [thrown])}`, maxStackLength);
}

/** What follows the message in a stack, with the line break before it; empty if it has no calls. */
export function callsIn(stack: string): string {
  const at = stack.search(/\n {4}(?:at|caused by) /);
  return at < 0 ? "" : stack.slice(at);
}

/** Returns the calls in a stack as a list, for display. */
export function callsOf(stack: string): string[] {
  const lines = callsIn(stack).split("\n").slice(1);
  return lines.filter((line) => /^ {4}(?:at|caused by) /.test(line)).map((line) => line.trim());
}

function stacksBelow(thrown: object, seen: unknown[]): string {
  let text = "";
  for (const each of [...joinedBy(thrown), propertyOf(thrown, "cause")]) {
    if (!isError(each) || seen.includes(each) || seen.length >= maxReasons) continue;
    seen.push(each);
    const calls = callsIn(ownStackOf(each) ?? "");
    if (calls !== "") text += `\n${causedBy}${cutText(firstLine(nameAndMessageOf(each)), 200)}${calls}`;
    text += stacksBelow(each, seen);
  }
  return text;
}

/** Returns the first line of a stack or of a multi-line message. */
export function firstLine(text: string): string {
  return text.split("\n", 1)[0]!;
}

/** Like `instanceof Error`, but never throws, although a proxy's trap may. */
function isError(thrown: unknown): thrown is Error {
  try {
    return thrown instanceof Error;
  } catch {
    return false;
  }
}

/** The `code` of an error, such as `MK_TIMED_OUT` or `ECONNRESET`, if it is a short word. */
export function codeOfThrown(thrown: unknown): string | undefined {
  const code = isError(thrown) ? textOf(thrown, "code") : undefined;
  return code !== undefined && /^[\w.-]{1,64}$/.test(code) ? code : undefined;
}

function textOf(thrown: object, key: "name" | "message" | "stack" | "code"): string | undefined {
  const text = propertyOf(thrown, key);
  return typeof text === "string" ? text : undefined;
}

/** The property may be a getter of the program, which may throw again. */
export function propertyOf(thrown: object, key: string): unknown {
  try {
    return (thrown as Record<string, unknown>)[key];
  } catch {
    return undefined;
  }
}

/** Describes an error for people: code, message and remedy; for other errors the stack. */
export function describeError(error: unknown): string {
  if (error instanceof MaceKenError) return `${error.code}: ${error.message}\n  remedy: ${error.remedy}`;
  return stackOf(error) ?? nameAndMessageOf(error);
}

/** A handler for `catch` that ignores a MaceKenError with one of these codes, or with any code if none is given. It throws other errors again. */
export function ignoring(...codes: readonly ErrorCode[]): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof MaceKenError) || (codes.length > 0 && !codes.includes(error.code as ErrorCode))) throw error;
  };
}

/** Returns undefined if the action throws. It is for an action whose failure needs no report, whatever the cause. */
export function attempt<T>(action: () => T): T | undefined {
  try {
    return action();
  } catch {
    return undefined;
  }
}

/** Returns undefined if the action throws an error of this class. Any other error is thrown on. */
export function unlessThrown<T>(type: abstract new (...args: never[]) => object, action: () => T): T | undefined {
  try {
    return action();
  } catch (error) {
    if (!(error instanceof type)) throw error;
    return undefined;
  }
}
