/**
 * One node in one of its states, as live objects on which a turn can run. The heap and the executor are those of
 * production; there is no kernel, so there are no records and no channels.
 *
 * Time stands still. A timer only keeps its delay, because nothing else decides which timer may fire next. With the
 * option `closely`, time moves on to when a timer is due.
 */
import { assert } from "../../base/assert.ts";
import { Reader } from "../../codec/reader.ts";
import { Writer } from "../../codec/writer.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { HeapLoader } from "../../heap/heap-loader.ts";
import { HeapSnapshot } from "../../heap/images/heap-snapshot.ts";
import { Heap } from "../../heap/heap.ts";
import { defaultLimits } from "../../kernel/contract/kernel-options.ts";
import { parkingOf } from "../../kernel/waiting/parking.ts";
import {
  declareTables,
  getOrCreateHistory,
  labelsOfRoot,
  NodeState,
  ReplyState,
  type TimerState,
} from "../../turn/state/node-state.ts";
import { type TrappedTurn, runTrapped } from "../../sim/time/turn-traps.ts";
import type { AppDefinition } from "../../service/app.ts";
import { TurnExecutor, type TurnResult } from "../../turn/executor.ts";
import { callOfInput, type TurnInput } from "../../turn/running/turn-input.ts";
import type { TurnOutputs } from "../../turn/running/turn-outputs.ts";
import type { Chance } from "./chance.ts";
import type { SearchNotes } from "./search-notes.ts";
import { canonicalForm, type CanonicalForm } from "./canonical-form.ts";

/** Node time in every turn, ms. */
const standingTimeMs = 1_700_000_000_000;

const writer = new Writer(64 * 1024);

/**
 * Whether this is the origin of a request that the node has sent to itself and not answered yet. It does no harm if an
 * object of the app looks the same.
 */
function isLocalOrigin(object: object): object is { readonly call: number } {
  const { kind, call } = object as { kind?: unknown; call?: unknown };
  return kind === "local" && typeof call === "number";
}

export interface NodePorts {
  readonly name: string;
  /** All nodes of the world, in order. */
  readonly nodes: readonly string[];
  readonly app: AppDefinition;
  readonly chance: Pick<Chance, "random" | "choose">;
  readonly notes: SearchNotes;
  /** Time passes, and the order of keys counts. */
  readonly isClose: boolean;
}

/** The result of a turn: its outputs, and the error if the handler threw one. */
export interface RanTurn {
  readonly outputs: TurnOutputs;
  readonly error: unknown;
  /** The turn has written something, so the node may be in another state now. */
  readonly wrote: boolean;
  /**
   * What it has written. Two turns of the same state that have written the same lead to the same state. Valid until the
   * next turn.
   */
  readonly record: Uint8Array;
}

export class LoadedNode {
  readonly #heap = new Heap(labelsOfRoot);
  readonly #executor: TurnExecutor;
  /** The largest id in use among timers, messages of the node to itself, deferred requests and dead letters. */
  #lastId = 0;
  /** Numbers of the calls that may still be answered. */
  readonly #calls = new Set<number>();
  /** Those of them whose answer something in the node waits for. */
  readonly #waiting = new Set<number>();
  /** Those that other nodes have to answer, as they were when the state was loaded. */
  readonly waitingElsewhere: number[] = [];
  readonly #floor: number;
  readonly #nodes: readonly string[];
  readonly #isClose: boolean;
  /** The values that a handler gets from `Date` and `Math.random`, which it should not use (turn-traps.ts). */
  readonly #trapped: TrappedTurn;

