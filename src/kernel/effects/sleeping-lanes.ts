/**
 * A bounded window onto the part of one queue that sleeps in the sorted files (turn/sorted/effect-entries.ts). A limited
 * number of lanes is *open*: they take part in the rotation, and read their own entries a few at a time. If there are more,
 * a cursor skips from lane to lane through the files and opens them, and each lane that has had its turn closes to make
 * room. So a million owners need no million lanes, and each still gets its turn.
 *
 * Times are ms since the start of the process. The methods that read may throw the errors of a disk.
 */
import { takeFirst } from "../../base/first-items.ts";
import { topOfName } from "../../base/service-key.ts";
import {
  laneRange,
  type QueuePlace,
  queueRange,
  type SleepingEffect,
  sleepingEffectsIn,
} from "../../turn/sorted/effect-entries.ts";
import type { OnDamage, SortedStore } from "../../turn/sorted/sorted-store.ts";
import type { EffectLane, LaneWindow } from "./effect-lane.ts";

const maxReadAhead = 64;
/** After a pass of the cursor, the next one waits this long for each hundred lanes that it has visited in vain. */
const restMsPerHundredLanes = 25;

export interface SleepingLanePorts {
  readonly store: SortedStore;
  readonly maxLanes: number;
  /** The first turn of this process. */
  process(): number;
  now(): number;
  isOwnerPaused(name: string, owner: string): boolean;
  readonly damaged: OnDamage;
}

export class SleepingLanes {
  readonly #name: string;
  readonly #ports: SleepingLanePorts;
  readonly #open = new Set<EffectLane>();
  /** Where the pass of the cursor goes on; undefined between two passes. */
  #cursor: string | undefined;
  #lanesInVain = 0;
  /** When the first lane that is not open may have a run to start. */
  #closedDueAt = Infinity;
  #noPassBefore = 0;
  /** Node time at which the oldest effect was asked for that has been passed over since the last pass began. */
  #closedOldestAt = Infinity;

  constructor(name: string, ports: SleepingLanePorts) {
    this.#name = name;
    this.#ports = ports;
  }

  /** The time from which a sleeping effect may start. */
  dueAtOf({ process, dueAt }: QueuePlace): number {
    return process === this.#ports.process() ? dueAt : 0;
  }

  lastTryOf({ process, lastTry }: QueuePlace): QueuePlace["lastTry"] {
    return process === this.#ports.process() ? lastTry : undefined;
  }

  // ---- lanes open and close

  /** Notes an entry that has come into the files. */
  add(lane: EffectLane, effect: Pick<SleepingEffect, "entry" | "at"> & QueuePlace): void {
    const dueAt = this.dueAtOf(effect);
    const window =
      lane.window ?? (this.#isFull ? undefined : this.#openLane(lane, laneRange(this.#name, lane.name).from));
    if (window === undefined) return this.#passOver(dueAt, effect.at);
    window.dueAt = Math.min(window.dueAt, dueAt);
    window.oldestAt = Math.min(window.oldestAt, effect.at);
    if (effect.entry >= window.from) return;
    const next = window.ahead.at(-1)?.entry;
    window.from = next !== undefined && next < effect.entry ? next : effect.entry;
    window.ahead = [];
  }

  get #isFull(): boolean {
    return this.#open.size >= this.#ports.maxLanes;
  }

  /** Lanes that cannot start a run may take only half of the room. */
  get isCrowded(): boolean {
    return this.#open.size > this.#ports.maxLanes / 2;
  }

