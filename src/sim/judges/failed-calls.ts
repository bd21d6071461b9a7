/**
 * Finds the messages to which MaceKen has failed every call of a search or a simulation. Their handlers have done nothing, so a
 * property may hold only for that reason.
 */
import { MaceKenError } from "../../base/error.ts";
import { Rejection } from "../../base/rejection.ts";
import type { AppDefinition } from "../../service/app.ts";
import { isDeclaredRefusal } from "../../turn/state/mismatches.ts";
import { listedHandler } from "../world/handlers.ts";

/**
 * A message to which MaceKen has failed every call.
 * @group Supporting types
 */
export interface FailedMessage {
  /** Such as `bank.transfer`. All keys of a kind count as one service. */
  readonly handler: string;
  /** The code of one of the errors. */
  readonly code: string;
  /** The message of that error. */
  readonly error: string;
  /** Whether all errors were refusals that the app declares: by `messages`, a schema, a guard, `from`, `creates` or `needsOwner`. */
  readonly isDeclared: boolean;
}

/** These errors only ask the caller to try again. */
const backpressure: ReadonlySet<string> = new Set(["MK_HELD_BACK", "MK_DEFER_FULL", "MK_SUSPENDED_FULL"]);

export class FailedCalls {
  readonly #failed = new Map<string, FailedMessage>();
  /** The handlers that have answered a call themselves. */
  readonly #answered = new Set<string>();

  /** `error` is undefined if the handler has returned. */
  note(called: string, error: unknown, app: AppDefinition): void {
    const handler = listedHandler(called, app);
    if (this.#answered.has(handler)) return;
    const code = codeOf(error);
    if (code === undefined) this.#answered.add(handler);
    else if (!backpressure.has(code))
      this.#addFailure({ handler, code, error: (error as Error).message, isDeclared: isDeclaredRefusal(code) });
  }

  #addFailure(failure: FailedMessage): void {
    const earlier = this.#failed.get(failure.handler);
    if (earlier === undefined || (earlier.isDeclared && !failure.isDeclared))
      this.#failed.set(failure.handler, failure);
  }

  /** Merges the calls of another search of the same world. */
  add(other: FailedCalls): void {
    for (const handler of other.#answered) this.#answered.add(handler);
    for (const failure of other.#failed.values()) this.#addFailure(failure);
  }

  get alwaysFailed(): FailedMessage[] {
    return [...this.#failed.values()].filter(({ handler }) => !this.#answered.has(handler));
  }
}

/** Undefined unless the error is MaceKen's. A direct call gets a declared refusal as a Rejection with its code. */
function codeOf(error: unknown): string | undefined {
  if (error instanceof MaceKenError) return error.code;
  const { code = "" } = (error instanceof Rejection ? Object(error.details) : {}) as { readonly code?: string };
  return isDeclaredRefusal(code) ? code : undefined;
}
