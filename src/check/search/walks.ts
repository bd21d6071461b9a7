/**
 * The search by random walks, for worlds that are too large to visit every state. A walk starts in an initial state and
 * takes one of the possible actions at random, until there is none or the walk is long enough. Only the current walk is
 * kept, and one that violates a property is made shorter. Walks can find violations, but cannot show that there are none.
 *
 * A liveness property that has not come true in a long walk may only need more time. So more walks start from where
 * that one ended, and the property is violated if none of them makes it true. Bisection then finds the critical
 * transition, after which no walk does (Killian, Anderson, Jhala and Vahdat, "Life, Death, and the Critical
 * Transition", NSDI 2007, sections 3 and 4). This is evidence and no proof, except where nothing more can happen.
 */
import type { AppModel } from "../world/app-model.ts";
import { Successors, type Choose, type StepTaken } from "../tables/model.ts";
import { seededChance } from "../../sim/time/choices.ts";
import {
  everythingEnds,
  isLiveness,
  type LivenessProperty,
  type Predicate,
  type AnyProperty,
} from "../../sim/world/world-definition.ts";
import { WorldRules } from "../world/world-rules.ts";
import { type Found, walkThrough } from "./trace-walk.ts";
import type { SearchFigures } from "./breadth-first.ts";
import type { WalkOptions } from "./walk-options.ts";
import { shorterWalk } from "./shorter-walk.ts";

/** This many steps are taken between two checks of the time limit. */
const sliceSteps = 200;

/**
 * The number of walks from each state that is judged. If one walk in sixteen would make the property true, all 32 miss
 * it with a probability of one in eight.
 */
const judgingWalks = 32;

interface Unmet {
  readonly property: LivenessProperty;
  /** The index of the state from which on the walk has waited for the property. */
  readonly since: number;
}

/** Follows one walk: which liveness properties have not come true, and since when it waits for them. */
class WalkPaths {
  readonly #properties: readonly LivenessProperty[];
  /** For each property, the index of the state since which the walk has waited for it, or -1 if it does not wait. */
  readonly #since: number[];
  /** The number of states in the current walk so far. */
  #count = 0;

  constructor(properties: readonly AnyProperty[]) {
    this.#properties = properties.filter(isLiveness);
    this.#since = this.#properties.map(() => -1);
  }

