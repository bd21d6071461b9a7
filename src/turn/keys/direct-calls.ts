/**
 * Runs the direct calls of one turn (service/direct.ts). A callee is entered like the turn's own key, and is the current key while its call
 * runs. When its outermost call returns, its functions and aspects have come to rest and its rows are staged. finishing.ts then treats all
 * entered keys alike. A call that fails after it may have changed something has the turn run again (running/reruns.ts).
 */
import { DurablePromise } from "../../async/durable-promise.ts";
import { hasAsyncWork, hasReadyJobs, type Jobs, swapJobs } from "../../async/ready-jobs.ts";
import { AssertionFailure } from "../../base/assert.ts";
import { MaceKenError } from "../../base/error.ts";
import type { Rejection } from "../../base/rejection.ts";
import { formatHandler } from "../../base/service-key.ts";
import { isReading, requireWritingTurn, whileReading, whileWriting } from "../../heap/changes/barrier.ts";
import type { Heap } from "../../heap/heap.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { DirectCall } from "../../service/turn-context.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { settleAspects } from "../running/aspects.ts";
import { dispatch, guarded } from "../running/dispatch.ts";
import type { EnteredKey } from "../running/entered-keys.ts";
import { subscribeToService } from "../running/live-topics.ts";
import { waitFor } from "../running/needs.ts";
import type { LoggedCall } from "../running/reruns.ts";
import { LiveRead } from "../state/live-reads.ts";
import type { RequestMessage } from "../state/node-state.ts";
import { copyArguments } from "../state/payload.ts";
import { Callees, type CalleeSource } from "./callees.ts";
import {
  asRejection,
  copyError,
  copyResult,
  directLimits,
  errorForCaller,
  overLimit,
  requireDirectEntry,
  requireHandler,
  requireSameOwner,
  unrepeatable,
} from "./direct-rules.ts";

const sender = { kind: "self" } as const;
const origin = { kind: "local", call: 0 } as const;
const refusals: ReadonlySet<string> = new Set(["MK_ARGUMENTS_INVALID", "MK_GUARDED"]);
const tooManyFailures = `more than ${directLimits.failures} calls have failed in one turn`;

interface Call {
  readonly request: RequestMessage;
  /** The stored name of the callee, and its message. */
  readonly what: string;
  readonly isReadOnly: boolean;
  /** Undefined until the call has made its key. */
  key: EnteredKey | undefined;
}

export class DirectCalls {
  readonly #turn: ActiveTurn;
  readonly #source: CalleeSource;
  readonly #app: AppDefinition;
  readonly #heap: Heap;
  readonly #callees: Callees;
  /** The ready jobs of the services whose code does not run at the moment. Undefined stands for the named services. */
  readonly #jobs = new Map<object | undefined, Jobs | undefined>();
  /** The keys that this run has made, with their numbers. */
  readonly #made = new Map<EnteredKey, number>();
  #depth = 0;
  #writtenCount = 0;
  /** Rises whenever code begins whose doings would have to be undone. */
  #changes = 0;

  constructor(turn: ActiveTurn, source: CalleeSource, app: AppDefinition, heap: Heap) {
    this.#turn = turn;
    this.#source = source;
    this.#app = app;
    this.#heap = heap;
    this.#callees = new Callees(turn, source);
  }

