/**
 * The part of the view of keys that only concerns sleepers. A listing of timers or calls takes the heap's tables as they are, but cannot
 * decode a million keys at once, so it reads sleepers in one of these orders for as long as it can afford. Counting reads no file.
 */
import { takeFirst } from "../../base/first-items.ts";
import type { KeyRange } from "../../base/sorted-files.ts";
import { countSleepers, countTags } from "../sleep/sleeper-work.ts";
import { countDueKeys, isFrameTag } from "../../turn/sorted/code-tags.ts";
import {
  queueRange,
  type SleepingEffect,
  sleepingEffectTallies,
  sleepingEffectsIn,
} from "../../turn/sorted/effect-entries.ts";
import {
  allCalls,
  allSleepers,
  decodeTexts,
  LazySleeper,
  nameInSleeperKey,
  sleeperKey,
  sleeperRange,
  sleeperTag,
  workTag,
} from "../../turn/sorted/sleeper-format.ts";
import { SleepingTimers } from "../../turn/sorted/sleeping-timers.ts";
import type { SortedFailures } from "../../turn/sorted/sorted-failures.ts";
import { SleepingKey } from "./found-keys.ts";
import type { FoundSleeper, WorkSort } from "./key-view.ts";
import type { KeySource } from "../life/key-indexes.ts";

export class SleeperScans {
  readonly #source: KeySource;

  constructor(source: KeySource) {
    this.#source = source;
  }

  /** How many timers or calls of these sorts the sleepers have. */
  countWork(sorts: readonly WorkSort[]): number {
    return countTags(this.#source.state, ...sorts.map((sort) => workTag[sort]));
  }

  /** Whether a sleeper may have work of these sorts. The counts lack the jobs that release 0.4.0 has put to sleep while they await an event. */
  mayHaveWork(sorts: readonly WorkSort[]): boolean {
    if (this.countWork(sorts) > 0) return true;
    if (!sorts.includes("unawaitedCall")) return false;
    return [...(this.#source.state.sleep?.counts ?? [])].some(([tag, count]) => count > 0 && isFrameTag(tag));
  }

  /** How many keys a whole scan finds. That includes the cached ones. */
  count(): number {
    return countSleepers(this.#source.state);
  }

  /** How many sleepers an earlier version of the app has stored. */
  countOutdated(): number {
    const { state } = this.#source;
    return countSleepers(state) - countTags(state, sleeperTag.version(state.version));
  }

  /** How many sleepers an upgrade has yet to wake, at most. */
  countDue(): number {
    return countDueKeys(this.#source.state);
  }

  /** The reads, sweeps and merges of sorted files that have failed in this process. */
  get failures(): Readonly<Pick<SortedFailures, "counts" | "last">> {
    return this.#source.sleepers.store.failures;
  }

  /**
   * The sleepers behind the one with this name, in the order of the files; all of them for the empty name. Turns may run between
   * two of them, although a merge then removes the files that were being read.
   */
  after(name: string): Generator<FoundSleeper, void> {
    return this.#inRange(allSleepers, name);
  }

  /** Like `after`, for the sleepers of one space (sorted/sleeper-format.ts) whose names begin with `prefix`. It reads no others. */
  withPrefix(space: string, prefix: string): Iterable<FoundSleeper> {
    if (countTags(this.#source.state, sleeperTag.space(space)) === 0) return [];
    return this.#inRange(sleeperRange(space, prefix), "");
  }

  *#inRange(whole: KeyRange, after: string): Generator<FoundSleeper, void> {
    const { store } = this.#source.sleepers;
    const scan = (from: string) =>
      Iterator.from(store.scan({ ...whole, from })).map(([entry, bytes]) => ({ entry, bytes }));
    for (const { entry, bytes } of this.#acrossMerges(after === "" ? whole.from : `${sleeperKey(after)}\0`, scan))
      yield new SleepingKey(this.#source, new LazySleeper(nameInSleeperKey(entry), bytes));
  }

  /** The sleepers in the order of their first timers, for as long as `isWanted` accepts the time at which that timer is due. */
  *byFirstTimer(isWanted: (dueAt: number) => boolean): Generator<FoundSleeper, void> {
    const { state, sleepers } = this.#source;
    if (state.sleep === undefined) return;
    for (const { name, dueAt } of SleepingTimers.all(sleepers.store, state)) {
      if (!isWanted(dueAt)) return;
      yield* this.#named(name);
    }
  }

  /** The first timer of each sleeper, if it is due at `now`. It decodes no key. Turns may run between two timers. */
  *dueTimers(now: number): Generator<{ readonly name: string; readonly dueAt: number }, void> {
    const { state, sleepers } = this.#source;
    const scan = (from: string) => SleepingTimers.all(sleepers.store, state, from);
    for (const timer of this.#acrossMerges(state.sleep?.timersFrom ?? "", scan)) {
      if (timer.dueAt > now) return;
      yield timer;
    }
  }

  /** The effects that wait in their queues while their keys sleep. It decodes no key. Turns may run between two effects. */
  *queuedEffects(): Generator<Pick<SleepingEffect, "effect" | "name" | "at" | "lastTry">, void> {
    const { state, sleepers } = this.#source;
    for (const effect of new Set(sleepingEffectTallies(state).map(({ name }) => name))) {
      const range = queueRange(effect);
      yield* this.#acrossMerges(range.from, (from) => sleepingEffectsIn(sleepers.store, { ...range, from }));
    }
  }

  /** Continues a scan behind its last entry whenever the files have changed. */
  *#acrossMerges<T extends { readonly entry: string }>(
    first: string,
    scan: (from: string) => Iterable<T>,
  ): Generator<T, void> {
    const { state } = this.#source;
    let from = first;
    let files: unknown;
    while (state.sleep !== undefined && files !== state.sorted!.files) {
      files = state.sorted!.files;
      for (const found of scan(from)) {
        from = `${found.entry}\0`;
        yield found;
        if (files !== state.sorted!.files) break;
      }
    }
  }

  /** The sleepers that wait for the outcomes of the oldest `maxCalls` calls. */
  *byOldestCall(maxCalls: number): Generator<FoundSleeper, void> {
    const { state, sleepers } = this.#source;
    if (state.sleep === undefined) return;
    const names = takeFirst(sleepers.store.scan(allCalls), maxCalls).map(([, bytes]) => decodeTexts(bytes)[0]!);
    for (const name of new Set(names)) yield* this.#named(name);
  }

  /** How many answers of this node the sleepers wait for. It reads an entry for each of their calls. */
  countCallsTo(peer: string): number {
    let count = 0;
    for (const { node } of this.#source.sleepers.calls()) if (node === peer) count++;
    return count;
  }

  #named(name: string): FoundSleeper[] {
    const sleeper = this.#source.sleepers.find(name);
    return sleeper === undefined ? [] : [new SleepingKey(this.#source, sleeper)];
  }
}
