/**
 * Copies sorted files for a backup, without the entries that no longer count: those that a newer file or the state hides, expired
 * ones, and tombstones. Each copy keeps its number and salt, so the state lists it as it listed the original. The copies are valid only
 * together, and only for the states for which they were filtered. One k-way merge reads and writes all files at once.
 */
import type { SortedFileId, SortedMerge } from "../../base/sorted-files.ts";
import { closeFile, type Disk, type DiskFile, pathIn, readWholeFile, writeWholeFile } from "../disk/disk.ts";
import { filteredName, sortedName } from "../disk/file-names.ts";
import { withLogErrors } from "../disk/log-error.ts";
import { FileCursor } from "../sorted/file-cursor.ts";
import { KeyBytes } from "../sorted/key-bytes.ts";
import { SequentialFile } from "../sorted/sequential-file.ts";
import { SortedFileWriter } from "../sorted/sorted-writer.ts";

/** What a node's state says about its sorted files. */
export interface SortedView {
  /** The newest first. */
  readonly files: readonly SortedFileId[];
  readonly deleted: ReadonlySet<string>;
  /** As in a merge, such an entry counts as a tombstone. Of a long value, it gets only the beginning. */
  readonly isExpired?: SortedMerge["isExpired"];
}

export interface LiveCopy {
  readonly from: string;
  readonly to: string;
  /** The copies keep what is live in any of these states. */
  readonly views: readonly SortedView[];
  /** The last turn of the copied log. One of the views is the state after it. */
  readonly turn: number;
  /** Called now and then with about how many more bytes have been read. */
  onRead(bytes: number): void;
}

interface Source {
  readonly cursor: FileCursor<SequentialFile>;
  readonly target: DiskFile;
  readonly writer: SortedFileWriter;
  /** The file's position in the list of each view, or -1. */
  readonly ranks: readonly number[];
}

const reportEveryBytes = 1024 * 1024;

/** Returns the size of the copies. They are durable on return. Errors: MK_LOG_DAMAGED, and those of a disk. */
export function copyLiveEntries(disk: Disk, copy: LiveCopy): number {
  const { from, to, views, turn } = copy;
  const ids = new Map(views.flatMap(({ files }) => files.map((id) => [id.number, id] as const)));
  const sources: Source[] = [];
  try {
    return withLogErrors(() => {
      for (const id of ids.values()) {
        const target = disk.create(pathIn(to, sortedName(id.number)));
        sources.push({
          cursor: new FileCursor(new SequentialFile(disk, from, id)),
          target,
          writer: new SortedFileWriter(disk, target, id.salt),
          ranks: views.map(({ files }) => files.findIndex(({ number }) => number === id.number)),
        });
      }
      copyEntries(sources, copy);
      let bytes = 0;
      for (const { writer, target } of sources) {
        bytes += writer.finish().bytes;
        disk.syncNow(target);
      }
      const marker = pathIn(to, filteredName);
      if (disk.kind(marker) !== null) disk.unlink(marker);
      writeWholeFile(disk, marker, [Uint8Array.from(`${turn}\n`, (digit) => digit.charCodeAt(0))]);
      disk.syncDirectoryNow(to);
      return bytes;
    });
  } finally {
    for (const { cursor, target } of sources) {
      cursor.source.file.close();
      closeFile(disk, target);
    }
  }
}

/** The sorted files of the directory do not show the states before this turn. Returns 0 if they were never filtered. */
export function filteredAtTurn(disk: Disk, directory: string): number {
  const marker = pathIn(directory, filteredName);
  return withLogErrors(() => {
    if (disk.kind(marker) === null) return 0;
    const turn = Number.parseInt(String.fromCharCode(...readWholeFile(disk, marker).subarray(0, 20)), 10);
    return Number.isNaN(turn) ? Infinity : turn;
  });
}

function copyEntries(sources: readonly Source[], { views, onRead }: LiveCopy): void {
  /** The sources that have more entries. The one with the lowest key is the last. */
  const queue: Source[] = [];
  for (const source of sources) {
    source.cursor.seek(new KeyBytes());
    enqueue(queue, source);
  }
  let unreportedBytes = 0;
  while (queue.length > 0) {
    const holders = [queue.pop()!];
    while (queue.at(-1)?.cursor.key.compare(holders[0]!.cursor.key) === 0) holders.push(queue.pop()!);
    for (const source of entriesToKeep(holders, views)) copyEntry(source);
    for (const source of holders) {
      const { cursor } = source;
      unreportedBytes += cursor.key.length + (cursor.longValue ?? cursor.inlineValue).length;
      cursor.step(1);
      enqueue(queue, source);
    }
    if (unreportedBytes < reportEveryBytes) continue;
    onRead(unreportedBytes);
    unreportedBytes = 0;
  }
}

function enqueue(queue: Source[], source: Source): void {
  if (!source.cursor.isValid) return;
  let low = 0;
  for (let high = queue.length; low < high; ) {
    const middle = (low + high) >> 1;
    if (queue[middle]!.cursor.key.compare(source.cursor.key) > 0) low = middle + 1;
    else high = middle;
  }
  queue.splice(low, 0, source);
}

/** `holders`: the files that have an entry for one key. */
function entriesToKeep(holders: readonly Source[], views: readonly SortedView[]): Source[] {
  const key = holders[0]!.cursor.key.decode();
  const winners = views.map(({ deleted }, view) => (deleted.has(key) ? undefined : newestOf(holders, view)));
  const kept = holders.filter((source) =>
    views.some((view, at) => winners[at] === source && isLive(source, key, view)),
  );
  // A dead entry stays only if it has to hide one that is kept for another view.
  for (let count = 0; count < kept.length; ) {
    count = kept.length;
    for (const [view, winner] of winners.entries())
      if (winner !== undefined && !kept.includes(winner) && newestOf(kept, view) !== undefined) kept.push(winner);
  }
  return kept;
}

function isLive({ cursor }: Source, key: string, { isExpired }: SortedView): boolean {
  if (cursor.isTombstone) return false;
  if (isExpired === undefined) return true;
  const { longValue } = cursor;
  return !isExpired(key, longValue === undefined ? cursor.inlineValue : cursor.source.chunks(longValue).next().value!);
}

function newestOf(sources: readonly Source[], view: number): Source | undefined {
  let newest: Source | undefined;
  for (const source of sources) {
    const rank = source.ranks[view]!;
    if (rank >= 0 && (newest === undefined || rank < newest.ranks[view]!)) newest = source;
  }
  return newest;
}

function copyEntry({ cursor, writer }: Source): void {
  const { key, longValue } = cursor;
  if (longValue === undefined) writer.add(key, cursor.isTombstone ? null : cursor.inlineValue);
  else for (const _ of writer.addChunks(key, cursor.source.chunks(longValue)));
}
