/**
 * RandTree, the random tree that came with Mace (Killian et al., PLDI 2007). A node that joins begins at the root, and
 * is passed down at random to a node with room for another child. A node whose parent is gone joins again, together
 * with all nodes below it.
 *
 * The tree never has a cycle, whatever messages are on their way. A node without a parent finds one only on a path down
 * from a root. Each node on that path was the child of the one before when the request was passed on, and all of this
 * happened after this node lost its parent. A node that has come below this one in the meantime was placed in the same
 * way, later. So a cycle would need a last node that was placed in another way, and there is no other way.
 *
 * Each link between a child and its parent has a number that the child chooses, so that late messages about an older
 * link are ignored (tree.ts).
 */
import { type DurationLike, type Messages, type Ref, type Timer, validateOptions } from "maceken";
import { TreePlace, type Tree, type TreeUser } from "./tree.ts";
import { WatchingNode, type WatchApi, type WatchOptions } from "./watching-node.ts";
import { nodeOf } from "../overlay/node-of.ts";

/**
 * The roots of a `RandTree`, and how wide it is.
 * @example
 * app({ version: 1 }).service(
 *   "tree",
 *   () => new RandTree({ roots: ["ann", "ben"], maxChildren: 8 }),
 * );
 */
export interface RandTreeOptions<Time extends DurationLike = number> extends WatchOptions<Time> {
  /** The root, followed by the nodes that replace it when it is gone, in this order. The same on all nodes. */
  readonly roots: readonly string[];
  /** The largest number of children of a node. Default 8. */
  readonly maxChildren?: number | undefined;
}

/**
 * Messages between nodes. A link has a number: see tree.ts.
 * @group Supporting types
 */
export interface RandTreeApi extends WatchApi {
  /** To a root: `child` needs a parent. */
  join(child: Ref<RandTreeApi>, link: number): void;
  /** From parent to child: find a parent for `child`. */
  passDown(from: Ref<RandTreeApi>, child: Ref<RandTreeApi>, link: number): void;
  /** Returns a `passDown` to a node that is not the parent any more. That node was notified of this before. */
  handBack(child: Ref<RandTreeApi>, link: number): void;
  /** From the new parent: it has accepted the link. */
  adopted(parent: Ref<RandTreeApi>, link: number): void;
  /** From the child: it gives the link back. */
  left(child: Ref<RandTreeApi>, link: number): void;
  /** From the parent: this node is not its child any more. */
  dropped(parent: Ref<RandTreeApi>, link: number): void;
  /** `node` leaves for good. */
  departed(node: Ref<RandTreeApi>): void;
  /**
   * For an operator: this node leaves for good. Keep it running until the messages on their way have been passed on.
   */
  depart(): void;
}

const fromPeers = { from: "peers" } as const;

/**
 * Connects nodes as a tree whose shape is random, and repairs it when a node is gone: the RandTree that came with Mace.
 *
 * A new node asks the root, which passes it down at random to a node with room for another child.
 * - No node is ever its own ancestor, and none has more children than `maxChildren`.
 * - When nothing changes any more, all remaining nodes are in one tree.
 * - A node whose parent is gone finds another one and brings everything below it.
 * - If the root is gone, the next node in `roots` takes its place. A node that was wrongly considered gone takes its
 *   own place again when it is back.
 * - While nodes disagree about who is gone, there may be two roots, each with some of the nodes. If all `roots` are
 *   gone, no node can join, and separate trees stay separate.
 * @example
 * app({ version: 1 })
 *   .service("tree", () => new RandTree({ roots: ["ann", "ben"] }))
 *   .service(
 *     "sums",
 *     ({ tree }) => new Summaries({ tree, value: summaryOf(20) }),
 *   );
 */
export class RandTree extends WatchingNode<RandTreeApi> implements Tree, RandTreeApi {
  /** The messages of this service. */
  static override readonly messages: Messages<RandTree, RandTreeApi> = {
    ...WatchingNode.messages,
    // A node may believe too early that this one is the root. Its request waits until that is true.
    join: { ...fromPeers, guard: ({ isRoot, hasDeparted }) => isRoot || hasDeparted, otherwise: "defer" },
    passDown: fromPeers,
    handBack: fromPeers,
    adopted: fromPeers,
    left: fromPeers,
    dropped: fromPeers,
    departed: fromPeers,
    depart: true,
  };
  readonly #place = new TreePlace();
  readonly #roots: readonly string[];
  readonly #maxChildren: number;
  readonly #departed = new Set<string>();
  /** A copy for the guard of `join`: a guard is checked again when this service has changed, not when its place has. */
  isRoot = false;
  /** This node has left for good. */
  hasDeparted = false;
  /** The number of the last link that this node has offered. */
  protected drawn = 0;
  /** Links up to this number were offered before this node lost its parent. They are not accepted any more. */
  #outdated = 0;
  /** While there is no parent: the root that was asked for one, and the next try. */
  #asked: string | null = null;
  #nextTry: Timer | null = null;

