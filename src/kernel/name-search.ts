/**
 * Completes a search for the names of properties that nothing uses any more (heap/objects/unused-names.ts). A snapshot has
 * marked the shapes of the heap. This adds those of the sleeping keys, in slices between steps, and then retires the rest.
 * A key that wakes or falls asleep meanwhile marks its shapes by being written.
 */
import { MaceKenError } from "../base/error.ts";
import type { Shape } from "../heap/objects/shapes.ts";
import { allSleepers, sleeperKey } from "../turn/sorted/sleeper-format.ts";
import { coreOf, type KernelCore } from "./kernel-core.ts";
import type { KernelView } from "./kernel-view.ts";

/** A slice ends at either limit, after about two milliseconds. */
const maxSlice = { keys: 100, bytes: 64 * 1024 } as const;

export class NameSearch {
  readonly #kernel: KernelCore;
  readonly #round: number;
  /** The shapes that may be unused. The search ends early if sleeping keys have them all. */
  readonly #suspects: Shape[];
  #from = allSleepers.from;

  /** Forgets which shapes were used so far. A search can begin after the next whole snapshot. */
  static clearMarks(kernel: { readonly view: KernelView }): void {
    coreOf(kernel).heap.shapes.unused.clearMarks();
  }

  /** Undefined if no whole snapshot was written since the marks were cleared. */
  static begin(kernel: { readonly view: KernelView }): NameSearch | undefined {
    const core = coreOf(kernel);
    return core.heap.shapes.unused.isHeapMarked ? new NameSearch(core) : undefined;
  }

  private constructor(kernel: KernelCore) {
    const { unused } = kernel.heap.shapes;
    this.#kernel = kernel;
    this.#round = unused.round;
    this.#suspects = [...unused.find().keys()];
  }

  /** Returns false when the search has ended. If a sleeping key cannot be read, it ends without a result. */
  slice(): boolean {
    const { unused } = this.#kernel.heap.shapes;
    if (unused.round !== this.#round || this.#kernel.ledger.ended) return false;
    while (this.#suspects.at(-1)?.isMarked === true) this.#suspects.pop();
    if (this.#suspects.length === 0) {
      unused.clearMarks();
      return false;
    }
    try {
      if (this.#kernel.state.sleep !== undefined && this.#markSleepers()) return true;
    } catch (error) {
      // The key may have any shape, and may come back with a repair of its file.
      if (error instanceof MaceKenError) return false;
      throw error;
    }
    unused.sweep();
    return false;
  }

  /** Returns whether more keys may follow. */
  #markSleepers(): boolean {
    const { sleepers } = this.#kernel.executor;
    let keys = 0;
    let bytes = 0;
    for (const sleeper of sleepers.all({ ...allSleepers, from: this.#from })) {
      for (const shape of sleepers.shapesOf(sleeper)) shape.isMarked = true;
      keys++;
      bytes += sleeper.image.length;
      if (keys < maxSlice.keys && bytes < maxSlice.bytes) continue;
      this.#from = `${sleeperKey(sleeper.name)}\0`;
      return true;
    }
    return false;
  }
}
