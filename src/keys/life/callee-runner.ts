/**
 * Runs the code of a callee: its `restarted()`, its handler, and then its functions and aspects until they have come to rest. All that may
 * write runs under a savepoint, and is rolled back in place if it throws. When a call returns, the callee's rows are staged.
 */
import type { DurablePromise } from "../../async/durable-promise.ts";
import { NestedJobs } from "../../async/nested-work.ts";
import { hasAsyncWork, hasReadyJobs } from "../../async/ready-jobs.ts";
import { MaceKenError } from "../../base/error.ts";
import { whileReading, whileWriting } from "../../heap/changes/barrier.ts";
import type { Heap } from "../../heap/heap.ts";
import type { KindKey } from "../../service/kinds.ts";
import type { MessageEntry } from "../../service/messages.ts";
import type { Lists } from "../../lists/lists.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { settleAspects } from "../../turn/running/aspects.ts";
import { callHook } from "../../turn/running/call-handler.ts";
import { dispatch, guarded } from "../../turn/running/dispatch.ts";
import type { EnteredKey } from "../../turn/current/entered-keys.ts";
import { hasWork } from "../sleep/visits.ts";
import type { Sleeper } from "../../turn/state/key-tables.ts";
import type { RequestMessage } from "../../turn/state/node-state.ts";
import type { Callees } from "./callees.ts";
import { asRejection, copyResult, errorForCaller } from "./direct-rules.ts";
import type { KeyOpener } from "./key-opener.ts";
import { throwIfAborted } from "../../async/aborted-turn.ts";
import type { Rejection } from "../../base/rejection.ts";

const refusals: ReadonlySet<string> = new Set(["MK_ARGUMENTS_INVALID", "MK_GUARDED"]);

export interface CalleeCall {
  readonly request: RequestMessage;
  readonly path: KindKey;
  readonly entry: MessageEntry;
  /** The stored name of the callee, and its message. */
  readonly what: string;
}

/** The promises that had failed before a callee's code began. Their errors are not that callee's. */
type EarlierFailures = ReadonlySet<DurablePromise> | undefined;

/** Carries the error of a callee through its rollback, as the caller gets it. */
export class CopiedError {
  readonly error: Rejection | MaceKenError;

  constructor(error: Rejection | MaceKenError) {
    this.error = error;
  }
}

/** Call it under the savepoint, because the details of an error may refer to objects that the rollback changes. */
function withCopiedError<T>({ what }: CalleeCall, run: () => T): T {
  try {
    return run();
  } catch (thrown) {
    throwIfAborted();
    throw new CopiedError(errorForCaller(thrown, what));
  }
}

export class CalleeRunner {
  readonly #turn: ActiveTurn;
  readonly #callees: Callees;
  readonly #opener: KeyOpener;
  readonly #lists: Lists;
  readonly #heap: Heap;
  readonly #jobs = new NestedJobs();

  constructor(turn: ActiveTurn, callees: Callees, opener: KeyOpener, lists: Lists, heap: Heap) {
    this.#turn = turn;
    this.#callees = callees;
    this.#opener = opener;
    this.#lists = lists;
    this.#heap = heap;
  }

  run(call: CalleeCall): unknown {
    return this.#asCallee(call.request.service, () => this.#openAndRun(call));
  }

  upgrade(sleeper: Sleeper): void {
    this.#asCallee(sleeper.name, () => this.#opener.upgradeCallee(this.#turn, sleeper));
  }