  constructor(options: RandTreeOptions<DurationLike>) {
    validateOptions("RandTree", options, {
      roots: "a list of strings",
      maxChildren: "a number",
      failures: "an object",
      periodMs: "a duration",
      goneAfterMs: "a duration",
    });
    const { roots, maxChildren = 8, ...watch } = options;
    super(watch);
    this.#roots = [...roots];
    this.#maxChildren = maxChildren;
  }

  /** Called when the node is created. */
  override born() {
    super.born();
    this.#settle();
  }

  get parent(): string | null {
    return this.#place.parent;
  }

  /** The nodes directly below this one. */
  get children(): readonly string[] {
    return this.#place.children;
  }

  register(user: TreeUser) {
    this.#place.register(user);
  }

  // ---- finding out which node is the root, and whether this one needs a parent

  /** The first of the roots that is not gone, as far as this node knows. */
  get #root(): string {
    return this.#roots.find((node) => (node === this.node ? !this.hasDeparted : !this.isGone(node))) ?? this.#roots[0]!;
  }

  protected override isGone(node: string): boolean {
    return this.#departed.has(node) || super.isGone(node);
  }

  /**
   * Becomes the root or stops being it, as the list of roots now says, and searches for a parent if this node needs
   * one.
   */
  #settle() {
    const root = this.#root;
    this.isRoot = !this.hasDeparted && root === this.node;
    if (this.isRoot) {
      this.#endSearch();
      this.#leave(this.#place.becomeRoot());
    } else {
      if (this.#place.isRoot) this.#detach();
      if (this.#place.link === null && this.#asked !== root && !this.hasDeparted) this.#search();
    }
  }

  #search() {
    this.#endSearch();
    this.#asked = this.#root;
    this.at(this.#asked).join(this.own, ++this.drawn);
    if (Number.isFinite(this.periodMs)) this.#nextTry = this.turn.schedule(this.#search, this.periodMs);
  }

  #endSearch() {
    this.#nextTry?.cancel();
    this.#nextTry = null;
    this.#asked = null;
  }

  #detach() {
    this.#outdated = this.drawn;
    this.#leave(this.#place.detach());
  }

  #leave(link: { readonly node: string; readonly number: number } | null) {
    if (link !== null) this.at(link.node).left(this.own, link.number);
  }

  // ---- finding a place for a child

  join(child: Ref<RandTreeApi>, link: number) {
    if (this.hasDeparted) this.at(this.#root).join(child, link);
    else this.#findPlace(child, link);
  }

  passDown(from: Ref<RandTreeApi>, child: Ref<RandTreeApi>, link: number) {
    if (this.parent === nodeOf(from)) this.#findPlace(child, link);
    else from.handBack(child, link);
  }

  handBack(child: Ref<RandTreeApi>, link: number) {
    this.join(child, link);
  }

  #findPlace(child: Ref<RandTreeApi>, link: number) {
    const node = nodeOf(child);
    // The child has found a parent already, or is believed to be gone. If it still needs one, it tries again.
    if (node === this.node || this.isGone(node)) return;
    const { children } = this;
    if (this.#place.has(node) || children.length < this.#maxChildren) {
      if (this.#place.adopt(node, link)) child.adopted(this.own, link);
    } else {
      this.at(children[Math.floor(this.turn.random() * children.length)]!).passDown(this.own, child, link);
    }
  }

  // ---- the two ends of a link

  /** From the new parent: it has accepted the link. */
  adopted(parent: Ref<RandTreeApi>, link: number) {
    const node = nodeOf(parent);
    if (this.hasDeparted || link <= this.#outdated || this.isGone(node) || !this.#place.accept(node, link))
      parent.left(this.own, link);
    else this.#endSearch();
  }

  left(child: Ref<RandTreeApi>, link: number) {
    this.#place.release(nodeOf(child), link);
  }

  dropped(parent: Ref<RandTreeApi>, link: number) {
    const { link: present } = this.#place;
    if (present?.node !== nodeOf(parent) || present.number !== link) return;
    this.#detach();
    this.#settle();
  }

  // ---- nodes that are gone

  protected *neighbours(): Iterable<string> {
    if (this.parent !== null) yield this.parent;
    yield* this.children;
    if (this.#asked !== null) yield this.#asked;
    yield* this.#roots.slice(0, Math.max(0, this.#roots.indexOf(this.node)));
  }

  onGone(node: string) {
    const link = this.#place.drop(node);
    if (link !== undefined) this.at(node).dropped(this.own, link);
    if (this.parent === node) this.#detach();
    this.#settle();
  }

  onBack(_node: string) {
    this.#settle();
  }

  departed(node: Ref<RandTreeApi>) {
    this.#departed.add(nodeOf(node));
    this.onGone(nodeOf(node));
  }

  depart() {
    if (this.hasDeparted) return;
    this.hasDeparted = true;
    const recipients = new Set([...this.neighbours(), ...this.#roots]);
    recipients.delete(this.node);
    for (const node of recipients) this.at(node).departed(this.own);
    for (const child of this.children) this.#place.drop(child);
    this.#endSearch();
    this.#detach();
    this.#settle();
  }
}
