/**
 * The main thread's side of archiving: validates the options, starts the archive's thread when the node is ready, and
 * warns the operator when archiving fails. The log keeps the files that the thread has not read yet
 * (log/disk/kept-for-archive.ts).
 */
import { once } from "node:events";
import { isDeepStrictEqual } from "node:util";
import type { Worker } from "node:worker_threads";
import { type DurationLike, durationRemedy, millisecondsOf } from "../base/duration.ts";
import { MaceKenError, messageOf } from "../base/error.ts";
import { delay, wallMs } from "../base/timers-node.ts";
import { formatGiven } from "../base/visible-text.ts";
import type { KernelView } from "../kernel/kernel-view.ts";
import type { Note } from "../kernel/contract/kernel-effect.ts";
import { KeptForArchive } from "../log/disk/kept-for-archive.ts";
import { endThread, expectEnd, startThread, type ThreadOptions } from "../system/threads.ts";
import { openStore } from "./archive-location.ts";
import type { CurrentFacts, FromThread, NameCheck, NameCheckResult, ThreadData, ToThread } from "./archive-thread.ts";
import { knownParts } from "./line-owners.ts";

/** The options of a node that concern its archive. */
export interface ArchiveOptions {
  readonly archive?: string | undefined;
  readonly keepArchive?: DurationLike | undefined;
  readonly startEmpty?: string | undefined;
}

/** The shortest retention period. A snapshot is taken eight times per period, so a shorter one would be too costly. */
const minKeepMs = 3_600_000;
/** The timeout for the archive to catch up when the node stops. The remainder is archived after the next start. */
const stopTimeoutMs = 2_000;
/** How long the first start of a node waits for its archive. */
const checkTimeoutMs = 10_000;

export class Archiving {
  readonly kept = new KeptForArchive();
  readonly #location: string;
  readonly #keepMs: number | undefined;
  readonly #onNote: (note: Note) => void;
  readonly #also: readonly string[];
  /** A node without data may start beside the lines that had begun by this time. */
  readonly #consentMs: number;
  #hasCheckedName = false;
  #thread: Worker | undefined;
  #ended: Promise<void> = Promise.resolve();
  #isInTrouble = false;

