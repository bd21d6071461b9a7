/**
 * The life of keyed services, turn by turn. A key is made in the turn of its first message, and its birth is all or nothing. Each turn knows
 * its key, so the work that it starts belongs to that key, and the key's aspects and lists run at its end. After a restart of the node, a
 * key notices that when it is next used.
 */
import type { DurablePromise } from "../../async/durable-promise.ts";
import { hasAsyncWork } from "../../async/ready-jobs.ts";
import { isName } from "../../base/address.ts";
import { MaceKenError } from "../../base/error.ts";
import { formatName, isPathName, keyOfName, shardName } from "../../base/service-key.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { Heap } from "../../heap/heap.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { Kinds } from "../../service/kinds.ts";
import type { ServiceClass } from "../../service/messages.ts";
import { classOfService } from "../../service/service-class.ts";
import type { Lists } from "../lists/lists.ts";
import { listFailed } from "../lists/row-format.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import type { AspectWatcher } from "../running/aspects.ts";
import { callHook } from "../running/call-handler.ts";
import { entryOf, requireEntry } from "../running/dispatch.ts";
import { postponeTurn } from "../running/postponing.ts";
import { validateService } from "../running/service-check.ts";
import type { NewService, Owned, TurnKeys } from "../running/turn-keys.ts";
import type { AwakeServices } from "../running/turn-ports.ts";
import type { LocalMessage, NodeState, RequestMessage } from "../state/node-state.ts";
import { indexServiceNames, isNamed, nameOfService, noteKeyed } from "../state/service-table.ts";
import { endedOfOldReleases, settleEnded } from "./ending.ts";
import { beginErasure, erasedError, erasureOf, isSentWithin } from "./erasing.ts";
import { KeyIndexes } from "./key-indexes.ts";
import { contentOf, hasOtherContent, type Keeping, Newborn } from "./newborn.ts";
import { adoptPromises, ownerOf, ownerOfCall } from "./promise-owners.ts";
import { hasUpkeep, scheduleUpkeep } from "./upkeep.ts";

export class KeyedServices implements TurnKeys<ActiveTurn> {
  readonly kinds: Kinds;
  indexes: KeyIndexes;
  readonly #app: AppDefinition;
  readonly #heap: Heap;
  readonly #aspects: AspectWatcher;
  /** The services that were made, or told of the restart, since the process began. */
  readonly #awake: AwakeServices;
  /** The class of the service that `keyed(make)` made last. */
  #unnamedType: ServiceClass | undefined;

  // The rest belongs to the running turn.
  owner: object | null | undefined = null;
  /** While a constructor runs: the work that it has started, before there is a service to which that could belong. */
  #unowned: Owned[] | undefined;
  #newborn: Newborn | undefined;
  /** The service that is used for the first time since the restart. */
  #woken: object | undefined;
  #ended: Set<object> | undefined;
  #erased: Set<string> | undefined;

  constructor(app: AppDefinition, heap: Heap, aspects: AspectWatcher, awake: AwakeServices = new WeakSet()) {
    this.kinds = app.kinds;
    this.indexes = new KeyIndexes(heap, app.kinds, false);
    this.#awake = awake;
    this.#app = app;
    this.#heap = heap;
    this.#aspects = aspects;
  }

