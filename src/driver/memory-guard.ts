/**
 * Applies backpressure to keep a node from filling its heap, and from writing a log that its next start could not load
 * into the same heap. The guard has three means: it begins a snapshot, it has requests refused, and it pauses all work
 * but operators' commands and the work that frees memory (finishing-allowance.ts). heap-pressure.ts judges the running heap, and start-size.ts the next start. The guard frees
 * nothing itself.
 */
import type { MaceKenError } from "../base/error.ts";
import type { Note } from "../kernel/contract/kernel-effect.ts";
import { enoughMemory, type MemoryGauge, type MemoryVerdict } from "../kernel/contract/kernel-options.ts";
import type { KernelView } from "../kernel/kernel-view.ts";
import type { Driver } from "./driver.ts";
import { FinishingAllowance } from "./finishing-allowance.ts";
import { type EngineHeap, type HeapLimits, HeapPressure } from "./heap-pressure.ts";
import type { Scheduled, Scheduler } from "./ports.ts";
import { StartSize } from "./start-size.ts";
import { WorkHistory } from "./work-history.ts";

/** Memory may also fill without turns, so it is checked at this interval too. */
const pollMs = 200;
/**
 * In a node that refuses requests, nothing causes a garbage collection or a snapshot, which would show that there is room
 * again. So the guard repeats them after this time, and spends at most a tenth of the time on each.
 */
const repeatMs = 5_000;
const repeatFactor = 10;
/** Collections that fail to make room for a large allocation take at most a hundredth of the time. */
const roomRepeatFactor = 100;
/** Requests are refused once they have waited this long for a snapshot that cannot be written. */
const snapshotTimeoutMs = 10_000;
const waitNoteIntervalMs = 10 * 60_000;
/**
 * While the key cache fills, all copies survive, and the engine would go on allocating them in the old generation when most of them die
 * young. So pretenuring ends at this many cached keys, which saves 8 % of a write to a sleeper.
 */
const maxPretenuredKeys = 250;
/** Caches grow only while the heap, with its garbage, is below this share of the size at which requests are refused. */
const maxShareWithCaches = 0.8;
const mebibyte = 1024 * 1024;
const remedy = "start the node with a larger --max-old-space-size";

export interface MemoryGuardPorts {
  readonly engine: EngineHeap;
  readonly limits: HeapLimits;
  /** The memory for awake keys, if the operator has set it. */
  readonly budgetBytes?: number | undefined;
  readonly scheduler: Scheduler;
  readonly driver: Pick<Driver, "step" | "snapshot">;
  /** False for a node without a log, whose start loads nothing. */
  readonly isDurable: boolean;
  /** Returns the kernel. The guard is created before the kernel, and calls this only later. */
  kernel(): Pick<KernelView, "memory" | "heap" | "sleep" | "keys">;
  onNote(note: Note): void;
}

export class MemoryGuard implements MemoryGauge {
  readonly checkEveryBytes: number;
  readonly #ports: MemoryGuardPorts;
  readonly #pressure: HeapPressure;
  readonly #start: StartSize;
  readonly #work: WorkHistory;
  readonly #allowance: FinishingAllowance;
  #verdict: MemoryVerdict = enoughMemory;
  #isCritical = false;
  #lastSnapshot: object | undefined;
  #isSnapshotting = false;
  /** Whether a large collection may grow only after the next snapshot. */
  #growthNeedsSnapshot = false;
  #nextSnapshotMs = 0;
  /** Since when snapshots have failed or been put off; Infinity if the last one succeeded. */
  #noSnapshotSinceMs = Infinity;
  #nextCollectionMs = 0;
  /** How many keys had fallen asleep at the last poll. */
  #sleptCount = 0;
  #nextWaitNoteMs = 0;
  /** After a full collection has not made room for an allocation, no other is forced for one until this time. */
  #nextRoomCollectionMs = 0;
  #poll: Scheduled | undefined;

