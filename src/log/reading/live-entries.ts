/**
 * Copies sorted files for a backup, without the entries that no longer count: those that a newer file or the state hides, expired
 * ones, and tombstones. Each copy keeps its number and salt, so the state lists it as it listed the original. The copies are valid only
 * together, and only for the states for which they were filtered. One k-way merge reads and writes all files at once.
 *
 * If damage is skipped, the copy of a damaged file gets marks for its lost entries (sorted/lost-marks.ts), and the older
 * entries that these may have hidden are left out too.
 */
import { type LostRange, onlyKeyOf, type SortedFileId, type SortedMerge } from "../../base/sorted-files.ts";
import { closeFile, type Disk, type DiskFile, pathIn, readWholeFile, writeWholeFile } from "../disk/disk.ts";
import { filteredName, sortedName } from "../disk/file-names.ts";
import { withLogErrors } from "../disk/log-error.ts";
import { FileCursor } from "../sorted/file-cursor.ts";
import { KeyBytes } from "../sorted/key-bytes.ts";
import { isMark, MarksOfFile, marksIn, writeMarks } from "../sorted/lost-marks.ts";
import { SalvageCursor } from "../sorted/salvage-cursor.ts";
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
  /** If this is given, damage is skipped, and it gets each range that the copies have marked as lost. */
  readonly onLost?: ((range: LostRange) => void) | undefined;
  /** Called now and then with about how many more bytes have been read. */
  onRead(bytes: number): void;
}

interface Source {
  readonly cursor: FileCursor<SequentialFile>;
  readonly target: DiskFile;
  readonly writer: SortedFileWriter;
  readonly marks: MarksOfFile;
  /** The file's position in the list of each view, or -1. */
  readonly ranks: readonly number[];
}

const reportEveryBytes = 1024 * 1024;

/** Returns the size of the copies. They are durable on return. Errors: MK_LOG_DAMAGED, and those of a disk. */
export function copyLiveEntries(disk: Disk, copy: LiveCopy): number {
  const { from, to, views, turn, onLost } = copy;
  const ids = new Map(views.flatMap(({ files }) => files.map((id) => [id.number, id] as const)));
  const sources: Source[] = [];
  try {
    return withLogErrors(() => {
      for (const id of ids.values()) {
        const file = new SequentialFile(disk, from, id);
        const marks = new MarksOfFile([]);
        const target = disk.create(pathIn(to, sortedName(id.number)));
        sources.push({
          cursor:
            onLost === undefined ? new FileCursor(file) : new SalvageCursor(disk, file, (mark) => marks.add(mark)),
          marks,
          target,
          writer: new SortedFileWriter(disk, target, id.salt),
          ranks: views.map(({ files }) => files.findIndex(({ number }) => number === id.number)),
        });
        for (const mark of marksIn(file, (pointer) => file.file.readValue(pointer))) marks.add(mark);
      }
      copyEntries(sources, copy);
      for (const { marks } of sources)
        for (const key of marks.all.flatMap((mark) => onlyKeyOf(mark) ?? []))
          if (views.every(({ deleted }) => deleted.has(key))) marks.supersede(key);
      let bytes = 0;
      for (const { writer, target, marks } of sources) {
        writeMarks(writer, marks.all);
        for (const { from, below } of marks.all) onLost?.({ from, below });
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
    for (const source of entriesToKeep(holders, views, sources)) copyEntry(source);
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
  if (!source.cursor.isValid || isMark(source.cursor.key)) return;
  let low = 0;
  for (let high = queue.length; low < high;) {
    const middle = (low + high) >> 1;
    if (queue[middle]!.cursor.key.compare(source.cursor.key) > 0) low = middle + 1;
    else high = middle;
  }
  queue.splice(low, 0, source);
}

/** `all`: the files that have an entry for one key. */
function entriesToKeep(all: readonly Source[], views: readonly SortedView[], sources: readonly Source[]): Source[] {
  const key = all[0]!.cursor.key.decode();
  const marked = sources.filter(({ marks }) => marks.all.length > 0 && marks.covers(key));
  const holders = all.filter((holder) => !marked.some((source) => isNewer(source, holder)));
  for (const source of marked)
    if (views.every((_, view) => source.ranks[view] === -1 || newestOf(holders, view) !== undefined))
      source.marks.supersede(key);
  // Without its tombstone, a deleted key would count as lost.
  const isCovered = marked.some(({ marks }) => marks.covers(key));
  const winners = views.map(({ deleted }, view) => (deleted.has(key) ? undefined : newestOf(holders, view)));
  const kept = holders.filter((source) =>
    views.some(
      (view, at) => winners[at] === source && (isLive(source, key, view) || (isCovered && source.cursor.isTombstone)),
    ),
  );
  // A dead entry stays only if it has to hide one that is kept for another view.
  for (let count = 0; count < kept.length;) {
    count = kept.length;
    for (const [view, winner] of winners.entries())
      if (winner !== undefined && !kept.includes(winner) && newestOf(kept, view) !== undefined) kept.push(winner);
  }
  return kept;
}

function isNewer(source: Source, other: Source): boolean {
  return source.ranks.some((rank, view) => rank >= 0 && rank < other.ranks[view]!);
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
