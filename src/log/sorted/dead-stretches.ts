/**
 * Remembers ranges of keys in which a scan has found only deleted entries, so that later scans jump over them. Without this, a
 * queue whose front was consumed would get slower with each removal, until a merge drops the tombstones.
 *
 * A stretch is a fact about one list of files: together they have no live entry in the range. It also holds for a later list,
 * into which these files have passed unchanged or through merges. There a scan may skip the oldest files, as far as they
 * contain nothing but those files. It still reads the newer ones, whose entries win in any case.
 */
import type { KeyRange, SortedFileId, SortedMerge } from "../../base/sorted-files.ts";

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
