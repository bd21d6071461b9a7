/**
 * Collects the refused rows of an import on disk, in the order of their answers, so that they survive a kill. At the end they are put
 * back into the order of the file, and written in its format. That file gets no column for the reason, which would be sent with each row.
 */
import {
  appendFileSync,
  createReadStream,
  existsSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, extname, join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { retryWhileHeld } from "../../system/files.ts";
import type { ImportProgress } from "./progress-file.ts";
import type { ImportSource } from "./row-source.ts";

export interface RefusedRow {
  readonly row: number;
  readonly line: number;
  readonly json: string;
  readonly reason: string;
}

/** All refusals of rows before `done` are earlier in the list. */
type Entry = RefusedRow & { readonly done: number };

const batchLength = 64 * 1024;

export class RefusedRows {
  readonly #progress: ImportProgress;
  readonly #path: string;
  #unwritten = "";

  constructor(progress: ImportProgress) {
    this.#progress = progress;
    this.#path = `${progress.path}.refusals`;
  }

  /** Drops the entries that the progress file does not count. Returns false if entries are missing. */
  recover(): boolean {
    const { counts } = this.#progress;
    const isComplete = (statSync(this.#path, { throwIfNoEntry: false })?.size ?? 0) >= counts.refusedBytes;
    if (!isComplete) counts.refusedBytes = 0;
    if (counts.refusedBytes === 0) rmSync(this.#path, { force: true });
    else truncateSync(this.#path, counts.refusedBytes);
    return isComplete;
  }

  add(refused: RefusedRow): void {
    const entry: Entry = { ...refused, done: this.#progress.done };
    this.#unwritten += `${JSON.stringify(entry)}\n`;
    this.#progress.counts.refused++;
    this.#progress.settle(refused.row);
  }

  /** Call this before the progress is written, so that it never counts a refusal that is lost. */
  flush(): void {
    if (this.#unwritten === "") return;
    retryWhileHeld(() => appendFileSync(this.#path, this.#unwritten, { flush: true }));
    this.#progress.counts.refusedBytes += Buffer.byteLength(this.#unwritten);
    this.#unwritten = "";
  }

  /** In the order of the file. Only the rows of about one window of the sender are in memory. */
  async *inOrder(): AsyncGenerator<RefusedRow, void> {
    if (!existsSync(this.#path)) return;
    const byRow = (a: Entry, b: Entry): number => a.row - b.row;
    let held: Entry[] = [];
    let maxHeld = 0;
    for await (const text of createInterface({ input: createReadStream(this.#path) })) {
      const entry = JSON.parse(text) as Entry;
      held.push(entry);
      if (held.length <= maxHeld) continue;
      held.sort(byRow);
      yield* held.filter(({ row }) => row < entry.done);
      held = held.filter(({ row }) => row >= entry.done);
      maxHeld = 2 * held.length;
    }
    yield* held.sort(byRow);
  }

  /** Writes the file of refused rows, unless that has been done. `report` gets each of them. */
  async publish(source: ImportSource, report: (refused: RefusedRow) => Promise<void>): Promise<void> {
    const { refusedFile } = this.#progress.facts;
    if (refusedFile === undefined || !existsSync(this.#path)) return;
    const path = join(dirname(this.#progress.path), refusedFile);
    writeFileSync(`${path}.tmp`, source.head);
    let text = "";
    for await (const refused of this.inOrder()) {
      await report(refused);
      text += source.format(refused.json);
      if (text.length < batchLength) continue;
      appendFileSync(`${path}.tmp`, text);
      text = "";
    }
    appendFileSync(`${path}.tmp`, text, { flush: true });
    retryWhileHeld(() => renameSync(`${path}.tmp`, path));
    rmSync(this.#path);
  }
}

/**
 * A name for the file of refused rows, beside the progress file. It replaces no file, which somebody may be correcting, and takes no
 * name that an earlier import has a progress file for.
 */
export function unusedRefusedName(sourcePath: string, extension: string, progressPath: string): string {
  const stem = basename(sourcePath, extname(sourcePath)).replace(/\.refused(?:-\d+)?$/, "");
  const taken = readdirSync(dirname(resolve(progressPath)));
  for (let number = 1; ; number++) {
    const name = `${stem}.refused${number === 1 ? "" : `-${number}`}${extension}`;
    if (name !== basename(sourcePath) && !taken.some((each) => each === name || each.startsWith(`${name}.`)))
      return name;
  }
}
