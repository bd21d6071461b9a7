/**
 * One version of an async function, in the form in which two versions are compared. Its terms (base/frame-class.ts) are
 * spelled out with the names of the newer version, so equal code has equal strings.
 */
import type { CodeTerm, FlowAwait, FlowBlock, FlowPoint, FunctionFlow } from "../../base/frame-class.ts";

export interface CodeVersion {
  readonly points: readonly CodePoint[];
  readonly awaits: readonly CodeAwait[];
  /** False for a version that a release before 0.6.0 has described. Its points are only its awaits, in a straight line. */
  readonly hasFlow: boolean;
}

export interface CodePoint extends Pick<FlowPoint, "kind" | "guard" | "inCatch" | "inFinally"> {
  readonly index: number;
  readonly code: string;
  readonly subject?: string | undefined;
  /** Has a 1 at the index of each point that can run before it without repeating a loop. */
  readonly before: Uint8Array;
}

export interface CodeAwait extends CodePoint {
  readonly inner: number;
  readonly at: number;
  /** The awaited call without its arguments, and the whole expression with its time limits. */
  readonly call: string;
  readonly limited: string;
  readonly blocks: readonly CodeBlock[];
  /** The tests that lead to it, each with its outcome. */
  readonly conditions: ReadonlyMap<string, boolean>;
  /** The `catch` blocks around it, as in `inCatch`. */
  readonly catches: readonly number[];
}

export interface CodeBlock extends Pick<FlowBlock, "kind" | "point" | "returns"> {
  readonly code: string;
  /** For a loop, its condition and the variables of its head, by which it is told from other loops. */
  readonly traits: readonly string[];
}

/** For each await of the old version, the same await in the new one. */
export type AwaitPairs = ReadonlyMap<CodeAwait, CodeAwait>;

export function spellTerm([hash, ...indexes]: CodeTerm, names: readonly string[]): string {
  return [hash, ...indexes.map((index) => names[index])].join(" ");
}

/**
 * Returns `flow` with the helpers inlined whose calls `other` awaits directly instead. Two different helpers thus stay
 * different, even if both return the same call.
 */
export function inlinedFor(
  flow: FunctionFlow,
  names: readonly string[],
  own: CodeVersion,
  other: CodeVersion,
): FunctionFlow {
  const surplus = (key: "code" | "call", text: string): number =>
    own.awaits.filter((each) => each[key] === text).length - other.awaits.filter((each) => each[key] === text).length;
  const isMissed = (key: "code" | "call", term: CodeTerm): boolean => surplus(key, spellTerm(term, names)) < 0;
  const points = [...flow.points];
  const awaits = flow.awaits.map((each): FlowAwait => {
    const { code, call } = own.points[each.point] as CodeAwait;
    const form =
      each.inlined?.find(([term]) => isMissed("code", term)) ??
      each.inlined?.find(([, term]) => isMissed("call", term) && surplus("call", call) > 0);
    if (form === undefined || surplus("code", code) <= 0) return each;
    points[each.point] = { ...points[each.point]!, term: form[0] };
    return { ...each, call: form[1] };
  });
  return { ...flow, points, awaits };
}

export function codeVersionOf(flow: FunctionFlow, names: readonly string[] = flow.names): CodeVersion {
  const before = new Uint8Array(flow.points.length);
  const points = flow.points.map(({ term, subject, delta, ...point }, index): CodePoint => {
    for (let range = 0; range < delta.length; range += 2)
      for (let at = delta[range]!; at < delta[range + 1]!; at++) before[at]! ^= 1;
    const code = spellTerm(term, names);
    return { ...point, index, code, subject: subject && spellTerm(subject, names), before: before.slice(0, index) };
  });
  const blockOf = (block: FlowBlock): CodeBlock => ({
    ...block,
    code: spellTerm(block.term, names),
    traits: block.kind === "loop" ? [points[block.point!]!.code, ...block.declares!.map((each) => names[each]!)] : [],
  });
  const awaits = flow.awaits.map(({ inner, at, point, call, limited, blocks }): CodeAwait => {
    const guards = guardsOf(points[point]!, points);
    const tests = guards.filter(([{ kind }]) => kind === "test");
    return {
      ...points[point]!,
      inner,
      at,
      call: spellTerm(call, names),
      limited: limited === undefined ? points[point]!.code : spellTerm(limited, names),
      blocks: blocks.map(blockOf),
      conditions: new Map(tests.map(([{ code }, outcome]) => [code, outcome])),
      catches: guards.flatMap(([{ kind, index }]) => (kind === "test" ? [] : [index])),
    };
  });
  for (const each of awaits) points[each.index] = each;
  return { points, awaits: awaits.sort((a, b) => a.index - b.index), hasFlow: true };
}

/** The tests and `catch` clauses that lead to a point, the first one first, each with its outcome. */
function guardsOf({ guard }: CodePoint, points: readonly CodePoint[]): [CodePoint, boolean][] {
  const guards: [CodePoint, boolean][] = [];
  for (let at = guard; at !== undefined;) {
    const point = points[at < 0 ? ~at : at]!;
    guards.push([point, at >= 0]);
    at = point.guard;
  }
  return guards.reverse();
}

/** Whether both points can only run if a tested value changes between them, as with `kind === "a"` and `kind === "b"`. */
export function haveContraryGuards(a: CodePoint, b: CodePoint, { points }: CodeVersion): boolean {
  const others = guardsOf(b, points);
  return guardsOf(a, points).some(([test, outcome]) =>
    others.some(([other, otherOutcome]) => {
      if (test.code === other.code) return outcome !== otherOutcome;
      return outcome && otherOutcome && test.subject !== undefined && test.subject === other.subject;
    }),
  );
}

/** Whether `first` can run before `second` without repeating a loop. */
export function precedes(first: CodePoint, second: CodePoint): boolean {
  return second.before[first.index] === 1;
}

/** Whether the points run one after the other, so that no two are in exclusive branches. */
export function areSequential(points: readonly CodePoint[]): boolean {
  return points.every((each, index) => index === 0 || precedes(points[index - 1]!, each));
}

/** Whether some test has to be true for the one await, and false for the other. */
export function haveOppositeConditions(a: CodeAwait, b: CodeAwait): boolean {
  return [...a.conditions].some(([test, outcome]) => b.conditions.get(test) === !outcome);
}

/** The blocks that an await cannot enter or leave while a call waits there. */
export function fixedBlocksOf({ blocks }: CodeAwait): string {
  return blocks.flatMap(({ kind, code }) => (kind === "fixed" ? [code] : [])).join();
}

/** The code of the points that both versions have. */
export function commonCode(old: CodeVersion, current: CodeVersion): ReadonlySet<string> {
  const codes = new Set(old.points.map(({ code }) => code));
  return new Set(current.points.map(({ code }) => code).filter((code) => codes.has(code)));
}
