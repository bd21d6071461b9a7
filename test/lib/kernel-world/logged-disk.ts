/**
 * The disk of one simulated node with the real turn log on it, for worlds that test which operations of the disk
 * survive a crash. Operations in the background complete only when the world lets them. The world also decides before
 * which operation the process dies.
 */
import { assert } from "#maceken/base/assert.js";
import { MaceKenError } from "#maceken/base/error.js";
import type { KernelLoader } from "#maceken/kernel/kernel-loader.js";
import { writeManifest } from "#maceken/log/disk/data-directory.js";
import { manifestFormat } from "#maceken/log/disk/manifest.js";
import type { DiskOperation } from "#maceken/log/disk/disk.js";
import { examineTurnLog, type ExaminedLog, anchorOf } from "#maceken/log/reading/recover.js";
import type { SnapshotWriter } from "#maceken/log/writing/snapshot-writer.js";
import type { TurnLog } from "#maceken/log/writing/turn-log.js";
import type { TurnLogOptions } from "#maceken/log/writing/turn-log-options.js";
import type { Fault } from "#maceken/sim/machines/memory-disk.js";
import { TestDisk } from "../test-disk.ts";
import type { DiskOutcome } from "./simulated-node.ts";
import { directory } from "./sorted-storage.ts";
import { groupsOf } from "#maceken/log/reading/verify.js";
import type { KernelSnapshot } from "#maceken/kernel/kernel-snapshot.js";

export const salt = 77;
const markAfterIdleMs = 10;

/**
 * Operations that change the disk. A crash before any other operation has the same result as a crash before the next of
 * these.
 */
const changing: ReadonlySet<DiskOperation> = new Set([
  "create",
  "write",
  "truncate",
  "sync",
  "rename",
  "unlink",
  "sync-directory",
]);

export type LogSizes = Pick<TurnLogOptions, "segmentBytes" | "firstSegmentBytes" | "sliceBytes" | "syncPolicy">;

/** What the log reports while the process runs. */
export interface LogEvents {
  durable(turn: number): void;
  failed(error: MaceKenError): void;
}

export class LoggedDisk {
  disk: TestDisk;
  /** Undefined while the process is dead, or is still reading its disk. */
  log: TurnLog | undefined;
  /** The last turn that was ever reported durable, also in earlier runs of the process. */
  durableTurn = 0;
  /**
   * When the log has been idle for so long that it has to write a mark. The mark proves that the last records were
   * durable.
   */
  markAt = Infinity;
  /** Called before each operation that changes the disk. Returns an error code, "crash", or null. */
  fault: (operation: DiskOperation, path: string) => Fault = () => null;
  /** True from the beginning of a snapshot until it is durable or has failed. */
  takesSnapshot = false;
  readonly #sizes: LogSizes;
  /** `clock`: the world's time. `takesMs`: how long an operation takes in the background. */
  clock: () => number = () => 0;
  takesMs: (path: string) => number = () => 0;
  #completions: { readonly complete: () => void; readonly readyAt: number }[] = [];
  /** The path of the operation that is beginning. */
  #path = "";
  #writer: SnapshotWriter | undefined;

  constructor(sizes: LogSizes) {
    this.#sizes = sizes;
    this.disk = new TestDisk();
    this.disk.makeDirectory(directory);
    this.#attach(this.disk);
  }

