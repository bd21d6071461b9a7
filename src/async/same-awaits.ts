/**
 * Finds the await in a function's new code that corresponds to an await of a stored frame, or says why there is none.
 * An await is the same if its expression and the blocks around it are, or if only the arguments of its call differ.
 *
 * The compiler describes each await by two tuples (base/frame-class.ts). A *site* is `[at, key, text, ...fields]`,
 * where `at` is the resume point and `key` a hash of the expression and its blocks. A *call* is `[at, number, callHash,
 * blocksHash, rank, count]`, where `callHash` leaves out the arguments. A `StandInRecord` represents a stored class
 * that the program no longer has, and its `notes` hold these tuples.
 */
import { type AwaitCall, type AwaitSite, awaitsInNotes, frameClassEnding } from "../base/frame-class.ts";
import { classesWithoutEnding, classOfInstance, StandInRecord } from "../heap/classes/class-registry.ts";
import { isOfRetiredModule } from "../heap/loading/retired-classes.ts";
import { CallFrame } from "./call-frame.ts";

export interface SameSite {
  readonly before: AwaitSite;
  readonly now: AwaitSite;
  /** The frame class of the new code. */
  readonly type: unknown;
  readonly hasOtherArguments: boolean;
}

/** An await of the stored or the new code. `call` is undefined if a release before 0.4.0 has described it. */
interface Await {
  readonly site: AwaitSite;
  readonly call: AwaitCall | undefined;
  readonly type?: unknown;
}

function awaitsOf(sites: readonly AwaitSite[], calls: readonly AwaitCall[], type?: unknown): Await[] {
  return sites.map((site) => ({ site, call: calls.find(([at]) => at === site[0]), type }));
}

export function findSameSite(record: StandInRecord, at: number): SameSite | string {
  const { notes, compiledName } = record;
  if (notes.length === 0) return "an earlier release of MaceKen has stored it, without what it awaits";
  const { sites, calls } = storedAwaitsOf(record);
  const stored = awaitsOf(sites, calls);
  const before = stored.find(({ site }) => site[0] === at);
  if (before === undefined) return "it waits for the end of an iterator";
  const functions = classesWithoutEnding(compiledName, frameClassEnding)
    .filter((each) => each.type.prototype instanceof CallFrame && !isOfRetiredModule(each))
    .map(({ type }) => ({ type, facts: (type.prototype as CallFrame).$facts }));
  if (functions.length === 0) return "the function does not exist any more";
  const current = functions.flatMap(({ type, facts }) =>
    awaitsOf(facts.sites?.() ?? [], facts.details?.().calls ?? [], type),
  );
  const former = functions.flatMap(({ type, facts }) => awaitsOf(facts.details?.().former ?? [], [], type));
  // An earlier release hashed awaits differently, so compare with the descriptions in its format first.
  const candidates = before.call === undefined ? [...former, ...current] : current;
  const equal = candidates.filter(({ site }) => site[1] === before.site[1]);
  const matches = equal.length > 0 ? equal : withOtherArguments(before, stored, current);
  const [same] = matches;
  if (same === undefined) return explainNoMatch(before, stored, current);
  if (matches.some(({ type }) => type !== same.type))
    return `several functions of this name have \`await ${before.site[2]}\``;
  const hasOtherArguments = expressionOf(same) !== expressionOf(before);
  return { before: before.site, now: same.site, type: same.type, hasOtherArguments };
}

/** A hash of the whole expression and its blocks, without the rank among equal awaits. */
function expressionOf({ site }: Await): string {
  return site[1].split(" ")[0]!;
}

function isSameCall({ call: a }: Await, { call: b }: Await): boolean {
  return a !== undefined && b !== undefined && a[2] === b[2] && a[3] === b[3];
}

/**
 * Finds the same call with other arguments. Among several such calls, the one in the same position matches, provided
 * that their number is unchanged and no other call has moved there.
 */
function withOtherArguments(before: Await, stored: readonly Await[], current: readonly Await[]): Await[] {
  const inPlaceOf = (old: Await): Await[] =>
    current.filter((each) => isSameCall(each, old) && each.call![4] === old.call![4] && each.call![5] === old.call![5]);
  const hasMovedTo = (now: Await, old: Await): boolean =>
    old !== before &&
    expressionOf(old) === expressionOf(now) &&
    inPlaceOf(old).every((each) => expressionOf(each) !== expressionOf(old));
  return inPlaceOf(before).filter(
    (now) => expressionOf(now) === expressionOf(before) || !stored.some((old) => hasMovedTo(now, old)),
  );
}

function explainNoMatch(before: Await, stored: readonly Await[], current: readonly Await[]): string {
  const text = before.site[2];
  const subject = `\`await ${text}\``;
  const times = (count: number): string => (count === 1 ? "once" : `${count} times`);
  const equal = current.filter((each) => expressionOf(each) === expressionOf(before)).length;
  if (equal > 0) return `${subject} is there ${times(equal)} now, so it is not certain which it was`;
  const inOtherBlocks = `${subject} is inside other loops, functions or \`try\` blocks now`;
  const hasSameText = current.some(({ site }) => site[2] === text);
  if (hasSameText && !text.endsWith("…")) return inOtherBlocks;
  if (before.call === undefined) {
    const callee = `${text.split("(")[0]!}(`;
    if (!hasSameText && !current.some(({ site }) => site[2].startsWith(callee))) return `${subject} is gone`;
    return `${subject} is gone or has changed. A release before 0.4.0 has stored the call, so its arguments must stay as they were`;
  }
  const countOf = (awaits: readonly Await[], like: Await): number =>
    awaits.filter((each) => isSameCall(each, like)).length;
  const countBefore = before.call[5];
  const count = countOf(current, before);
  if (count === countBefore) return `${subject} has changed, and another such call is in its place now`;
  const isNewThere = (each: Await): boolean =>
    each.call?.[2] === before.call![2] && countOf(current, each) > countOf(stored, each);
  if (count < countBefore && current.some(isNewThere)) return inOtherBlocks;
  if (count === 0) return `${subject} is gone`;
  return `${subject} is gone or has changed, and such a call is there ${times(count)} now instead of ${times(countBefore)}, so it is not certain which it was`;
}

/**
 * Returns the number of the await at which a frame waits, counted in source order. Undefined if the log does not say.
 */
export function awaitNumberOf(frame: object): number | undefined {
  const { $at, $facts } = frame as Partial<CallFrame>;
  const record = classOfInstance(frame);
  const { sites, calls } =
    record instanceof StandInRecord
      ? storedAwaitsOf(record)
      : { sites: $facts?.sites?.() ?? [], calls: $facts?.details?.().calls ?? [] };
  if (calls.length > 0) return calls.find(([at]) => at === $at)?.[1];
  // Earlier releases have only the order in which the awaits run, which differs if one is inside another.
  return sites.findIndex(([at]) => at === $at) + 1 || undefined;
}

const storedAwaits = new WeakMap<StandInRecord, ReturnType<typeof awaitsInNotes>>();

function storedAwaitsOf(record: StandInRecord): ReturnType<typeof awaitsInNotes> {
  let awaits = storedAwaits.get(record);
  if (awaits === undefined) {
    awaits = awaitsInNotes(record.notes);
    storedAwaits.set(record, awaits);
  }
  return awaits;
}
