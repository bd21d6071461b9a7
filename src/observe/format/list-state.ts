/** Describes whether a list can be read. The dashboard's page uses this file too, so it imports nothing. */

export interface PassProgress {
  readonly done: number;
  readonly keys: number;
  /** An estimate. Absent if the node is stopped, or has only just begun. */
  readonly secondsLeft?: number;
}

/** `4,200 of 20,000 keys, about 3 s left`. */
export function formatProgress({ done, keys, secondsLeft }: PassProgress): string {
  const counts = `${done.toLocaleString("en")} of ${keys.toLocaleString("en")} keys`;
  if (secondsLeft === undefined) return counts;
  return `${counts}, about ${secondsLeft < 120 ? `${secondsLeft} s` : `${Math.round(secondsLeft / 60)} min`} left`;
}

export interface ListState {
  /** Why the list is being rebuilt; absent if it is not. */
  readonly rebuilding?: string;
  /** Why the list is being compared with its keys; absent if it is not. */
  readonly comparing?: string;
  /** How far the rebuild has come, or else the comparison. */
  readonly progress?: PassProgress;
  /** The first part whose rows have not all reached part 0; absent if there is none. */
  readonly waitsForPart?: number;
  /** The last rebuild failed for some keys, so their rows are missing. */
  readonly failed?: true;
  /** The list is unique, but a group has several keys, which were there before it became so. */
  readonly hasDuplicates?: true;
}

/** Undefined for a list that is complete. */
export function formatListState(state: ListState): string | undefined {
  const { rebuilding, comparing, progress, waitsForPart, failed, hasDuplicates } = state;
  const howFar = progress === undefined || progress.done === 0 ? "" : ` (${formatProgress(progress)})`;
  if (rebuilding !== undefined) return `being rebuilt, because ${rebuilding}${howFar}`;
  if (failed === true) return "incomplete: its last rebuild failed for some keys";
  if (hasDuplicates === true) return "unique, but it has duplicates";
  if (waitsForPart !== undefined) return `waiting for the rows of part ${waitsForPart}`;
  return comparing === undefined ? undefined : `being compared, because ${comparing}${howFar}`;
}
