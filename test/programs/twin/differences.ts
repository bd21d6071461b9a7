/**
 * All differences that twins may have. There is one row for each exception in the section "Keys that sleep" of docs/reference/guarantees.md, under
 * its words in bold, and a test keeps both in step. An observation must be equal in all twins unless a row excuses it.
 */

/** Something that a twin has answered or done. */
export interface Observation {
  readonly tick: number;
  readonly what: string;
  readonly lines: readonly string[];
  /** What the reference model gives. Undefined if the lines tell when `restarted()` has run, which the model does not know. */
  readonly expected: readonly string[] | undefined;
  readonly isAfterFailedUpgrade: boolean;
}

const nothing = (): boolean => false;

export const allowedDifferences: Readonly<Record<string, (observation: Observation) => boolean>> = {
  // The model knows which keys have failed, and still judges such a twin.
  "An upgrade is atomic for each key, not for the whole node": ({ isAfterFailedUpgrade }) => isAfterFailedUpgrade,
  "Waking is like a restart of the key": ({ expected }) => expected === undefined,
  // The programs see neither memory, files nor gauges.
  "Some data stay in memory": nothing,
  "Damage is reported when the damaged data are read": nothing,
  "Deleted data stay in the files of sleeping keys for up to seven days": nothing,
  "A gauge of the app has no value while it would have to read a sleeping key": nothing,
};
