/** Finds the errors that have vanished: a task has failed, and no code, client or operator has learnt of it. */
import type { Ending } from "./endings.ts";
import type { Entry, ErrorFacts } from "./ledger.ts";
import { isCancellation, isRejection, isSame, type Record, type Run, type Waiter } from "./record.ts";
import { waitersOf, waitsAfter } from "./record.ts";

export interface Failure {
  /** The entry that has the task's ID. */
  readonly entry: Entry;
  /** A run that was undone may have had several errors, of which the node reports one. */
  readonly errors: readonly ErrorFacts[];
}

export interface Loss extends Failure {
  /** The task, the call that has returned its reply, and so on. */
  readonly owners: readonly string[];
}

/** The last outcome of each task, if that is an error. */
export function failuresOf(record: Record, endings: ReadonlyMap<Run, readonly Ending[]>): Failure[] {
  const failures = new Map<string, Failure>();
  const set = (entry: Entry, errors: readonly ErrorFacts[]): void => {
    if (errors.length === 0) failures.delete(entry.id);
    else failures.set(entry.id, { entry, errors });
  };
  for (const entry of record.all) {
    const { what, id, error, isKept } = entry;
    if (what === "refused" || what === "settled" || (what === "failed" && isKept)) set(entry, error ? [error] : []);
    if (what !== "began" || !record.isHandler(id)) continue;
    const run = record.runs.find(({ entries }) => entries.includes(entry))!;
    set(entry, isKept ? [] : endings.get(run)!.map((ending) => ending.error));
  }
  // A call may end without an entry when its turn runs again: its block returns, or none of its code runs.
  for (const [{ isKept, turn }, all] of endings)
    for (const { failure } of all.filter((ending) => !isKept && turn.commit && ending.hasWaited && ending.isUncaught)) {
      const last = record.kept.findLast(({ call }) => call === failure.id)!;
      const goesOn = last.turn > turn.number || (last.turn === turn.number && last.what === "awaited");
      const errors = turn.runs.flatMap((run) => endings.get(run)!.map(({ error }) => error));
      if (!goesOn && last.what !== "failed") set(failure, errors);
    }
  return [...failures.values()];
}

export function lossesOf(record: Record, failures: readonly Failure[]): Loss[] {
  return failures.flatMap((failure) => {
    const owners = ownersOf(record, failure.entry.id);
    const isKnown = (error: ErrorFacts) => owners.some((id) => isAccountedFor(record, id, error, failure.entry));
    return failure.errors.some(isKnown) ? [] : [{ ...failure, owners }];
  });
}

function ownersOf(record: Record, id: string): string[] {
  const returner = record.committed("returned").find(({ operands }) => operands?.some((each) => each.id === id));
  return returner === undefined ? [id] : [id, ...ownersOf(record, returner.id)];
}

function isAccountedFor(record: Record, id: string, error: ErrorFacts, failure: Entry): boolean {
  // In a second run, the callers get the error of the first, and may have it before this call has failed again.
  const first = record.all.find(
    ({ what, id, turn }) => what === "failed" && id === failure.id && turn === failure.turn,
  );
  const isRecent = (entry: Entry) => error.tag !== undefined || entry.at > (first ?? failure).at;
  const isMember = (letter: Entry) => letter.error!.members?.includes(error.tag!) === true;
  const names = (entry: Entry) => isSame(error, entry.error) && isRecent(entry);
  if (isRejection(error) || isOwnCancellation(record, error, failure)) return true;
  if (record.every("lettered").some((letter) => names(letter) || isMember(letter)) || isDrop(record, error, failure))
    return true;
  // An operator has seen the held effect, and has given it up.
  if (record.every("dropped", id).some(({ at }) => at > failure.at)) return true;
  if (record.kindOf(id) === "job") return record.every("answered", id).some(names) || hasLostClient(record, id);
  // An ancestor that has seen the error has handled it, or has a failure of its own.
  const callers = error.tag === undefined ? [record.parentOf(id)] : record.ancestorsOf(id);
  if (record.all.some((entry) => callers.includes(entry.call) && names(entry))) return true;
  if (isHandedDown(record, id, error, failure) || wasAbortedBetweenTries(record, failure)) return true;
  if (["sync", "direct"].includes(record.kindOf(id))) return true;
  if (record.storedJoinsOf(id)?.some(takesErrors)) return true;
  if (wasTakenBeforeUndo(record, id, failure)) return true;
  const waiters = waitersOf(id, record.kept).filter((waiter) => waitsAfter(waiter, failure.at));
  return waiters.some((waiter) => isTakenByJoin(record, waiter, error, failure) || isReplacedByBlock(record, waiter));
}

/** The error has ended an ancestor in an undone run, and the second run ends the calls below it with that error. */
function isHandedDown(record: Record, id: string, error: ErrorFacts, { turn, at }: Entry): boolean {
  const undone = record.all.filter((entry) => entry.what === "failed" && !entry.isKept && entry.turn === turn);
  const ancestors = record.ancestorsOf(id);
  return undone.some((entry) => ancestors.includes(entry.id) && entry.at < at && isSame(error, entry.error));
}

