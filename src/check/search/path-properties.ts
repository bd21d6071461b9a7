/**
 * The liveness properties of a world. While a search finds states, it is noted which predicates hold in each; when the
 * search is done, the properties are checked on the graph of all transitions.
 */
import {
  isLiveness,
  type Predicate,
  type AnyProperty,
  type LivenessProperty,
} from "../../sim/world/world-definition.ts";
import { livenessViolation, type LivenessViolation } from "./liveness.ts";
import { StateGraph } from "../tables/state-graph.ts";

export class PathProperties {
  /** Undefined if there are no liveness properties. */
  readonly graph: StateGraph | undefined;
  readonly #properties: readonly LivenessProperty[];
  /** By property and state, two bits: whether `holds` is true, and for `leadsTo` whether `from` is. */
  readonly #marks: Uint8Array[] = [];
  #count = 0;

  constructor(properties: readonly AnyProperty[]) {
    this.#properties = properties.filter(isLiveness);
    this.graph = this.#properties.length === 0 ? undefined : new StateGraph();
  }

  /** To be called for each state, in the order of their numbers. */
  look(state: { holds(predicate: Predicate): boolean }): void {
    if (this.graph === undefined) return;
    this.#properties.forEach((property, index) =>
      this.#mark(
        index,
        (state.holds(property.holds) ? 1 : 0) | (property.kind === "leadsTo" && state.holds(property.from) ? 2 : 0),
      ),
    );
    this.#count++;
  }

  /**
   * To be called in place of `look` for a state that a handler's error led to: it counts as if every property held
   * there.
   */
  skip(): void {
    this.#properties.forEach((_, index) => this.#mark(index, 1));
    this.#count++;
  }

  #mark(property: number, mark: number): void {
    let marks = this.#marks[property];
    if (marks === undefined || marks.length === this.#count) {
      const grown = new Uint8Array(Math.max(1024, this.#count * 2));
      if (marks !== undefined) grown.set(marks);
      this.#marks[property] = marks = grown;
    }
    marks[this.#count] = mark;
  }

  /** `states`: how many there are. The first `initial` of them are the initial ones. */
  violation(
    states: number,
    initial: number,
  ): (LivenessViolation & { readonly property: string; readonly what: string }) | undefined {
    const { graph } = this;
    if (graph === undefined) return undefined;
    for (const [index, { kind, name }] of this.#properties.entries()) {
      const marks = this.#marks[index]!;
      const found = livenessViolation(graph, states, initial, {
        kind,
        holds: (state) => (marks[state]! & 1) !== 0,
        from: (state) => (marks[state]! & 2) !== 0,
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
}
