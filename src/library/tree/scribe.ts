/**
 * Scribe (Castro, Druschel, Kermarrec, Rowstron, IEEE JSAC 2002): messages to groups, over any overlay. The node that
 * is responsible for the key of a group's name is the root of the group's tree. A node that joins sends a search there.
 * The first node on the way that is already in the tree takes it as a child, and the nodes between them become part of
 * the tree. A node whose parent is gone searches again.
 *
 * Beyond the paper, each message reaches each member once and in the order of its sender. This also holds while members
 * move in the tree (group.ts), and while the root changes, because the old root hands on the messages that it has had.
 * Each node knows the nodes above it. So a cycle, which can arise when the overlay changes, is found and cut.
 */
import { type DurationLike, type Messages, type Outcome, type Ref, type Timer, validateOptions } from "maceken";
import { keyOf, type Key } from "../overlay/key.ts";
import type { Overlay, OverlayUser } from "../overlay/overlay.ts";
import { Group, type GroupMember, type GroupMessage, type History } from "./group.ts";
import type { Link, Tree } from "./tree.ts";
import { WatchingNode, type WatchApi, type WatchOptions } from "./watching-node.ts";
import { nodeOf } from "../overlay/node-of.ts";

/**
 * The overlay of a `Scribe`, and how much it keeps.
 * @example
 * const founders = foundersOf(["ann", "ben", "cem", "dora", "eve"]);
 * app({ version: 1 })
 *   .service("overlay", () => new Chord({ founders }))
 *   .service("groups", ({ overlay }) => new Scribe({ overlay, kept: 1_000 }));
 */
export interface ScribeOptions<Time extends DurationLike = number> extends WatchOptions<Time> {
  /** Finds the root of each group. */
  readonly overlay: Overlay;
  /**
   * How many of a group's last messages a node keeps for nodes that come from elsewhere in the tree. They are sent
   * together, so they must fit into one message (16 MiB). Default 100.
   */
  readonly kept?: number | undefined;
}

/** A node that is to become part of the tree, and the number of its link to the node that takes it. */
interface Seeker {
  readonly ref: Ref<ScribeApi>;
  readonly link: number;
}

/**
 * A search on its way to the root. The last node that it has passed is taken first; that node takes the one before, and
 * so on.
 */
interface Search {
  readonly group: string;
  readonly seekers: Seeker[];
}

/** Messages on their way to the root, which spreads them. */
interface Batch {
  readonly group: string;
  readonly messages: readonly GroupMessage[];
}

/** What a new child gets from its parent. */
export interface Adoption extends History {
  readonly parent: Ref<ScribeApi>;
  readonly link: number;
  /** The nodes from the root down to the parent. */
  readonly above: readonly Ref<ScribeApi>[];
  /** The nodes that the child should take next. */
  readonly seekers: Seeker[];
}

/**
 * Messages between nodes. A link has a number: see tree.ts.
 * @group Supporting types
 */
export interface ScribeApi extends WatchApi {
  /** From the new parent: it has accepted the link. */
  adopted(group: string, adoption: Adoption): void;
  /** From the parent: the nodes above the receiver have changed. */
  moved(group: string, parent: Ref<ScribeApi>, above: readonly Ref<ScribeApi>[]): void;
  /** From a child: it has another parent, or leaves the group. */
  left(group: string, child: Ref<ScribeApi>, link: number): void;
  /** From the parent: this node is not its child any more. */
  dropped(group: string, parent: Ref<ScribeApi>, link: number): void;
  /** From the parent: new messages of the group. */
  spread(group: string, messages: readonly GroupMessage[]): void;
}

/** Messages that were sent from here to a group, and may not have reached a root yet. */
interface Outgoing {
  readonly messages: GroupMessage[];
  nextTry: Timer | null;
}

const fromPeers = { from: "peers" } as const;
/** How many messages of one sender to a group go to the root together, at most. */
const maxBatchSize = 100;

