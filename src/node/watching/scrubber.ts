/**
 * Reads a running node's sorted files slowly in the background (scrubbing), so that damage is found while an archive or a standby
 * still has a whole copy, and not when a key is needed. It only reports: the node keeps working as before.
 */
import { open } from "node:fs/promises";
import { join } from "node:path";
import type { MaceKenError } from "../../base/error.ts";
import type { SortedFileId } from "../../base/sorted-files.ts";
import { delay } from "../../base/timers-node.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { sortedName } from "../../log/disk/file-names.ts";
import { sortedCheckSteps, windowsOf } from "../../log/reading/sorted-damage.ts";
import { damagedSortedFile, missingSortedFile } from "../../log/sorted/file-format.ts";

export interface ScrubberPorts {
  readonly directory: string;
  /** The files that the state lists. */
  listed(): readonly SortedFileId[];
  /** Gets the first damage of each listed file, by its number. */
  readonly damaged: Map<number, MaceKenError>;
  onNote(note: Note): void;
}

const windowBytes = 256 * 1024;
/** The pause after each window. So 4 MiB are read in a second, or 100 GiB in seven hours. */
const pauseMs = 60;
/** The pause between two passes is 20 times as long as a pass, but at least this, and at most a day. */
const minRestMs = 10_000;
const restPerPass = 20;
const maxRestMs = 86_400_000;

export class Scrubber {
  readonly #disk = new NodeDisk();
  readonly #ports: ScrubberPorts;
  #isStopped = false;
  #windows = 0;

  constructor(ports: ScrubberPorts) {
    this.#ports = ports;
  }

  /** Resolves some time after `stop`. It never keeps the process alive. */
  async run(): Promise<void> {
    while (!this.#isStopped) {
      this.#windows = 0;
      await this.#pass();
      const restMs = Math.min(maxRestMs, Math.max(minRestMs, restPerPass * pauseMs * this.#windows));
      await delay(restMs, undefined, { ref: false });
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Begins at any file, so that a node which restarts often still reads them all in time. */
  async #pass(): Promise<void> {
    const { listed, damaged, onNote } = this.#ports;
    const files = listed().map(({ number, salt }) => ({ number, salt }));
    const first = Math.floor(Math.random() * files.length);
    for (const id of [...files.slice(first), ...files.slice(0, first)]) {
      const error = await this.#check(id);
      if (!this.#isWanted(id) || error === "unknown") continue;
      const isNew = !damaged.has(id.number);
      if (error === undefined) damaged.delete(id.number);
      else damaged.set(id.number, error);
      if (error === undefined || !isNew) continue;
      const message = `a file of sleeping keys cannot be read whole: ${error.message}`;
      onNote({ level: "error", code: error.code, message, fields: { remedy: error.remedy } });
    }
    for (const number of damaged.keys()) if (!listed().some((each) => each.number === number)) damaged.delete(number);
  }

  #isWanted({ number }: SortedFileId): boolean {
    return !this.#isStopped && this.#ports.listed().some((each) => each.number === number);
  }

  /** "unknown" if the file was replaced, or after an error that may pass, such as a lack of descriptors. */
  async #check(id: SortedFileId): Promise<MaceKenError | "unknown" | undefined> {
    const path = join(this.#ports.directory, sortedName(id.number));
    let position = 0;
    try {
      const file = await open(path, "r");
      try {
        const steps = sortedCheckSteps(this.#disk, id, (await file.stat()).size, windowsOf(windowBytes));
        for (let step = steps.next(); ;) {
          if (step.done === true) return step.value.damage[0]?.error;
          await delay(pauseMs, undefined, { ref: false });
          if (!this.#isWanted(id)) return "unknown";
          this.#windows++;
          position = step.value.offset;
          const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(windowBytes), 0, windowBytes, position);
          step = steps.next(buffer.subarray(0, bytesRead));
        }
      } finally {
        await file.close();
      }
    } catch (error) {
      const { code, syscall } = error as NodeJS.ErrnoException;
      if (syscall === undefined) throw error;
      if (code === "ENOENT") return missingSortedFile(id.number);
      return code === "EIO" ? damagedSortedFile(id.number, position, "the disk cannot read it (EIO)") : "unknown";
    }
  }
}
