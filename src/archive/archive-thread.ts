/**
 * The worker thread that archives a node's log, so that no turn waits for the archive. It polls the log for as long as
 * that is open, and retries failures with exponential backoff. When the log closes, it archives the remainder and
 * exits.
 */
import { parentPort, workerData } from "node:worker_threads";
import { MaceKenError, messageOf } from "../base/error.ts";
import type { SortedFileId } from "../base/sorted-files.ts";
import { delay, wallMs } from "../base/timers-node.ts";
import type { ArchiveProgress } from "../log/disk/kept-for-archive.ts";
import { NodeDisk } from "../log/disk/disk-node.ts";
import { openStore } from "./archive-location.ts";
import { ArchiveWriter } from "./archive-writer.ts";

export interface ThreadData {
  /** The value of `--archive`. The other fields are explained in `ArchiveWriterPorts` and `LinePorts`. */
  readonly location: string;
  readonly keepMs: number | undefined;
  readonly name: string;
  readonly parts: readonly string[] | undefined;
  readonly incarnation: string;
  readonly grownAfterTurn: number | undefined;
  readonly directory: string;
  readonly also: readonly string[];
  /** The sorted files that the state lists when the thread starts. The main thread sends the list again when it has changed. */
  readonly listed: readonly SortedFileId[];
}

export type FromThread =
  | { readonly say: "progress"; readonly progress: ArchiveProgress }
  /** The main thread replies with `snapshot taken`. */
  | { readonly say: "take snapshot" }
  /** The store is versioned, so removed objects still take space. */
  | { readonly say: "only hidden" }
  /** The archive has lost these files, which are uploaded again. */
  | { readonly say: "lost"; readonly names: readonly string[] }
  /** A new line, a folder with a gapless sequence of turns, has begun. */
  | { readonly say: "line"; readonly hasGap: boolean };
export type ToThread = "snapshot taken" | "finish" | Pick<ThreadData, "listed">;

/** The poll intervals: while turns wait for their batch to fill, and while no turns wait. */
const pollMs = 1_000;
const idleMs = 3_000;
const maxBackoffMs = 30_000;
/** This many failures in a row are not reported, because the node may replace a snapshot while it is being read. */
const harmlessFailures = 3;

const data = workerData as ThreadData;
const port = parentPort!;
const send = (message: FromThread): void => port.postMessage(message);

let progress: ArchiveProgress = { group: 0, files: 0, turn: 0, waitingSinceMs: null, trouble: null };
const reportProgress = (change: Partial<ArchiveProgress>): void => {
  progress = { ...progress, ...change };
  send({ say: "progress", progress });
};

let { listed } = data;
let isLogClosed = false;
let wake = (): void => {};
let snapshotTaken = (): void => {};
port.on("message", (message: ToThread) => {
  if (message === "finish") {
    isLogClosed = true;
    // The node takes no more snapshots, so stop waiting for one.
    snapshotTaken();
    wake();
  } else if (message === "snapshot taken") snapshotTaken();
  else listed = message.listed;
});

const writer = new ArchiveWriter({
  ...data,
  disk: new NodeDisk(),
  store: openStore(data.location),
  batchMs: 10_000,
  batchBytes: 8 * 1024 * 1024,
  nowMs: wallMs,
  takeSnapshot: () =>
    new Promise((resolve) => {
      snapshotTaken = resolve;
      if (isLogClosed) resolve();
      else send({ say: "take snapshot" });
    }),
  listedSorted: () => listed,
  onProgress: reportProgress,
  onLost: (names) => send({ say: "lost", names }),
  onCleaned: ({ trouble, isOnlyHidden }) => {
    reportProgress({ uncleaned: trouble });
    if (isOnlyHidden) send({ say: "only hidden" });
  },
  onLine: (hasGap) => send({ say: "line", hasGap }),
});

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => {
    wake = resolve;
    if (isLogClosed) resolve();
    else void delay(ms).then(resolve);
  });
}

for (let failures = 0; ; ) {
  const wasLogClosed = isLogClosed;
  try {
    const hasMoreWork = await writer.step(wasLogClosed);
    failures = 0;
    if (progress.trouble !== null) reportProgress({ trouble: null });
    if (hasMoreWork) continue;
    if (wasLogClosed) break;
    await pause(progress.waitingSinceMs === null ? idleMs : pollMs);
  } catch (error) {
    failures++;
    const isUnavailable = error instanceof MaceKenError && error.code === "MK_ARCHIVE_UNAVAILABLE";
    if (isUnavailable || failures > harmlessFailures)
      reportProgress({ trouble: messageOf(error), waitingSinceMs: progress.waitingSinceMs ?? wallMs() });
    if (wasLogClosed && failures > harmlessFailures) break;
    await pause(Math.min(maxBackoffMs, pollMs * 2 ** (failures - 1)));
  }
}
// Open connections to S3 would keep the thread alive.
process.exit();
