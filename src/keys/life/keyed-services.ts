/**
 * The keys of a node, as a turn sees them. A turn *enters* the key that its input is for, and from then on the work that it starts belongs to
 * that key. A message opens its key (key-opener.ts); any other input waits until the kernel has woken a sleeping key in a turn of its own.
 * All that concerns one turn is in that turn (current/entered-keys.ts), and finishing.ts ends it.
 */
import type { DurablePromise } from "../../async/durable-promise.ts";
import { shardName } from "../../base/service-key.ts";
import type { Heap } from "../../heap/heap.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { Kinds } from "../../service/kinds.ts";
import { needsLock } from "../../service/message-table.ts";
import { methodOf } from "../../service/service-class.ts";
import type { Lists } from "../../lists/lists.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { waitForDisk } from "../../turn/running/needs.ts";
import type { TurnCalls, TurnKeys } from "../../turn/current/turn-keys.ts";
import type { AwakeServices } from "../../turn/contract/turn-ports.ts";
import type { WaitingReplies } from "../../turn/running/waiting-replies.ts";
import { type Sleeper, sleeperTag } from "../../turn/sorted/sleeper-format.ts";
import { Sleepers } from "../../turn/sorted/sleepers.ts";
import type { SortedStore } from "../../turn/sorted/sorted-store.ts";
import { erasureOf, isBeingErased } from "../../turn/state/erasures.ts";
import { LiveRead } from "../../turn/state/live-reads.ts";
import {
  type NodeState,
  ReplyState,
  type RequestMessage,
  type TimerState,
  type WorkTables,
} from "../../turn/state/node-state.ts";
import { indexServiceNames, isNamed, keyRecordOf, nameOfService, noteKeyed } from "../../turn/state/service-table.ts";
import type { PendingSend } from "../../turn/current/pending-send.ts";
import { DirectCalls } from "./direct-calls.ts";
import { endedOfOldReleases } from "./ending.ts";
import { eraseKey } from "./erasing.ts";
import { KeyIndexes } from "./key-indexes.ts";
import { adoptPromises, serviceOfCall } from "../../turn/work/key-of-work.ts";
import { copyBeforeUpgrade, makeCopy } from "../sleep/key-copies.ts";
import { isRebuildParked } from "./upkeep.ts";
import { awaitsUpgrade } from "../../turn/sorted/code-tags.ts";
import { MaceKenError } from "../../base/error.ts";
import type { AskedSleeper } from "../../turn/running/deferred-requests.ts";
import { KeyOpener, type OpenerPorts } from "./key-opener.ts";
import { hasKeysBelow } from "./required-owners.ts";
import { OwnKeys } from "./own-key.ts";
import { isPersistent } from "../../heap/objects/mark.ts";
import { hasVolatileFields, isOfVolatileValue, StaleVolatiles } from "./stale-volatiles.ts";
import { requireVolatiles } from "../../turn/state/postponed-volatiles.ts";

export class KeyedServices implements TurnKeys<ActiveTurn> {
  readonly kinds: Kinds;
  indexes: KeyIndexes;
  readonly opener: KeyOpener;
  readonly own: OwnKeys;
  readonly started: AwakeServices;
  readonly volatiles: StaleVolatiles;
  readonly #app: AppDefinition;
  readonly #heap: Heap;
  readonly #sleepers: Sleepers;
  readonly #ports: OpenerPorts;
  readonly #hasSleepingKeys: boolean;

