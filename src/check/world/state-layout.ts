/**
 * Where things are in a state of a world, which is a vector of integers. In this order: the state of each node, the
 * queue from each node to each other, the state of each client and of each `linearizable` property, and a few positions
 * for the world as a whole. The position of a node is its number.
 */
export class StateLayout {
  readonly width: number;
  readonly hasBackup: boolean;
  /**
   * The position of the one backup that can exist at a time. It holds 0 for none, or 1 + node + state * nodes, and
   * exists only with `hasBackup`.
   */
  readonly backup: number;
  /** The first of the positions that count how often each bounded timer has fired. */
  readonly firings: number;
  /** The position that counts how often nodes have lost their data. */
  readonly losses: number;
  /** The position that holds the number of the error that a handler has thrown, or 0. */
  readonly failure: number;
  readonly #nodes: number;
  readonly #clients: number;

  constructor(nodes: number, clients: number, linear: number, hasBackup: boolean, bounded: number) {
    this.#nodes = nodes;
    this.#clients = clients;
    this.hasBackup = hasBackup;
    this.backup = this.linear(linear);
    this.firings = this.backup + (hasBackup ? 1 : 0);
    this.losses = this.firings + bounded;
    this.failure = this.losses + 1;
    this.width = this.failure + 1;
  }

  queue(from: number, to: number): number {
    return this.#nodes * (from + 1) + to;
  }

  client(client: number): number {
    return this.#nodes * (this.#nodes + 1) + client;
  }

  linear(property: number): number {
    return this.client(this.#clients + property);
  }
}
