/**
 * The two ways to search a world, with the same interface: every state, breadth first, or random walks. Each runs in
 * slices, reports how far it is, and returns a violation as a path of states and actions.
 */
import { assert } from "../../base/assert.ts";
import type { AppModel } from "../world/app-model.ts";
import { BreadthFirst, type SearchBounds, type SearchEnd } from "./breadth-first.ts";
import { fingerprint, Successors, type Choose } from "../tables/model.ts";
import { DeadWalk } from "./dead-walk.ts";
import { RandomWalk } from "./random-walk.ts";
import { everythingEnds, isLiveness } from "../../sim/world/world-definition.ts";
import { shorterWalk } from "./shorter-walk.ts";
import type { StepTaken } from "../world/trace.ts";
import { WalkPaths, type Unmet } from "./walk-paths.ts";
import { PathProperties } from "./path-properties.ts";
import { WorldRules } from "../world/world-rules.ts";

export interface Found {
  readonly property: string;
  readonly what: string;
  readonly steps: readonly StepTaken[];
  readonly circleFrom?: number | undefined;
  readonly criticalAt?: number | undefined;
}

export interface SearchFigures {
  /** The number of different states found. 0 for random walks, which do not count them. */
  readonly states: number;
  readonly transitions: number;
  readonly depth: number;
  readonly waiting: number;
  readonly bytesPerState: number;
}

interface Search {
  /** Undefined while there is more to do. */
  run(): SearchEnd | "walked" | undefined;
  figures(): SearchFigures;
  found(): Found | undefined;
}

/** The liveness properties are looked at for the first time when there are this many states. */
const firstLook = 500;

/** States to expand, or steps to walk, between two looks at the clock. */
const sliceStates = 2_000;

export class EveryState implements Search {
  readonly #model: AppModel;
  readonly #paths: PathProperties;
  readonly #rules: WorldRules;
  readonly #search: BreadthFirst;
  readonly #initial: number;
  /** At this many states, the liveness properties are looked at next. */
  #lookAt = firstLook;
  #broken: ReturnType<PathProperties["violation"]>;

  constructor(model: AppModel, bounds: Partial<SearchBounds>) {
    this.#model = model;
    this.#paths = new PathProperties(model.definition.properties);
    this.#rules = new WorldRules(model, this.#paths);
    this.#search = new BreadthFirst(model, this.#rules, bounds, this.#paths.graph);
    this.#initial = this.#search.visited.count;
  }

  /**
   * What breaks a liveness property is found as soon as it is in the graph: a world may grow for ever. Each look takes
   * as long as the graph is large, so the next one is at twice as many states.
   */
  run(): SearchEnd | undefined {
    const end = this.#search.run(Math.min(sliceStates, this.#lookAt));
    const { count } = this.#search.visited;
    if (this.#paths.graph === undefined || end === "violated" || (end === undefined && count < this.#lookAt))
      return end;
    this.#lookAt = 2 * count;
    this.#broken = this.#paths.violation(count, this.#initial);
    return this.#broken === undefined && this.#rules.stuck === undefined ? end : "violated";
  }

  figures(): SearchFigures {
    const { visited, transitions, depth, waiting } = this.#search;
    return { states: visited.count, transitions, depth, waiting, bytesPerState: visited.bytesPerState };
  }

  found(): Found | undefined {
    const { violation, visited } = this.#search;
    if (violation !== undefined)
      return {
        property: this.#rules.broken,
        what: violation.what,
        steps: this.#search.trace(violation.state, violation.action),
      };
    const broken = this.#broken ?? this.#paths.violation(visited.count, this.#initial);
    const { stuck } = this.#rules;
    if (broken === undefined)
      return stuck && { property: everythingEnds, what: stuck.what, steps: this.#search.trace(stuck.state) };
    const steps = walkThrough(this.#model, broken.path.length, (at, state) => {
      const { low, high } = fingerprint(state);
      return visited.numberOf(low, high) === broken.path[at];
    });
    return { ...broken, steps };
  }
}

/**
 * The number of walks from each state that is judged. If one walk in sixteen would make the property true, all 32 miss
 * it with a probability of one in eight.
 */
const judgingWalks = 32;

export class Walks implements Search {
  readonly #model: AppModel;
  readonly #rules: WorldRules;
  readonly #paths: WalkPaths;
  readonly #walk: RandomWalk;
  readonly #steps: number;
  readonly #maxSteps: number;
  readonly #isShrunk: boolean;
  readonly #judge: DeadWalk;
  /** The property that did not come true in the walk that was kept. */
  #unmet: (Unmet & { readonly isEnd: boolean }) | undefined;

