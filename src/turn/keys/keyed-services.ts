/**
 * How a turn *enters* the key that its input is for. A key that does not exist is made. For a key that sleeps, most messages
 * run on a copy; any other input waits until the kernel has woken the key in a turn of its own. From then on the work that the turn
 * starts belongs to that key. All that concerns one turn is in that turn (running/entered-keys.ts), and finishing.ts ends it.
 */
import type { DurablePromise } from "../../async/durable-promise.ts";
import { hasAsyncWork } from "../../async/ready-jobs.ts";
import { assert, AssertionFailure } from "../../base/assert.ts";
import { formatName, keyOfName, shardName } from "../../base/service-key.ts";
import type { Heap } from "../../heap/heap.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { Kinds } from "../../service/kinds.ts";
import { entryOf, isInGroup } from "../../service/message-table.ts";
import type { ServiceClass } from "../../service/messages.ts";
import { classOfService, methodOf } from "../../service/service-class.ts";
import type { Lists } from "../lists/lists.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { watchedBy } from "../running/aspects.ts";
import { callHook } from "../running/call-handler.ts";
import type { EnteredKey, KeyCopy } from "../running/entered-keys.ts";
import { waitFor, waitForDisk } from "../running/needs.ts";
import { validateService } from "../running/service-check.ts";
import type { TurnKeys } from "../running/turn-keys.ts";
import type { AwakeServices } from "../contract/turn-ports.ts";
import type { WaitingReplies } from "../running/waiting-replies.ts";
import { type Sleeper, sleeperTag } from "../sorted/sleeper-format.ts";
import { Sleepers } from "../sorted/sleepers.ts";
import type { SortedStore } from "../sorted/sorted-store.ts";
import { erasureOf, formatErasure, isBeingErased } from "../state/erasures.ts";
import { LiveRead } from "../state/live-reads.ts";
import type { NodeState, RequestMessage, TimerState } from "../state/node-state.ts";
import { indexServiceNames, isNamed, nameOfService, noteKeyed } from "../state/service-table.ts";
import type { PendingSend } from "../running/pending-send.ts";
import type { CalleeSource } from "./callees.ts";
import { DirectCalls } from "./direct-calls.ts";
import { endedOfOldReleases } from "./ending.ts";
import { eraseKey } from "./erasing.ts";
import { KeyIndexes } from "./key-indexes.ts";
import { addKey, Newborn, requireCreating } from "./newborn.ts";
import { adoptPromises, serviceOfCall } from "../work/key-of-work.ts";
import { copyBeforeUpgrade, makeReadCopy, ReadCopies } from "../sleep/read-copies.ts";
import { canVisit, visitOf } from "../sleep/visits.ts";
import { requireOwner } from "./required-owners.ts";
import { upgradeLater } from "./upkeep.ts";
import { wakeKey, type WakingPorts } from "../sleep/waking.ts";
import { awaitsUpgrade } from "../sorted/code-tags.ts";
import { MaceKenError } from "../../base/error.ts";
import type { AskedSleeper } from "../running/deferred-requests.ts";

export class KeyedServices implements TurnKeys<ActiveTurn>, CalleeSource {
  readonly kinds: Kinds;
  indexes: KeyIndexes;
  readonly #app: AppDefinition;
  readonly #heap: Heap;
  /** The services that were made, or have run `restarted()`, since the process began. */
  readonly #started: AwakeServices;
  readonly #sleepers: Sleepers;
  readonly #waking: WakingPorts;
  readonly #hasSleepingKeys: boolean;
  #copies = new ReadCopies();
  /** The class of the service that `keyed(make)` made last. */
  #unnamedType: ServiceClass | undefined;

