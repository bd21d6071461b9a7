/**
 * Checks that no error and no compensation vanishes. The rules come from the manual: guarantees 1, 8 and 16, "Errors" in
 * guide/await.md, guide/failures.md and recipes/cancel.md. The judge reads only the ledger, and imports nothing of MaceKen.
 */
import type { Violation } from "../judge.ts";
import { BlockWalk } from "./blocks.ts";
import { type Ending, endingsOf, isProtected } from "./endings.ts";
import { type Entry, type ErrorFacts, formatEntry } from "./ledger.ts";
import { failuresOf, keyOfStop, type Loss, lossesOf } from "./losses.ts";
import type { Program, Team } from "./program.ts";
import { isCancellation, isRejection, isSame, Record, type Run, waitersOf } from "./record.ts";

/** A record with what several rules need. */
class Case extends Record {
  readonly endings: ReadonlyMap<Run, readonly Ending[]>;
  readonly losses: readonly Loss[];
  readonly #program: Program;

  constructor(entries: readonly Entry[], program: Program) {
    super(entries);
    this.#program = program;
    this.endings = new Map(this.runs.map((run) => [run, endingsOf(this, run)]));
    this.losses = lossesOf(this, failuresOf(this, this.endings));
  }

  teamOf({ app }: Entry): Team {
    return this.#program[app!];
  }

  /** The runs in which all code runs, and not only blocks. When a held call is dropped, the undone run lies far back. */
  get firstRuns(): Run[] {
    return this.turns.filter(({ commit }) => commit?.command !== "drop").map(({ runs }) => runs[0]!);
  }

  /** The first runs that an error has undone, although their turn was then committed. */
  get undoneRuns(): Run[] {
    return this.firstRuns.filter(({ isKept, turn }) => !isKept && turn.commit !== undefined);
  }

  /** The endings that may be the reason why a run was undone. */
  culpritsOf(run: Run): Ending[] {
    return this.endings.get(run)!.filter(({ isThrownHere, error }) => isThrownHere || error.code === "AggregateError");
  }

  /** The undone runs whose errors have all left blocks that have sent or waited. */
  get protectedRuns(): Run[] {
    return this.undoneRuns.filter((run) => this.culpritsOf(run).every(isProtected));
  }

  hasCommitted({ what, id, call }: Entry): boolean {
    return this.committed(what, id).some((entry) => entry.call === call);
  }

  isAwaited(id: string): boolean {
    return waitersOf(id, this.kept).length > 0 || this.storedJoinsOf(id) !== undefined;
  }

  /** Whether the call, or one below it, was waiting in a block when the run began. */
  waitsInBlock(id: string, { view, turn }: Run): boolean {
    const last = new Map(view.filter((entry) => entry.turn < turn.number).map((entry) => [entry.call!, entry]));
    return [...last].some(([call, { what, depth }]) => what === "awaited" && depth! > 0 && this.isBelow(call, id));
  }

  /** Whether a caller of the committed entry's call, up to the call `top`, was in a block when the entry was written. */
  isBelowBlock({ call, at }: Entry, top: string): boolean {
    const isInBlock = (id: string) => this.kept.findLast((each) => each.call === id && each.at < at)!.depth! > 0;
    return this.ancestorsOf(call!).some((id) => this.isBelow(id, top) && isInBlock(id));
  }

  /** Whether a call has got an error of this run into a block that waits, and has run only blocks ever since. */
  failsAfterBlock({ entries, turn }: Run): boolean {
    const thrownAt = entries.find(({ what }) => what === "threw")?.at ?? Infinity;
    return entries.some(({ what, depth, at, call }) => {
      const later = this.kept.filter((entry) => entry.call === call && entry.turn > turn.number);
      return what === "awaited" && depth! > 0 && at > thrownAt && !later.some(isOutsideOfBlocks);
    });
  }

