/** The options of random walks (walks.ts), apart from them because the public declarations must not lead to a model. */

/**
 * The option `walk` of `check`.
 * @group Supporting types
 */
export interface WalkOptions {
  /** The number of steps of all walks together. */
  readonly steps: number;
  /** The same seed gives the same walks. */
  readonly seed: number;
  /** The maximum number of steps in one walk. Default 1,000. */
  readonly maxSteps?: number | undefined;
  /** Whether the trace of a violation is made shorter. Default true. */
  readonly shrink?: boolean | undefined;
}
