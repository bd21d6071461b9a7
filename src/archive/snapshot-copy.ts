/**
 * Copies a snapshot into an archive, with the other files that a state needs besides the log, long answers and sorted files:
 * manifest, key, and blocks of messages. The files are concatenated and cut into chunks (stored as `parts`), so that
 * each upload is short and the log can be archived in between. A final object lists the chunks and thereby commits the
 * copy.
 */
import { MaceKenError } from "../base/error.ts";
import { readManifest } from "../log/disk/data-directory.ts";
import { pathIn, type Disk, withFile, sizeOfFile } from "../log/disk/disk.ts";
import { blockName, snapshotName } from "../log/disk/file-names.ts";
import { manifestName } from "../log/disk/manifest.ts";
import { readPiece } from "../log/format/piece-file.ts";
import type { SnapshotReader } from "../log/reading/snapshot-reader.ts";
import { type Moment, chunkName, type SnapshotObject, snapshotObjectName } from "./archive-names.ts";
import { getChecked, type ObjectStore, putChecked } from "./object-store.ts";
import type { SortedInventory } from "./sorted-uploads.ts";

/** The format version of an archive's own objects. The log and the node's files have their own versions. */
export const archiveFormat = 1;

/** The content of a snapshot object, as JSON. */
export interface SnapshotContent {
  readonly format: number;
  readonly files: readonly { readonly name: string; readonly bytes: number }[];
  /** The names of the chunks, in order. */
  readonly parts: readonly string[];
  /** Files of answers that existed when the copy was begun, and the last group that was in the archive then. */
  readonly answers: readonly string[];
  readonly group: number;
  /** The sorted files that existed then. Absent if there were none. */
  readonly sorted?: SortedInventory;
}

/** Errors: MK_ARCHIVE_DAMAGED, MK_DIRECTORY_FORMAT. */
export async function readSnapshotObject(
  store: ObjectStore,
  folder: string,
  { name }: SnapshotObject,
): Promise<SnapshotContent> {
  const content = JSON.parse(new TextDecoder().decode(await getChecked(store, folder, name))) as SnapshotContent;
  if (content.format === archiveFormat) return content;
  const what = `${folder}/${name} in the archive has format ${content.format}, which is newer than ${archiveFormat}, the one this version writes`;
  throw new MaceKenError("MK_DIRECTORY_FORMAT", what);
}

export interface SnapshotToCopy {
  readonly disk: Disk;
  readonly directory: string;
  readonly snapshot: SnapshotReader;
  /** Files of other rooms that a node needs. */
  readonly also: readonly string[];
  /** The names of the files of answers that are archived. */
  readonly answers: readonly string[];
  readonly sorted: SortedInventory;
  /** The last group and turn that are in the archive. The snapshot shows no later turn. */
  readonly group: number;
  readonly moment: Moment;
  readonly chunkBytes: number;
}

export class SnapshotCopy {
  readonly #from: SnapshotToCopy;
  readonly #files: { readonly name: string; readonly bytes: number }[];
  readonly #chunks: string[] = [];
  #chunk: Uint8Array | undefined;
  /** The index of the file that is being read, and the offset in it. */
  #file = 0;
  #at = 0;

  /**
   * Checks the files, and throws MK_LOG_DAMAGED for a damaged one. This and later calls throw MK_LOG_READ_FAILED or a DiskError if
   * the node has removed a file.
   */
  constructor(from: SnapshotToCopy) {
    this.#from = from;
    const { disk, directory, also, snapshot } = from;
    const names = [manifestName, ...also, snapshotName(snapshot.sequence), ...snapshot.blocks.map(blockName)];
    this.#files = names.map((name) => ({ name, bytes: sizeOfFile(disk, pathIn(directory, name)) }));
    const { salt } = readManifest(disk, directory)!;
    for (const _ of snapshot.chunks());
    for (const block of snapshot.blocks) readPiece(disk, directory, salt, blockName(block), block);
  }

  get totalBytes(): number {
    return this.#files.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** The last group that was in the archive when the copy began. */
  get group(): number {
    return this.#from.group;
  }

  /**
   * Copies the next chunk. Returns true when the snapshot is in the archive. After MK_ARCHIVE_UNAVAILABLE, call it
   * again.
   */
  async copy(store: ObjectStore, folder: string): Promise<boolean> {
    const { moment, snapshot, group, answers, sorted } = this.#from;
    // Keep the chunk until it is stored, so that a failed upload can be retried.
    this.#chunk ??= this.#read();
    if (this.#chunk.length > 0) {
      this.#chunks.push(await putChecked(store, folder, chunkName(moment.turn, this.#chunks.length), this.#chunk));
      this.#chunk = undefined;
      return false;
    }
    const content: SnapshotContent = {
      format: archiveFormat,
      files: this.#files,
      parts: this.#chunks,
      answers,
      group,
      ...(sorted.archived.length + sorted.others.length > 0 && { sorted }),
    };
    const name = snapshotObjectName({ ...moment, first: snapshot.position.group });
    await putChecked(store, folder, name, new TextEncoder().encode(JSON.stringify(content)));
    return true;
  }

  #read(): Uint8Array {
    const { disk, directory, chunkBytes } = this.#from;
    const chunk = new Uint8Array(chunkBytes);
    let length = 0;
    while (length < chunkBytes && this.#file < this.#files.length) {
      const { name, bytes } = this.#files[this.#file]!;
      const into = chunk.subarray(length, length + Math.min(chunkBytes - length, bytes - this.#at));
      if (withFile(disk, pathIn(directory, name), "read", (file) => disk.read(file, this.#at, into)) !== into.length)
        throw new MaceKenError("MK_LOG_READ_FAILED", `${name} was cut short while it was being read`);
      length += into.length;
      this.#at += into.length;
      if (this.#at < bytes) break;
      this.#file++;
      this.#at = 0;
    }
    return chunk.subarray(0, length);
  }
}