  constructor(app: AppDefinition, heap: Heap, store: SortedStore, started: AwakeServices = new StartedKeys()) {
    const sleepers = new Sleepers(heap, store);
    this.kinds = app.kinds;
    this.indexes = new KeyIndexes(heap, app, sleepers, false);
    this.#sleepers = sleepers;
    this.started = started;
    this.volatiles = new StaleVolatiles(heap, { app, started, indexes: () => this.indexes });
    this.#ports = {
      heap,
      sleepers,
      app,
      started,
      volatiles: this.volatiles,
      indexes: () => this.indexes,
      hasDeferred: (name) => this.indexes.work.deferred.has(name),
    };
    this.#hasSleepingKeys = app.hasSleepingKeys && store.isAvailable;
    this.opener = new KeyOpener(this.#ports);
    this.own = new OwnKeys(this.opener, this.#ports);
    this.#app = app;
    this.#heap = heap;
  }

  /** Empty indexes for the heap's state, or for one that is still being loaded. */
  newIndexes(loaded?: NodeState): KeyIndexes {
    return new KeyIndexes(this.#heap, this.#app, this.#sleepers, true, loaded);
  }

  /** Builds the indexes, for a state that was loaded or is about to be born. `ready`: indexes that have followed the log to its end. */
  index(suspects?: WorkTables, ready?: KeyIndexes): void {
    this.indexes = ready ?? this.newIndexes();
    if (!this.#heap.isPlanted) return;
    const state = this.#heap.root as NodeState;
    indexServiceNames(state);
    for (const [service, name] of endedOfOldReleases(state, suspects ?? state)) noteKeyed(service, name);
    adoptPromises(state, suspects ?? state);
    // The keys of some work are known only now.
    ready?.work.addAgain(suspects ?? state);
    this.indexes.watch();
  }

  #noteUse(service: object, { keyed }: NodeState): void {
    const { recent } = this.indexes;
    const key = keyRecordOf(service);
    if (key === undefined) return;
    if (recent.has(key) || (keyed!.get(key.name) === service && this.#app.maySleep(key.name))) recent.use(key);
  }

  get lists(): Lists {
    return this.indexes.lists;
  }

  get isUndivided(): boolean {
    return this.#app.parts === false;
  }

  isKeyed(name: string): boolean {
    return this.#app.isKeyed(name);
  }

  // ---- entering a key

  /** A peer may name a key in another way than it is stored. */
  withStoredName(request: RequestMessage): RequestMessage {
    if (request.origin.kind === "external") return request;
    const service = this.kinds.storedName(request.service);
    return service === request.service ? request : { ...request, service };
  }

  /** Call it before a timer or continuation of any service runs. */
  enter(turn: ActiveTurn, service: object): void {
    if (isNamed(turn.state, service)) return;
    requireVolatiles(service);
    this.own.prepare(turn, turn.entered.enter(service));
  }

  /** Call it before a call of a key goes on. If the key has ended, it has neither aspects nor a `restarted()` any more. */
  resume(turn: ActiveTurn, service: object | undefined): void {
    if (service === undefined) return;
    const key = turn.entered.enter(service);
    requireVolatiles(service);
    if (nameOfService(turn.state, service) !== undefined) this.own.prepare(turn, key);
    else turn.history?.watch(service);
  }

  resumeCall(turn: ActiveTurn, call: DurablePromise): boolean {
    const service = serviceOfCall(turn.state, call);
    if (isBeingErased(turn.state, this.kinds, service)) return false;
    this.resume(turn, service);
    return true;
  }

  makeDirectCalls(turn: ActiveTurn): TurnCalls {
    return new DirectCalls(turn, this.opener, this.indexes, this.#app, this.#heap);
  }

  // ---- sleeping keys

  requireAwake(turn: ActiveTurn, name: string): void {
    if (turn.state.keyed!.has(name) || this.#sleepers.find(name, turn) === undefined) return;
    throw waitForWaking(turn, name);
  }

  /** Call it for an outcome for which no awake service waits. */
  requireWaiterAwake(turn: ActiveTurn, call: number): void {
    const name = this.#sleepers.waiterOf(call, turn);
    // The entry of the call may have outlasted its key, if that was lost.
    if (name !== undefined && this.#sleepers.find(name, turn) !== undefined) throw waitForWaking(turn, name);
  }

  /** Between turns: what the guard of a deferred message is asked of, if its key is not in the heap. */
  sleeperToAsk(name: string, method: string): AskedSleeper {
    const state = this.#heap.root as NodeState;
    const type = this.kinds.keyOf(name)?.kind.type;
    if (type === undefined || erasureOf(state, this.kinds, name) !== undefined) return "runs";
    try {
      const cached = this.indexes.cache.peek(name);
      const sleeper = cached?.sleeper ?? this.#sleepers.find(name);
      if (sleeper === undefined) return "runs";
      if (sleeper.tags.includes(sleeperTag.locked) && needsLock(type, method)) return "waits";
      // The pass of the upgrade wakes the key, and the guard is asked then.
      if (awaitsUpgrade(state, sleeper)) return "waits";
      return (cached ?? makeCopy(state, this.#ports, sleeper))?.service ?? "runs";
    } catch (error) {
      // The message's turn reports that the key cannot be read.
      if (!(error instanceof MaceKenError)) throw error;
      return "runs";
    }
  }

  /** A key that is being erased is erased now, because none of its code may run. */
  wake(turn: ActiveTurn, name: string): void {
    const root = erasureOf(turn.state, this.kinds, name);
    if (root !== undefined) return eraseKey(turn, this.indexes, name, root);
    this.opener.wake(turn, name);
  }

  adopt(turn: ActiveTurn, service: object): void {
    this.opener.adopt(turn, turn.entered.find(service)!);
  }

  isRebuildParked(name: string): boolean {
    return isRebuildParked(this.indexes, name);
  }

  copyOf(sleeper: Sleeper): object {
    return copyBeforeUpgrade(this.#sleepers, sleeper).service;
  }

  upToDateCopyOf(turn: ActiveTurn, sleeper: Sleeper): object | undefined {
    return this.opener.copy(turn, sleeper, false)?.service;
  }

  // ---- while the program runs

  timersOf(name: string): readonly TimerState[] | undefined {
    return this.indexes.isLive ? this.indexes.work.timers.of(name).map(([, timer]) => timer) : undefined;
  }

  hasKeysBelow(turn: ActiveTurn, service: object): boolean {
    return hasKeysBelow(turn, this.indexes, service);
  }

  /** Searching a key for objects with volatile fields would cost its size. So if the node has any such object, each service counts as having one. */
  hasUsedVolatiles({ entered, state, code, hasWork }: ActiveTurn): boolean {
    const runsNamed = (code.handlerService !== undefined || hasWork) && entered.all[0]?.isOwn !== true;
    if (!runsNamed && entered.all.length === 0) return false;
    if (runsNamed && [...state.services.values()].some(hasVolatileFields)) return true;
    if (entered.all.some(({ service }) => hasVolatileFields(service))) return true;
    return this.#heap.shapes.all.some(isOfVolatileValue);
  }

  describeSender(turn: ActiveTurn, send: PendingSend): { sentBy?: string; target?: object } | undefined {
    const { entered, state } = turn;
    const { service: receiver, callee } = send;
    const name = callee ?? entered.currentName;
    if (name === undefined) return undefined;
    if (send.own) {
      const isOfEnded = callee === undefined && name === receiver && state.ended?.has(entered.currentKey!) === true;
      return isOfEnded ? { target: entered.currentKey! } : undefined;
    }
    // The messages of an erasing turn are for what comes after the erasure.
    return !entered.isErasing(name, this.kinds) && shardName(name) === shardName(receiver)
      ? { sentBy: name }
      : undefined;
  }

  // ---- after the turn

  didCommit(turn: ActiveTurn, replies: WaitingReplies): void {
    const { entered } = turn;
    this.indexes.didCommit();
    this.indexes.visits.didCommit(turn);
    for (const { state, copy } of entered.all) {
      if (copy === undefined || state === "asleep") continue;
      for (const object of copy.subgraph.objects)
        if (object instanceof ReplyState && isPersistent(object)) replies.loaded(object);
    }
  }

  /** The turn is over, and what it did counts. */
  done({ entered, state, request }: ActiveTurn): void {
    // A live query does not count as a use of its key, so listening keeps no key awake.
    const isUse = this.#hasSleepingKeys && !(request.mustRead instanceof LiveRead);
    for (const key of entered.all) {
      if (key.hasStarted && methodOf(key.service, "restarted") !== undefined) this.started.add(key.service);
      if (isUse && key.state === "awake") this.#noteUse(key.service, state);
    }
  }
}

function waitForWaking(turn: ActiveTurn, name: string): object {
  return waitForDisk(turn, turn.ports.needsSweep?.() === true ? { kind: "sweep" } : { kind: "keys", name });
}

class StartedKeys implements AwakeServices {
  #services = new WeakSet<object>();

  has(service: object): boolean {
    return this.#services.has(service);
  }

  add(service: object): void {
    this.#services.add(service);
  }

  delete(service: object): void {
    this.#services.delete(service);
  }

  clear(): void {
    this.#services = new WeakSet();
  }
}
