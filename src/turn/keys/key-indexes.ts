/** The indexes in memory over one state's keys: their names, their work, and the rows of their lists. Each start builds them again. */
import type { Heap } from "../../heap/heap.ts";
import type { Kinds } from "../../service/kinds.ts";
import { Lists } from "../lists/lists.ts";
import { KeyNames } from "../state/key-names.ts";
import type { NodeState } from "../state/node-state.ts";
import { indexServiceNames } from "../state/service-table.ts";
import { TableWatcher } from "../state/table-watcher.ts";
import type { ErasingPorts } from "./erasing.ts";
import { KeyWork } from "./key-work.ts";

export class KeyIndexes implements ErasingPorts {
  readonly kinds: Kinds;
  readonly names: KeyNames;
  readonly work: KeyWork;
  readonly lists: Lists;
  readonly watcher: TableWatcher;
  readonly dropped: number[] = [];
  /** False on a standby, whose state changes without turns. Its indexes stay empty. */
  readonly isLive: boolean;
  readonly #heap: Heap;

  constructor(heap: Heap, kinds: Kinds, isLive: boolean) {
    this.#heap = heap;
    this.kinds = kinds;
    this.isLive = isLive;
    this.watcher = new TableWatcher(heap);
    this.names = new KeyNames(kinds);
    this.work = new KeyWork(() => heap.root as NodeState, kinds, this.watcher);
    this.lists = new Lists(kinds, this.names, this.watcher, isLive);
  }

  /** Indexes the tables that are not indexed yet. Call it between turns, when the state may have got new ones. */
  watch(): void {
    const state = this.#heap.root as NodeState;
    const { keyed } = state;
    if (keyed === undefined) return;
    indexServiceNames(state);
    if (this.kinds.all.size > 0 && this.watcher.indexOf(keyed) === undefined) this.watcher.watch(keyed, this.names);
    this.work.watch();
    this.lists.stored.indexAll(state);
  }
}
