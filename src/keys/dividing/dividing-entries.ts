/**
 * Divides the sorted files of an old part, for dividing.ts. Their live entries are read once, in order, and each goes
 * into the one file of a new part, so the memory needed does not depend on their number. The *heirs* of an old part are
 * the new parts into which it is split. Parts are never joined, so the heirs keep its table of object shapes, and the
 * *image* of a sleeping key (its encoded objects) is copied as bytes unless the key has open calls.
 */
import { assert } from "../../base/assert.ts";
import { maxParts, partOfName } from "../../base/part.ts";
import { nameOfKey } from "../../base/service-key.ts";
import {
  isLostEntry,
  type KeyRange,
  type SortedFileId,
  type SortedFileSize,
  type SortedReader,
} from "../../base/sorted-files.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { Heap } from "../../heap/heap.ts";
import { SubgraphEditor } from "../../heap/loading/subgraph-editor.ts";
import { callingServiceOf, type ServiceOrigin } from "../../turn/work/open-answers.ts";
import { encodeCount } from "../../lists/rows/row-counts.ts";
import { WriteBuffer } from "../../turn/sorted/write-buffer.ts";
import { countKeyOf, isRowKey, rowInEntry, tableInKey } from "../../lists/rows/row-entries.ts";
import { groupOfRow, positionOfRow, splitPosition } from "../../lists/rows/row-format.ts";
import { decodeSequence } from "../../lists/rows/sortable.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { countUntaggedEffects, effectInEntry } from "../../turn/sorted/effect-entries.ts";
import { IdempotencyShare } from "../../turn/sorted/idempotency-counts.ts";
import { homeOfEntry, isExpiredEntry } from "../../turn/sorted/idempotency-format.ts";
import { divideCounts } from "../../turn/sorted/shared-objects.ts";
import {
  allSleepers,
  callInKey,
  callEntryKey,
  decodeSleeper,
  decodeTexts,
  encodeSleeper,
  encodeTexts,
  nameInSleeperKey,
  type Sleeper,
  sleeperTag,
  workTag,
} from "../../turn/sorted/sleeper-format.ts";
import { type NodeState, type Origin, ReplyState } from "../../turn/state/node-state.ts";
import { afterAll } from "../../turn/state/sorted-texts.ts";
import { type DivisionPlan, heirOf, type Server } from "./work-owners.ts";
import { effectEntryKey } from "../../turn/sorted/effect-entries.ts";
import { nameInHistoryKey } from "../../turn/sorted/history-entries.ts";

/** The live entries of an old part. It refers to no object of that part's heap, so it can be kept while another part is loaded. */
export class OldEntries {
  readonly #reader: SortedReader;
  readonly #onRead: (bytes: number) => void;
  readonly #files: readonly SortedFileId[];
  readonly #buffer: WriteBuffer;
  readonly #counts: ReadonlyMap<string, number>;
  readonly #index: number;
  readonly #plan: DivisionPlan;

  /** `onRead` gets the size of each entry of a scan. All reads may throw MK_LOG_DAMAGED. */
  constructor(state: NodeState, plan: DivisionPlan, reader: SortedReader, onRead: (bytes: number) => void) {
    this.#reader = reader;
    this.#onRead = onRead;
    this.#files = Array.from(state.sorted?.files ?? [], ({ number, salt }) => ({ number, salt }));
    const entries = new Map(state.sorted?.buffer?.entries);
    // The count of a group marks its end, and a group may have rows only in the buffer.
    for (const key of [...entries.keys()]) if (isRowKey(key)) entries.set(countKeyOf(key), "");
    const deleted = new Set([...(state.sorted?.deleted ?? []), ...entries.keys()]);
    this.#buffer = new WriteBuffer({ deleted, buffer: { entries, bytes: 0, changes: 0 } });
    this.#counts = new Map(state.sleep?.counts);
    this.#index = state.part?.index ?? 0;
    this.#plan = plan;
  }

  get heirCount(): number {
    return this.#plan.count / this.#plan.before;
  }

