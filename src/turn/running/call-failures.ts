/** Writes the notes and dead letters of the calls that end with an error in a turn. async-turn.ts decides which calls those are. */
import { isAborted } from "../../async/aborted-turn.ts";
import type { DurablePromise } from "../../async/durable-promise.ts";
import { stackWithWaits } from "../../async/passages.ts";
import { rejections } from "../../async/rejections.ts";
import { describeFrame, isFrame, type SuspendedFunction } from "../../async/suspended-calls.ts";
import type { UndeliveredError } from "../../async/wanted-outcomes.ts";
import { codeOfThrown, MaceKenError, nameAndMessageOf } from "../../base/error.ts";
import { Rejection } from "../../base/rejection.ts";
import { splitHandler } from "../../base/service-key.ts";
import { appended, none } from "../../base/short-list.ts";
import { type Rollback, saverOf } from "../contract/field-rules.ts";
import { nameOfUnawaited } from "../contract/who-waits.ts";
import { hasWaitingCaller } from "../current/answers.ts";
import type { InputRuns } from "../current/input-runs.ts";
import type { TurnBase } from "../current/turn-base.ts";
import { cancelledCalleeOf, isCancellation, isOwnCancellation } from "../state/cancellations.ts";
import { requireRoomForLetter } from "../state/dead-letters.ts";
import { type EndedCall, unawaited } from "../state/letter-inputs.ts";
import { isHoldable } from "../state/mismatches.ts";
import type { ReplyState } from "../state/node-state.ts";
import { callsAbove, type SuspendedCall } from "../state/suspended-call.ts";

interface FailingTurn extends TurnBase {
  readonly runs: Readonly<InputRuns>;
  readonly lastId: number;
  addLetter(input: EndedCall, error: string, attempts: number): void;
}

type CallName = Pick<SuspendedCall, "what" | "caller" | "args">;

const job: CallName = { what: unawaited, caller: { kind: "self" } };

export class CallFailures {
  readonly #turn: FailingTurn;
  readonly #hasLetter: boolean;
  /** Where the calls that have undone this turn had waited last. */
  waited: Map<DurablePromise, SuspendedFunction> | undefined;
  /** The calls that have got a dead letter in this turn. */
  reported: readonly object[] = none;
  /** The first error with which a call has ended in this turn, other than a Rejection or a cancellation. */
  first: unknown;

  /** `hasLetter`: a dead letter already records the failure of this turn's input. */
  constructor(turn: FailingTurn, hasLetter: boolean) {
    this.#turn = turn;
    this.#hasLetter = hasLetter;
  }

  save(): Rollback {
    return saveFields(this);
  }

  noteWait(promise: DurablePromise, place: SuspendedFunction): void {
    this.waited ??= new Map();
    this.waited.set(promise, place);
  }

