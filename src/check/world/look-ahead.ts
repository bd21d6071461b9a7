/**
 * Looks ahead at what periodic timers would still do. They do not keep a world from being quiet, and a search may stop
 * them after a few firings. So before such a state counts as a violation, random walks from there let the timers fire:
 * a timer that sweeps every minute may be all that is needed.
 */
import { seededChance } from "../../sim/time/choices.ts";
import { startIsAccepted } from "../verdict/deployment-plan.ts";
import type { AppModel } from "./app-model.ts";

const walks = 3;
export const stepsAhead = 500;

/** The outlook is "unknown" if turns on the way read the clock, which stands still in this search. */
export type Outlook = "comes true" | "never" | "unknown";

export function lookAhead(model: AppModel, from: Int32Array, isTrue: (state: Int32Array) => boolean): Outlook {
  const choose = seededChance(1);
  let readsClock = false;
  for (let walk = 0; walk < walks; walk++) {
    let state = from;
    for (let step = 0; step < stepsAhead; step++) {
      const next = model.stepFreely(state, choose, { mayBeLate: true });
      if (next === undefined || next.effect.failure !== undefined) break;
      ({ state } = next);
      readsClock ||= next.effect.readsClock;
      if (isTrue(state)) return "comes true";
    }
  }
  return readsClock && model.refined.time !== true ? "unknown" : "never";
}

/** Describes a start that is refused in this state, and in all that random walks from there come to. */
export function refusedForEver(model: AppModel, state: Int32Array): string | undefined {
  const deployments = model.deployments!;
  const start = deployments.stalled(state);
  if (start === undefined) return undefined;
  const outlook = lookAhead(model, state, (later) => deployments.refusalOf(start, later) === undefined);
  if (outlook === "unknown") model.notes.gap("quiet", startIsAccepted, undefined);
  return outlook === "never" ? deployments.refusalOf(start, state) : undefined;
}
