/**
 * Checks liveness properties along one random walk: which of them have not come true, and since when the walk waits for
 * them. dead-walk.ts judges whether they still can.
 */
import {
  isLiveness,
  type Predicate,
  type AnyProperty,
  type LivenessProperty,
} from "../../sim/world/world-definition.ts";

export interface Unmet {
  readonly property: LivenessProperty;
  /** The index of the state from which on the walk has waited for the property. */
  readonly since: number;
}

export class WalkPaths {
  readonly #properties: readonly LivenessProperty[];
  /** By property, the index of the state from which on the walk waits for it; -1 if it does not. */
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

  /** To be called for each state of the walk, in order. */
  look(state: { holds(predicate: Predicate): boolean }): void {
    const at = this.#count++;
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

  /** To be called in place of `look` for a state that a handler's error led to. */
  skip(): void {
    this.#count++;
  }

  /** The properties for which the walk has waited during at least its last `least` states. */
  unmet(least: number): Unmet[] {
    return this.#properties.flatMap((property, index) =>
      this.#since[index]! >= 0 && this.#count - this.#since[index]! >= least
        ? [{ property, since: this.#since[index]! }]
        : [],
    );
  }
}