  heirOf(name: string | undefined): number {
    return heirOf(name, this.#index, this.#plan);
  }

  /** `home`: the part that a key would have among `maxParts`; undefined for a named service. */
  heirOfHome(home: number | undefined): number {
    return home === undefined ? this.#index : home % this.#plan.count;
  }

  scan(range: KeyRange): Iterable<[key: string, value: Uint8Array]> {
    return this.#buffer.over(this.#inFiles(range), range);
  }

  *#inFiles(range: KeyRange): Iterable<[key: string, value: Uint8Array]> {
    for (const entry of this.#reader.scan(this.#files, range, false)) {
      this.#onRead(entry[0].length + entry[1].length);
      yield entry;
    }
  }

  /** The new part of the sleeping key that waits for this call, or has asked for the effect with this number; undefined if there is none. */
  waiterOf(call: number): number | undefined {
    try {
      const value = this.#get(sleeperTag.calls, callEntryKey(call)) ?? this.#get(workTag.effect, effectEntryKey(call));
      return value && this.heirOf(decodeTexts(value)[0]);
    } catch (error) {
      if (!isLostEntry(error)) throw error;
      // Nobody knows which key has made the call, so the answer still goes to the part with the old part's number.
      return this.#index;
    }
  }

  /** Only sleepers with this tag have such an entry. */
  #get(tag: string, key: string): Uint8Array | undefined {
    return this.#counts.has(tag) && !this.#buffer.hasTombstone(key)
      ? this.#reader.get(this.#files, key, false)
      : undefined;
  }

  /** Adds the sleeping keys to `keys`, which has a number for each new part. */
  countKeys(keys: number[]): void {
    for (const [key] of this.scan(allSleepers)) keys[this.heirOf(nameInSleeperKey(key))]!++;
  }

  get owesAnswers(): boolean {
    return this.#counts.has(sleeperTag.callers);
  }

  /** Where the answers go that sleeping keys have yet to give, each with the new part that gives it. `heap`: that of the old part. */
  *origins(heap: Heap): Iterable<[origin: ServiceOrigin, part: number]> {
    const editor = new SubgraphEditor(heap);
    for (const [key, value] of this.scan(allSleepers)) {
      const { name, tags, image } = decodeSleeper(nameInSleeperKey(key), value);
      if (!tags.includes(sleeperTag.callers)) continue;
      for (const origin of originsAmong(editor.read(image))) yield [origin, this.heirOf(name)];
    }
  }
}

/** The files of the new parts. Keys must ascend. */
export interface NewFiles {
  add(part: number, key: string, value: Uint8Array): void;
  /** Undefined if the part has got no entry. */
  finish(part: number): (SortedFileId & SortedFileSize) | undefined;
}

export type OpenCall = Pick<ReplyState, "call" | "node" | "what">;

/** What becomes of the open calls of sleeping keys. `part` is the key's new part. */
export interface CallRoutes {
  /** Called once for each call that a key waits for. */
  expect(call: OpenCall, part: number): void;
  /** The node from which the outcome will come. */
  nextHop(call: OpenCall, part: number): string;
  /** Called once for each answer that a key owes. Changes the origin in place, and returns whether it has. */
  redirect(origin: Origin, server: Server): boolean;
}

const allEntries: KeyRange = { from: "", below: afterAll };

/** Counts things for each new part. */
class PartCounts<T> {
  readonly #byPart = new Map<number, Map<T, number>>();

  of(part: number): Map<T, number> {
    return this.#byPart.getOrInsertComputed(part, () => new Map());
  }

  add(part: number, thing: T): void {
    const counts = this.of(part);
    counts.set(thing, (counts.get(thing) ?? 0) + 1);
  }

