/** Estimates for people how long a pass will take, from its pace in this process. Nothing of it is stored. */

interface Reading {
  readonly doneCount: number;
  /** Node time. */
  readonly at: number;
}

/** The pace is taken over one to two of these periods, because a comparison speeds up and slows down with its readers. */
const periodMs = 15_000;

/** By the stored cursors of the passes. */
const readings = new WeakMap<object, { readonly older: Reading; readonly newer: Reading }>();

/** Call it after each batch. */
export function notePace(cursor: object, doneCount: number, now: number): void {
  const reading = { doneCount, at: now };
  const newer = readings.get(cursor)?.newer;
  if (newer === undefined || now - newer.at >= periodMs)
    readings.set(cursor, { older: newer ?? reading, newer: reading });
}

/** Undefined until this process has run two batches. */
export function estimateSeconds(cursor: object, doneCount: number, leftCount: number, now: number): number | undefined {
  const older = readings.get(cursor)?.older;
  if (older === undefined || doneCount <= older.doneCount || now <= older.at) return undefined;
  const msPerKey = (now - older.at) / (doneCount - older.doneCount);
  return Math.ceil((leftCount * msPerKey) / 1_000);
}