  /** Whether the error has ended a helper that nobody awaits in its first turn. That is a bug of the helper's caller. */
  undoesCallersTurn(error: ErrorFacts): boolean {
    const isNew = ({ failure, hasWaited }: Ending) => !hasWaited && !this.isHandler(failure.id);
    return [...this.endings.values()]
      .flat()
      .some((ending) => isSame(error, ending.error) && isNew(ending) && !ending.hasLost);
  }

  lossesWhere(matches: (loss: Loss) => boolean): Entry[] {
    return this.losses.filter(matches).map(({ entry }) => entry);
  }

  /** Whether the outcome was on its way to a caller that had stopped waiting for it. */
  isLate({ entry, owners }: Loss): boolean {
    if (!["message", "effect"].includes(this.kindOf(entry.id))) return false;
    // An async method waits for the reply that it has returned, so an operator can cancel it. None of its code runs then.
    const cancellations = this.every("committed").filter(({ command }) => command === "cancel");
    const returners = owners.slice(1).flatMap((id) => this.committed("began", id));
    const isCancelled = returners.some(
      ({ kind, app, at }) => kind === "async" && cancellations.some((turn) => turn.app === app && turn.at > at),
    );
    const last = owners.at(-1)!;
    return isCancelled || (this.isAwaited(last) && this.every("started", last).length > 0);
  }
}

const isOutsideOfBlocks = ({ what, depth }: Entry): boolean => depth === 0 && what !== "failed";
const isLostCompensation = ({ error }: Entry): boolean => error!.code === "MK_COMPENSATION_LOST";
const isOfCallee = ({ errors }: Loss): boolean => isCancellation(errors[0]);
const isReturned = ({ owners }: Loss): boolean => owners.length > 1;