/**
 * Sends messages to groups of nodes: Scribe (Castro, Druschel, Kermarrec and Rowstron, 2002).
 *
 * There can be any number of groups, of any size. A node stores only those that it belongs to or forwards messages for.
 *
 * Guarantees:
 * - A member gets each message once, and those of one sender in the order in which they were sent, whatever crashes and
 *   restarts.
 * - From its first message on, a member misses none, also while members move in the tree, or another node becomes the
 *   root because nodes have joined the overlay.
 * - When nothing changes any more, all members are in one tree.
 *
 * Limits:
 * - Messages of different senders may arrive in a different order at each member.
 * - A new member gets messages from some moment shortly after joining; the first few may be older.
 * - If a node never comes back, messages that only it had are lost for the members below it. They get the later ones.
 * - A member without a parent misses the oldest messages if more than `kept` are sent to its group in that time.
 * - If one node is considered gone while another becomes the root, members below the first may miss some messages.
 * @example
 * const founders = foundersOf(["ann", "ben", "cem", "dora", "eve"]);
 * app({ version: 1 })
 *   .service("overlay", () => new Chord({ founders }))
 *   .service("groups", ({ overlay }) => new Scribe({ overlay }));
 */
export class Scribe extends WatchingNode<ScribeApi> implements OverlayUser, ScribeApi {
  /** The messages of this service. */
  static override readonly messages: Messages<Scribe, ScribeApi> = {
    ...WatchingNode.messages,
    adopted: fromPeers,
    moved: fromPeers,
    left: fromPeers,
    dropped: fromPeers,
    spread: fromPeers,
  };
  readonly #overlay: Overlay;
  readonly #kept: number;
  /** Whether this node was a member of the overlay when the overlay last reported a change. */
  #isIn: boolean;
  /** The groups in whose trees this node is, or searches for a place, or that a service watches. */
  readonly groups = new Map<string, Group>();
  readonly #outgoing = new Map<string, Outgoing>();
  /** The number of the last link that this node has offered, and that of its last message. */
  protected drawn = 0;
  #sent = 0;

  constructor(options: ScribeOptions<DurationLike>) {
    validateOptions("Scribe", options, {
      overlay: "an object",
      kept: "a number",
      failures: "an object",
      periodMs: "a duration",
      goneAfterMs: "a duration",
    });
    const { overlay, kept = 100, ...watch } = options;
    super(watch);
    this.#overlay = overlay;
    this.#kept = kept;
    this.#isIn = overlay.isMember;
    overlay.register(this.service, this);
  }

  // ---- downcalls

  /** Adds a member to the group. It soon begins to get the group's new messages, none of them twice. */
  join(name: string, member: GroupMember) {
    const group = this.#group(name);
    group.members.add(member);
    this.#restore(group);
  }

  /** The member gets no more messages of the group. */
  leave(name: string, member: GroupMember) {
    const group = this.groups.get(name);
    if (group?.members.delete(member) === true) this.#restore(group);
  }

  /** Sends a message to all members, wherever they are. The sender need not be one. */
  multicast(name: string, message: unknown) {
    const isBusy = this.#outgoing.has(name);
    const outgoing = this.#outgoing.getOrInsert(name, { messages: [], nextTry: null });
    outgoing.messages.push({ from: this.#overlay.own, number: ++this.#sent, message });
    if (!isBusy) this.#send(name);
  }

  /**
   * This node's place in the group's tree, for services that use trees. The tree may also include nodes that are not
   * members of the group.
   */
  tree(name: string): Tree {
    const group = this.#group(name);
    group.isWatched = true;
    return group.place;
  }

  #group(name: string): Group {
    return this.groups.getOrInsertComputed(name, () => new Group(name));
  }

  // ---- searching for a parent

  /** Searches for a place in the tree if this node needs one, and leaves the tree if not. */
  #restore(group: Group) {
    if (group.isNeeded) {
      if (!group.place.isAttached && group.nextTry === null) this.#search(group);
    } else if (group.place.isRoot) {
      this.#reviewLater(group);
    } else {
      this.#leave(group, group.place.detach());
      this.#endSearch(group);
      group.forget();
      if (!group.isWatched) this.groups.delete(group.name);
    }
  }

  #search(group: Group) {
    this.#endSearch(group);
    if (group.place.isAttached || !group.isNeeded) return;
    const search: Search = { group: group.name, seekers: [{ ref: this.own, link: ++this.drawn }] };
    this.#overlay.route(this.service, group.key, search);
    if (Number.isFinite(this.periodMs)) group.nextTry = this.turn.schedule(this.#search, this.periodMs, group);
  }

