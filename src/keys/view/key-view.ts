/**
 * The one read-only view of a node's keys, for everything outside of turns. A key is either awake in the heap, or a *sleeper* in the sorted
 * files, and the view gives the same answers for both. It wakes no key and needs no app, so it also serves standbys and stopped nodes.
 * Counting reads no file. All other methods may wait for the disk, and throw MK_LOG_DAMAGED.
 */
import { MaceKenError, unlessThrown } from "../../base/error.ts";
import type { Scan } from "../../base/first-items.ts";
import type { FieldFilter } from "../../heap/loading/subgraph-reader.ts";
import { type KindDefinition, Kinds } from "../../service/kinds.ts";
import type { KeyIndexes, KeySource } from "../life/key-indexes.ts";
import { countSleepers, countTags, totalsOf } from "../sleep/sleeper-work.ts";
import { spacesOf } from "../../turn/sorted/all-key-names.ts";
import { sleeperTag, spaceOf, type workTag } from "../../turn/sorted/sleeper-format.ts";
import { erasureOf } from "../../turn/state/erasures.ts";
import type { NodeState, DeadLetter } from "../../turn/state/node-state.ts";
import type { WaitingCall } from "../../turn/state/waiting-calls.ts";
import { DamageView } from "./damage-view.ts";
import { mergeSorted } from "../../turn/state/sorted-texts.ts";
import { AwakeKey, SleepingKey, workOfKey, findWaitingWork, type WaitingWork } from "./found-keys.ts";
import { firstNames, type NameQuery, type ViewPage } from "./name-pages.ts";
import { countStoredRows, firstRows, type FoundRow, type RowQuery } from "./row-pages.ts";
import { SleeperScans } from "./sleeper-scans.ts";
import { absentServiceOf } from "../../turn/work/letter-view.ts";
import { type ChosenServices, SleepingEffects, type UnreadEffect } from "./sleeping-effects.ts";
import type { KeyRange } from "../../base/sorted-files.ts";
import { findLetter, stubCounts, type StubLetter, stubsOnDisk } from "../../turn/sorted/letter-entries.ts";

export type { ChosenServices, FoundRow, NameQuery, RowQuery, UnreadEffect };

export interface KeyCount {
  readonly awake: number;
  readonly asleep: number;
}

export interface ScanFigures {
  readonly scannedRows: ReadonlyMap<string, number>;
  readonly cacheBytes: number;
}

/** A key that a scan has found, and has not decoded yet. */
export interface FoundKey {
  readonly name: string;
  /** How many bytes `read` has to decode; 0 for a key that is awake. */
  readonly storedBytes: number;
  /** Only for a sleeper: the version of the app that has stored it. */
  readonly storedVersion: number | undefined;
  read(options?: KeyReadOptions): KeyContent;
  /**
   * Like `read().service`, in half the time, for readers of many keys that need no report of their work. The service has all its
   * fields, but those that `filter` rejects may be undefined. Pass the same function for all keys.
   */
  readService(filter?: FieldFilter): object;
}

/** The sorts of timers and calls by which the state counts the work of sleepers. */
export type WorkSort = keyof typeof workTag;

export interface FoundSleeper extends FoundKey {
  /** Whether the key has work of one of these sorts. It decodes nothing. */
  hasWork(sorts: readonly WorkSort[]): boolean;
}

export interface KeyReadOptions {
  /** Prepares a copy so that `ImageMeter` can measure its size. */
  readonly isMeasured?: boolean;
}

/** The objects of a key. Those of a sleeper are a new copy, without volatile fields and without upgrades that need code of the program. */
export interface KeyContent {
  readonly name: string;
  readonly service: object;
  /** A state that has the key, for making reports. That of a sleeper has no other key, and only this key's timers, calls and effects. */
  readonly state: NodeState;
  /** Only for a sleeper: the version of the app that has stored it. */
  readonly storedVersion: number | undefined;
  /** The key's suspended calls. Their tokens stay valid when it wakes or falls asleep. */
  calls(): { readonly token: string; readonly waiting: WaitingCall }[];
  findCall(token: string): WaitingCall | undefined;
}

