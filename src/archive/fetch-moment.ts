/**
 * Makes a backup from an archive: a directory with the state after one turn, as `maceken backup` would have made it at
 * that time. The bytes are those that the node wrote; only the last group is rewritten, if it also contains later
 * turns. Sorted files and the files with long answers for idempotency keys are fetched afterwards, once it is known
 * which of them the state needs.
 */
import { turnsIn } from "../kernel/kernel-loader.ts";
import { readManifest, writeManifest } from "../log/disk/data-directory.ts";
import { closeFile, pathIn, type Disk, type DiskFile } from "../log/disk/disk.ts";
import { answersName, segmentName, sortedName } from "../log/disk/file-names.ts";
import { GroupBuffer } from "../log/writing/group-writer.ts";
import type { Frame } from "../log/format/segment-walk.ts";
import { alignFrame, frameHeaderBytes, sealFrame } from "../log/format/group-format.ts";
import { type Moment, sortedIdOf } from "./archive-names.ts";
import { framesOfPiece, type PieceFrame } from "./log-pieces.ts";
import { archiveDamaged, getChecked, type ObjectStore } from "./object-store.ts";
import { listFiles, type NamedFiles, neededFiles, neededPieces } from "./restore-needs.ts";
import { readSnapshotObject } from "./snapshot-copy.ts";
import { isAtOrBefore, type Stretch, type Wanted } from "./stretches.ts";

/** Objects are fetched concurrently, because latency dominates the time for small ones. */
const fetchedAtOnce = 16;
/** Chunks of sorted files are large, so fewer are in memory at a time. */
const sortedAtOnce = 4;

/**
 * Fills the directory, which is empty. `stretch` is the range of turns that contains the wanted one (stretches.ts).
 * Errors: MK_ARCHIVE_UNAVAILABLE, MK_ARCHIVE_DAMAGED, MK_DIRECTORY_FORMAT.
 */
export async function fetchMoment(
  store: ObjectStore,
  stretch: Stretch,
  wanted: Wanted,
  disk: Disk,
  directory: string,
): Promise<Moment> {
  const isReached = ({ turn, ms }: Moment): boolean =>
    wanted !== undefined && ("turn" in wanted ? turn >= wanted.turn : ms > wanted.ms);
  const isIn = (moment: Moment): boolean => isAtOrBefore(moment, wanted);
  const { folder } = stretch;
  const snapshot = stretch.snapshots.findLast(isIn)!;
  const content = await readSnapshotObject(store, folder, snapshot);
  await writeFiles(
    disk,
    directory,
    content.files,
    inOrder(content.parts, (chunk) => getChecked(store, folder, chunk)),
  );
  const manifest = readManifest(disk, directory)!;
  const { salt } = manifest;

  const pieces = neededPieces(snapshot, stretch.pieces, isReached);
  const log = new FetchedLog(disk, directory, salt, snapshot.first - 1);
  let at: Moment = snapshot;
  let piece = 0;
  for await (const bytes of inOrder(pieces, ({ name }) => getChecked(store, folder, name))) {
    const { name, ...last } = pieces[piece++]!;
    const frames = [...framesOfPiece(disk, salt, `${folder}/${name}`, bytes)];
    at = isIn(last) ? last : lastTurnIn(frames, last, isIn);
    for (const frame of frames) log.add(frame, at.turn);
  }
  log.end(at.turn);
  const { restoredAs: _, ...rest } = manifest;
  writeManifest(disk, directory, { ...rest, backup: { turn: at.turn, wallMs: at.ms } });
  return { turn: at.turn, ms: at.ms };
}

/**
 * Returns the last turn for which `isIn` is true. The time of each turn is computed backwards from the last one, `end`.
 */
function lastTurnIn(frames: readonly PieceFrame[], end: Moment, isIn: (moment: Moment) => boolean): Moment {
  const turns = frames.flatMap(({ frame, walk }) =>
    [...walk.entries("", frame)].flatMap(({ bytes }) => [...turnsIn(bytes)]),
  );
  let { ms } = end;
  for (const { turn, elapsedMs } of turns.reverse()) {
    if (turn > end.turn) continue;
    if (isIn({ turn, ms })) return { turn, ms };
    ms -= elapsedMs;
  }
  return { turn: turns.at(-1)!.turn - 1, ms };
}

/** Fetches the files that the state names. Errors: MK_ARCHIVE_UNAVAILABLE, MK_ARCHIVE_DAMAGED. */
export async function fetchFiles(
  store: ObjectStore,
  folder: string,
  named: NamedFiles,
  disk: Disk,
  directory: string,
  onFetched: (bytes: number) => void = () => {},
): Promise<void> {
  const { answers, sorted, missing } = neededFiles(await listFiles(store, folder), named);
  if (missing.length > 0) throw missing[0];
  const get = async ({ name }: { readonly name: string }): Promise<Uint8Array> => {
    const bytes = await getChecked(store, folder, name);
    onFetched(bytes.length);
    return bytes;
  };
  let at = 0;
  for await (const bytes of inOrder(answers, get))
    await writeFiles(disk, directory, [{ name: answersName(answers[at++]!.number), bytes: bytes.length }], [bytes]);
  const files = Array.from(sorted, ([label, { bytes }]) => ({ name: sortedName(sortedIdOf(label).number), bytes }));
  const chunks = [...sorted.values()].flatMap((file) => file.chunks);
  await writeFiles(disk, directory, files, inOrder(chunks, get, sortedAtOnce));
}

/**
 * Like `fetchFiles`, but takes whatever the archive has of each file, without comparing the checksums in the names. The
 * files' own checksums then show what is whole. Errors: MK_ARCHIVE_UNAVAILABLE.
 */
