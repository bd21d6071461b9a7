/**
 * Removes from a node's own files all that its present state does not need, and with it the data of erased keys: dead entries
 * of the sorted files, the log before a new snapshot, the history, and files that wait to be used again.
 */
import { MaceKenError } from "../../base/error.ts";
import type { SortedFileInfo } from "../../base/sorted-files.ts";
import { delay } from "../../base/timers-node.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import type { StoppedKernel } from "../../kernel/stopped-kernel.ts";
import { closeFile, type Disk, pathIn } from "../../log/disk/disk.ts";
import {
  isLogFile,
  listLogFiles,
  listPastFiles,
  snapshotName,
  sortedName,
  answersName,
  blockName,
  filteredName,
} from "../../log/disk/file-names.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import { verifyLog } from "../../log/reading/verify.ts";
import { mergeSteps } from "../../log/sorted/merge-files.ts";
import { SortedFileWriter } from "../../log/sorted/sorted-writer.ts";
import { writeSortedFile } from "../../log/sorted/whole-file.ts";
import { writeLoneSnapshot } from "../../log/writing/lone-snapshot.ts";
import type { TurnLog } from "../../log/writing/turn-log.ts";
import { findsExpired } from "../../keys/sleep/expired-entries.ts";
import type { NodeWriter, PurgedFiles } from "../operators/command-row.ts";
import { randomUint32 } from "../process/random-name.ts";
import { trimCrashNote } from "../process/crash-note-file.ts";
import { countKept, keptCopies } from "../../observe/kept-copies.ts";
import { isOwnPart } from "../../observe/state/peers.ts";
import { waitUntil } from "../process/node-time.ts";

/** An archive needs some seconds to read the old files. One that is down is not waited for. */
const removalTimeoutMs = 60_000;
const deliveryTimeoutMs = 2_000;
const pollMs = 100;

export interface RunningPurge {
  readonly disk: Disk;
  readonly directory: string;
  log(): TurnLog | null;
  /** Takes a snapshot that begins after this call. */
  snapshot(): Promise<void>;
}

/** Errors: those of a merge. */
export async function purgeRunning(
  node: NodeWriter,
  { disk, directory, log, snapshot }: RunningPurge,
): Promise<PurgedFiles> {
  const { kernel } = node;
  const erasing = [...(kernel.state.erasing ?? [])];
  const goesOn = (name: string): boolean =>
    kernel.state.erasing?.has(name) === true && kernel.state.sorted?.stalledErasures?.has(name) !== true;
  while (erasing.some(goesOn)) await delay(pollMs, undefined, { ref: false });
  await awaitDelivery(kernel);
  await expireAnswers(node);
  const counts = [countKept(kernel)];
  await node.operate({ kind: "compact" });
  const lastSorted = kernel.state.sorted?.lastFile ?? 0;
  const lastSegment = log()?.purgeSegments() ?? 0;
  await node.operate({ kind: "notePurge" });
  counts.push(countKept(kernel));
  const { snapshots: before, answers, blocks } = withLogErrors(() => listLogFiles(disk, directory));
  const { lastFile = 0, files: neededAnswers } = kernel.state.answers ?? {};
  const unneeded = [
    ...answers.filter(({ number }) => number <= lastFile && neededAnswers?.has(number) !== true),
    ...blocks.filter(({ number }) => log()?.blocks.isKept(number) === false),
  ];
  await snapshot();
  const newest = withLogErrors(() => listLogFiles(disk, directory)).snapshots.at(-1)?.number ?? 0;
  if (newest <= (before.at(-1)?.number ?? 0))
    throw new MaceKenError("MK_LOG_WRITE_FAILED", "the node has not written the snapshot that replaces its log", {
      remedy:
        "The node's notes say why. Repeat the command when the disk has room, and no other process is taking over.",
    });
  log()?.purgeHistory();
  trimCrashNote(directory);
  const oldFiles = (): string[] => {
    const { segments, free, snapshots, sorted } = listLogFiles(disk, directory);
    const listed = new Set(kernel.state.sorted?.files.map(({ number }) => number));
    const past = listPastFiles(disk, directory);
    return [
      ...[...segments, ...free].filter(({ number }) => number <= lastSegment),
      ...snapshots.filter(({ number }) => number < newest),
      ...past.filter(({ kind, number }) => (kind === "segment" ? number <= lastSegment : number < newest)),
      ...sorted.filter(({ number }) => number <= lastSorted && !listed.has(number)),
      ...unneeded.filter(({ name }) => disk.kind(pathIn(directory, name)) !== null),
    ].map(({ name }) => name);
  };
  const isOver = (): boolean => withLogErrors(oldFiles).length === 0 || Boolean(log()?.archive?.trouble);
  await waitUntil(isOver, removalTimeoutMs, pollMs, { ref: false });
  const remaining = withLogErrors(oldFiles);
  // A database learns of removals only with the next sync, which an idle node never asks for.
  const failure = await new Promise<Error | null>((resolve) => disk.syncDirectory(directory, resolve));
  return withLogErrors(() => {
    if (failure !== null) throw failure;
    const kept = { ...keptCopies(kernel, counts), keepAnswersMs: kernel.limits.idempotencyKeepMs };
    return { oldFiles: remaining, kept };
  });
}

