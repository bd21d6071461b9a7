/**
 * The rows that a rebuild will give to single keys, computed for one turn that reads their list before that. The keys are not called: the
 * function runs on an awake key as it is, and on a private copy of a sleeper. Only a sleeper whose upgrade is due wakes.
 */
import { MaceKenError } from "../../base/error.ts";
import type { DeclaredList } from "../../service/kinds.ts";
import { rowsOfSleeper } from "../rows/sleeper-rows.ts";
import { storedList, type StoredLists, tryComputeRows } from "../rows/stored-lists.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import type { EnteredKey } from "../../turn/current/entered-keys.ts";
import type { Sleeper, StoredRows } from "../../turn/state/key-tables.ts";
import type { RebuiltRows } from "./moved-rows.ts";
import { unlessDamage } from "../../base/sorted-files.ts";

/** The limits for one turn are as high as those of its direct calls, but are counted apart from them. */
const maxComputed = { keys: 2_000, imageBytes: 16 * 1024 * 1024 } as const;

export interface FreshKey {
  /** What the rebuild would have done, had it come before the turn. */
  readonly rebuilt: RebuiltRows;
  /** The rows that the turn sees, which follow the direct calls that have returned. */
  readonly visible: StoredRows | undefined;
}

export class FreshRows {
  /** How many keys were upgraded. An upgrade stages rows, so a reader has to look again. */
  upgradeCount = 0;
  /** How many rows the turn has sorted for its pages. */
  sortedRows = 0;
  readonly #turn: ActiveTurn;
  readonly #lists: StoredLists;
  /** The fields of these keys may be ahead of their rows, so the rows are computed before their code runs. */
  readonly #ofEntered = new Map<EnteredKey, Map<DeclaredList, FreshKey | undefined>>();
  readonly #ofOthers = new Map<string, Map<DeclaredList, FreshKey | undefined>>();
  #imageBytes = 0;
  #upgradedBytes = 0;

  constructor(turn: ActiveTurn, lists: StoredLists) {
    this.#turn = turn;
    this.#lists = lists;
  }

  /** Call it before a handler of the key runs. Only the first call counts. `rebuilt` is undefined if the list's function fails. */
  enter(list: DeclaredList, key: EnteredKey, rebuilt: RebuiltRows | undefined): void {
    this.#ofEntered.getOrInsert(key, new Map()).getOrInsert(list, rebuilt && { rebuilt, visible: rebuilt.after });
  }

  atEntry(list: DeclaredList, key: EnteredKey): RebuiltRows | undefined {
    return this.#ofEntered.get(key)?.get(list)?.rebuilt;
  }

  stage(list: DeclaredList, key: EnteredKey, visible: StoredRows | undefined): void {
    const ofKey = this.#ofEntered.get(key);
    const before = ofKey?.get(list);
    if (before === undefined) return;
    ofKey!.set(list, { ...before, visible });
    this.#turn.savepoints.onRollback(() => ofKey!.set(list, before));
  }

  /** Undefined if the reader has to wait for the rebuild: the turn is at a limit, or the key is being erased, or anything fails for it. */
  of(list: DeclaredList, name: string): FreshKey | undefined {
    const { entered, state } = this.#turn;
    const key = entered.findByName(name, state.keyed!);
    if (key !== undefined && (key.mayHaveChanged || this.#ofEntered.has(key)))
      return this.#ofEntered.get(key)?.get(list);
    const known = this.#ofOthers.getOrInsert(name, new Map());
    if (known.has(list)) return known.get(list);
    if (this.#ofOthers.size > maxComputed.keys || this.#lists.isBeingErased(state, name)) return undefined;
    if (this.#turn.keys!.isRebuildParked(name)) return undefined;
    const awake = state.keyed!.get(name);
    if (awake === undefined) return unlessDamage(() => this.#ofSleeper(list, name));
    return this.#compute(list, name, awake, storedList(state, list.id).rows.get(name));
  }

  #ofSleeper(list: DeclaredList, name: string): FreshKey | undefined {
    const turn = this.#turn;
    const { sleepers } = this.#lists;
    // This waits for the disk, as a batch of the rebuild does. Undoing the turn for each block would compute the page many times.
    const sleeper = sleepers.find(name);
    if (sleeper === undefined) return undefined;
    this.#imageBytes += sleeper.image.length;
    if (this.#imageBytes > maxComputed.imageBytes) return undefined;
    const copy = turn.keys!.upToDateCopyOf(turn, sleeper);
    if (copy === undefined) return this.#upgrade(sleeper) ? this.of(list, name) : undefined;
    const before = rowsOfSleeper(sleepers.store, storedList(turn.state, list.id), sleeper.rows);
    return this.#compute(list, name, copy, before);
  }

  #upgrade(sleeper: Sleeper): boolean {
    const { maxLoadedBytes = Infinity } = this.#turn.ports;
    this.upgradeCount++;
    this.#upgradedBytes += sleeper.image.length;
    return this.#upgradedBytes <= maxLoadedBytes && this.#turn.directCalls.tryUpgrade(sleeper);
  }

  #compute(list: DeclaredList, name: string, service: object, before: StoredRows | undefined): FreshKey | undefined {
    const after = tryComputeRows(this.#turn, list, this.#lists.listedKey(name, service));
    const fresh = after instanceof MaceKenError ? undefined : { rebuilt: { before, after }, visible: after };
    this.#ofOthers.get(name)!.set(list, fresh);
    return fresh;
  }
}