  /**
   * `also`: files of other rooms in the data directory that a restored node needs. Errors: MK_USAGE, MK_PACKAGE_MISSING.
   */
  constructor(
    { archive, keepArchive: keep, startEmpty }: ArchiveOptions,
    also: readonly string[],
    onNote: (note: Note) => void,
  ) {
    if (archive === undefined)
      throw new MaceKenError("MK_USAGE", "keepArchive says how long to keep an archive, and there is none", {
        remedy: "Say where it is to be: --archive DIR, or `archive` for startNode.",
      });
    // Keep the absolute path, because the program may change its working directory.
    this.#location = openStore(archive).shown;
    this.#also = also;
    this.#keepMs = keep === undefined ? undefined : millisecondsOf(keep);
    if (this.#keepMs !== undefined && !(this.#keepMs >= minKeepMs && this.#keepMs < Infinity))
      throw new MaceKenError(
        "MK_USAGE",
        `keepArchive is a time such as "30 d", an hour at least, not ${formatGiven(keep)}`,
        { remedy: durationRemedy },
      );
    this.#consentMs = startEmpty ? parseConsent(startEmpty) : -Infinity;
    this.#onNote = onNote;
    this.kept.onClose = () => {
      if (this.#thread === undefined) return;
      expectEnd(this.#thread);
      this.#thread.postMessage("finish" satisfies ToThread);
    };
  }

  /**
   * Call this before a node without data is created. If the archive does not answer, the node may start, and the thread looks again
   * before it writes. Errors: MK_ARCHIVE_OTHER_NODE.
   */
  async requireUnusedName(name: string, directory: string): Promise<void> {
    if (this.#hasCheckedName) return;
    this.#hasCheckedName = true;
    const { beganMs, lastMs, trouble } = await checkName({ location: this.#location, checkedName: name }, directory);
    if (trouble !== undefined)
      this.#onNote({
        level: "warn",
        code: "MK_ARCHIVE_UNAVAILABLE",
        message: `${name} starts without data, and cannot tell whether its archive has some: ${trouble}`,
      });
    if (beganMs === undefined || beganMs <= this.#consentMs) return;
    const startEmpty = new Date(lastMs!).toISOString();
    throw new MaceKenError(
      "MK_ARCHIVE_OTHER_NODE",
      `${name} has no data, but the archive in ${this.#location} has turns of a node with that name`,
      {
        details: { startEmpty },
        remedy: `If the node has lost its data, run \`maceken restore\` with this archive. If this is another node, give it another archive or name. To start empty nevertheless, add --start-empty ${startEmpty}, or startEmpty: "${startEmpty}" in startNode.`,
      },
    );
  }

  /** Call this when the node is ready and its log is open. Another thread starts whenever the log is opened again. */
  begin(kernel: KernelView, directory: string, takeSnapshot: () => Promise<void>): void {
    this.kept.onOpen = () => this.begin(kernel, directory, takeSnapshot);
    const { name, part } = kernel.options;
    const current = (): CurrentFacts => ({
      listed: Array.from(kernel.state.sorted?.files ?? [], ({ number, salt }) => ({ number, salt })),
      parts: part && knownParts(kernel, part.node),
    });
    let sent = current();
    const workerData: ThreadData = {
      name,
      incarnation: kernel.incarnation,
      grownAfterTurn: kernel.state.restoredWith?.grownAfterTurn,
      directory,
      also: this.#also,
      location: this.#location,
      keepMs: this.#keepMs,
      current: sent,
      trouble: this.kept.progress.trouble,
    };
    let thread: Worker;
    try {
      thread = startArchiveThread({ directory, workerData, onFailed: (why) => this.#onThreadFailed(why) });
    } catch (error) {
      return this.#onThreadFailed(messageOf(error));
    }
    this.#thread = thread;
    thread.on("message", (message: FromThread) => {
      // Ignore an earlier thread, which may still be finishing after the log was reopened.
      if (thread !== this.#thread) return;
      if (!isDeepStrictEqual(sent, current())) {
        sent = current();
        thread.postMessage(sent satisfies ToThread);
      }
      if (message.say === "progress") this.#onProgress(message.progress);
      else if (message.say === "take snapshot")
        void takeSnapshot().then(() => thread.postMessage("snapshot taken" satisfies ToThread));
      else if (message.say === "note") this.#onNote(message.note);
    });
    this.#ended = new Promise((resolve) => thread.once("exit", () => resolve()));
  }

  /** The node notes a missing thread, so this writes no note. */
  #onThreadFailed(why: string): void {
    const { progress } = this.kept;
    const waitingSinceMs = progress.waitingSinceMs ?? wallMs();
    this.#isInTrouble = true;
    this.kept.reached({ ...progress, waitingSinceMs, trouble: `its thread has ended: ${why}` });
  }

  #onProgress(progress: KeptForArchive["progress"]): void {
    if (progress.uncleaned && !this.kept.progress.uncleaned)
      this.#onNote({
        level: "warn",
        message: `turns are archived, but old ones cannot be removed from ${this.#location}: ${progress.uncleaned}`,
      });
    if (progress.damage && progress.damage !== this.kept.progress.damage)
      this.#onNote({
        level: "error",
        code: "MK_ARCHIVE_DAMAGED",
        message: `the archive in ${this.#location} has no whole copy of the present state: ${progress.damage}`,
      });
    this.kept.reached(progress);
    const { trouble } = progress;
    if ((trouble !== null) === this.#isInTrouble) return;
    this.#isInTrouble = trouble !== null;
    this.#onNote(
      trouble === null
        ? { level: "info", message: "the archive is written again" }
        : {
            level: "warn",
            code: "MK_ARCHIVE_UNAVAILABLE",
            message: `nothing is archived at the moment, and the node goes on without: ${trouble}`,
          },
    );
  }

  /** Call this when the log is closed. Waits until its remainder is archived, or until the timeout. */
  async stop(): Promise<void> {
    if (this.#isInTrouble) return endThread(this.#thread);
    await Promise.race([this.#ended, delay(stopTimeoutMs, undefined, { ref: false })]);
    await endThread(this.#thread);
  }
}

function startArchiveThread(options: Omit<ThreadOptions, "name">): Worker {
  return startThread(new URL("./archive-thread.js", import.meta.url), { name: "archive", ...options });
}

/** A thread does this, so that the client of S3 stays out of the node's heap, and a request that hangs can be ended. */
async function checkName(workerData: NameCheck, directory: string): Promise<NameCheckResult> {
  let thread: Worker | undefined;
  try {
    thread = startArchiveThread({ directory, workerData });
    expectEnd(thread);
    const answered = once(thread, "message", { signal: AbortSignal.timeout(checkTimeoutMs) });
    const ended = once(thread, "exit").then(() => [{ trouble: "the thread that reads it has ended" }]);
    const [result] = await Promise.race([answered, ended]);
    return result;
  } catch (error) {
    const isLate = (error as Error).name === "AbortError";
    return { trouble: isLate ? `it has not answered for ${checkTimeoutMs / 1_000} s` : messageOf(error) };
  } finally {
    await endThread(thread);
  }
}

/** Errors: MK_USAGE. */
function parseConsent(given: string): number {
  const ms = /^\d{4}-\d\d-\d\dT[\d:.]+Z$/.test(given) ? Date.parse(given) : Number.NaN;
  if (!Number.isNaN(ms)) return ms;
  throw new MaceKenError("MK_USAGE", `--start-empty and \`startEmpty\` take a time, unlike ${formatGiven(given)}`, {
    remedy: "Start the node without the option. If the option is needed, the error has its value.",
  });
}
