/**
 * Finds out which stretches of a node's parts belong together. A *stretch* is a range of turns that the archive can
 * restore (stretches.ts). A restore gives each part a new incarnation. Growing to more parts does that too, except for
 * part 0, whose next stretch says that the node has grown. Only names are read, no objects.
 */
import { maxParts, nameOfPart } from "../base/part.ts";
import { isSameIncarnation } from "./archive-names.ts";
import type { Stretch } from "./stretches.ts";

/** The time from one birth, restore or growth of a node to the next. */
export interface Period {
  /** The stretches of each part, the oldest first. A node without `--parts` has one part. */
  readonly parts: readonly (readonly Stretch[])[];
  /** False if the archive has nothing of some part. */
  readonly isComplete: boolean;
}

/** Returns the node's periods, the oldest first. `stretches` are those of the whole archive. */
export function periodsOf(stretches: readonly Stretch[], node: string): Period[] {
  const [own = [], ...others] = Array.from({ length: maxParts }, (_, index) =>
    splitIntoPeriods(stretches.filter((each) => each.node === nameOfPart(node, index))),
  );
  const periods: Period[] = [];
  for (let at = own.length - 1; at >= 0; at--) {
    const first = own[at]![0]!;
    const before = own[at - 1];
    const nextMs = own[at + 1]?.[0].beganMs ?? Infinity;
    // Parts create their folders in the archive at about the same time, in any order.
    const belongs = ([{ beganMs, from }]: Run): boolean =>
      beganMs < nextMs &&
      (before === undefined || (beganMs > (before[0].beganMs + first.beganMs) / 2 && from.ms >= before.at(-1)!.to.ms));
    const found: (readonly Stretch[])[] = [own[at]!, ...others.map((runs) => takeLast(runs, belongs) ?? [])];
    const minCount = Math.max(
      found.findLastIndex(({ length }) => length > 0) + 1,
      first.grownAfterTurn === undefined ? 1 : 2,
    );
    const parts = found.slice(0, 2 ** Math.ceil(Math.log2(minCount)));
    periods.unshift({ parts, isComplete: parts.every(({ length }) => length > 0) });
  }
  return periods;
}

/** The stretches of one part in one period. */
type Run = [Stretch, ...Stretch[]];

function splitIntoPeriods(stretches: readonly Stretch[]): Run[] {
  const runs: Run[] = [];
  for (const stretch of stretches) {
    const run = runs.at(-1);
    if (run !== undefined && isSameIncarnation(run[0], stretch) && stretch.grownAfterTurn === undefined)
      run.push(stretch);
    else runs.push([stretch]);
  }
  return runs;
}

/** Removes the last matching run from the list, and returns it. */
function takeLast(runs: Run[], isWanted: (run: Run) => boolean): Run | undefined {
  const at = runs.findLastIndex(isWanted);
  return at < 0 ? undefined : runs.splice(at, 1)[0];
}