  /**
   * Create the guard before the log is loaded, because the memory in use at that time counts as the program's own
   * memory.
   */
  constructor(ports: MemoryGuardPorts) {
    const { engine, limits } = ports;
    this.#ports = ports;
    this.checkEveryBytes = limits.heapBytes / 64;
    this.#pressure = new HeapPressure(engine, limits);
    this.#allowance = new FinishingAllowance(limits, this.#pressure, () => this.#pressure.measure(this.#work));
    this.#work = new WorkHistory(2 * this.checkEveryBytes);
    this.#start = new StartSize(() => ports.kernel().memory, limits, engine.programBytes(), ports.budgetBytes);
  }

  /** Whether this start has loaded more than the budget, and the next one still would. */
  get isOverBudget(): boolean {
    return this.#start.isOverBudget;
  }

  usedBytes(): number {
    const { engine } = this.#ports;
    return engine.usedBytes() + engine.externalBytes();
  }

  loaded(transientBytes = 0): void {
    const { engine, limits, budgetBytes } = this.#ports;
    if (this.#pressure.watchUsedBytes() + transientBytes > limits.fullBytes) engine.collectAll();
    else if (budgetBytes !== undefined) engine.collectYoung();
    this.#start.loaded(engine.usedBytes(), transientBytes);
  }

  /** Call it before the driver begins, so that the first turn knows the verdict. */
  begin(): void {
    // The first turn of a start may be large, but no other turn is like it.
    this.#work.update(this.#ports.kernel());
    this.#work.forgetTurns();
    this.#pollNow();
  }

  stop(): void {
    this.#ports.scheduler.cancel(this.#poll);
  }

  #pollNow(): void {
    const { scheduler } = this.#ports;
    this.#poll = scheduler.after(pollMs, () => this.#pollNow());
    const beganMs = scheduler.nowMs();
    const { sleep, keys } = this.#ports.kernel();
    if (sleep !== undefined && keys.cachedCount > maxPretenuredKeys) this.#ports.engine.stopPretenuring();
    const sleptCount = sleep?.sweeper.sleptCount ?? 0;
    // Keys have moved from the heap to disk, and only a garbage collection shows how much that has freed.
    if (sleptCount > this.#sleptCount) this.#nextCollectionMs = 0;
    this.#sleptCount = sleptCount;
    if (this.#pressure.level === "none") this.#nextCollectionMs = beganMs + repeatMs;
    else if (beganMs >= this.#nextCollectionMs) {
      this.#pressure.measure(this.#work);
      const endedMs = scheduler.nowMs();
      this.#nextCollectionMs = endedMs + Math.max(repeatMs, (endedMs - beganMs) * repeatFactor);
    }
    this.#notifyKernel();
  }

  #notifyKernel(): void {
    const verdict = this.check();
    if (verdict !== this.#ports.kernel().memory.verdict) this.#ports.driver.step({ kind: "memory", verdict });
  }

  check(): MemoryVerdict {
    const kernel = this.#ports.kernel();
    if (kernel.memory.snapshot !== this.#lastSnapshot) this.#sawSnapshot(kernel.memory.snapshot);
    this.#work.update(kernel);
    this.#pressure.check(this.#work);
    const mayFinish = this.#allowance.allows(kernel.memory.addedBytes, this.#start.level === "critical");
    if (this.#start.isOverBudget) this.#shrinkStart(kernel.sleep?.sweeper.hasMeasuredKeys !== false);
    const waitsForSnapshot =
      this.#ports.isDurable && (this.pausesForGrowth || this.#start.mustWait(this.#work.turnBytes));
    if (this.#ports.isDurable) this.#considerSnapshot(waitsForSnapshot || this.#growthNeedsSnapshot);
    this.#decide(waitsForSnapshot, mayFinish);
    return this.#verdict;
  }

  isFree(bytes: number): boolean {
    return this.#pressure.hasRoomFor(bytes);
  }

  hasRoomFor(bytes: number): boolean {
    const { scheduler } = this.#ports;
    const pressure = this.#pressure;
    if (pressure.hasRoomFor(bytes)) return true;
    const beganMs = scheduler.nowMs();
    if (beganMs < this.#nextRoomCollectionMs) return false;
    this.makeRoom(bytes);
    if (pressure.hasRoomFor(bytes)) return true;
    const endedMs = scheduler.nowMs();
    this.#nextRoomCollectionMs = endedMs + Math.max(repeatMs, (endedMs - beganMs) * roomRepeatFactor);
    return false;
  }

  /**
   * The engine's own collections are incremental, and keep the objects that die while they run (floating garbage). If
   * these are large, the engine can end the process although the live objects fit.
   */
  makeRoom(bytes: number): void {
    const { engine } = this.#ports;
    if (this.#pressure.hasRoomFor(bytes)) return;
    engine.allowNearlyFull();
    engine.collectYoung();
    if (!this.#pressure.hasRoomFor(bytes)) engine.collectAll();
  }

  freeCacheBytes(): number {
    const { engine, limits } = this.#ports;
    return this.#pressure.level === "none"
      ? Math.max(0, maxShareWithCaches * limits.fullBytes - engine.usedBytes())
      : 0;
  }

  startHasRoomFor(bytes: number): boolean {
    if (!this.#ports.isDurable || this.#start.hasRoomFor(bytes)) return true;
    this.#growthNeedsSnapshot = true;
    return false;
  }

  /** While no snapshot can be written, only the turns that would make the collection grow are held back. */
  get pausesForGrowth(): boolean {
    return this.#growthNeedsSnapshot && this.#noSnapshotSinceMs === Infinity;
  }

  /** The note tells an operator who wants to lower the heap that the next start is small. */
  #shrinkStart(isSwept: boolean): void {
    const start = this.#start;
    if (isSwept) start.swept();
    if (start.isOverBudget) return;
    const size = `${Math.ceil(start.baseBytes / mebibyte)} MiB`;
    const message = `the idle keys beyond --awake-memory are on disk, and a start now needs about ${size} of memory`;
    this.#ports.scheduler.nextRound(() => this.#ports.onNote({ level: "info", message }));
  }

  #sawSnapshot(snapshot: object | undefined): void {
    this.#lastSnapshot = snapshot;
    this.#growthNeedsSnapshot = false;
    this.#work.nextPeriod();
    this.#noSnapshotSinceMs = Infinity;
    // The snapshot may have held the copy of a large array, or keys that have fallen asleep meanwhile.
    this.#nextCollectionMs = 0;
    if (this.#start.level === "none") return;
    // The program's own memory was measured with its garbage, which must not be the reason for a refusal.
    this.#pressure.measure(this.#work);
    this.#start.programBytes = Math.min(this.#start.programBytes, this.#pressure.liveBytes);
  }

  #considerSnapshot(isUrgent: boolean): void {
    const { driver, scheduler } = this.#ports;
    const start = this.#start;
    const mayHaveShrunk = start.level !== "none" && start.laterBytes > 0;
    if (this.#isSnapshotting || !(isUrgent || start.isSnapshotDue || mayHaveShrunk)) return;
    const beganMs = scheduler.nowMs();
    const isRepetition = this.#noSnapshotSinceMs !== Infinity || !(isUrgent || start.isSnapshotDue);
    if (isRepetition && beganMs < this.#nextSnapshotMs) return;
    this.#isSnapshotting = true;
    // The kernel may be in a step, and the driver may not have begun.
    scheduler.nextRound(() => driver.snapshot(() => this.#snapshotEnded(beganMs)));
  }

  #snapshotEnded(beganMs: number): void {
    const nowMs = this.#ports.scheduler.nowMs();
    this.#isSnapshotting = false;
    const hasSucceeded = this.#ports.kernel().memory.snapshot !== this.#lastSnapshot;
    this.#nextSnapshotMs = nowMs + Math.max(repeatMs, hasSucceeded ? repeatFactor * (nowMs - beganMs) : 0);
    if (!hasSucceeded) this.#noSnapshotSinceMs = Math.min(this.#noSnapshotSinceMs, nowMs);
    this.#notifyKernel();
  }

  #decide(waitsForSnapshot: boolean, hasAllowance: boolean): void {
    const before = this.#verdict;
    const isCritical = this.#pressure.level === "critical" || this.#start.level === "critical";
    const becameCritical = isCritical && !this.#isCritical;
    this.#isCritical = isCritical;
    const isPaused = isCritical || waitsForSnapshot;
    const shortage = this.#shortage(isCritical, waitsForSnapshot);
    const mayFinish = isCritical && hasAllowance && !waitsForSnapshot;
    if (shortage === before.shortage && isPaused === before.isPaused && mayFinish === (before.mayFinish ?? false))
      return;
    this.#verdict = mayFinish ? { shortage, isPaused, mayFinish } : { shortage, isPaused };
    const { scheduler, onNote } = this.#ports;
    const note = this.#noteOf(before, becameCritical);
    // The kernel may be in a step, and the callback may do anything.
    if (note !== undefined) scheduler.nextRound(() => onNote(note));
  }

  #shortage(isCritical: boolean, waitsForSnapshot: boolean): string | undefined {
    const cause = this.#cause(waitsForSnapshot);
    if (cause === undefined) return undefined;
    const failure = this.#sweepFailure;
    const whole = failure === undefined ? cause : `${cause}, and idle keys cannot move to disk: ${failure.message}`;
    return isCritical ? `${whole}; timers, messages and effects wait too` : whole;
  }

  /** Why the last sweep has failed. That is then the cause of a shortage, and not the size of the heap. */
  get #sweepFailure(): MaceKenError | undefined {
    const kernel = this.#ports.kernel();
    return kernel.sleep && kernel.keys.asleep.failures.last.get("sweep");
  }

  #cause(waitsForSnapshot: boolean): string | undefined {
    const { limits, scheduler } = this.#ports;
    const ofHeap = (bytes: number): string =>
      `${Math.round(bytes / mebibyte)} of ${Math.round(limits.heapBytes / mebibyte)} MiB of memory`;
    const { level, liveBytes } = this.#pressure;
    if (level !== "none") {
      const inUse = `${ofHeap(liveBytes)} are in use, by the state and by waiting work`;
      return liveBytes < 0.9 * limits.fullBytes ? `${inUse}, and a large collection needs the rest to grow` : inUse;
    }
    if (this.#start.level !== "none") return `a start would need ${ofHeap(this.#start.baseBytes)} to load the state`;
    if (waitsForSnapshot && scheduler.nowMs() - this.#noSnapshotSinceMs > snapshotTimeoutMs)
      return "a start could not load a longer log into this heap, and no snapshot can be written at the moment";
    return undefined;
  }

  #noteOf(before: MemoryVerdict, becameCritical: boolean): Note | undefined {
    const { shortage, isPaused } = this.#verdict;
    if (shortage !== undefined) {
      if (before.shortage !== undefined && !becameCritical) return undefined;
      const message = `requests are refused (503): ${shortage}`;
      const failure = this.#sweepFailure;
      if (failure === undefined) return { level: "error", code: "MK_HELD_BACK", message: `${message}; ${remedy}` };
      return { level: "error", code: "MK_HELD_BACK", message, fields: { remedy: failure.remedy } };
    }
    if (before.shortage !== undefined)
      return { level: "info", message: "there is enough memory again; requests are accepted" };
    const nowMs = this.#ports.scheduler.nowMs();
    if (!isPaused || nowMs < this.#nextWaitNoteMs) return undefined;
    this.#nextWaitNoteMs = nowMs + waitNoteIntervalMs;
    const why = "a start could not load a longer log into this heap";
    return { level: "warn", message: `turns wait for a snapshot, because ${why}; if this happens often, ${remedy}` };
  }
}
