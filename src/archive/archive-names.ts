/**
 * The names of an archive's folders and objects. A folder is one *line*: a sequence of a node's turns without a gap. An
 * object's name has everything that must be known before the object is read. Its numbers have a fixed width, so that
 * names sort by position in the log.
 *
 * The log is archived in *pieces* of whole *groups*. A group is the records that one group commit has synced, and
 * groups are numbered without gaps.
 */
import type { SortedFileId } from "../base/sorted-files.ts";
import type { StoredObject } from "./object-store.ts";

/** A position in the log: a turn, and the node time of that turn. */
export interface Moment {
  readonly turn: number;
  readonly ms: number;
}

export interface ArchiveLine {
  readonly folder: string;
  readonly node: string;
  /** When the line began, in ms since 1970. */
  readonly beganMs: number;
  /** The first digits of the node's incarnation. */
  readonly incarnation: string;
}

const incarnationDigits = 12;

export function lineOf(node: string, beganMs: number, incarnation: string): ArchiveLine {
  const time = new Date(beganMs).toISOString().replaceAll(/[-:]/g, "");
  const short = incarnation.slice(0, incarnationDigits);
  return { folder: `${node}-${time}-${short}`, node, beganMs, incarnation: short };
}

export function isSameIncarnation(a: ArchiveLine, b: ArchiveLine): boolean {
  return a.node === b.node && a.incarnation === b.incarnation;
}

/** A node, or one of its parts, with the incarnation that it has now. */
export interface LineWriter {
  readonly name: string;
  readonly incarnation: string;
}

export function isWrittenBy(line: ArchiveLine, { name, incarnation }: LineWriter): boolean {
  return line.node === name && incarnation.startsWith(line.incarnation);
}

/** Returns the lines among these folders, in the order in which they began. */
export function linesIn(folders: readonly string[]): ArchiveLine[] {
  const form = /^(.+)-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d\.\d{3})Z-([0-9a-f]+)$/;
  return folders
    .flatMap((folder) => {
      const [, node, year, month, day, hour, minute, second, incarnation] = form.exec(folder) ?? [];
      if (node === undefined) return [];
      const beganMs = Date.parse(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`);
      return [{ folder, node, beganMs, incarnation: incarnation! }];
    })
    .sort((a, b) => a.beganMs - b.beganMs);
}

/**
 * A piece of the log: whole groups, exactly as they are in the segments. `turn` and `ms` are those of its last turn.
 */
export interface LogPiece extends Moment, StoredObject {
  readonly last: number;
  readonly first: number;
}

/**
 * A snapshot with the files that it needs. Together with the log from group `first` on, it can restore every state from
 * `turn` on.
 */
export interface SnapshotObject extends Moment, StoredObject {
  readonly first: number;
}

/** A file of long answers that are kept for idempotency keys. It was archived before the log up to group `last`. */
export interface AnswersObject extends StoredObject {
  readonly last: number;
  readonly number: number;
}

/** A chunk of a sorted file. It was archived before group `last` of the log. */
export interface SortedChunk extends SortedFileId, StoredObject {
  readonly offset: number;
  /** The size of the whole file in its last chunk, and 0 in the others. */
  readonly fileBytes: number;
  readonly last: number;
}

const width = 15;
const digits = (value: number): string => String(value).padStart(width, "0");

export function logPieceName({ last, first, turn, ms }: Omit<LogPiece, "name" | "bytes">): string {
  return `log-${digits(last)}-${digits(first)}-${digits(turn)}-${digits(ms)}`;
}

/** Returns a name that sorts before all pieces that end with this group or a later one. */
export function beforeGroup(group: number): string {
  return `log-${digits(group)}`;
}

export function snapshotObjectName({ first, turn, ms }: Omit<SnapshotObject, "name" | "bytes">): string {
  return `${snapshotPrefix(turn)}${digits(ms)}-${digits(first)}`;
}

export function snapshotPrefix(turn: number): string {
  return `snapshot-${digits(turn)}-`;
}

/**
 * The name of one chunk of a snapshot's files. Their stored prefix is `part`, which has nothing to do with the parts of
 * a node.
 */
export function chunkName(turn: number, number: number): string {
  return `${chunkPrefix(turn)}${digits(number)}`;
}

export function chunkPrefix(turn: number): string {
  return `part-${digits(turn)}-`;
}

export function answersObjectName(last: number, number: number): string {
  return `answers-${digits(last)}-${digits(number)}`;
}

/** The beginning of the names of a sorted file's chunks. Its number alone would not do: a crash may free it for another file. */
export function sortedLabel({ number, salt }: SortedFileId): string {
  return `sorted-${digits(number)}-${digits(salt)}`;
}

export function sortedIdOf(label: string): SortedFileId {
  const [number = 0, salt = 0] = label.split("-").slice(1).map(Number);
  return { number, salt };
}

export function sortedChunkName(chunk: Omit<SortedChunk, "name" | "bytes">): string {
  return `${sortedLabel(chunk)}-${digits(chunk.offset)}-${digits(chunk.fileBytes)}-${digits(chunk.last)}`;
}

/**
 * The name of an empty marker object in the first line after a node has grown to more parts. `turn` is the last turn of
 * the log that the node had before.
 */
export function grownName(turn: number): string {
  return `grown-${digits(turn)}`;
}

function numbersIn(name: string): number[] {
  return name.split("-").slice(1, -1).map(Number);
}

export function logPieceOf(object: StoredObject): LogPiece {
  const [last = 0, first = 0, turn = 0, ms = 0] = numbersIn(object.name);
  return { ...object, last, first, turn, ms };
}

export function snapshotObjectOf(object: StoredObject): SnapshotObject {
  const [turn = 0, ms = 0, first = 0] = numbersIn(object.name);
  return { ...object, turn, ms, first };
}

/** The turn of the snapshot to which a chunk belongs, or that of a marker (`grownName`). */
export function turnInName({ name }: Pick<StoredObject, "name">): number {
  return numbersIn(name)[0] ?? 0;
}

export function isFirstChunk({ name }: Pick<StoredObject, "name">): boolean {
  return name.startsWith("part-") && numbersIn(name)[1] === 0;
}

export function answersObjectOf(object: StoredObject): AnswersObject {
  const [last = 0, number = 0] = numbersIn(object.name);
  return { ...object, last, number };
}

export function sortedChunkOf(object: StoredObject): SortedChunk {
  const [number = 0, salt = 0, offset = 0, fileBytes = 0, last = 0] = numbersIn(object.name);
  return { ...object, number, salt, offset, fileBytes, last };
}
