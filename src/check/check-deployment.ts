/**
 * Searches a world while it is deployed. If that finds a violation, further searches find out what is to blame: the new
 * code by itself, the old code by itself, the order of the deployments, or the deployment as such.
 */
import type { DurationLike } from "../base/duration.ts";
import { MaceKenError } from "../base/error.ts";
import { withTraps } from "../sim/time/turn-traps.ts";
import type { WorldDefinition } from "../sim/world/world-definition.ts";
import type { CheckOptions, CheckResult } from "./check.ts";
import { explore } from "./explore.ts";
import { stateDifference } from "./node/state-difference.ts";
import { SearchWatch, type WatchOptions } from "./search/search-watch.ts";
import { walkActions, walkChoosing, actionsOn } from "./search/trace-walk.ts";
import type { PropertyViolation } from "./trace/counterexample.ts";
import { AppModel } from "./world/app-model.ts";
import { adviceFor, formatOrder, ordersOf } from "./deploy/advice.ts";
import type { Deployment } from "./deploy/deployment.ts";
import { type DeploymentSummary, startIsAccepted } from "./verdict/deployment-plan.ts";
import { afterRollback } from "./world/deployed-world.ts";

/** The limit for each further search. */
const maxStates = 100_000;
/** A run with an early deployment takes at most this many steps more than the trace with which it is compared. */
const maxFurtherSteps = 100;
const maxShownValues = 6;

/** Throws the same errors as `check`. */
export async function checkDeployment(
  present: WorldDefinition,
  deployment: Deployment,
  options: CheckOptions<DurationLike> & WatchOptions,
): Promise<CheckResult> {
  const watch = new SearchWatch(options);
  const world = deployment.worldOf(present);
  const result = await explore(world, options);
  const { violation } = result;
  const { summary, copy } = deployment;
  if (violation === undefined) return { ...result, deployment: summary };

  const blame = (
    cause: Required<DeploymentSummary>["cause"],
    found: CheckResult,
    ...advice: string[]
  ): CheckResult => ({
    ...found,
    violation: { ...found.violation!, what: copy.withoutFolder(found.violation!.what), advice },
    deployment: { ...summary, cause },
  });
  const search = (other: WorldDefinition): Promise<CheckResult> =>
    explore(other, { ...options, maxStates: Math.max(maxStates, result.states), maxSeconds: watch.secondsLeft });
  const alone = await search(present);
  if (alone.violation !== undefined)
    return blame(
      "new code",
      alone,
      "The new code violates this by itself, without any deployment. Correct that first.",
    );
  const { property, trace } = violation;
  const isBeforeStart = property !== startIsAccepted && trace.length > 0 && !trace.some(({ isStart }) => isStart);
  const ofOld = isBeforeStart ? result : await search(deployment.before).catch(unlessWorldIsInvalid);
  if (ofOld?.violation?.property === property.replace(afterRollback, "")) {
    const advice = `The old code, of ${summary.release}, violates this by itself. The deployment is not to blame, but it does not repair the damage either.`;
    return blame("old code", result, advice);
  }
  const findings = withTraps(() => differingValues(world, violation));
  for (const order of ordersOf(deployment.changed)) {
    const ordered = await search(deployment.worldOf(present, { order }));
    if (ordered.violation !== undefined) continue;
    findings.push(formatOrder(order, ordered.end === "complete" ? "avoids this" : "may avoid this"));
    break;
  }
  const ofCode = [alone, ofOld].every((each) => each?.end === "complete" || each?.end === "walked")
    ? "The old and the new code are each right by themselves."
    : "It was not shown that the old and the new code are right by themselves: check each of them without --deployed.";
  return blame("deployment", result, ofCode, ...adviceFor(violation, findings));
}

/** The present world, which stands in if the earlier release has none, may not fit the old code. */
function unlessWorldIsInvalid(error: unknown): undefined {
  if (!(error instanceof MaceKenError && error.code === "MK_WORLD_INVALID")) throw error;
}

/** Takes the turns of the trace again, as far as they are possible after deploying first, and compares the two ends. */
function differingValues(world: WorldDefinition, { trace, refined }: PropertyViolation): string[] {
  using model = new AppModel(world, { refined });
  const steps = walkActions(
    model,
    trace.map(({ action }) => action),
  );
  const end = steps.at(-1)?.state;
  if (end === undefined || model.deployments!.stage(end) !== "new" || model.failureIn(end) !== undefined) return [];
  const taken = actionsOn(model, steps);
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
}
