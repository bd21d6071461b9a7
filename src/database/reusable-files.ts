/**
 * Finds out which sorted files an earlier process has left in the working directory, so that they need not be fetched again.
 * Such a file was written from its beginning to its end, and the machine has not restarted since (working-directory.ts). So it
 * is whole if it has the size, the first piece and the last pieces of the file in the database. These contain its salt.
 */
import { createHash } from "node:crypto";
import { messageOf } from "../base/error.ts";
import { type Disk, pathIn, withFile } from "../log/disk/disk.ts";
import { isSortedFile } from "../log/disk/file-names.ts";
import type { DatabaseSession, Row } from "./session.ts";
import { unusable } from "./working-directory.ts";

export interface ReusableFile {
  readonly name: string;
  /** The id of its content in the database. */
  readonly file: string;
  readonly bytes: number;
  /** The last commit that has written to it. */
  readonly seq: number;
}

const answerMs = 10_000;

const pieces = "SELECT seq, position, bytes FROM maceken_pieces WHERE node = $1 AND file = named.file";
/** A file begins with an empty piece if its creation was committed alone, and its very last piece may have only a few bytes. */
const endsOfFiles = `SELECT name, named.file, seq, position, length(bytes) AS length, sha256(bytes) AS hash
  FROM maceken_files named, LATERAL (
    (${pieces} ORDER BY seq, part LIMIT 2) UNION ALL (${pieces} ORDER BY seq DESC, part DESC LIMIT 2)
  ) ends WHERE named.node = $1 AND name = ANY($2::text[])`;

/** Removes the other sorted files from the directory. Errors: MK_DIRECTORY_UNUSABLE. */
export async function findReusable(session: DatabaseSession, node: string, directory: string): Promise<ReusableFile[]> {
  const { disk } = session.ports;
  const names = inDirectory(directory, () => (disk.kind(directory) === null ? [] : disk.list(directory))).filter(isSortedFile);
  if (names.length === 0) return [];
  const { rows } = await session.query(endsOfFiles, [node, names], answerMs);
  return inDirectory(directory, () =>
    names.flatMap((name): ReusableFile[] => {
      const path = pathIn(directory, name);
      const ends = rows.filter((row) => row["name"] === name);
      const bytes = Math.max(...ends.map((row) => Number(row["position"]) + Number(row["length"])));
      if (ends.length > 0 && hasPieces(disk, path, bytes, ends))
        return [
          { name, file: ends[0]!["file"] as string, bytes, seq: Math.max(...ends.map(({ seq }) => Number(seq))) },
        ];
      disk.unlink(path);
      return [];
    }),
  );
}

function hasPieces(disk: Disk, path: string, sizeBytes: number, expected: readonly Row[]): boolean {
  return withFile(disk, path, "read", (file) => {
    const hasPiece = ({ position, length, hash }: Row): boolean => {
      const bytes = new Uint8Array(Number(length));
      disk.read(file, Number(position), bytes);
      return (hash as Buffer).equals(createHash("sha256").update(bytes).digest());
    };
    return disk.size(file) === sizeBytes && expected.every(hasPiece);
  });
}

/** Runs an action on the files of a working directory. Errors: MK_DIRECTORY_UNUSABLE. */
export function inDirectory<T>(directory: string, action: () => T): T {
  try {
    return action();
  } catch (error) {
    throw unusable(directory, messageOf(error), error);
  }
}