  #endSearch(group: Group) {
    group.nextTry?.cancel();
    group.nextTry = null;
  }

  #leave({ name }: Group, link: Link | null) {
    if (link !== null) this.at(link.node).left(name, this.own, link.number);
  }

  /**
   * Handles a search that passes this node. If this node is in the tree, the search ends here; otherwise this node
   * becomes part of the tree, too.
   */
  forward(_key: Key, message: unknown): boolean {
    if (!("seekers" in (message as Search | Batch))) return true;
    const { group: name, seekers } = message as Search;
    const group = this.groups.get(name);
    this.#cutCircle(seekers);
    if (group?.place.isAttached !== true) {
      if (this.#overlay.isMember) seekers.push({ ref: this.own, link: ++this.drawn });
      return true;
    }
    const seeker = seekers.at(-1);
    if (seeker !== undefined && isAbove(group, seeker.ref)) return true;
    this.#take(group, seekers);
    return false;
  }

  /** If the search has been here before, forgets the nodes that it has passed since: they only led back here. */
  #cutCircle(seekers: Seeker[]) {
    const known = seekers.findIndex(({ ref }) => ref === this.own);
    if (known >= 0) seekers.length = known;
  }

  /** Adopts the last of the seekers as a child, and passes the others on to it. */
  #take(group: Group, seekers: Seeker[]) {
    const seeker = seekers.pop();
    if (seeker === undefined) return;
    const node = nodeOf(seeker.ref);
    // A node that is not taken tries again.
    if (this.isGone(node) || isAbove(group, seeker.ref) || !group.place.adopt(node, seeker.link)) return;
    const { seen, recent } = group;
    seeker.ref.adopted(group.name, {
      parent: this.own,
      link: seeker.link,
      above: [...group.above, this.own],
      seekers,
      seen,
      recent,
    });
  }

  // ---- the root

  /** Called when the overlay believes that this node is responsible for the group's key. */
  deliver(_key: Key, message: unknown) {
    const group = this.#group((message as Search | Batch).group);
    if (!group.place.isRoot) {
      group.hasBegun = true;
      group.idleReviews = 0;
      this.#endSearch(group);
      this.#leave(group, group.place.becomeRoot());
      this.#moveTo(group, []);
    }
    if ("seekers" in (message as Search | Batch)) {
      const { seekers } = message as Search;
      this.#cutCircle(seekers);
      this.#take(group, seekers);
    } else {
      this.#spread(group, (message as Batch).messages);
    }
    this.#reviewLater(group);
  }

  neighboursChanged() {
    const hasLeft = this.#isIn && !this.#overlay.isMember;
    this.#isIn = this.#overlay.isMember;
    for (const group of [...this.groups.values()]) {
      if (hasLeft) this.#quit(group);
      else if (group.place.isRoot && !this.#overlay.isResponsible(group.key)) this.#stepDown(group);
    }
  }

  /** Called when this node has left the overlay for good. */
  #quit(group: Group) {
    for (const child of group.place.children) this.#drop(group, child);
    group.members.clear();
    if (group.place.isRoot) this.#stepDown(group);
    else this.#restore(group);
  }

  /** Called when another node is the root now, or will be. That node may be missing messages that this one has had. */
  #stepDown(group: Group) {
    group.place.detach();
    if (group.recent.length > 0)
      this.#overlay.route(this.service, group.key, { group: group.name, messages: group.recent } satisfies Batch);
    this.#restore(group);
  }

  /** A root that is not needed keeps its messages for a while: members may be searching for it. */
  #reviewLater(group: Group) {
    const staysSo = this.#overlay.isResponsible(group.key) && (group.isNeeded || this.goneAfterPeriods === Infinity);
    if (group.nextReview === null && !staysSo && Number.isFinite(this.periodMs))
      group.nextReview = this.turn.schedule(this.#review, this.periodMs, group);
  }

  #review(group: Group) {
    group.nextReview = null;
    group.idleReviews = group.isNeeded ? 0 : group.idleReviews + 1;
    if (!group.place.isRoot) return;
    if (!this.#overlay.isResponsible(group.key)) return this.#stepDown(group);
    if (group.idleReviews <= this.goneAfterPeriods) return this.#reviewLater(group);
    group.place.detach();
    this.#restore(group);
  }

  // ---- messages to groups

  /**
   * Sends one batch at a time, so that batches cannot overtake each other. An answer means that a root has the
   * messages.
   */
  #send(name: string) {
    const outgoing = this.#outgoing.get(name);
    if (outgoing === undefined) return;
    outgoing.nextTry?.cancel();
    const messages = outgoing.messages.slice(0, maxBatchSize);
    this.turn.when(
      this.#overlay.ask(this.service, keyOf(name), { group: name, messages } satisfies Batch),
      this.#onSent,
      name,
      messages.at(-1)!.number,
    );
    outgoing.nextTry = Number.isFinite(this.periodMs) ? this.turn.schedule(this.#send, this.periodMs, name) : null;
  }

  #onSent(outcome: Outcome<unknown>, name: string, last: number) {
    const outgoing = this.#outgoing.get(name);
    if (outgoing === undefined || !outcome.ok || outgoing.messages[0]!.number > last) return;
    outgoing.messages.splice(0, outgoing.messages.findLastIndex(({ number }) => number <= last) + 1);
    if (outgoing.messages.length > 0) return this.#send(name);
    outgoing.nextTry?.cancel();
    this.#outgoing.delete(name);
  }

  /** From the parent: new messages of the group. */
  spread(name: string, messages: readonly GroupMessage[]) {
    const group = this.groups.get(name);
    if (group?.hasBegun === true) this.#spread(group, messages);
  }

  #spread(group: Group, messages: readonly GroupMessage[]) {
    this.#passOn(group, group.take(messages, this.#kept));
  }

  #passOn(group: Group, messages: readonly GroupMessage[]) {
    if (messages.length === 0) return;
    for (const child of group.place.children) this.at(child).spread(group.name, messages);
    for (const { message, from } of messages)
      for (const member of group.members) member.onMulticast(group.name, message, from);
  }

  // ---- the two ends of a link

  /** From the new parent: it has accepted the link. */
  adopted(name: string, { parent, link, above, seekers, ...history }: Adoption) {
    const group = this.#group(name);
    const node = nodeOf(parent);
    if (!this.#overlay.isMember || this.isGone(node) || above.includes(this.own) || !group.place.accept(node, link)) {
      parent.left(name, this.own, link);
    } else {
      this.#endSearch(group);
      this.#moveTo(group, above);
      this.#passOn(group, group.goOnFrom(history, this.#kept));
    }
    if (group.place.isAttached) this.#take(group, seekers);
    this.#restore(group);
  }

  moved(name: string, parent: Ref<ScribeApi>, above: readonly Ref<ScribeApi>[]) {
    const group = this.groups.get(name);
    if (group === undefined || group.place.parent !== nodeOf(parent)) return;
    if (above.includes(this.own)) this.#losesParent(group);
    else this.#moveTo(group, above);
  }

  #moveTo(group: Group, above: readonly Ref<ScribeApi>[]) {
    if (above.length === group.above.length && above.every((ref, at) => ref === group.above[at])) return;
    group.above = above;
    for (const child of group.place.children) this.at(child).moved(group.name, this.own, [...above, this.own]);
  }

  #losesParent(group: Group) {
    this.#leave(group, group.place.detach());
    this.#restore(group);
  }

  /** From a child: it has another parent, or leaves the group. */
  left(name: string, child: Ref<ScribeApi>, link: number) {
    const group = this.groups.get(name);
    if (group === undefined) return;
    group.place.release(nodeOf(child), link);
    this.#restore(group);
  }

  /** From the parent: this node is not its child any more. */
  dropped(name: string, parent: Ref<ScribeApi>, link: number) {
    const group = this.groups.get(name);
    if (group?.place.link?.node === nodeOf(parent) && group.place.link.number === link) this.#losesParent(group);
  }

  // ---- nodes that are gone

  protected *neighbours(): Iterable<string> {
    for (const { place } of this.groups.values()) {
      if (place.parent !== null) yield place.parent;
      yield* place.children;
    }
  }

  onGone(node: string) {
    for (const group of [...this.groups.values()]) {
      this.#drop(group, node);
      if (group.place.parent === node) this.#losesParent(group);
      else this.#restore(group);
    }
  }

  onBack(_node: string) {}

  #drop(group: Group, child: string) {
    const link = group.place.drop(child);
    if (link !== undefined) this.at(child).dropped(group.name, this.own, link);
  }
}

function isAbove(group: Group, ref: Ref<ScribeApi>): boolean {
  return group.above.includes(ref);
}
