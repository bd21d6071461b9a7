/**
 * The record of one run. It lies outside of all nodes, and imports nothing of MaceKen.
 *
 * An ID is a position in the program: `j3` is a job, `j3.0` its first step, `j3.0:` the expression of that step, and
 * `j3.0:1` its second operand. If that is a helper, `j3.0:1.0` is the helper's first step.
 */
import type { AppName, Form, Via } from "./program.ts";

export type What =
  // The services write these. A job begins and ends, a step is awaited and left, and a message is asked for and runs.
  | ("began" | "ended" | "awaited" | "left" | "asked" | "ran" | "cancelled" | "erased")
  // These are seen in a node's turns: a message leaves, a message or a call becomes a dead letter, a process starts.
  | ("sent" | "kept" | "held" | "started")
  // Clients and operators write these. From "fit" on no release refuses anything, and until "helped" no operator acts.
  | ("answered" | "listed" | "retried" | "dropped" | "fit" | "helped");

export interface Facts {
  readonly app?: AppName;
  readonly order?: string;
  readonly via?: Via;
  readonly form?: Form;
  /** The app to which a message goes. */
  readonly to?: AppName;
  readonly isOneWay?: boolean;
  /** Whether the program's code would take a refusal of this step or message, with a `catch` or a join. */
  readonly isExpected?: boolean;
  /** Whether a join or helper around the message is awaited only later. Until then, no `catch` applies to it. */
  readonly isStored?: boolean;
  /** Whether a join around the step can be decided without an entry. */
  readonly mayLose?: boolean;
  /** When the first `within` around a step or message expires. */
  readonly deadline?: number;
  readonly value?: unknown;
  /** The code of an error. */
  readonly error?: string;
}

export interface Entry extends Facts {
  readonly what: What;
  readonly id: string;
  /** The position in the ledger, which is the order of execution. */
  readonly at: number;
  readonly now: number;
  /** The node or part whose turn has run last. */
  readonly part: string;
}

export class Ledger {
  part = "";
  now: () => number = () => 0;
  readonly #entries: Entry[] = [];
  /** The entries that count, each with the turn whose loss would undo it, or with 0 if it is final. */
  readonly #turns = new Map<Entry, number>();

  get committed(): Entry[] {
    return this.#entries.filter((entry) => this.#turns.has(entry));
  }

  /** Adds an entry that counts only when `commit` is called with the result. */
  propose(what: What, id: string, facts: Facts): number {
    const at = this.#entries.length;
    this.#entries.push({ at, now: this.now(), part: this.part, what, id, ...facts });
    return at;
  }

  commit(at: number, turn = 0): void {
    this.#turns.set(this.#entries[at]!, turn);
  }

  write(what: What, id: string, facts: Facts = {}, turn = 0): void {
    this.commit(this.propose(what, id, facts), turn);
  }

  /** Forgets the turns of a part that a crash has undone. */
  truncate(part: string, lastTurn: number): void {
    for (const [entry, turn] of this.#turns) if (entry.part === part && turn > lastTurn) this.#turns.delete(entry);
  }
}

export function formatEntry({ at, now, part, what, id, ...facts }: Entry): string {
  return `${at} at ${now} ms, ${part}: ${what} ${id} ${JSON.stringify(facts)}`;
}
