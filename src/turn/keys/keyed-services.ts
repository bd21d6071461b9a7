/**
 * The life of keyed services, turn by turn. A turn *enters* the key that its input is for, and makes the key if the input is its first message.
 * From then on the work that the turn starts belongs to that key. At its end the turn ends or erases keys, and writes the key's rows.
 */
import type { DurablePromise } from "../../async/durable-promise.ts";
import { hasAsyncWork } from "../../async/ready-jobs.ts";
import { isName } from "../../base/address.ts";
import { formatName, isPathName, keyOfName, shardName } from "../../base/service-key.ts";
import { appended } from "../../base/short-list.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { Heap } from "../../heap/heap.ts";
import { hasUnstoredObjects, UnstoredImage } from "../../heap/images/unstored-image.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { Kinds } from "../../service/kinds.ts";
import type { ServiceClass } from "../../service/messages.ts";
import { classOfService } from "../../service/service-class.ts";
import type { Lists } from "../lists/lists.ts";
import { listFailed } from "../lists/row-format.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import type { AspectWatcher } from "../running/aspects.ts";
import { callHook } from "../running/call-handler.ts";
import { entryOf } from "../running/dispatch.ts";
import { postponeTurn, waitUntilReady } from "../running/postponing.ts";
import { validateService } from "../running/service-check.ts";
import type { NewService, Owned, TurnKeys } from "../running/turn-keys.ts";
import type { AwakeServices } from "../running/turn-ports.ts";
import { erasureOf, formatErasure, isBeingErased } from "../state/erasures.ts";
import { LiveRead } from "../state/live-reads.ts";
import type { NodeState, RequestMessage, TimerState } from "../state/node-state.ts";
import { indexServiceNames, isNamed, lastNameOf, nameOfService, noteKeyed } from "../state/service-table.ts";
import { endedOfOldReleases, settleEnded } from "./ending.ts";
import { beginErasure, eraseKey } from "./erasing.ts";
import { KeyIndexes } from "./key-indexes.ts";
import { Newborn, requireCreating } from "./newborn.ts";
import { scheduleErasure, upgradeLater } from "./upkeep.ts";
import type { Sleeper } from "../sorted/sleeper-format.ts";
import { Sleepers } from "../sorted/sleepers.ts";
import type { SortedStore } from "../sorted/sorted-store.ts";
import type { WaitingReplies } from "../running/waiting-replies.ts";
import { copyBeforeUpgrade } from "./read-copies.ts";
import { requireOwner } from "./required-owners.ts";
import { SleepingKeys } from "./sleeping-keys.ts";
import type { WakingWatch } from "./waking.ts";
import { serviceOfPromise, serviceOfCall, adoptPromises } from "../work/key-of-work.ts";

export class KeyedServices implements TurnKeys<ActiveTurn> {
  readonly kinds: Kinds;
  indexes: KeyIndexes;
  readonly #app: AppDefinition;
  readonly #heap: Heap;
  readonly #aspects: AspectWatcher;
  /** The services that were made, or have run `restarted()`, since the process began. */
  readonly #awake: AwakeServices;
  readonly #sleepers: Sleepers;
  readonly #sleeping: SleepingKeys;
  readonly #hasSleepingKeys: boolean;
  /** The class of the service that `keyed(make)` made last. */
  #unnamedType: ServiceClass | undefined;

  // The rest belongs to the running turn.
  /** The keyed service to which new work belongs. Null while a named service runs, and undefined while code of any service may run. */
  owner: object | null | undefined = null;
  /** While a constructor runs: the work that it has started, before there is a service to which that could belong. */
  #unowned: Owned[] | undefined;
  /** The service that this turn has made. */
  #newborn: Newborn | undefined;
  /** The service that is used for the first time since the restart. */
  #restarted: object | undefined;
  /** A live query does not count as a use of its key, so listening keeps no key awake. */
  #isLiveQuery = false;
  /** The method of the request, if it is for a key that existed before the turn. */
  #method: string | undefined;
  #ended: Set<object> | undefined;
  #erased: Set<string> | undefined;

