/**
 * Gives a number to each state of one node. States with the same canonical form (canonical-form.ts) have the same
 * number. Every state is kept as a snapshot; those that were read last are also kept as live objects, for properties.
 */
import { LoadedNode, type NodePorts } from "./loaded-node.ts";

/** Live states that are kept for each node. One takes about 10 KB in addition to its content. */
const keptAlive = 4096;

export class NodeStates {
  readonly ports: NodePorts;
  readonly #numbers = new Map<string, number>();
  readonly #chunks: (readonly Uint8Array[])[] = [];
  /**
   * By state, the number above which new calls get theirs: outcomes of abandoned calls with lower numbers may still be
   * on their way.
   */
  readonly #floors: number[] = [];
  /** By state, the keys that were not in order when it was found. */
  readonly #orders = new Map<number, string>();
  readonly #alive = new Map<number, LoadedNode>();

  constructor(ports: NodePorts) {
    this.ports = ports;
  }

  get count(): number {
    return this.#chunks.length;
  }

  /**
   * Returns the number of the state that the node is in. `before`: the calls to other nodes that waited for an answer
   * before the turn, without the one whose answer the turn consumed.
   */
  add(node: LoadedNode, floorBefore: number, before: readonly number[]): number {
    const { text, waitingCalls, order } = node.form();
    let floor = floorBefore;
    for (const call of before) if (!waitingCalls.includes(call)) floor = Math.max(floor, call);
    const key = floor === 0 ? text : `${floor} ${text}`;
    const known = this.#numbers.get(key);
    if (known !== undefined) {
      if ((this.#orders.get(known) ?? "") !== order) this.ports.notes.note("order", "");
      return known;
    }
    const number = this.#chunks.push(node.chunks()) - 1;
    if (order !== "") this.#orders.set(number, order);
    this.#keepAlive(number, node);
    this.#floors.push(floor);
    this.#numbers.set(key, number);
    return number;
  }

  floorOf(state: number): number {
    return this.#floors[state]!;
  }

  /** Makes the node in this state, for a turn that may change it. */
  load(state: number): LoadedNode {
    return LoadedNode.load(this.ports, this.#chunks[state]!, this.#floors[state]!);
  }

  /** The node in this state, which must only be read. */
  view(state: number): LoadedNode {
    const alive = this.#alive.get(state);
    // Moves the state to the end of the map, so that the first one is the one that was not read for the longest time.
    // As long as the map is less than half full, that does not matter.
    if (alive !== undefined && this.#alive.size < keptAlive / 2) return alive;
    this.#alive.delete(state);
    const loaded = alive ?? this.load(state);
    this.#keepAlive(state, loaded);
    return loaded;
  }

  #keepAlive(state: number, node: LoadedNode): void {
    this.#alive.set(state, node);
    if (this.#alive.size > keptAlive) this.#alive.delete(this.#alive.keys().next().value!);
  }
}
