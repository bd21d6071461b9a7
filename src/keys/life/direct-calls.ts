/**
 * The direct calls of one turn (service/direct.ts), as their callers see them: checks each call, has it run (callee-runner.ts), and throws
 * its error. If a failed call cannot be rolled back exactly, the turn unwinds at once and runs again (current/reruns.ts).
 */
import { abortTurn, throwIfAborted } from "../../async/aborted-turn.ts";
import { MaceKenError } from "../../base/error.ts";
import type { Rejection } from "../../base/rejection.ts";
import { formatHandler } from "../../base/service-key.ts";
import { isReading, requireWritingTurn } from "../../heap/changes/barrier.ts";
import type { Heap } from "../../heap/heap.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { DirectCall } from "../../service/turn-context.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { subscribeToService } from "../../turn/running/live-topics.ts";
import { waitFor } from "../../turn/running/needs.ts";
import type { CalledMessage, LoggedCall } from "../../turn/current/reruns.ts";
import { LiveRead } from "../../turn/state/live-reads.ts";
import { copyArguments } from "../../turn/state/payload.ts";
import type { Sleeper } from "../../turn/state/key-tables.ts";
import { type CalleeCall, CalleeRunner, CopiedError } from "./callee-runner.ts";
import { Callees } from "./callees.ts";
import {
  copyError,
  directLimits,
  errorForCaller,
  overLimit,
  requireDirectEntry,
  requireHandler,
  requireSameOwner,
  restartStays,
  tooManyReruns,
} from "./direct-rules.ts";
import type { KeyIndexes } from "./key-indexes.ts";
import type { KeyOpener } from "./key-opener.ts";

const sender = { kind: "self" } as const;
const origin = { kind: "local", call: 0 } as const;

interface Call extends CalleeCall {
  readonly target: CalledMessage;
  /** The caller's own arguments. The callee gets copies, which it may change. */
  readonly args: readonly unknown[];
}

export class DirectCalls {
  readonly #turn: ActiveTurn;
  readonly #app: AppDefinition;
  readonly #isLive: boolean;
  readonly #callees: Callees;
  readonly #runner: CalleeRunner;
  #depth = 0;

  constructor(turn: ActiveTurn, opener: KeyOpener, indexes: KeyIndexes, app: AppDefinition, heap: Heap) {
    this.#turn = turn;
    this.#app = app;
    this.#isLive = indexes.isLive;
    this.#callees = new Callees(turn, opener, indexes);
    this.#runner = new CalleeRunner(turn, this.#callees, opener, indexes.lists, heap);
  }

  call(given: DirectCall): unknown {
    throwIfAborted();
    const { kinds } = this.#app;
    const path = { kind: kinds.ofClass(given.type), params: given.params as readonly string[] };
    const name = kinds.nameOf(path);
    const what = `${name}.${given.method}`;
    const { callWatch } = this.#turn.ports;
    try {
      const result = this.#checkAndCall(given, path, name, what);
      callWatch?.callEnded(what, undefined);
      return result;
    } catch (error) {
      if (this.#turn.need === undefined) callWatch?.callEnded(what, error);
      throw error;
    }
  }

  #checkAndCall({ type, method, args }: DirectCall, path: Call["path"], name: string, what: string): unknown {
    const turn = this.#turn;
    requireHandler(turn, what);
    requireSameOwner(turn, this.#app, path, what);
    const entry = requireDirectEntry(path.kind.type, method, what);
    const isReadOnly = entry.readOnly === true;
    if (!isReadOnly && isReading()) requireWritingTurn(`called ${formatHandler(what)}, which may write`);
    if (!this.#isLive) throw waitFor(turn, { kind: "list" }, "a standby cannot call other keys");
    if (this.#depth === directLimits.depth) throw overLimit(what, `calls can be nested at most ${this.#depth} deep`);
    if (turn.request.mustRead instanceof LiveRead) subscribeToService(turn, turn.request.mustRead, name);
    const request = { service: name, method, args: copyArguments(args, what), origin, sender };
    const call = { request, path, entry, what, args, target: { type, name, method } };
    const { tracer, callWatch } = turn.ports;
    callWatch?.calledDirectly(what);
    if (isReadOnly) tracer?.countRead();
    if (isReadOnly) return this.#attempt(call);
    return tracer === undefined ? this.#write(call) : tracer.call(what, () => this.#write(call));
  }

  #write(call: Call): unknown {
    const { history } = this.#turn;
    if (history === undefined) return this.#attempt(call);
    return history.aroundDirectCall(call.request, () => this.#attempt(call));
  }

  tryUpgrade(sleeper: Sleeper): boolean {
    throwIfAborted();
    try {
      requireHandler(this.#turn, `${sleeper.name}.upgraded`);
      if (this.#depth > 0) this.#runner.upgrade(sleeper);
      else this.#turn.savepoints.uncounted(() => this.#runner.upgrade(sleeper));
      return true;
    } catch {
      throwIfAborted();
      return false;
    }
  }

  #attempt(call: Call): unknown {
    const logged = this.#log(call);
    if (logged.failure !== undefined) throw copyError(logged.failure.error, call.what);
    const { savepoints } = this.#turn;
    const run = (): unknown => this.#runner.run(call);
    const { position } = this.#callees;
    this.#depth++;
    try {
      // A call that writes counts through `hasWritingCalls`. What any other call changes comes from opening its key.
      const result = this.#depth === 1 ? savepoints.uncounted(run) : run();
      throwIfAborted();
      if (!savepoints.areExact) throw restartStays(call.what);
      return result;
    } catch (thrown) {
      throwIfAborted();
      const error = thrown instanceof CopiedError ? thrown.error : errorForCaller(thrown, call.what);
      if (!savepoints.areExact) this.#runAgainWithout(logged, call, error);
      this.#callees.releaseAfter(position, call.target.name);
      throw error;
    } finally {
      this.#depth--;
    }
  }

  /** Beyond the limit of failures, each further call is refused. If the runs differ, no remembered error would ever fit, so the whole turn fails. */
  #log({ target, args, what }: Call): LoggedCall {
    const { reruns } = this.#turn.runs;
    const logged = reruns.match(target, args, this.#callees.isNew);
    if (reruns.failures <= directLimits.failures) return logged ?? reruns.add(target);
    if (logged !== undefined && !reruns.hasDiverged) return logged;
    const error = tooManyReruns(what, reruns.hasDiverged);
    if (reruns.hasDiverged) abortTurn(error);
    throw error;
  }

  #runAgainWithout(logged: LoggedCall, { args, what, target }: Call, error: Rejection | MaceKenError): void {
    const { reruns } = this.#turn.runs;
    const isOverLimit = reruns.failures >= directLimits.failures;
    reruns.fail(logged, args, isOverLimit ? tooManyReruns(what, false) : copyError(error, what));
    this.#turn.runs.runAgain();
    const why = `the turn runs again, because a failed call of ${target.type.name}.${target.method} cannot be rolled back in place`;
    abortTurn(new MaceKenError("MK_HELD_BACK", why));
  }
}
