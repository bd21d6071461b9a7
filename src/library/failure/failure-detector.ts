/**
 * The interfaces between a failure detector, whichever it is, and the services above it.
 *
 * A durable node that crashes and restarts is only slow; a detector finds nodes that do not come back. No timeout can
 * distinguish the two for certain, so a verdict may be taken back. Within a node, other nodes are identified by their
 * local name, the first half of an address; messages between nodes carry refs.
 */

/**
 * What a failure detector offers to the services on the same node.
 * @example
 * class Copies extends Service {
 *   readonly detector: FailureDetector;
 *   constructor(detector: FailureDetector) {
 *     super();
 *     this.detector = detector;
 *   }
 *   isSafeOn(node: string) {
 *     return !this.detector.isGone(node);
 *   }
 * }
 */
export interface FailureDetector {
  /** Several services may use one detector. Each is notified of every verdict. */
  register(user: FailureUser): void;
  /** Whether the node is believed to be gone for good. */
  isGone(node: string): boolean;
}

/**
 * A service above a failure detector. Its methods are called in the turn in which the verdict is reached.
 * @example
 * class Standby extends Service implements FailureUser {
 *   isFirst = false;
 *   onGone(node: string) { if (node === "first") this.isFirst = true; }
 * }
 */
export interface FailureUser {
  /** The node is believed to be gone for good. */
  onGone(node: string): void;
  /** The verdict was wrong: the node was only away, and still has its state. */
  onBack?(node: string): void;
}
