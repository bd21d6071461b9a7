/**
 * *Opens* a key for a message, whether it is the turn's own key or the callee of a direct call. A key that is awake is used as it is. A
 * sleeper comes from the cache, or is loaded into it, unless the message needs it in the heap or an upgrade is due: then it wakes. A key that does not exist can be
 * made. No handler has to run twice for any of this.
 */
import { formatName, keyOfName } from "../../base/service-key.ts";
import { whileWriting } from "../../heap/changes/barrier.ts";
import type { Heap } from "../../heap/heap.ts";
import { watchSubgraph } from "../../heap/loading/subgraph-reader.ts";
import type { AppDefinition } from "../../service/app.ts";
import { type Addressed, entryOf, needsLock } from "../../service/message-table.ts";
import type { ServiceClass } from "../../service/messages.ts";
import { classOfService, methodOf } from "../../service/service-class.ts";
import type { AwakeServices } from "../../turn/contract/turn-ports.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { watchedBy } from "../../turn/running/aspects.ts";
import { callHook } from "../../turn/running/call-handler.ts";
import type { EnteredKey, KeyCopy } from "../../turn/current/entered-keys.ts";
import { mustWait, waitForDisk } from "../../turn/running/needs.ts";
import { makeCopy } from "../sleep/key-copies.ts";
import { hasWork } from "../sleep/visits.ts";
import { adoptKey, adoptSleeper, finishWaking, type WakingPorts } from "../sleep/waking.ts";
import { describeFailure } from "../sleep/woken-upgrade.ts";
import { type Sleeper, sleeperTag } from "../../turn/sorted/sleeper-format.ts";
import { LiveRead } from "../../turn/state/live-reads.ts";
import { noteKeyed } from "../../turn/state/service-table.ts";
import type { KeyIndexes } from "./key-indexes.ts";
import { validateService } from "./service-check.ts";
import { hasReadyJobs } from "../../async/ready-jobs.ts";
import { unhandledRejections } from "../../async/rejections.ts";
import type { StaleVolatiles } from "./stale-volatiles.ts";
import { requireVolatiles } from "../../turn/state/postponed-volatiles.ts";

/** Limits the sleepers that the direct calls of one turn load. */
export interface LoadLimit {
  count(sleeper: Sleeper, method: string): void;
}

export interface OpenerPorts extends WakingPorts {
  readonly heap: Heap;
  readonly app: AppDefinition;
  /** The services that were made, or have run `restarted()`, since the process began. */
  readonly started: AwakeServices;
  readonly volatiles: StaleVolatiles;
  indexes(): KeyIndexes;
}

export class KeyOpener {
  readonly #ports: OpenerPorts;
  /** A turn has brought keys into a crowded heap, because it could not be repeated. The next inputs wait in its place. */
  #owesRoom = false;

  constructor(ports: OpenerPorts) {
    this.#ports = ports;
  }

  /**
   * Enters the key of a message. Undefined if there is no such key. `limit` is given for a callee, and not for the turn's own key. Errors
   * name the key: MK_UPGRADE_FAILED and the other codes of upgrades; MK_LOG_DAMAGED.
   */
  open(turn: ActiveTurn, { service: name, method }: Addressed, limit?: LoadLimit): EnteredKey | undefined {
    const { state, entered } = turn;
    const isOwn = limit === undefined;
    const service = state.keyed!.get(name);
    if (service !== undefined) {
      requireVolatiles(service);
      return entered.getOrAdd(service, isOwn);
    }
    const { isLive, visits, cache } = this.#ports.indexes();
    if (isOwn && cache.peek(name) === undefined) this.requireRoom(turn);
    const known = entered.findOutsideTable(name);
    if (known?.mayHaveChanged === true || state.sleep === undefined) return known;

    // A live query does not count as a use of its key, so listening keeps no key in memory.
    const kept = known?.copy ?? cache.open(name, !(turn.request.mustRead instanceof LiveRead));
    const sleeper = kept?.sleeper ?? this.#ports.sleepers.find(name, turn);
    if (sleeper === undefined) return undefined;
    limit?.count(sleeper, method);
    const type = this.#ports.app.kinds.keyOf(name)?.kind.type;
    const writes = type !== undefined && !onlyReads(type, method);
    if (writes) this.requireRoom(turn);
    const maySleepOn = !writes || (isLive && visits.admits(turn, sleeper));
    const copy = kept ?? (maySleepOn || !isOwn ? this.#load(turn, sleeper, isOwn && !writes) : undefined);
    if (maySleepOn && copy !== undefined && (writes ? !hasWork(copy) : servesRead(copy, method)))
      return known ?? entered.addCopy(copy, isOwn);

    // No code has run yet, so the turn's own key wakes in a turn of its own. It then stays awake and upgraded if its handler fails.
    if (isOwn) throw waitForDisk(turn, { kind: "keys", name });
    if (copy === undefined) return this.upgradeCallee(turn, sleeper);
    const key = known ?? entered.addCopy(copy, isOwn);
    this.adopt(turn, key);
    return key;
  }

  /** A standby caches nothing, because its keys change without turns. */
  #load(turn: ActiveTurn, sleeper: Sleeper, throws: boolean): KeyCopy | undefined {
    const { isLive, cache } = this.#ports.indexes();
    const copy = this.copy(turn, sleeper, throws);
    return copy !== undefined && isLive ? cache.add(copy) : copy;
  }

