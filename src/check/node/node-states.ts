/**
 * Interns the states of one node as numbers. States have the same number if they have the same canonical form
 * (canonical-form.ts), and agree in what a search keeps beside the heap, such as the order of timers. A *moment* is the
 * saved content of one state (loaded-node.ts).
 */
import { ownCopy } from "../../heap/own-copy.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { DeployedNode } from "./deployed-node.ts";
import type { LoadedNode } from "./loaded-node.ts";
import type { NodeMoment, NodePorts } from "./node-moment.ts";
import { Interned } from "../tables/interned.ts";

export class NodeStates {
  readonly ports: NodePorts;
  /**
   * `add` sets this to the index of an object whose keys are in another order than in the equal state that was already
   * known, or to -1.
   */
  reordered = -1;
  /** For a node that is deployed: the live objects of the old release, and those of the new one. */
  releases: readonly DeployedNode[] = [];
  readonly #moments = new Interned<NodeMoment>();

  constructor(ports: NodePorts) {
    this.ports = ports;
  }

  get count(): number {
    return this.#moments.all.length;
  }

  add(moment: NodeMoment): number {
    const { key, images } = moment;
    const state = this.#moments.numberOf(moment, key);
    const first = this.moment(state).images;
    this.reordered = images.findIndex(({ order }, at) => order !== first[at]!.order);
    return state;
  }

  moment(state: number): NodeMoment {
    return this.#moments.all[state]!;
  }

  /**
   * Returns the node in this state. The node may only be read, and only until another of its states is viewed or a turn
   * runs.
   */
  view(state: number): LoadedNode {
    const moment = this.moment(state);
    moment.node.show(moment);
    return moment.node;
  }

  /** Copies a state, for callers that need two states at once. */
  copy(state: number): NodeState {
    return ownCopy(this.view(state).state);
  }
}
