/**
 * The record of one run. It lies outside of all nodes, and imports nothing of MaceKen. A program writes each entry here,
 * and its position into the journal of its key. So the ledger has all that ran, and the journals say what was committed.
 *
 * An ID is the number of a step, followed by the rounds of the loops around it: `12`, or `12.0.1`. A *task* is something
 * that a step starts, such as a message, and has that step's ID. So has the *call* that runs the task's method.
 */
import type { AppName } from "./program.ts";

export type What =
  // A call writes these: it begins and ends, starts a task, and stores or awaits an expression.
  | ("began" | "returned" | "failed" | "started" | "stored" | "awaited" | "resumed" | "changed" | "cancelled")
  // It throws an error, or passes a bug that has been repaired.
  | ("threw" | "passed")
  // It reaches the end of a `try` block, enters and leaves a `catch` or `finally` block, and jumps.
  | ("tried" | "entered" | "left" | "jumped")
  // These are seen in a node: a schema refuses, an effect runs or has its outcome, a turn commits or makes a letter.
  | ("refused" | "performed" | "settled" | "committed" | "lettered" | "restarted")
  // Clients and operators write these. A drop is "ordered" at once, and "dropped" when it is durable.
  // A step is "redone" in the turn of the redo, which a crash may undo.
  | ("answered" | "ordered" | "dropped" | "redone");

export type TaskKind =
  "job" | "message" | "timer" | "send" | "helper" | "sync" | "direct" | "effect" | "sleep" | "limit";

export interface ErrorFacts {
  /** The code of a MaceKenError, and otherwise the class. */
  readonly code: string;
  /** The ID in the message: that of the step that threw, or of the task that failed, or `CALL!N` for the Nth stop. */
  readonly tag?: string;
  /** The tags that the text of an AggregateError names. */
  readonly members?: readonly string[];
  /** The error says that it is the cancellation of a callee. */
  readonly isFromCallee?: true;
}

export interface Operand {
  readonly id: string;
  /** The joins and time limits around it. */
  readonly joins: readonly string[];
}

export interface Facts {
  readonly app?: AppName;
  /** The key in whose journal the entry is, with its app. */
  readonly key?: string;
  /** The entry that was last in that journal. */
  readonly previous?: number;
  readonly call?: string;
  /** The number of `catch` and `finally` blocks around the step, in its method. */
  readonly depth?: number;
  readonly kind?: TaskKind | "catch" | "finally" | "async" | "letter";
  readonly operands?: readonly Operand[];
  readonly error?: ErrorFacts;
  /** The errors in the result of an `allSettled`. */
  readonly taken?: readonly ErrorFacts[];
  /** The letter keeps a call or a message whose caller goes on waiting. */
  readonly isHeld?: boolean;
  /** The turn has cancelled a call or dropped a letter for an operator. */
  readonly command?: "cancel" | "drop";
  readonly idempotencyKey?: string;
}

export interface Entry extends Facts {
  readonly what: What;
  readonly id: string;
  /** The position in the ledger, which is the order of execution. */
  readonly at: number;
  /** The same for all runs of one turn. It is 0 outside of turns. */
  readonly turn: number;
  /** Whether a journal has the entry in the end. */
  readonly isKept: boolean;
}

export class Ledger {
  /** The app whose turn has begun last. */
  app: AppName = "shop";
  #turn = 0;
  #turnNumber = 0;
  #length = 0;
  /** Each entry has the number of the turn whose loss would remove it, or 0. */
  readonly #entries = new Map<Omit<Entry, "isKept">, number>();

  get entries(): Omit<Entry, "isKept">[] {
    return [...this.#entries.keys()];
  }

  beginTurn(app: AppName, turnNumber: number): void {
    this.app = app;
    this.#turn++;
    this.#turnNumber = turnNumber;
  }

  /** Returns the position of the entry. */
  writeInTurn(what: What, id: string, facts: Facts): number {
    this.#entries.set({ at: this.#length, turn: this.#turn, app: this.app, what, id, ...facts }, this.#turnNumber);
    return this.#length++;
  }

  write(what: What, id: string, facts: Facts = {}): void {
    this.#entries.set({ at: this.#length++, turn: 0, what, id, ...facts }, 0);
  }

  /** Forgets the turns that a crash has undone. */
  truncate(app: AppName, lastTurn: number): void {
    for (const [entry, turnNumber] of this.#entries)
      if (entry.app === app && turnNumber > lastTurn) this.#entries.delete(entry);
  }
}

export function factsOfError(code: string, message: string): ErrorFacts {
  // A caller in another service gets this class only as text. The tags in a letter's text are those of its members.
  const tags = Array.from(message.matchAll(/#([\d.!]+)#/g), (match) => match[1]!);
  if (code === "AggregateError" || message.includes("AggregateError")) return { code: "AggregateError", members: tags };
  const [tag] = tags;
  return { code, ...(tag !== undefined && { tag }) };
}

export function formatEntry({
  at,
  turn,
  app,
  key,
  call,
  what,
  id,
  isKept,
  previous: _,
  depth,
  ...facts
}: Entry): string {
  const where = call === undefined ? (app ?? "") : `${key} call ${call}${isKept ? "" : " (undone)"}`;
  const rest = Object.keys(facts).length === 0 ? "" : JSON.stringify(facts).replaceAll('"', "");
  return `${at} turn ${turn} ${where}: ${"  ".repeat(depth ?? 0)}${what} ${id} ${rest}`;
}
