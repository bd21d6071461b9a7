/**
 * The lane of timers: finds the timer that fires next, among those in the heap and those of sleeping keys. Each owner's timers fire by
 * their due time, and the owners take turns.
 *
 * Timers that are due are *dealt* to their owners in the order of time. A million of them may sleep on disk, so each owner gets only a
 * window of those, and the dealing skips the rest to reach the other owners. When an owner has used up its window, a *refill* reads the
 * skipped part again, for all owners that have room. So nothing is stored for fairness.
 */
import { topOfName } from "../../base/service-key.ts";
import type { TurnInput } from "../../turn/contract/turn-input.ts";
import type { SleepingTimer } from "../../turn/sorted/sleeping-timers.ts";
import type { ChooseOwner } from "../contract/kernel-observer.ts";
import type { OwnerAdmission } from "./admission.ts";
import type { OwnerLoad } from "./owner-load.ts";
import { needOfDue } from "./needs.ts";
import type { Linked } from "../../base/collections/linked-list.ts";
import { Rotation } from "../../base/collections/rotation.ts";
import { copyOfEntry, type DueEntry, isDueBefore, isUpToDate, TimerQueue } from "../../base/collections/timer-queue.ts";
import type { WorkOnDisk } from "./work-on-disk.ts";
import type { QueueContext } from "./queue-context.ts";

/** How many timers one step deals, and how many it reads for a refill. Each takes 2 to 4 µs. */
const timersPerStep = 2_000;
/** A refill reads at least this many timers before it looks for a shortcut, because a jump costs about as much. */
const minReadsPerJump = 100;
/** Dealing stops while this many owners have due timers. */
const maxOwners = 10_000;
/** An owner may have this many timers of sleeping keys in memory, whatever the others have. */
const minWindow = 2;
/** A window shrinks when it is this many times as large as its share. */
const maxOvershare = 1.5;
/** What the entry of a sleeping key's timer takes in the heap. */
const sleepingTimerBytes = 160;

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

export interface TimerPorts extends QueueContext {
  readonly ownerLoad: OwnerLoad;
  readonly admission: OwnerAdmission;
  readonly onDisk: Pick<WorkOnDisk, "isReadable">;
  /** Undefined in a kernel whose keys never sleep. */
  sleep(): SleepingTimerSource | undefined;
  /** Whether the timer has failed or has to wait, and so is in a side lane. */
  isAside(id: number): boolean;
}

interface TimerOwner extends Linked<TimerOwner> {
  readonly name: string;
  readonly due: TimerQueue<DueEntry | SleepingTimer>;
  /** How many entries of `due` are of sleeping keys. */
  asleepCount: number;
  /** The length of `due` after it was last trimmed. */
  trimmedLength: number;
  /** From here on its sleeping timers were skipped, so no later timer may fire. */
  skipped: (DueEntry & { readonly entry: string }) | undefined;
  /** The last entry that was skipped. */
  lastSkipped: string;
}

interface Refill {
  cursor: TimerCursor;
  /** The owners that still have room. */
  readonly owners: Set<TimerOwner>;
  readsUntilJump: number;
}

export class TimerLane {
  readonly #ports: TimerPorts;
  /** How many timers of sleeping keys all owners together may have in memory. */
  readonly #maxAsleep: number;
  #asleepCount = 0;
  /** The timers in the heap that have not been dealt. */
  #undealt = new TimerQueue();
  /** Reads the timers of sleeping keys that have not been dealt. All entries before `#dealtBelow` have. */
  #cursor: TimerCursor | undefined;
  #dealtBelow = "";
  #lastDealt: DueEntry = { dueAt: -Infinity, id: 0 };
  /** Each owner is ready, held or starved. */
  #owners = new Rotation<TimerOwner>();
  /** The owners that need a refill. */
  readonly #starved = new Set<TimerOwner>();
  #refill: Refill | undefined;

  constructor(ports: TimerPorts) {
    this.#ports = ports;
    this.#maxAsleep = ports.limits.awakeBytes / 4 / sleepingTimerBytes;
  }

