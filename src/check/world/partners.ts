/**
 * The image of each component of a world's state under one swap. symmetry-proof.ts fills the tables, and all other
 * images are derived from them.
 *
 * A *swap* exchanges the names of two interchangeable nodes or clients (swaps.ts). The *partner* of a node's state, a
 * message or an answer is its image under the swap. All of these are given as the numbers under which they are
 * interned.
 */
import { assert } from "../../base/assert.ts";
import type { AppModel } from "./app-model.ts";
import { wordsSwapped } from "./likeness.ts";
import type { Swap } from "./swaps.ts";

export class Partners {
  readonly swap: Swap;
  /**
   * For each position in a state, the position to which the swap moves its value. It is -1 for the count of a timer
   * whose partner is not counted.
   */
  readonly positions: readonly number[];
  /** The partner of each state of each node. */
  readonly states: readonly number[][];
  readonly messages: number[] = [];
  readonly outcomes: number[] = [];
  /** The partner of each event that is a client's call. */
  readonly calls: number[] = [];
  readonly #model: AppModel;
  readonly #queues: number[] = [0];
  readonly #clients: number[] = [];

  constructor(model: AppModel, swap: Swap) {
    const { layout, refined, width } = model;
    this.swap = swap;
    this.states = model.nodes.map(() => []);
    this.#model = model;
    const positions = Array.from({ length: width }, (_, position) => position);
    for (const [node, partner] of swap.nodes.entries()) {
      positions[node] = partner;
      for (const [to, its] of swap.nodes.entries()) positions[layout.queue(node, to)] = layout.queue(partner, its);
    }
    for (const [client, partner] of swap.clients.entries()) positions[layout.client(client)] = layout.client(partner);
    for (const timer of refined.bounded ?? [])
      positions[model.counterOf(timer)] = model.counterOf(wordsSwapped(swap)(timer));
    this.positions = positions;
  }

  /** The partner of the value that a state has at this position. */
  ofValue(position: number, value: number): number {
    const { nodes, layout } = this.#model;
    if (position < nodes.length) return known(this.states[position]![value]);
    if (position < layout.client(0)) return this.#ofQueue(value);
    return position < layout.linear(0) ? this.ofClient(value) : value;
  }

  #ofQueue(queue: number): number {
    let partner = this.#queues[queue];
    if (partner !== undefined) return partner;
    const { messages } = this.#model;
    partner = 0;
    for (const message of messages.inQueue(queue)) partner = messages.append(partner, known(this.messages[message]));
    this.#queues[queue] = partner;
    return partner;
  }

  ofClient(state: number): number {
    // The error for a node that has lost its data comes from no turn and names nobody, so it is its own partner.
    this.#clients[state] ??= this.#model.clients.states.withAnswers(state, (outcome) => {
      this.outcomes[outcome] ??= outcome;
      return this.outcomes[outcome];
    });
    return this.#clients[state];
  }

  /** Returns the partner of an event that comes from outside of its node. */
  ofEvent(number: number): number {
    const model = this.#model;
    const event = model.events.all[number]!;
    const partnerOf = (node: string): number => this.swap.nodes[model.nodes.findIndex(({ name }) => name === node)]!;
    if (event.kind === "lost") return model.lostEvents[partnerOf(event.peer)]!;
    if (event.kind !== "message") return known(this.calls[number]);
    return model.messageEvent(partnerOf(event.from), known(this.messages[model.messages.numberOf(event.payload)]));
  }
}

function known(partner: number | undefined): number {
  assert(partner !== undefined, "what a proven turn leads to has a partner");
  return partner;
}