  call({ type, params, method, args }: DirectCall): unknown {
    const turn = this.#turn;
    const { kinds } = this.#app;
    const kind = kinds.ofClass(type);
    const name = kinds.nameOf({ kind, params });
    const what = `${name}.${method}`;
    requireHandler(turn, what);
    requireSameOwner(turn, this.#app, { kind, params: params as readonly string[] }, what);
    const entry = requireDirectEntry(kind.type, method, what);
    const isReadOnly = entry.readOnly === true;
    if (!isReadOnly && isReading()) requireWritingTurn(`called ${formatHandler(what)}, which may write`);
    if (!this.#source.indexes.isLive) throw waitFor(turn, { kind: "list" }, "a standby cannot call other keys");
    if (this.#depth === directLimits.depth) throw overLimit(what, `calls can be nested at most ${this.#depth} deep`);
    if (turn.mustRead instanceof LiveRead) subscribeToService(turn, turn.mustRead, name);
    const request = { service: name, method, args: copyArguments(args, what), origin, sender };
    const call = { request, what, isReadOnly, key: this.#callees.find(request, entry, what) };
    const { tracer } = turn.ports;
    if (isReadOnly) tracer?.countRead();
    if (isReadOnly || tracer === undefined) return this.#attempt(call, kind.name);
    return tracer.call(what, () => this.#attempt(call, kind.name));
  }

  // ---- failures

  /** Whether this run will be undone in any case. It goes on, but what it sees may be wrong, so nothing is remembered of it. */
  get #isDiscarded(): boolean {
    const { need, runsAgain, unacceptable } = this.#turn;
    return need !== undefined || runsAgain || unacceptable !== undefined;
  }

  #attempt(call: Call, kind: string): unknown {
    const logged = this.#isDiscarded ? undefined : this.#log(call, kind);
    if (logged?.failure !== undefined) throw copyError(logged.failure.error, call.what);
    const changes = this.#changes;
    try {
      return this.#runAsCallee(call);
    } catch (thrown) {
      if (thrown instanceof AssertionFailure || this.#turn.need !== undefined) throw thrown;
      const error = errorForCaller(thrown, call.what);
      if (this.#changes !== changes && !this.#isDiscarded) this.#runAgainWithout(logged!, error, call.what);
      throw error;
    }
  }

  /** Keys that did not exist before the turn are told apart only by their order, so a fresh `randomUUID()` as a name does no harm. */
  #log({ request, key, what }: Call, kind: string): LoggedCall {
    const { reruns } = this.#turn;
    const callee = key === undefined ? "" : (this.#made.get(key) ?? request.service);
    const identity = `${kind} ${callee} ${request.method}`;
    const known = reruns.match(identity);
    if (known !== undefined) return known;
    const logged = reruns.add(identity);
    if (reruns.failures > directLimits.failures) reruns.fail(logged, this.#tooManyFailures(what));
    return logged;
  }

  #runAgainWithout(logged: LoggedCall, error: Rejection | MaceKenError, what: string): void {
    const turn = this.#turn;
    const isOverLimit = turn.reruns.failures >= directLimits.failures;
    turn.reruns.fail(logged, isOverLimit ? this.#tooManyFailures(what) : copyError(error, what));
    turn.runsAgain = turn.unacceptable === undefined;
  }

  /** If the runs differ, no remembered error would ever fit, so the whole turn fails. */
  #tooManyFailures(what: string): MaceKenError {
    const turn = this.#turn;
    if (!turn.reruns.hasDiverged) return overLimit(what, tooManyFailures);
    turn.unacceptable = unrepeatable(what, tooManyFailures);
    return turn.unacceptable;
  }

  // ---- one call

  #runAsCallee(call: Call): unknown {
    const turn = this.#turn;
    const { entered, lastFacadeService } = turn;
    const { currentKey: caller, calleeName } = entered;
    this.#switchJobs(caller, call.key?.service ?? call);
    entered.currentKey = call.key?.service;
    entered.calleeName = call.request.service;
    this.#depth++;
    try {
      return call.isReadOnly ? this.#read(call, call.key!) : this.#write(call);
    } finally {
      this.#depth--;
      this.#switchJobs(call.key?.service ?? call, caller);
      entered.currentKey = caller;
      entered.calleeName = calleeName;
      turn.lastFacadeService = lastFacadeService;
    }
  }

  /** Each key has its own queue, so that no job runs as another key, or in the middle of its own key's handler. */
  #switchJobs(from: object | undefined, to: object | undefined): void {
    if (from !== to) this.#jobs.set(from, swapJobs(this.#jobs.get(to)));
  }

  #write(call: Call): unknown {
    const turn = this.#turn;
    const { what } = call;
    const isNew = call.key === undefined || call.key.role === "read";
    if (isNew && this.#writtenCount === directLimits.written)
      throw overLimit(what, `a turn can change at most ${directLimits.written} other keys`);
    const uncaught = this.#uncaughtSoFar();
    const key = call.key ?? this.#make(call);
    const isOutermost = key.role !== "own" && key.depth === 0;
    if (this.#source.hasPendingRestart(key)) this.#restart(key, what);
    this.#source.prepare(turn, key);
    const handle = this.#dispatch(call, key);
    if (isNew) {
      key.role = "written";
      this.#writtenCount++;
    }
    turn.entered.hasWritingCalls = true;
    this.#changes++;
    key.depth++;
    try {
      const result = copyResult(handle(), what);
      if (isOutermost) this.#settle(key, uncaught);
      if (isOutermost && !this.#isDiscarded) this.#source.indexes.lists.stage(turn, key);
      return result;
    } finally {
      key.depth--;
    }
  }

  #read(call: Call, key: EnteredKey): unknown {
    const turn = this.#turn;
    const { what } = call;
    const isOutermost = key.role !== "own" && key.depth === 0;
    if (this.#source.hasPendingRestart(key)) whileWriting(() => this.#restart(key, what));
    const uncaught = this.#uncaughtSoFar();
    const handle = this.#dispatch(call, key);
    key.depth++;
    try {
      return whileReading(what, () => {
        const value = handle();
        // An async function leaves jobs behind, even if it only reads.
        if (value instanceof DurablePromise) this.#changes++;
        const result = copyResult(value, what);
        if (isOutermost && hasAsyncWork()) turn.work.finishCallee(uncaught);
        return result;
      });
    } finally {
      key.depth--;
    }
  }

  #make(call: Call): EnteredKey {
    this.#changes++;
    call.key = this.#source.makeCallee(this.#turn, call.request.service);
    this.#made.set(call.key, this.#made.size);
    return call.key;
  }

  /** What `restarted()` does stays although the call only reads, or is then rejected. On a copy it may do nothing. */
  #restart(key: EnteredKey, what: string): void {
    const turn = this.#turn;
    const traces = (): number => this.#heap.dirtyCount + turn.lastId + Number(key.fate !== "kept");
    const before = traces();
    const uncaught = this.#uncaughtSoFar();
    this.#changes++;
    key.depth++;
    try {
      this.#source.prepare(turn, key);
      this.#settle(key, uncaught);
    } finally {
      key.depth--;
    }
    this.#changes--;
    if (traces() !== before) this.#callees.wake(key, what);
  }

  /** Returns the call of the handler. Throws a Rejection if the schemas or the guard refuse the message. */
  #dispatch({ request }: Call, { service }: EnteredKey): () => unknown {
    try {
      const found = dispatch(this.#turn.state, this.#heap, request, service);
      if (found.kind !== "run") throw guarded(request);
      return () => found.handler.apply(service, found.args as unknown[]);
    } catch (error) {
      throw error instanceof MaceKenError && refusals.has(error.code) ? asRejection(error) : error;
    }
  }

  #uncaughtSoFar(): ReadonlySet<DurablePromise> | undefined {
    return hasAsyncWork() ? this.#turn.work.uncaughtSoFar() : undefined;
  }

  /** Runs the key's functions and aspects until there is nothing left to do. `uncaught`: the failures that are not this call's. */
  #settle(key: EnteredKey, uncaught: ReadonlySet<DurablePromise> | undefined): void {
    const turn = this.#turn;
    do {
      if (hasAsyncWork()) turn.work.run();
      settleAspects(this.#heap, key.watched);
    } while (hasReadyJobs());
    if (hasAsyncWork()) turn.work.finishCallee(uncaught);
  }
}