  /** Builds the indexes, for a state that was loaded or is about to be born. */
  index(): void {
    this.indexes = new KeyIndexes(this.#heap, this.kinds, true);
    if (!this.#heap.isPlanted) return;
    const state = this.#heap.root as NodeState;
    indexServiceNames(state);
    for (const [service, name] of endedOfOldReleases(state)) noteKeyed(service, name);
    adoptPromises(state);
    this.indexes.watch();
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

  /**
   * The service for a request, made if there is none. Undefined for a name that is of no key. `target`: the service of an ended key that has sent
   * the request to itself. Throws MaceKenError for what is refused.
   */
  getOrCreate(
    turn: ActiveTurn,
    request: RequestMessage,
    wasDeferred: boolean,
    target: object | undefined,
  ): object | undefined {
    if (target !== undefined) {
      this.owner = target;
      return target;
    }
    const { service: name } = request;
    const erasure = erasureOf(turn.state, this.kinds, name);
    if (erasure !== undefined) {
      if (wasDeferred) throw erasedError(name);
      requireCreating(this.typeOf(name)!, request);
      throw postponeTurn(turn, `${formatName(erasure)} is still being erased`);
    }
    const known = turn.state.keyed!.get(name);
    if (known === undefined) return this.#make(turn, request);
    if (!this.indexes.isLive) noteKeyed(known, name);
    this.owner = known;
    this.#wake(known);
    return known;
  }

  #make(turn: ActiveTurn, request: RequestMessage): object | undefined {
    const { service: name } = request;
    const ofKind = this.kinds.keyOf(name);
    const key = ofKind === undefined && this.#app.perKey !== undefined ? keyOfName(name) : undefined;
    if (ofKind === undefined && key === undefined) return undefined;
    if (ofKind !== undefined) requireCreating(ofKind.kind.type, request);
    turn.constructing = name;
    const unowned: Owned[] = [];
    this.#unowned = unowned;
    const service = this.#app.makeKey(name);
    validateService(`the key ${JSON.stringify(key ?? formatName(name))}`, service, this.#app);
    this.owner = service;
    this.#unowned = undefined;
    for (const work of unowned) work.owner = service;
    noteKeyed(service, name);
    const type = classOfService(service);
    if (ofKind === undefined) {
      this.#unnamedType = type;
      requireCreating(type, request);
    }
    callHook(service, "born");
    const keeping = keepingOf(type, request.method);
    // What `born()` has made ready must not count as the doing of a handler that only reads.
    if (keeping === "never" && hasAsyncWork()) turn.work.run();
    this.#aspects.enter(service, true);
    this.#newborn = new Newborn(turn, this.#heap, service, name, keeping);
    return service;
  }

  /** Call it before a timer or continuation of any service runs. Returns false if it must not, because the key is being erased. */
  enter(turn: ActiveTurn, service: object): boolean {
    if (isNamed(turn.state, service)) return true;
    if (this.#isBeingErased(turn, service)) return false;
    this.owner = service;
    this.#wake(service);
    return true;
  }

  /** Like `enter`, before the functions that wait for the promise are resumed. */
  enterWaiting(turn: ActiveTurn, promise: DurablePromise): boolean {
    return this.#enterOwner(turn, ownerOf(turn.state, promise));
  }

  enterCall(turn: ActiveTurn, call: DurablePromise): boolean {
    return this.#enterOwner(turn, ownerOfCall(turn.state, call));
  }

  /** An ended key has neither aspects nor a `restarted()` any more. */
  #enterOwner(turn: ActiveTurn, service: object | undefined): boolean {
    if (service === undefined) return true;
    if (this.#isBeingErased(turn, service)) return false;
    this.owner = service;
    if (nameOfService(turn.state, service) !== undefined) this.#wake(service);
    return true;
  }

  #isBeingErased(turn: ActiveTurn, service: object): boolean {
    const { state } = turn;
    return state.erasing !== undefined && erasureOf(state, this.kinds, turn.knownName(service) ?? "") !== undefined;
  }

  #wake(service: object): void {
    this.#aspects.enter(service);
    if (this.#awake.has(service)) return;
    callHook(service, "restarted");
    this.#woken = service;
  }

  /** The refusal for a message that was sent within a path before its erasure began; undefined for any other. */
  refusalOfErased({ state }: ActiveTurn, message: LocalMessage): MaceKenError | undefined {
    if (state.erasing === undefined || !("request" in message)) return undefined;
    const { service: name } = message.request;
    const erasure = erasureOf(state, this.kinds, name);
    return erasure !== undefined && isSentWithin(this.kinds, message, erasure) ? erasedError(name) : undefined;
  }

  // ---- while the program runs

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

  assignOwner(work: Owned): void {
    if (this.#unowned !== undefined) this.#unowned.push(work);
    else if (this.owner !== undefined) work.owner = this.owner;
  }

  describeSender(turn: ActiveTurn, receiver: string, isOwn: boolean): { sentBy?: string; target?: object } | undefined {
    const { owner } = this;
    if (owner === null || owner === undefined) return undefined;
    if (isOwn) return turn.state.ended?.get(owner)?.name === receiver ? { target: owner } : undefined;
    // The messages of an erasing turn are for what comes after the erasure.
    const name = this.#erased === undefined ? turn.knownName(owner) : undefined;
    return name !== undefined && shardName(name) === shardName(receiver) ? { sentBy: name } : undefined;
  }

  newService(): NewService | undefined {
    const newborn = this.#newborn;
    if (newborn === undefined) return undefined;
    return { isChanged: newborn.isChanged() !== false, content: [newborn.service, ...(newborn.content ?? [])] };
  }

  /** Whether a handler that may only read has changed the service that the turn has made. */
  get hasChangedNewborn(): boolean {
    return this.#newborn?.isChanged() === true;
  }

  // ---- the end of the turn

  /** Puts the service that the turn has made into the table. Returns false if it is not kept: then the turn must be undone. */
  keepNewborn(turn: ActiveTurn): boolean {
    const newborn = this.#newborn;
    if (newborn === undefined) return true;
    if (newborn.keeping === "never" || !(this.hasRemovals || newborn.isKept(turn))) return false;
    const { state } = turn;
    const { name, service } = newborn;
    state.keyed!.set(name, service);
    if (state.minFormat === undefined && (isPathName(name) || !isName(name))) touch(state).minFormat = "kinds";
    this.#woken = service;
    return true;
  }

  /** After the turn's messages were put into the tables: ends and erases keys, and writes rows. Errors: MK_LIST_FAILED. */
  finish(turn: ActiveTurn): void {
    if (!this.indexes.isLive) return;
    if (this.hasRemovals) this.#remove(turn);
    this.settleEnded(turn);
    if (this.kinds.lists.size > 0 && this.#heap.dirtyCount > 0) this.#updateLists(turn);
  }

  #remove(turn: ActiveTurn): void {
    const { state } = turn;
    const { indexes } = this;
    indexes.work.addNew();
    const wasScheduled = hasUpkeep(state, indexes);
    for (const name of this.#erased ?? []) beginErasure(turn, indexes, name);
    if (!wasScheduled && hasUpkeep(state, indexes)) scheduleUpkeep(turn);
    for (const service of this.#ended ?? []) {
      const name = nameOfService(state, service);
      if (name === undefined) continue;
      state.keyed!.delete(name);
      indexes.lists.remove(turn, name);
      settleEnded(turn, indexes.work, name, service, indexes.dropped);
    }
  }

  /** If the turn was one of a key that has ended earlier. Runs no code of the program. */
  settleEnded(turn: ActiveTurn, service = this.owner): void {
    const entry = service === null || service === undefined ? undefined : turn.state.ended?.get(service);
    if (entry === undefined || !this.indexes.isLive) return;
    this.indexes.work.addNew();
    settleEnded(turn, this.indexes.work, entry.name, service!, this.indexes.dropped);
  }

  /** In the first turn of a process, because an earlier release may have run in between. */
  settleAllEnded(turn: ActiveTurn): void {
    const { work, dropped } = this.indexes;
    work.addNew();
    for (const [service, { name }] of [...(turn.state.ended ?? [])]) settleEnded(turn, work, name, service, dropped);
  }

  #updateLists(turn: ActiveTurn): void {
    const service = this.owner;
    const name = service === null || service === undefined ? undefined : nameOfService(turn.state, service);
    const key = name === undefined ? undefined : this.kinds.keyOf(name);
    if (key === undefined || key.kind.lists.length === 0) return;
    const listed = { name: name!, params: key.params, service: service! };
    // The write barrier does not guard a service that is not stored yet.
    const before = this.#newborn === undefined ? undefined : contentOf(listed.service);
    for (const list of key.kind.lists) {
      this.lists.update(turn, list, listed);
      if (hasOtherContent(listed.service, before) === true)
        throw listFailed(list, listed.name, "may only read, and changed its service");
    }
  }

  willCommit(): void {
    this.indexes.watcher.willCommit();
  }

  /** `forget` is called for each call whose reply the turn has dropped. */
  didCommit(forget: (call: number) => void): void {
    const { indexes } = this;
    indexes.watcher.didCommit();
    for (const call of indexes.dropped) forget(call);
    if (indexes.isLive) indexes.watch();
  }

  /** The turn is over, and what it did counts. */
  done(): void {
    if (this.#woken !== undefined) this.#awake.add(this.#woken);
    this.undone();
  }

  undone(): void {
    this.owner = null;
    this.#unowned = undefined;
    this.#newborn = undefined;
    this.#woken = undefined;
    this.#ended = undefined;
    this.#erased = undefined;
    if (this.indexes.dropped.length > 0) this.indexes.dropped.length = 0;
  }
}

const creatingMessages = new WeakMap<ServiceClass, readonly string[]>();

/** For a key that does not exist. Errors: MK_NO_SUCH_KEY if the class has messages with `creates`, and this is none of them. */
function requireCreating(type: ServiceClass, request: RequestMessage): void {
  const creating =
    creatingMessages.get(type) ??
    Object.keys(type.messages ?? {}).filter((name) => entryOf(type, name)?.creates === true);
  creatingMessages.set(type, creating);
  if (creating.length === 0) return;
  const isToItself = request.sender.kind === "self" && request.sender.name !== undefined;
  if (!isToItself) requireEntry(request, type);
  if (creating.includes(request.method)) return;
  throw new MaceKenError("MK_NO_SUCH_KEY", `there is no key ${formatName(request.service)}`);
}

function keepingOf(type: ServiceClass, method: string): Keeping {
  const entry = entryOf(type, method);
  return entry?.readOnly === true ? "never" : entry?.creates === true ? "always" : "ifActed";
}
