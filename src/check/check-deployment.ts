/**
 * Searches a world while it is deployed. If that finds a violation, further searches find out what is to blame: the new
 * code by itself, the old code by itself, the order of the deployments, or the deployment as such.
 */
import type { DeploymentSummary } from "./verdict/deployment-plan.ts";
import type { DurationLike } from "../base/duration.ts";
import { MaceKenError } from "../base/error.ts";
import { withTraps } from "../sim/time/turn-traps.ts";
import type { WorldDefinition } from "../sim/world/world-definition.ts";
import type { CheckOptions, CheckResult } from "./check.ts";
import { explore } from "./explore.ts";
import { stateDifference } from "./node/state-difference.ts";
import { SearchWatch, type WatchOptions } from "./search/search-watch.ts";
import { walkActions, walkChoosing } from "./search/trace-walk.ts";
import type { PropertyViolation } from "./trace/counterexample.ts";
import { AppModel } from "./world/app-model.ts";
import { adviceFor, formatOrder, ordersOf, summaryOf, withoutCopy } from "./deploy/advice.ts";
import { afterRollback, type Deployment, withDeployment } from "./world/deployed-world.ts";

/** The limit for each further search. */
const maxStates = 100_000;
/** A run with an early deployment takes at most this many steps more than the trace with which it is compared. */
const maxFurtherSteps = 100;
const maxShownValues = 6;

type Search = (world: WorldDefinition) => Promise<CheckResult>;

/** Errors: MK_USAGE, and those of `check`. */
export async function checkDeployment(
  present: WorldDefinition,
  deployment: Deployment,
  options: CheckOptions<DurationLike> & WatchOptions,
): Promise<CheckResult> {
  if (options.persistence === "none" || [...(options.faults ?? []), ...(options.from ?? [])].length > 0)
    throw new MaceKenError(
      "MK_USAGE",
      "a deployment cannot be checked together with stored data or with faults that lose data",
      {
        remedy:
          "Check without --from, --faults and --without-durability. `maceken upgrade --dry-run` tries stored data.",
      },
    );
  const watch = new SearchWatch(options);
  const world = withDeployment(present, deployment);
  const result = await explore(world, options);
  const summary = summaryOf(deployment);
  const { violation } = result;
  if (violation === undefined) return { ...result, deployment: summary };

  const blaming = (
    found: CheckResult,
    cause: NonNullable<DeploymentSummary["cause"]>,
    advice: string[],
  ): CheckResult => ({
    ...found,
    violation: { ...found.violation!, what: withoutCopy(found.violation!.what, deployment), advice },
    deployment: { ...summary, cause },
  });
  const search: Search = (other) =>
    explore(other, { ...options, maxStates: Math.max(maxStates, result.states), maxSeconds: watch.secondsLeft });
  const alone = await search(present);
  if (alone.violation !== undefined)
    return blaming(alone, "new code", [
      "The new code violates this by itself, without any deployment. Correct that first.",
    ]);
  const hasStart = violation.trace.length === 0 || violation.trace.some(({ isStart }) => isStart);
  const ofOld = hasStart ? await searchOld(present, deployment, search) : result;
  if (ofOld?.violation?.property === violation.property.replace(afterRollback, ""))
    return blaming(result, "old code", [
      `The old code, of ${deployment.release}, violates this by itself. The deployment is not to blame, but it does not repair the damage either.`,
    ]);
  const undecided = [alone, ofOld].some((each) => each === undefined || !["complete", "walked"].includes(each.end));
  return blaming(result, "deployment", [
    undecided
      ? "It was not shown that the old and the new code are right by themselves: check each of them without --deployed."
      : "The old and the new code are each right by themselves.",
    ...adviceFor(violation, [
      ...withTraps(() => differingValues(world, violation)),
      ...(await adviceOnOrder(present, deployment, search)),
    ]),
  ]);
}

/** Returns undefined if the world does not fit the old code, as may happen if it is the present one. */
async function searchOld(
  present: WorldDefinition,
  deployment: Deployment,
  search: Search,
): Promise<CheckResult | undefined> {
  const { before } = deployment;
  const { clients, nextCall } = before.clients.size > 0 ? before : present;
  const world = withDeployment(before, { ...deployment, changed: new Map() });
  try {
    return await search(
      Object.assign(world, { clients, nextCall: nextCall.bind(before.clients.size > 0 ? before : present) }),
    );
  } catch (error) {
    if (error instanceof MaceKenError && error.code === "MK_WORLD_INVALID") return undefined;
    throw error;
  }
}

async function adviceOnOrder(present: WorldDefinition, deployment: Deployment, search: Search): Promise<string[]> {
  for (const order of ordersOf(deployment.changed)) {
    const { violation, end } = await search(withDeployment(present, { ...deployment, order }));
    if (violation === undefined) return [formatOrder(order, end === "complete" ? "avoids this" : "may avoid this")];
  }
  return [];
}

/** Takes the turns of the trace again, as far as they are possible after deploying first, and compares the two ends. */
function differingValues(world: WorldDefinition, { trace, refined }: PropertyViolation): string[] {
  const model = new AppModel(world, { refined });
  try {
    const steps = walkActions(
      model,
      trace.map(({ action }) => action),
    );
    const end = steps.at(-1)?.state;
    if (end === undefined || model.deployments!.stage(end) !== "new" || model.failureIn(end) !== undefined) return [];
    const taken = steps.slice(1).map(({ action }, at) => [...model.actions(steps[at]!.state)][action]!);
    const left = taken.toSorted((a, b) => Number(b.event?.kind === "start") - Number(a.event?.kind === "start"));
    const goesOn = model.isQuiet(end) && !model.hasPeriodic(end);
    const other = walkChoosing(model, steps[0]!.action, taken.length + maxFurtherSteps, (possible) => {
      const next = left.findIndex((action) => possible.some(({ identity }) => identity === action.identity));
      if (next < 0)
        return goesOn ? possible.findIndex(({ event }) => event?.kind !== "start" && event?.kind !== "restart") : -1;
      const [action] = left.splice(next, 1);
      return possible.findIndex(({ identity }) => identity === action!.identity);
    }).at(-1)!.state;
    const values = model.nodes.flatMap(({ name, number, states }) =>
      stateDifference(states.copy(other[number]!), states.copy(end[number]!)).map((line) => `  ${name}: ${line}`),
    );
    const title = "These values differ from those of the same calls after an earlier deployment (there -> here):";
    return values.length === 0 ? [] : [title, ...values.slice(0, maxShownValues)];
  } finally {
    model.release();
  }
}
