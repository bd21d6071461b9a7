/**
 * Writes the files of a log in PostgreSQL into a directory, as they were after a commit, and updates them
 * incrementally. The database is only read. A *piece* is a row with a range of a file's bytes, identified by its commit
 * (`seq`) and its index in that commit (`part`). Pieces arrive in the order of their commits, so a sorted file is
 * complete before the record that lists it.
 */
import { createHash } from "node:crypto";
import { messageOf } from "../base/error.ts";
import { type Disk, type DiskFile, pathIn, sizeOfFile, withFile } from "../log/disk/disk.ts";
import { isSortedFile } from "../log/disk/file-names.ts";
import type { DatabaseSession, QueryAnswer, Row } from "./session.ts";
import { unusable } from "./working-directory.ts";

/** The files in the directory, by name: the ids of their content in the database, and their sizes. */
export interface LaidOut {
  readonly ids: ReadonlyMap<string, string>;
  readonly sizes: ReadonlyMap<string, number>;
}

export interface FileCopyOptions {
  /** The files that the directory has after commit `seq`. Without it, the directory may have only sorted files of the log. */
  readonly known?: LaidOut & { readonly seq: number };
  /** Leaves out the sorted files, for a reader that needs none. */
  readonly skipsSorted?: boolean | undefined;
  /** Sorted files that the owner has removed stay until `dropReplaced`, because a state in memory may still list them. */
  readonly keepsReplaced?: boolean;
}

/** Called after each portion of an update that is not its last, with the bytes that the update has fetched so far. */
export type OnFetched = (bytes: number) => void;

/** A query scans twice as many pieces as the last answer had, within these bounds. */
const firstPieces = 32;
const maxPieces = 4096;
/** An answer ends with the piece that reaches this size. Pieces have 256 KiB at most. */
const portionBytes = 4 * 1024 * 1024;
/** This bound is higher than the number of pieces in any commit. */
const maxParts = 2 ** 31 - 1;

/**
 * Reads the names of all files, and the next pieces of their content in the order in which they were written. A single
 * statement sees a consistent commit.
 */
const piecesAfter = (
  after: string,
  ofFiles = "",
): string => `SELECT name, file, NULL::bigint AS seq, NULL::int AS part, NULL::bigint AS position, NULL::bytea AS bytes FROM maceken_files WHERE node = $1
  UNION ALL (SELECT NULL, file, seq, part, position, bytes FROM (
    SELECT *, sum(length(bytes)) OVER (ORDER BY seq, part ROWS UNBOUNDED PRECEDING) - length(bytes) AS before FROM (
      SELECT next.* FROM maceken_files named, LATERAL (
        SELECT file, seq, part, position, bytes FROM maceken_pieces WHERE node = $1 AND file = named.file AND (seq, part) > (${after}) ORDER BY seq, part LIMIT $4
      ) next WHERE named.node = $1${ofFiles} ORDER BY seq, part LIMIT $4
    ) found
  ) counted WHERE before < $5 ORDER BY seq, part)`;

const allPieces = piecesAfter("$2, $3");
const piecesWithoutSorted = piecesAfter("$2, $3", " AND named.name NOT LIKE 'sorted-%'");
/** For a file that was in the directory already, `$6` has the commit up to which it is complete. */
const reusedSeq = "($6::jsonb ->> named.file)::bigint";
const piecesNotReused = piecesAfter(
  `greatest($2::bigint, ${reusedSeq}), CASE WHEN ${reusedSeq} >= $2::bigint THEN ${maxParts} ELSE $3::int END`,
);

/** The log must not change during the call, so the caller has to own it or to read within one transaction. */
export async function layOut(
  session: DatabaseSession,
  node: string,
  directory: string,
  options: FileCopyOptions & { readonly onFetched?: OnFetched | undefined } = {},
): Promise<LaidOut> {
  const copy = new FileCopy(node, directory, options);
  await copy.update(session, options.onFetched);
  return copy;
}

export class FileCopy implements LaidOut {
  readonly #node: string;
  readonly #directory: string;
  readonly #options: FileCopyOptions;
  readonly #sizes = new Map<string, number>();
  /** The last piece that was written. */
  #last: readonly unknown[] = [0, 0];
  #maxPieces = firstPieces;
  /** For each file that was in the directory already, its last commit there. Undefined until the directory was examined. */
  #reused: Map<string, number> | undefined;
  /** The names of sorted files that are in the directory, but no longer in the log. */
  readonly #replaced = new Set<string>();
  ids: ReadonlyMap<string, string> = new Map();

