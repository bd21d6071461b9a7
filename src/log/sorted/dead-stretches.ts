/**
 * Remembers ranges of keys in which a scan has found only deleted entries, so that later scans jump over them. Without this, a
 * queue whose front was consumed would get slower with each removal, until a merge drops the tombstones.
 *
 * A stretch is a fact about one list of files: together they have no live entry in the range. It also holds for a later list,
 * into which these files have passed unchanged or through merges. There a scan may skip the oldest files, as far as they
 * contain nothing but those files. It still reads the newer ones, whose entries win in any case.
 */
import type { KeyRange, SortedFileId, SortedMerge } from "../../base/sorted-files.ts";
import type { CachedFile } from "./cached-file.ts";
import type { FileCursor } from "./file-cursor.ts";
import { KeyBytes } from "./key-bytes.ts";
import { MergingCursor } from "./merging-cursor.ts";

/** Beyond these numbers the oldest are forgotten, which costs one slow scan. */
const maxStretches = 1024;
const maxMergedFiles = 2048;

export interface DeadStretch {
  readonly from: string;
  readonly below: string;
  /** The names of the files, the newest first. */
  readonly files: readonly string[];
}

function nameOf({ number, salt }: SortedFileId): string {
  return `${number}:${salt}`;
}

export class DeadStretches {
  /** The least recently used first. */
  readonly #stretches = new Set<DeadStretch>();
  /** For a source of a merge, the file into which it was merged. */
  readonly #mergedInto = new Map<string, string>();
  /** For the result of a merge, its sources. */
  readonly #sources = new Map<string, readonly string[]>();
  /** The last result of `namesOf`, which stretches share. */
  #names: readonly string[] = [];

  namesOf(files: readonly SortedFileId[]): readonly string[] {
    const names = files.map(nameOf);
    const isSame = names.length === this.#names.length && names.every((name, at) => name === this.#names[at]);
    if (!isSame) this.#names = names;
    return this.#names;
  }

  overlapping({ from, below }: KeyRange): DeadStretch[] {
    return [...this.#stretches].filter((stretch) => stretch.from < below && stretch.below > from);
  }

  /** The new stretch replaces those that lie within it. */
  add(added: DeadStretch): void {
    for (const stretch of this.#stretches) if (containsRange(added, stretch)) this.#stretches.delete(stretch);
    this.#stretches.add(added);
    dropOldest(this.#stretches, maxStretches);
  }

  merged({ files, into }: SortedMerge): void {
    const sources = files.map(nameOf);
    for (const source of sources) this.#mergedInto.set(source, nameOf(into));
    this.#sources.set(nameOf(into), sources);
    dropOldest(this.#mergedInto, maxMergedFiles);
    dropOldest(this.#sources, maxMergedFiles / 8);
  }

  /** The index in `files` from which on all files may skip the stretch. It is their number if none may. */
  firstSkipping(stretch: DeadStretch, files: readonly string[]): number {
    const first = stretch.files === files ? 0 : this.#firstCovered(stretch.files, files);
    if (first < files.length && this.#stretches.delete(stretch)) this.#stretches.add(stretch);
    return first;
  }

  #firstCovered(earlier: readonly string[], files: readonly string[]): number {
    const indexes = new Map(files.map((name, index) => [name, index]));
    // Every earlier file must still count, in the same order, because its tombstones may be what makes the stretch dead.
    let previous = 0;
    for (const name of earlier) {
      let heir: string | undefined = name;
      while (heir !== undefined && !indexes.has(heir)) heir = this.#mergedInto.get(heir);
      if (heir === undefined || indexes.get(heir)! < previous) return files.length;
      previous = indexes.get(heir)!;
    }
    const known = new Set(earlier);
    const isCovered = (name: string): boolean => known.has(name) || this.#sources.get(name)?.every(isCovered) === true;
    return files.findLastIndex((name) => !isCovered(name)) + 1;
  }
}

export function containsRange(outer: KeyRange, inner: KeyRange): boolean {
  return outer.from <= inner.from && inner.below <= outer.below;
}

function dropOldest<Key>(collection: Set<Key> | Map<Key, unknown>, maxSize: number): void {
  while (collection.size > maxSize) collection.delete(collection.keys().next().value!);
}

// One scan over the live entries of a range, in several files. It jumps over the dead stretches that are known, and reports the
// long ones that it finds (dead-stretches.ts).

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
