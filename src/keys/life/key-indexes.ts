/** The indexes in memory over one state's keys: their names, their work, and the rows of their lists. Each start builds them again. */
import type { Heap } from "../../heap/heap.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { KindDefinition, Kinds } from "../../service/kinds.ts";
import { Lists } from "../../lists/lists.ts";
import { KeyNames } from "../../turn/state/key-names.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { indexServiceNames, keyRecordOf } from "../../turn/state/service-table.ts";
import { type LoadedChanges, type TableIndex, TableWatcher } from "../../turn/state/table-watcher.ts";
import { KeyWork } from "../../turn/work/key-work.ts";
import { AllKeyNames } from "../../turn/sorted/all-key-names.ts";
import type { Sleepers } from "../../turn/sorted/sleepers.ts";
import { KeyCache } from "../sleep/key-cache.ts";
import { RecentKeys } from "../sleep/recent-keys.ts";
import { ListPass } from "../pass/list-pass.ts";
import { SleeperUpgrades } from "../pass/sleeper-upgrades.ts";
import { Visits } from "../sleep/visits.ts";

/** What is needed to read keys between turns. The executor has all of it. */
export interface KeySource {
  readonly state: NodeState;
  readonly keyIndexes: KeyIndexes | undefined;
  readonly sleepers: Sleepers;
}

export class KeyIndexes {
  readonly kinds: Kinds;
  /** Of the keys that are awake. */
  readonly names: KeyNames;
  readonly allNames: AllKeyNames;
  readonly work: KeyWork;
  readonly lists: Lists;
  readonly watcher: TableWatcher;
  readonly sleepers: Sleepers;
  readonly upgrades: SleeperUpgrades;
  readonly listPass: ListPass;
  readonly recent = new RecentKeys();
  readonly cache: KeyCache;
  readonly visits: Visits;
  /** False for the indexes that the reads of a standby see. They stay empty. */
  readonly isLive: boolean;
  /** For the simulator: called when a key in the heap has got new volatile fields (stale-volatiles.ts). */
  onRenewal: ((name: string) => void) | undefined;
  readonly #state: () => NodeState;
  readonly #hasSleepingKeys: boolean;
  /** Follows the table of keys that are awake. */
  readonly #awakeKeys: TableIndex<string, object> = {
    fill: (keyed) => {
      const byKind = new Map(Array.from(this.kinds.all.values(), (kind) => [kind, [] as string[]]));
      for (const [name, service] of keyed.entries()) {
        const kind = this.kinds.kindOf(name);
        if (kind !== undefined) byKind.get(kind)!.push(name);
        this.#noteLoaded(kind, service);
      }
      for (const [kind, names] of byKind) this.names.load(kind, names);
    },
    add: (name) => this.names.add(name),
    remove: (name, service) => {
      this.names.remove(name);
      this.recent.forget(keyRecordOf(service)!);
    },
  };

  /** `loaded`: a state that the heap does not have yet. */
  constructor(heap: Heap, app: AppDefinition, sleepers: Sleepers, isLive: boolean, loaded?: NodeState) {
    const { kinds } = app;
    this.#state = () => loaded ?? (heap.root as NodeState);
    this.#hasSleepingKeys = app.hasSleepingKeys && sleepers.store.isAvailable;
    this.sleepers = sleepers;
    this.cache = new KeyCache(this.#state);
    this.kinds = kinds;
    this.isLive = isLive;
    this.watcher = new TableWatcher(heap);
    this.names = new KeyNames(kinds);
    this.allNames = new AllKeyNames(this.names, sleepers);
    this.work = new KeyWork(this.#state, kinds, this.watcher);
    this.lists = new Lists(kinds, this.allNames, this.watcher, sleepers, isLive);
    this.visits = new Visits(heap, this);
    const hasDeferred = (name: string): boolean => this.work.deferred.has(name);
    this.upgrades = new SleeperUpgrades(this, { heap, sleepers, app, hasDeferred });
    this.listPass = new ListPass(this);
  }

  /** Indexes the tables that are not indexed yet. Call it between turns, when the state may have got new ones. */
  watch(): void {
    const state = this.#state();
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

  /** Follows a turn of another process. Its new services must have their names. */
  didLoad(changes: LoadedChanges): void {
    const { keyed } = this.#state();
    this.watcher.didLoad(changes);
    this.lists.indexUpkeep.didLoad(this.#state(), changes);
    for (const [name] of changes.of(keyed))
      if (keyed!.has(name)) this.#noteLoaded(this.kinds.kindOf(name), keyed!.get(name)!);
  }

  #noteLoaded(kind: KindDefinition | undefined, service: object): void {
    if (this.#hasSleepingKeys && kind?.sleeps === true) this.recent.use(keyRecordOf(service)!);
  }

  /** Call it when a turn is over, however it has ended. */
  forgetTurn(isUndone: boolean): void {
    this.visits.endTurn();
    this.cache.endTurn(isUndone);
    this.work.forgetUncommitted();
    this.lists.forgetTurn(isUndone);
    this.listPass.endTurn(isUndone);
  }
}
