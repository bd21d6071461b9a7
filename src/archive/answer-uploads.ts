/**
 * Copies a node's *files of answers*, which hold long answers for idempotency keys, into a folder of the archive. Each file
 * was durable before the records that name it, and the log keeps it until those records are archived.
 */
import { statSync } from "node:fs";
import type { MaceKenError } from "../base/error.ts";
import { delay } from "../base/timers-node.ts";
import { pathIn, readWholeFile } from "../log/disk/disk.ts";
import { answersName, listLogFiles } from "../log/disk/file-names.ts";
import { contentOfPiece } from "../log/format/piece-file.ts";
import { answersObjectName } from "./archive-names.ts";
import { problemOf, putChecked } from "./object-store.ts";
import type { FileListing } from "./restore-needs.ts";
import type { UploadPorts } from "./sorted-uploads.ts";

interface StoredAnswers {
  /** The file's inode, size and modification time at its upload. Undefined if an earlier process has uploaded it. */
  readonly state: string | undefined;
  readonly damage?: MaceKenError | undefined;
}

const storedAtOnce = 8;
/** A file that is still not whole after this time is not being written, but damaged. */
const writingMs = 200;

export class AnswerUploads {
  readonly #ports: UploadPorts;
  readonly #folder: string;
  readonly #salt: number;
  readonly #stored = new Map<number, StoredAnswers>();

  constructor(ports: UploadPorts, { folder, answers }: FileListing, salt: number) {
    this.#ports = ports;
    this.#folder = folder;
    this.#salt = salt;
    // The last file counts as not archived: if a crash lost the record that would have named it, its number is used again.
    const highest = answers.reduce((highest, { number }) => Math.max(highest, number), 0);
    for (const { number } of answers) if (number < highest) this.#stored.set(number, { state: undefined });
  }

  /** Forgets the files that the archive has lost, and returns their names. */
  adopt({ answers }: FileListing): string[] {
    const there = new Set(answers.map(({ number }) => number));
    const lost = this.#list().filter((number) => this.#stored.has(number) && !there.has(number));
    for (const number of lost) this.#stored.delete(number);
    return lost.map(answersName);
  }

  /** The damage of a file that the node still has, and that was archived with it. */
  get damage(): MaceKenError | undefined {
    return [...this.#stored.values()].find(({ damage }) => damage !== undefined)?.damage;
  }

  /** The names of the node's files that are archived. */
  inventory(): string[] {
    return Array.from(this.#stored.keys(), answersName);
  }

  /** Stores the new files before the log up to `group`. Errors: MK_ARCHIVE_UNAVAILABLE. */
  async store(group: number): Promise<void> {
    const numbers = this.#list();
    // Store several files concurrently: a node may have gigabytes of them when its archive begins, and the log has to wait.
    while (numbers.length > 0)
      await Promise.all(numbers.splice(0, storedAtOnce).map((number) => this.#storeFile(number, group)));
  }

  #list(): number[] {
    const there = new Set(listLogFiles(this.#ports.disk, this.#ports.directory).answers.map(({ number }) => number));
    for (const number of this.#stored.keys()) if (!there.has(number)) this.#stored.delete(number);
    return [...there];
  }

  async #storeFile(number: number, group: number, mayBeWritten = true): Promise<void> {
    const { disk, directory, store } = this.#ports;
    const path = pathIn(directory, answersName(number));
    // After a crash, a number that no record names is used again.
    const { ino, size, mtimeMs } = statSync(path);
    const state = `${ino} ${size} ${mtimeMs}`;
    const known = this.#stored.get(number);
    if (known !== undefined && (known.state ?? state) === state) {
      this.#stored.set(number, { ...known, state });
      return;
    }
    const bytes = readWholeFile(disk, path);
    const damage = await problemOf(() => contentOfPiece(disk, this.#salt, answersName(number), number, bytes));
    if (damage !== undefined && mayBeWritten) {
      await delay(writingMs);
      return this.#storeFile(number, group, false);
    }
    await putChecked(store, this.#folder, answersObjectName(group, number), bytes);
    this.#stored.set(number, { state, damage });
  }
}
