/**
 * The routing table of Pastry (Rowstron and Druschel, Middleware 2001, section 2.2). It has one node for each number of
 * digits that another key may have in common with this node's own, and each digit that may follow. The choice of nodes
 * does not depend on how near they are in the network. A value inside a service's state; it sends nothing.
 */
import { sharedDigits, type Key } from "./key.ts";
import type { Place } from "./overlay.ts";

const digits = [..."0123456789abcdef"];

/**
 * Nodes by how many digits their keys share with a node's own: for overlays like Pastry. A value in a service's state; it sends nothing.
 * @example
 * const table = new RoutingTable(keyOf("ann"));
 * table.add({ key: keyOf("ben"), ref: ref("ben/overlay") });
 * const next = table.towards(keyOf("apples"));
 */
export class RoutingTable<T = unknown> {
  /** The key of the node to which the table belongs. */
  readonly own: Key;
  /** The nodes by the prefix of their keys: the digits in common with this node's key, and the first that differs. */
  readonly #entries = new Map<string, Place<T>>();

  constructor(own: Key) {
    this.own = own;
  }

  #slot(key: Key): string {
    return key.slice(0, sharedDigits(this.own, key) + 1);
  }

  /** Whether the entry for a node with this key is still empty. */
  isOpen(key: Key): boolean {
    return key !== this.own && !this.#entries.has(this.#slot(key));
  }

  /** Does not replace a node that is there already. */
  add(place: Place<T>) {
    if (this.isOpen(place.key)) this.#entries.set(this.#slot(place.key), place);
  }

  /** Forgets the node with this key. */
  remove(key: Key) {
    if (this.#entries.get(this.#slot(key))?.key === key) this.#entries.delete(this.#slot(key));
  }

  /** A node that has more digits in common with `key` than this one has. */
  towards(key: Key): Place<T> | undefined {
    return this.#entries.get(this.#slot(key));
  }

  /**
   * The nodes that have as many digits in common with this one as `key` has. A node with that key can use them, too.
   */
  row(key: Key): readonly Place<T>[] {
    const common = key.slice(0, sharedDigits(this.own, key));
    return digits.flatMap((digit) => this.#entries.get(common + digit) ?? []);
  }

  /** All nodes in the table. */
  get places(): readonly Place<T>[] {
    return [...this.#entries.values()];
  }
}
