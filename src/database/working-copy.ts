/**
 * Writes the files of a log in PostgreSQL into a directory, as they were after a commit, and updates them
 * incrementally. The database is only read.
 */
import { messageOf } from "../base/error.ts";
import { type Disk, type DiskFile, pathIn } from "../log/disk/disk.ts";
import type { DatabaseSession, Row } from "./session.ts";
import { unusable } from "./working-directory.ts";

export interface LaidOut {
  readonly ids: ReadonlyMap<string, string>;
  readonly sizes: ReadonlyMap<string, number>;
}

/** A query scans twice as many pieces as the last answer had, within these bounds. */
const firstPieces = 32;
const maxPieces = 4096;
/** An answer ends with the piece that reaches this size. Pieces have 256 KiB at most. */
const portionBytes = 4 * 1024 * 1024;
const answerMs = 10_000;
/** This bound is higher than the number of pieces in any commit. */
const maxParts = 2 ** 31 - 1;

/**
 * Reads the names of all files, and the next pieces of their content in the order in which they were written. A single
 * statement sees a consistent commit.
 */
const text = `SELECT name, file, NULL::bigint AS seq, NULL::int AS part, NULL::bigint AS position, NULL::bytea AS bytes FROM maceken_files WHERE node = $1
  UNION ALL (SELECT NULL, file, seq, part, position, bytes FROM (
    SELECT *, sum(length(bytes)) OVER (ORDER BY seq, part ROWS UNBOUNDED PRECEDING) - length(bytes) AS before FROM (
      SELECT next.* FROM maceken_files named, LATERAL (
        SELECT file, seq, part, position, bytes FROM maceken_pieces WHERE node = $1 AND file = named.file AND (seq, part) > ($2, $3) ORDER BY seq, part LIMIT $4
      ) next WHERE named.node = $1 ORDER BY seq, part LIMIT $4
    ) found
  ) counted WHERE before < $5 ORDER BY seq, part)`;

/** The log must not change during the call, so the caller has to own it or to read within one transaction. */
export async function layOut(session: DatabaseSession, node: string, directory: string): Promise<LaidOut> {
  const copy = new FileCopy(node, directory);
  await copy.update(session);
  return copy;
}

export class FileCopy implements LaidOut {
  readonly #node: string;
  readonly #directory: string;
  readonly #sizes = new Map<string, number>();
  /** The last piece that was written. */
  #last: readonly unknown[] = [0, 0];
  #maxPieces = firstPieces;
  ids: ReadonlyMap<string, string> = new Map();

  /**
   * `known` describes the files that the directory has after commit `seq`. Without it, the directory must have no files
   * of a log.
   */
  constructor(node: string, directory: string, known?: LaidOut & { readonly seq: number }) {
    this.#node = node;
    this.#directory = directory;
    if (known === undefined) return;
    this.ids = known.ids;
    for (const [name, file] of known.ids) this.#sizes.set(file, known.sizes.get(name)!);
    this.#last = [known.seq, maxParts];
  }

  get sizes(): ReadonlyMap<string, number> {
    return new Map(Array.from(this.ids, ([name, file]) => [name, this.#sizes.get(file)!]));
  }

  /** Brings the files to the state of the last commit, or of one during the call. Errors: MK_DIRECTORY_UNUSABLE. */
  async update(session: DatabaseSession): Promise<void> {
    for (;;) {
      const asked = this.#maxPieces;
      const values = [this.#node, ...this.#last, asked, portionBytes];
      const { rows } = await session.query(text, values, answerMs, "maceken_pieces");
      const pieces = rows.filter(({ name }) => name === null);
      const ids = rows.flatMap(({ name, file }) => (name === null ? [] : [[name as string, file as string] as const]));
      let bytes: number;
      try {
        this.#arrange(session.ports.disk, new Map(ids));
        bytes = this.#write(session.ports.disk, pieces);
      } catch (error) {
        throw unusable(this.#directory, messageOf(error), error);
      }
      this.#maxPieces = Math.min(maxPieces, Math.max(firstPieces, 2 * pieces.length));
      if (pieces.length < asked && bytes < portionBytes) return;
    }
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
        disk.unlink(path(name));
        this.#sizes.delete(file);
      }
    }
    for (const [name, file] of ids) {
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