  private constructor({ name, nodes, app, chance, notes, isClose }: NodePorts, floor: number) {
    this.#nodes = nodes;
    this.#isClose = isClose;
    const now = (): number => this.#now;
    this.#trapped = {
      get wallMs() {
        return now();
      },
      random: () => chance.random(),
    };
    this.#floor = floor;
    const { maxDeferred, maxSuspended, maxDeadLetters, maxDeadLetterBytes, maxMessageBytes } = defaultLimits;
    this.#executor = new TurnExecutor(this.#heap, app, {
      nodeName: name,
      random: () => chance.random(),
      choose: (options) => chance.choose(options),
      noteUse: (what, used) => notes.use(what, used),
      maxDeferred,
      maxSuspended,
      maxDeadLetters,
      maxDeadLetterBytes,
      maxMessageBytesTo: () => maxMessageBytes,
      outboxRoomBytes: () => Infinity,
      watch: undefined,
      nextCall: (node) => this.#freeCall(node),
      keepsSpares: false,
    });
  }

  /** Undefined where the node does not exist yet, or was stored without it. */
  get #clock(): { now: number } | undefined {
    return (this.#heap.root as NodeState | undefined)?.clock;
  }

  /** Node time, ms. */
  get #now(): number {
    return (this.#isClose ? this.#clock?.now : undefined) ?? standingTimeMs;
  }

  /** Makes a new node by its first turn. Throws MK_START_FAILED as production does. */
  static born(ports: NodePorts): { readonly node: LoadedNode; readonly outputs: TurnOutputs } {
    const node = new LoadedNode(ports, 0);
    writer.reset();
    const root = new NodeState(ports.app.version, ports.name);
    if (ports.isClose)
      root.clock = { boot: "", uptimeMs: 0, now: standingTimeMs, aheadMs: 0, wasSet: false, jumps: [] };
    const result = runTrapped(node.#trapped, () =>
      node.#executor.birth(root, writer, {
        now: standingTimeMs,
        turnNumber: 1,
        lastId: 0,
      }),
    );
    assert(result.kind === "committed", "a birth writes");
    declareTables(node.#heap, node.state);
    node.#executor.watchFromHere();
    return { node, outputs: result.outputs };
  }

  /** Makes the node again from a snapshot. `floor`: new calls get only numbers above this one. */
  static load(ports: NodePorts, chunks: readonly Uint8Array[], floor: number): LoadedNode {
    const node = new LoadedNode(ports, floor);
    const loader = new HeapLoader(node.#heap);
    for (const chunk of chunks) loader.snapshotChunk(new Reader(chunk));
    const waiting: ReplyState[] = [];
    const see = (object: object): void => {
      if (object instanceof ReplyState && object.isOpen) waiting.push(object);
      else if (isLocalOrigin(object)) node.#calls.add(object.call);
    };
    loader.finish(see, { asItIs: true });
    const { state } = node;
    for (const reply of waiting) {
      node.#executor.replies.loaded(reply);
      node.#calls.add(reply.call);
      node.#waiting.add(reply.call);
      if (reply.node !== "") node.waitingElsewhere.push(reply.call);
    }
    for (const message of state.local.values()) if ("call" in message) node.#calls.add(message.call);
    for (const table of [state.timers, state.local, state.deferred, state.dead])
      for (const id of table.keys()) node.#lastId = Math.max(node.#lastId, id);
    declareTables(node.#heap, state);
    node.#executor.watchFromHere();
    return node;
  }

  /**
   * The lowest free number for a call to `node`: a number is used again once its call can no longer be answered,
   * because otherwise the search would never come back to an equal state. The remainder of a number says which node is
   * called, so that the names of nodes can be exchanged in it too (symmetry.ts).
   */
  #freeCall(node: string): number {
    const { length } = this.#nodes;
    const first = 1 + Math.max(0, this.#nodes.indexOf(node));
    let call = first + length * Math.max(0, Math.ceil((this.#floor + 1 - first) / length));
    while (this.#calls.has(call)) call += length;
    this.#calls.add(call);
    return call;
  }

  get state(): NodeState {
    return this.#heap.root as NodeState;
  }

  form(): CanonicalForm {
    return canonicalForm(this.state, { keepsOrder: this.#isClose });
  }

  /** A snapshot of this state, from which `load` makes it again. */
  chunks(): Uint8Array[] {
    return LoadedNode.chunksOf(this.#heap);
  }

  static chunksOf(heap: Heap): Uint8Array[] {
    const snapshot = new HeapSnapshot(heap);
    const chunks: Uint8Array[] = [];
    while (!snapshot.done) chunks.push(snapshot.slice(1, Infinity).slice());
    snapshot.end();
    return chunks;
  }

  /**
   * The timers that may fire next, in the order in which they were set. A timer cannot fire before one that was set
   * earlier and is due no later.
   */
  dueTimers(): TimerState[] {
    const due: TimerState[] = [];
    let soonest = Infinity;
    for (const timer of this.state.timers.values()) {
      if (timer.dueAt < soonest) due.push(timer);
      soonest = Math.min(soonest, timer.dueAt);
    }
    return due;
  }

  /**
   * Makes all calls to that node that wait for an answer fail with MK_PEER_LOST. Answers to its own earlier calls go
   * nowhere from now on. Only inside a system turn.
   */
  losePeer(peer: string): void {
    touch(getOrCreateHistory(this.state, peer)).begun++;
    this.#executor.losePeer(peer);
  }

  /**
   * Runs a turn. In production, a turn whose handler throws may be tried again later. Here its input is parked at once
   * (it becomes a dead letter, or only its caller gets the error), because a later try is the same as another order of
   * turns.
   */
  run(input: TurnInput, isRetried: boolean): RanTurn {
    if (input.kind === "timer") this.#reachTime(this.state.timers.get(input.id)!);
    this.#calls.delete(callOfInput(input, this.state));
    this.#freeUnanswered(input);
    const clock = { now: this.#now, turnNumber: this.#freeTurnNumber(), lastId: this.#lastId };
    const options = { mustRecord: false };
    writer.reset();
    let result: TurnResult = runTrapped(this.#trapped, () => this.#executor.run(input, writer, clock, options));
    if (result.kind === "read")
      return { outputs: result.outputs, error: undefined, wrote: false, record: writer.view() };
    if (result.kind === "committed")
      return { outputs: result.outputs, error: result.threw, wrote: true, record: writer.view() };
    const { error } = result;
    const { outcome, options: parking } = parkingOf(
      { retries: isRetried, attempts: defaultLimits.retryAttempts },
      error,
      this.#executor.holdsFailure(input),
      true,
    );
    writer.reset();
    result = this.#executor.park(input, outcome, writer, clock, parking);
    assert(result.kind !== "failed", "parking runs no user code");
    return { outputs: result.outputs, error, wrote: result.kind === "committed", record: writer.view() };
  }

  /**
   * If the input is a request of the node to itself whose answer nothing waits for, its number is free as soon as it
   * runs.
   */
  #freeUnanswered(input: TurnInput): void {
    const message = input.kind === "local" ? this.state.local.get(input.id) : undefined;
    if (message === undefined || !("request" in message) || message.request.origin.kind !== "local") return;
    const { call } = message.request.origin;
    if (!this.#waiting.has(call)) this.#calls.delete(call);
  }

  /**
   * A periodic timer that fires moves behind the timers that were set since. It is made due now, so that the turn,
   * which adds a period, leaves it due at the same time as when it was first set: time stands still.
   */
  #reachTime(timer: TimerState): void {
    const clock = this.#isClose ? this.#clock : undefined;
    // Written as in `setAgain`.
    if (clock !== undefined) clock.now = Math.max(clock.now, timer.dueAt);
    else if (timer.periodMs !== 0) this.setAgain(timer, 0);
  }

  /**
   * Changes a timer as if it had been set last. Only outside of a turn and on a state that was loaded for this, because
   * the heap does not notice the change.
   */
  setAgain(timer: TimerState, delayMs: number): void {
    const { timers } = this.state;
    timer.dueAt = this.#now + delayMs;
    Map.prototype.delete.call(timers, timer.id);
    Map.prototype.set.call(timers, timer.id, timer);
  }

  /** A turn number that is not in the key of any pending effect: these keys contain the number of the turn. */
  #freeTurnNumber(): number {
    let last = 1;
    for (const key of this.state.effects.keys()) last = Math.max(last, Number(key.split(".").at(-2)));
    return last + 1;
  }
}
