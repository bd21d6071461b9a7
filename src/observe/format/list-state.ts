/** Describes whether a list can be read. The dashboard's page uses this file too, so it imports nothing. */

export interface ListState {
  /** Why the list is being rebuilt; absent if it is not. */
  readonly rebuilding?: string;
  /** The first part whose rows have not all reached part 0; absent if there is none. */
  readonly waitsForPart?: number;
  /** The last rebuild failed for some keys, so their rows are missing. */
  readonly failed?: true;
  /** The list is unique, but a group has several keys, which were there before it became so. */
  readonly hasDuplicates?: true;
}

/** Undefined for a list that is complete. */
export function formatListState({ rebuilding, waitsForPart, failed, hasDuplicates }: ListState): string | undefined {
  if (rebuilding !== undefined) return `being rebuilt, because ${rebuilding}`;
  if (failed === true) return "incomplete: its last rebuild failed for some keys";
  if (hasDuplicates === true) return "unique, but it has duplicates";
  return waitsForPart === undefined ? undefined : `waiting for the rows of part ${waitsForPart}`;
}
