/** Finds the entries of histories that have to go, in batches: those of erased keys, expired ones, and excess turns. */
import { takeFirst } from "../../base/first-items.ts";
import { escapeText, pathSeparator } from "../../base/service-key.ts";
import { isDamage, type KeyRange } from "../../base/sorted-files.ts";
import { historiesIn, historyRange, nameInHistoryKey, turnInHistoryKey } from "../../turn/sorted/history-entries.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { waitForDisk } from "../../turn/running/needs.ts";
import { workTag } from "../../turn/sorted/sleeper-format.ts";
import type { OnDamage, SortedStore } from "../../turn/sorted/sorted-store.ts";
import { promiseOfEvent } from "../../turn/state/waiting-calls.ts";
import type { KeyIndexes, KeySource } from "./key-indexes.ts";

const keptTurns = { first: 100, last: 10_000 } as const;
const entriesPerBatch = 1_000;
/** Finding the excess of a history reads all turns that stay, so such a batch deletes more than others. */
const excessPerBatch = 5_000;
const workTags: ReadonlySet<string> = new Set(Object.values(workTag));

/** Deletes a batch of the histories of an erased key and of the keys below it. Returns whether nothing is left. */
export function eraseHistories(turn: ActiveTurn, indexes: KeyIndexes, root: string, damaged: OnDamage): boolean {
  const { state, ports } = turn;
  const { store } = indexes.sleepers;
  const key = state.keyHistories && indexes.kinds.keyOf(root);
  if (key === undefined) return true;
  const ranges = [historyRange(root)];
  if (key.kind.owner === undefined) {
    // The stored spaces include those of kinds that the app no longer has.
    const prefix = [key.kind.storedAs, escapeText(key.params[0]!), ""].join(pathSeparator);
    for (const space of state.keyHistories!.keys()) ranges.push(historiesIn(space, prefix));
  }
  let room = ports.maxErasedTurns ?? Infinity;
  for (const range of ranges) {
    const found = store.readInTurn(turn, range, room, damaged);
    if (found.length === room && ports.needsSweep?.() === true && turn.isRepeatable)
      throw waitForDisk(turn, { kind: "sweep" });
    for (const [entry] of found) store.delete(entry);
    room -= found.length;
    if (room === 0) return false;
  }
  return true;
}

export interface TrimBatch {
  /** The keys of the entries to delete. */
  readonly deleted: string[];
  /** The key of a gap mark to write. */
  gapMark?: string;
  /** Where the next batch begins; undefined at the end of the range. */
  next: string | undefined;
}

/**
 * Between turns: looks at the first histories of a range. A history has expired if its last turn was before
 * `expiredBefore`, and its key has no waiting work. Errors: those of the disk.
 */
export function planTrimming(node: KeySource, range: KeyRange, expiredBefore: number, damaged: OnDamage): TrimBatch {
  const { store } = node.sleepers;
  const entries = firstEntryKeys(store, range, entriesPerBatch, damaged);
  const histories = Map.groupBy(entries, (entry) => nameInHistoryKey(entry));
  const unfinished = entries.length === entriesPerBatch ? nameInHistoryKey(entries.at(-1)!) : undefined;
  const batch: TrimBatch = { deleted: [], next: unfinished && historyRange(unfinished).below };
  for (const [name, first] of histories) {
    const own = historyRange(name);
    if (name === unfinished && histories.size > 1) return { ...batch, next: own.from };
    try {
      const last = name === unfinished ? firstEntryKeys(store, { ...own, reverse: true }, 1)[0]! : first.at(-1)!;
      const isExpired = turnInHistoryKey(last).at < expiredBefore && !hasWaitingWork(node, name);
      if (name === unfinished) return isExpired ? { deleted: first, next: own.from } : planExcess(store, own, first);
      if (isExpired) batch.deleted.push(...first);
    } catch (error) {
      if (!isDamage(error)) throw error;
      damaged(error, own.from);
    }
  }
  return batch;
}

export function applyTrimming(store: SortedStore, { deleted, gapMark }: TrimBatch): void {
  for (const key of deleted) store.delete(key);
  if (gapMark !== undefined) store.put(gapMark, "");
}

/** `first` has the keys of the first entries of the history. */
function planExcess(store: SortedStore, { from, below }: KeyRange, first: readonly string[]): TrimBatch {
  const hasGap = first[0] === from;
  const behindFirst = { from: first[keptTurns.first + Number(hasGap)]!, below, reverse: true };
  const deleted = firstEntryKeys(store, behindFirst, keptTurns.last + excessPerBatch).slice(keptTurns.last);
  const next = deleted.length === excessPerBatch ? from : below;
  return hasGap || deleted.length === 0 ? { deleted, next } : { deleted, gapMark: from, next };
}

function firstEntryKeys(store: SortedStore, range: KeyRange, limit: number, damaged?: OnDamage): string[] {
  return takeFirst(store.scan({ ...range, borrowsValues: true }, damaged), limit).map(([key]) => key);
}

function hasWaitingWork({ state, keyIndexes, sleepers }: KeySource, name: string): boolean {
  if (keyIndexes === undefined) return false;
  const { work } = keyIndexes;
  if (work.hasLeftovers(name) || work.timers.has(name) || work.suspended.has(name)) return true;
  const service = state.keyed!.get(name);
  if (service === undefined) return sleepers.find(name)?.tags.some((tag) => workTags.has(tag)) === true;
  // No table lists a call that was started with `void` and awaits an event.
  return [...work.objectsOf(name, service)].some((object) => promiseOfEvent(object)?.waiters != null);
}
