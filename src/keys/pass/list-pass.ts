/**
 * The pass over the keys of a kind that rebuilds and compares all its lists together. Each step is one batch (key-batch.ts), in the order
 * of the keys' names. Every list has its own stored cursor, and all cursors that a batch reaches move with it. An *owner* (the key above
 * the listed keys, such as an organisation above its tickets) goes first if somebody waits for its list.
 */
import { upkeepService } from "../../base/service-key.ts";
import { lastDamagedKeys, unlessDamage } from "../../base/sorted-files.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { type DeclaredList, type KindDefinition, prefixBelow } from "../../service/kinds.ts";
import { endComparison, type ListPasses } from "../../lists/rebuild/list-passes.ts";
import { sampleDueKeys } from "../../lists/rebuild/list-samples.ts";
import { listTopic, sampleTopic } from "../../lists/rows/batches.ts";
import { isSearching, searchBatch, searchFrom } from "../../lists/rows/duplicates.ts";
import { generationOf, orderOf, takeMovedGroups } from "../../lists/rows/generations.ts";
import { isReplicated, sendRequests, sendToFirstPart } from "../../lists/rows/global-rows.ts";
import { doneUpTo, staysOpen, storedList, type StoredLists } from "../../lists/rows/stored-lists.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { waitFor } from "../../turn/running/needs.ts";
import { nameInSleeperKey } from "../../turn/sorted/sleeper-format.ts";
import type { OnDamage } from "../../turn/sorted/sorted-store.ts";
import type { PassCursor, Sleeper } from "../../turn/state/key-tables.ts";
import { topics } from "../../turn/state/live-reads.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { afterAll } from "../../turn/state/sorted-texts.ts";
import { KeyBatch, type PassIndexes } from "./key-batch.ts";
import { notePace } from "./pass-progress.ts";

interface ListCursor {
  readonly list: DeclaredList;
  readonly cursor: PassCursor;
  readonly isRebuild: boolean;
  /** Whether a turn may have to wait for it. */
  readonly isAwaited: boolean;
}

export class ListPass {
  readonly #indexes: PassIndexes;
  readonly #lists: StoredLists;
  readonly #passes: ListPasses;
  /** The names of the sampled keys that have yet to be upgraded. */
  readonly #samples = new Map<KindDefinition, string[]>();
  /** What the running turn changes in this object when it commits. */
  #onCommit: (() => void) | undefined;
  /** False at first, because an undone turn would clear the count of crashes of a list's function (kernel/start/poison-inputs.ts). */
  #owesPause = false;
  /** Wanted groups and owners get every other step, so that neither can starve the other. */
  #prefersGroup = false;

  constructor(indexes: PassIndexes) {
    this.#indexes = indexes;
    this.#lists = indexes.lists.stored;
    this.#passes = indexes.lists.passes;
  }

  /** Whether there is work for `step`. Only comparisons for which nobody waits are left to `stepSlowly`. */
  isUrgent({ lists }: NodeState): boolean {
    for (const list of lists?.values() ?? []) {
      if (list.rebuild !== undefined || list.comparison?.awaitsSample === true) return true;
      if (list.partsToAsk !== undefined || isSearching(list)) return true;
    }
    return this.hasWaitingTurns;
  }

  /** Whether a turn has had to wait for keys that the pass has yet to reach. */
  get hasWaitingTurns(): boolean {
    return this.#passes.wantedOwners.size > 0;
  }

  /** Whether turns wait for the next steps: for their owner's keys, or for the upgrade of a sample. */
  isAwaited({ lists }: NodeState): boolean {
    return this.hasWaitingTurns || [...(lists?.values() ?? [])].some(({ comparison }) => comparison?.awaitsSample);
  }

  /** Whether a list of the kind is being rebuilt or compared. */
  covers(state: NodeState, kind: KindDefinition): boolean {
    return cursorsOf(state, kind).length > 0;
  }

