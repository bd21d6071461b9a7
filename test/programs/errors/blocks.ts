/**
 * Follows the errors of one run through `catch` and `finally` blocks, to tell which of them have left a block that has
 * sent or waited. Where the manual can be read in two ways, the answer is "possibly", and the judge accepts both.
 */
import type { Entry } from "./ledger.ts";
import { isSame, type Record, type Run } from "./record.ts";

/** What the blocks that an error has left have done. */
export interface Passage {
  /** The tasks that they have certainly started in this run. */
  readonly sends: readonly Entry[];
  /** A block has begun in an earlier turn, and its await has now succeeded. */
  readonly hasResumed: boolean;
  /** It is possible to say that a block has sent or waited. */
  readonly isPossible: boolean;
}

interface Block {
  readonly entry: Entry;
  readonly isEnteredByError: boolean;
  passage: Passage;
}

interface Call {
  readonly isAsync: boolean;
  readonly began: Entry;
  readonly blocks: Block[];
  last: Entry;
  /** If the call's next entry is the beginning of a block, then an error has led there. */
  mayBeThrowing: boolean;
  /** That of the error which is on its way. */
  passage: Passage;
}

const none: Passage = { sends: [], hasResumed: false, isPossible: false };

function merged(one: Passage, other: Partial<Passage>): Passage {
  return {
    sends: [...new Set([...one.sends, ...(other.sends ?? [])])],
    hasResumed: one.hasResumed || other.hasResumed === true,
    isPossible: one.isPossible || other.isPossible === true,
  };
}

const doubted = ({ isPossible }: Passage): Passage => ({ ...none, isPossible });

export const isCertain = ({ sends, hasResumed }: Passage): boolean => sends.length > 0 || hasResumed;

export const isSend = ({ what, kind }: Entry): boolean =>
  what === "started" && ["message", "effect", "timer", "send", "sleep"].includes(kind!);

export class BlockWalk {
  /** By the entries with which calls have failed in the run. */
  readonly passages = new Map<Entry, Passage>();
  /** What the blocks of async methods have certainly sent in the run, however they have ended. */
  readonly sends = new Set<Entry>();
  readonly #record: Record;
  readonly #run: Run;
  readonly #calls = new Map<string, Call>();

  constructor(record: Record, run: Run) {
    this.#record = record;
    this.#run = run;
    for (const entry of run.view) {
      if (entry === run.entries[0]) this.#beginRun();
      this.#read(entry);
    }
  }

  #beginRun(): void {
    this.passages.clear();
    this.sends.clear();
    for (const call of this.#calls.values()) {
      call.passage = none;
      for (const block of call.blocks) block.passage = { ...none, isPossible: true };
    }
  }

  #read(entry: Entry): void {
    const { what, kind } = entry;
    if (what === "began") {
      const call = { began: entry, last: entry, blocks: [], mayBeThrowing: false, passage: none };
      this.#calls.set(entry.id, { ...call, isAsync: kind === "async" });
    }
    const call = this.#calls.get(entry.call!);
    if (call === undefined) return;
    const isThrowing = call.mayBeThrowing && (what === "entered" || what === "failed");
    if (isThrowing) call.passage = merged(call.passage, this.#passageOfOperands(call, entry));
    this.#leaveBlocks(call, what === "entered" ? entry.depth! - 1 : entry.depth!, isThrowing);
    if (what === "failed") this.passages.set(entry, call.passage);
    if (what === "entered") call.blocks.push({ entry, isEnteredByError: isThrowing, passage: call.passage });
    call.last = entry;
    call.passage = none;
    call.mayBeThrowing = what !== "tried" && what !== "jumped";
    if (what === "left") {
      const { entry: start, isEnteredByError } = call.blocks.at(-1)!;
      call.mayBeThrowing = start.kind === "finally" && isEnteredByError;
      this.#leaveBlocks(call, entry.depth! - 1, call.mayBeThrowing);
    }
    if (what === "resumed" && entry.turn === this.#run.turn.number)
      for (const block of call.blocks)
        if (block.entry.turn < entry.turn) block.passage = merged(block.passage, { hasResumed: true });
    if (what === "started" && kind !== "helper" && kind !== "sync" && kind !== "direct") this.#noteSend(entry);
  }

  /** A block that has ended without an error may still count for a `finally` block that follows at once. */
  #leaveBlocks(call: Call, depth: number, isThrowing: boolean): void {
    for (const { passage } of call.blocks.splice(depth))
      if (call.isAsync) call.passage = merged(call.passage, isThrowing ? passage : doubted(passage));
  }

  /** The error may have come out of an await, from a helper that has failed in this run. */
  #passageOfOperands({ last }: Call, entry: Entry): Passage {
    let passage = none;
    for (const [failure, own] of this.passages) {
      const operand = last.what === "awaited" ? last.operands!.find(({ id }) => id === failure.id) : undefined;
      if (operand === undefined) continue;
      const isThatError = entry.error === undefined ? operand.joins.length === 0 : isSame(failure.error!, entry.error);
      passage = merged(passage, isThatError ? own : doubted(own));
    }
    return passage;
  }

  /** A block has certainly sent what its own steps start, and the helpers that it has called in this run. */
  #noteSend(send: Entry): void {
    const record = this.#record;
    const sender = this.#calls.get(send.call!)!;
    for (const [id, call] of this.#calls)
      for (const block of call.blocks) {
        const way = [send.call!, ...record.ancestorsOf(send.call!)];
        const helpers = way.slice(0, way.indexOf(id));
        const isNew = (helper: string) => {
          const { at, turn } = this.#calls.get(helper)!.began;
          return at > block.entry.at && turn === send.turn && ["helper", "sync"].includes(record.kindOf(helper));
        };
        const isOwn = isSend(send) && (call === sender || (way.includes(id) && helpers.every(isNew)));
        block.passage = merged(block.passage, { sends: isOwn ? [send] : [], isPossible: true });
        if (isOwn && call.isAsync) this.sends.add(send);
      }
  }
}
