/**
 * A sequence of plain values that needs little memory however long it is: it spills into a temporary file. With `compare` it is an external
 * merge sort. Where no such file can be written, the values stay in memory.
 */
import { randomUUID } from "node:crypto";
import { closeSync, openSync, readSync, unlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { deserialize, serialize } from "node:v8";

/** A run is read in chunks of this many values. */
const chunkLength = 100;

/**
 * One spilled batch of values in the file. Its chunks follow each other from the offset `start`, with these sizes in
 * bytes.
 */
interface Run {
  readonly start: number;
  readonly sizes: readonly number[];
}

export class Spool<T> {
  count = 0;
  readonly #compare: ((a: T, b: T) => number) | undefined;
  readonly #directory: string;
  #runLength: number;
  readonly #runs: Run[] = [];
  #values: T[] = [];
  #file: number | undefined;
  #fileBytes = 0;

  /** `directory`: where the temporary file is made. */
  constructor(compare?: (a: T, b: T) => number, runLength = 20_000, directory = tmpdir()) {
    this.#directory = directory;
    this.#compare = compare;
    this.#runLength = runLength;
  }

  add(value: T): void {
    this.count++;
    this.#values.push(value);
    if (this.#values.length < this.#runLength) return;
    try {
      this.#spill();
    } catch (error) {
      if ((error as NodeJS.ErrnoException).syscall === undefined) throw error;
      this.#runLength = Infinity;
    }
  }

  #spill(): void {
    this.#file ??= openNameless(this.#directory);
    const values = this.#sortedValues();
    const chunks: Buffer[] = [];
    for (let at = 0; at < values.length; at += chunkLength) chunks.push(serialize(values.slice(at, at + chunkLength)));
    const bytes = Buffer.concat(chunks);
    writeFileSync(this.#file, bytes);
    this.#runs.push({ start: this.#fileBytes, sizes: chunks.map(({ length }) => length) });
    this.#fileBytes += bytes.length;
    this.#values = [];
  }

  #sortedValues(): T[] {
    return this.#compare === undefined ? this.#values : this.#values.sort(this.#compare);
  }

  /** Yields all values. Call it once, after the last `add`. */
  *drain(): Generator<T, void> {
    const runs = [...this.#runs.map((run) => this.#read(run)), this.#sortedValues()];
    try {
      if (this.#compare !== undefined) yield* mergeRuns(runs, this.#compare);
      else for (const run of runs) yield* run;
    } finally {
      if (this.#file !== undefined) closeSync(this.#file);
    }
  }

  *#read({ start, sizes }: Run): Generator<T, void> {
    let position = start;
    for (const size of sizes) {
      const bytes = Buffer.allocUnsafe(size);
      readSync(this.#file!, bytes, 0, size, position);
      position += size;
      yield* deserialize(bytes) as T[];
    }
  }
}

/** The file holds the data of services, so it is removed at once, and goes with the process however that ends. */
function openNameless(directory: string): number {
  const path = join(directory, `maceken-${randomUUID()}`);
  const file = openSync(path, "wx+", 0o600);
  unlinkSync(path);
  return file;
}

function* mergeRuns<T>(runs: readonly Iterable<T>[], compare: (a: T, b: T) => number): Generator<T, void> {
  if (runs.length === 1) return yield* runs[0]!;
  const half = runs.length >> 1;
  const later = mergeRuns(runs.slice(half), compare);
  let next = later.next();
  for (const value of mergeRuns(runs.slice(0, half), compare)) {
    for (; next.done !== true && compare(next.value, value) < 0; next = later.next()) yield next.value;
    yield value;
  }
  for (; next.done !== true; next = later.next()) yield next.value;
}