  total(thing: T): number {
    return [...this.#byPart.values()].reduce((sum, counts) => sum + (counts.get(thing) ?? 0), 0);
  }
}

export class EntryDivider {
  readonly #old: OldEntries;
  /** The state of the old part. */
  readonly #whole: NodeState;
  readonly #files: NewFiles;
  readonly #editor: SubgraphEditor;
  /** By table: how many parameters of their keys the positions of a global list have. 0 for the list of an owner. */
  readonly #paramCounts: ReadonlyMap<number, number>;
  readonly #tags = new PartCounts<string>();
  readonly #effectsByName = new PartCounts<string>();
  readonly #rowsByTable = new PartCounts<number>();
  /** By new part: how many rows it has got of the group that is being read. */
  readonly #groupRows = new Map<number, number>();
  readonly #shares = new Map<number, IdempotencyShare>();

  constructor(old: OldEntries, whole: NodeState, heap: Heap, files: NewFiles) {
    this.#old = old;
    this.#whole = whole;
    this.#files = files;
    this.#editor = new SubgraphEditor(heap);
    const countOf = (id: string): number => whole.kinds!.get(id.split(".", 1)[0]!)!.path.split(":").length - 1;
    const lists = [...(whole.lists ?? [])];
    this.#paramCounts = new Map(lists.map(([id, { table, isGlobal }]) => [table, isGlobal ? countOf(id) : 0]));
  }

  /** Writes the entries of all heirs. Call it once, before `list`. */
  run(routes: CallRoutes): void {
    const divideRequest = (key: string, value: Uint8Array): void => this.#divideRequest(key, value);
    const followKey = (key: string, value: Uint8Array): void =>
      this.#files.add(this.#old.heirOf(decodeTexts(value)[0]), key, value);
    // There is one rule for each kind of entry, by the first character of its key.
    const rules: Readonly<Record<string, (key: string, value: Uint8Array) => void>> = {
      a: divideRequest,
      c: (key, value) => this.#divideCall(key, value, routes),
      d: followKey,
      e: (key, value) => this.#divideEffect(key, value),
      h: (key, value) => this.#files.add(this.#old.heirOf(nameInHistoryKey(key)), key, value),
      i: divideRequest,
      k: (key, value) => this.#divideSleeper(key, value, routes),
      // Part 0 asks the new parts for their rows (lists/rows/global-rows.ts).
      o: () => {},
      p: divideRequest,
      q: followKey,
      r: (key, value) => (isRowKey(key) ? this.#divideRow(key, value) : this.#endGroup(key)),
      t: followKey,
    };
    for (const [key, value] of this.#old.scan(allEntries)) {
      const rule = rules[key[0]!];
      assert(rule !== undefined, "each kind of entry has a rule for dividing");
      rule(key, value);
    }
  }

  #divideEffect(key: string, value: Uint8Array): void {
    const [name, entry] = decodeTexts(value) as [string, string];
    const part = this.#old.heirOf(name);
    this.#effectsByName.add(part, effectInEntry(entry));
    this.#files.add(part, key, value);
  }

  #divideCall(key: string, value: Uint8Array, routes: CallRoutes): void {
    const [name, node, what] = decodeTexts(value) as [string, string, string];
    const call: OpenCall = { call: callInKey(key), node, what };
    const part = this.#old.heirOf(name);
    routes.expect(call, part);
    this.#files.add(part, key, encodeTexts([name, routes.nextHop(call, part), what]));
  }

