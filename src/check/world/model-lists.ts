/**
 * Asserts the invariants of lists (sim/judges/list-rules.ts) in the states of a model. The results are memoized by the
 * states of nodes.
 *
 * A list is a secondary index: a function computes *rows* from each key. A *drift* is a stored row that differs from
 * what the function returns. In a sharded node, part 0 (the *collector*) also keeps a copy of the other parts' rows of
 * each global list.
 */
import { findStaleCopy } from "../../sim/judges/list-rules.ts";
import type { ModelNode } from "./model-node.ts";
import type { StateLayout } from "./state-layout.ts";

interface ListedNode {
  readonly node: ModelNode;
  /** Part 0, if the node is another part. */
  readonly collector: ModelNode | undefined;
  /** By the number of the node's state, what is wrong with its rows. The text is empty if nothing is. */
  readonly drifts: Map<number, string>;
  /** The same for the collector's copy, by the states of both. */
  readonly staleCopies: Map<string, string>;
}

export class ModelLists {
  readonly #listed: readonly ListedNode[];
  readonly #layout: StateLayout;

  constructor(nodes: readonly ModelNode[], layout: StateLayout) {
    this.#layout = layout;
    this.#listed = nodes
      .filter(({ states, presentApp }) => states.ports.app.kinds.lists.size + presentApp.kinds.lists.size > 0)
      .map((node) => {
        const index = node.states.ports.part?.index ?? 0;
        const collector = index === 0 ? undefined : nodes[node.number - index];
        return { node, collector, drifts: new Map(), staleCopies: new Map() };
      });
  }

  /** Describes what is wrong with a list in this state, or returns undefined if nothing is. */
  violation(state: Int32Array): string | undefined {
    for (const listed of this.#listed) {
      const what = this.#drift(listed, state) || this.#staleCopy(listed, state);
      if (what !== "") return `${listed.node.name}: ${what}`;
    }
    return undefined;
  }

  #drift({ node, drifts }: ListedNode, state: Int32Array): string {
    return drifts.getOrInsertComputed(state[node.number]!, (number) => {
      const moment = node.states.moment(number);
      return moment.node.findListDrift(moment) ?? "";
    });
  }

  #staleCopy({ node, collector, staleCopies }: ListedNode, state: Int32Array): string {
    const layout = this.#layout;
    // A part that has lost its data has also lost the messages that kept the copy right.
    if (collector === undefined || state[layout.losses] !== 0) return "";
    if (state[layout.queue(node.number, collector.number)] !== 0) return "";
    if (state[layout.queue(collector.number, node.number)] !== 0) return "";
    return staleCopies.getOrInsertComputed(`${state[collector.number]} ${state[node.number]}`, () => {
      const first = collector.states.view(state[collector.number]!).state;
      return findStaleCopy(first, node.states.view(state[node.number]!).state) ?? "";
    });
  }
}
