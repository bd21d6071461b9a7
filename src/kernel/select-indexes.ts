/** Gives the indexes of selections their time between turns (lists/index/index-upkeep.ts), and stores which of them are wanted. */
import type { KeyIndexes } from "../keys/life/key-indexes.ts";
import { sliceMs } from "../lists/index/turn-indexes.ts";
import type { IndexLimits } from "../turn/contract/turn-ports.ts";
import type { KernelCore } from "./kernel-core.ts";

/** The time from the beginning of one slice to that of the next. */
const sliceIntervalMs = 10;
/** The least time between two turns that store the wanted indexes. */
const storeIntervalMs = 1_000;

export class SelectIndexes implements IndexLimits {
  readonly #kernel: KernelCore;
  #hasAdopted = false;
  #nextSliceAt = 0;
  #nextStoreAt = 0;

  constructor(kernel: KernelCore) {
    this.#kernel = kernel;
  }

  get maxBytes(): number {
    return this.#kernel.limits.selectMemoryBytes;
  }

  get segmentRows(): number {
    return this.#kernel.limits.segmentRows;
  }

  hasFreeHeap(): boolean {
    return this.#kernel.options.memory?.freeCacheBytes?.() !== 0;
  }

  /** An undone try would clear the count of crashes of an input that is suspected of them. */
  mayPause(): boolean {
    return this.#kernel.filter?.runsSuspect !== true;
  }

  waiter(): object | undefined {
    const wait = this.#kernel.queue.currentWait;
    return wait?.ofKind.kind === "index" ? wait : undefined;
  }

  get #lists(): KeyIndexes["lists"] | undefined {
    return this.#kernel.executor.keyIndexes?.lists;
  }

  /** Call it after the turns of each step. Returns when it has to be called again, in node time. */
  afterTurns(): number {
    const lists = this.#lists;
    if (lists === undefined) return Infinity;
    const { state, clock } = this.#kernel;
    const { now } = clock;
    const { indexUpkeep, indexes } = lists;
    const dueAt = (): number => Math.max(indexUpkeep.dueAt(state), this.#nextSliceAt);
    if (!this.#hasAdopted || now >= dueAt()) this.#runSlice(lists);
    if (!indexes.all.haveWantsChanged || this.#kernel.options.watch?.turnMs === undefined) return dueAt();
    if (now < this.#nextStoreAt) return Math.min(dueAt(), this.#nextStoreAt);
    this.#nextStoreAt = now + storeIntervalMs;
    indexes.all.haveWantsChanged = false;
    const run = (): void => indexUpkeep.storeWanted(state);
    this.#kernel.queue.addSystem({ kind: "system", what: "note the indexes of selections", run });
    return dueAt();
  }

  #runSlice({ indexUpkeep }: KeyIndexes["lists"]): void {
    const { state, clock, options, executor } = this.#kernel;
    const beganMs = options.watch?.turnMs;
    const isOver = (): boolean => beganMs !== undefined && options.watch!.turnMs! >= beganMs + sliceMs;
    const slice = { state, store: executor.sorted, limits: this, now: clock.now, isOver };
    // Without a clock there are no slices, so a test, or a command on a stopped node, builds nothing in advance.
    if (!this.#hasAdopted && beganMs !== undefined) indexUpkeep.adoptWanted(slice);
    this.#hasAdopted = true;
    indexUpkeep.advance(slice);
    if (beganMs !== undefined) this.#nextSliceAt = clock.now + sliceIntervalMs;
  }

  releaseHeap(): void {
    this.#lists?.indexes.all.releaseHeap(this.#kernel.clock.now);
  }

  clear(): void {
    this.#lists?.indexes.all.clear();
  }
}
