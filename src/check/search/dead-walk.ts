/**
 * Judges whether a property that has not come true in a long random walk still can, by more walks from where that one
 * ended. Also finds the critical transition, after which none of these walks makes the property true, by bisection
 * (Killian, Anderson, Jhala and Vahdat, "Life, Death, and the Critical Transition", NSDI 2007, sections 3 and 4). That
 * a property can come true is certain, because a walk has shown it; that it cannot is certain only where nothing more
 * can happen.
 */
import { type Choose, type Model, Successors } from "../tables/model.ts";
import { takeByChance } from "./random-walk.ts";

export interface DeadWalkOptions {
  /** The number of walks from each state that is judged. */
  readonly walks: number;
  readonly maxSteps: number;
  readonly choose: Choose;
}

export class DeadWalk {
  readonly #model: Model;
  readonly #options: DeadWalkOptions;
  readonly #successors: Successors;
  readonly #state: Int32Array;

  constructor(model: Model, options: DeadWalkOptions) {
    this.#model = model;
    this.#options = options;
    this.#successors = new Successors(model.width);
    this.#state = new Int32Array(model.width);
  }

  /** Whether one of the walks from this state comes to a state in which the property holds. */
  canComeTrue(from: Int32Array, holds: (state: Int32Array) => boolean): boolean {
    const { walks, maxSteps, choose } = this.#options;
    const state = this.#state;
    for (let walk = 0; walk < walks; walk++) {
      state.set(from);
      for (let step = 0; step < maxSteps && takeByChance(this.#model, state, this.#successors, choose); step++)
        if (holds(state)) return true;
    }
    return false;
  }

  /**
   * The index of the first of these states, from `since` on, from which the property can no longer come true. The
   * caller knows that it cannot from the last one.
   */
  criticalAt(states: readonly Int32Array[], since: number, holds: (state: Int32Array) => boolean): number {
    let [dead, from] = [states.length - 1, since];
    while (from < dead) {
      const middle = (from + dead) >>> 1;
      if (this.canComeTrue(states[middle]!, holds)) from = middle + 1;
      else dead = middle;
    }
    return dead;
  }
}
