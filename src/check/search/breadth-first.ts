/**
 * Breadth-first search on one core: visits every reachable state once, the nearest first, so the first violation has a
 * shortest trace. Runs in slices, so that the caller can show progress and stop it. Several cores share the work in
 * part-search.ts.
 */
import { FoundPaths } from "../tables/found-paths.ts";
import type { Model, SearchRules } from "../tables/model.ts";
import type { StateGraph } from "../tables/state-graph.ts";
import { StateLayers, type StateViolation } from "./state-layers.ts";
import { walkActions } from "./trace-walk.ts";
import type { VisitedStates } from "../tables/visited-states.ts";

export interface SearchBounds {
  readonly maxStates: number;
  readonly maxDepth: number;
}

export type SearchEnd = "complete" | "violated" | "states" | "depth";

export interface SearchFigures {
  /** The number of different states found. 0 for random walks, which do not count them. */
  readonly states: number;
  readonly transitions: number;
  readonly depth: number;
  readonly waiting: number;
  readonly bytesPerState: number;
}

export class BreadthFirst {
  readonly #model: Model;
  readonly #bounds: SearchBounds;
  readonly #layers: StateLayers<FoundPaths>;

  /** `graph`: where every transition is recorded, if liveness properties need that. */
  constructor(model: Model, rules: SearchRules, bounds: Partial<SearchBounds> = {}, graph?: StateGraph) {
    this.#model = model;
    this.#bounds = { maxStates: Infinity, maxDepth: Infinity, ...bounds };
    this.#layers = new StateLayers(model, rules, { paths: new FoundPaths(), graph });
    this.#layers.begin();
  }

  get visited(): VisitedStates {
    return this.#layers.visited;
  }

  get transitions(): number {
    return this.#layers.transitions;
  }

  /** Actions from the initial states to the layer being expanded. */
  get depth(): number {
    return this.#layers.depth;
  }

  get violation(): StateViolation | undefined {
    return this.#layers.violation;
  }

  /** States found and not expanded yet. */
  get waiting(): number {
    return this.#layers.layerLength + this.#layers.nextLength;
  }

  /** Expands at most this many states. Returns undefined while there are more to do. */
  run(states: number): SearchEnd | undefined {
    const { maxStates, maxDepth } = this.#bounds;
    const layers = this.#layers;
    for (let i = 0; i < states; i++) {
      if (layers.violation !== undefined) return "violated";
      if (layers.visited.count >= maxStates) return "states";
      if (layers.layerLength === 0) {
        if (layers.nextLength === 0) return "complete";
        if (layers.depth >= maxDepth) return "depth";
        layers.nextLayer();
        if (layers.depth >= maxDepth) return "depth";
      }
      layers.expand();
    }
    return undefined;
  }

  /**
   * The states on the path from an initial state to this one, each with the number of the action that leads to it, and `then` one more action. Only
   * the actions are stored, so they are taken again.
   */
  trace(number: number, then?: number): { readonly state: Int32Array; readonly action: number }[] {
    const actions: number[] = then === undefined ? [] : [then];
    for (let at = number; at >= 0; at = this.visited.paths.parentOf(at)) actions.push(this.visited.paths.actionOf(at));
    actions.reverse();
    return walkActions(this.#model, actions);
  }
}