/** The work that waits for one key, as the entries that the node's tables would have if the key were awake. */
export type WorkOfKey = Pick<NodeState, "timers" | "calls" | "local" | "deferred" | "effects" | "dead">;

export class KeyView {
  /** For readers that bound their work on the disk, or that report on it. */
  readonly asleep: SleeperScans;
  readonly effects: SleepingEffects;
  readonly damage: DamageView;
  readonly #source: KeySource;
  /** The copy that was made last for a dead letter, and the files that it is from. The letters of one key often follow each other. */
  #lastCopy: { readonly key: KeyContent | undefined; readonly files: unknown } | undefined;

  constructor(source: KeySource) {
    this.#source = source;
    this.asleep = new SleeperScans(source);
    this.effects = new SleepingEffects(source, (name) => this.read(name));
    this.damage = new DamageView(source);
  }

  /** A state that turns do not change has no indexes, and its tables are scanned. */
  get #indexes(): KeyIndexes | undefined {
    const { keyIndexes } = this.#source;
    return keyIndexes?.isLive === true ? keyIndexes : undefined;
  }

  /** The app's kinds in a running node, and otherwise the stored ones. */
  get kinds(): Kinds {
    return this.#indexes?.kinds ?? storedKinds(this.#source.state);
  }

  /** A key exists until its erasure has removed it. */
  has(name: string): boolean {
    return this.#find(name) !== undefined;
  }

  /** Whether the key or its owner was erased, so that it is about to be removed. */
  isErasing(name: string): boolean {
    const { state } = this.#source;
    return this.hasErasures && erasureOf(state, this.kinds, name) !== undefined;
  }

  get hasErasures(): boolean {
    return (this.#source.state.erasing?.size ?? 0) > 0;
  }

  /** The service of a key that is in the key cache. It has its volatile fields, and may only be read. */
  findCached(name: string): object | undefined {
    return this.#indexes?.cache.peek(name)?.service;
  }

  get cachedCount(): number {
    return this.#indexes?.cache.size ?? 0;
  }

  cachedNames(): Iterable<string> {
    return this.#indexes?.cache.names() ?? [];
  }

  /** A cached key counts as awake, although the scans of `asleep` find it. */
  count(): KeyCount {
    const { state } = this.#source;
    const cached = this.cachedCount;
    return { awake: (state.keyed?.size ?? 0) + cached, asleep: countSleepers(state) - cached };
  }

  countByKind(): Map<KindDefinition, KeyCount> {
    const { state } = this.#source;
    const { kinds } = this;
    const indexes = this.#indexes;
    const counts = new Map<KindDefinition, { awake: number; asleep: number }>();
    for (const kind of kinds.all.values()) {
      const asleep = countTags(state, ...spacesOf(kind).map(sleeperTag.space));
      const cached = spacesOf(kind).reduce((sum, space) => sum + (indexes?.cache.countIn(space) ?? 0), 0);
      counts.set(kind, { awake: (indexes?.names.count(kind) ?? 0) + cached, asleep: asleep - cached });
    }
    if (indexes !== undefined || counts.size === 0) return counts;
    for (const name of state.keyed?.keys() ?? []) {
      const kind = kinds.keyOf(name)?.kind;
      if (kind !== undefined) counts.get(kind)!.awake++;
    }
    return counts;
  }

  /** The sizes of the node's tables as they would be if all keys were awake. */
  totals(): Readonly<Record<"keys" | "timers" | "calls" | "suspended" | "effects", number>> {
    return totalsOf(this.#source.state);
  }

  /** A page of stored names, in their order. `scan` visits a table that has no index, and may let turns run in between. */
  names(query: NameQuery, scan: Scan): Promise<ViewPage<string>> {
    return firstNames(this.#source, this.#indexes?.names, this.kinds, query, scan);
  }

  /** All keys: first the awake ones, then the sleepers in the order of the files. */
  *all(): Generator<FoundKey, void> {
    const { state } = this.#source;
    for (const [name, service] of state.keyed ?? []) yield new AwakeKey(state, name, service);
    yield* this.asleep.after("");
  }

  /**
   * The keys of one kind, or those without a kind, whose stored names begin with `prefix`, in the order of those names. It reads no other
   * sleepers, and leaves out the keys that are being erased. No turn may run meanwhile.
   */
  ofKind(kinds: Kinds, kind: KindDefinition | undefined, prefix = ""): Iterable<FoundKey> {
    if (kind === undefined && kinds.unnamed !== undefined) return [];
    const { state } = this.#source;
    const awake: string[] = [];
    for (const name of state.keyed?.keys() ?? [])
      if (name.startsWith(prefix) && kinds.keyOf(name)?.kind === kind) awake.push(name);
    const sources: Iterable<FoundKey>[] = [
      Iterator.from(awake.sort()).map((name) => new AwakeKey(state, name, state.keyed!.get(name)!)),
      ...(kind === undefined ? [""] : spacesOf(kind)).map((space) => this.asleep.withPrefix(space, prefix)),
    ];
    const found = sources.reduce((all, keys) => mergeSorted(keys, all));
    if (!this.hasErasures) return found;
    return Iterator.from(found).filter(({ name }) => erasureOf(state, kinds, name) === undefined);
  }

  read(name: string, options?: KeyReadOptions): KeyContent | undefined {
    return this.#find(name)?.read(options);
  }

  #find(name: string): FoundKey | undefined {
    const { state, sleepers } = this.#source;
    const service = state.keyed?.get(name);
    if (service !== undefined) return new AwakeKey(state, name, service, this.#indexes);
    const sleeper = sleepers.find(name);
    return sleeper && new SleepingKey(this.#source, sleeper);
  }

  findLetter(id: number): DeadLetter | undefined {
    return findLetter(this.#source.state, this.#source.sleepers.store, id);
  }

  /** The dead letters that are not in their table. `tags`: only those of these messages. */
  *stubsOnDisk(tags = stubCounts(this.#source.state).map(([tag]) => tag), after?: number): Iterable<StubLetter> {
    for (const tag of tags) yield* stubsOnDisk(this.#source.sleepers.store, tag, after);
  }

  /**
   * A dead letter as it would be if its key were awake, and a state in which to look for its service. It never throws: if the key cannot be
   * read, the state is undefined, and the stub of a sleeping letter stays a stub.
   */
  readLetter(letter: DeadLetter): { readonly letter: DeadLetter; readonly state: NodeState | undefined } {
    const { state } = this.#source;
    const name = absentServiceOf(state, letter);
    if (name === undefined) return { letter, state };
    const { input } = letter;
    try {
      const own = input.kind === "asleep" ? this.#copyOf(name) : this.read(name);
      const whole = input.kind === "asleep" ? own?.state.dead.get(input.id) : undefined;
      return { letter: whole ?? letter, state: own?.state ?? state };
    } catch (error) {
      if (!(error instanceof MaceKenError)) throw error;
      return { letter, state: undefined };
    }
  }

  #copyOf(name: string): KeyContent | undefined {
    const { files } = this.#source.state.sorted!;
    if (this.#lastCopy?.key?.name !== name || this.#lastCopy.files !== files)
      this.#lastCopy = { key: this.read(name), files };
    return this.#lastCopy.key;
  }

  /** A copy of the key, if it sleeps while its `exclusive` group is locked, and can be read. It never throws. */
  readLockedSleeper(name: string): KeyContent | undefined {
    const { state, sleepers } = this.#source;
    if (countTags(state, sleeperTag.locked) === 0 || state.keyed!.has(name)) return undefined;
    return unlessThrown(MaceKenError, () => {
      const sleeper = sleepers.find(name);
      return sleeper?.tags.includes(sleeperTag.locked) ? new SleepingKey(this.#source, sleeper).read() : undefined;
    });
  }

  /** Scans the node's tables. The suspended calls are in `key.calls()`. */
  workOf(key: KeyContent): WorkOfKey {
    return workOfKey(this.#source.state, key);
  }

  /** The waiting work of a key, also if it has ended. In a running node, it costs only what that key has. */
  waitingWorkOf(name: string): WaitingWork {
    const { state } = this.#source;
    const own = this.read(name)?.state ?? state;
    const inHeap = findWaitingWork(state, this.kinds, name, this.#indexes?.work);
    if (own === state) return inHeap;
    // The letter of a message stays in the heap while its key sleeps.
    const dead = new Map([...inHeap.tables.dead, ...own.dead]);
    return findWaitingWork({ ...own, dead }, this.kinds, name, undefined);
  }

  /** The entries in a range of histories (turn/sorted/history-entries.ts). */
  scanHistories(range: KeyRange): Iterable<[key: string, value: Uint8Array]> {
    return this.#source.sleepers.store.scan(range);
  }

  /** A page of the rows that this part's own keys have in a stored list, across owners and groups. Errors: MK_USAGE. */
  rows(query: RowQuery, scan: Scan): Promise<ViewPage<FoundRow>> {
    return firstRows(this.#source, this.#indexes?.lists.stored, this.kinds, query, scan);
  }

  /** The number of those rows. */
  countRows(list: string): number {
    return countStoredRows(this.#source.state.lists!.get(list)!, this.#indexes?.lists.stored);
  }

  /** How many rows the selections of this process have scanned, by the name of each list, and the memory of their indexes. */
  get scanFigures(): ScanFigures {
    const { kinds } = this;
    const { scans, indexes } = this.#indexes?.lists ?? {};
    const scannedRows = new Map<string, number>();
    for (const id of kinds.lists.keys()) scannedRows.set(kinds.spellList(id, "name"), scans?.scannedRows.get(id) ?? 0);
    return { scannedRows, cacheBytes: indexes?.all.bytes ?? 0 };
  }
}

class UnknownClass {}

/** The kinds that the app declared at its last start. They translate names, and have neither classes nor lists. */
export function storedKinds({
  kinds,
  services,
  keyHistories,
}: Pick<NodeState, "kinds" | "services" | "keyHistories">): Kinds {
  let all = new Kinds([], services.keys());
  for (const [storedAs, { path, wasUnnamed, renamed }] of kinds ?? []) {
    const { recordedSince, keepMs } = keyHistories?.get(storedAs) ?? {};
    const history = recordedSince === undefined ? undefined : keepMs;
    const options = { wasUnnamed: wasUnnamed || undefined, was: renamed?.was, history };
    all = all.with(renamed?.path ?? path, UnknownClass, options);
  }
  return all;
}

/** For readers of a log, which have no sorted files: whether any key of this name's kind sleeps. */
export function maySleep(state: Pick<NodeState, "sleep">, name: string): boolean {
  return countTags(state, sleeperTag.space(spaceOf(name))) > 0;
}

/** In the limit of `firstKeys`, a large sleeper counts as one more key for each multiple of this size. */
const bytesPerKey = 4_096;

/** The first of these keys, up to about `maxKeys` small ones. */
export function* firstKeys<Key extends FoundKey>(keys: Iterable<Key>, maxKeys: number): Generator<Key, void> {
  let remaining = maxKeys;
  if (remaining <= 0) return;
  for (const key of keys) {
    yield key;
    remaining -= 1 + Math.floor(key.storedBytes / bytesPerKey);
    if (remaining <= 0) return;
  }
}