  constructor(
    model: AppModel,
    options: {
      readonly steps: number;
      readonly maxSteps: number;
      readonly choose: Choose;
      readonly shrink?: boolean | undefined;
    },
  ) {
    const { properties } = model.definition;
    this.#model = model;
    this.#paths = new WalkPaths(properties);
    this.#rules = new WorldRules(model, this.#paths);
    const begun = (): void => {
      this.#paths.begin();
      this.#rules.stuck = undefined;
    };
    const follower = { begun, ended: (isEnd: boolean) => this.#ended(isEnd) };
    this.#walk = new RandomWalk(model, this.#rules, properties.some(isLiveness) ? { ...options, follower } : options);
    this.#judge = new DeadWalk(model, { walks: judgingWalks, maxSteps: options.maxSteps, choose: options.choose });
    this.#steps = options.steps;
    this.#maxSteps = options.maxSteps;
    this.#isShrunk = options.shrink !== false;
  }

  run(): "violated" | "walked" | undefined {
    if (this.#walk.run(Math.min(sliceStates, this.#steps - this.#walk.steps))) return "violated";
    // Walks that end where they begin take no steps, and count as if they took one.
    return Math.max(this.#walk.steps, this.#walk.walks) >= this.#steps ? "walked" : undefined;
  }

  /**
   * If a walk ended only because it was long enough, a property counts only if the walk has waited for it for at least
   * half of `#maxSteps`.
   */
  #ended(isEnd: boolean): boolean {
    for (const each of this.#paths.unmet(isEnd ? 0 : this.#maxSteps / 2)) {
      if (!isEnd && this.#judge.canComeTrue(this.#walk.last, (state) => this.#rules.holds(each.property.holds, state)))
        continue;
      this.#unmet = { ...each, isEnd };
      return true;
    }
    return isEnd && this.#rules.stuck !== undefined;
  }

  figures(): SearchFigures {
    return { states: 0, transitions: this.#walk.steps, depth: this.#walk.longest, waiting: 0, bytesPerState: 0 };
  }

  found(): Found | undefined {
    const { violation } = this.#walk;
    if (violation !== undefined) return this.#shortened(this.#rules.broken, violation);
    const { stuck } = this.#rules;
    if (this.#unmet === undefined)
      return stuck && { property: everythingEnds, what: stuck.what, steps: this.#stepsThrough(this.#walk.states()) };
    const { property, since, isEnd } = this.#unmet;
    const states = this.#walk.states();
    const verb = property.kind === "eventuallyAlways" ? "stay true" : "become true";
    if (property.kind === "eventuallyAlways" && isEnd)
      return {
        property: property.name,
        what: `it does not ${verb}: nothing more can happen`,
        steps: this.#stepsThrough(states),
      };
    const criticalAt = this.#judge.criticalAt(states, since, (state) => this.#rules.holds(property.holds, state));
    if (isEnd)
      return {
        property: property.name,
        what: `it does not ${verb}: nothing more can happen`,
        steps: this.#stepsThrough(states),
        criticalAt,
      };
    // The steps after the critical one do not matter.
    return {
      property: property.name,
      what: `it does not ${verb}: not in any of ${judgingWalks} random walks of ${this.#maxSteps} turns from the last state`,
      steps: this.#stepsThrough(states.slice(0, criticalAt + 1)),
      criticalAt,
    };
  }

  #shortened(property: string, violation: string): Found {
    const rules = this.#rules;
    let what = violation;
    const ends = (before: Int32Array, after: Int32Array): boolean => {
      rules.broken = "";
      const wrong = rules.stepsFrom?.(before)(after) ?? rules.violation(after);
      if (wrong === undefined || rules.broken !== property) return false;
      what = wrong;
      return true;
    };
    const states = this.#isShrunk
      ? shorterWalk(this.#model, this.#walk.states(), ends, (state) => rules.isExpanded(state))
      : this.#walk.states();
    return { property, what, steps: this.#stepsThrough(states) };
  }

  #stepsThrough(states: readonly Int32Array[]): StepTaken[] {
    return walkThrough(this.#model, states.length, (at, state) =>
      states[at]!.every((value, place) => value === state[place]),
    );
  }
}

/**
 * A path of `length` states with the actions between them. `isNext` says whether a state is the one at index `at` of
 * the path.
 */
function walkThrough(model: AppModel, length: number, isNext: (at: number, state: Int32Array) => boolean): StepTaken[] {
  const initial = model.initial();
  const first = initial.findIndex((state) => isNext(0, state));
  let state = initial[first]!;
  const steps: StepTaken[] = [{ state, action: first }];
  const successors = new Successors(model.width);
  for (let at = 1; at < length; at++) {
    successors.begin(state, 0, 0);
    model.expand(state, successors);
    const rows = Array.from({ length: successors.count }, (_, row) =>
      successors.rows.slice(row * model.width, (row + 1) * model.width),
    );
    const action = rows.findIndex((row) => isNext(at, row));
    assert(action >= 0, "each state of a path leads to the next");
    state = rows[action]!;
    steps.push({ state, action });
  }
  return steps;
}
