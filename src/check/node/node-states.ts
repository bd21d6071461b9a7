/**
 * Gives a number to each state of one node. States with the same canonical form (canonical-form.ts), which also agree in
 * what a search keeps beside the heap, have the same number.
 */
import { ownCopy } from "../../heap/own-copy.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { LoadedNode, NodeMoment, NodePorts } from "./loaded-node.ts";

export class NodeStates {
  readonly ports: NodePorts;
  /** Set by `add`: the place of an object whose keys are in another order than in the state that it was taken for. */
  reordered = -1;
  readonly #numbers = new Map<string, number>();
  readonly #moments: NodeMoment[] = [];

  constructor(ports: NodePorts) {
    this.ports = ports;
  }

  get count(): number {
    return this.#moments.length;
  }

  add(moment: NodeMoment): number {
    const { key, images } = moment;
    const known = this.#numbers.get(key);
    if (known === undefined) {
      this.reordered = -1;
      this.#numbers.set(key, this.#moments.length);
      return this.#moments.push(moment) - 1;
    }
    const first = this.#moments[known]!.images;
    this.reordered = images.findIndex(({ order }, at) => order !== first[at]!.order);
    return known;
  }

  moment(state: number): NodeMoment {
    return this.#moments[state]!;
  }

  /** The node in this state. It must only be read, and only until another state of the node is viewed or a turn runs. */
  view(state: number): LoadedNode {
    const moment = this.#moments[state]!;
    moment.node.show(moment);
    return moment.node;
  }

  /** For whoever needs two states at once. */
  copy(state: number): NodeState {
    return ownCopy(this.view(state).state);
  }
}
