/**
 * One turn's share of a pass: upgrades some keys and corrects their rows in all lists. A *sleeper* (a key on disk) is decoded once, sleeps
 * on, and is written once if anything has changed. Whatever fails for one key keeps no list from its readers.
 */
import { MaceKenError } from "../../base/error.ts";
import { formatName } from "../../base/service-key.ts";
import { appended } from "../../base/short-list.ts";
import { isDamage } from "../../base/sorted-files.ts";
import { sealCopy } from "../../heap/images/copy-image.ts";
import type { DeclaredList } from "../../service/kinds.ts";
import type { Lists } from "../../lists/lists.ts";
import { batchCost, costOfKey } from "../../lists/rows/batches.ts";
import { enteredGroups } from "../../lists/rows/duplicates.ts";
import { notePresent } from "../../lists/rows/missing-keys.ts";
import { areSameRows, type ListedKey, rowsIn } from "../../lists/rows/row-format.ts";
import { rowsOfSleeper, withdrawRows } from "../../lists/rows/sleeper-rows.ts";
import {
  awaitsPass,
  awaitsRebuild,
  storedList,
  type StoredLists,
  tryComputeRows,
} from "../../lists/rows/stored-lists.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { waitForDisk } from "../../turn/running/needs.ts";
import { sendUpkeep } from "../../turn/running/upkeep-messages.ts";
import { encodeEarlierImage } from "../sleep/earlier-images.ts";
import type { KeyCache } from "../sleep/key-cache.ts";
import { awaitsUpgrade } from "../../turn/sorted/code-tags.ts";
import { isSharedTag } from "../../turn/sorted/shared-objects.ts";
import type { Sleeper, StoredRows } from "../../turn/state/key-tables.ts";
import { LeftOutKeys } from "./left-out-keys.ts";
import type { SleeperUpgrades } from "./sleeper-upgrades.ts";
import { replicateRows } from "../../lists/rows/global-rows.ts";

/** A batch also ends when the encoded objects of its sleepers have this size. */
const maxImageBytes = 512 * 1024;
/** Other messages of the node to itself wait behind the keys that get a turn of their own, so a batch has at most 25 of those. */
const costOfOwnTurn = batchCost / 25;

/** What a pass needs of the indexes of keys (life/key-indexes.ts). */
export interface PassIndexes {
  readonly lists: Lists;
  readonly cache: KeyCache;
  readonly upgrades: SleeperUpgrades;
}

/** The rows of one key in some lists. */
type RowsByList = Map<DeclaredList, StoredRows | undefined>;

/** A key before it is decoded. */
interface FoundKey extends Pick<ListedKey, "name" | "params"> {
  /** All lists of its kind. */
  readonly lists: readonly DeclaredList[];
}

export class KeyBatch {
  readonly leftOut = new LeftOutKeys();
  readonly #turn: ActiveTurn;
  readonly #indexes: PassIndexes;
  readonly #lists: StoredLists;
  /** They run at the end, so that neither the caller's scan nor an `upgraded` that reads a list meets half of a batch. */
  readonly #writes: (() => void)[] = [];
  #cost = 0;
  #imageBytes = 0;
  #hasUpgraded = false;
  #isClosed = false;

  /** The turn waits if the sweep is behind. */
  constructor(turn: ActiveTurn, indexes: PassIndexes) {
    if (turn.ports.needsSweep?.() === true) throw waitForDisk(turn, { kind: "sweep" });
    this.#turn = turn;
    this.#indexes = indexes;
    this.#lists = indexes.lists.stored;
  }

