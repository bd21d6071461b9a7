/**
 * Copies everything that a recovery would read into another directory: for backups and restores.
 *
 * The manifest is written last and says what the copy is. Until then a marker file says that the copy is incomplete, so
 * an interrupted copy is never taken for a data directory (K8). A running node can be copied: files may appear and
 * vanish meanwhile, so the result is either a whole prefix of the node's turns, or is found damaged and must be tried
 * again. The copy is checked in the same way as at a start. Whether the directory may be copied is for the caller to
 * decide. The caller also copies the sorted files, because only the state says which of them count.
 */
import { MaceKenError, unlessThrown } from "../../base/error.ts";
import { isDamage } from "../../base/sorted-files.ts";
import { readManifest, writeManifest } from "../disk/data-directory.ts";
import { closeFile, pathIn, type Disk, type DiskFile, writeWholeFile } from "../disk/disk.ts";
import {
  answersName,
  blockName,
  filteredName,
  isLogFile,
  listLogFiles,
  type NumberedFile,
} from "../disk/file-names.ts";
import { frameHeaderBytes, sealFrame } from "../format/group-format.ts";
import { damaged } from "../disk/log-error.ts";
import { manifestName, unfinishedName, type Manifest } from "../disk/manifest.ts";
import { readPiece, blockHeader } from "../format/piece-file.ts";
import { readSegment } from "../format/scan.ts";
import { type Frame, SegmentWalk } from "../format/segment-walk.ts";
import { anchorOf } from "./recover.ts";
import { SnapshotReader } from "./snapshot-reader.ts";
import { type LogReport, verifyLog } from "./verify.ts";

export interface CopyOptions {
  readonly from: string;
  /** A directory that is missing, or empty except for what `clearUnfinished` leaves. */
  readonly to: string;
  readonly salt: number;
  /** Names of files that belong to other rooms; they are copied as they are. */
  readonly also: readonly string[];
  /** Leaves out the groups that the snapshot has replaced, which may hold data that were erased since. */
  readonly omitsReplaced?: boolean;
  /** Called right after each segment has been read, while the files that its records list are still there. */
  onSegmentRead?(): void;
  /** If this is given, a damaged file of answers becomes an empty one, and it gets the file's number. */
  readonly onLostAnswers?: ((number: number) => void) | undefined;
  /** Called when the copy has been checked, before it gets its manifest. It may add files. */
  readonly amend?: ((log: Pick<LogReport, "lastTurn" | "lastGroup">) => void) | undefined;
  /** Makes the manifest of the copy, given its last turn. */
  manifest(turn: number): Manifest;
}

export interface Copied {
  readonly turn: number;
  readonly bytes: number;
}

const pieceBytes = 1024 * 1024;

/**
 * The copy is durable on return. Errors: MK_LOG_DAMAGED; a DiskError if a file vanished during the copy or the disk
 * fails.
 */
export function copyDirectory(disk: Disk, options: CopyOptions): Copied {
  const { from, to, salt, also, manifest } = options;
  markUnfinished(disk, to);
  let bytes = 0;
  const { segments, snapshots, answers } = listLogFiles(disk, from);
  const newest = snapshots.at(-1);
  const snapshot = newest === undefined ? null : new SnapshotReader(disk, from, newest.number, salt);
  const lastOmitted = options.omitsReplaced === true ? anchorOf(snapshot).group : 0;
  // The newest segment first: the older ones are complete by then, and segments that are begun later are left out.
  for (const segment of segments.toReversed()) bytes += copySegment(disk, options, segment, lastOmitted);
  // List the answer files again: each was durable before the records that name it, which have just been copied. A file
  // that vanishes during the copy is no longer needed by the node, because it has installed a newer snapshot.
  const answersNow = [...answers, ...listLogFiles(disk, from).answers].map(({ name }) => name);
  const names = [...also, ...new Set(answersNow)];
  if (snapshot !== null) names.push(newest!.name, ...snapshot.blocks.map(blockName));
  if (disk.kind(pathIn(from, filteredName)) !== null) names.push(filteredName);
  for (const name of names) bytes += copyFile(disk, pathIn(from, name), pathIn(to, name));
  const { onLostAnswers } = options;
  if (onLostAnswers !== undefined)
    for (const { number } of listLogFiles(disk, to).answers)
      if (emptyIfDamaged(disk, to, salt, number)) onLostAnswers(number);
  const { problem, lastTurn, lastGroup } = verifyLog(disk, to, salt);
  if (problem !== null) throw problem;
  if (lastTurn === 0) throw damaged("log", 0, "there is no turn in it");
  options.amend?.({ lastTurn, lastGroup });
  disk.syncDirectoryNow(to);
  writeManifest(disk, to, manifest(lastTurn));
  markFinished(disk, to);
  return { turn: lastTurn, bytes };
}

/**
 * Replaces a file of answers that is damaged or missing by one without answers, and returns whether it has. A repeated
 * request then gets MK_LOG_DAMAGED, and does not run again.
 */
export function emptyIfDamaged(disk: Disk, directory: string, salt: number, number: number): boolean {
  try {
    readPiece(disk, directory, salt, answersName(number), number);
    return false;
  } catch (error) {
    if (!isDamage(error)) throw error;
  }
  const path = pathIn(directory, answersName(number));
  if (disk.kind(path) !== null) disk.unlink(path);
  writeWholeFile(disk, path, [blockHeader(disk, salt, number, new Uint8Array(0))]);
  disk.syncDirectoryNow(directory);
  return true;
}

