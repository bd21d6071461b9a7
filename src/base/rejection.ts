/**
 * Rejection, which a handler throws to refuse a request, and the outcome of a message. A Rejection undoes the turn that
 * throws it and reaches the caller.
 */
import type { MaceKenError } from "./error.ts";
import { recogniseCopies } from "./other-copy.ts";

/**
 * Throw this in a handler to refuse a request. All changes of the current turn are undone, the message is not retried, and the caller gets the
 * rejection with its `details`, which must be values that a message can carry. If they have a `code`, a string or a number, it is also the `code` of
 * the error, wherever that arrives.
 * @example
 * const balance = await this.bank.balance("ann");
 * if (balance < 3)
 *   throw new Rejection("insufficient funds", {
 *     code: "INSUFFICIENT_FUNDS",
 *     missing: 3 - balance,
 *   });
 */
// biome-ignore lint/suspicious/noUnsafeDeclarationMerging: the merged property is optional.
export class Rejection<const D = unknown> extends Error {
  /** What the handler passed for programs to read. The caller gets a copy. */
  declare readonly details: D;

  constructor(message: string, ...details: undefined extends D ? [details?: D] : [details: D]) {
    super(message);
    this.details = details[0] as D;
    giveCode(this);
  }

  /** Always "Rejection". */
  override get name(): string {
    return "Rejection";
  }
}

// This is a mapped type, so that a subclass may declare a `code` of any type, as a field or a getter, without
// `override`.
export interface Rejection<D = unknown> extends Partial<Record<"code", any>> {}

recogniseCopies(Rejection, "Rejection");

/** Returns the code in the details of a Rejection, without running a getter of the program. */
function codeIn(details: unknown): string | number | undefined {
  if (typeof details !== "object" || details === null) return undefined;
  const code: unknown = Object.getOwnPropertyDescriptor(details, "code")?.value;
  return typeof code === "string" || typeof code === "number" ? code : undefined;
}

/** Whether the details have a code, and neither the Rejection nor its class has one. */
export function lacksCode(rejection: Rejection): boolean {
  return codeIn(rejection.details) !== undefined && !Reflect.has(rejection, "code");
}

/**
 * Copies the code from the details, which must be complete. The code is an own property and not a getter of the class,
 * because programs tell errors apart with `"code" in error`: that stays false for a Rejection without one.
 */
export function giveCode(rejection: Rejection): void {
  if (lacksCode(rejection))
    Reflect.defineProperty(rejection, "code", { value: codeIn(rejection.details), writable: true, configurable: true });
}

/** Stands in for a Rejection that cannot be sent as it is. Of its details, only the code is left. */
export function bareRejection({ details }: Rejection, message: string): Rejection {
  const code = codeIn(details);
  return new Rejection<unknown>(message, code === undefined || String(code).length > 1_000 ? undefined : { code });
}

/**
 * Returns whether `error` is a Rejection. Afterwards its `details` are `unknown`, so the compiler makes you check
 * them; after `instanceof`, TypeScript makes them `any`.
 * @example
 * const error: unknown = new Rejection("sold out", { code: "SOLD_OUT" });
 * if (isRejection(error)) console.log(error.code, error.details);
 */
export function isRejection(error: unknown): error is Rejection & { readonly name: "Rejection" };
/**
 * Returns whether `error` is a Rejection with this `code`.
 * @example
 * isRejection(new Rejection("sold out", { code: "SOLD_OUT" }), "CLOSED"); // false
 */
export function isRejection<const C extends string | number>(
  error: unknown,
  code: C,
): error is Rejection & { readonly name: "Rejection"; readonly code: C };
export function isRejection(error: unknown, code?: string | number): boolean {
  return error instanceof Rejection && (code === undefined || error.code === code);
}

/**
 * The result of a call: the answer, a Rejection by the receiver, or a MaceKenError that says why there is no answer.
 * @example
 * const inWords = (outcome: Outcome<number>) => (outcome.ok ? `you have ${outcome.value}` : outcome.error.message);
 * inWords({ ok: true, value: 3 }); // "you have 3"
 */
export type Outcome<T, D = unknown> =
  | { readonly ok: true; readonly value: T; readonly error?: undefined }
  | { readonly ok: false; readonly value?: undefined; readonly error: Rejection<D> | MaceKenError };