  /** When `peek` may next find an input, in node time. */
  get dueAt(): number {
    const needsRefill = this.#starved.size > 0 && this.#ports.onDisk.isReadable;
    if (this.#owners.first !== undefined || needsRefill) return 0;
    return this.#owners.size >= maxOwners ? Infinity : this.#undealtAt;
  }

  get #undealtAt(): number {
    return Math.min(this.#undealt.dueAt, this.#nextAsleep()?.dueAt ?? Infinity);
  }

  /** The entries in memory, including outdated ones. */
  get length(): number {
    let length = this.#undealt.length;
    for (const { due } of this.#owners.all) length += due.length;
    return length;
  }

  add(timer: DueEntry): void {
    this.#undealt.add(copyOfEntry(timer));
  }

  /** The entries in memory that are due by this time, including outdated ones. */
  *dueEntries(time: number): Iterable<DueEntry> {
    yield* this.#undealt.dueBy(time);
    for (const { due } of this.#owners.all) yield* due.dueBy(time);
  }

  /** At a start: takes a queue that has all timers in the heap. */
  adopt(timers: TimerQueue): void {
    this.#undealt = timers;
  }

  /** Forgets all timers. */
  clear(): void {
    this.#undealt.clear();
    this.#owners = new Rotation();
    this.#starved.clear();
    this.#asleepCount = 0;
    this.#cursor = undefined;
    this.#dealtBelow = "";
    this.#lastDealt = { dueAt: -Infinity, id: 0 };
    this.#refill = undefined;
  }

  /** Call it when keys have left the heap, with the first timer of each. */
  fellAsleep(timers: readonly SleepingTimer[]): void {
    this.#undealt.compact(this.#ports.state().timers);
    for (const timer of timers) {
      // The cursor does not come back to the entries that it has passed.
      if (timer.entry >= this.#dealtBelow) continue;
      const owner = this.#ownerOf(timer.name);
      this.#push(owner, timer);
      // The keys of an owner that has to wait may wake and fall asleep again and again.
      if (owner.due.length > 2 * (owner.trimmedLength + minWindow)) this.#trim(owner);
    }
  }

  /** Drops outdated entries, and skips those that do not fit into the window. */
  #trim(owner: TimerOwner): void {
    const current = [...owner.due.dueBy(Infinity)].filter((timer) => this.#isCurrent(timer));
    const distinct = new Map(current.map((timer) => ["entry" in timer ? timer.entry : timer.id, timer]));
    owner.due.clear();
    this.#countAsleep(owner, -owner.asleepCount);
    this.#refill?.owners.delete(owner);
    for (const timer of [...distinct.values()].sort((a, b) => (isDueBefore(a, b) ? -1 : 1))) {
      if ("entry" in timer) this.#pushOrSkip(owner, timer);
      else this.#push(owner, timer);
    }
    owner.trimmedLength = owner.due.length;
  }

  /** The timers that were not admitted, or could not be read, are asked about again. */
  release(): void {
    this.#owners.release();
  }

  /** Call it once in each step. */
  advance(): void {
    if (this.#undealt.length > 0) this.#undealt.compact(this.#ports.state().timers);
    // Reading the first timer tells the next sweep where the entries of timers begin.
    void this.#ports.sleep()?.firstTimer;
    // One round of the event loop may have many steps, which share its time.
    if (this.#ports.isStepLong()) return;
    this.#deal(timersPerStep);
    if (this.#starved.size > 0 || this.#refill !== undefined) this.#continueRefill();
  }

  // ---- firing

  /** The next timer. It has a `need` if its key sleeps. */
  peek(): TurnInput | undefined {
    this.#deal(1);
    for (let owner = this.#owners.first; owner !== undefined; owner = this.#owners.first) {
      const timer = this.#headOf(owner);
      if (timer !== undefined && this.#mayBegin(timer)) return inputFor(timer);
      this.#owners.dequeue(owner);
      if (timer !== undefined) this.#owners.hold(owner);
      else if (owner.skipped !== undefined) this.#starved.add(owner);
      else this.#owners.delete(owner);
    }
    return undefined;
  }

  /** Drops outdated entries. Undefined if the owner has no timer that may fire before its skipped ones. */
  #headOf(owner: TimerOwner): DueEntry | SleepingTimer | undefined {
    const { due, skipped } = owner;
    for (let timer = due.first; timer !== undefined; timer = due.first) {
      if (skipped !== undefined && !isDueBefore(timer, skipped)) return undefined;
      if (this.#isCurrent(timer)) return timer;
      this.#pop(owner);
    }
    return undefined;
  }

  #isCurrent(timer: DueEntry | SleepingTimer): boolean {
    const { timers, keyed, sorted } = this.#ports.state();
    if (!("entry" in timer)) return isUpToDate(timer, timers) && !this.#ports.isAside(timer.id);
    return !keyed!.has(timer.name) && !sorted!.deleted.has(timer.entry);
  }

  #mayBegin(timer: DueEntry | SleepingTimer): boolean {
    const { ownerLoad, admission, onDisk } = this.#ports;
    if ("entry" in timer && !onDisk.isReadable) return false;
    return !ownerLoad.hasHeavyOwners || admission.admitsTimer(this.#serviceOf(timer), timer.id);
  }

  #serviceOf(timer: DueEntry | SleepingTimer): string {
    return "entry" in timer ? timer.name : (this.#ports.receiverOf({ kind: "timer", id: timer.id }) ?? "");
  }

  /**
   * Call it instead of `shift` when the timer's need is met. An owner keeps its turn while its key wakes, so that no key waits in the
   * heap for a whole rotation.
   */
  keyWoke(): void {
    this.#pop(this.#owners.first!);
  }

  /** Removes the timer that `peek` has returned. */
  shift(): void {
    const owner = this.#owners.first!;
    this.#pop(owner);
    this.#owners.enqueue(owner);
    // The first owners were dealt large windows. If they kept them, the later ones would need a refill for every other timer.
    if (owner.asleepCount > maxOvershare * this.#share + minWindow) this.#trim(owner);
  }

  passTurns(choose: ChooseOwner): void {
    this.#owners.passTurns(choose);
  }

  // ---- dealing

  /** Timers that are earlier than one which was dealt before, such as those of a key that has just woken, do not count towards `max`. */
  #deal(max: number): void {
    let count = 0;
    for (let timer = this.#nextDue(); timer !== undefined; timer = this.#nextDue()) {
      if (isDueBefore(this.#lastDealt, timer)) {
        if (count === max || this.#owners.size >= maxOwners) return;
        count++;
        this.#lastDealt = timer;
      }
      if ("entry" in timer) this.#dealAsleep(timer);
      else this.#dealAwake(this.#undealt.shift()!);
    }
  }

  /** The first timer that is due and has not been dealt. */
  #nextDue(): DueEntry | SleepingTimer | undefined {
    const awake = this.#undealt.first;
    const asleep = this.#nextAsleep();
    const timer = asleep !== undefined && (awake === undefined || isDueBefore(asleep, awake)) ? asleep : awake;
    return timer !== undefined && timer.dueAt <= this.#ports.now() ? timer : undefined;
  }

  #nextAsleep(): SleepingTimer | undefined {
    this.#cursor ??= this.#ports.sleep()?.timersFrom("");
    return this.#cursor?.peek();
  }

  #dealAwake(timer: DueEntry): void {
    if (this.#isCurrent(timer)) this.#push(this.#ownerOf(this.#serviceOf(timer)), timer);
  }

  #dealAsleep(timer: SleepingTimer): void {
    this.#cursor!.shift();
    this.#dealtBelow = `${timer.entry}\0`;
    this.#pushOrSkip(this.#ownerOf(timer.name), timer);
  }

  #pushOrSkip(owner: TimerOwner, timer: SleepingTimer): void {
    const isBehindSkipped = owner.skipped !== undefined && timer.entry >= owner.skipped.entry;
    if (!isBehindSkipped && this.#hasRoom(owner)) return this.#push(owner, timer);
    if (!isBehindSkipped) owner.skipped = timer;
    if (timer.entry > owner.lastSkipped) owner.lastSkipped = timer.entry;
  }

  #ownerOf(service: string): TimerOwner {
    const name = topOfName(service);
    const known = this.#owners.get(name);
    if (known !== undefined) return known;
    const owner: TimerOwner = {
      name,
      due: new TimerQueue(),
      asleepCount: 0,
      trimmedLength: 0,
      skipped: undefined,
      lastSkipped: "",
      previous: undefined,
      next: undefined,
    };
    this.#owners.add(owner);
    this.#owners.enqueue(owner);
    return owner;
  }

  get #share(): number {
    return this.#maxAsleep / this.#owners.size;
  }

  #hasRoom({ asleepCount }: TimerOwner): boolean {
    if (asleepCount < minWindow) return true;
    return asleepCount < this.#share && this.#asleepCount < this.#maxAsleep;
  }

  #push(owner: TimerOwner, timer: DueEntry | SleepingTimer): void {
    owner.due.add(timer);
    if ("entry" in timer) this.#countAsleep(owner, 1);
    this.#endStarving(owner);
  }

  #pop(owner: TimerOwner): void {
    if ("entry" in owner.due.shift()!) this.#countAsleep(owner, -1);
  }

  #countAsleep(owner: TimerOwner, change: number): void {
    owner.asleepCount += change;
    this.#asleepCount += change;
  }

