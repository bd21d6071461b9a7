/**
 * Takes given actions in a world, one after the other, in a new model: this is how a trace is replayed. Does not search
 * and checks no properties.
 */
import type { WorldDefinition } from "../../sim/world/world-definition.ts";
import { AppModel } from "../world/app-model.ts";
import type { CheckOptions } from "../check.ts";
import { Successors, type Model } from "../tables/model.ts";
import type { Naming } from "../tables/naming.ts";
import type { StepTaken } from "../world/trace.ts";

/** The options that decide, together with the world, which actions there are. */
export type WalkOptions = Pick<CheckOptions, "persistence" | "faults" | "crashes" | "from" | "closely">;

export function modelOf(
  definition: WorldDefinition,
  { persistence, faults = [], crashes = 1, from, closely = false }: WalkOptions,
  naming?: Naming,
): AppModel {
  const kinds = new Set(persistence === "none" ? [...faults, "lost disk" as const] : faults);
  return new AppModel(definition, {
    naming,
    isClose: closely,
    losses: { kinds, most: kinds.size === 0 ? 0 : crashes },
    ...(from === undefined ? {} : { from }),
  });
}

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
