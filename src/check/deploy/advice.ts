/** Says for people what the check of a deployment has covered, and what to do about a violation. Prints nothing. */
import type { DeploymentSummary } from "../verdict/deployment-plan.ts";
import { pathToFileURL } from "node:url";
import type { PropertyViolation } from "../trace/counterexample.ts";
import { underWayMark } from "../trace/trace.ts";
import type { Deployment } from "../world/deployed-world.ts";
import { startIsAccepted } from "../world/model-deployments.ts";

const maxOrderedNodes = 5;

export function summaryOf(deployment: Deployment): DeploymentSummary {
  const refusals = Array.from(deployment.refusals, (each) => withoutCopy(each, deployment));
  return { release: deployment.release, nodes: [...deployment.changed.keys()], refusals };
}

/** Names the files of the earlier release by that release, and not by their temporary folder. */
export function withoutCopy(text: string, { folder, release }: Deployment): string {
  return [pathToFileURL(folder).href, folder].reduce(
    (each, path) => each.replaceAll(`${path}/`, () => `${release}:`),
    text,
  );
}

/** The orders that are tried for the report. There are none for a single node, and for more than `maxOrderedNodes`. */
export function ordersOf(changed: Deployment["changed"]): string[][] {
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
  const remedies =
    property === startIsAccepted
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