  /** Does one turn's share of the urgent work. */
  step(turn: ActiveTurn): void {
    const { state } = turn;
    const lists = [...this.#lists.kinds.lists.values()];
    for (const [id, stored] of state.lists ?? []) if (stored.partsToAsk !== undefined) sendRequests(turn, id, stored);
    turn.liveReads.publish(topics.lists);
    const sampled = lists.find(({ id }) => storedList(state, id).comparison?.awaitsSample === true);
    if (sampled !== undefined) return this.#stepOfSample(turn, sampled.kind);
    this.#prefersGroup = !this.#prefersGroup;
    const group = this.#prefersGroup ? this.#passes.wantedGroups.first() : undefined;
    if (group !== undefined) return void this.#stepOfNames(turn, group.list.kind, group.names);
    const [wanted] = this.#passes.wantedOwners;
    if (wanted !== undefined) return this.#stepOfOwner(turn, ...wanted);
    const rebuilt = lists.find(({ id }) => storedList(state, id).rebuild !== undefined);
    if (rebuilt !== undefined) return void this.#scan(turn, rebuilt.kind, "", ({ isRebuild }) => isRebuild);
    const searched = lists.find(({ id }) => isSearching(storedList(state, id)));
    if (searched === undefined) return;
    const stored = storedList(state, searched.id);
    searchBatch(turn, searched, stored, this.#lists.indexOf(stored.rows), this.#lists.sleepers.store);
  }

  /** Compares the next keys after a pause. With `yields`, the pause goes on. */
  stepSlowly(turn: ActiveTurn, yields: boolean): void {
    const kind = [...this.#lists.kinds.all.values()].find((each) => this.covers(turn.state, each));
    if (kind === undefined) return;
    const pauses = this.#owesPause || yields;
    this.#owesPause = !pauses;
    if (pauses) throw waitFor(turn, { kind: "pause" }, "a comparison pauses between its batches");
    this.stepInOrder(turn, kind);
  }

  stepInOrder(turn: ActiveTurn, kind: KindDefinition): void {
    this.#scan(turn, kind, "", () => true);
  }

  endTurn(isUndone: boolean): void {
    if (!isUndone) this.#onCommit?.();
    this.#onCommit = undefined;
  }

  // ---- keys that go first

  #stepOfSample(turn: ActiveTurn, kind: KindDefinition): void {
    const names = this.#samples.getOrInsertComputed(kind, () => sampleDueKeys(turn.state, this.#lists, kind));
    if (!this.#stepOfNames(turn, kind, names)) return;
    for (const { id } of kind.lists) {
      const { comparison } = storedList(turn.state, id);
      if (comparison?.awaitsSample !== true) continue;
      delete touch(comparison).awaitsSample;
      turn.outputs.signal("list", sampleTopic(id));
    }
  }

  /** Takes the first of these keys out of the array, without moving a cursor. Returns whether none is left. */
  #stepOfNames(turn: ActiveTurn, kind: KindDefinition, names: string[]): boolean {
    const batch = this.#beginBatch(turn, "rebuild", kind.lists[0]!);
    const { last, isComplete } = runBatch(batch, this.#find(turn.state, names));
    const doneCount = isComplete ? names.length : names.indexOf(last ?? "") + 1;
    this.#onCommit = () => void names.splice(0, doneCount);
    return isComplete;
  }

  /** Leaves out the keys that are gone, and the damaged ones, which the scan reports when it comes to them. */
  *#find({ keyed }: NodeState, names: readonly string[]): Iterable<string | Sleeper> {
    for (const name of names) {
      const key = keyed!.has(name) ? name : unlessDamage(() => this.#lists.sleepers.find(name));
      if (key !== undefined) yield key;
    }
  }

  #stepOfOwner(turn: ActiveTurn, kind: KindDefinition, prefixes: Set<string>): void {
    const { wantedOwners } = this.#passes;
    const [prefix = ""] = prefixes;
    const { isComplete, doneCount } = this.#scan(turn, kind, prefix, ({ isAwaited }) => isAwaited);
    // The owner's first keys get turns of their own now. Its next batch must follow while the node remembers which of them have failed.
    if (!isComplete && doneCount === 0) return;
    if (isComplete) for (const { id } of kind.lists) turn.outputs.signal("list", listTopic(id, prefix));
    // An owner that is not done goes to the end, and so does its kind, so that a large one does not hold up the small ones.
    prefixes.delete(prefix);
    if (!isComplete) prefixes.add(prefix);
    wantedOwners.delete(kind);
    if (prefixes.size > 0) wantedOwners.set(kind, prefixes);
  }

  // ---- scanning

  /** Runs the next batch of the keys with this prefix, from the hindmost cursor that `leads`. */
  #scan(turn: ActiveTurn, kind: KindDefinition, prefix: string, leads: (cursor: ListCursor) => boolean): BatchResult {
    const { state } = turn;
    // A global list gets its rows with those of an owner that goes first, but keeps no cursor for that owner.
    const cursors = cursorsOf(state, kind).filter(({ list }) => prefix === "" || !list.isGlobal);
    const leaders = cursors.filter(leads);
    if (leaders.length === 0) return { last: undefined, doneCount: 0, isComplete: true };
    const after = hindmost(leaders, prefix);
    const moving = cursors.filter(({ cursor }) => doneUpTo(cursor, prefix) >= after);
    const batch = this.#beginBatch(turn, leaders[0]!.isRebuild ? "rebuild" : "compare", leaders[0]!.list);
    const damaged: OnDamage = (error, from) => {
      const first = nameInSleeperKey(from);
      const lastKey = lastDamagedKeys.get(error) ?? "";
      const isInScan = lastKey >= from && lastKey.startsWith(from.slice(0, from.length - first.length) + prefix);
      const last = isInScan ? nameInSleeperKey(lastKey) : prefix + afterAll;
      for (const { list } of moving) batch.leftOut.addDamage(list, error, first, last);
    };
    const keys = this.#undoneKeys(kind, prefix, after, moving, damaged);
    const { last = after, doneCount, isComplete } = runBatch(batch, keys);
    for (const each of moving) {
      const { list, cursor, isRebuild } = each;
      const stored = storedList(state, list.id);
      if (isRebuild && cursor.after === "" && isReplicated(state, stored))
        sendToFirstPart(turn, ["begin", list.id, state.part!.index, stored.source, staysOpen(list, stored)]);
      if (isComplete && prefix === "") finish(turn, each);
      else advance(turn, cursor, prefix, isComplete ? afterAll : last, doneCount);
    }
    return { last, doneCount, isComplete };
  }

  /** The keys behind `after`, without those that all the cursors have passed because their owner went first. */
  *#undoneKeys(
    kind: KindDefinition,
    prefix: string,
    after: string,
    cursors: readonly ListCursor[],
    damaged: OnDamage,
  ): Iterable<string | Sleeper> {
    const { names, kinds } = this.#lists;
    const maySkip = prefix === "" && cursors.every(({ list, cursor }) => !list.isGlobal && cursor.ahead.size > 0);
    let from: string | undefined = after;
    while (from !== undefined) {
      const keys = names.withSleepers(kind, prefix, from, damaged);
      from = undefined;
      for (const key of keys) {
        // The first key of a skipped owner stays in, so that it counts towards the size of the batch.
        yield key;
        if (!maySkip) continue;
        const owner = prefixBelow(kind, kinds.keyOf(nameOf(key))!.params[0]!);
        const done = hindmost(cursors, owner);
        if (done <= nameOf(key)) continue;
        from = done === afterAll ? owner + afterAll : done;
        break;
      }
    }
  }

