/**
 * Tells whether a command's DIR, or its NAME with --log, is a node in parts (shards, each with its own log), and finds
 * the directory or log of each part. `DIR/part-3` and `carts.3` name single parts, which commands treat like nodes
 * without parts. Changes nothing.
 */
import { MaceKenError } from "../../base/error.ts";
import type { ErrorCode } from "../../base/error-codes.ts";
import { nameOfPart } from "../../base/part.ts";
import { partDirectory, readParts } from "../../node/discovery/parts-directory.ts";

export interface NodeInParts {
  readonly name: string;
  /** The URL of the database with the logs; undefined if they are in directories. */
  readonly log: string | undefined;
  /** For each part, its data directory, or with `log` the name of its log. A part that has never started has none yet. */
  readonly places: readonly string[];
}

/** A node as a list of one or more parts, each with its own log. */
export interface NodeLogs {
  readonly parts: readonly PartLog[];
  /** The URL of the database with the logs; undefined if each `place` is a directory. */
  readonly log: string | undefined;
  /** Undefined for a node that has no parts, and for a part that was named by itself. */
  readonly whole: NodeInParts | undefined;
}

export interface PartLog {
  /** Undefined if this is the only log of the command. IDs and errors then name no part. */
  readonly index: number | undefined;
  /** The data directory, or the name of the log in its database. */
  readonly place: string;
}

/** Returns undefined for any other node, also for a single part. Errors: those of reading the directory or the database. */
export async function partsAt(location: string, log: string | undefined): Promise<NodeInParts | undefined> {
  if (log === undefined) {
    const found = readParts(location);
    if (found === undefined) return undefined;
    return { name: found.name, log, places: Array.from({ length: found.count }, (_, i) => partDirectory(location, i)) };
  }
  const { partsInDatabase } = await import("../../node/discovery/parts-table.ts");
  const length = await partsInDatabase(log, location);
  if (length === undefined) return undefined;
  return { name: location, log, places: Array.from({ length }, (_, i) => nameOfPart(location, i)) };
}

/** Returns the error with the number of its part in front of the message. */
export function inPart<E>(index: number | undefined, error: E): E | MaceKenError {
  if (index === undefined || !(error instanceof MaceKenError)) return error;
  const { code, message, remedy, details, cause } = error;
  return new MaceKenError(code as ErrorCode, `part ${index}: ${message}`, { remedy, details, cause });
}

/** The same, as the handler of a promise. */
export function throwInPart(index: number | undefined): (error: unknown) => Promise<never> {
  return (error) => Promise.reject(inPart(index, error));
}

/** The error for an option that names a turn or a file. */
export function onlyForOnePart({ name, log, places }: NodeInParts, option: string): MaceKenError {
  return new MaceKenError("MK_USAGE", `${option} is for one log, and each part of ${name} has its own`, {
    remedy: `Name one part, from ${log === undefined ? places[0] : `${name}.0`} to ${places.at(-1)}.`,
  });
}

/** The name of the log that `name` means. On the command line `carts` is the whole node, so its first part is `carts.0`. */
export async function nameOfLog(name: string, log: string): Promise<string> {
  const node = name.replace(/\.0$/, "");
  return node !== name && (await partsAt(node, log)) !== undefined ? node : name;
}
