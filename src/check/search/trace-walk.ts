/**
 * A search keeps only the actions or only the states of a path. This file takes the path again to get both, which is
 * what a trace is made from. Does not search and checks no properties.
 */
import { Successors, type Model, type StepTaken } from "../tables/model.ts";
import { assert } from "../../base/assert.ts";
import type { Action } from "../world/actions.ts";
import type { AppModel } from "../world/app-model.ts";

/** A violation, with the path that leads to it. */
export interface Found {
  readonly property: string;
  readonly what: string;
  readonly steps: readonly StepTaken[];
  readonly circleFrom?: number | undefined;
  readonly criticalAt?: number | undefined;
}

/**
 * Takes up to `count` actions after an initial state. `choose` gets the latest state and its successors, and returns the
 * number of the next action. The path ends early if there is no such action.
 */
function walk(
  model: Model,
  first: number,
  count: number,
  choose: (at: number, state: Int32Array, successors: Successors) => number,
): StepTaken[] {
  let state = model.initial()[first];
  if (state === undefined) return [];
  const steps: StepTaken[] = [{ state, action: first }];
  const successors = new Successors(model.width);
  for (let at = 0; at < count; at++) {
    successors.begin(state, 0, 0);
    model.expand(state, successors);
    const action = choose(at, state, successors);
    if (action < 0 || action >= successors.count) break;
    state = successors.row(action);
    steps.push({ state, action });
  }
  return steps;
}

/**
 * Takes these actions and returns the steps. There are fewer steps than actions if an action does not exist, because
 * the world has changed since the actions were recorded.
 */
export function walkActions(model: Model, [first = 0, ...actions]: readonly number[]): StepTaken[] {
  return walk(model, first, actions.length, (at) => actions[at]!);
}

/**
 * A path of `length` states with the actions between them. `isNext` says whether a state is the one at index `at` of
 * the path.
 */
export function walkThrough(
  model: Model,
  length: number,
  isNext: (at: number, state: Int32Array) => boolean,
): StepTaken[] {
  const first = model.initial().findIndex((state) => isNext(0, state));
  const steps = walk(model, first, length - 1, (at, _, successors) =>
    Array.from({ length: successors.count }, (_, row) => successors.row(row)).findIndex((row) => isNext(at + 1, row)),
  );
  assert(steps.length === length, "each state of a path leads to the next");
  return steps;
}

/** Takes the turns that a path has taken in a model with other refinements, as far as they are possible. */
export function walkAlike(model: AppModel, first: number, actions: readonly Action[]): StepTaken[] {
  return walkChoosing(model, first, actions.length, (possible, at) =>
    possible.findIndex(({ identity }) => identity === actions[at]!.identity),
  );
}

/** Takes up to `count` actions after an initial state. `choose` returns the number of the next, or -1 to end the path. */
export function walkChoosing(
  model: AppModel,
  first: number,
  count: number,
  choose: (possible: readonly Action[], at: number, state: Int32Array) => number,
): StepTaken[] {
  return walk(model, first, count, (at, state) => choose([...model.actions(state)], at, state));
}

/** The actions that lead from each step of a path to the next. */
export function actionsOn(model: AppModel, steps: readonly StepTaken[]): Action[] {
  return steps.slice(1).map(({ action }, at) => [...model.actions(steps[at]!.state)][action]!);
}
