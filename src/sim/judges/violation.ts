/** What the judges of a simulated run report when it fails. */

export interface Violation {
  /** The property, or the guarantee of MaceKen, that was violated. */
  readonly property: string;
  readonly what: string;
  readonly atMs: number;
}