export async function fetchReadable(
  store: ObjectStore,
  folder: string,
  named: NamedFiles,
  disk: Disk,
  directory: string,
  onFetched: (bytes: number) => void,
): Promise<void> {
  const listing = await listFiles(store, folder);
  const { answers, sorted } = neededFiles(listing, named);
  const fetchFile = async (name: string, chunks: readonly { readonly name: string; readonly offset?: number }[]) => {
    const file = disk.create(pathIn(directory, name));
    try {
      for (const { name, offset = 0 } of chunks) {
        const bytes = (await store.get(folder, name)) ?? new Uint8Array(0);
        disk.write(file, offset, bytes, 0, bytes.length);
        onFetched(bytes.length);
      }
    } finally {
      closeFile(disk, file);
    }
  };
  for (const object of answers) await fetchFile(answersName(object.number), [object]);
  for (const label of named.sorted)
    await fetchFile(sortedName(sortedIdOf(label).number), sorted.get(label)?.chunks ?? listing.sorted.get(label) ?? []);
}

/** Fetches several items concurrently, and yields them in order. */
async function* inOrder<T>(
  items: readonly T[],
  get: (item: T) => Promise<Uint8Array>,
  atOnce = fetchedAtOnce,
): AsyncGenerator<Uint8Array, void> {
  const coming: Promise<Uint8Array>[] = [];
  for (const item of items) {
    const one = get(item);
    // Avoid an unhandled rejection; the error is thrown when the promise is awaited below.
    one.catch(() => {});
    coming.push(one);
    if (coming.length === atOnce) yield await coming.shift()!;
  }
  for (const one of coming) yield await one;
}

async function writeFiles(
  disk: Disk,
  directory: string,
  files: readonly { readonly name: string; readonly bytes: number }[],
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<void> {
  let file = 0;
  let at = 0;
  let open: DiskFile | undefined;
  for await (const chunk of chunks) {
    for (let from = 0; from < chunk.length;) {
      const { name, bytes } = files[file]!;
      open ??= disk.create(pathIn(directory, name));
      const length = Math.min(chunk.length - from, bytes - at);
      disk.write(open, at, chunk, from, length);
      from += length;
      at += length;
      if (at < bytes) continue;
      closeFile(disk, open);
      open = undefined;
      file++;
      at = 0;
    }
  }
}

/**
 * Writes the segments of the fetched directory. Each frame goes into the segment that it came from, because its
 * checksum covers the segment's number.
 */
class FetchedLog {
  /** The last group written. */
  group: number;
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #salt: number;
  readonly #firstGroup: number;
  readonly #checksums: number[] = [];
  #segment: { readonly use: number; readonly file: DiskFile; at: number } | undefined;
  #last: Frame | undefined;

  constructor(disk: Disk, directory: string, salt: number, before: number) {
    this.#disk = disk;
    this.#directory = directory;
    this.#salt = salt;
    this.group = before;
    this.#firstGroup = before + 1;
  }

  /** Adds the frame's turns up to `lastTurn`. Errors: MK_ARCHIVE_DAMAGED. */
  add({ frame, walk }: PieceFrame, lastTurn: number): void {
    const { group, use, baseTurn, payloadCrc } = frame;
    if (group <= this.group) {
      // A group is archived twice if one process died and the next one resumed. The copies must be equal.
      if (group < this.#firstGroup || this.#checksums[group - this.#firstGroup] === payloadCrc) return;
      throw archiveDamaged(
        `two processes ran this node at once: the archive has group ${group} twice, with different turns`,
      );
    }
    if (baseTurn >= lastTurn) return;
    if (group > this.group + 1) throw archiveDamaged(`group ${this.group + 1} of the log is missing in the archive`);
    const bytes =
      frame.lastTurn <= lastTurn
        ? walk.bytes.subarray(frame.offset, frame.offset + frameHeaderBytes + frame.payloadBytes)
        : this.#shortened({ frame, walk }, lastTurn);
    if (this.#segment?.use !== use) {
      if (this.#segment !== undefined) closeFile(this.#disk, this.#segment.file);
      this.#segment = { use, file: this.#disk.create(pathIn(this.#directory, segmentName(use))), at: 0 };
    }
    this.#disk.write(this.#segment.file, this.#segment.at, bytes, 0, bytes.length);
    this.#segment.at += alignFrame(bytes.length);
    this.#checksums.push(payloadCrc);
    this.#last = frame;
    this.group = group;
  }

  #shortened({ frame, walk }: PieceFrame, lastTurn: number): Uint8Array {
    const buffer = new GroupBuffer(frame.baseTurn);
    for (const { bytes } of walk.entries("", frame)) {
      const within = [...turnsIn(bytes)].filter(({ turn }) => turn <= lastTurn).at(-1);
      if (within !== undefined) buffer.add(bytes.subarray(0, within.end), within.turn);
    }
    const payloadBytes = buffer.frameBytes - frameHeaderBytes;
    const bytes = buffer.bytes.subarray(0, buffer.frameBytes);
    sealFrame(this.#disk, this.#salt, bytes, { ...frame, lastTurn, payloadBytes });
    return bytes;
  }

  /** Writes a mark, a frame without turns, which proves that the last group belongs to the log. */
  end(lastTurn: number): void {
    if (this.#segment === undefined) return;
    const bytes = new Uint8Array(frameHeaderBytes);
    const { group } = this;
    const mark = { ...this.#last!, baseTurn: lastTurn, lastTurn, durableGroup: group, payloadBytes: 0 };
    sealFrame(this.#disk, this.#salt, bytes, mark);
    this.#disk.write(this.#segment.file, this.#segment.at, bytes, 0, bytes.length);
    closeFile(this.#disk, this.#segment.file);
  }
}
