/**
 * One scan over the live entries of a range, in several files. It jumps over the dead stretches that are known, and reports the
 * long ones that it finds (dead-stretches.ts).
 */
import type { KeyRange } from "../../base/sorted-files.ts";
import type { CachedFile } from "./cached-file.ts";
import type { FileCursor } from "./file-cursor.ts";
import { KeyBytes } from "./key-bytes.ts";
import { MergingCursor } from "./merging-cursor.ts";
import { DeadStretches, type DeadStretch, containsRange } from "./dead-stretches.ts";

/** A scan searches the known stretches each time it has passed this many deleted keys in a row. */
const checkEveryKeys = 8;
/** A stretch with fewer entries is read about as fast as it is skipped. */
const minStretchEntries = 64;

export class RangeScan {
  readonly #files: readonly CachedFile[];
  readonly #range: KeyRange;
  readonly #isReverse: boolean;
  readonly #stretches: DeadStretches;
  /** The bound at which the scan ends. */
  readonly #end: KeyBytes;
  #merged: MergingCursor<CachedFile> | undefined;
  /** The known stretches in the range that this scan has not entered. Undefined until it meets deleted keys. */
  #ahead: DeadStretch[] | undefined;
  #names: readonly string[] | undefined;
  /** The bound at which the present run of deleted keys began. */
  #runStart: string;
  #runEntries = 0;
  /** The stretches that were skipped in this run. */
  #skipped: DeadStretch[] = [];

  constructor(files: readonly CachedFile[], range: KeyRange, stretches: DeadStretches) {
    this.#files = files;
    this.#range = range;
    this.#isReverse = range.reverse === true;
    this.#stretches = stretches;
    this.#end = new KeyBytes().encode(this.#isReverse ? range.from : range.below);
    this.#runStart = this.#isReverse ? range.below : range.from;
  }

  /** Returns the next live key, with the cursor that has its value; undefined at the end. Do not call it after an error. */
  next(): { readonly key: string; readonly cursor: FileCursor<CachedFile> } | undefined {
    const isReverse = this.#isReverse;
    if (this.#merged === undefined)
      this.#merged = new MergingCursor(this.#files, new KeyBytes().encode(this.#runStart), isReverse);
    else this.#merged.next();
    const cursor = this.#passDeleted(this.#merged);
    if (cursor === undefined) {
      this.#endRun(isReverse ? this.#range.from : this.#range.below);
      return undefined;
    }
    const key = cursor.key.decode();
    // Appending NUL gives the next possible key.
    this.#endRun(isReverse ? `${key}\0` : key);
    this.#runStart = isReverse ? key : `${key}\0`;
    return { key, cursor };
  }

  #passDeleted(merged: MergingCursor<CachedFile>): FileCursor<CachedFile> | undefined {
    let reached: string | undefined;
    try {
      for (let count = 1; ; count++) {
        const cursor = merged.current;
        if (cursor === undefined || cursor.key.compare(this.#end) < 0 === this.#isReverse) return undefined;
        if (!cursor.isTombstone) return cursor;
        const isCheckDue = count % checkEveryKeys === 0;
        if (isCheckDue) reached = cursor.key.decode();
        this.#runEntries += merged.next();
        if (isCheckDue) this.#skipStretchesAt(reached!, merged);
      }
    } catch (error) {
      // If a block was not cached, the next attempt need not pass the same keys again.
      if (reached !== undefined) this.#endRun(reached);
      throw error;
    }
  }

  #skipStretchesAt(key: string, merged: MergingCursor<CachedFile>): void {
    this.#ahead ??= this.#stretches.overlapping(this.#range);
    const isEntered = ({ from, below }: DeadStretch): boolean => from <= key && key < below;
    if (!this.#ahead.some(isEntered)) return;
    const entered = this.#ahead.filter(isEntered);
    this.#ahead = this.#ahead.filter((stretch) => !isEntered(stretch));
    for (const stretch of entered) {
      const first = this.#stretches.firstSkipping(stretch, this.#fileNames());
      if (first === this.#files.length) continue;
      merged.skip(first, new KeyBytes().encode(this.#isReverse ? stretch.from : stretch.below));
      this.#skipped.push(stretch);
    }
  }

  /** Remembers the run if it was long, or if it confirms a stretch for a newer list of files. */
  #endRun(bound: string): void {
    if (this.#runEntries >= minStretchEntries || this.#skipped.length > 0) {
      const range = this.#isReverse ? { from: bound, below: this.#runStart } : { from: this.#runStart, below: bound };
      const files = this.#fileNames();
      const renews = this.#skipped.some((stretch) => stretch.files !== files && containsRange(range, stretch));
      const isKnown = this.#skipped.some((stretch) => stretch.files === files && containsRange(stretch, range));
      if (renews || (this.#runEntries >= minStretchEntries && !isKnown)) this.#stretches.add({ ...range, files });
      this.#skipped = [];
    }
    this.#runEntries = 0;
  }

  #fileNames(): readonly string[] {
    this.#names ??= this.#stretches.namesOf(this.#files);
    return this.#names;
  }
}
