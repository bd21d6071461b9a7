/**
 * Takes given actions in a world, one after the other, in a new model: this is how a trace is replayed. Does not search
 * and checks no properties.
 */
import { Successors, type Model } from "../tables/model.ts";
import type { StepTaken } from "../world/trace.ts";

/**
 * Takes these actions and returns the steps. These are fewer than the actions if one does not exist, because the world
 * is not the same as when the actions were recorded.
 */
export function walkActions(model: Model, actions: readonly number[]): StepTaken[] {
  const first = actions[0] ?? 0;
  let state = model.initial()[first];
  if (state === undefined) return [];
  const steps: StepTaken[] = [{ state, action: first }];
  const successors = new Successors(model.width);
  for (const action of actions.slice(1)) {
    successors.begin(state, 0, 0);
    model.expand(state, successors);
    if (action >= successors.count) break;
    state = successors.rows.slice(action * model.width, (action + 1) * model.width);
    steps.push({ state, action });
  }
  return steps;
}
