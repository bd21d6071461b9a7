/** Decides whether an await may have got or lost loops without an iterator, such as a retry loop, and which ones are new. */
import type { AwaitPairs, CodeAwait, CodeBlock } from "./code-version.ts";

/** Returns the loops around `to` that are certainly new, or undefined if a call cannot move from `from` to `to`. */
export function findNewLoops(from: CodeAwait, to: CodeAwait, pairs: AwaitPairs): readonly CodeBlock[] | undefined {
  const isAdded = withoutTries(to).length > withoutTries(from).length;
  const [outside, inside] = isAdded ? [from, to] : [to, from];
  const all = embeddings(withoutTries(outside), withoutTries(inside));
  if (all.length === 0) return undefined;
  const maxScore = Math.max(...all.map(({ score }) => score));
  const best = all.filter(({ score }) => score === maxScore);
  if (best[0]!.extra.length === 0) return [];
  // With other arguments, the loop probably does piece by piece what one call did.
  if (from.code !== to.code) return undefined;
  // A call in a `finally` block has missed the `return` that would end the new loop.
  const countReturns = ({ blocks }: CodeAwait): number => blocks.filter(({ returns }) => returns).length;
  if (isAdded && countReturns(to) > countReturns(from)) return undefined;
  const isInBothVersions = ({ point }: CodeBlock): boolean =>
    [...pairs].some(([old, now]) => {
      const [without, within] = isAdded ? [old, now] : [now, old];
      const isInLoop = within.blocks.some((block) => block.point === point);
      return isInLoop && withoutTries(within).length <= withoutTries(without).length;
    });
  const [first, ...others] = best.filter(({ extra }) => !extra.some(isInBothVersions));
  if (first === undefined) return undefined;
  return isAdded ? first.extra.filter((loop) => others.every(({ extra }) => extra.includes(loop))) : [];
}

function withoutTries({ blocks }: CodeAwait): CodeBlock[] {
  return blocks.filter(({ kind }) => kind !== "try");
}

interface Embedding {
  /** The loops that only the longer list has. */
  readonly extra: readonly CodeBlock[];
  /** How many traits the other loops share with their counterparts. */
  readonly score: number;
}

/** All ways to make `shorter` by leaving loops out of `longer`. */
function embeddings(shorter: readonly CodeBlock[], longer: readonly CodeBlock[]): Embedding[] {
  if (shorter.length > longer.length) return [];
  const [block, ...rest] = longer;
  if (block === undefined) return [{ extra: [], score: 0 }];
  const [counterpart] = shorter;
  const shared = block.traits.filter((trait) => counterpart?.traits.includes(trait)).length;
  const keeping = counterpart?.code === block.code ? embeddings(shorter.slice(1), rest) : [];
  const skipping = block.kind === "loop" ? embeddings(shorter, rest) : [];
  return [
    ...keeping.map(({ extra, score }) => ({ extra, score: score + shared })),
    ...skipping.map(({ extra, score }) => ({ extra: [block, ...extra], score })),
  ];
}
