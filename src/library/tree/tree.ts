/**
 * The interfaces between a tree of nodes, whichever it is, and the services above it; and one node's place in a tree:
 * the links to its parent and its children. How nodes find parents, and the messages between them, are in rand-tree.ts
 * and scribe.ts.
 *
 * The two ends of a link change in separate turns, so each link has a number, chosen by the child. Messages about a
 * link carry its number, and are ignored if another link has replaced it. Each number is offered to one parent, and
 * accepted or given back once.
 */

/**
 * What a tree offers to the services on the same node. Nodes are identified by their local names, the first half of an address.
 * @example
 * class Branch extends Service {
 *   readonly tree: Tree;
 *   constructor(tree: Tree) { super(); this.tree = tree; }
 *   isLeaf() { return this.tree.children.length === 0; }
 * }
 */
export interface Tree {
  /** Whether this node is the root. While nothing is changing, exactly one node of the tree is. */
  readonly isRoot: boolean;
  /** Null at the root, and while this node has no parent. */
  readonly parent: string | null;
  /** The nodes directly below this one. */
  readonly children: readonly string[];
  /** Several services may use one tree. Each is notified of every change. */
  register(user: TreeUser): void;
}

/**
 * A service above a tree. Its methods are called in the turn in which the tree changes. The parent is notified of a child before the child is notified
 * of its parent.
 * @example
 * class Branch extends Service implements TreeUser {
 *   readonly below = new Set<string>();
 *   childAdded(node: string) { this.below.add(node); }
 *   childRemoved(node: string) { this.below.delete(node); }
 * }
 */
export interface TreeUser {
  /**
   * This node has another parent, or none, or the same one again, which may have forgotten its reports. Or it has
   * become the root, or is not the root any more.
   */
  parentChanged?(): void;
  /** The node is directly below this one now. */
  childAdded?(node: string): void;
  /** The node is not below this one any more. */
  childRemoved?(node: string): void;
}

export interface Link {
  readonly node: string;
  readonly number: number;
}

export class TreePlace implements Tree {
  isRoot = false;
  /** The link to the parent. */
  link: Link | null = null;
  readonly #children = new Map<string, number>();
  readonly #users: TreeUser[] = [];

  get parent(): string | null {
    return this.link === null ? null : this.link.node;
  }

  /** As far as this node knows, it is the root or is connected to one. */
  get isAttached(): boolean {
    return this.isRoot || this.link !== null;
  }

  get children(): readonly string[] {
    return [...this.#children.keys()];
  }

  register(user: TreeUser) {
    this.#users.push(user);
  }

  // ---- at the child's end

  /** Returns false if this node has another parent or is the root. Then the link must be given back. */
  accept(node: string, number: number): boolean {
    if (this.isRoot || (this.link !== null && this.link.node !== node)) return false;
    this.#turnTo(false, { node, number });
    return true;
  }

  /** Returns the link that ends, so that the caller can notify the parent. */
  detach(): Link | null {
    const { link } = this;
    if (this.isAttached) this.#turnTo(false, null);
    return link;
  }

  /** Makes this node the root. Returns the link that ends, as `detach` does. */
  becomeRoot(): Link | null {
    const { link } = this;
    if (!this.isRoot) this.#turnTo(true, null);
    return link;
  }

  #turnTo(isRoot: boolean, link: Link | null) {
    this.isRoot = isRoot;
    this.link = link;
    for (const user of this.#users) user.parentChanged?.();
  }

  // ---- at the parent's end

  has(node: string): boolean {
    return this.#children.has(node);
  }

  /** Returns false if there is a link to that child that is as new or newer. */
  adopt(node: string, number: number): boolean {
    const known = this.#children.get(node);
    if (known !== undefined && known >= number) return false;
    this.#children.set(node, number);
    if (known === undefined) for (const user of this.#users) user.childAdded?.(node);
    return true;
  }

  /** The child has given the link back. */
  release(node: string, number: number) {
    if (this.#children.get(node) === number) this.drop(node);
  }

  /** Returns the number of the link that ends, so that the caller can notify the child. */
  drop(node: string): number | undefined {
    const number = this.#children.get(node);
    if (number === undefined) return undefined;
    this.#children.delete(node);
    for (const user of this.#users) user.childRemoved?.(node);
    return number;
  }
}
