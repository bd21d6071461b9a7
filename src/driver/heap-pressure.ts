/**
 * Measures memory pressure in V8's heap, with hysteresis. Only what is left after a full garbage collection counts, so
 * garbage never causes a refusal. Such a collection stops the process, so it is forced only when the heap, with its
 * garbage, has passed the next limit by some distance. memory-guard.ts acts on the result.
 */
import type { WorkHistory } from "./work-history.ts";

export interface EngineHeap {
  /** Returns the used bytes, including garbage. The call is cheap. */
  usedBytes(): number;
  /** The memory of buffers, which lie outside of the heap. */
  externalBytes(): number;
  /** Returns the bytes in use before a node is loaded, without most of the garbage. */
  programBytes(): number;
  /** Returns the free bytes inside the pages of the old generation (fragmentation). */
  freeInPagesBytes(): number;
  /**
   * The engine ends a process whose heap is more than 80 % full after several slow collections in a row, because it
   * suspects a leak. This switches that off for the whole process; a heap that is really full still ends it.
   */
  allowNearlyFull(): void;
  /**
   * The engine allocates objects in the old generation if those from the same line of code have survived so far (pretenuring). This
   * switches that off for the whole process.
   */
  stopPretenuring(): void;
  collectYoung(): void;
  collectAll(): void;
}

export interface HeapLimits {
  /** The memory for long-lived objects. */
  readonly heapBytes: number;
  /** Requests are refused above this high watermark. The rest of the heap is the margin. */
  readonly fullBytes: number;
}

/** With "full", requests are refused. With "critical", all other work waits too. */
export type Pressure = "none" | "full" | "critical";

/** Returns the heap size at which this share of the margin is used. */
export function inMargin({ heapBytes, fullBytes }: HeapLimits, share: number): number {
  return fullBytes + share * (heapBytes - fullBytes);
}

/**
 * Shares of the margin: where the critical level begins, and how far garbage may exceed a limit before a collection is
 * forced. The memory above their sum is reserved for one turn and for V8.
 */
export const criticalShare = 0.4;
export const distanceShare = 0.15;
/** A turn or a growing collection that needs up to this share fits without further room. */
const headroomShare = 0.2;
/** A collection may use the margin up to this share while it grows. */
export const growthShare = criticalShare + distanceShare + headroomShare;
/** A paused node still takes snapshots, whose queue may refer to most objects at once: 5 MiB for a full heap of 128. */
const snapshotShare = 0.15;

export class HeapPressure {
  level: Pressure = "none";
  /** The bytes in use after the last full garbage collection. */
  liveBytes = Infinity;
  readonly #engine: EngineHeap;
  readonly #limits: HeapLimits;
  readonly #marginBytes: number;

  constructor(engine: EngineHeap, limits: HeapLimits) {
    this.#engine = engine;
    this.#limits = limits;
    this.#marginBytes = limits.heapBytes - limits.fullBytes;
  }

  /** Finds out whether the level has risen. */
  check(work: WorkHistory): void {
    if (this.level === "critical") return;
    const limitBytes = this.#limitOf(this.level === "none" ? "full" : "critical", work);
    if (!this.#reaches(limitBytes + distanceShare * this.#marginBytes, work)) return;
    this.#engine.collectYoung();
    if (this.#reaches(limitBytes, work)) this.measure(work);
  }

  /** Whether this much can certainly be allocated at once. Garbage counts as used. */
  hasRoomFor(bytes: number): boolean {
    if (bytes <= headroomShare * this.#marginBytes) return true;
    return this.#engine.usedBytes() + bytes <= inMargin(this.#limits, growthShare);
  }

  /** Returns the used bytes, including garbage. Call it often while the heap grows. */
  watchUsedBytes(): number {
    const usedBytes = this.#engine.usedBytes();
    if (usedBytes > 0.7 * this.#limits.heapBytes) this.#engine.allowNearlyFull();
    return usedBytes;
  }

  /**
   * Collects all garbage, and sets the level. A level ends a little below its limit, so that it does not flap. But requests
   * wait for that only while memory is being freed: in a small heap, the program alone may need so much.
   */
  measure(work: WorkHistory): void {
    const earlierBytes = this.liveBytes;
    this.#engine.collectAll();
    this.liveBytes = this.#withGaps(this.#engine.usedBytes(), work);
    const criticalBytes = this.#limitOf("critical", work);
    const fullBytes = this.#limitOf("full", work);
    const staysCritical = this.level === "critical" && this.liveBytes >= criticalBytes - 0.1 * this.#marginBytes;
    const isShrinking = this.liveBytes < 0.99 * earlierBytes;
    const staysFull = this.level !== "none" && this.liveBytes >= 0.9 * fullBytes && isShrinking;
    if (this.liveBytes >= criticalBytes || staysCritical) this.level = "critical";
    else if (this.liveBytes >= fullBytes || staysFull) this.level = "full";
    else this.level = "none";
  }

  #reaches(limitBytes: number, work: WorkHistory): boolean {
    const usedBytes = this.watchUsedBytes();
    // Measuring the gaps takes longer, so their upper bound is tried first.
    return usedBytes * (1 + work.gapRatio) >= limitBytes && this.#withGaps(usedBytes, work) >= limitBytes;
  }

  /** Free memory in the engine's pages counts as used as far as the work makes objects that do not fit there. */
  #withGaps(usedBytes: number, { gapRatio }: WorkHistory): number {
    return usedBytes + Math.min(usedBytes * gapRatio, this.#engine.freeInPagesBytes());
  }

  #limitOf(level: "full" | "critical", { turnBytes, growthBytes }: WorkHistory): number {
    const { fullBytes } = this.#limits;
    const beyondHeadroom = (bytes: number): number => Math.max(0, bytes - headroomShare * this.#marginBytes);
    if (level === "full") return fullBytes - beyondHeadroom(growthBytes);
    // While a turn runs, its input and the objects that it builds from it exist at the same time.
    const criticalBytes = inMargin(this.#limits, criticalShare - snapshotShare) - beyondHeadroom(2 * turnBytes);
    return Math.max(fullBytes, criticalBytes) - beyondHeadroom(growthBytes);
  }
}