/** The turn for an effect's failure was undone, and an operator has cancelled the call before its next try. That aborts the effect. */
function wasAbortedBetweenTries(record: Record, { what, id, turn, app, at }: Entry): boolean {
  const commits = record.every("committed").filter((commit) => commit.app === app && commit.at > at);
  const isUndone = what === "settled" && record.kindOf(id) === "effect" && commits.every((each) => each.turn !== turn);
  return isUndone && commits.some(({ command }) => command === "cancel");
}

/** A callee is never its caller's key, so a cancellation is a call's own if it has happened in the call's key. */
function isOwnCancellation(record: Record, error: ErrorFacts, { key, at }: Entry): boolean {
  if (!isCancellation(error) || error.isFromCallee) return false;
  if (error.tag !== undefined) return key === keyOfStop(record, error);
  return cancellationsOf(record, key).some((entry) => entry.what !== "cancelled" && entry.at <= at);
}

/** An operator has seen the call's letter, and has dropped it. The call has ended in that turn, or has entered a block then. */
function isDrop(record: Record, { code }: ErrorFacts, { turn, id }: Entry): boolean {
  const blocks = record.committed("entered").filter(({ call, error }) => call === id && error?.code === code);
  const turns = [turn, ...blocks.map((block) => block.turn)];
  const drops = record.every("committed").filter(({ command }) => command === "drop");
  return code === "MK_PARKED" && drops.some((drop) => turns.includes(drop.turn));
}

export function keyOfStop(record: Record, { tag }: ErrorFacts): string | undefined {
  return record.every("cancelled", tag!.split("!")[0])[0]?.key;
}

/** The entries of the program's cancellations in a key, and the first entry of each turn in which an operator has cancelled or dropped a call. */
function cancellationsOf(record: Record, key: string | undefined): Entry[] {
  const turns = record.turns.filter(({ commit }) => commit?.command !== undefined);
  const entries = [...record.committed("cancelled"), ...turns.map(({ runs }) => runs[0]!.entries[0]!)];
  return entries.filter((entry) => entry.key === key);
}

/** A kill has ended the connection of a client that cannot ask again. */
function hasLostClient(record: Record, id: string): boolean {
  const answers = record.every("answered", id).filter(({ error }) => error?.code !== "MK_HELD_BACK");
  return answers.length === 0 && record.every("restarted").some(({ app }) => app === "shop");
}

const takesErrors = (join: string): boolean => join === "allSettled" || join === "any";

/** A join has taken the error in a run that another error has then undone. The second run only repeats the failure. */
function wasTakenBeforeUndo(record: Record, id: string, failure: Entry): boolean {
  return record.runs.some(({ isKept, turn, entries, view }) => {
    const first = entries.find((entry) => entry.what === "failed" && entry.id === id);
    if (isKept || turn.number !== failure.turn || first === undefined || !isSame(first.error!, failure.error))
      return false;
    const hasTaken = ({ end, joins }: Waiter) =>
      joins.some(takesErrors) && end?.what === "resumed" && end.at > first.at;
    return waitersOf(id, view).some(hasTaken);
  });
}

/** `allSettled` and `any` handle the errors of their operands, but not if they throw a cancellation that came earlier, nor a bug if the await fails. */
function isTakenByJoin(record: Record, { start, end, joins }: Waiter, error: ErrorFacts, failure: Entry): boolean {
  if (!joins.some(takesErrors)) return false;
  if (end?.taken !== undefined && !joins.slice(1).some(takesErrors))
    return end.taken.some((each) => isSame(error, each));
  const thrown = record.kept.find(({ call, at, error }) => call === start.call && at > start.at && error !== undefined);
  const hasFailed = end !== undefined && end.what !== "resumed" && thrown?.error?.code !== "AggregateError";
  const wasDelivered = record.every("resumed", start.id).length > 0;
  if (error.code === "TypeError" && hasFailed && !wasDelivered) return false;
  if (end?.what === "resumed" || !isCancellation(thrown?.error)) return true;
  const during = cancellationsOf(record, start.key).filter(({ at }) => at > start.at && at <= end!.at);
  return during.length === 0 || during.some(({ at }) => at > failure.at);
}

/** A `finally` block that throws, jumps or is interrupted forgets the error that has led there, as everywhere in JavaScript. */
function isReplacedByBlock(record: Record, { start, end }: Waiter): boolean {
  if (end?.kind !== "finally") return false;
  const later = record.kept.filter(({ call, at }) => call === start.call && at >= end.at);
  const hasEnded = (block: Entry) =>
    later.some(({ what, id, at }) => what === "left" && id === block.id && at > block.at);
  return later.some((entry) => entry.kind === "finally" && !hasEnded(entry));
}