/**
 * Copies the files of a node that does not run, with its history and whatever damage they have. The copy is a backup made at `wallMs`,
 * unless its manifest is damaged, and is durable on return. Errors: DiskErrors.
 */
export function copyAsItIs(
  disk: Disk,
  { from, to, also, wallMs }: Pick<CopyOptions, "from" | "to" | "also"> & { readonly wallMs: number },
  onCopied?: (bytes: number) => void,
): void {
  markUnfinished(disk, to);
  clearUnfinished(disk, to, also);
  const copy = (name: string): number => copyFile(disk, pathIn(from, name), pathIn(to, name), onCopied);
  for (const name of disk.list(from))
    if ((isLogFile(name) && !name.startsWith("free-")) || also.includes(name)) copy(name);
  disk.syncDirectoryNow(to);
  const manifest = unlessThrown(MaceKenError, () => readManifest(disk, from));
  if (manifest === undefined) copy(manifestName);
  else if (manifest !== null)
    writeManifest(disk, to, { ...manifest, backup: { turn: verifyLog(disk, to, manifest.salt).lastTurn, wallMs } });
  markFinished(disk, to);
}

/** Creates the directory if it is missing. As soon as it has no manifest, it counts as an interrupted copy. */
export function markUnfinished(disk: Disk, directory: string): void {
  disk.makeDirectory(directory);
  const mark = pathIn(directory, unfinishedName);
  if (disk.kind(mark) === null) closeFile(disk, disk.create(mark));
  disk.syncDirectoryNow(directory);
}

export function markFinished(disk: Disk, directory: string): void {
  disk.unlink(pathIn(directory, unfinishedName));
  disk.syncDirectoryNow(directory);
}

/** Whether the directory holds an interrupted copy, which is useless and safe to clear. */
export function isUnfinished(disk: Disk, directory: string): boolean {
  return disk.kind(pathIn(directory, unfinishedName)) !== null && disk.kind(pathIn(directory, manifestName)) === null;
}

/** Removes the files of an interrupted copy, the manifest first; the marker file stays. */
export function clearUnfinished(disk: Disk, directory: string, also: readonly string[]): void {
  if (disk.kind(pathIn(directory, manifestName)) !== null) {
    disk.unlink(pathIn(directory, manifestName));
    // A power failure must not leave the manifest with an incomplete log.
    disk.syncDirectoryNow(directory);
  }
  for (const name of disk.list(directory))
    if (isLogFile(name) || also.includes(name) || name === `${manifestName}.tmp`) disk.unlink(pathIn(directory, name));
}

/**
 * Copies the frames of a segment without the unused space behind them. Includes the header of a torn frame, because it
 * says what was durable before it. One mark, a frame without records, takes the place of the groups up to
 * `lastOmitted`, so that the segment keeps its epoch and still begins with a frame.
 */
function copySegment(
  disk: Disk,
  { from, to, salt, onSegmentRead }: CopyOptions,
  { name, number: use }: NumberedFile,
  lastOmitted: number,
): number {
  const walk = new SegmentWalk(disk, salt, use, readSegment(disk, pathIn(from, name), null));
  onSegmentRead?.();
  let length = 0;
  let omitted: Frame | undefined;
  for (let frame = walk.next(); frame !== null; frame = walk.next()) {
    length = Math.max(length, frame.whole ? frame.end : frame.offset + frameHeaderBytes);
    if (frame.whole && frame.payloadBytes > 0 && frame.group <= lastOmitted) omitted = frame;
  }
  // This is the next segment, which was just created and is still empty.
  if (walk.length === 0) return 0;
  // No frames: a preallocated segment, with zeros or what was deleted long ago, or an unknown layout. Keep the first
  // header, so that the check of the copy can name an unknown layout as the reason.
  if (length === 0) length = Math.min(walk.length, frameHeaderBytes);
  const bytes = new Uint8Array(length);
  bytes.set(walk.bytes.subarray(0, Math.min(length, walk.length)));
  const kept = bytes.subarray(omitted === undefined ? 0 : omitted.end - frameHeaderBytes);
  if (omitted !== undefined)
    sealFrame(disk, salt, kept, {
      ...omitted,
      baseTurn: omitted.lastTurn,
      durableGroup: omitted.group,
      payloadBytes: 0,
    });
  writeWholeFile(disk, pathIn(to, name), [kept]);
  return kept.length;
}

/** Copies a file and returns its size. The content is durable on return, but the name is not. */
export function copyFile(disk: Disk, from: string, to: string, onCopied?: (bytes: number) => void): number {
  let total = 0;
  for (const bytes of copyInSteps(disk, from, to)) {
    total += bytes;
    onCopied?.(bytes);
  }
  return total;
}

/** Like `copyFile`, but yields the size of each piece that it has written, so that the caller can wait for a slow disk. */
export function* copyInSteps(disk: Disk, from: string, to: string): Generator<number, void> {
  const source = disk.open(from, "read");
  let target: DiskFile | undefined;
  try {
    const size = disk.size(source);
    target = disk.create(to);
    const buffer = new Uint8Array(Math.min(pieceBytes, size));
    for (let at = 0; at < size; at += pieceBytes) {
      const piece = buffer.subarray(0, Math.min(pieceBytes, size - at));
      if (disk.read(source, at, piece) !== piece.length)
        throw new MaceKenError("MK_LOG_READ_FAILED", `${from} was cut short while it was being read`);
      disk.write(target, at, piece, 0, piece.length);
      yield piece.length;
    }
    disk.syncNow(target);
  } finally {
    closeFile(disk, source);
    if (target !== undefined) closeFile(disk, target);
  }
}
