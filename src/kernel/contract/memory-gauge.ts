/** The port through which a kernel learns whether there is enough memory for more work. */

export interface MemoryVerdict {
  /** Why requests are refused, and those of peers stay in their inboxes; undefined when they are accepted. */
  readonly shortage: string | undefined;
  /** Only system turns run, such as operators' commands, and no effect starts. */
  readonly isPaused: boolean;
}

export const enoughMemory: MemoryVerdict = { shortage: undefined, isPaused: false };

export interface MemoryGauge {
  /** `check` is called whenever turns have added about this much. */
  readonly checkEveryBytes: number;
  /** Called between turns. A verdict that changes at another time comes as the input "memory". */
  check(): MemoryVerdict;
  /** Called from time to time while the log is loaded. */
  loading(): void;
  /** Called at a start, at the moment at which the loader needs the most memory. */
  loaded(): void;
}
