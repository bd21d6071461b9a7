/**
 * The port for detecting poison messages: a process writes down what it is running, so that the next process learns
 * what crashed it. No write waits for a sync, because the operating system keeps what a crashed process has written.
 * Only a process that follows an unclean stop writes anything.
 */

/** `input` names one input or effect, in one line; `handler` names the code that runs, for messages. */
export interface Attempt {
  readonly input: string;
  readonly handler: string;
}

/**
 * What a process was running when it ended. `error` is the fatal error with its stack, if the process could still write
 * it.
 */
export interface Ending extends Attempt {
  readonly error?: string;
}

export interface CrashNote {
  /** Set if a write takes a millisecond instead of microseconds. Such a note is only written in a crash loop. */
  readonly isSlow?: boolean;
  /**
   * What the previous process was running when it ended. It is undefined if nothing was running, or nothing was written
   * down.
   */
  readonly found: Ending | undefined;
  /** Call it before the first turn, if anything is to be written. */
  prepare?(): Promise<void>;
  /** Writes down what is running, or undefined for nothing. Returns when the note would outlive the process. */
  write(running: Ending | undefined): void;
  close?(): void;
}

/** A run of the process that lasted this long is not part of a crash loop. */
export const longRunMs = 60_000;

/** Whether a process writes down what it runs. `uncleanStops`: how many there were in a row before it. */
export function isWorthwhile({ isSlow = false }: CrashNote, uncleanStops: number): boolean {
  return uncleanStops > (isSlow ? 1 : 0);
}

/** Names the run of an effect's function, which happens outside of turns. */
export function runOf({ key, name }: { readonly key: string; readonly name: string }): Attempt {
  return { input: `run of effect ${key}`, handler: `the effect ${name}` };
}
