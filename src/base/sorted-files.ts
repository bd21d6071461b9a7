/**
 * What the kernel and the log agree on about *sorted files*, the immutable runs of a log-structured merge tree. They hold the
 * data that does not fit into memory: sleeping keys, their rows, and idempotency keys. The node's state lists the files that count
 * (turn/sorted/), and log/sorted/ writes, merges and reads them. docs/internals/sleep.md describes the whole.
 */
import { MaceKenError } from "./error.ts";

/** Identifies a file. Its checksums begin with `salt`, so another file with the same number is never taken for it. */
export interface SortedFileId {
  readonly number: number;
  /** An unsigned integer of 32 bits. */
  readonly salt: number;
}

/** What the writer of a file has counted. */
export interface SortedFileSize {
  readonly bytes: number;
  /** Includes the tombstones. */
  readonly entries: number;
  readonly tombstones: number;
}

/** A file as the state lists it. */
export interface SortedFileInfo extends SortedFileId, SortedFileSize {
  /** Node time at which the oldest of its entries was written. */
  readonly since: number;
}

/**
 * Keys are any strings, and are ordered by their UTF-16 code units. The value null is a tombstone, which hides the entries of
 * that key in older files.
 */
export type SortedEntry = readonly [key: string, value: Uint8Array | null];

/** The keys with `from <= key < below`. */
export interface KeyRange {
  readonly from: string;
  readonly below: string;
  readonly reverse?: boolean;
  /** A scan may return views of its blocks, which are valid only until the next read. */
  readonly borrowsValues?: true;
}

/** A read that will be needed soon: one key, or the first `limit` live entries of a range. */
export type SortedRead = string | (KeyRange & { readonly limit: number });

/**
 * The port through which a kernel reads sorted files. Files never change, so a result depends on the arguments alone. `files`
 * has the newest file first, and its entry wins. The caller may keep the values, but must not change them.
 *
 * With `mayDefer`, the reader throws `NotCached` when it would rather not wait for the disk. Errors: MK_LOG_DAMAGED, and the
 * errors of a disk.
 */
export interface SortedReader {
  /** Undefined if no file has the key, or the newest entry is a tombstone. */
  get(files: readonly SortedFileId[], key: string, mayDefer: boolean): Uint8Array | undefined;
  /** The live entries of the range. They are read lazily, so the caller may stop at any time. */
  scan(files: readonly SortedFileId[], range: KeyRange, mayDefer: boolean): Iterable<[key: string, value: Uint8Array]>;
}

/** Thrown by a `SortedReader`. It is no Error, because a stack would cost more than the read. */
export class NotCached {}

/**
 * For the error of a damaged block: the last key that the block may have had. It is no field of the error, because callers get to see
 * those, and the key may be another customer's.
 */
export const lastDamagedKeys = new WeakMap<object, string>();

/** Unlike damage, an error of the disk may pass. */
export function isDiskError(error: unknown): error is MaceKenError {
  return error instanceof MaceKenError && error.code === "MK_LOG_READ_FAILED";
}

export function isDamage(error: unknown): error is MaceKenError {
  return error instanceof MaceKenError && error.code === "MK_LOG_DAMAGED";
}

/** Returns undefined if the read meets damage. */
export function unlessDamage<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (!isDamage(error)) throw error;
    return undefined;
  }
}

/** True if the entry lies in a range that an operator has given up, so that no repair will bring it back. */
export function isLostEntry(error: unknown): boolean {
  return isDamage(error) && (error.details as { readonly isLost?: boolean } | null | undefined)?.isLost === true;
}

/** The number of the sorted file that is damaged or missing. Undefined for any other error. */
export function damagedFileOf({ details }: MaceKenError): number | undefined {
  return (details as { readonly sortedFile?: number } | null | undefined)?.sortedFile;
}

/**
 * Entries that were damaged, and that an operator has given up. A file has a *mark* for each such range, as an entry behind
 * all others. Scans do not notice it, but a lookup that finds no entry in the range fails, so that a lost key is never taken
 * for a new one.
 */
export type LostRange = Pick<KeyRange, "from" | "below">;

/** The keys of marks. No other entry may have a key from `from` on. */
export const lostMarks: KeyRange = { from: "\uffff\uffff\uffff lost ", below: "\uffff\uffff\uffff lost!" };

export function markKeyOf({ from, below }: LostRange): string {
  return `${lostMarks.from}${JSON.stringify([from, below])}`;
}

export function rangeInMarkKey(key: string): LostRange {
  const [from, below] = JSON.parse(key.slice(lostMarks.from.length)) as [string, string];
  return { from, below };
}

/** The key, if the range has only one. Appending NUL gives the next possible key. */
export function onlyKeyOf({ from, below }: LostRange): string | undefined {
  return below === `${from}\0` ? from : undefined;
}

/** Merges files that are neighbours in the state's list into one. */
export interface SortedMerge {
  /** The newest first. */
  readonly files: readonly SortedFileId[];
  readonly into: SortedFileId;
  /** True if there is no older file, so that tombstones have nothing left to hide. */
  readonly dropsTombstones: boolean;
  /** "skip" leaves damaged entries out, and marks them as lost. "unmark" removes the marks. Both need a merge of all files. */
  readonly damage?: "skip" | "unmark" | undefined;
  /** An entry for which this returns true is treated as a tombstone. Of a longer value, it gets only the first MiB. */
  readonly isExpired?: ((key: string, value: Uint8Array) => boolean) | undefined;
  /** The data from which another thread makes the same `isExpired`. */
  readonly expiry?: EntryExpiry;
  /** The size of all `files`. Only a merge that is known to be large goes to another thread. */
  readonly sourceBytes?: number;
}

/** What the state says about entries that no longer count (keys/sleep/expired-entries.ts). */
export interface EntryExpiry {
  /** The last number that a table of rows has got, and the tables that still exist. */
  readonly rowTables: { readonly last: number; readonly live: ReadonlySet<number> };
  /** The node time up to which idempotency keys have expired. */
  readonly expiredUpTo: number | undefined;
}