  #openLane(lane: EffectLane, from: string): LaneWindow {
    lane.window = { from, ahead: [], dueAt: Infinity, oldestAt: Infinity, hasSkipped: false };
    this.#open.add(lane);
    return lane.window;
  }

  /** Leaves the lane's entries to the cursor, which looks for them at `dueAt`. */
  close(lane: EffectLane, dueAt: number): void {
    this.#passOver(dueAt, lane.window!.oldestAt);
    lane.window = undefined;
    this.#open.delete(lane);
  }

  #passOver(dueAt: number, at: number): void {
    this.#closedDueAt = Math.min(this.#closedDueAt, dueAt);
    this.#closedOldestAt = Math.min(this.#closedOldestAt, at);
  }

  /** Has the cursor look at all lanes again. With `rereads`, the open ones also return to the entries that they have skipped. */
  searchAgain(rereads: boolean): void {
    this.#closedDueAt = 0;
    this.#noPassBefore = 0;
    for (const { name, window } of rereads ? this.#open : []) {
      if (!window!.hasSkipped) continue;
      Object.assign(window!, { from: laneRange(this.#name, name).from, ahead: [], dueAt: 0, hasSkipped: false });
    }
  }

  // ---- the cursor

  /** When `seek` has work to do. Infinity also while it waits for a lane to close. */
  get dueAt(): number {
    if (this.#isFull) return Infinity;
    return this.#cursor === undefined ? Math.max(this.#closedDueAt, this.#noPassBefore) : 0;
  }

  /** Moves the cursor to the next lane and opens it. `use` makes the lane of an ID, and `review` may close it again. */
  seek(use: (id: string) => EffectLane, review: (lane: EffectLane) => void): void {
    const { store, damaged, now } = this.#ports;
    const range = queueRange(this.#name);
    const [first] = sleepingEffectsIn(store, { ...range, from: this.#cursor ?? range.from }, damaged);
    if (this.#cursor === undefined) {
      this.#closedDueAt = Infinity;
      this.#closedOldestAt = Infinity;
      this.#lanesInVain = 0;
    }
    this.#cursor = first && laneRange(this.#name, first.lane).below;
    if (first === undefined) {
      this.#noPassBefore = now() + Math.floor(this.#lanesInVain / 100) * restMsPerHundredLanes;
      return;
    }
    const lane = use(first.lane);
    const wasOpen = lane.window !== undefined;
    if (!wasOpen) Object.assign(this.#openLane(lane, first.entry), { dueAt: this.dueAtOf(first), oldestAt: first.at });
    review(lane);
    if (wasOpen || lane.window === undefined) this.#lanesInVain++;
  }

  // ---- one lane

  /** The sleeping effect that is next in the lane, if it is due and has waited longer than the runs that are awake. */
  first(lane: EffectLane): SleepingEffect | undefined {
    const { window } = lane;
    const isNext = (dueAt: number, call: number): boolean =>
      lane.oldest?.isYoungerThan(dueAt, call) ?? dueAt <= this.#ports.now();
    if (window === undefined || !isNext(window.dueAt, 0)) return undefined;
    if (window.ahead.length === 0) this.#read(lane, window);
    const first = window.ahead.at(-1);
    if (first === undefined) return undefined;
    window.dueAt = this.dueAtOf(first);
    window.oldestAt = first.at;
    return isNext(window.dueAt, first.call) ? first : undefined;
  }

  #read(lane: EffectLane, window: LaneWindow): void {
    const { store, damaged, maxLanes, isOwnerPaused } = this.#ports;
    const max = Math.min(Math.ceil((2 * maxLanes) / this.#open.size), maxReadAhead);
    const range = { ...laneRange(this.#name, lane.name), from: window.from };
    const read = takeFirst(sleepingEffectsIn(store, range, damaged), max);
    if (read.length > 0) window.from = `${read.at(-1)!.entry}\0`;
    else if (window.hasSkipped) window.dueAt = Infinity;
    else {
      window.oldestAt = Infinity;
      this.close(lane, Infinity);
    }
    for (const effect of read.reverse()) {
      const isPaused = isOwnerPaused(this.#name, topOfName(effect.name));
      if (isPaused) this.#passOver(Infinity, effect.at);
      else window.ahead.push(effect);
      window.hasSkipped ||= isPaused;
    }
  }

  /** Takes the effect that `first` has returned. */
  take(lane: EffectLane): void {
    const window = lane.window!;
    window.ahead.pop();
    window.oldestAt = window.ahead.at(-1)?.at ?? window.oldestAt;
    const now = this.#ports.now();
    if (this.#isFull && (this.#cursor !== undefined || this.#closedDueAt <= now)) this.close(lane, now);
  }

  get hasOpenLanes(): boolean {
    return this.#open.size > 0;
  }

  /** Node time at which the oldest sleeping effect was asked for, as far as the fronts of the lanes show. */
  get oldestAt(): number {
    let oldest = this.#closedOldestAt;
    for (const { window } of this.#open) oldest = Math.min(oldest, window!.oldestAt);
    return oldest;
  }
}
