/** The arguments of a call or a live query as JSON. Refuses a value whose data JSON would lose. */
import { CallError } from "./call-error.ts";
import type { Message } from "./message-path.ts";

/**
 * A copy, because the caller may change the arguments later. `toJSON` applies, a skipped argument or item becomes null, and
 * properties without data are left out. Errors: a CallError with MK_ARGUMENTS_INVALID, or with MK_ADDRESS_INVALID for a parameter of the key.
 */
export function copiedArguments({ service, params, method }: Message, args: readonly unknown[]): unknown[] {
  if (params?.some((param) => typeof param !== "string" || !param)) {
    const message = `a parameter of a key of ${service} is empty, or is not a string`;
    throw new CallError(0, { code: "MK_ADDRESS_INVALID", message, remedy: "Convert a number with String(id)." }, true);
  }
  try {
    return JSON.parse(JSON.stringify(withoutTrailing(args), refuseLoss)) as unknown[];
  } catch (error) {
    const message = `arguments of ${service}.${method}: ${(error as Error).message}`;
    const remedy = "Pass JSON values, such as an array for a Set.";
    throw new CallError(0, { code: "MK_ARGUMENTS_INVALID", message, remedy }, true);
  }
}

/** Arguments at the end that are undefined are left out, so that the defaults of their parameters apply on every node. */
const withoutTrailing = (args: readonly unknown[]): unknown[] =>
  args.slice(0, args.findLastIndex((each) => each !== undefined) + 1);

/** Adds the positions of the other skipped arguments. The handler gets undefined there instead of null. */
export function withSkippedOf(message: Message, args: readonly unknown[]): Message {
  const skipped = withoutTrailing(args).flatMap((each, at) => (each === undefined ? at : []));
  return skipped.length > 0 ? { ...message, skipped } : message;
}

/** `value` is the result of `toJSON`, if `this[key]` has that method. */
function refuseLoss(this: Record<string, unknown>, key: string, value: unknown): unknown {
  const original = this[key];
  const kind = Object.prototype.toString.call(value).slice(8, -1);
  const isNumeric = kind === "Number" || (value === null && original instanceof Date);
  const isCarried = isNumeric
    ? Number.isFinite(Number(value ?? original))
    : /^(Object|Array|String|Boolean|Null|Undefined)$/.test(kind) ||
      // A function or a symbol is no data of its object. An instance may have a tag that its own class has chosen.
      (/^[fs]/.test(typeof value) ? !Array.isArray(this) : !(kind in globalThis) && Object.keys(value!).length);
  if (isCarried) return value;
  throw new Error(`JSON cannot represent the ${isNumeric ? original : kind} at "${key}"`);
}
