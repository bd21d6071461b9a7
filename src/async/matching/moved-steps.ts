/**
 * Recognises a wrong place: an await of the new code at which a suspended call would skip or repeat a step, or finish in
 * another branch. A *step* here is an await, or a statement with an effect. Steps that only one version has do not count.
 */
import {
  type AwaitPairs,
  type CodeAwait,
  type CodePoint,
  type CodeVersion,
  commonCode,
  fixedBlocksOf,
  haveContraryGuards,
  haveOppositeConditions,
  precedes,
} from "./code-version.ts";

export interface MovedStep {
  /** The step in the new version. */
  readonly step: CodePoint;
  /** True if it was ahead of the call and is behind it now, and false for the reverse. */
  readonly isSkipped: boolean;
  /** False if it may have no effect, or may never run in the same call as the await. */
  readonly isCertain: boolean;
}

/**
 * Returns a certain move if there is one. Equal steps cannot be told apart, so one has moved if there are fewer on one
 * side of the await and more on the other.
 */
export function findMovedStep(
  old: CodeVersion,
  from: CodeAwait,
  current: CodeVersion,
  to: CodeAwait,
  pairs: AwaitPairs,
): MovedStep | undefined {
  const before = sidesOf(old, from, (point) => (pairs.get(point as CodeAwait) ?? point).code);
  const after = sidesOf(current, to, (point) => point.code);
  let doubtful: MovedStep | undefined;
  for (const [code, now] of after) {
    const was = before.get(code);
    if (was === undefined) continue;
    const behind = now.behind.length - was.behind.length;
    const ahead = now.ahead.length - was.ahead.length;
    if (behind * ahead >= 0) continue;
    // A test may be repeated. It must not be skipped if it decides whether the code after the await runs.
    if (now.isTest && (behind < 0 || !to.conditions.has(code) || from.conditions.has(code))) continue;
    // A `catch` block changes sides when its `try` grows or shrinks. It then handles other errors, which is no repetition.
    const isUnchanged = (side: "behind" | "ahead"): boolean =>
      countRegular(was[side], from) === countRegular(now[side], to);
    if (isUnchanged("behind") && isUnchanged("ahead")) continue;
    const isSkipped = behind > 0;
    const step = isSkipped ? now.behind.at(-1)! : now.ahead[0]!;
    const hasEffect = now.isTest ? losesStep(before, after) : step.kind !== "call";
    const candidates = isSkipped ? now.behind : now.ahead;
    if (hasEffect && !candidates.every((each) => haveContraryGuards(each, to, current)))
      return { step, isSkipped, isCertain: true };
    doubtful ??= { step, isSkipped, isCertain: false };
  }
  return doubtful;
}

/** Whether a step that was ahead of the call is only in other branches now. */
function losesStep(before: ReadonlyMap<string, Sides>, after: ReadonlyMap<string, Sides>): boolean {
  return [...before].some(([code, was]) => !was.isTest && was.ahead.length > 0 && after.get(code)?.ahead.length === 0);
}

/**
 * Finds an await that has come into a loop of the call from a loop of its own, or the reverse (loop fusion and fission).
 * Its iterations would then be skipped or repeated.
 */
export function findRegroupedAwait(from: CodeAwait, to: CodeAwait, pairs: AwaitPairs): CodeAwait | undefined {
  const loopsOf = ({ blocks }: CodeAwait): number[] => blocks.flatMap(({ point }) => point ?? []);
  const hasSameDepth = (a: CodeAwait, b: CodeAwait): boolean => loopsOf(a).length === loopsOf(b).length;
  const countShared = (a: CodeAwait, b: CodeAwait): number =>
    loopsOf(a).filter((loop) => loopsOf(b).includes(loop)).length;
  const areOrdered = (a: CodeAwait, b: CodeAwait): boolean => precedes(a, b) || precedes(b, a);
  if (!hasSameDepth(from, to)) return undefined;
  for (const [old, now] of pairs) {
    const change = countShared(now, to) - countShared(old, from);
    if (change !== 0 && hasSameDepth(old, now) && (change > 0 ? areOrdered(old, from) : areOrdered(now, to)))
      return now;
  }
  return undefined;
}

/** The kinds of points for which it matters on which side of an await they are. */
const orderedKinds: ReadonlySet<CodePoint["kind"]> = new Set(["await", "step", "call", "test"]);

interface Sides {
  readonly isTest: boolean;
  readonly behind: CodePoint[];
  readonly ahead: CodePoint[];
}

function sidesOf({ points }: CodeVersion, at: CodeAwait, codeOf: (step: CodePoint) => string): Map<string, Sides> {
  const found = new Map<string, Sides>();
  for (const point of points) {
    if (!orderedKinds.has(point.kind)) continue;
    const sides = found.getOrInsert(codeOf(point), { isTest: point.kind === "test", behind: [], ahead: [] });
    if (precedes(point, at)) sides.behind.push(point);
    else if (precedes(at, point)) sides.ahead.push(point);
  }
  return found;
}

/** Counts the points that are in no `catch` block, other than those around the await. */
function countRegular(points: readonly CodePoint[], { catches }: CodeAwait): number {
  return points.filter(({ inCatch }) => inCatch === undefined || catches.includes(inCatch)).length;
}

/**
 * Whether the await has left its branch for another one. There are three signs: an opposite condition, a statement
 * that no longer follows, and one of another branch that follows now. Ordinary edits of an `if` cause one of them.
 */
export function isInOtherBranch(old: CodeVersion, from: CodeAwait, current: CodeVersion, to: CodeAwait): boolean {
  if (isOnlyInOtherBlocks(from, current) && isOnlyInOtherBlocks(to, old)) return true;
  if ([...from.conditions].every(([test, outcome]) => to.conditions.get(test) === outcome)) return false;
  const common = commonCode(old, current);
  const loses = (one: CodeVersion, at: CodeAwait, other: CodeVersion, otherAt: CodeAwait): boolean => {
    const onPath = other.points.filter(
      (each) => each === otherAt || precedes(each, otherAt) || precedes(otherAt, each),
    );
    const codes = new Set(onPath.map(({ code }) => code));
    const ahead = one.points.filter((each) => precedes(at, each) && each.kind !== "test" && each.kind !== "loop");
    return (
      countRegular(
        ahead.filter(({ code }) => common.has(code) && !codes.has(code)),
        at,
      ) > 0
    );
  };
  const signs = [haveOppositeConditions(from, to), loses(old, from, current, to), loses(current, to, old, from)];
  return signs.filter(Boolean).length >= 2;
}

/** Whether the other version has the await, but in another loop, function, `catch` or `finally` block. */
function isOnlyInOtherBlocks(one: CodeAwait, { awaits }: CodeVersion): boolean {
  const equal = awaits.filter(({ code }) => code === one.code);
  return equal.length > 0 && equal.every((each) => fixedBlocksOf(each) !== fixedBlocksOf(one));
}