  /** A handler has ended with an error other than a Rejection. `cause` is the error as its caller gets it. */
  ofHandler(call: SuspendedCall, error: unknown, cause: unknown): void {
    const hasCaller = hasWaitingCaller(this.#turn, call.origin);
    if (hasCaller && isRefusalByKey(cause)) this.first ??= cause;
    else this.#note(call.what, cause);
    if (!hasCaller) this.#addLetter(call.promise, error, call);
  }

  /** The call ends without its `catch` and `finally` blocks. An operator has to know that, even if a caller gets the error. */
  ofCleanUp(promise: DurablePromise, error: unknown): void {
    const [call = job] = callsAbove(promise);
    this.#note(`a catch or finally block of ${call.what}`, error);
    this.#addLetter(promise, error, call);
  }

  /** A call that no code awaits has ended with an error. */
  ofJob(promise: DurablePromise, error: unknown): void {
    if (promise.isCancelled === true && isOwnCancellation(error)) return;
    const { entered, state } = this.#turn;
    const source = rejections()?.get(promise)?.source ?? null;
    const name = nameOfUnawaited(source, entered.calleeName ?? entered.currentName, state.services);
    this.#note(name === undefined ? unawaited : `${name}: ${unawaited}`, error);
    if (!(error instanceof Rejection)) this.#addLetter(promise, error, job);
  }

  /**
   * A join has taken the error of this operand, and no code will get it. If the join has had another result, as `any` has after a
   * success, the program has allowed for failures, so only a bug counts.
   */
  ofOperand({ operand, isAnswer, isPassedOver }: UndeliveredError): void {
    const error = operand.value;
    const { code, certainlyDidNotRun } =
      error instanceof MaceKenError ? error : { code: undefined, certainlyDidNotRun: true };
    const isKnown = code === "MK_PARKED" || code === "MK_PEER_LOST" || isOwnCancellation(error);
    const isHarmless = code === "MK_TIMED_OUT" || (isAnswer && certainlyDidNotRun);
    const isBug = code === undefined || (isHoldable(error) && code !== "MK_OUTSIDE_FAILED");
    if (isKnown || isHarmless || (isPassedOver && !isBug)) return;
    // The operands of such an error count one by one.
    if (operand.taken === undefined || !(error instanceof AggregateError)) this.ofJob(operand, error);
  }

  /**
   * No code gets the error in this answer. A parked message has a letter at its receiver, and a decision or a lost peer needs none.
   * A callee that ends with the cancellation of its own callee has failed.
   */
  ofAnswer(reply: ReplyState, error: unknown): void {
    const hasFailed = isHoldable(error)
      ? error.code !== "MK_PARKED" && error.code !== "MK_PEER_LOST"
      : (cancelledCalleeOf(error) ?? reply.what) !== reply.what;
    if (!hasFailed) return;
    this.#note(`${reply.what}, whose answer nobody waits for,`, error);
    this.#addLetter(reply, error, { ...job, what: reply.what });
  }

  /** Nobody else learns of the failure: a dead letter says what the call has left half done. */
  #addLetter(failed: DurablePromise | ReplyState, error: unknown, { what, caller, args }: CallName): void {
    if (this.#hasLetter || isOwnCancellation(error) || this.reported.includes(failed)) return;
    this.reported = appended(this.reported, failed);
    const { runs, state, ports, entered } = this.#turn;
    if (runs.comesAgain) requireRoomForLetter(state, ports, entered.currentName ?? splitHandler(what).service, error);
    const letter: EndedCall = {
      kind: "call",
      what,
      sender: { ...caller },
      ...(args === undefined ? {} : { args }),
      waited: this.#placeOf(failed as DurablePromise),
    };
    this.#turn.addLetter(letter, error instanceof Error ? stackWithWaits(error) : nameAndMessageOf(error), 1);
    const code = codeOfThrown(error);
    if (code !== undefined) state.dead.get(this.#turn.lastId)!.code = code;
  }

  /** The variables of a function that was not undone are left out, because they may not be storable any more. */
  #placeOf(promise: DurablePromise): SuspendedFunction | undefined {
    const source = rejections()?.get(promise)?.source;
    return (
      this.waited?.get(promise) ?? (source && isFrame(source) ? { ...describeFrame(source), locals: {} } : undefined)
    );
  }

  #note(what: string, error: unknown): void {
    // The calls of an aborted turn end with errors, but have not failed: they run again.
    if (isAborted()) return;
    // The stack of a cancelled call shows no bug, so it is left out.
    const isCancelled = isCancellation(error);
    if (!isCancelled && !(error instanceof Rejection)) this.first ??= error;
    const fields = error instanceof Error && !isCancelled ? { stack: stackWithWaits(error) } : undefined;
    this.#turn.outputs.note(
      isCancelled ? "warn" : "error",
      `${what} failed: ${error instanceof MaceKenError ? String(error) : nameAndMessageOf(error)}`,
      fields,
    );
  }
}

const saveFields = saverOf<CallFailures>({ waited: "fixed", reported: "truncated", first: "restored" });

/** Like a Rejection, such an error shows no bug. It needs no note if a caller gets it. */
function isRefusalByKey(error: unknown): boolean {
  return error instanceof MaceKenError && ["MK_NO_SUCH_KEY", "MK_ERASED", "MK_GUARDED"].includes(error.code);
}
