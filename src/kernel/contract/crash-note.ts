/**
 * Where a process writes down what it is running, so that the next one learns what ended it. Nothing waits for a sync:
 * what a process has written outlives it. Only a process that follows an unclean stop writes anything.
 */

/** `input` names one input or effect, in one line; `handler` is what runs, for people. */
export interface Attempt {
  readonly input: string;
  readonly handler: string;
}

/** What a process was running when it ended. `error`: for which it ended, with its stack, if it could still say so. */
export interface Ending extends Attempt {
  readonly error?: string;
}

export interface CrashNote {
  /** To write takes a millisecond and not some microseconds, so only a process in a crash loop does it. */
  readonly isSlow?: boolean;
  /** Undefined if nothing was running when the last process ended, or nobody has written it down. */
  readonly found: Ending | undefined;
  /** Call it before the first turn, if anything is to be written. */
  prepare?(): Promise<void>;
  /** Undefined: nothing is running. Returns when the note would outlive the process. */
  write(running: Ending | undefined): void;
  close?(): void;
}

/** A run of the process that lasted this long is not part of a crash loop. */
export const longRunMs = 60_000;

/** Whether a process writes down what it runs. `uncleanStops`: how many there were in a row before it. */
export function isWorthwhile({ isSlow = false }: CrashNote, uncleanStops: number): boolean {
  return uncleanStops > (isSlow ? 1 : 0);
}

/** The effect itself, which runs outside of turns. */
export function runOf({ key, name }: { readonly key: string; readonly name: string }): Attempt {
  return { input: `run of effect ${key}`, handler: `the effect ${name}` };
}
