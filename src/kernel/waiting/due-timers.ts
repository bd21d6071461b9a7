/** The lane of timers: finds the timer that fires next, among those in the heap and those of sleeping keys. */
import type { TurnInput } from "../../turn/contract/turn-input.ts";
import type { SleepingTimer } from "../../turn/sorted/sleeping-timers.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { ChooseOwner } from "../contract/kernel-observer.ts";
import type { Backlog } from "./backlog.ts";
import { needOfDue } from "./needs.ts";
import { copyOfEntry, type DueEntry, isDueBefore, isUpToDate, TimerQueue } from "./timer-queue.ts";
import type { WorkOnDisk } from "./work-on-disk.ts";

/** Reads the timers of sleeping keys in order, from some entry on. */
export interface TimerCursor {
  /** Undefined at the end, and while the timers cannot be read. */
  peek(): SleepingTimer | undefined;
  shift(): void;
}

export interface SleepingTimerSource {
  readonly firstTimer: SleepingTimer | undefined;
  timersFrom(entry: string): TimerCursor;
}

export interface TimerPorts {
  readonly backlog: Backlog;
  readonly onDisk: Pick<WorkOnDisk, "isReadable">;
  state(): NodeState;
  now(): number;
  /** Whether this step has used up its time, so that the network is served next. */
  isStepLong(): boolean;
  /** Undefined in a kernel whose keys never sleep. */
  sleep(): SleepingTimerSource | undefined;
  /** The stored name of the service that an input is for, if that is known. */
  receiverOf(input: TurnInput): string | undefined;
  /** Whether the timer has failed or has to wait, and so is in a side lane. */
  isAside(id: number): boolean;
}

export interface DueTimers {
  /** When `peek` may next find an input, in node time. */
  readonly dueAt: number;
  /** The entries in memory, including outdated ones. */
  readonly length: number;
  add(timer: DueEntry): void;
  /** The entries in memory that are due by this time, including outdated ones. */
  dueEntries(time: number): Iterable<DueEntry>;
  /** Forgets all timers. */
  clear(): void;
  /** Call it when keys have left the heap, with the first timer of each. */
  fellAsleep(timers: readonly SleepingTimer[]): void;
  /** The timers that were not admitted, or could not be read, are asked about again. */
  release(): void;
  /** Call it once in each step. */
  advance(): void;
  /** The next timer. It has a `need` if its key sleeps. */
  peek(): TurnInput | undefined;
  /** Removes the timer that `peek` has returned. */
  shift(): void;
  /** Call it instead of `shift` when the need of that timer is met. Only a lane that keeps sleeping timers in memory has this. */
  keyWoke?(): void;
  /** Only a lane in which owners take turns has this. */
  passTurns?(choose: ChooseOwner): void;
}

/** Whether an entry stands for a timer that is set, and is in no side lane. */
export function isCurrent(ports: TimerPorts, entry: DueEntry): boolean {
  return isUpToDate(entry, ports.state().timers) && !ports.isAside(entry.id);
}

/** All timers fire by their due time. If one may not begin, the later ones wait with it. */
export class OrderedTimers implements DueTimers {
  readonly #ports: TimerPorts;
  readonly #awake = new TimerQueue();
  #isHeld = false;

  constructor(ports: TimerPorts) {
    this.#ports = ports;
  }

  get dueAt(): number {
    const dueAt = Math.min(this.#awake.dueAt, this.#ports.sleep()?.firstTimer?.dueAt ?? Infinity);
    return this.#isHeld ? Infinity : dueAt;
  }

  get length(): number {
    return this.#awake.length;
  }

  add(timer: DueEntry): void {
    this.#awake.add(copyOfEntry(timer));
  }

  dueEntries(time: number): Iterable<DueEntry> {
    return this.#awake.dueBy(time);
  }

  clear(): void {
    this.#awake.clear();
  }

  fellAsleep(): void {
    this.#awake.compact(this.#ports.state().timers);
  }

  release(): void {
    this.#isHeld = false;
  }

  advance(): void {
    if (this.#awake.length > 0) this.#awake.compact(this.#ports.state().timers);
  }

  peek(): TurnInput | undefined {
    const ports = this.#ports;
    const asleep = ports.sleep()?.firstTimer;
    while (this.#awake.dueAt <= ports.now()) {
      const next = this.#awake.first!;
      if (asleep !== undefined && isDueBefore(asleep, next)) break;
      if (isCurrent(ports, next)) return this.#admits(next.id, undefined) ? { kind: "timer", id: next.id } : undefined;
      this.#awake.shift();
    }
    if (asleep === undefined || asleep.dueAt > ports.now()) return undefined;
    if (!this.#admits(asleep.id, asleep.name)) return undefined;
    return { kind: "timer", id: asleep.id, need: needOfDue(asleep) };
  }

  /** `sleeper`: the name of the timer's key, if that sleeps. */
  #admits(id: number, sleeper: string | undefined): boolean {
    const ports = this.#ports;
    if (!ports.backlog.hasHeavyOwners) return true;
    const name = sleeper ?? ports.receiverOf({ kind: "timer", id }) ?? "";
    this.#isHeld = !ports.backlog.admits("timer", name, id);
    return !this.#isHeld;
  }

  shift(): void {
    this.#awake.shift();
  }
}
