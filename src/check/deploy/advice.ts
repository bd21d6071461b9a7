/** Says for people what to do about a violation in a deployment. Prints nothing. */
import type { PropertyViolation } from "../trace/counterexample.ts";
import { underWayMark } from "../trace/trace.ts";
import { parametersAreKept, startIsAccepted, startIsAcceptedAtOnce } from "../verdict/deployment-plan.ts";

const maxOrderedNodes = 5;

/** The orders that are tried for the report. There are none for a single node, and for more than `maxOrderedNodes`. */
export function ordersOf(changed: ReadonlyMap<string, unknown>): string[][] {
  const permutations = (names: readonly string[]): string[][] =>
    names.length === 0
      ? [[]]
      : names.flatMap((first) => permutations(names.filter((name) => name !== first)).map((rest) => [first, ...rest]));
  return changed.size < 2 || changed.size > maxOrderedNodes ? [] : permutations([...changed.keys()]);
}

export function formatOrder(order: readonly string[], result: string): string {
  return `Deploying ${order.join(", then ")} ${result}: --deploy-order ${order.join()}`;
}

/** `findings` go between the moments of the starts and the remedies. */
export function adviceFor(
  { property, trace }: Pick<PropertyViolation, "property" | "trace">,
  findings: readonly string[],
): string[] {
  const moments = trace.flatMap(({ isStart, node, what, changes }, at) => {
    const work = changes.filter((line) => line.startsWith(underWayMark)).map((line) => line.slice(underWayMark.length));
    return isStart
      ? [`In step ${at}, ${node} ${what}${work.length === 0 ? "" : `, with this under way: ${work.join("; ")}`}.`]
      : [];
  });
  if (property === parametersAreKept) return [...moments, ...findings];
  const remedies =
    property === startIsAccepted || property === startIsAcceptedAtOnce
      ? [
          "Keep what the stored state and the waiting work still need. `maceken explain CODE` has the remedies for this error.",
        ]
      : [
          "The new code goes on with the calls and the values that the old code has left. The usual remedies:",
          "  change a copy of the method, and keep the old one until no call waits in it;",
          "  or raise `version`, and convert the stored values in `upgraded`.",
        ];
  const isRolledBack = trace.some(({ isStart, what }) => isStart && what.startsWith("is rolled back"));
  const ofRollback =
    "A rollback undoes nothing that the new code has stored. First deploy a version that keeps both forms of the data.";
  return [...moments, ...findings, ...remedies, ...(isRolledBack ? [ofRollback] : [])];
}
