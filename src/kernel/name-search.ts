/**
 * Completes a search for the names of properties that nothing uses any more (heap/objects/unused-names.ts). A snapshot has
 * marked the shapes of the heap. This adds those of the sleeping keys, in slices between steps, and then retires the rest.
 * A key that wakes or falls asleep meanwhile marks its shapes by being written. A search for a copy of the log retires nothing.
 */
import { MaceKenError } from "../base/error.ts";
import { Reader } from "../codec/reader.ts";
import { type BlankDefinitions, chunkWithBlanks, encodeBlanks } from "../heap/images/snapshot-blanks.ts";
import type { Shape } from "../heap/objects/shapes.ts";
import { allSleepers, sleeperKey } from "../turn/sorted/sleeper-format.ts";
import { coreOf, type KernelCore } from "./kernel-core.ts";
import type { KernelView } from "./kernel-view.ts";
import { requireKnownRecordFormat } from "./records/record.ts";

/** A slice ends at either limit, after about two milliseconds. */
const maxSlice = { keys: 100, bytes: 64 * 1024 } as const;

/** Blanks for a copy of the log that was made before they were asked for, and whose snapshot began at `turn` or later. */
export interface CopyBlanks {
  readonly turn: number;
  readonly definitions: BlankDefinitions;
}

export class NameSearch {
  readonly #kernel: KernelCore;
  readonly #isForCopy: boolean;
  /** The turn at which a search for a copy had marked all shapes in use. */
  #endTurn: number | undefined;
  readonly #round: number;
  /** The log of a stopped node says that its run has ended, which otherwise ends the search. */
  readonly #isStopped: boolean;
  /** The shapes that may be unused. The search ends early if sleeping keys have them all. */
  readonly #suspects: Shape[];
  #from = allSleepers.from;

  /** Forgets which shapes were used so far. A search can begin after the next whole snapshot. */
  static clearMarks(kernel: { readonly view: KernelView }): void {
    coreOf(kernel).heap.shapes.unused.clearMarks();
  }

  /** Undefined if no whole snapshot was written since the marks were cleared. */
  static begin(
    kernel: { readonly view: KernelView },
    { isForCopy = false, isStopped = false } = {},
  ): NameSearch | undefined {
    const core = coreOf(kernel);
    return core.heap.shapes.unused.isHeapMarked ? new NameSearch(core, isForCopy, isStopped) : undefined;
  }

  private constructor(kernel: KernelCore, isForCopy: boolean, isStopped: boolean) {
    const { unused } = kernel.heap.shapes;
    this.#kernel = kernel;
    this.#isForCopy = isForCopy;
    this.#isStopped = isStopped;
    this.#round = unused.round;
    this.#suspects = [...unused.find().keys()];
  }

  /** Returns false when the search has ended. If a sleeping key cannot be read, it ends without a result. */
  slice(): boolean {
    if (this.#isOutdated) return false;
    while (this.#suspects.at(-1)?.isMarked === true) this.#suspects.pop();
    try {
      if (this.#suspects.length > 0 && this.#kernel.state.sleep !== undefined && this.#markSleepers()) return true;
    } catch (error) {
      // The key may have any shape, and may come back with a repair of its file.
      if (error instanceof MaceKenError) return false;
      throw error;
    }
    const { unused } = this.#kernel.heap.shapes;
    if (this.#isForCopy) this.#endTurn = this.#kernel.executed;
    else if (this.#suspects.length === 0) unused.clearMarks();
    else unused.sweep();
    return false;
  }

  /**
   * The result of a search for a copy, if it has one. Turns have gone on marking shapes since its end, so none of the turns
   * up to this call uses a shape that gets a blank.
   */
  blanks(): CopyBlanks | undefined {
    if (this.#endTurn === undefined || this.#isOutdated) return undefined;
    return { turn: this.#endTurn, definitions: encodeBlanks(this.#kernel.heap.shapes) };
  }

  get #isOutdated(): boolean {
    return this.#kernel.heap.shapes.unused.round !== this.#round || (this.#kernel.ledger.ended && !this.#isStopped);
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

/** Yields the chunks of a snapshot (kernel-snapshot.ts) with these blanks. Errors: MK_DIRECTORY_FORMAT. */
export function* withBlanks(chunks: Iterable<Uint8Array>, blanks: BlankDefinitions): Iterable<Uint8Array> {
  let next: "beginning" | "channels" | "root" | "heap" = "beginning";
  for (const chunk of chunks) {
    if (next === "beginning") {
      requireKnownRecordFormat(new Reader(chunk).uint());
      next = "channels";
      yield chunk;
    } else if (next === "channels") {
      if (chunk[0] === 1) next = "root";
      yield chunk;
    } else {
      yield chunkWithBlanks(chunk, next === "root", blanks);
      next = "heap";
    }
  }
}
