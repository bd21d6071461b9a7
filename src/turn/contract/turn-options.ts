/** How the executor is to run an input, or to consume one without running it. */
import type { RefusedShare } from "../state/letter-inputs.ts";

export interface TurnOptions {
  /** True for a peer's message and for keyed requests: the log must say that they were consumed, even if nothing changed. */
  readonly mustRecord: boolean;
}

/** A try of a handler or an effect that has thrown. `count` is 1 for the first try. */
export interface ThrownTry {
  readonly error: unknown;
  readonly count: number;
}

export interface ParkOptions extends TurnOptions {
  /** A handler that is declared `readOnly` has refused the input. */
  readonly onlyReads?: boolean;
  /** The last try, for the history of its key. */
  readonly failure?: ThrownTry;
  /** A dead letter to keep. */
  readonly letter?: {
    readonly error: string;
    readonly code?: string | undefined;
    readonly attempts: number;
    /** A timer with a period does not fire again. */
    readonly endsTimer?: boolean;
    /** The caller is not answered: the call stays where it is (held-calls.ts). */
    readonly holds?: boolean;
    /** The call is held because of a mismatch, and may send its message again (resending.ts). */
    readonly isMismatch?: boolean;
    /** The message was refused, and did not fail. */
    readonly refused?: RefusedShare;
  };
}