  constructor(
    app: AppDefinition,
    heap: Heap,
    aspects: AspectWatcher,
    store: SortedStore,
    awake: AwakeServices = new WeakSet(),
  ) {
    const sleepers = new Sleepers(heap, store);
    const enter = (service: object): void => {
      this.owner = service;
      // The key's timers have come with this turn.
      this.indexes.work.addUncommitted();
    };
    this.kinds = app.kinds;
    this.indexes = new KeyIndexes(heap, app.kinds, sleepers, false);
    this.#sleepers = sleepers;
    this.#sleeping = new SleepingKeys({ heap, sleepers, app, enter });
    this.#hasSleepingKeys = app.hasSleepingKeys && store.isAvailable;
    this.#awake = awake;
    this.#app = app;
    this.#heap = heap;
    this.#aspects = aspects;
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
      throw postponeTurn(turn, formatErasure(turn.state, erasure));
    }
    this.#isLiveQuery = turn.mustRead instanceof LiveRead;
    const known = turn.state.keyed!.get(name);
    if (known === undefined) return this.#readCopy(turn, request) ?? this.#make(turn, request);
    if (!this.indexes.isLive) noteKeyed(known, name);
    this.#method = request.method;
    this.#enterAwake(turn, known);
    return known;
  }

  /** Undefined if the key does not sleep. Has the turn run again if the key must wake. */
  #readCopy(turn: ActiveTurn, request: RequestMessage): object | undefined {
    if (turn.ports.isCrowded?.() === true) throw waitUntilReady(turn, { kind: "room" });
    if (turn.state.sleep === undefined) return undefined;
    const copy = this.#sleeping.open(turn, request, this.kinds.keyOf(request.service)?.kind.type);
    if (copy !== undefined) this.#enterAwake(turn, copy);
    return copy;
  }

  requireAwake(turn: ActiveTurn, name: string): void {
    if (turn.state.keyed!.has(name) || this.#sleepers.find(name, turn) === undefined) return;
    throw waitUntilReady(turn, { kind: "key", name });
  }

  /** Call it for an outcome for which no awake service waits. */
  requireWaiterAwake(turn: ActiveTurn, call: number): void {
    const name = this.#sleepers.waiterOf(call, turn);
    if (name === undefined) return;
    throw waitUntilReady(turn, turn.ports.isCrowded?.() === true ? { kind: "room" } : { kind: "key", name });
  }

  /** A key that is being erased is erased now, because none of its code may run. */
  wake(turn: ActiveTurn, name: string): void {
    const root = erasureOf(turn.state, this.kinds, name);
    if (root === undefined) this.#sleeping.wake(turn, name);
    else eraseKey(turn, this.indexes, name, root);
  }

  wakeInBatch(turn: ActiveTurn, name: string): void {
    this.#sleeping.wake(turn, name);
    this.owner = null;
  }

  upgradeLater(turn: ActiveTurn, name: string): boolean {
    return upgradeLater(turn, this.indexes, name);
  }

  copyOf(sleeper: Sleeper): object {
    return copyBeforeUpgrade(this.#sleepers, sleeper);
  }

  watchWaking(watch: WakingWatch): void {
    this.#sleeping.watchWaking(watch);
  }

  nameOfCopy(service: object): string | undefined {
    const { copy } = this.#sleeping;
    return copy?.service === service ? copy.name : undefined;
  }

  #make(turn: ActiveTurn, request: RequestMessage): object | undefined {
    const { service: name } = request;
    if (!this.#app.has(name) || this.#app.factories.has(name)) return undefined;
    const kind = this.kinds.keyOf(name)?.kind;
    if (kind !== undefined) requireCreating(kind.type, request);
    requireOwner(turn, this.indexes, request);
    const firstDirty = this.#heap.dirty.count;
    const service = this.#construct(turn, name);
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
    this.#aspects.enter(service, true);
    this.#newborn = new Newborn(turn, this.#heap, service, name, entry, firstDirty);
    return service;
  }

  #construct(turn: ActiveTurn, name: string): object {
    const unowned: Owned[] = [];
    this.#unowned = unowned;
    turn.constructing = name;
    const service = this.#app.makeKey(name);
    validateService(() => `the key ${JSON.stringify(keyOfName(name) ?? formatName(name))}`, service, this.#app);
    this.#unowned = undefined;
    this.owner = service;
    for (const work of unowned) work.owner = service;
    noteKeyed(service, name);
    return service;
  }

  /** Call it before a timer or continuation of any service runs. */
  enter(turn: ActiveTurn, service: object): void {
    if (!isNamed(turn.state, service)) this.#enterAwake(turn, service);
  }

  /** Call it before the functions that wait for the promise are resumed. */
  enterWaiting(turn: ActiveTurn, promise: DurablePromise): void {
    this.enterOwner(turn, serviceOfPromise(turn.state, promise));
  }

  enterCall(turn: ActiveTurn, call: DurablePromise): boolean {
    const service = serviceOfCall(turn.state, call);
    if (isBeingErased(turn.state, this.kinds, service)) return false;
    this.enterOwner(turn, service);
    return true;
  }

  /** Enters a key that may have ended. An ended key has neither aspects nor a `restarted()` any more. */
  enterOwner(turn: ActiveTurn, service: object | undefined): void {
    if (service === undefined) return;
    if (nameOfService(turn.state, service) === undefined) this.owner = service;
    else this.#enterAwake(turn, service);
  }

  /** Enters a key, and runs its `restarted()` if this is its first use since the process began or the key woke. */
  #enterAwake(turn: ActiveTurn, service: object): void {
    this.owner = service;
    this.lists.enter(turn, service);
    this.#aspects.enter(service);
    if (this.#awake.has(service) || this.#restarted === service) return;
    callHook(service, "restarted");
    this.#restarted = service;
  }

  // ---- while the program runs

  get ownerName(): string | undefined {
    return this.owner ? lastNameOf(this.owner) : undefined;
  }

  get hasRemovals(): boolean {
    return this.#ended !== undefined || this.#erased !== undefined;
  }

  end(service: object): void {
    this.#ended ??= new Set();
    this.#ended.add(service);
  }

  erase(name: string): void {
    this.#erased ??= new Set();
    this.#erased.add(name);
  }

  /** Whether the key lies below one that this turn or an earlier one has erased. */
  isBelowErased({ state }: ActiveTurn, name: string): boolean {
    if (this.#erased === undefined && state.erasing === undefined) return false;
    const owner = this.kinds.ownerOf(name);
    return owner !== undefined && (this.#erased?.has(owner) === true || state.erasing?.has(owner) === true);
  }

  assignOwner(work: Owned): void {
    if (this.#unowned !== undefined) this.#unowned.push(work);
    else if (this.owner !== undefined) work.owner = this.owner;
  }

  timersOf(turn: ActiveTurn, name: string): readonly TimerState[] | undefined {
    this.#sleeping.requireNoCopy(turn);
    return this.indexes.isLive ? this.indexes.work.timers.of(name).map(([, timer]) => timer) : undefined;
  }

  describeSender(turn: ActiveTurn, receiver: string, isOwn: boolean): { sentBy?: string; target?: object } | undefined {
    const { owner, ownerName: name } = this;
    if (!owner || name === undefined) return undefined;
    if (isOwn) return name === receiver && turn.state.ended?.has(owner) === true ? { target: owner } : undefined;
    // The messages of an erasing turn are for what comes after the erasure.
    return this.#erased === undefined && shardName(name) === shardName(receiver) ? { sentBy: name } : undefined;
  }

  newService(): NewService | undefined {
    const newborn = this.#newborn;
    if (newborn === undefined) return undefined;
    return { isChanged: newborn.isChanged() !== false, content: [...(newborn.content?.objects ?? [])] };
  }

  /** Whether a handler that may only read has changed the service that the turn has made. */
  get hasChangedNewborn(): boolean {
    return this.#newborn?.isChanged() === true;
  }

  // ---- the end of the turn

  /** Puts the service that the turn has made into the table. Returns false if it is not kept: then the turn must be undone. */
  keepNewborn(turn: ActiveTurn): boolean {
    const newborn = this.#newborn;
    if (this.#sleeping.copy !== undefined) this.#sleeping.requireOnlyRead(turn);
    if (newborn === undefined) return true;
    if (!newborn.isKept(turn)) return false;
    const { state } = turn;
    const { name, service } = newborn;
    state.keyed!.set(name, service);
    if (state.minFormat === undefined && (isPathName(name) || !isName(name))) touch(state).minFormat = "kinds";
    this.#restarted = service;
    return true;
  }

  /** After the turn's messages were put into the tables: ends and erases keys, and writes rows. Errors: MK_LIST_FAILED. */
  finish(turn: ActiveTurn): void {
    if (!this.indexes.isLive) return;
    if (this.hasRemovals) this.#remove(turn);
    this.settleOwnerIfEnded(turn);
    if (this.#heap.dirtyCount === 0 || this.kinds.all.size === 0) return;
    const name = this.ownerName;
    if (name === undefined) return;
    if (this.kinds.lists.size > 0) this.#updateRows(turn, name);
    // The guards of the key's deferred messages may hold now.
    if (this.indexes.work.deferred.has(name)) turn.outputs.unlocked = appended(turn.outputs.unlocked, name);
  }

  #remove(turn: ActiveTurn): void {
    const { state } = turn;
    const { indexes } = this;
    indexes.work.addUncommitted();
    if (this.#erased !== undefined) this.#sleeping.forgetCopies();
    for (const name of this.#erased ?? []) beginErasure(turn, indexes, name);
    if (this.#erased !== undefined) scheduleErasure(turn, indexes);
    for (const service of this.#ended ?? []) {
      const name = nameOfService(state, service);
      if (name === undefined) continue;
      state.keyed!.delete(name);
      indexes.lists.remove(turn, name);
      settleEnded(turn, indexes, name, service);
    }
  }

  /** If the turn's key has ended, drops what is left of it once none of its calls can go on. Runs no code of the program. */
  settleOwnerIfEnded(turn: ActiveTurn): void {
    const entry = this.owner ? turn.state.ended?.get(this.owner) : undefined;
    if (entry === undefined || !this.indexes.isLive) return;
    this.indexes.work.addUncommitted();
    settleEnded(turn, this.indexes, entry.name, this.owner!);
  }

  #updateRows(turn: ActiveTurn, name: string): void {
    const service = this.owner!;
    const key = this.kinds.keyOf(name);
    if (key === undefined || key.kind.lists.length === 0 || turn.state.keyed!.get(name) !== service) return;
    const listed = { name, params: key.params, service };
    const before = hasUnstoredObjects(service) ? new UnstoredImage(this.#heap, service) : undefined;
    // A trial is strict, because it is there to find failures before a deployment.
    const onlyWakes = this.#sleeping.woken !== undefined && !this.#sleeping.isTrial;
    const onlyReads = this.#method !== undefined && entryOf(classOfService(service), this.#method)?.readOnly === true;
    for (const list of key.kind.lists) {
      if (onlyWakes || onlyReads) this.lists.refresh(turn, list, listed);
      else this.lists.update(turn, list, listed);
      if (before?.hasOtherValues() === true) throw listFailed(list, name, "may only read, and changed its service");
    }
  }

  willCommit(): void {
    this.indexes.watcher.willCommit();
  }

  didCommit(replies: WaitingReplies): void {
    this.indexes.didCommit(replies);
    for (const woken of this.#sleeping.woken ?? []) {
      for (const reply of woken.replies) replies.loaded(reply);
      this.#noteUse(woken.name);
    }
  }

  /** The turn is over, and what it did counts. */
  done(): void {
    if (this.#restarted !== undefined) this.#awake.add(this.#restarted);
    const isUse = this.#hasSleepingKeys && this.#sleeping.copy === undefined && !this.#isLiveQuery;
    const name = isUse ? this.ownerName : undefined;
    if (name !== undefined && (this.#heap.root as NodeState).keyed!.has(name)) this.#noteUse(name);
    this.#sleeping.endTurn(this.indexes.isLive);
    this.undone();
  }

  /** Forgets the running turn. */
  undone(): void {
    this.#sleeping.endTurn(false);
    this.owner = null;
    this.#unowned = undefined;
    this.#newborn = undefined;
    this.#restarted = undefined;
    this.#isLiveQuery = false;
    this.#method = undefined;
    this.#ended = undefined;
    this.#erased = undefined;
    this.indexes.forgetTurn();
  }
}
