/**
 * Keeps long answers for idempotency keys in files beside the log. A file is reported as kept only when it is durable,
 * and no record names it before. It is removed only when a snapshot that does not need it is installed. So a recovery
 * or a backup always finds every file that its records name (K8). A failure with one of these files never stops the
 * log: the answer stays in memory, or cannot be read.
 */
import { type MaceKenError, unlessThrown } from "../../base/error.ts";
import { DiskError, pathIn, type Disk, type DiskFile } from "../disk/disk.ts";
import type { DiskWork } from "../disk/disk-work.ts";
import { answersName, listLogFiles } from "../disk/file-names.ts";
import { damaged, withLogErrors, orLogError } from "../disk/log-error.ts";
import { readPiece, createPieceFile } from "../format/piece-file.ts";

/** Space left free for the log and its snapshots, which the node cannot do without. */
const slackBytes = 256 * 1024 * 1024;

export class AnswerFiles {
  readonly #disk: Disk;
  readonly #work: DiskWork;
  readonly #directory: string;
  readonly #salt: number;

  constructor(disk: Disk, work: DiskWork, { directory, salt }: { readonly directory: string; readonly salt: number }) {
    this.#disk = disk;
    this.#work = work;
    this.#directory = directory;
    this.#salt = salt;
  }

  /**
   * Returns false if there is no room for the file. Otherwise calls back later: with true when the file and its name
   * are durable, with false when the file was given up.
   */
  write(number: number, content: Uint8Array, callback: (isKept: boolean) => void): boolean {
    const path = this.#pathOf(number);
    const file = unlessThrown(DiskError, () => this.#create(path, number, content));
    if (file === undefined) return false;
    const done = (error: DiskError | null): void => {
      if (error !== null) this.#work.remove(path);
      callback(error === null);
    };
    this.#work.sync(file, (error) => {
      if (error !== null) done(error);
      else this.#work.syncDirectory(this.#directory, done);
    });
    this.#work.close(file);
    return true;
  }

  #create(path: string, number: number, content: Uint8Array): DiskFile {
    const disk = this.#disk;
    const freeBytes = disk.freeBytes?.(this.#directory) ?? Infinity;
    if (freeBytes < content.length + slackBytes) throw new DiskError("ENOSPC", "create", path);
    // Left by a process that died before a record named this file.
    if (disk.kind(path) !== null) disk.unlink(path);
    return createPieceFile(disk, this.#work, this.#salt, path, number, content);
  }

  /** The content, or the error that prevents reading it. */
  read(number: number): Uint8Array | MaceKenError {
    return orLogError(() => readPiece(this.#disk, this.#directory, this.#salt, answersName(number), number));
  }

  /** Call this when a snapshot has been installed: removes the files numbered up to `last` that it does not need. */
  keepOnly({ last, needed }: NeededAnswers): void {
    // If the directory cannot be read, that costs only space, and only until the next snapshot.
    const found = unlessThrown(DiskError, () => listLogFiles(this.#disk, this.#directory).answers) ?? [];
    for (const { number } of found) if (number <= last && !needed.has(number)) this.#work.retire(this.#pathOf(number));
  }

  #pathOf(number: number): string {
    return pathIn(this.#directory, answersName(number));
  }
}

/** The answer files that a state names, and the highest number used so far. */
export interface NeededAnswers {
  readonly last: number;
  readonly needed: ReadonlySet<number>;
}

/**
 * Checks only that the files exist: an unreadable one concerns only the requests that need its answers. Errors:
 * MK_LOG_DAMAGED.
 */
export function requireAnswerFiles(disk: Disk, directory: string, numbers: Iterable<number>): void {
  const there = new Set(withLogErrors(() => listLogFiles(disk, directory)).answers.map(({ number }) => number));
  for (const number of numbers)
    if (!there.has(number)) throw damaged(answersName(number), 0, "answers that are kept are in it, and it is missing");
}
