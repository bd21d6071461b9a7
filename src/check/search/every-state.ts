/**
 * The exhaustive search. breadth-first.ts finds the states, and this file also checks the liveness properties on the
 * graph of all transitions so far (liveness.ts). It runs in slices, so that the caller can show progress and stop it.
 */
import type { AppModel } from "../world/app-model.ts";
import { BreadthFirst, type SearchBounds, type SearchEnd, type SearchFigures } from "./breadth-first.ts";
import { fingerprint } from "../tables/model.ts";
import {
  everythingEnds,
  isLiveness,
  type Predicate,
  type AnyProperty,
  type LivenessProperty,
} from "../../sim/world/world-definition.ts";
import { WorldRules, stepsAhead } from "../world/world-rules.ts";
import { type Found, walkThrough } from "./trace-walk.ts";
import { dependsOnCutRuns, type GraphProperty, livenessViolation, type LivenessViolation } from "./liveness.ts";
import { StateGraph } from "../tables/state-graph.ts";

/** The liveness properties are first checked when there are this many states. */
const firstCheckAt = 500;

/** This many states are expanded between two checks of the time limit. */
const sliceStates = 64;

/** Notes in which states the predicates of liveness properties hold, and checks the properties on the graph. */
class PathProperties {
  /** The graph exists only if there are liveness properties. */
  readonly graph: StateGraph | undefined;
  readonly #properties: readonly LivenessProperty[];
  /** Each property has two bits for each state: whether `holds` is true, and for `leadsTo` whether `from` is. */
  readonly #marks: readonly number[][];

  constructor(properties: readonly AnyProperty[]) {
    this.#properties = properties.filter(isLiveness);
    this.#marks = this.#properties.map(() => []);
    this.graph = this.#properties.length === 0 ? undefined : new StateGraph();
  }

  /** Must be called for each state, in the order of their numbers. */
  checkState(state: { holds(predicate: Predicate): boolean }): void {
    if (this.graph === undefined) return;
    for (const [index, property] of this.#properties.entries()) {
      const holds = state.holds(property.holds);
      const isFrom = property.kind === "leadsTo" && state.holds(property.from);
      this.#marks[index]!.push((holds ? 1 : 0) | (isFrom ? 2 : 0));
    }
  }

  /** Replaces `checkState` for a state that a handler's error led to. Every property counts as holding in such a state. */
  skip(): void {
    for (const marks of this.#marks) marks.push(1);
  }

  /**
   * `states` is the number of states. The first `initial` of them are the initial states. `isExcused` says whether a timer that the search has
   * stopped could still make the predicate true, so that a run which ends in this state is no violation.
   */
  violation(
    states: number,
    initial: number,
    isExcused: (predicate: Predicate, state: number) => boolean,
  ): (LivenessViolation & { readonly property: string; readonly what: string }) | undefined {
    const { graph } = this;
    if (graph === undefined) return undefined;
    for (const [index, { kind, name, holds }] of this.#properties.entries()) {
      const found = livenessViolation(graph, states, initial, {
        ...this.#onGraph(index),
        isExcused: (state) => isExcused(holds, state),
      });
      if (found === undefined) continue;
      const end = found.circleFrom === undefined ? "nothing more can happen" : "the last steps can repeat for ever";
      return {
        ...found,
        property: name,
        what: kind === "eventuallyAlways" ? `it does not stay true: ${end}` : `it does not become true: ${end}`,
      };
    }
    return undefined;
  }

  /** The names of the properties that the graph cannot decide if runs were cut. */
  undecided(states: number, initial: number): string[] {
    return this.#properties
      .filter((_, index) => dependsOnCutRuns(this.graph!, states, initial, this.#onGraph(index)))
      .map(({ name }) => name);
  }

  #onGraph(property: number): GraphProperty {
    const marks = this.#marks[property]!;
    return {
      kind: this.#properties[property]!.kind,
      holds: (state) => (marks[state]! & 1) !== 0,
      from: (state) => (marks[state]! & 2) !== 0,
    };
  }
}

export class EveryState {
  readonly #model: AppModel;
  readonly #paths: PathProperties;
  readonly rules: WorldRules;
  readonly #search: BreadthFirst;
  readonly #initial: number;
  /** The number of states at which the liveness properties are checked next. */
  #nextCheckAt = firstCheckAt;
  #broken: ReturnType<PathProperties["violation"]>;

  constructor(model: AppModel, bounds: Partial<SearchBounds>) {
    this.#model = model;
    this.#paths = new PathProperties(model.definition.properties);
    this.rules = new WorldRules(model, this.#paths);
    this.#search = new BreadthFirst(model, this.rules, bounds, this.#paths.graph);
    this.#initial = this.#search.visited.count;
    this.rules.pathTo = (state) => this.#search.trace(state);
  }

  /**
   * A liveness violation must be found as soon as it is in the graph, because a world may grow for ever. The cost of a
   * check grows with the graph, so the next check comes at twice as many states.
   */
  run(): SearchEnd | undefined {
    const end = this.#search.run(sliceStates);
    const { count } = this.#search.visited;
    if (this.#paths.graph === undefined || end === "violated" || (end === undefined && count < this.#nextCheckAt))
      return end;
    this.#nextCheckAt = 2 * count;
    const { notes, refined } = this.#model;
    const isBounded = (refined.bounded?.length ?? 0) > 0;
    const isExcused = (predicate: Predicate, state: number): boolean =>
      isBounded && this.rules.isExcused(predicate, this.#search.trace(state).at(-1)!.state);
    this.#broken = this.#paths.violation(count, this.#initial, isExcused);
    if (this.#broken !== undefined || this.rules.stuck !== undefined) return "violated";
    if (end !== undefined && notes.has("constraint"))
      for (const name of this.#paths.undecided(count, this.#initial)) notes.gap("constraint", name, undefined);
    return end;
  }

  get states(): number {
    return this.#search.visited.count;
  }

  /** The state that was found last. */
  last(): Int32Array {
    return this.#search.trace(this.#search.last).at(-1)!.state;
  }

  figures(): SearchFigures {
    const { visited, transitions, depth, waiting } = this.#search;
    return { states: visited.count, transitions, depth, waiting, bytesPerState: visited.bytesPerState };
  }

  found(): Found | undefined {
    const { violation, visited } = this.#search;
    if (violation !== undefined)
      return {
        property: this.rules.broken,
        what: violation.what,
        steps: this.#search.trace(violation.state, violation.action),
      };
    const broken = this.#broken;
    const { stuck } = this.rules;
    if (broken === undefined)
      return stuck && { property: everythingEnds, what: stuck.what, steps: this.#search.trace(stuck.state) };
    const steps = walkThrough(this.#model, broken.path.length, (at, state) => {
      const { low, high } = fingerprint(state);
      return visited.wordOf(low, high) === broken.path[at];
    });
    const isStopped = broken.circleFrom === undefined && this.#model.stopsTimerIn(steps.at(-1)!.state);
    const end = `only periodic timers are left, and ${stepsAhead} more turns do not change that`;
    return { ...broken, steps, what: isStopped ? broken.what.replace("nothing more can happen", end) : broken.what };
  }
}
