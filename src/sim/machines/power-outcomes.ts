/** The outcomes of a power loss that a plan of faults can name. disk-faults.ts applies them to a disk. */

/** Which operations that no sync has covered survive a power loss. "torn": only some sectors of the writes. */
export type PowerOutcome = (typeof powerOutcomes)[number];

export const powerOutcomes = ["none", "all", "prefix", "one missing", "one kept", "some", "torn"] as const;
