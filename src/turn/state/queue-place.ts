/** What is kept of an effect's queue while the effect sleeps with its key (sorted/effect-entries.ts). Only types. */
export interface LastTry {
  /** How many tries have failed, without those that do not count. */
  readonly tries: number;
  readonly error: string;
  readonly stack?: string | undefined;
  /** Only if the last try was throttled. */
  readonly throttled?: ThrottledStreak | undefined;
}

/** The throttled tries in a row of one call (kernel/effects/throttling.ts). */
export interface ThrottledStreak {
  readonly count: number;
  /** How often most other calls have passed between two of these tries. */
  readonly strikes: number;
  /** The balance of the gate at the last of them. */
  readonly balance: number;
  /** Whether the call has done work: "none" if every try has said so, and "unlikely" if every try was throttled. */
  readonly work: "none" | "unlikely" | "possible";
}

/** Where an effect waits in its queue (kernel/effects/). */
export interface QueuePlace {
  readonly lane: string;
  readonly process: number;
  readonly dueAt: number;
  readonly lastTry: LastTry | undefined;
}
