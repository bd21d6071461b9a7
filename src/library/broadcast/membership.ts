/**
 * The interfaces between a membership service, whichever it is, and the services above it. A membership gives each node
 * a few other members as neighbours, so that all members together form one connected network. Other nodes are
 * identified by their local name, the first half of an address.
 */

/**
 * What a membership offers to the services on the same node.
 * @example
 * class Rumours extends Service {
 *   readonly membership: Membership;
 *   constructor(membership: Membership) {
 *     super();
 *     this.membership = membership;
 *   }
 *   tell(news: string) {
 *     for (const node of this.membership.neighbours)
 *       ref<Rumours>(`${node}/rumours`).hear(news);
 *   }
 *   hear(news: string) {
 *     this.turn.log.info(news);
 *   }
 * }
 */
export interface Membership {
  /**
   * The active view. Each neighbour has this node among its own neighbours, once no message is under way between the
   * two.
   */
  readonly neighbours: ReadonlySet<string>;
  /**
   * Several services may use one membership. Each is notified of every change, and at once of the neighbours that exist
   * already.
   */
  register(user: MembershipUser): void;
}

/**
 * A service above a membership. Its methods are called in the turn in which the neighbours change. On the other node, the same service is notified before it
 * gets any message that is sent to it from then on.
 * @example
 * class Links extends Service implements MembershipUser {
 *   readonly neighbours = new Set<string>();
 *   onJoined(node: string) { this.neighbours.add(node); }
 *   onLeft(node: string) { this.neighbours.delete(node); }
 * }
 */
export interface MembershipUser {
  /** The node is a neighbour now. */
  onJoined(neighbour: string): void;
  /** The node has chosen other neighbours, is away, or has departed. */
  onLeft(neighbour: string): void;
}
