/** What only the turn's own key needs after it was opened (key-opener.ts): its birth, its `restarted()`, and waking it if a read does more than read. */
import { hasAsyncWork } from "../../async/ready-jobs.ts";
import { assert } from "../../base/assert.ts";
import type { Heap } from "../../heap/heap.ts";
import { stateOf } from "../../heap/objects/mark.ts";
import type { AppDefinition } from "../../service/app.ts";
import { entryOf } from "../../service/message-table.ts";
import type { ServiceClass } from "../../service/messages.ts";
import { classOfService } from "../../service/service-class.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { callHook } from "../../turn/running/call-handler.ts";
import type { EnteredKey, NewKey } from "../../turn/current/entered-keys.ts";
import { waitFor, waitForDisk } from "../../turn/running/needs.ts";
import { hasWork } from "../sleep/visits.ts";
import { erasureOf, formatErasure } from "../../turn/state/erasures.ts";
import type { RequestMessage } from "../../turn/state/node-state.ts";
import { noteKeyed } from "../../turn/state/service-table.ts";
import type { KeyIndexes } from "./key-indexes.ts";
import { type KeyOpener, onlyReads, type OpenerPorts } from "./key-opener.ts";
import { addKey, Newborn, requireCreating } from "./newborn.ts";
import { requireOwner } from "./required-owners.ts";

export class OwnKeys {
  readonly #opener: KeyOpener;
  readonly #app: AppDefinition;
  readonly #heap: Heap;
  readonly #indexes: () => KeyIndexes;

  constructor(opener: KeyOpener, { app, heap, indexes }: OpenerPorts) {
    this.#opener = opener;
    this.#app = app;
    this.#heap = heap;
    this.#indexes = indexes;
  }

  /** The class that a key of this name has or would get. */
  typeOf(name: string): ServiceClass | undefined {
    return this.#app.kinds.keyOf(name)?.kind.type;
  }

  /** Enters the key of a request, and makes it if necessary. Undefined for a name that is of no key. Throws MaceKenError for what is refused. */
  getOrCreate(turn: ActiveTurn, request: RequestMessage): object | undefined {
    const { service: name, method } = request;
    const erasure = erasureOf(turn.state, this.#app.kinds, name);
    if (erasure !== undefined) {
      requireCreating(this.typeOf(name)!, request);
      requireOwner(turn, this.#indexes(), request);
      throw waitFor(turn, { kind: "erasure", topic: erasure }, formatErasure(turn.state, erasure));
    }
    const key = this.#opener.open(turn, request);
    if (key === undefined) return this.#make(turn, request);
    const { service } = key;
    if (!this.#indexes().isLive) noteKeyed(service, name);
    turn.entered.switchTo(key);
    if (onlyReads(classOfService(service), method)) key.noteOnlyRead();
    this.prepare(turn, key);
    return service;
  }

  #make(turn: ActiveTurn, request: RequestMessage): object | undefined {
    const { service: name } = request;
    const type = this.typeOf(name);
    if (type === undefined) return undefined;
    assert(turn.entered.newborn === undefined, "a turn makes at most one key");
    requireCreating(type, request);
    requireOwner(turn, this.#indexes(), request);
    const firstDirty = this.#heap.dirty.count;
    const key = this.#opener.make(turn, name, true);
    const entry = entryOf(classOfService(key.service), request.method);
    // What `born()` has made ready must not count as the doing of a handler that only reads.
    if (entry?.readOnly === true && hasAsyncWork()) turn.work.run();
    this.#opener.prepare(turn, key);
    turn.entered.noteNewborn(new Newborn(turn, this.#heap, key, entry, firstDirty));
    return key.service;
  }

  /** Before the key's code runs. Runs its `restarted()` if this is its first use since the process began or the key was loaded. */
  prepare(turn: ActiveTurn, key: EnteredKey): void {
    this.#opener.prepare(turn, key);
    if (!this.#opener.needsRestart(key)) return;
    const runHook = (): void => callHook(key.service, "restarted");
    if (!turn.savepoints.uncounted(() => this.#opener.restart(turn, key, runHook))) return;
    if (key.changedBy === "nothing") this.#wakeReader(turn, key);
    turn.entered.noteRestart(key);
  }

  /**
   * When the turn's code has run: puts a key that it has made into the table, and wakes a sleeper whose read has done more than answer.
   * Returns false if the request gets its answer, but nothing of the turn may be stored.
   */
  keep(turn: ActiveTurn): boolean {
    const { newborn, restartedReader, all } = turn.entered;
    if (newborn !== undefined) {
      if (!newborn.isKept()) return dropWithoutUndo(turn, newborn);
      addKey(turn, newborn.key.name!, newborn.key.service);
    }
    const [first] = all;
    const isReadCopy = first?.isOwn === true && first.state !== "awake" && !first.mayHaveChanged;
    if (isReadCopy && hasDoneMore(turn, first)) this.#wakeReader(turn, first);
    const { lists, isLive } = this.#indexes();
    if (restartedReader === undefined || !isLive || !lists.mayEnterOccupied(turn, restartedReader)) return true;
    if (turn.request.outcome !== undefined) return false;
    // A request that has to wait must be stored, so its key is checked like one that a handler has changed.
    restartedReader.blameHandler();
    return true;
  }

  /**
   * The copy on which a read has changed something enters the heap. A key with waiting work wakes in a turn of its own instead, because a
   * suspended call that fails has to be found again after the undo (running/async-turn.ts).
   */
  #wakeReader(turn: ActiveTurn, key: EnteredKey): void {
    const { isLive } = this.#indexes();
    const name = key.name!;
    if (!isLive || hasWork(key.copy!)) throw waitForDisk(turn, { kind: "keys", name });
    key.noteChange();
    this.#opener.adopt(turn, key);
  }
}

/** A read may be deferred, end its key, or leave a function behind that writes. */
function hasDoneMore(turn: ActiveTurn, { fate, state, copy }: EnteredKey): boolean {
  if (fate !== "kept" || state !== "asleep" || turn.request.outcome === undefined) return true;
  return turn.hasWork && (turn.startedCount > 0 || copy!.subgraph.objects.some((object) => stateOf(object) < 0));
}

/** An undo would also take back the upgrades of callees, which the answer may show. Returns false if the new key has left something that needs one. */
function dropWithoutUndo({ entered, hasWork }: ActiveTurn, { key, isSelfContained }: NewKey): boolean {
  if (entered.all.length === 1 || !isSelfContained || hasWork) return false;
  key.dropUnborn();
  return true;
}