  /** Moves a sleeper into the heap. A cached key keeps its objects. No handler may run in the turn, because the barrier ignores the objects of any other. */
  wake(turn: ActiveTurn, name: string): void {
    const { sleepers } = this.#ports;
    if (turn.state.keyed!.has(name)) return;
    const cached = this.#ports.indexes().cache.open(name, true);
    const sleeper = cached?.sleeper ?? sleepers.find(name);
    if (sleeper === undefined) return;
    turn.ports.watch?.begins(name, "waking");
    if (cached === undefined) return finishWaking(turn, sleepers, adoptSleeper(turn, this.#ports, sleeper, true));
    const key = turn.entered.addCopy(cached, true);
    turn.entered.noteLoaded(key, false);
    this.adopt(turn, key);
    finishWaking(turn, sleepers, key);
  }

  /** Undefined if the key has to wake. Unless `throws`, that is also tried after an error, and succeeds or reports the true cause. */
  copy({ state }: ActiveTurn, sleeper: Sleeper, throws: boolean): KeyCopy | undefined {
    try {
      return makeCopy(state, this.#ports, sleeper);
    } catch (error) {
      if (throws) throw error;
      return undefined;
    }
  }

  /** The key stays upgraded if its call then fails, and sleeps on unchanged if its upgrade does. */
  upgradeCallee(turn: ActiveTurn, sleeper: Sleeper): EnteredKey {
    const wake = (): EnteredKey => {
      const key = adoptSleeper(turn, this.#ports, sleeper, false);
      this.#ports.heap.requireStorable(key.copy!.subgraph.roots);
      watchSubgraph(key.copy!.subgraph);
      turn.savepoints.noteUpgraded(key.copy!.subgraph.objects);
      this.#ports.indexes().lists.stageUpgraded(turn, key);
      return key;
    };
    this.requireRoom(turn);
    try {
      return whileWriting(() => turn.savepoints.atomically(undefined, wake));
    } catch (error) {
      throw mustWait(turn, error) ? error : describeFailure(sleeper.name, error);
    }
  }

  /** Wakes a key of which the turn has a copy. Does nothing for any other key. */
  adopt(turn: ActiveTurn, key: EnteredKey): void {
    if (key.state === "asleep") adoptKey(turn, this.#ports, key);
  }

  /** Constructs a key, makes it the current one, and runs `born()`. `admit` runs before `born()`. */
  make(turn: ActiveTurn, name: string, isOwn: boolean, admit?: (key: EnteredKey) => void): EnteredKey {
    const construct = (): object => turn.code.within("constructing", name, () => this.#construct(name));
    const key = turn.entered.construct(construct, isOwn);
    admit?.(key);
    turn.history?.watch(key.service);
    callHook(key.service, "born");
    return key;
  }

  #construct(name: string): object {
    const { app } = this.#ports;
    const service = app.makeKey(name);
    validateService(() => `the key ${JSON.stringify(keyOfName(name) ?? formatName(name))}`, service, app);
    noteKeyed(service, name);
    return service;
  }

  // ---- before a key's code runs

  /** Notes what the key's lists and aspects compare their values with. */
  prepare(turn: ActiveTurn, key: EnteredKey): void {
    turn.history?.watch(key.service);
    if (key.isPrepared) return;
    this.#ports.indexes().lists.enter(turn, key);
    key.prepare(watchedBy, turn.ports);
  }

  /** Whether the key has a `restarted()`, and this is its first use since the process began or the key was loaded. */
  needsRestart({ service, hasStarted }: EnteredKey): boolean {
    return !hasStarted && methodOf(service, "restarted") !== undefined && !this.#ports.started.has(service);
  }

  /**
   * Runs the key's `restarted()` through `runHook`, and returns whether it has stored or started anything. If it has not, an undo has
   * nothing to take back, so the hook counts as done at once. It is then rolled back, which only leaves its objects unwritten.
   */
  restart(turn: ActiveTurn, key: EnteredKey, runHook: () => void): boolean {
    const { savepoints, startedCount } = turn;
    const rejectionCount = unhandledRejections().length;
    const run = (): boolean => {
      if (key.hasUndoableRestart) this.#ports.volatiles.beforeSecondRestart(turn, key);
      key.beginRestart();
      turn.entered.whileRestarting(runHook);
      const hasLeftWork = hasReadyJobs() || unhandledRejections().length > rejectionCount;
      return hasLeftWork || turn.startedCount !== startedCount || key.fate !== "kept" || savepoints.hasStoredWrites;
    };
    const hasChanged = savepoints.atomically(undefined, run, (changed) => changed);
    key.finishRestart(hasChanged);
    if (!hasChanged) this.#ports.started.add(key.service);
    return hasChanged;
  }

  // ---- backpressure

  /** Before the turn brings a key into the heap: has it wait while the sweep is behind. Only its first such key can make it wait. */
  requireRoom(turn: ActiveTurn): void {
    if (!turn.entered.claimRoom()) return;
    if (turn.ports.needsSweep?.() !== true) return;
    if (turn.isRepeatable) throw waitForDisk(turn, { kind: "sweep" });
    this.#owesRoom = true;
  }

  /** Before any code runs for an input. */
  requireOwedRoom(turn: ActiveTurn): void {
    if (!this.#owesRoom) return;
    this.requireRoom(turn);
    this.#owesRoom = false;
  }
}

export function onlyReads(type: ServiceClass, method: string): boolean {
  return entryOf(type, method)?.readOnly === true;
}

/** A message of a locked group has to be deferred, even if it only reads. */
function servesRead({ service, sleeper }: KeyCopy, method: string): boolean {
  const type = classOfService(service);
  return onlyReads(type, method) && !(sleeper.tags.includes(sleeperTag.locked) && needsLock(type, method));
}
