/**
 * The record of one run of a generated program. It lies outside of all nodes, so no undo and no crash touches it, and it imports nothing
 * of MaceKen.
 *
 * A service writes an entry at the moment at which it does something, and sends the entry's number to a witness on another node. The
 * message is undone with its turn. So the ledger has everything that was tried, in the order of execution, and knows what was committed.
 */

export interface Facts {
  /** The target of a message. */
  readonly to?: string | undefined;
  readonly via?: string | undefined;
  readonly relay?: string | undefined;
  /** Whether the sender of a message asks for no answer. */
  readonly isOneWay?: boolean;
  /** The async call in which the entry was written, or which it cancels. */
  readonly call?: string;
  readonly dueAt?: number;
  /** The ID of the earlier timer with the same name. */
  readonly replaces?: string | undefined;
  /** The version of the shop that has run last. */
  readonly version?: number;
  readonly value?: unknown;
  readonly error?: Failure;
}

export interface Failure {
  readonly code: string;
  readonly didNotRun: boolean;
}

export interface Entry extends Facts {
  readonly what: string;
  /** The position of the step in the program, such as `r3.0.2`. The ID of a message or a timer is that of the step that made it. */
  readonly id: string;
  /** `hub`, `peer` or the path of a key. */
  readonly key: string;
  /** Tells the services apart that have had this key. */
  readonly life: number;
  /** The service's count of its committed entries. Absent in entries that are never sent to the witness. */
  readonly count?: number;
  readonly now: number;
  /** The index in the ledger. */
  readonly at: number;
  /** The same for all entries of one try of one turn. */
  readonly attempt: number;
  /** How often the witness has got the entry. */
  commits: number;
  /** Given if the entry is part of a direct call that has failed. The hooks that have opened the callee may stay, and its handler may not. */
  inFailedCall?: "hook" | "handler";
}

export interface Answer {
  readonly value?: unknown;
  readonly error?: Failure;
}

export interface Request {
  readonly id: string;
  readonly to: string;
  readonly relay: string | undefined;
  readonly isRepeated: boolean;
  /** Without the outcomes that only say "try again". `askedAfter`: how many of them the client had when it asked. */
  readonly answers: (Answer & { readonly askedAfter: number })[];
}

/** A call that had reached the node when its client gave up. */
export interface GivenUpCall {
  readonly id: string;
  readonly owner: string;
  /** Whether its handler begins in its first turn, because no guard or lock can defer it. */
  readonly isPlain: boolean;
  readonly tries: number;
  /** What the node would have answered to these tries: "ok", or the code of an error. */
  readonly outcomes: string[];
  /** Whether a process has ended before the first of these outcomes. A crash loses the requests that have had no turn. */
  wasInterrupted: boolean;
}

export interface EffectRun {
  readonly name: string;
  readonly isOfShop: boolean;
  readonly mayHaveRun: boolean;
  /** The process that has started the try, and its node time. */
  readonly process: string;
  readonly atMs: number;
  /** An operator has paused the effect, for all owners or for this one. */
  readonly isPaused: boolean;
  readonly id: string;
  readonly idempotencyKey: string;
}

/** What was seen from outside in the second after one tenant had asked for many effects that could not run. */
export interface BacklogTrial {
  readonly id: string;
  readonly isAccepted: boolean;
  /** Whether a process has ended or started meanwhile. */
  readonly wasInterrupted: boolean;
  /** By how many the effects in memory have grown. */
  readonly addedEffects: number;
  /** The code of the error with which the other tenant's request has ended. */
  readonly refusal: string | undefined;
  /** Whether the message and the timer of that request have run. */
  readonly isServed: boolean;
  /** The position of the first entry after the trial. */
  readonly endedAt: number;
}

/** What the nodes answer when all work has ended. */
export interface FinalState {
  readonly services: ReadonlyMap<string, { life: number; count: number; text: string } | undefined>;
  /** The rows of the global lists. */
  readonly rows: readonly string[];
  /** The changes that a first message has made and confirmed, and that its key does not have. */
  readonly lostWrites: readonly string[];
}

export class Ledger {
  readonly entries: Entry[] = [];
  readonly requests: Request[] = [];
  readonly givenUp: GivenUpCall[] = [];
  readonly backlogs: BacklogTrial[] = [];
  readonly effectStarts: EffectRun[] = [];
  readonly effectsDone = new Set<string>();
  /** The IDs of the messages, timers and effects that an operator has seen among the dead letters. */
  readonly parked = new Set<string>();
  /** The services whose calls an operator has seen among the dead letters. */
  readonly parkedCalls = new Set<string>();
  /** The IDs of the dead letters that an operator has dropped. */
  readonly dropped = new Set<string>();
  /** The IDs of the messages whose dead letters have certainly been dropped, and not retried. */
  readonly droppedMessages = new Set<string>();
  /** The timers that an operator has cancelled, each with the number of entries when that was durable, or Infinity. */
  readonly retired = new Map<string, number>();
  readonly #attempt: () => number;
  #lives = 0;

  constructor(attempt: () => number) {
    this.#attempt = attempt;
  }

  newLife(): number {
    return ++this.#lives;
  }

  write(entry: Omit<Entry, "at" | "attempt" | "commits">): number {
    const at = this.entries.length;
    this.entries.push({ ...entry, at, attempt: this.#attempt(), commits: 0 });
    return at;
  }

  /** The entry could not be sent to the witness. */
  withdraw(at: number): void {
    const { count, ...unsent } = this.entries[at]!;
    this.entries[at] = unsent;
  }

  /** The direct call with this ID has failed. It began at the entry `from`. */
  failCall(id: string, from: number): void {
    let isOfHandler = false;
    for (const entry of this.entries.slice(from)) {
      isOfHandler ||= entry.what === "born" || (entry.what === "called" && entry.id === id);
      entry.inFailedCall = isOfHandler ? "handler" : "hook";
    }
  }

  commit(at: number): void {
    this.entries[at]!.commits++;
  }
}

export function formatEntry({ at, attempt, commits, now, key, life, what, id, count, ...facts }: Entry): string {
  const state = count === undefined ? "seen  " : commits > 0 ? "      " : "undone";
  const rest = Object.keys(facts).length > 0 ? JSON.stringify(facts).slice(0, 160) : "";
  return `${at} turn ${attempt} at ${now % 1e9} ${state} ${key}#${life} ${what} ${id} ${rest}`;
}
