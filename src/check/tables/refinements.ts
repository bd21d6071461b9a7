/**
 * By default a search explores only the orders of turns. Refinements make it tell more states apart, or bound it. A
 * trace keeps them, so that a replay takes the same steps.
 */

/**
 * The refinements with which a search ran.
 * @group Supporting types
 */
export interface Refinements {
  /** The order of keys counts. */
  readonly order?: true;
  /** Nodes that have `restarted()` restart. */
  readonly restarts?: true;
  /** Time passes. */
  readonly time?: true;
  /** With `time`: the clock stands still, except that it may leap ahead once, in a turn that reads it. */
  readonly leaps?: true;
  /** More random numbers are tried. */
  readonly chance?: true;
  /** Timers are counted down even when they are far from due. */
  readonly exactTimers?: true;
  /** `symmetric` is not used. */
  readonly asymmetric?: true;
  /** The periodic timers that fire only `firings` times, such as `shop/reports.write`. */
  readonly bounded?: readonly string[];
  /** How often each of them fires. */
  readonly firings?: number;
}