  #attach(disk: TestDisk): void {
    this.disk = disk;
    this.#completions = [];
    disk.fault = (operation, path) => {
      this.#path = path;
      return changing.has(operation) ? this.fault(operation, path) : null;
    };
    const completions = this.#completions;
    disk.schedule = (complete) => void completions.push({ complete, readyAt: this.clock() + this.takesMs(this.#path) });
  }

  /** The log itself needs no manifest, but the first sorted file changes it. */
  createManifest(name: string): void {
    writeManifest(this.disk, directory, { format: manifestFormat, name, salt, born: false, meta: new Uint8Array(0) });
  }

  /** Runs the action after the delay, like the completion of an operation in the background. A crash drops it. */
  schedule(delayMs: number, action: () => void): void {
    this.#completions.push({ complete: action, readyAt: this.clock() + delayMs });
  }

  /** Reads the log on the disk. Call `begin` of the result next. Errors: MK_LOG_DAMAGED. */
  examine(events: LogEvents): ExaminedLog {
    const found = examineTurnLog(this.disk, {
      ...this.#sizes,
      directory,
      salt,
      born: this.durableTurn > 0,
      onDurable: (turn) => {
        this.durableTurn = turn;
        this.markAt = this.clock() + markAfterIdleMs;
        events.durable(turn);
      },
      onFailed: (error) => events.failed(error),
    });
    const begin = (): TurnLog => {
      this.log = found.begin();
      // Recovery makes durable everything that it finds.
      this.durableTurn = found.lastTurn;
      return this.log;
    };
    return { ...found, begin };
  }

  /**
   * What a start would find if one bit of the log had flipped. Undefined if there is no log yet. `lastTurn` is
   * undefined if the log would be refused.
   */
  examineRotten(
    below: (options: number) => number,
  ): { readonly file: string; readonly provenTurn: number; readonly lastTurn: number | undefined } | undefined {
    const options = { ...this.#sizes, directory, salt, onDurable: () => {}, onFailed: () => {} };
    const disk = this.disk.restart();
    const files = disk.list(directory).filter((name) => /^(log|snapshot)-\d+$/.test(name));
    if (files.length === 0) return undefined;
    let { durableGroup, turn: provenTurn } = anchorOf(examineTurnLog(disk, options).snapshot);
    for (const frame of groupsOf(disk, directory, options.salt)) {
      if (frame.durableGroup <= durableGroup) continue;
      durableGroup = frame.durableGroup;
      // A mark repeats the last turn; a group begins behind the last turn of the one before it.
      provenTurn = frame.mark ? frame.lastTurn : frame.baseTurn;
    }
    const file = files[below(files.length)]!;
    const path = `${directory}/${file}`;
    disk.flipBit(path, below(Math.max(1, disk.contents(path).length * 8)));
    try {
      const found = examineTurnLog(disk, options);
      // The snapshot and the records are read to their ends, as in a real start.
      for (const _ of found.snapshot?.chunks() ?? []);
      for (const _ of found.records);
      return { file, provenTurn, lastTurn: found.lastTurn };
    } catch (error) {
      if (!(error instanceof MaceKenError)) throw error;
      return { file, provenTurn, lastTurn: undefined };
    }
  }

  load({ snapshot, records }: ExaminedLog, loader: KernelLoader): void {
    for (const chunk of snapshot?.chunks() ?? []) loader.snapshotChunk(chunk);
    for (const { bytes } of records) loader.records(bytes);
  }

  /** How many operations in the background may complete now. */
  get waiting(): number {
    const now = this.clock();
    let count = 0;
    for (const { readyAt } of this.#completions) if (readyAt <= now) count++;
    return count;
  }

  /** When the next operation may complete, or a mark is due. */
  get nextAt(): number {
    let next = this.markAt;
    for (const { readyAt } of this.#completions) next = Math.min(next, readyAt);
    return next;
  }

  get isMarkDue(): boolean {
    return this.markAt <= this.clock();
  }

  mark(): void {
    this.markAt = this.log!.idle ? Infinity : this.clock() + markAfterIdleMs;
    this.log!.markDurable();
  }

  /** Completes one of the operations that may complete now. */
  complete(index: number): void {
    const now = this.clock();
    const ready = this.#completions.filter(({ readyAt }) => readyAt <= now);
    const done = ready[index]!;
    this.#completions.splice(this.#completions.indexOf(done), 1);
    done.complete();
  }

  // ---- snapshots

  beginSnapshot(snapshot: KernelSnapshot): void {
    this.takesSnapshot = true;
    this.#writer = this.log!.beginSnapshot(snapshot.atTurn);
  }

  writeChunk(chunk: Uint8Array): void {
    this.#writer!.write(chunk);
  }

  finishSnapshot({ blocks, answers }: Pick<KernelSnapshot, "blocks" | "answers">): void {
    const writer = this.#writer;
    assert(writer !== undefined, "a snapshot is under way");
    this.#writer = undefined;
    const { log } = this;
    writer.finish(blocks, (error) => {
      if (this.log !== log) return;
      this.takesSnapshot = false;
      if (error === null) log!.answers.keepOnly(answers);
    });
    this.log!.flush(false);
  }

  // ---- the end of a process

  /** Replaces the disk by what the next process finds. */
  crash(outcome: DiskOutcome): void {
    this.log = undefined;
    this.#writer = undefined;
    this.takesSnapshot = false;
    this.markAt = Infinity;
    if (typeof outcome === "function") this.#attach(outcome(this.disk));
    else if (outcome === "process") this.#attach(this.disk.restart());
    else {
      const kept = outcome === "all" ? Infinity : outcome === "none" ? 0 : outcome === "first" ? 1 : outcome;
      this.#attach(this.disk.crash((_, index) => index < kept));
    }
  }
}
