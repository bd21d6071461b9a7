/**
 * Reads a running node's sorted files slowly in the background (scrubbing), so that damage is found while an archive or a standby
 * still has a whole copy, and not when a key is needed. It only reports: the node keeps working as before.
 */
import { open } from "node:fs/promises";
import { join } from "node:path";
import type { MaceKenError } from "../../base/error.ts";
import type { SortedFileId } from "../../base/sorted-files.ts";
import { delay } from "../../base/timers-node.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { sortedName } from "../../log/disk/file-names.ts";
import { sortedCheckSteps, windowsOf } from "../../log/reading/sorted-damage.ts";
import { damagedSortedFile, missingSortedFile } from "../../log/sorted/file-format.ts";
import type { RunningNode } from "./running-node.ts";

/** How often a node without sorted files is checked for some. The first pass waits this long too, because a start has more urgent things to read. */
const pollMs = 3_000;
const windowBytes = 256 * 1024;
/** The pause after each window. So 4 MiB are read in a second, or 100 GiB in seven hours. */
const pauseMs = 60;
/** The pause between two passes is 20 times as long as a pass, but at least this, and at most a day. */
const minRestMs = 10_000;
const restPerPass = 20;
const maxRestMs = 86_400_000;

export class Scrubber {
  readonly #disk = new NodeDisk();
  readonly #node: RunningNode;
  readonly #stopping = new AbortController();
  #windows = 0;

  /** It never keeps the process alive. */
  constructor(node: RunningNode) {
    this.#node = node;
    this.#run().catch((error: unknown) => this.#stopping.signal.aborted || node.driver.fail(error));
  }

  [Symbol.dispose](): void {
    this.#stopping.abort();
  }

  /** Throws after the stop. */
  #pause(ms: number): Promise<void> {
    return delay(ms, undefined, { ref: false, signal: this.#stopping.signal });
  }

  async #run(): Promise<never> {
    do await this.#pause(pollMs);
    while (this.#node.kernel.view.state.sorted === undefined);
    for (;;) {
      this.#windows = 0;
      await this.#pass();
      await this.#pause(Math.min(maxRestMs, Math.max(minRestMs, restPerPass * pauseMs * this.#windows)));
    }
  }

  /** The files that the state lists. After a hand-over, they belong to another process. */
  get #listed(): readonly SortedFileId[] {
    return this.#node.isReady ? (this.#node.kernel.view.state.sorted?.files ?? []) : [];
  }

  #isListed(number: number): boolean {
    return this.#listed.some((each) => each.number === number);
  }

  /** Begins at any file, so that a node which restarts often still reads them all in time. */
  async #pass(): Promise<void> {
    const damaged = this.#node.kernel.view.keys.damage.findings;
    const files = this.#listed.map(({ number, salt }) => ({ number, salt }));
    const first = Math.floor(Math.random() * files.length);
    for (const id of [...files.slice(first), ...files.slice(0, first)]) {
      const error = await this.#check(id);
      if (!this.#isListed(id.number) || error === "unknown") continue;
      const isNew = !damaged.has(id.number);
      if (error === undefined) damaged.delete(id.number);
      else damaged.set(id.number, error);
      if (error === undefined || !isNew) continue;
      const message = `a file of sleeping keys cannot be read whole: ${error.message}`;
      this.#node.options.onNote({ level: "error", code: error.code, message, fields: { remedy: error.remedy } });
    }
    for (const number of damaged.keys()) if (!this.#isListed(number)) damaged.delete(number);
  }

  /** "unknown" if the file was replaced, or after an error that may pass, such as a lack of descriptors. */
  async #check(id: SortedFileId): Promise<MaceKenError | "unknown" | undefined> {
    let position = 0;
    try {
      const file = await open(join(this.#node.directory, sortedName(id.number)), "r");
      // Under Yarn's Plug'n'Play, a file handle is not disposable.
      await using _ = { [Symbol.asyncDispose]: () => file.close() };
      const steps = sortedCheckSteps(this.#disk, id, (await file.stat()).size, windowsOf(windowBytes));
      for (let step = steps.next(); ;) {
        if (step.done === true) return step.value.damage[0]?.error;
        await this.#pause(pauseMs);
        if (!this.#isListed(id.number)) return "unknown";
        this.#windows++;
        position = step.value.offset;
        const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(windowBytes), 0, windowBytes, position);
        step = steps.next(buffer.subarray(0, bytesRead));
      }
    } catch (error) {
      const { code, syscall } = error as NodeJS.ErrnoException;
      if (syscall === undefined) throw error;
      if (code === "ENOENT") return missingSortedFile(id.number);
      return code === "EIO" ? damagedSortedFile(id.number, position, "the disk cannot read it (EIO)") : "unknown";
    }
  }
}
