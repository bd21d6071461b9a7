/** What is kept of an effect's queue while the effect sleeps with its key (sorted/effect-entries.ts). Only types. */
export interface LastTry {
  /** How many tries have failed, without those that do not count. */
  readonly tries: number;
  readonly error: string;
  readonly stack?: string | undefined;
}

/** Where an effect waits in its queue (kernel/effects/). */
export interface QueuePlace {
  readonly lane: string;
  readonly process: number;
  readonly dueAt: number;
  readonly lastTry: LastTry | undefined;
}