  #divideSleeper(key: string, value: Uint8Array, routes: CallRoutes): void {
    const sleeper = decodeSleeper(nameInSleeperKey(key), value);
    const { name, tags } = sleeper;
    const part = this.#old.heirOf(name);
    for (const tag of tags) this.#tags.add(part, tag);
    const hasOpenCalls = tags.includes(sleeperTag.calls) || tags.includes(sleeperTag.callers);
    const image = hasOpenCalls ? this.#reroute(sleeper, part, routes) : undefined;
    this.#files.add(part, key, image === undefined ? value : encodeSleeper(sleeper, image));
  }

  /** Returns the new image, or undefined if the old one is still right. */
  #reroute({ name, image, entries }: Sleeper, part: number, routes: CallRoutes): Uint8Array | undefined {
    const objects = this.#editor.read(image);
    const ownEntries = new Set(entries);
    let hasChanged = false;
    for (const reply of objects) {
      if (!(reply instanceof ReplyState) || !ownEntries.has(callEntryKey(reply.call))) continue;
      const node = routes.nextHop(reply, part);
      hasChanged ||= node !== reply.node;
      Object.assign(reply, { node });
    }
    for (const origin of originsAmong(objects)) {
      if (!routes.redirect(origin, { part, what: name })) continue;
      this.#editor.reshape(origin);
      hasChanged = true;
    }
    return hasChanged ? this.#editor.write() : undefined;
  }

  /** An idempotency key goes to the part to which a repetition of its request comes. */
  #divideRequest(key: string, value: Uint8Array): void {
    if (isExpiredEntry(key, value, this.#whole.idempotency?.expiredUpTo)) return;
    const part = this.#old.heirOfHome(homeOfEntry(value));
    this.#files.add(part, key, value);
    this.#shareOf(part).add(key, value);
  }

  #shareOf(part: number): IdempotencyShare {
    return this.#shares.getOrInsertComputed(part, () => new IdempotencyShare(this.#whole));
  }

  /** Leaves out the rows of removed lists, and part 0's copies of other parts' rows. */
  #divideRow(key: string, value: Uint8Array): void {
    const table = tableInKey(key);
    const paramCount = this.#paramCounts.get(table);
    if (paramCount === undefined) return;
    const row = rowInEntry(key, value);
    const [parameter] =
      paramCount === 0 ? decodeSequence(row) : splitPosition(positionOfRow(row, groupOfRow(row)), paramCount).params;
    const part = this.#old.heirOfHome(partOfName(nameOfKey(parameter as string)!, maxParts));
    this.#files.add(part, key, value);
    this.#rowsByTable.add(part, table);
    this.#groupRows.set(part, (this.#groupRows.get(part) ?? 0) + 1);
  }

  /** The count of a group follows its last row. */
  #endGroup(countKey: string): void {
    for (const [part, count] of this.#groupRows) this.#files.add(part, countKey, encodeCount(count));
    this.#groupRows.clear();
  }

  /** Makes the state list and count the file of a new part, when it has that part's tables. */
  list({ state, now }: ActiveTurn, part: number): void {
    const { sorted, sleep } = this.#whole;
    if (sorted === undefined) return;
    const file = this.#files.finish(part);
    const files = file === undefined ? [] : [{ ...file, since: now }];
    const buffer = sorted.buffer && { buffer: { entries: new Map(), bytes: 0, changes: 0 } };
    touch(state).sorted = {
      ...sorted,
      ...buffer,
      files,
      lastFile: file?.number ?? sorted.lastFile,
      deleted: new Set(),
    };
    for (const list of state.lists?.values() ?? [])
      touch(list).rowsOnDisk = this.#rowsByTable.of(part).get(list.table) ?? 0;
    this.#shareOf(part).applyTo(state);
    if (sleep === undefined) return;
    // The next start works out again which sleeping keys an upgrade has to wake.
    const { pass: _, ...kept } = sleep;
    touch(state).sleep = { ...kept, ...divideCounts(sleep, this.#tagsWithLost(part, sleep.counts)) };
    countUntaggedEffects(state, this.#effectsByName.of(part));
  }

  /**
   * A lost key is in the old counts, but has no entry. Each heir counts a share of such keys, because a part that counts no
   * sleeping key of a kind does not look into its files, and would take a lost key for a new one.
   */
  #tagsWithLost(part: number, oldCounts: ReadonlyMap<string, number>): Map<string, number> {
    const tags = new Map(this.#tags.of(part));
    for (const [tag, count] of oldCounts) {
      const lost = count - this.#tags.total(tag);
      if (lost <= 0 || !tag.startsWith(sleeperTag.space(""))) continue;
      tags.set(tag, (tags.get(tag) ?? 0) + Math.ceil(lost / this.#old.heirCount));
    }
    return tags;
  }
}

/** A call and its deferred reply have the same origin, which comes only once. */
function originsAmong(objects: readonly object[]): Set<ServiceOrigin> {
  return new Set(objects.flatMap((object) => callingServiceOf(object) ?? []));
}
