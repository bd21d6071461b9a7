/**
 * The worker thread that archives a node's log, so that no turn waits for the archive. It polls the log for as long as
 * that is open, and retries failures with exponential backoff. When the log closes, it archives the remainder and
 * exits. Before a node without data starts, a short-lived thread only looks for lines under its name.
 */
import { parentPort, workerData } from "node:worker_threads";
import { MaceKenError, messageOf } from "../base/error.ts";
import type { SortedFileId } from "../base/sorted-files.ts";
import { delay, wallMs } from "../base/timers-node.ts";
import type { Note } from "../kernel/contract/kernel-effect.ts";
import type { ArchiveProgress } from "../log/disk/kept-for-archive.ts";
import { NodeDisk } from "../log/disk/disk-node.ts";
import { openStore } from "./archive-location.ts";
import { linesIn } from "./archive-names.ts";
import { ArchiveWriter, type ArchiveWriterPorts } from "./archive-writer.ts";
import type { KnownPart } from "./line-owners.ts";

export interface ThreadData
  extends Pick<ArchiveWriterPorts, "keepMs" | "name" | "incarnation" | "grownAfterTurn" | "directory" | "also"> {
  /** The value of `--archive`. */
  readonly location: string;
  readonly current: CurrentFacts;
  /** What an earlier thread has reported last. It holds until the archive has worked. */
  readonly trouble: string | null;
}

/** The main thread sends these again when they have changed. */
export interface CurrentFacts {
  /** The sorted files that the state lists. */
  readonly listed: readonly SortedFileId[];
  readonly parts: readonly KnownPart[] | undefined;
}

/** Asks for a `NameCheckResult`, and for nothing else. */
export interface NameCheck {
  readonly location: string;
  readonly checkedName: string;
}

export interface NameCheckResult {
  /** When the last line with objects under that name began. Absent if there is none. */
  readonly beganMs?: number;
  /** When the last line of any part of that node began. */
  readonly lastMs?: number;
  /** Why the archive could not be read. */
  readonly trouble?: string;
}

export type FromThread =
  | { readonly say: "progress"; readonly progress: ArchiveProgress }
  /** The main thread replies with `snapshot taken`. */
  | { readonly say: "take snapshot" }
  | { readonly say: "note"; readonly note: Note };
export type ToThread = "snapshot taken" | "finish" | CurrentFacts;

/** The poll intervals: while turns wait for their batch to fill, and while no turns wait. */
const pollMs = 1_000;
const idleMs = 3_000;
const maxBackoffMs = 30_000;
/** This many failures in a row are not reported, because the node may replace a snapshot while it is being read. */
const harmlessFailures = 3;

async function checkName({ location, checkedName }: NameCheck): Promise<NameCheckResult> {
  const store = openStore(location);
  const lines = linesIn(await store.folders());
  // The answer covers the parts, so that the operator needs one consent for all of them.
  const last = lines.findLast(({ node }) => node.replace(/\.\d+$/, "") === checkedName.replace(/\.\d+$/, ""));
  // The second listing is short, unlike that of a line with a snapshot.
  for (const { folder, beganMs } of lines.filter(({ node }) => node === checkedName).reverse())
    if ((await store.list(folder, "snapshot-")).length > 0 || (await store.list(folder, "")).length > 0)
      return { beganMs, lastMs: last!.beganMs };
  return {};
}

const port = parentPort!;
if ("checkedName" in workerData) {
  port.postMessage(await checkName(workerData).catch((error: unknown) => ({ trouble: messageOf(error) })));
  process.exit();
}

const data = workerData as ThreadData;
const send = (message: FromThread): void => port.postMessage(message);
const inform = (message: string): void => send({ say: "note", note: { level: "info", message } });
const warn = (what: string, more: Partial<Note> = {}): void =>
  send({ say: "note", note: { level: "warn", ...more, message: `the archive in ${data.location} ${what}` } });
const andOthers = ([first, ...others]: readonly string[]): string =>
  others.length === 0 ? first! : `${first} and ${others.length} more`;

let progress: ArchiveProgress = { group: 0, files: 0, turn: 0, waitingSinceMs: null, trouble: data.trouble };
const reportProgress = (change: Partial<ArchiveProgress>): void => {
  progress = { ...progress, ...change };
  send({ say: "progress", progress });
};

let { current } = data;
const logClosed = new AbortController();
let hasNotedVersions = false;
let snapshotTaken = (): void => {};
port.on("message", (message: ToThread) => {
  if (message === "finish") {
    logClosed.abort();
    // The node takes no more snapshots, so stop waiting for one.
    snapshotTaken();
  } else if (message === "snapshot taken") snapshotTaken();
  else current = message;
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
      if (logClosed.signal.aborted) resolve();
      else send({ say: "take snapshot" });
    }),
  listedSorted: () => current.listed,
  parts: () => current.parts,
  onProgress: reportProgress,
  onNamesakes: (folders) =>
    warn(`has turns of another node called ${data.name}: ${andOthers(folders.toReversed())}`, {
      code: "MK_ARCHIVE_OTHER_NODE",
    }),
  onLost(names) {
    const remedy = "Remove any rule of the store that deletes old objects, and run `maceken archive --verify`.";
    warn(`has lost files, which are uploaded again: ${andOthers(names)}`, {
      code: "MK_ARCHIVE_DAMAGED",
      fields: { remedy },
    });
  },
  onCleaned({ trouble, isOnlyHidden }) {
    reportProgress({ uncleaned: trouble });
    if (isOnlyHidden && !hasNotedVersions)
      inform(
        `${data.location} keeps old versions of the objects that the node removes: only a lifecycle rule of the bucket frees their space`,
      );
    hasNotedVersions ||= isOnlyHidden;
  },
  onLine(hasGap) {
    if (hasGap)
      warn(
        "has a gap: some turns were not archived before the node needed their space, or before it grew. `maceken archive` shows it",
      );
    else if (progress.trouble === null) inform(`from now on, every turn is archived in ${data.location}`);
  },
});

const pause = (ms: number): Promise<void> => delay(ms, undefined, { signal: logClosed.signal }).catch(() => {});

for (let failures = 0; ;) {
  const wasLogClosed = logClosed.signal.aborted;
  try {
    const hasMoreWork = await writer.step(wasLogClosed);
    failures = 0;
    if (progress.trouble !== null && writer.isWorking) reportProgress({ trouble: null });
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
