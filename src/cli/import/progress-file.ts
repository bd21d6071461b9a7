/**
 * The progress of an import, in a small write-ahead log: the first line is a snapshot, and each further line has the changes since. A row
 * is logged before it is sent, and its answer before the next row for its URL is sent. So after a kill, only the rows that were in flight are
 * *uncertain*, and only they are sent twice (K10). Snapshots are synced, and the lines behind them are not.
 */
import { closeSync, openSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { MaceKenError, messageOf, unlessThrown } from "../../base/error.ts";
import { hash53 } from "../../base/hash.ts";
import { wallMs } from "../../base/timers-node.ts";
import { retryWhileHeld, syncParent } from "../../system/files.ts";

/** The fields that change with the rows. Rows are numbered from 0, without empty lines. */
export interface ImportCounts {
  /** No row from this one on has been sent or refused. */
  next: number;
  /** The checksum of the rows before `next`. */
  digest: number;
  accepted: number;
  refused: number;
  /** The length of the list of refusals (refused-rows.ts). */
  refusedBytes: number;
  /** Whether an answered row has run, or may have. */
  hasRun: boolean;
}

export interface ImportFacts {
  /** The beginning of all idempotency keys. */
  readonly id: string;
  readonly target: string;
  readonly beganAtMs: number;
  /** Whether the import was begun with --again. */
  readonly isAgain: boolean;
  origin: string;
  keepMs: number;
  /** The rows before this one were sent to another origin, which may be the same node. */
  movedBelow: number;
  /** A path for which the node has accepted the login. */
  allowedPath?: string | undefined;
  /** Absent when the process has ended cleanly. */
  pid?: number | undefined;
  finishedAtMs?: number | undefined;
  refusedFile?: string | undefined;
}

interface Snapshot {
  readonly macekenImport: number;
  readonly facts: ImportFacts;
  readonly counts: ImportCounts;
  readonly done: number;
  /** The lengths of the runs of open and of settled rows, in turn, from `done` on. */
  readonly runs: readonly number[];
  readonly uncertain: readonly (readonly [row: number, sinceMs: number])[];
}

type Changes = readonly [atMs: number, sent: readonly number[], settled: readonly number[], counts: ImportCounts];

const formatVersion = 1;
const marker = '{"macekenImport":';
/** A new snapshot replaces the file when this much has been appended, or after this time. */
const maxAppendedBytes = 32 * 1024;
const snapshotEveryMs = 1_000;

/** Adds a row to a checksum. It does not depend on how a CSV file is saved. */
export function digestWith(digest: number, row: number, json: string): number {
  return (digest + (hash53(Buffer.from(json), row) % 2 ** 52)) % 2 ** 52;
}

export class ImportProgress {
  readonly path: string;
  readonly facts: ImportFacts;
  counts: ImportCounts = { next: 0, digest: 0, accepted: 0, refused: 0, refusedBytes: 0, hasRun: false };
  /** All rows before this one are *settled*: accepted or refused. */
  done = 0;
  /** The rows that were sent and have no answer, with the time of their first try. */
  readonly uncertain = new Map<number, number>();
  /** The settled rows behind `done`. */
  readonly #settled = new Set<number>();
  #newlySent: number[] = [];
  #newlySettled: number[] = [];
  #file: number | undefined;
  #appendedBytes = 0;
  #snapshotAtMs = 0;
  #savedPath: string | undefined;

  constructor(path: string, facts: ImportFacts) {
    this.path = path;
    this.facts = facts;
  }

  /** Undefined if there is no such file. Errors: MK_IMPORT_UNSAFE. */
  static read(path: string): ImportProgress | undefined {
    const unreadable = (why: string): MaceKenError =>
      new MaceKenError("MK_IMPORT_UNSAFE", `the progress file ${path} ${why}`, {
        remedy: "Nothing was sent. To send all rows anew, delete that file and add --again.",
      });
    let text: string;
    try {
      text = readFileSync(path, "utf8");
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
      throw unreadable(`cannot be read: ${messageOf(error)}`);
    }
    const [first, ...later] = wholeLines(text);
    const snapshot = first as Snapshot | undefined;
    if (!text.startsWith(marker) || snapshot === undefined) throw unreadable("is damaged, or is another kind of file");
    if (snapshot.macekenImport !== formatVersion) throw unreadable("is from a later version of maceken");
    try {
      return ImportProgress.#replay(path, snapshot, later as Changes[]);
    } catch {
      throw unreadable("is damaged");
    }
  }

  static #replay(path: string, snapshot: Snapshot, changes: readonly Changes[]): ImportProgress {
    const progress = new ImportProgress(path, { ...snapshot.facts });
    progress.counts = changes.at(-1)?.[3] ?? snapshot.counts;
    progress.done = snapshot.done;
    let row = snapshot.done;
    for (const [i, length] of snapshot.runs.entries()) {
      if (i % 2 === 1) for (let each = row; each < row + length; each++) progress.#settled.add(each);
      row += length;
    }
    for (const [each, sinceMs] of snapshot.uncertain) progress.uncertain.set(each, sinceMs);
    for (const [atMs, sent, settled] of changes) {
      for (const each of sent) progress.noteSent(each, atMs);
      for (const each of settled) progress.settle(each);
    }
    if (!(progress.done <= progress.counts.next) || typeof progress.facts.id !== "string") throw new RangeError();
    return progress;
  }

  isSettled(row: number): boolean {
    return row < this.done || this.#settled.has(row);
  }

  /** When a try of this open row may have run first; undefined if none can have run. */
  uncertainSinceMs(row: number): number | undefined {
    return row < this.facts.movedBelow ? this.facts.beganAtMs : this.uncertain.get(row);
  }

  /** Whether the node may have forgotten the answer to a try at that time. The margin is for a request that is slow to arrive. */
  isExpired(sinceMs: number, keepMs = this.facts.keepMs): boolean {
    return wallMs() - sinceMs > keepMs - Math.min(keepMs / 10, 600_000);
  }

  noteSent(row: number, atMs: number): void {
    if (this.uncertain.has(row)) return;
    this.uncertain.set(row, atMs);
    this.#newlySent.push(row);
  }

  settle(row: number): void {
    this.uncertain.delete(row);
    this.#newlySettled.push(row);
    this.#settled.add(row);
    while (this.#settled.delete(this.done)) this.done++;
  }

  /** Opens all rows again, for another origin. They keep their idempotency keys. */
  moveTo(origin: string): void {
    Object.assign(this.facts, { origin, movedBelow: this.counts.next, allowedPath: undefined });
    this.done = 0;
    this.#settled.clear();
    this.uncertain.clear();
  }

  /** Writes the changes since the last call. */
  flush(): void {
    if (this.#newlySent.length + this.#newlySettled.length === 0) return;
    const nowMs = wallMs();
    const isDue = this.#appendedBytes > maxAppendedBytes || nowMs - this.#snapshotAtMs > snapshotEveryMs;
    if (isDue || this.#savedPath !== this.facts.allowedPath) return this.save();
    const changes: Changes = [nowMs, this.#newlySent, this.#newlySettled, this.counts];
    const line = `${JSON.stringify(changes)}\n`;
    writeFileSync(this.#file!, line);
    this.#appendedBytes += line.length;
    this.#newlySent = [];
    this.#newlySettled = [];
  }

  /** Replaces the file with a snapshot, atomically. */
  save(): void {
    const { facts, counts, done, path } = this;
    const uncertain = [...this.uncertain];
    const snapshot: Snapshot = { macekenImport: formatVersion, facts, counts, done, runs: this.#runs(), uncertain };
    this.close();
    writeFileSync(`${path}.tmp`, `${JSON.stringify(snapshot)}\n`, { flush: true });
    retryWhileHeld(() => renameSync(`${path}.tmp`, path));
    if (this.#snapshotAtMs === 0) syncParent(path);
    this.#file = retryWhileHeld(() => openSync(path, "a"));
    this.#snapshotAtMs = wallMs();
    this.#savedPath = facts.allowedPath;
    this.#appendedBytes = 0;
    this.#newlySent = [];
    this.#newlySettled = [];
  }

  close(): void {
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
  }

  #runs(): number[] {
    const runs: number[] = [];
    let end = this.done;
    for (const row of Float64Array.from(this.#settled).sort()) {
      if (row > end) runs.push(row - end, 0);
      runs[runs.length - 1]!++;
      end = row + 1;
    }
    return runs;
  }
}

/** The values of the lines before the first one that a crash has torn. */
function wholeLines(text: string): unknown[] {
  const values: unknown[] = [];
  unlessThrown(SyntaxError, () => {
    for (const line of text.split("\n").slice(0, -1)) values.push(JSON.parse(line));
  });
  return values;
}