  begin(): void {
    this.#count = 0;
    for (const [index, { kind }] of this.#properties.entries()) this.#since[index] = kind === "eventually" ? 0 : -1;
  }

  /** Must be called for each state of the walk, in order. */
  checkState(state: { holds(predicate: Predicate): boolean }): void {
    const at = this.#count;
    this.#count++;
    for (const [index, property] of this.#properties.entries()) {
      const isWaiting = this.#since[index]! >= 0;
      // An `eventually` property that has come true once need not come true again.
      if (
        !isWaiting &&
        (property.kind === "eventually" || (property.kind === "leadsTo" && !state.holds(property.from)))
      )
        continue;
      if (state.holds(property.holds)) this.#since[index] = -1;
      else if (!isWaiting) this.#since[index] = at;
    }
  }

  /** Replaces `checkState` for a state that a handler's error led to. */
  skip(): void {
    this.#count++;
  }

  /** The properties for which the walk has waited during at least its last `min` states. */
  unmet(min: number): Unmet[] {
    return this.#properties.flatMap((property, index) =>
      this.#since[index]! >= 0 && this.#count - this.#since[index]! >= min
        ? [{ property, since: this.#since[index]! }]
        : [],
    );
  }
}

export class Walks {
  readonly #model: AppModel;
  readonly rules: WorldRules;
  readonly #paths: WalkPaths;
  readonly #options: WalkOptions;
  readonly #maxSteps: number;
  readonly #choose: Choose;
  readonly #successors: Successors;
  /** The number of walks, of the steps of all of them, and of the steps of the longest one. */
  readonly #counts = { walks: 0, steps: 0, maxDepth: 0 };
  /** The last state of the current walk. */
  readonly #state: Int32Array;
  /** The choices made in the current walk, with which it can be repeated. */
  #choices: number[] = [];
  #taken = 0;
  #isOver = true;
  /** Whether the current walk violates a property. The next field has what is wrong in its last state, if anything. */
  #isKept = false;
  #violation: string | undefined;
  /** The property that did not come true in the walk that was kept. */
  #unmet: (Unmet & { readonly isEnd: boolean }) | undefined;

  constructor(model: AppModel, options: WalkOptions) {
    this.#model = model;
    this.#paths = new WalkPaths(model.definition.properties);
    this.rules = new WorldRules(model, this.#paths);
    this.#options = options;
    this.#maxSteps = options.maxSteps ?? 1000;
    this.#choose = seededChance(options.seed);
    this.#successors = new Successors(model.width);
    this.#state = new Int32Array(model.width);
  }

  run(): "violated" | "walked" | undefined {
    const { steps } = this.#options;
    for (let left = Math.min(sliceSteps, steps - this.#counts.steps); left > 0; left--) {
      if (this.#isOver) this.#begin();
      else this.#step();
      if (this.#isKept) return "violated";
    }
    // Walks that end where they begin take no steps, and count as if they took one.
    return Math.max(this.#counts.steps, this.#counts.walks) >= steps ? "walked" : undefined;
  }

  readonly #chooseAndRecord: Choose = (count) => {
    const chosen = this.#choose(count);
    this.#choices.push(chosen);
    return chosen;
  };

  #begin(): void {
    this.#counts.walks++;
    this.#choices = [];
    this.#taken = 0;
    this.#paths.begin();
    this.rules.stuck = undefined;
    const initial = this.#model.initial();
    this.#state.set(initial[this.#chooseAndRecord(initial.length)]!);
    this.#judgeState(undefined);
  }

  #step(): void {
    const isLong = this.#taken >= this.#maxSteps;
    const judge = this.rules.stepsFrom?.(this.#state);
    if (isLong || !this.#takeByChance(this.#state, this.#chooseAndRecord)) {
      this.#isOver = true;
      this.#isKept = this.#ended(!isLong);
      return;
    }
    this.#taken++;
    this.#counts.steps++;
    this.#counts.maxDepth = Math.max(this.#counts.maxDepth, this.#taken);
    this.#judgeState(judge?.(this.#state));
  }

  #judgeState(wrongStep: string | undefined): void {
    this.#violation = wrongStep ?? this.rules.violation(this.#state);
    this.#isKept = this.#violation !== undefined;
    this.#isOver = !this.rules.isExpanded(this.#state);
  }

  /** Changes `state` to one of its successors. Returns false if it has none. */
  #takeByChance(state: Int32Array, choose: Choose): boolean {
    const successors = this.#successors;
    successors.begin(state, 0, 0);
    this.#model.expandOne(state, successors, choose);
    if (successors.count > 0) state.set(successors.rows.subarray(0, state.length));
    return successors.count > 0;
  }

  /** The states of the current walk. */
  #states(): Int32Array[] {
    let at = 0;
    const again: Choose = () => this.#choices[at++]!;
    const initial = this.#model.initial();
    const states = [initial[again(initial.length)]!.slice()];
    while (at < this.#choices.length) {
      const state = states.at(-1)!.slice();
      this.#takeByChance(state, again);
      states.push(state);
    }
    return states;
  }

  /**
   * Returns true if the walk violates a property. `isEnd` means that nothing more can happen. If a walk ended only
   * because it was long enough, a property counts only if the walk has waited for it for at least half of `#maxSteps`.
   */
  #ended(isEnd: boolean): boolean {
    for (const each of this.#paths.unmet(isEnd ? 0 : this.#maxSteps / 2)) {
      if (!isEnd && this.#canComeTrue(each.property.holds, this.#state)) continue;
      this.#unmet = { ...each, isEnd };
      return true;
    }
    return isEnd && this.rules.stuck !== undefined;
  }

  /** Whether one of several walks from this state comes to a state in which the predicate holds. */
  #canComeTrue(predicate: Predicate, from: Int32Array): boolean {
    for (let walk = 0; walk < judgingWalks; walk++) {
      const state = from.slice();
      for (let step = 0; step < this.#maxSteps && this.#takeByChance(state, this.#choose); step++)
        if (this.rules.holds(predicate, state)) return true;
    }
    return false;
  }

  /**
   * The index of the first of these states, from `since` on, from which the predicate can no longer come true. The
   * caller knows that it cannot from the last one.
   */
  #criticalAt(predicate: Predicate, states: readonly Int32Array[], since: number): number {
    let dead = states.length - 1;
    let from = since;
    while (from < dead) {
      const middle = (from + dead) >>> 1;
      if (this.#canComeTrue(predicate, states[middle]!)) from = middle + 1;
      else dead = middle;
    }
    return dead;
  }

  last(): Int32Array {
    return this.#state;
  }

  figures(): SearchFigures {
    return { states: 0, transitions: this.#counts.steps, depth: this.#counts.maxDepth, waiting: 0, bytesPerState: 0 };
  }

  found(): Found | undefined {
    if (this.#violation !== undefined) return this.#shortened(this.rules.broken, this.#violation);
    const { stuck } = this.rules;
    if (this.#unmet === undefined)
      return stuck && { property: everythingEnds, what: stuck.what, steps: this.#stepsThrough(this.#states()) };
    const { property, since, isEnd } = this.#unmet;
    const states = this.#states();
    const isStaying = property.kind === "eventuallyAlways";
    const verb = isStaying ? "stay true" : "become true";
    const criticalAt = isStaying && isEnd ? undefined : this.#criticalAt(property.holds, states, since);
    if (isEnd) {
      const what = `it does not ${verb}: nothing more can happen`;
      return { property: property.name, what, steps: this.#stepsThrough(states), criticalAt };
    }
    // The steps after the critical one do not matter.
    return {
      property: property.name,
      what: `it does not ${verb}: not in any of ${judgingWalks} random walks of ${this.#maxSteps} turns from the last state`,
      steps: this.#stepsThrough(states.slice(0, criticalAt! + 1)),
      criticalAt,
    };
  }

  #shortened(property: string, violation: string): Found {
    const rules = this.rules;
    let what = violation;
    const ends = (before: Int32Array, after: Int32Array): boolean => {
      rules.broken = "";
      const wrong = rules.violationAfter(before, after);
      if (wrong === undefined || rules.broken !== property) return false;
      what = wrong;
      return true;
    };
    let states: readonly Int32Array[] = this.#states();
    if (this.#options.shrink !== false)
      states = shorterWalk(this.#model, states, ends, (state) => rules.isExpanded(state));
    return { property, what, steps: this.#stepsThrough(states) };
  }

  #stepsThrough(states: readonly Int32Array[]): StepTaken[] {
    return walkThrough(this.#model, states.length, (at, state) =>
      states[at]!.every((value, position) => value === state[position]),
    );
  }
}
