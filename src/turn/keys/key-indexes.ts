/** The indexes in memory over one state's keys: their names, their work, and the rows of their lists. Each start builds them again. */
import type { Heap } from "../../heap/heap.ts";
import type { Kinds } from "../../service/kinds.ts";
import { Lists } from "../lists/lists.ts";
import { KeyNames } from "../state/key-names.ts";
import type { NodeState } from "../state/node-state.ts";
import { indexServiceNames, keyRecordOf } from "../state/service-table.ts";
import { type TableIndex, TableWatcher } from "../state/table-watcher.ts";
import { KeyWork } from "../work/key-work.ts";
import { AllKeyNames } from "../sorted/all-key-names.ts";
import type { Sleepers } from "../sorted/sleepers.ts";
import { KeyCache } from "../sleep/key-cache.ts";
import { RecentKeys } from "../sleep/recent-keys.ts";
import { UpgradePassRunner } from "../sleep/upgrade-pass.ts";
import { Visits } from "../sleep/visits.ts";

export class KeyIndexes {
  readonly kinds: Kinds;
  /** Of the keys that are awake. */
  readonly names: KeyNames;
  readonly allNames: AllKeyNames;
  readonly work: KeyWork;
  readonly lists: Lists;
  readonly watcher: TableWatcher;
  readonly sleepers: Sleepers;
  readonly pass: UpgradePassRunner;
  readonly recent = new RecentKeys();
  readonly cache: KeyCache;
  readonly visits: Visits;
  /** False on a standby, whose state changes without turns. Its indexes stay empty. */
  readonly isLive: boolean;
  /** For the simulator: called when a key in the heap has got new volatile fields (stale-volatiles.ts). */
  onRenewal: ((name: string) => void) | undefined;
  readonly #heap: Heap;
  /** Follows the table of keys that are awake. */
  readonly #awakeKeys: TableIndex<string, object> = {
    add: (name) => this.names.add(name),
    remove: (name, service) => {
      this.names.remove(name);
      this.recent.forget(keyRecordOf(service)!);
    },
  };

  constructor(heap: Heap, kinds: Kinds, sleepers: Sleepers, isLive: boolean) {
    this.sleepers = sleepers;
    this.pass = new UpgradePassRunner(sleepers);
    this.cache = new KeyCache(() => heap.root as NodeState);
    this.#heap = heap;
    this.kinds = kinds;
    this.isLive = isLive;
    this.watcher = new TableWatcher(heap);
    this.names = new KeyNames(kinds);
    this.allNames = new AllKeyNames(this.names, sleepers);
    this.work = new KeyWork(() => heap.root as NodeState, kinds, this.watcher);
    this.lists = new Lists(kinds, this.allNames, this.watcher, sleepers, isLive);
    this.visits = new Visits(heap, this);
  }

  /** Indexes the tables that are not indexed yet. Call it between turns, when the state may have got new ones. */
  watch(): void {
    const state = this.#heap.root as NodeState;
    const { keyed } = state;
    indexServiceNames(state);
    this.work.watch();
    if (keyed === undefined) return;
    if (this.watcher.indexOf(keyed) === undefined) this.watcher.watch(keyed, this.#awakeKeys);
    this.lists.stored.indexAll(state);
  }

  didCommit(): void {
    this.watcher.didCommit();
    if (this.isLive) this.watch();
  }

  /** Call it when a turn is over, however it has ended. */
  forgetTurn(isUndone: boolean): void {
    this.visits.endTurn();
    this.cache.endTurn(isUndone);
    this.work.forgetUncommitted();
    this.lists.forgetTurn();
  }
}