  constructor(app: AppDefinition, heap: Heap, store: SortedStore, started: AwakeServices = new WeakSet()) {
    const sleepers = new Sleepers(heap, store);
    this.kinds = app.kinds;
    this.indexes = new KeyIndexes(heap, app.kinds, sleepers, false);
    this.#sleepers = sleepers;
    this.#waking = {
      heap,
      sleepers,
      app,
      indexWork: () => this.indexes.work.addUncommitted(),
      hasDeferred: (name) => this.indexes.work.deferred.has(name),
    };
    this.#hasSleepingKeys = app.hasSleepingKeys && store.isAvailable;
    this.#started = started;
    this.#app = app;
    this.#heap = heap;
  }

  /** Builds the indexes, for a state that was loaded or is about to be born. */
  index(): void {
    this.indexes = new KeyIndexes(this.#heap, this.kinds, this.#sleepers, true);
    if (!this.#heap.isPlanted) return;
    const state = this.#heap.root as NodeState;
    indexServiceNames(state);
    for (const [service, name] of endedOfOldReleases(state)) noteKeyed(service, name);
    adoptPromises(state);
    this.indexes.watch();
    if (this.#hasSleepingKeys) for (const name of state.keyed?.keys() ?? []) this.#noteUse(name);
  }

  #noteUse(name: string): void {
    if (this.#app.maySleep(name)) this.indexes.recent.use(name);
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

  /** The class that a key of this name has or would get, as far as that is known. */
  typeOf(name: string): ServiceClass | undefined {
    return this.kinds.keyOf(name)?.kind.type ?? (this.isKeyed(name) ? this.#unnamedType : undefined);
  }

  // ---- entering a key

  /** A peer may name a key in another way than it is stored. */
  withStoredName(request: RequestMessage): RequestMessage {
    if (request.origin.kind === "external") return request;
    const service = this.kinds.storedName(request.service);
    return service === request.service ? request : { ...request, service };
  }

  /** Enters the key of a request, and makes it if necessary. Undefined for a name that is of no key. Throws MaceKenError for what is refused. */
  getOrCreate(turn: ActiveTurn, request: RequestMessage): object | undefined {
    const { service: name } = request;
    const erasure = erasureOf(turn.state, this.kinds, name);
    if (erasure !== undefined) {
      requireCreating(this.typeOf(name)!, request);
      requireOwner(turn, this.indexes, request);
      throw waitFor(turn, { kind: "erasure", topic: erasure }, formatErasure(turn.state, erasure));
    }
    const known = turn.state.keyed!.get(name);
    if (known === undefined) {
      if (turn.ports.isCrowded?.() === true) throw waitForDisk(turn, { kind: "room" });
      return this.#enterCopy(turn, request) ?? this.#make(turn, request);
    }
    if (!this.indexes.isLive) noteKeyed(known, name);
    const key = turn.entered.enter(known);
    key.method = request.method;
    this.prepare(turn, key);
    return known;
  }

  /** Undefined if the key does not sleep. Has the turn wait if the key must wake. */
  #enterCopy(turn: ActiveTurn, { service: name, method }: RequestMessage): object | undefined {
    if (turn.state.sleep === undefined) return undefined;
    const kept = this.#copies.take(name);
    const sleeper = kept?.sleeper ?? this.#sleepers.find(name, turn);
    if (sleeper === undefined) return undefined;
    const onlyReads = (type: ServiceClass): boolean => entryOf(type, method)?.readOnly === true;
    // The class of a key without a kind is known only from its copy, and such a key may share objects through its factory.
    const declared = this.kinds.keyOf(name)?.kind.type;
    const writes = declared !== undefined && !onlyReads(declared);
    const mustWake = (): object => waitForDisk(turn, { kind: "keys", names: [name] });
    if (writes && !(this.indexes.isLive && this.indexes.visits.admits(turn, sleeper))) throw mustWake();
    const copy = kept ?? (writes ? this.#tryCopy(turn, sleeper) : makeReadCopy(turn.state, this.#waking, sleeper));
    if (copy === undefined) throw mustWake();
    const type = classOfService(copy.service);
    const isLocked = sleeper.tags.includes(sleeperTag.locked) && isInGroup(type, method);
    if (writes ? !canVisit(copy) : isLocked || !onlyReads(type)) throw mustWake();
    const key = turn.entered.enter(copy.service);
    key.origin = writes ? visitOf(copy) : { kind: "copy", copy };
    this.prepare(turn, key);
    return copy.service;
  }

  /** Undefined if the key has to wake. The turn that wakes it succeeds, or reports the true cause. */
  #tryCopy({ state }: ActiveTurn, sleeper: Sleeper): KeyCopy | undefined {
    try {
      return makeReadCopy(state, this.#waking, sleeper);
    } catch (error) {
      if (error instanceof AssertionFailure) throw error;
      return undefined;
    }
  }

  #make(turn: ActiveTurn, request: RequestMessage): object | undefined {
    const { service: name } = request;
    if (!this.#app.has(name) || this.#app.factories.has(name)) return undefined;
    assert(turn.entered.newborn === undefined, "a turn makes at most one key");
    const kind = this.kinds.keyOf(name)?.kind;
    if (kind !== undefined) requireCreating(kind.type, request);
    requireOwner(turn, this.indexes, request);
    const firstDirty = this.#heap.dirty.count;
    turn.constructing = name;
    const key = turn.entered.construct(() => this.#construct(name), "own");
    const { service } = key;
    const type = classOfService(service);
    // Only its factory knows the class of a key without a kind.
    if (kind === undefined) {
      this.#unnamedType = type;
      requireCreating(type, request);
    }
    callHook(service, "born");
    const entry = entryOf(type, request.method);
    // What `born()` has made ready must not count as the doing of a handler that only reads.
    if (entry?.readOnly === true && hasAsyncWork()) turn.work.run();
    this.#watch(turn, key);
    key.hasStarted = true;
    key.origin = { kind: "new", newborn: new Newborn(turn, this.#heap, service, entry, firstDirty) };
    return service;
  }

  #construct(name: string): object {
    const service = this.#app.makeKey(name);
    validateService(() => `the key ${JSON.stringify(keyOfName(name) ?? formatName(name))}`, service, this.#app);
    noteKeyed(service, name);
    return service;
  }

  /** Call it before a timer or continuation of any service runs. */
  enter(turn: ActiveTurn, service: object): void {
    if (!isNamed(turn.state, service)) this.prepare(turn, turn.entered.enter(service));
  }

  /** Call it before a call of a key goes on. If the key has ended, it has neither aspects nor a `restarted()` any more. */
  resume(turn: ActiveTurn, service: object | undefined): void {
    if (service === undefined) return;
    const key = turn.entered.enter(service);
    if (nameOfService(turn.state, service) !== undefined) this.prepare(turn, key);
  }

  resumeCall(turn: ActiveTurn, call: DurablePromise): boolean {
    const service = serviceOfCall(turn.state, call);
    if (isBeingErased(turn.state, this.kinds, service)) return false;
    this.resume(turn, service);
    return true;
  }

  /** Before the key's code runs. Runs its `restarted()` if this is its first use since the process began or the key woke. */
  prepare(turn: ActiveTurn, key: EnteredKey): void {
    if (key.isPrepared) return;
    this.lists.enter(turn, key);
    this.#watch(turn, key);
    if (this.#started.has(key.service)) return;
    callHook(key.service, "restarted");
    key.hasStarted = true;
  }

  #watch(turn: ActiveTurn, key: EnteredKey): void {
    key.isPrepared = true;
    key.watched = watchedBy(key.service, turn.ports);
  }

  // ---- direct calls

  directCallsOf(turn: ActiveTurn): DirectCalls {
    return new DirectCalls(turn, this, this.#app, this.#heap);
  }

  hasPendingRestart({ service, isPrepared }: EnteredKey): boolean {
    return !isPrepared && methodOf(service, "restarted") !== undefined && !this.#started.has(service);
  }

  copyOfCallee(turn: ActiveTurn, name: string): KeyCopy | undefined {
    if (turn.state.sleep === undefined) return undefined;
    const kept = this.#copies.take(name);
    const sleeper = kept === undefined ? this.#sleepers.find(name, turn) : undefined;
    if (sleeper === undefined) return kept;
    const copy = this.#tryCopy(turn, sleeper);
    if (copy !== undefined) return copy;
    try {
      return copyBeforeUpgrade(this.#sleepers, sleeper);
    } catch (error) {
      if (error instanceof AssertionFailure) throw error;
      // The turn that wakes the key succeeds, or reports the true cause.
      throw waitForDisk(turn, { kind: "keys", names: [name] });
    }
  }

  makeCallee(turn: ActiveTurn, name: string): EnteredKey {
    const { constructing } = turn;
    let key: EnteredKey;
    turn.constructing = name;
    try {
      key = turn.entered.construct(() => this.#construct(name), "written");
    } finally {
      turn.constructing = constructing;
    }
    key.origin = { kind: "made" };
    addKey(turn.state, name, key.service);
    callHook(key.service, "born");
    this.#watch(turn, key);
    key.hasStarted = true;
    return key;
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
      const sleeper = this.#sleepers.find(name);
      if (sleeper === undefined) return "runs";
      if (sleeper.tags.includes(sleeperTag.locked) && isInGroup(type, method)) return "waits";
      // The pass of the upgrade wakes the key, and the guard is asked then.
      if (awaitsUpgrade(state, sleeper)) return "waits";
      return makeReadCopy(state, this.#waking, sleeper)?.service ?? "runs";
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
    const sleeper = this.#sleepers.find(name);
    if (sleeper === undefined) return;
    turn.ports.watch?.begins(name, "waking");
    this.#copies.take(name);
    this.indexes.visits.forget(name);
    wakeKey(turn, this.#waking, sleeper);
  }

  upgradeLater(turn: ActiveTurn, name: string): boolean {
    return upgradeLater(turn, this.indexes, name);
  }

  copyOf(sleeper: Sleeper): object {
    return copyBeforeUpgrade(this.#sleepers, sleeper).service;
  }

  // ---- while the program runs

  timersOf(name: string): readonly TimerState[] | undefined {
    return this.indexes.isLive ? this.indexes.work.timers.of(name).map(([, timer]) => timer) : undefined;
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

  didCommit({ entered }: ActiveTurn, replies: WaitingReplies): void {
    this.indexes.didCommit();
    // No copy is made of a key while it is being erased.
    if (entered.erasedNames !== undefined) this.#copies = new ReadCopies();
    for (const { origin, visit } of entered.all) {
      if (visit !== undefined) this.indexes.visits.didCommit(visit);
      if (origin.kind === "woken") for (const reply of origin.replies) replies.loaded(reply);
    }
  }

  /** The turn is over, and what it did counts. */
  done({ entered, state, mustRead }: ActiveTurn): void {
    // A live query does not count as a use of its key, so listening keeps no key awake.
    const isUse = this.#hasSleepingKeys && !(mustRead instanceof LiveRead);
    for (const key of entered.all) {
      const { service, origin } = key;
      if (key.hasStarted) this.#started.add(service);
      // On a standby, something other than a turn can make a copy outdated.
      const keepsCopy = origin.kind === "copy" && entered.erasedNames === undefined && this.indexes.isLive;
      if (keepsCopy) this.#copies.keep(origin.copy);
      else if (isUse) this.#noteUseOf(key, state);
    }
  }

  #noteUseOf({ name }: EnteredKey, { keyed }: NodeState): void {
    if (name !== undefined && keyed!.has(name)) this.#noteUse(name);
  }
}

function waitForWaking(turn: ActiveTurn, name: string): object {
  return waitForDisk(turn, turn.ports.isCrowded?.() === true ? { kind: "room" } : { kind: "keys", names: [name] });
}
