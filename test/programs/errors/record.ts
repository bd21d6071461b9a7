/** Reads a ledger: its turns and their runs, its tasks, and what a call was waiting for. It imports nothing of MaceKen. */
import type { Entry, ErrorFacts, TaskKind, What } from "./ledger.ts";

export interface Turn {
  readonly number: number;
  /** A turn runs again when an error has undone it. A run in which no code of the program ran is missing. */
  readonly runs: readonly Run[];
  /** Undefined if the turn has failed as a whole, so that its input is retried or held. */
  readonly commit: Entry | undefined;
  readonly letters: readonly Entry[];
}

export interface Run {
  readonly turn: Turn;
  readonly isKept: boolean;
  /** What the calls have written, apart from the entries of failed `direct` calls. */
  readonly entries: readonly Entry[];
  /** The entries of failed `direct` calls. */
  readonly rolledBack: readonly Entry[];
  /** The committed entries of earlier turns, followed by `entries`. */
  readonly view: readonly Entry[];
}

/** An await of a task. */
export interface Waiter {
  readonly start: Entry;
  /** The call's next entry. Undefined while it waits. */
  readonly end: Entry | undefined;
  readonly joins: readonly string[];
}

export const isRejection = ({ code }: ErrorFacts): boolean => code === "Rejection";
export const isCancellation = (error: ErrorFacts | undefined): boolean => error?.code === "MK_CANCELLED";

/** An error keeps its tag on its way, but not its code. The errors that MaceKen makes have only a code. */
export function isSame(error: ErrorFacts, other: ErrorFacts | undefined): boolean {
  return other !== undefined && (error.tag === undefined ? error.code === other.code : error.tag === other.tag);
}

export function waitersOf(id: string, view: readonly Entry[]): Waiter[] {
  return view.flatMap((start) => {
    const operand = start.what === "awaited" ? start.operands!.find((each) => each.id === id) : undefined;
    if (operand === undefined) return [];
    return [{ start, end: view.find(({ call, at }) => call === start.call && at > start.at), joins: operand.joins }];
  });
}

/** Whether the call was waiting at that position, or began to wait later. */
export const waitsAfter = ({ end }: Waiter, at: number): boolean => end === undefined || end.at > at;

export class Record {
  readonly all: readonly Entry[];
  readonly kept: readonly Entry[];
  readonly turns: readonly Turn[];
  readonly runs: readonly Run[];
  readonly #starts = new Map<string, Entry>();

  constructor(entries: readonly Entry[]) {
    this.all = entries;
    this.kept = entries.filter(({ isKept }) => isKept);
    for (const entry of this.every("started")) this.#starts.set(entry.id, entry);
    const numbers = new Set(entries.filter(({ call }) => call !== undefined).map(({ turn }) => turn));
    this.turns = Array.from(numbers, (number) => this.#turnOf(number));
    this.runs = this.turns.flatMap(({ runs }) => runs);
  }

  /** Committed or not. */
  every(what: What, id?: string): Entry[] {
    return this.all.filter((entry) => entry.what === what && (id === undefined || entry.id === id));
  }

  committed(what: What, id?: string): Entry[] {
    return this.every(what, id).filter(({ isKept }) => isKept);
  }

  kindOf(id: string): TaskKind {
    return (this.#starts.get(id)?.kind ?? "job") as TaskKind;
  }

  /** The call that has started the task. */
  parentOf(id: string): string | undefined {
    return this.#starts.get(id)?.call;
  }

  /** The parent first. */
  ancestorsOf(id: string): string[] {
    const parent = this.parentOf(id);
    return parent === undefined ? [] : [parent, ...this.ancestorsOf(parent)];
  }

  isBelow(id: string, other: string): boolean {
    return id === other || this.ancestorsOf(id).includes(other);
  }

  /** Whether the task's method runs for an input of its own, and not for a call in a turn of its parent. */
  isHandler(id: string): boolean {
    return ["job", "message", "timer", "send"].includes(this.kindOf(id));
  }

  /** The joins around the task in an expression that was stored, or undefined if it is in none. */
  storedJoinsOf(id: string): readonly string[] | undefined {
    return this.every("stored")
      .flatMap(({ operands }) => operands!)
      .find((operand) => operand.id === id)?.joins;
  }

  hasWaitedBefore(id: string, { number }: Turn): boolean {
    return this.committed("began", id).some(({ turn }) => turn < number);
  }

  #turnOf(number: number): Turn {
    const own = this.all.filter(({ turn }) => turn === number);
    const commit = own.find(({ what }) => what === "committed");
    const runs: Run[] = [];
    const turn: Turn = { number, runs, commit, letters: own.filter(({ what }) => what === "lettered") };
    const earlier = this.kept.filter((entry) => entry.turn < number);
    for (const written of splitIntoRuns(own.filter(({ call }) => call !== undefined))) {
      const hasEnded = (id: string) => written.some((entry) => entry.what === "resumed" && entry.id === id);
      const failed = written.filter(({ what, kind, id }) => what === "started" && kind === "direct" && !hasEnded(id));
      const rolledBack = written.filter(({ call }) => failed.some(({ id }) => this.isBelow(call!, id)));
      const entries = written.filter((entry) => !rolledBack.includes(entry));
      runs.push({ turn, isKept: written[0]!.isKept, entries, rolledBack, view: [...earlier, ...entries] });
    }
    return turn;
  }
}

/** An undo shortens the journal, so the first entry of the next run does not follow the last one of its key. */
function splitIntoRuns(entries: readonly Entry[]): Entry[][] {
  const runs: Entry[][] = [];
  let last: Entry | undefined;
  for (const entry of entries) {
    const isOfMainKey = entry.key === entries[0]!.key;
    if (isOfMainKey && entry.previous !== last?.at) runs.push([]);
    if (isOfMainKey) last = entry;
    runs.at(-1)!.push(entry);
  }
  return runs;
}
