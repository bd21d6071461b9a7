/** The faults of a model in which a node loses data: which can happen in a state, and where each leads. */
import { type Successors, unfair } from "../tables/model.ts";
import type { AppModel } from "./app-model.ts";
import type { Birth, ModelNode } from "./model-node.ts";

/** A fault after which a node goes on with other data, or a backup that makes one possible. */
export interface Loss {
  readonly node: ModelNode;
  /** How the node starts again, or undefined if the action only takes a backup. */
  readonly birth: Birth | undefined;
  /** The value that the state's backup slot has afterwards. */
  readonly backup: number;
  readonly words: string;
}

export class ModelLosses {
  readonly #model: AppModel;
  readonly #losesDisks: boolean;
  /** The maximum number of losses of all nodes together. */
  readonly #maxLosses: number;

  constructor(model: AppModel, losesDisks: boolean, max: number) {
    this.#model = model;
    this.#losesDisks = losesDisks;
    this.#maxLosses = losesDisks || model.layout.hasBackup ? max : 0;
  }

  mayHappen(state: Int32Array): boolean {
    return state[this.#model.layout.losses]! < this.#maxLosses;
  }

  /** Yields the losses that can happen next. */
  *in(state: Int32Array): Iterable<Loss> {
    const { nodes, layout, births } = this.#model;
    if (!this.mayHappen(state)) return;
    const backup = layout.hasBackup ? state[layout.backup]! : 0;
    if (this.#losesDisks)
      for (const node of nodes)
        for (const birth of births[node.number]!) yield { node, birth, backup, words: "crashes, and is born again" };
    if (!layout.hasBackup) return;
    if (backup === 0)
      for (const node of nodes) {
        // Parts are only restored together, and a state has room for the backup of one.
        if (node.states.ports.part !== undefined) continue;
        const taken = 1 + node.number + state[node.number]! * nodes.length;
        yield { node, birth: undefined, backup: taken, words: "is backed up" };
      }
    else {
      const node = nodes[(backup - 1) % nodes.length]!;
      let restored = Math.floor((backup - 1) / nodes.length);
      // The calls in the backup that waited for other nodes fail.
      for (const peer of nodes) if (peer !== node) restored = this.#afterLosing(node, restored, peer);
      yield { node, birth: { state: restored, sent: [], drawn: "" }, backup: 0, words: "is restored from its backup" };
    }
  }

  /**
   * Restarts the node with other data. Its state is lost, with the messages from it and to it. Its peers notice that,
   * and calls that wait for its answer fail.
   */
  apply({ node, birth, backup }: Loss, state: Int32Array, successors: Successors): void {
    const model = this.#model;
    const { layout } = model;
    successors.add(unfair);
    if (layout.hasBackup) successors.set(layout.backup, backup);
    if (birth === undefined) return;
    successors.set(layout.losses, state[layout.losses]! + 1);
    successors.set(node.number, birth.state);
    for (const other of model.nodes) {
      successors.set(layout.queue(other.number, node.number), 0);
      successors.set(layout.queue(node.number, other.number), 0);
      if (other !== node) successors.set(other.number, this.#afterLosing(other, state[other.number]!, node));
    }
    model.send(node.number, birth.sent, successors);
    model.clients.lose(node.number, successors);
  }

  /** Returns the state of a node after its calls to this peer have failed. */
  #afterLosing(node: ModelNode, state: number, peer: ModelNode): number {
    return node.turns.get(state, this.#model.lostEvents[peer.number]!)[0]!.to;
  }
}
