/**
 * The interfaces between an overlay, whichever it is, and the services above it. Nodes have places on a ring of keys,
 * and each is responsible for the keys around its own. A message that is sent to a key arrives at the node that is
 * responsible for it. Chord and Pastry implement these interfaces; overlay-node.ts is their base class.
 */
import { ref, type Ref, type Reply } from "maceken";
import { keyOf, type Key } from "./key.ts";

/**
 * A node of an overlay: its place on the ring, and a ref to reach it. A value that messages may carry.
 * @example
 * const ann: Place = { key: keyOf("ann"), ref: ref("ann/overlay") };
 */
export interface Place<T = unknown> {
  /** Its place on the ring. In Chord and Pastry, that is the key of its name. */
  readonly key: Key;
  /** The overlay's service on that node. */
  readonly ref: Ref<T>;
}

/**
 * What a service learns about a message that arrives.
 * @group Supporting types
 */
export interface Delivery {
  /** The node that sent it. */
  readonly from: Place;
  /** How many times the message went from one node to another. 0 if the sender itself was responsible. */
  readonly hops: number;
}

/**
 * A service above an overlay. All of these are upcalls: part of the turn in which the overlay makes them.
 * @example
 * class Votes extends Service implements OverlayUser {
 *   readonly votes = new Map<Key, number>();
 *   deliver(key: Key) { this.votes.set(key, (this.votes.get(key) ?? 0) + 1); }
 * }
 */
export interface OverlayUser {
  /** The message has arrived at the node that is responsible for its key. For `ask`, the return value is the answer. */
  deliver(key: Key, message: unknown, delivery: Delivery): unknown;
  /**
   * Called on each node that passes the message on to `next`, except on the sender. It may change the message. If it
   * returns false, the message ends here, and the answer to an `ask` is undefined.
   */
  forward?(key: Key, message: unknown, next: Place): boolean;
  /** `isMember`, `isResponsible` and `replicas` may now return something else. */
  neighboursChanged?(): void;
}

/**
 * The node that is responsible for a key.
 * @group Supporting types
 */
export interface Found {
  /** It was responsible when it was asked. That may have changed since. */
  readonly owner: Place;
  /** How many times the question went from one node to another. */
  readonly hops: number;
}

/**
 * What an overlay offers to the services on the same node. They may call it from their constructors on.
 * examples/overlay/README.md says what your own overlay has to do.
 * @example
 * class Votes extends Service {
 *   readonly overlay: Overlay;
 *   constructor(overlay: Overlay) { super(); this.overlay = overlay; }
 *   vote(name: string) { this.overlay.route("votes", keyOf(name), "one more"); }
 * }
 */
export interface Overlay {
  /** This node. */
  readonly own: Place;
  /** This node has a place in the overlay, and has not left it. */
  readonly isMember: boolean;
  /** Call it once for each name. A message goes to the service of that name on the responsible node. */
  register(name: string, user: OverlayUser): void;
  /**
   * Sends a message to the service of that name on the node that is responsible for the key. It arrives once, whatever
   * crashes and restarts on the way. It is lost only if a node departs for good while it holds the message. Waits while
   * this node is not a member.
   */
  route(user: string, key: Key, message: unknown): void;
  /**
   * Like `route`, with an answer. No answer comes if a node on the way has departed for good: ask again after a while.
   */
  ask(user: string, key: Key, message: unknown): Reply<unknown>;
  /** Finds the node that is responsible for the key. While nodes disagree about their places, it may return either of two. */
  lookup(key: Key): Reply<Found>;
  /**
   * As far as this node knows: for a while two nodes may be responsible, or none. Always false while this node is not a
   * member.
   */
  isResponsible(key: Key): boolean;
  /**
   * This node, and those that will be responsible for the key when it departs, in that order: `count` of them, or as
   * many as it knows. After it has departed, the list still includes it; the others are those that are responsible now.
   */
  replicas(key: Key, count: number): readonly Place[];
  /** The verdict of a failure detector or an operator: the node does not come back. */
  declareGone(key: Key): void;
}

/**
 * "ahead": to a node that is nearer. "last": to the node that the sender believes to be responsible. "here": to a node
 * that has to deliver it, whatever it believes itself.
 * @group Supporting types
 */
export type Stage = "ahead" | "last" | "here";

/**
 * Methods for other nodes and for clients.
 * @group Supporting types
 */
export interface OverlayApi {
  /** Joins the overlay through a member whose node name is known. Tries again until this node has a place. */
  join(known: string): void;
  /** Leaves for good. Messages that still arrive are passed on, and questions to this node itself are refused. */
  depart(): void;
  /** Between nodes: a message on its way. */
  carry(user: string, key: Key, message: unknown, from: Place, hops: number, stage: Stage): void;
  /** Between nodes: like `carry`, for a message of `ask`, which has an answer. */
  inquire(user: string, key: Key, message: unknown, from: Place, hops: number, stage: Stage): unknown;
}

/**
 * Nodes that are members from their first start, in the order of the ring.
 * @group Supporting types
 */
export type Founders = readonly { readonly node: string; readonly key: Key }[];

/**
 * The members that an overlay has from the beginning. Call it once in a program, and give the result to all nodes that are named.
 * @example
 * const founders = foundersOf(["ann", "ben", "cem", "dora", "eve"]);
 * app({ version: 1 }).service("overlay", () => new Chord({ founders }));
 */
export function foundersOf(nodes: readonly string[]): Founders {
  return nodes.map((node) => ({ node, key: keyOf(node) })).sort((a, b) => (a.key < b.key ? -1 : 1));
}

/** The index of the first founder at `key` or after it; 0 if there is none. */
export function indexAt(founders: Founders, key: Key): number {
  let low = 0;
  let high = founders.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (founders[middle]!.key < key) low = middle + 1;
    else high = middle;
  }
  return low % founders.length;
}

export function placeOf<T>(node: string, service: string): Place<T> {
  return { key: keyOf(node), ref: ref<object>(`${node}/${service}`) as Ref<T> };
}
