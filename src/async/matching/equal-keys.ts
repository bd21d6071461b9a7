/**
 * Finds an await of a stored frame in the new code by its key: the expression and the blocks around it are the same, or
 * only the arguments of its call differ. Equal awaits match by their rank. A call continues there if the comparison of
 * the flows (function-edit.ts) is not possible, or not conclusive.
 *
 * The compiler describes each await by two tuples (base/frame-class.ts). A *site* is `[at, key, text, ...fields]`,
 * where `at` is the resume point and `key` a hash of the expression and its blocks. A *call* is `[at, number, callHash,
 * blocksHash, rank, count]`, where `callHash` leaves out the arguments.
 */
import type { AwaitCall, AwaitDetails, AwaitSite, StoredAwaits } from "../../base/frame-class.ts";

interface DescribedFunction {
  readonly type: unknown;
  readonly facts: {
    readonly sites: (() => readonly AwaitSite[]) | undefined;
    readonly details: (() => AwaitDetails) | undefined;
  };
}

export const inOtherBlocks =
  "is inside other loops, functions, `catch` or `finally` blocks now, or its loop goes over something else";

export interface SitePair {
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

/** Returns the await of the new code, or says why there is none. */
export function findByKey(
  { sites, calls }: StoredAwaits,
  at: number,
  functions: readonly DescribedFunction[],
): SitePair | string {
  const stored = awaitsOf(sites, calls);
  const before = stored.find(({ site }) => site[0] === at)!;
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
  const hasSameText = current.some(({ site }) => site[2] === text);
  if (hasSameText && !text.endsWith("…")) return `${subject} ${inOtherBlocks}`;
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
  if (count < countBefore && current.some(isNewThere)) return `${subject} ${inOtherBlocks}`;
  if (count === 0) return `${subject} is gone`;
  return `${subject} is gone or has changed, and such a call is there ${times(count)} now instead of ${times(countBefore)}, so it is not certain which it was`;
}