/** Each rule returns the entries that break it. */
export const rules = {
  "nothing is committed twice": (run) =>
    (["began", "started", "changed", "threw"] as const).flatMap((what) =>
      run.committed(what).filter((entry) => run.committed(what, entry.id)[0] !== entry),
    ),

  "nothing is sent that was undone": (run) =>
    run.all.filter(({ what, id }) => {
      const isArrival = what === "refused" || what === "performed" || (what === "began" && run.isHandler(id));
      return isArrival && run.kindOf(id) !== "job" && run.committed("started", id).length === 0;
    }),

  "all that was committed is sent": (run) =>
    run.committed("started").filter(({ id, kind }) => {
      if (run.isHandler(id)) return run.every("began", id).length + run.every("refused", id).length === 0;
      const isOneWay = kind === "effect" && !run.kept.some(({ operands }) => operands?.some((each) => each.id === id));
      return isOneWay && run.every("performed", id).length + run.every("ordered", id).length === 0;
    }),

  "an effect has one idempotency key": (run) =>
    run
      .every("performed")
      .filter(({ id, idempotencyKey }) => idempotencyKey !== run.every("performed", id)[0]!.idempotencyKey),

  "the error of a call reaches somebody": (run) =>
    run.lossesWhere((loss) => !run.isLate(loss) && !isReturned(loss) && !isOfCallee(loss)),

  "the error of a returned reply reaches somebody": (run) =>
    run.lossesWhere((loss) => !run.isLate(loss) && isReturned(loss)),

  "a cancellation that is not the call's own reaches somebody": (run) =>
    run.lossesWhere((loss) => !run.isLate(loss) && !isReturned(loss) && isOfCallee(loss)),

  // A refused message has done nothing, and MK_PARKED tells of a letter that an operator has already.
  "a failure whose answer comes too late reaches somebody": (run) =>
    run.lossesWhere((loss) => {
      const isHarmless = loss.entry.what === "refused" || loss.errors[0]!.code === "MK_PARKED";
      return run.isLate(loss) && !isHarmless;
    }),

  "an error that undoes a turn reaches somebody": (run) =>
    run.firstRuns.flatMap((first) => {
      const uncaught = first.isKept ? [] : run.endings.get(first)!.filter(({ isUncaught }) => isUncaught);
      const later = run.all.filter(({ at }) => at > first.entries.at(-1)!.at);
      const isFinal = ({ isKept, call }: Entry) => isKept || call === undefined;
      const isKnown = ({ error }: Ending) =>
        isRejection(error) ||
        later.some((entry) => (isFinal(entry) && isSame(error, entry.error)) || entry.id === error.tag);
      const isReplaced = later.some(({ what, turn }) => what === "threw" && turn === first.turn.number);
      const isRepeated = first.turn.commit === undefined && later.some(({ call }) => call === first.entries[0]!.call);
      return run.culpritsOf(first).some(isKnown) || isReplaced || isRepeated
        ? []
        : uncaught.map(({ failure }) => failure);
    }),

  "an await of a failed call fails": (run) =>
    run.committed("failed").flatMap(({ id }) => {
      const waiters = waitersOf(id, run.kept).filter(({ joins }) =>
        joins.every((join) => join === "all" || join === "within"),
      );
      return waiters.flatMap(({ end }) => (end?.what === "resumed" ? [end] : []));
    }),

  "a Rejection and a call's own cancellation leave no dead letter": (run) =>
    run.every("lettered").filter(({ error }) => {
      if (isRejection(error!)) return !run.undoesCallersTurn(error!);
      if (!isCancellation(error) || error!.tag === undefined) return false;
      const [target] = error!.tag.split("!");
      const failures = run.every("failed").filter((failure) => isSame(error!, failure.error));
      const isOwn = ({ id, key }: Entry) => key === keyOfStop(run, error!) && run.isBelow(id, target!);
      return failures.every(isOwn) && !failures.some(({ id }) => run.isHandler(id));
    }),

  "an uncaught error undoes its turn": (run) =>
    run.firstRuns.flatMap((first) => {
      const { isKept, entries, turn } = first;
      const uncaught = isKept ? run.endings.get(first)!.filter(({ isUncaught }) => isUncaught) : [];
      const mayStay = ({ failure, hasWaited }: Ending): boolean => {
        if (!hasWaited) return false;
        // If the call has run nothing but its blocks, a second run would commit the same.
        const own = entries.filter(({ call }) => run.isBelow(call!, failure.id) && run.hasWaitedBefore(call!, turn));
        return !own.some((entry) => isOutsideOfBlocks(entry) && !run.isBelowBlock(entry, failure.id));
      };
      return uncaught.filter((ending) => !mayStay(ending)).map(({ failure }) => failure);
    }),

  "after an undo, a failed call runs only its blocks": (run) =>
    run.undoneRuns.flatMap((first) => {
      const failed = run.endings.get(first)!.filter((ending) => ending.isUncaught && ending.hasWaited);
      const before = first.view.filter(({ turn }) => turn < first.turn.number);
      const isUnwound = (id: string): boolean =>
        failed.some(({ failure }) => failure.id === id) ||
        (!run.isHandler(id) &&
          waitersOf(id, before).some(({ start, end }) => end === undefined && isUnwound(start.call!)));
      // A call that has handled a cancellation, and whose result nobody got, had no part in the failure.
      const isBystander = (id: string) =>
        isCancellation(first.entries.find(({ call }) => call === id)?.error) &&
        first.entries.some(({ what, call }) => what === "returned" && call === id) &&
        waitersOf(id, first.view).every(({ end }) => end?.what !== "resumed");
      const hasRun = (id: string) => first.entries.some(({ call }) => call === id) && !isBystander(id);
      const second = run.kept.filter(({ turn }) => turn === first.turn.number);
      const isOfBlock = (entry: Entry) => failed.some(({ failure }) => run.isBelowBlock(entry, failure.id));
      return second.filter(
        (entry) => isOutsideOfBlocks(entry) && hasRun(entry.call!) && isUnwound(entry.call!) && !isOfBlock(entry),
      );
    }),

  "after an undo, a failed call does not go on at its await": (run) =>
    run.undoneRuns.flatMap((first) =>
      run.endings.get(first)!.flatMap(({ failure, isUncaught, hasWaited }) => {
        const own = run.kept.filter(({ call }) => call === failure.id);
        const next = own.find(({ turn }) => turn >= first.turn.number);
        return isUncaught && hasWaited && next !== undefined && isOutsideOfBlocks(next) ? [next] : [];
      }),
    ),

  "a failed direct call commits nothing": (run) =>
    run.runs.flatMap(({ rolledBack }) => rolledBack.filter(({ isKept }) => isKept)),

  "what a block sends before its error leaves it is sent": (run) =>
    run.protectedRuns
      .filter(({ turn }) => !turn.letters.some(isLostCompensation))
      .flatMap((first) => run.culpritsOf(first).flatMap(({ passage }) => passage.sends))
      .filter((send) => !run.hasCommitted(send)),

  "an error that is caught undoes nothing": (run) =>
    run.undoneRuns
      .filter((first) => run.endings.get(first)!.length === 0 && !run.failsAfterBlock(first))
      .flatMap(({ entries }) => entries.filter((entry) => !run.hasCommitted(entry))),

  "a letter says so if the last run sends less than the blocks of the first": (run) =>
    run.undoneRuns.flatMap((first) => {
      const { number, letters } = first.turn;
      // A handler that fails in its first turn has no second run.
      if (first.entries[0]!.what === "began") return [];
      const sends = [...new BlockWalk(run, first).sends];
      const again = run.committed("started").filter(({ turn }) => turn === number);
      return sends.length > again.length && !letters.some(isLostCompensation) ? [sends[0]!] : [];
    }),

  "a bug that is to be held sends nothing": (run) =>
    run.firstRuns.flatMap((first) => {
      const [start] = first.entries;
      if (!first.isKept || start!.what !== "resumed" || !run.teamOf(start!).holds) return [];
      const isHeld = ({ failure, error, hasLost }: Ending) =>
        !hasLost &&
        !isRejection(error) &&
        run.isBelow(start!.call!, failure.id) &&
        !run.waitsInBlock(failure.id, first);
      const bugs = run.endings.get(first)!.filter((ending) => ending.isUncaught && isHeld(ending));
      return first.entries.some(({ error }) => isCancellation(error)) ? [] : bugs.map(({ failure }) => failure);
    }),

  "a call that nobody wants is held only in a block, or for a compensation": (run) =>
    run.firstRuns.flatMap((first) => {
      const endings = first.turn.commit === undefined ? run.endings.get(first)! : [];
      const { app, at } = first.entries.at(-1)!;
      const next = run.every("committed").find((entry) => entry.app === app && entry.at > at);
      const letters = run.every("lettered").filter(({ turn, isHeld }) => turn === next?.turn && isHeld);
      const isUnwanted = ({ failure, hasLost, hasWaited }: Ending) =>
        hasLost && hasWaited && !run.waitsInBlock(failure.id, first);
      const isOwn = (letter: Entry) => endings.some(({ error }) => isSame(error, letter.error));
      return endings.every(isUnwanted) ? letters.filter((letter) => isOwn(letter) && !isLostCompensation(letter)) : [];
    }),

  "a mismatch only delays a compensation": (run) =>
    run.committed("failed").filter((failure) => {
      const { error, id, at, turn } = failure;
      if (error!.code !== "MK_ARGUMENTS_INVALID" || !run.teamOf(failure).holds) return false;
      const [waiter] = waitersOf(error!.tag!, run.kept);
      if (waiter?.start.call !== id || waiter.joins.length > 0 || waiter.end!.turn !== turn) return false;
      if (waiter.start.depth === 0 && run.kindOf(id) === "helper" && run.isAwaited(id)) return false;
      const isAbove = ({ call }: Entry) => run.ancestorsOf(id).includes(call!);
      const isPassedOn = run.committed("awaited").some((entry) => entry.at > at && isAbove(entry));
      const isDropped = run.every("ordered").some((entry) => entry.at < at);
      const hasLetter = run.every("lettered").some((each) => !each.isHeld && isSame(error!, each.error));
      const joins = [id, ...run.ancestorsOf(id)].flatMap((call) =>
        waitersOf(call, run.kept).flatMap((each) => each.joins),
      );
      const isTaken = joins.includes("allSettled") || joins.includes("any");
      const isTakenEarlier = isTaken && run.every("lettered").every((each) => each.turn !== turn);
      return hasLetter && !isPassedOn && !isDropped && !isTakenEarlier;
    }),

  "a second cancellation by the program spares a clean-up": (run) =>
    run.committed("entered").flatMap((block) => {
      const { error, call, at, depth } = block;
      if (!isCancellation(error) || error!.tag === undefined || error!.isFromCallee) return [];
      const [target] = error!.tag.split("!");
      const later = run.kept.filter((entry) => entry.call === call && entry.at > at);
      const end = later.find(
        (entry) => entry.depth! - (entry.what === "entered" || entry.what === "left" ? 1 : 0) < depth!,
      );
      const isAgain = ({ error: other }: Entry) => other?.tag?.startsWith(`${target}!`) && other.tag !== error!.tag;
      return run.isBelow(call!, target!)
        ? later.filter((entry) => entry.at <= (end?.at ?? Infinity) && isAgain(entry))
        : [];
    }),

  "a program can tell its callee's cancellation from its own": (run) =>
    run.kept.filter(({ error, key }) => {
      if (!isCancellation(error) || error!.tag === undefined) return false;
      return (error!.isFromCallee === true) === (key === keyOfStop(run, error!));
    }),

  "what an operator has dropped never runs": (run) =>
    run.every("dropped").flatMap(({ id, at }) => {
      const order = run.every("ordered", id).findLast((entry) => entry.at < at)!;
      const wasTooLate =
        order.kind === "effect" && run.every("settled", id).some((entry) => entry.at > order.at && entry.at < at);
      const isRun = ({ what }: Entry) => what === "began" || what === "refused" || what === "performed";
      const isRedone = run.every("redone", id).some((entry) => entry.at > order.at);
      return wasTooLate || isRedone ? [] : run.all.filter((entry) => entry.id === id && entry.at > at && isRun(entry));
    }),
} satisfies { [rule: string]: (run: Case) => readonly Entry[] };

