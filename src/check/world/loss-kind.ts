/** The values of the option `faults` of `check`. model-losses.ts applies them to a model. */

/** After a loss, a node starts again as a new node or with the state of a backup. */
export type LossKind = "lost disk" | "restored backup";