  /** The callee is the current key while its code runs. */
  #asCallee(name: string, run: () => unknown): unknown {
    const turn = this.#turn;
    const { entered } = turn;
    const { lastFacadeService } = turn.code;
    const { currentKey: caller, calleeName } = entered;
    entered.beginCallee(name);
    turn.savepoints.callers.push(caller);
    try {
      return this.#jobs.call(caller, run);
    } finally {
      turn.savepoints.callers.pop();
      entered.returnTo(caller, calleeName);
      turn.code.noteFacade(lastFacadeService);
    }
  }

  #openAndRun(call: CalleeCall): unknown {
    const key = this.#callees.open(call.request, call.entry, call.what);
    if (key === undefined)
      return this.#turn.savepoints.atomically(undefined, () => withCopiedError(call, () => this.#makeAndWrite(call)));
    this.#turn.entered.switchTo(key);
    key.beginCall(call.path);
    try {
      return this.#opener.needsRestart(key) ? this.#restartAndHandle(call, key) : this.#handle(call, key);
    } finally {
      key.endCall();
    }
  }

  #makeAndWrite(call: CalleeCall): unknown {
    const earlier = this.#failuresSoFar();
    const key = this.#callees.make(call.request.service);
    key.beginCall();
    const result = this.#write(call, key, earlier);
    key.endCall();
    return result;
  }

  #handle(call: CalleeCall, key: EnteredKey): unknown {
    const earlier = this.#failuresSoFar();
    if (call.entry.readOnly === true) return this.#read(call, key, earlier);
    return this.#turn.savepoints.atomically(key, () => withCopiedError(call, () => this.#write(call, key, earlier)));
  }

  #write(call: CalleeCall, key: EnteredKey, earlier: EarlierFailures): unknown {
    const turn = this.#turn;
    this.#opener.prepare(turn, key);
    const handle = this.#dispatch(call, key);
    turn.entered.beginWrite(key);
    const result = copyResult(handle(), call.what);
    if (key.isCalledBack) {
      this.#jobs.keepFor(key.service);
      this.#lists.stageUnchecked(turn, key);
    } else {
      this.#settle(key, earlier);
      this.#lists.stage(turn, key);
    }
    key.finishWrite();
    return result;
  }

  /** A read needs no savepoint, but an async function can leave a rejection behind even if it only reads. */
  #read(call: CalleeCall, key: EnteredKey, earlier: EarlierFailures): unknown {
    const handle = this.#dispatch(call, key);
    try {
      return whileReading(call.what, () => {
        const result = copyResult(handle(), call.what);
        if (key.isCalledBack) this.#jobs.keepFor(key.service);
        else if (hasAsyncWork()) this.#turn.work.finishCallee(earlier);
        return result;
      });
    } catch (error) {
      if (hasAsyncWork()) this.#turn.work.dropRejections(earlier);
      throw error;
    }
  }

  /**
   * What `restarted()` does stays although the call only reads, or then fails. But if it moves the key into a taken group of a unique list,
   * it stays only with a handler that moves the key out again. A read then answers, and stores nothing.
   */
  #restartAndHandle(call: CalleeCall, key: EnteredKey): unknown {
    const turn = this.#turn;
    let hasChanged = false;
    const restart = (): { readonly result: unknown } | undefined => {
      hasChanged = whileWriting(() => this.#restart(call, key));
      if (!hasChanged) return undefined;
      if (this.#lists.mayEnterOccupied(turn, key)) return { result: this.#handle(call, key) };
      this.#lists.stageUnchecked(turn, key);
      return undefined;
    };
    const keeps = (handled: object | undefined): boolean =>
      handled === undefined ? hasChanged : call.entry.readOnly !== true;
    const handled = turn.savepoints.atomically(key, restart, keeps);
    if (handled !== undefined) return handled.result;
    key.keepRestart();
    return this.#handle(call, key);
  }

  /** Returns whether the hook has changed anything. If it has not, the caller rolls it back, so that a sleeper sleeps on. */
  #restart(call: CalleeCall, key: EnteredKey): boolean {
    const turn = this.#turn;
    // The hook may cancel or answer waiting work, which has to be in the node's tables for that.
    if (key.state === "asleep" && hasWork(key.copy!)) this.#opener.adopt(turn, key);
    const earlier = this.#failuresSoFar();
    this.#opener.prepare(turn, key);
    const runHook = (): void => {
      callHook(key.service, "restarted");
      this.#settle(key, earlier);
    };
    if (!this.#opener.restart(turn, key, () => withCopiedError(call, runHook))) return false;
    key.noteChange();
    if (key.state !== "awake") this.#opener.requireRoom(turn);
    this.#opener.adopt(turn, key);
    return true;
  }

  /** Returns the call of the handler. Throws a Rejection if the schemas or the guard refuse the message. */
  #dispatch({ request }: CalleeCall, { service }: EnteredKey): () => unknown {
    try {
      const found = dispatch(this.#turn.state, this.#heap, request, service);
      if (found.kind !== "run") throw guarded(request);
      return () => found.handler.apply(service, found.args as unknown[]);
    } catch (error) {
      throw error instanceof MaceKenError && refusals.has(error.code) ? asRejection(error) : error;
    }
  }

  #failuresSoFar(): EarlierFailures {
    return hasAsyncWork() ? this.#turn.work.uncaughtSoFar() : undefined;
  }

  /** Runs the key's functions and aspects until there is nothing left to do. */
  #settle(key: EnteredKey, earlier: EarlierFailures): void {
    const turn = this.#turn;
    do {
      if (hasAsyncWork()) turn.work.run();
      settleAspects(this.#heap, key.watched);
    } while (hasReadyJobs());
    if (hasAsyncWork()) turn.work.finishCallee(earlier);
  }
}
