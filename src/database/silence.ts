/**
 * Measures for how long the commits or heartbeats of a log have gone unconfirmed, and says whether the database or this
 * process is to blame. The result serves only backpressure and notes: the lease decides whether an answer may leave.
 */

/** After this time without a confirmation, requests are refused. */
export const maxSilenceMs = 2_000;
/** How often the silence is sampled. */
export const sampleMs = 250;

/**
 * This clock leaves out the time in which the main thread could not listen, because it was in a long turn or the
 * process was suspended. The confirmations of that time may be waiting unread.
 */
export class SilenceClock {
  #sampledAtMs: number;
  #listenedMs = 0;

  constructor(nowMs: number) {
    this.#sampledAtMs = nowMs;
  }

  /** Call this every `sampleMs`. `unconfirmedMs` is the age of the oldest unconfirmed commit or heartbeat. */
  sample(nowMs: number, unconfirmedMs: number): void {
    const stepMs = Math.min(nowMs - this.#sampledAtMs, 2 * sampleMs);
    this.#sampledAtMs = nowMs;
    this.#listenedMs = Math.min(this.#listenedMs + stepMs, unconfirmedMs);
  }

  /** Returns how much of `unconfirmedMs` counts. */
  silenceMs(unconfirmedMs: number): number {
    return Math.min(this.#listenedMs, unconfirmedMs);
  }
}

export interface SilenceFacts {
  /** Whether a commit is overdue, and not only a heartbeat. */
  readonly isCommitLate: boolean;
  /** Whether any heartbeat of this owner has been confirmed. */
  readonly hasHeartbeat: boolean;
  /** Why the last commit or heartbeat failed; empty if it did not. */
  readonly trouble: string;
  /** Why statements wait, as a new connection found it: empty if the server shows no reason, undefined if it has not answered. */
  readonly diagnosis: string | undefined;
}

export interface SilenceCause {
  /** Why requests are refused. */
  readonly text: string;
  /** The note for the end of the silence. */
  readonly recovery: string;
  /** A cause is reported when this text changes. The errors of single attempts do not change it. */
  readonly kind: string;
  readonly blamesDatabase: boolean;
}

const timedOut = /timeout|has not answered for \d+ ms$/i;

export function causeOfSilence({ isCommitLate, hasHeartbeat, trouble, diagnosis }: SilenceFacts): SilenceCause {
  const isUnexplained = !diagnosis && (trouble === "" || (diagnosis === "" && timedOut.test(trouble)));
  if (isUnexplained && !isCommitLate && (!hasHeartbeat || diagnosis === "")) {
    const why = hasHeartbeat
      ? "although the database answers: this machine or the database's is overloaded"
      : "because its thread is slow to start: this machine is overloaded";
    const text = `the heartbeat of this process is late, ${why}`;
    return {
      text,
      recovery: "the heartbeat of this process is on time again",
      kind: "heartbeat",
      blamesDatabase: false,
    };
  }
  if (isUnexplained && diagnosis === "") {
    const text =
      "a commit of the log is late, although the database answers: its disk, the network or a machine is overloaded";
    return { text, recovery: "the commits of the log are on time again", kind: "commit", blamesDatabase: false };
  }
  const text = `the database of the log does not answer (PostgreSQL: ${diagnosis || trouble || "no reason is known yet"})`;
  return { text, recovery: "the database of the log answers again", kind: diagnosis ?? "", blamesDatabase: true };
}

/** A database that has just come back answers new connections before the heartbeat has reconnected. That moment still belongs to its outage. */
export class CauseHistory {
  #outage: SilenceCause | undefined;
  #outageSeenMs = -Infinity;

  causeAt(nowMs: number, facts: SilenceFacts): SilenceCause {
    const cause = causeOfSilence(facts);
    const outage = nowMs - this.#outageSeenMs < maxSilenceMs ? this.#outage : undefined;
    if (!cause.blamesDatabase) return outage ?? cause;
    // A reason that is no longer known is not worth a note.
    this.#outage = { ...cause, kind: cause.kind || (outage?.kind ?? "") };
    this.#outageSeenMs = nowMs;
    return this.#outage;
  }
}
