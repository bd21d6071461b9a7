/**
 * A k-way merge of the cursors of several files, with a binary heap. It visits each key once, with the entry of the newest
 * file that has it. Tombstones are visited too.
 */
import { FileCursor, type BlockSource } from "./file-cursor.ts";
import { KeyBytes } from "./key-bytes.ts";

export class MergingCursor<Source extends BlockSource> {
  /** The newest file first. */
  readonly #cursors: readonly FileCursor<Source>[];
  readonly #direction: 1 | -1;
  /** The indexes of the cursors that are valid. */
  #heap: number[] = [];
  readonly #passed = new KeyBytes();

  /** Begins at `start`; in reverse, below it. */
  constructor(
    sources: readonly Source[],
    start: KeyBytes,
    reverse: boolean,
    cursorOf = (source: Source, _rank: number): FileCursor<Source> => new FileCursor(source),
  ) {
    this.#cursors = sources.map(cursorOf);
    this.#direction = reverse ? -1 : 1;
    for (const cursor of this.#cursors) this.#seek(cursor, start);
    this.#buildHeap();
  }

  /** The cursor that has the present entry; undefined at the end. */
  get current(): FileCursor<Source> | undefined {
    return this.#heap.length === 0 ? undefined : this.#cursors[this.#heap[0]!];
  }

  /** Moves to the next key. Returns how many entries the files had for the present one. */
  next(): number {
    const heap = this.#heap;
    let cursor = this.current;
    let count = 0;
    this.#passed.copyFrom(cursor!.key);
    do {
      cursor!.step(this.#direction);
      if (!cursor!.isValid) {
        heap[0] = heap.at(-1)!;
        heap.pop();
      }
      this.#siftDown(0);
      count++;
      cursor = this.current;
    } while (cursor !== undefined && cursor.key.compare(this.#passed) === 0);
    return count;
  }

  /** The files from the index `first` on skip their entries before `bound`; in reverse, those that are not below it. */
  skip(first: number, bound: KeyBytes): void {
    for (const cursor of this.#cursors.slice(first)) {
      const isBelow = cursor.key.compare(bound) < 0;
      if (cursor.isValid && isBelow === (this.#direction === 1)) this.#seek(cursor, bound);
    }
    this.#buildHeap();
  }

  #seek(cursor: FileCursor<Source>, bound: KeyBytes): void {
    if (this.#direction === 1) cursor.seek(bound);
    else cursor.seekBelow(bound);
  }

  #buildHeap(): void {
    this.#heap = [...this.#cursors.keys()].filter((index) => this.#cursors[index]!.isValid);
    for (let at = this.#heap.length >> 1; at >= 0; at--) this.#siftDown(at);
  }

  #siftDown(from: number): void {
    const heap = this.#heap;
    for (let at = from; 2 * at + 1 < heap.length;) {
      let child = 2 * at + 1;
      if (child + 1 < heap.length && this.#isBefore(heap[child + 1]!, heap[child]!)) child++;
      const parent = heap[at]!;
      if (this.#isBefore(parent, heap[child]!)) return;
      heap[at] = heap[child]!;
      heap[child] = parent;
      at = child;
    }
  }

  #isBefore(a: number, b: number): boolean {
    const order = this.#cursors[a]!.key.compare(this.#cursors[b]!.key);
    return order === 0 ? a < b : order < 0 === (this.#direction === 1);
  }
}