  /** Call it after each key. */
  get isFull(): boolean {
    if (this.#isClosed || this.#cost >= batchCost || this.#imageBytes >= maxImageBytes) return true;
    return this.#turn.ports.watch?.isTurnLong === true;
  }

  /** Counts a key that was only looked at. */
  skip(key: string | Sleeper): void {
    this.#cost++;
    if (typeof key !== "string") this.#imageBytes += key.image.length;
  }

  /** If the key needs a turn of its own for its upgrade, sends the message for that, which runs before the next batch, and returns true. */
  delegates(key: string | Sleeper): boolean {
    const { state, ports } = this.#turn;
    const { upgrades } = this.#indexes;
    if (typeof key === "string" || !awaitsUpgrade(state, key)) return false;
    if (ports.seeksPoison?.() !== true && upgrades.fitsCopy(state, key)) return false;
    if (upgrades.hasFailed(key.name)) return false;
    sendUpkeep(this.#turn, "upgradeKey", [key.name]);
    this.#cost += costOfOwnTurn;
    this.#imageBytes += key.image.length;
    return true;
  }

  /** Takes a sleeper that was not delegated, or the name of an awake key. Returns false if the key has woken, and a later batch has to write its rows. */
  add(key: string | Sleeper): boolean {
    const turn = this.#turn;
    const name = typeof key === "string" ? key : key.name;
    const { kind, params = [] } = this.#lists.kinds.keyOf(name) ?? {};
    const found = { name, params, lists: kind?.lists ?? [] };
    this.#cost += costOfKey(0);
    // For a key that is being erased, `wake` completes the erasure at once, also if the key is awake.
    if (this.#lists.isBeingErased(turn.state, name)) this.#writes.push(() => turn.keys!.wake(turn, name));
    else if (typeof key === "string") this.#addAwake(found);
    else return this.#addSleeper(found, key);
    return true;
  }

  #addAwake(found: FoundKey): void {
    const turn = this.#turn;
    const { name, params } = found;
    const key = { name, params, service: turn.state.keyed!.get(name)! };
    for (const [list, after] of this.#compute(key, this.#dueLists(found)))
      this.#writes.push(() => {
        this.#noteRows(list, key, storedList(turn.state, list.id).rows.get(name), after, undefined);
        this.#lists.write(turn, list, name, after);
      });
  }

  #addSleeper(found: FoundKey, sleeper: Sleeper): boolean {
    const turn = this.#turn;
    this.#imageBytes += sleeper.image.length;
    const stored = this.#storedRows(found, sleeper);
    if (stored === undefined) return true;
    if (awaitsUpgrade(turn.state, sleeper)) return this.#addDue(found, sleeper, stored);
    const lists = this.#dueLists(found);
    if (lists.length === 0) return true;
    turn.ports.rebuilds?.({ list: lists[0]!.id, name: found.name });
    const key = this.#lists.copyOf(turn, sleeper);
    if (key instanceof MaceKenError) {
      this.#leaveOut(found, stored, key);
      return true;
    }
    const computed = this.#compute(key, lists);
    const canRewrite = sleeper.image.length <= this.#lists.sleepers.store.maxRewrittenBytes;
    if (canRewrite || !differs(computed, stored)) {
      this.#writes.push(() => this.#writeSleeper(key, sleeper, sleeper, stored, computed));
      return true;
    }
    this.#writes.push(() => {
      turn.keys!.wake(turn, found.name);
      this.#addAwake(found);
    });
    return true;
  }

  #addDue(found: FoundKey, sleeper: Sleeper, stored: RowsByList): boolean {
    const { upgrades } = this.#indexes;
    const { name, params, lists } = found;
    if (upgrades.hasFailed(name)) {
      this.#leaveOut(found, stored, cannotUpgrade(name));
      // A failure on a copy has undone the upgrades before this key once. A further one must not undo them again.
      this.#isClosed = this.#hasUpgraded && upgrades.fitsCopy(this.#turn.state, sleeper);
      return true;
    }
    const copy = upgrades.upgradeCopy(this.#turn, sleeper);
    if (copy === undefined) {
      this.#isClosed = true;
      return false;
    }
    this.#hasUpgraded = true;
    const key = { name, params, service: copy.service };
    const computed = this.#compute(key, lists);
    sealCopy(copy.subgraph);
    this.#writes.push(() => this.#writeSleeper(key, sleeper, copy.sleeper, stored, computed));
    return true;
  }

  #dueLists(key: FoundKey): DeclaredList[] {
    return key.lists.filter((list) => awaitsPass(list, storedList(this.#turn.state, list.id), key));
  }

  /** Undefined if a block is damaged, which a lookup may find although the scan did not. Nothing is written for such a key. */
  #storedRows(key: FoundKey, { rows }: Sleeper): RowsByList | undefined {
    const stored: RowsByList = new Map();
    try {
      for (const list of key.lists)
        stored.set(list, rowsOfSleeper(this.#lists.sleepers.store, storedList(this.#turn.state, list.id), rows));
      return stored;
    } catch (error) {
      if (!isDamage(error)) throw error;
      for (const list of this.#dueLists(key)) this.leftOut.addDamage(list, error, key.name, key.name);
      return undefined;
    }
  }

  #compute(key: ListedKey, lists: readonly DeclaredList[]): RowsByList {
    const turn = this.#turn;
    const computed: RowsByList = new Map();
    let rowCount = 0;
    for (const list of lists) {
      turn.ports.rebuilds?.({ list: list.id, name: key.name });
      const rows = tryComputeRows(turn, list, key);
      if (rows instanceof MaceKenError) this.leftOut.add(list, key.name, rows, "function");
      else rowCount += rowsIn(rows).length;
      computed.set(list, rows instanceof MaceKenError ? undefined : rows);
    }
    this.#cost += costOfKey(rowCount) - costOfKey(0);
    return computed;
  }

  /** A sleeper that cannot be read or upgraded loses the rows that are outdated, or that `upgraded` might have changed. It keeps the others. */
  #leaveOut(key: FoundKey, rowsByList: RowsByList, why: MaceKenError): void {
    const turn = this.#turn;
    for (const list of this.#dueLists(key)) {
      const stored = storedList(turn.state, list.id);
      const rows = rowsByList.get(list);
      if (!awaitsRebuild(list, stored, key) && stored.comparison?.holds !== "writers") {
        this.leftOut.addUncompared(list, why);
        continue;
      }
      this.leftOut.add(list, key.name, why, "key");
      if (rows === undefined) continue;
      this.#writes.push(() => {
        withdrawRows(this.#lists.sleepers.store, stored, rows);
        this.#lists.noteChange(turn, list.id, rows, undefined);
        replicateRows(turn, list.id, stored, key.name, undefined);
      });
    }
  }

  // ---- writing

  /** Call it before the cursors move. */
  finish(): void {
    const turn = this.#turn;
    turn.ports.rebuilds?.(undefined);
    // What the writes send must not count as a message of a key that has woken. The loop also runs the writes that it adds.
    turn.entered.withKey(undefined, () => {
      for (const write of this.#writes) write();
    });
    turn.ports.rebuilds?.(undefined);
    this.leftOut.report(turn);
  }

  /** `next` differs from `sleeper` if the key was upgraded. */
  #writeSleeper(key: ListedKey, sleeper: Sleeper, next: Sleeper, stored: RowsByList, computed: RowsByList): void {
    const turn = this.#turn;
    const { sleepers } = this.#lists;
    for (const [list, after] of computed) this.#noteRows(list, key, stored.get(list), after, sleeper);
    if (next === sleeper && !differs(computed, stored)) return;
    sleepers.store.openBuffer();
    const rows = new Map<number, StoredRows>();
    for (const [list, before] of stored) {
      const after = computed.has(list) ? computed.get(list) : before;
      this.#lists.writeAsleep(turn, list, sleeper, after);
      if (after !== undefined) rows.set(storedList(turn.state, list.id).table, after);
    }
    sleepers.rewrite(sleeper, { ...next, rows });
    this.#indexes.cache.replaceRows(key.name, rows);
    // The shared objects of an earlier image may be gone after the turn, and a large one would double the record.
    if (sleeper.tags.some(isSharedTag) || sleeper.image.length > maxImageBytes) return;
    const earlier = encodeEarlierImage(key.name, sleeper.image, next.image);
    turn.outputs.earlierImages = appended(turn.outputs.earlierImages, earlier);
  }

  #noteRows(
    list: DeclaredList,
    key: ListedKey,
    before: StoredRows | undefined,
    after: StoredRows | undefined,
    sleeper: Sleeper | undefined,
  ): void {
    const turn = this.#turn;
    const stored = storedList(turn.state, list.id);
    if (!this.leftOut.hasFailed(list, key.name)) notePresent(turn, list.id, key.name);
    if (areSameRows(before, after)) {
      // Part 0 begins a rebuild with an empty copy.
      if (after !== undefined && stored.rebuild !== undefined) replicateRows(turn, list.id, stored, key.name, after);
      return;
    }
    if (!this.leftOut.hasFailed(list, key.name))
      this.#indexes.lists.corrections.note(turn, list, key, { before, after }, sleeper);
    // A rebuild searches the whole list for duplicates when it ends.
    if (!list.definition.isUnique || stored.rebuild !== undefined) return;
    for (const group of enteredGroups(before, after)) this.#lists.search(stored, group);
  }
}

function differs(computed: RowsByList, stored: RowsByList): boolean {
  for (const [list, rows] of computed) if (!areSameRows(rows, stored.get(list))) return true;
  return false;
}

function cannotUpgrade(name: string): MaceKenError {
  return new MaceKenError("MK_UPGRADE_FAILED", `the sleeping key ${formatName(name)} could not be upgraded`);
}
