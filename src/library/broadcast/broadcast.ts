/** The interfaces between a broadcast service, whichever it is, and the services above it. */

/**
 * What a broadcast service offers to the services on the same node.
 * @example
 * class Prices extends Service {
 *   readonly everybody: Broadcast;
 *   constructor(everybody: Broadcast) {
 *     super();
 *     this.everybody = everybody;
 *   }
 *   change(item: string, cents: number) {
 *     this.everybody.broadcast("prices", { item, cents });
 *   }
 * }
 */
export interface Broadcast {
  /** Call it once for each name: messages broadcast under a name are delivered to the service registered for it. */
  register(name: string, user: BroadcastUser): void;
  /** Every member, this one included, gets the message exactly once, in the order in which this node broadcasts. */
  broadcast(name: string, message: unknown): void;
}

/**
 * A service above a broadcast service. Its methods are called in the turn in which a message arrives. They must not throw: that undoes the turn, and blocks all later
 * messages of the same origin.
 * @example
 * class Prices extends Service implements BroadcastUser {
 *   readonly news: unknown[] = [];
 *   constructor(everybody: Broadcast) {
 *     super();
 *     everybody.register("prices", this);
 *   }
 *   deliver(message: unknown) {
 *     this.news.push(message);
 *   }
 * }
 */
export interface BroadcastUser {
  /**
   * `origin` is the local name of the node that broadcast the message. On that node itself, `broadcast` calls this
   * directly.
   */
  deliver(message: unknown, origin: string): void;
  /**
   * This node was away for so long that the next `count` messages of this origin, for whatever service, are not kept
   * any more.
   */
  onMissed?(origin: string, count: number): void;
}
