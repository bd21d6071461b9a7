/**
 * Turns changes of files into the plan for one statement. Each file has an id that is never reused, so a rename moves
 * no content, and the content of a removed file can be deleted later. This file performs no I/O.
 */
import type { FileChange } from "../log/disk/mirrored-disk.ts";

/** Names of files, with the ids of their content. */
export type FileIds = ReadonlyMap<string, string>;

export interface FilePiece {
  readonly file: string;
  readonly position: number;
  readonly bytes: Buffer;
}

export interface CommitPlan {
  /** The files after the commit. */
  readonly files: FileIds;
  readonly removed: readonly string[];
  /** The names that are new or have other content now, with their ids. */
  readonly named: readonly (readonly [string, string])[];
  readonly pieces: readonly FilePiece[];
  /** Ids of content that nothing names any more. */
  readonly dead: readonly string[];
}

/** Long writes are cut into pieces, so that a reader can fetch them in small portions. */
const pieceBytes = 256 * 1024;

export function planCommit(changes: readonly FileChange[], before: FileIds, seq: number): CommitPlan {
  const [change] = changes;
  const id = change?.kind === "write" && changes.length === 1 ? before.get(change.name) : undefined;
  // This is the fast path: nearly all commits append to the log, and a caller waits for each.
  if (change?.kind === "write" && id !== undefined && change.bytes.length <= pieceBytes) {
    const piece = { file: id, position: change.position, bytes: asBuffer(change.bytes) };
    return { files: before, removed: [], named: [], pieces: [piece], dead: [] };
  }
  const files = new Map(before);
  const written: { readonly file: string; readonly position: number; end: number; readonly parts: Uint8Array[] }[] = [];
  for (const [index, change] of changes.entries()) {
    const { name } = change;
    const file = files.get(name);
    if (change.kind !== "write") {
      files.delete(name);
      if (change.kind === "rename" && file !== undefined) files.set(change.to, file);
      continue;
    }
    const id = file ?? `${seq}.${index}`;
    if (file === undefined) files.set(name, id);
    const { position, bytes } = change;
    const last = written.at(-1);
    if (last?.file === id && last.end === position) {
      last.parts.push(bytes);
      last.end += bytes.length;
    } else written.push({ file: id, position, end: position + bytes.length, parts: [bytes] });
  }
  const living = new Set(files.values());
  return {
    files,
    removed: [...before.keys()].filter((name) => !files.has(name)),
    named: [...files].filter(([name, id]) => before.get(name) !== id),
    pieces: written
      .filter(({ file }) => living.has(file))
      .flatMap(({ file, position, parts }) => [...cut(file, position, parts)]),
    dead: [...before.values()].filter((id) => !living.has(id)),
  };
}

function* cut(file: string, position: number, parts: readonly Uint8Array[]): Iterable<FilePiece> {
  const whole = parts.length === 1 ? asBuffer(parts[0]!) : Buffer.concat(parts);
  for (let at = 0; at < whole.length; at += pieceBytes)
    yield { file, position: position + at, bytes: whole.subarray(at, at + pieceBytes) };
}

function asBuffer({ buffer, byteOffset, byteLength }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, byteLength);
}