/** Gives the other parts a moment to acknowledge the messages so far. Those that remove rows of global lists name the erased keys. */
async function awaitDelivery(kernel: KernelView): Promise<void> {
  const outboxes = [...kernel.channels.outboxes()].filter(({ peer }) => isOwnPart(kernel, peer));
  const sent = outboxes.map((outbox) => outbox.sent);
  const isDelivered = (): boolean => outboxes.every(({ acknowledged }, at) => acknowledged >= sent[at]!);
  await waitUntil(isDelivered, deliveryTimeoutMs, pollMs, { ref: false });
}

/** By itself, the node looks for expired answers only once a minute. */
async function expireAnswers({ kernel, operate }: NodeWriter): Promise<void> {
  let before: number;
  do {
    before = kernel.state.keys.size;
    await operate({ kind: "expireKeys" });
  } while (kernel.state.keys.size < before);
}

export interface StoppedPurge {
  readonly disk: Disk;
  readonly directory: string;
  readonly salt: number;
  /** Resolves when all changes so far are durable. */
  store(): Promise<void>;
}

/** Changes for a database wait in memory until they are stored. */
const maxUnstoredBytes = 8 * 1024 * 1024;

/**
 * Replaces the log by one snapshot, and the sorted files by one file. The snapshot gets its name when all that it needs is
 * durable, and nothing is removed before that, so a crash leaves the old state or the new one. Errors: those of a disk, and
 * MK_LOG_DAMAGED.
 */
export async function purgeStopped(
  stopped: StoppedKernel,
  kernel: KernelView,
  place: StoppedPurge,
): Promise<PurgedFiles> {
  const { disk, directory, salt } = place;
  const merged = await mergeAll(stopped, kernel, place);
  stopped.operate({ kind: "notePurge", merged });
  // A standby may be following a log in a database, and would go on using the names that it has read.
  const omitsUnusedNames = disk.isInOrder !== true;
  if (omitsUnusedNames) stopped.findUnusedNames();
  const snapshot = stopped.beginSnapshot({ omitsUnusedNames });
  const { atTurn: turn, blocks } = snapshot;
  const { snapshots, unfinished } = withLogErrors(() => listLogFiles(disk, directory));
  const sequence = Math.max(0, ...[...snapshots, ...unfinished].map(({ number }) => number)) + 1;
  withLogErrors(() => {
    const { lastGroup } = verifyLog(disk, directory, salt);
    writeLoneSnapshot(disk, directory, salt, { turn, chunks: snapshot.chunks(), blocks, sequence, lastGroup });
    disk.syncDirectoryNow(directory);
  });
  snapshot.end();
  await place.store();
  const needed = new Set([
    filteredName,
    snapshotName(sequence),
    ...Array.from(blocks, blockName),
    ...Array.from(snapshot.answers.needed, answersName),
    ...(kernel.state.sorted?.files ?? []).map(({ number }) => sortedName(number)),
  ]);
  withLogErrors(() => {
    for (const name of disk.list(directory).sort())
      if (isLogFile(name) && !needed.has(name)) disk.unlink(pathIn(directory, name));
    disk.syncDirectoryNow(directory);
  });
  await place.store();
  const kept = keptCopies(kernel);
  const namesInput = trimCrashNote(directory);
  return { oldFiles: [], kept: { ...kept, crashes: kept.crashes + Number(namesInput) } };
}

async function mergeAll(
  stopped: StoppedKernel,
  { state }: KernelView,
  { disk, directory, store }: StoppedPurge,
): Promise<SortedFileInfo | undefined> {
  const { files = [], lastFile = 0 } = state.sorted ?? {};
  if (files.length === 0) return undefined;
  // A process that died may have left files with the next numbers.
  const last = Math.max(
    lastFile,
    ...withLogErrors(() => listLogFiles(disk, directory)).sorted.map(({ number }) => number),
  );
  const flushed = { number: last + 1, salt: randomUint32() };
  const into = { number: last + 2, salt: randomUint32() };
  writeSortedFile(disk, directory, flushed, stopped.flushedEntries());
  const file = withLogErrors(() => disk.create(pathIn(directory, sortedName(into.number))));
  try {
    const writer = new SortedFileWriter(disk, file, into.salt);
    const merge = { files: [flushed, ...files], dropsTombstones: true, isExpired: findsExpired(state) };
    const steps = mergeSteps(disk, directory, merge, writer);
    for (let storedBytes = 0; withLogErrors(() => steps.next()).done !== true;) {
      if (writer.writtenBytes - storedBytes < maxUnstoredBytes) continue;
      storedBytes = writer.writtenBytes;
      await store();
    }
    return withLogErrors(() => {
      const size = writer.finish();
      disk.syncNow(file);
      disk.syncDirectoryNow(directory);
      return { ...into, ...size, since: 0 };
    });
  } finally {
    closeFile(disk, file);
  }
}