  #beginBatch(turn: ActiveTurn, action: string, { id }: DeclaredList): KeyBatch {
    const batch = new KeyBatch(turn, this.#indexes);
    turn.ports.watch?.begins(upkeepService, `${action} ${id}`);
    return batch;
  }
}

interface BatchResult {
  /** The keys up to this one have their rows. */
  readonly last: string | undefined;
  readonly doneCount: number;
  readonly isComplete: boolean;
}

/** The next batch begins with the first key that has to wake. Behind that key, this batch only looks for others that have to. */
function runBatch(batch: KeyBatch, keys: Iterable<string | Sleeper>): BatchResult {
  let last: string | undefined;
  let doneCount = 0;
  let isComplete = true;
  let skippedCount = 0;
  for (const key of keys) {
    if (batch.delegates(key)) isComplete = false;
    else if (isComplete) isComplete = batch.add(key);
    else {
      batch.skip(key);
      skippedCount++;
    }
    if (isComplete) {
      last = nameOf(key);
      doneCount++;
    }
    if (batch.isFull || skippedCount === maxSkippedKeys) {
      isComplete = false;
      break;
    }
  }
  batch.finish();
  return { last, doneCount, isComplete };
}

/** The next batch reads the skipped keys again, and takes about this many. */
const maxSkippedKeys = 100;

function nameOf(key: string | Sleeper): string {
  return typeof key === "string" ? key : key.name;
}

function cursorsOf(state: NodeState, { lists }: KindDefinition): ListCursor[] {
  const cursors: ListCursor[] = [];
  for (const list of lists) {
    const { rebuild, comparison } = storedList(state, list.id);
    if (rebuild !== undefined) cursors.push({ list, cursor: rebuild, isRebuild: true, isAwaited: true });
    if (comparison !== undefined)
      cursors.push({ list, cursor: comparison, isRebuild: false, isAwaited: comparison.holds !== undefined });
  }
  return cursors;
}

function hindmost(cursors: readonly ListCursor[], prefix: string): string {
  return cursors.map(({ cursor }) => doneUpTo(cursor, prefix)).reduce((a, b) => (a < b ? a : b));
}

function advance({ now }: ActiveTurn, cursor: PassCursor, prefix: string, last: string, keyCount: number): void {
  if (last <= doneUpTo(cursor, prefix)) return;
  if (prefix === "") touch(cursor).after = last;
  else cursor.ahead.set(prefix, last);
  const doneCount = (cursor.doneCount ?? 0) + keyCount;
  touch(cursor).doneCount = doneCount;
  notePace(cursor, doneCount, now);
}

function finish(turn: ActiveTurn, { list, isRebuild }: ListCursor): void {
  const { state } = turn;
  const stored = storedList(state, list.id);
  turn.outputs.signal("list", listTopic(list.id));
  if (!isRebuild) return endComparison(turn, list);
  const rebuild = stored.rebuild!;
  delete touch(stored).rebuild;
  if (rebuild.outdated === "order")
    touch(stored).lastSort = { order: orderOf(rebuild)!, generation: generationOf(rebuild)! };
  if (list.definition.isUnique) searchFrom(stored, "");
  if (!isReplicated(state, stored)) return;
  const hasMoved = rebuild.hasMoved === true;
  sendToFirstPart(turn, ["end", list.id, state.part!.index, hasMoved, stored.source, takeMovedGroups(stored)]);
}