  constructor(node: string, directory: string, options: FileCopyOptions = {}) {
    this.#node = node;
    this.#directory = directory;
    this.#options = options;
    const { known } = options;
    if (known === undefined) return;
    this.#reused = new Map();
    this.ids = known.ids;
    for (const [name, file] of known.ids) this.#sizes.set(file, known.sizes.get(name)!);
    this.#last = [known.seq, maxParts];
  }

  get sizes(): ReadonlyMap<string, number> {
    return new Map(Array.from(this.ids, ([name, file]) => [name, this.#sizes.get(file)!]));
  }

  /** Brings the files to the state of the last commit, or of one during the call. Errors: MK_DIRECTORY_UNUSABLE. */
  async update(session: DatabaseSession, onFetched?: OnFetched): Promise<void> {
    this.#reused ??= await this.#reuse(session);
    const { disk } = session.ports;
    const isWanted = (name: string): boolean => this.#options.skipsSorted !== true || !isSortedFile(name);
    for (let fetchedBytes = 0; ;) {
      const asked = this.#maxPieces;
      const { rows } = await this.#ask(session, this.#reused, [this.#node, ...this.#last, asked, portionBytes]);
      const pieces = rows.filter(({ name }) => name === null);
      const ids = rows.flatMap(({ name, file }) => (name === null ? [] : [[name as string, file as string] as const]));
      const bytes = inDirectory(this.#directory, () => {
        this.#arrange(disk, new Map(ids.filter(([name]) => isWanted(name))));
        return this.#write(disk, pieces);
      });
      this.#maxPieces = Math.min(maxPieces, Math.max(firstPieces, 2 * pieces.length));
      if (pieces.length < asked && bytes < portionBytes) return;
      fetchedBytes += bytes;
      onFetched?.(fetchedBytes);
    }
  }

  async #reuse(session: DatabaseSession): Promise<Map<string, number>> {
    const found = await findReusable(session, this.#node, this.#directory);
    this.ids = new Map(found.map(({ name, file }) => [name, file]));
    for (const { file, bytes } of found) this.#sizes.set(file, bytes);
    return new Map(found.map(({ file, seq }) => [file, seq]));
  }

  #ask(session: DatabaseSession, reused: Map<string, number>, values: unknown[]): Promise<QueryAnswer> {
    if (this.#options.skipsSorted === true) return session.query(piecesWithoutSorted, values);
    for (const [file, seq] of reused) if (seq < Number(this.#last[0])) reused.delete(file);
    if (reused.size === 0) return session.query(allPieces, values, undefined, "maceken_pieces");
    return session.query(piecesNotReused, [...values, JSON.stringify(Object.fromEntries(reused))]);
  }

  /** Call this when the state in memory has caught up with the files. Errors: MK_DIRECTORY_UNUSABLE. */
  dropReplaced(disk: Disk): void {
    for (const name of this.#replaced) inDirectory(this.#directory, () => disk.unlink(pathIn(this.#directory, name)));
    this.#replaced.clear();
  }

  /** Gives the files their names, and removes those that have none any more. */
  #arrange(disk: Disk, ids: ReadonlyMap<string, string>): void {
    const path = (name: string): string => pathIn(this.#directory, name);
    const wanted = new Set(ids.values());
    const moved = new Set<string>();
    for (const [name, file] of this.ids) {
      if (ids.get(name) === file) continue;
      if (wanted.has(file)) {
        disk.rename(path(name), path(`moved ${file}`));
        moved.add(file);
      } else {
        if (this.#options.keepsReplaced === true && isSortedFile(name)) this.#replaced.add(name);
        else disk.unlink(path(name));
        this.#sizes.delete(file);
      }
    }
    for (const [name, file] of ids) {
      // After a crash, the number of a file that no state has listed is used again.
      if (this.#replaced.delete(name)) disk.unlink(path(name));
      if (moved.has(file)) disk.rename(path(`moved ${file}`), path(name));
      else if (!this.#sizes.has(file)) {
        disk.close(disk.create(path(name)));
        this.#sizes.set(file, 0);
      }
    }
    this.ids = ids;
  }

  #write(disk: Disk, pieces: readonly Row[]): number {
    const names = new Map(Array.from(this.ids, ([name, file]) => [file, name]));
    const open = new Map<string, DiskFile>();
    let written = 0;
    try {
      for (const { file, seq, part, position, bytes } of pieces as readonly (Row & { readonly file: string })[]) {
        const to = open.get(file) ?? disk.open(pathIn(this.#directory, names.get(file)!), "write");
        open.set(file, to);
        const content = bytes as Buffer;
        disk.write(to, Number(position), content, 0, content.length);
        this.#sizes.set(file, Math.max(this.#sizes.get(file)!, Number(position) + content.length));
        this.#last = [seq, part];
        written += content.length;
      }
    } finally {
      for (const file of open.values()) disk.close(file);
    }
    return written;
  }
}

// ---- sorted files that an earlier process has left

interface ReusableFile {
  readonly name: string;
  /** The id of its content in the database. */
  readonly file: string;
  readonly bytes: number;
  /** The commit up to which it is complete. */
  readonly seq: number;
}

/**
 * An SQL expression for the last commit whose pieces of the sorted file `$2` begin at or before a position. Such a file is
 * written from front to back, so a binary search over its commits finds that without an index of positions.
 */
export const commitAt = (position: string): string => `(WITH RECURSIVE search (low, high) AS (
    SELECT min(seq), max(seq) FROM maceken_pieces WHERE node = $1 AND file = $2
    UNION ALL
    SELECT CASE WHEN is_before THEN middle ELSE low END, CASE WHEN is_before THEN high ELSE middle - 1 END
    FROM search, LATERAL (SELECT (low + high + 1) / 2 AS middle) half, LATERAL (
      SELECT position <= ${position} AS is_before FROM maceken_pieces
      WHERE node = $1 AND file = $2 AND seq >= middle ORDER BY seq, part LIMIT 1
    ) next WHERE low < high
  ) SELECT max(low) FROM search)`;

const piecesOfFile = "SELECT seq, position, bytes FROM maceken_pieces WHERE node = $1 AND file = $2 AND seq <= $3";
/** A file begins with an empty piece if its creation was committed alone, and its very last piece may have only a few bytes. */
const endsOfFile = `SELECT position, length(bytes) AS length, sha256(bytes) AS hash FROM (
    (${piecesOfFile} ORDER BY seq, part LIMIT 2) UNION ALL (${piecesOfFile} ORDER BY seq DESC, part DESC LIMIT 2)
  ) ends`;

/**
 * Finds out how much of each sorted file need not be fetched again, and removes the rest. Each was written from its beginning
 * on, and the machine has not restarted since (working-directory.ts). So it is whole up to a commit if it has the first pieces
 * of the file in the database, which contain its salt, and the last pieces of that commit. Errors: MK_DIRECTORY_UNUSABLE.
 */
async function findReusable(session: DatabaseSession, node: string, directory: string): Promise<ReusableFile[]> {
  const { disk } = session.ports;
  const names = inDirectory(directory, () => (disk.kind(directory) === null ? [] : disk.list(directory))).filter(
    isSortedFile,
  );
  if (names.length === 0) return [];
  const ask = async (text: string, ...values: unknown[]): Promise<readonly Row[]> =>
    (await session.query(text, [node, ...values])).rows;
  const ids = await ask("SELECT name, file FROM maceken_files WHERE node = $1 AND name = ANY($2::text[])", names);
  const reusablePart = async (name: string, file: string): Promise<ReusableFile | undefined> => {
    const path = pathIn(directory, name);
    const sizeBytes = inDirectory(directory, () => sizeOfFile(disk, path));
    const [found] = await ask(`SELECT ${commitAt("$3::bigint")} AS seq`, file, sizeBytes);
    // The download may have ended within that commit.
    for (const seq of [Number(found!["seq"]), Number(found!["seq"]) - 1]) {
      const ends = await ask(endsOfFile, file, seq);
      const bytes = Math.max(0, ...ends.map((row) => Number(row["position"]) + Number(row["length"])));
      if (bytes > 0 && bytes <= sizeBytes && inDirectory(directory, () => cutIfItHas(disk, path, bytes, ends)))
        return { name, file, bytes, seq };
    }
    return undefined;
  };
  const reusable: ReusableFile[] = [];
  for (const name of names) {
    const file = ids.find((row) => row["name"] === name)?.["file"] as string | undefined;
    const part = file === undefined ? undefined : await reusablePart(name, file);
    if (part === undefined) inDirectory(directory, () => disk.unlink(pathIn(directory, name)));
    else reusable.push(part);
  }
  return reusable;
}

/** Cuts the file to this size if it has the expected pieces, and returns whether it has. */
function cutIfItHas(disk: Disk, path: string, sizeBytes: number, expected: readonly Row[]): boolean {
  return withFile(disk, path, "write", (file) => {
    const hasPiece = ({ position, length, hash }: Row): boolean => {
      const bytes = new Uint8Array(Number(length));
      disk.read(file, Number(position), bytes);
      return (hash as Buffer).equals(createHash("sha256").update(bytes).digest());
    };
    if (!expected.every(hasPiece)) return false;
    if (disk.size(file) > sizeBytes) disk.truncate(file, sizeBytes);
    return true;
  });
}

/** Runs an action on the files of a working directory. Errors: MK_DIRECTORY_UNUSABLE. */
function inDirectory<T>(directory: string, action: () => T): T {
  try {
    return action();
  } catch (error) {
    throw unusable(directory, messageOf(error), error);
  }
}
