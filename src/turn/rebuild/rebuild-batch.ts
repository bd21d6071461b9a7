/**
 * One turn's share of a rebuild: writes the rows of the next keys of a list. For a *sleeper* (a key on disk), the
 * list's function runs on a copy, and the key wakes only if its rows change. A key for which anything fails gets no
 * rows, so that one key does not keep the whole list from its readers.
 */
import { MaceKenError } from "../../base/error.ts";
import { isDamage } from "../../base/sorted-files.ts";
import { formatName, upkeepService } from "../../base/service-key.ts";
import type { DeclaredList } from "../../service/kinds.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { awaitsUpgrade } from "../sorted/code-tags.ts";
import type { Sleeper } from "../sorted/sleeper-format.ts";
import type { StoredList, StoredRows } from "../state/key-tables.ts";
import { batchCost, costOfKey } from "../rows/batches.ts";
import { noteRebuilt } from "./moved-rows.ts";
import { replicateRows } from "../rows/global-rows.ts";
import { areSameRows, type ListedKey, rowsIn } from "../rows/row-format.ts";
import { rowsOfSleeper, withdrawRows } from "../rows/sleeper-rows.ts";
import { noteLeftOut, storedList, type StoredLists, tryComputeRows } from "../rows/stored-lists.ts";

/** A batch also ends when the encoded objects of its sleepers have this size. */
const maxImageBytes = 1024 * 1024;

export class RebuildBatch {
  readonly #turn: ActiveTurn;
  readonly #lists: StoredLists;
  readonly #list: DeclaredList;
  readonly #stored: StoredList;
  /** By the names of their keys. */
  readonly #failures = new Map<string, { readonly error: MaceKenError; readonly toRepair: "key" | "function" }>();
  #damage: MaceKenError | undefined;

  constructor(turn: ActiveTurn, lists: StoredLists, list: DeclaredList) {
    this.#turn = turn;
    this.#lists = lists;
    this.#list = list;
    this.#stored = storedList(turn.state, list.id);
  }

  /** Begins with the first key behind `after` that has the prefix. Returns the name up to which keys are done, or undefined if all are. */
  run(prefix: string, after: string): string | undefined {
    const { ports } = this.#turn;
    ports.watch?.begins(upkeepService, `rebuild ${this.#list.id}`);
    const done = this.#rebuildKeys(prefix, after);
    ports.rebuilds?.(undefined);
    this.#noteFailures();
    return done;
  }

  #rebuildKeys(prefix: string, after: string): string | undefined {
    const turn = this.#turn;
    const damaged = (error: MaceKenError): void => {
      this.#damage ??= error;
    };
    let done = after;
    let awaitsUpgrades = false;
    let cost = 0;
    let imageBytes = 0;
    for (const name of this.#lists.names.withPrefix(this.#list.kind, prefix, after, damaged)) {
      turn.ports.rebuilds?.({ list: this.#list.id, name });
      const isErased = this.#lists.isBeingErased(turn.state, name);
      const sleeper = isErased || turn.state.keyed!.has(name) ? undefined : this.#find(name);
      const isDue = sleeper !== undefined && awaitsUpgrade(turn.state, sleeper);
      // Upgrades run in turns of their own, before the next batch. That batch begins with the first of these keys.
      if (isDue && turn.keys!.upgradeLater(turn, name)) awaitsUpgrades = true;
      let rows: StoredRows | undefined;
      if (!awaitsUpgrades) {
        // For a key that is being erased, `wake` completes the erasure at once, also if the key is awake.
        if (isErased) turn.keys!.wake(turn, name);
        else if (sleeper === undefined) rows = this.#rebuildAwake(name);
        else if (isDue) this.#withdraw(sleeper, cannotUpgrade(name));
        else rows = this.#rebuildSleeper(sleeper);
        done = name;
      }
      cost += costOfKey(rowsIn(rows).length);
      imageBytes += sleeper?.image.length ?? 0;
      if (cost >= batchCost || imageBytes >= maxImageBytes) return done;
    }
    return awaitsUpgrades ? done : undefined;
  }

  /**
   * Returns undefined if a block is damaged, which a lookup may find although the scan of names did not. Such a key
   * counts as neither awake nor asleep, so nothing is written for it.
   */
  #find(name: string): Sleeper | undefined {
    try {
      const sleeper = this.#lists.sleepers.find(name);
      if (sleeper !== undefined) this.#rowsOf(sleeper);
      return sleeper;
    } catch (error) {
      if (!isDamage(error)) throw error;
      this.#damage ??= error;
      return undefined;
    }
  }

  #rebuildAwake(name: string): StoredRows | undefined {
    const key = this.#lists.keyOf(this.#turn.state, name);
    const rows = key && this.#compute(key);
    if (key !== undefined && !this.#failures.has(name))
      noteRebuilt(this.#turn.state, this.#stored, key, { before: this.#stored.rows.get(name), after: rows });
    this.#lists.write(this.#turn, this.#list, name, rows, true);
    return rows;
  }

  #rebuildSleeper(sleeper: Sleeper): StoredRows | undefined {
    const { name } = sleeper;
    const copy = this.#lists.copyOf(this.#turn, sleeper);
    if (copy instanceof MaceKenError) return this.#withdraw(sleeper, copy);
    const rows = this.#compute(copy);
    if (areSameRows(rows, this.#rowsOf(sleeper))) {
      if (rows !== undefined) replicateRows(this.#turn, this.#list.id, this.#stored, name, rows);
      return rows;
    }
    const turn = this.#turn;
    turn.entered.withKey(undefined, () => turn.keys!.wake(turn, name));
    // The initialiser of a new field may have given the key another value than its copy.
    return this.#rebuildAwake(name);
  }

  #rowsOf({ rows }: Sleeper): StoredRows | undefined {
    return rowsOfSleeper(this.#lists.sleepers.store, this.#stored, rows);
  }

  #withdraw(sleeper: Sleeper, why: MaceKenError): undefined {
    this.#failures.set(sleeper.name, { error: why, toRepair: "key" });
    const rows = this.#rowsOf(sleeper);
    if (rows === undefined) return;
    withdrawRows(this.#lists.sleepers.store, this.#stored, rows);
    replicateRows(this.#turn, this.#list.id, this.#stored, sleeper.name, undefined);
  }

  #compute(key: ListedKey): StoredRows | undefined {
    const rows = tryComputeRows(this.#turn, this.#list, key);
    if (!(rows instanceof MaceKenError)) return rows;
    this.#failures.set(key.name, { error: rows, toRepair: "function" });
    return undefined;
  }

  #noteFailures(): void {
    const [first] = this.#failures.values();
    const { size } = this.#failures;
    const missing = size === 1 ? "This key is" : `This key and ${size - 1} more are`;
    if (first !== undefined)
      this.#note(
        first.error,
        `${missing} missing from the list ${this.#list.id} until the ${first.toRepair} is repaired`,
      );
    if (this.#damage !== undefined)
      this.#note(this.#damage, `The rebuild of the list ${this.#list.id} has left out the keys that sleep there`);
  }

  #note(error: MaceKenError, consequence: string): void {
    noteLeftOut(this.#turn, this.#stored, error, consequence);
  }
}

function cannotUpgrade(name: string): MaceKenError {
  return new MaceKenError("MK_UPGRADE_FAILED", `the sleeping key ${formatName(name)} could not be upgraded`);
}