  #endStarving(owner: TimerOwner): void {
    if (this.#starved.delete(owner)) this.#owners.enqueue(owner);
  }

  // ---- refilling

  #continueRefill(): void {
    this.#refill ??= this.#beginRefill();
    const refill = this.#refill;
    const { owners } = refill;
    for (let count = 0; count < timersPerStep && owners.size > 0; count++) {
      const timer = refill.cursor.peek();
      if (!this.#ports.onDisk.isReadable) return;
      if (timer === undefined || timer.entry >= this.#dealtBelow) {
        for (const owner of owners) this.#endSkipping(owner, owners);
        break;
      }
      refill.cursor.shift();
      const owner = this.#owners.get(topOfName(timer.name));
      if (owner !== undefined && owners.has(owner) && timer.entry >= owner.skipped!.entry)
        this.#offer(owner, timer, owners);
      refill.readsUntilJump--;
      if (refill.readsUntilJump === 0) this.#jump(refill, timer.entry);
    }
    if (owners.size === 0) this.#refill = undefined;
  }

  #beginRefill(): Refill {
    const owners = new Set<TimerOwner>();
    for (const owner of this.#owners.all)
      if (owner.skipped !== undefined && (this.#starved.has(owner) || this.#hasRoom(owner))) owners.add(owner);
    const cursor = this.#ports.sleep()!.timersFrom(this.#firstSkipped(owners));
    return { cursor, owners, readsUntilJump: Math.max(minReadsPerJump, owners.size) };
  }

  #firstSkipped(owners: Iterable<TimerOwner>): string {
    let first = this.#dealtBelow;
    for (const { skipped } of owners) if (skipped!.entry < first) first = skipped!.entry;
    return first;
  }

  /** An owner's timers are often neighbours. Without jumps from owner to owner, each refill would read the whole backlog. */
  #jump(refill: Refill, lastRead: string): void {
    const { owners } = refill;
    for (const owner of owners) if (owner.lastSkipped <= lastRead) this.#endSkipping(owner, owners);
    const from = this.#firstSkipped(owners);
    if (from > `${lastRead}\0`) refill.cursor = this.#ports.sleep()!.timersFrom(from);
    refill.readsUntilJump = Math.max(minReadsPerJump, owners.size);
  }

  /** An owner without room leaves the refill. One that is starved always has room, because all its entries may lie behind this one. */
  #offer(owner: TimerOwner, timer: SleepingTimer, refilled: Set<TimerOwner>): void {
    if (this.#starved.has(owner) || this.#hasRoom(owner)) {
      owner.skipped = { entry: `${timer.entry}\0`, dueAt: timer.dueAt, id: timer.id + 1 };
      this.#push(owner, timer);
    } else {
      owner.skipped = timer;
      refilled.delete(owner);
    }
  }

  /** The refill has passed all that this owner has skipped. */
  #endSkipping(owner: TimerOwner, refilled: Set<TimerOwner>): void {
    refilled.delete(owner);
    owner.skipped = undefined;
    this.#endStarving(owner);
  }
}

function inputFor(timer: DueEntry | SleepingTimer): TurnInput {
  const { id } = timer;
  return "entry" in timer ? { kind: "timer", id, need: needOfDue(timer) } : { kind: "timer", id };
}
