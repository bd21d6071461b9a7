/** The request that the running turn handles, and what has become of its answer. A turn for any other input has no `origin`. */
import type { MaceKenError } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { type Rollback, saverOf } from "../contract/field-rules.ts";
import type { AcceptsAnswer, MustRead } from "../contract/turn-input.ts";
import type { Origin } from "../state/node-state.ts";

export class TurnRequest {
  /** Where the answer goes. */
  origin: Origin | undefined;
  /** In the turn of a timer: the time for which it was due. */
  dueAt: number | undefined;
  /** Checks the answer, if the caller cannot take every value. */
  accepts: AcceptsAnswer | undefined;
  /** The request may only read. */
  mustRead: MustRead = false;
  /** The handler is declared `readOnly`. */
  onlyReads = false;
  /** The program has read `this.turn.sender`. */
  sawSender = false;
  /** The outcome that the request has got in this turn. */
  outcome: Outcome<unknown> | undefined;
  /** The request will never be answered, as after the "drop" of a guard. */
  isDropped = false;
  /** Why the caller cannot be given the answer. If this is set, the turn is undone. */
  unacceptable: MaceKenError | undefined;

  /** Whether no later turn will answer the request. */
  get isSettled(): boolean {
    return this.outcome !== undefined || this.isDropped;
  }

  save(): Rollback {
    return saveFields(this);
  }

  /** Notes the conditions of a caller from outside. */
  restrict(accepts: AcceptsAnswer | undefined, mustRead: MustRead): void {
    this.accepts = accepts;
    this.mustRead = mustRead;
  }

  begin(origin: Origin): void {
    this.origin = origin;
  }

  beginTimer(dueAt: number): void {
    this.dueAt = dueAt;
  }

  noteHandler(isReadOnly: boolean): void {
    this.onlyReads = isReadOnly;
  }

  noteSenderRead(): void {
    this.sawSender = true;
  }

  noteOutcome(outcome: Outcome<unknown>): void {
    this.outcome = outcome;
  }

  noteDrop(): void {
    this.isDropped = true;
  }

  checkAnswer(value: unknown): void {
    this.unacceptable ??= this.accepts?.(value, this.sawSender);
  }
}

const saveFields = saverOf<TurnRequest>({
  origin: "fixed",
  dueAt: "fixed",
  accepts: "fixed",
  mustRead: "fixed",
  onlyReads: "fixed",
  // The error of a failed call may depend on the sender.
  sawSender: "kept",
  outcome: "restored",
  isDropped: "fixed",
  isSettled: "derived",
  unacceptable: "restored",
});
