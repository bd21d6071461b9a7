/** Finds the failures at which the errors of one run have ended, because no other call took them in that run. */
import { BlockWalk, isCertain, type Passage } from "./blocks.ts";
import type { Entry, ErrorFacts } from "./ledger.ts";
import { isRejection, isSame, type Record, type Run, waitersOf, waitsAfter } from "./record.ts";

export interface Ending {
  readonly failure: Entry;
  readonly error: ErrorFacts;
  /** The call was an operand of an await that has ended without it. */
  readonly hasLost: boolean;
  /** The program has thrown the error in this run. */
  readonly isThrownHere: boolean;
  /** The call began in an earlier turn. */
  readonly hasWaited: boolean;
  /** The error undoes its turn. */
  readonly isUncaught: boolean;
  readonly passage: Passage;
}

export function endingsOf(record: Record, run: Run): Ending[] {
  const { entries, rolledBack, view, turn } = run;
  if (!entries.some(({ what }) => what === "failed")) return [];
  const thrown = [...entries, ...rolledBack].filter(({ what }) => what === "threw");
  return [...new BlockWalk(record, run).passages].flatMap(([failure, passage]) => {
    const { id, at } = failure;
    const error = failure.error!;
    const waiters = record.isHandler(id) ? [] : waitersOf(id, view);
    const open = waiters.filter((waiter) => waitsAfter(waiter, at));
    if (!record.isHandler(id)) {
      const parent = record.parentOf(id);
      const isSeen = entries.some((entry) => entry.call === parent && entry.at > at && isSame(error, entry.error));
      const isCalled = record.kindOf(id) !== "helper";
      if (isCalled || (open.length > 0 && isSeen) || open.some(({ joins }) => joins.length === 0)) return [];
    }
    const hasLetter =
      run.isKept && error.tag !== undefined && turn.letters.some((letter) => isSame(error, letter.error));
    // A join or a time limit that is stored or still awaited may have taken the error.
    const isStored = record.storedJoinsOf(id) !== undefined;
    const isFinal = (open.length === 0 && !isStored) || hasLetter;
    const isThrownHere = thrown.some((entry) => entry.id === error.tag);
    const hasWaited = record.hasWaitedBefore(id, turn);
    const hasLost = (waiters.length > 0 || isStored) && isFinal;
    // This case is in guide/await.md, "Errors that nobody wants".
    const isLetGo = hasLost && isRejection(error) && !hasWaited;
    const isUncaught = isFinal && isThrownHere && !isLetGo;
    return [{ failure, error, hasLost, isThrownHere, hasWaited, isUncaught, passage }];
  });
}

/** Whether the error has left a block that has sent or waited, so that an undo could lose a compensation. */
export const isProtected = ({ hasWaited, passage }: Ending): boolean => hasWaited && isCertain(passage);