export function judge(entries: readonly Entry[], program: Program): Violation[] {
  const run = new Case(entries, program);
  return Object.entries(rules).flatMap(([rule, find]) =>
    find(run)
      .slice(0, 1)
      .map((entry) => ({ rule, detail: formatEntry(entry) })),
  );
}

/** How much a run has exercised. */
export function countsOf(entries: readonly Entry[], program: Program): { [what: string]: number } {
  const run = new Case(entries, program);
  const endings = [...run.endings].flatMap(([{ isKept }, all]) => all.map((ending) => ({ ...ending, isKept })));
  const letters = run.every("lettered");
  return {
    errors: run.every("threw").length,
    "second runs": run.undoneRuns.length,
    compensations: endings.filter((ending) => ending.isKept && ending.isUncaught && isProtected(ending)).length,
    "unwanted errors": endings.filter(({ hasLost, error }) => hasLost && !isRejection(error) && !isCancellation(error))
      .length,
    "cancelled calls": run.committed("failed").filter(({ error }) => isCancellation(error)).length,
    letters: letters.length,
    "calls held for a compensation": letters.filter(isLostCompensation).length,
    held: letters.filter(({ isHeld }) => isHeld).length,
    dropped: run.every("dropped").length,
    redone: run.every("redone").length,
  };
}
