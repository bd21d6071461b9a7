/**
 * Plumtree (Leitão, Pereira, Rodrigues, "Epidemic Broadcast Trees", SRDS 2007) over reliable links. Messages travel
 * along a tree of eager links. Over the other, lazy links, members only announce how far they are. A member that has
 * been missing a message for a while fetches it over a lazy link, which then becomes part of the tree.
 *
 * The messages of an origin are numbered and taken in order, so one number for each origin says which were delivered.
 * Links lose nothing: since two nodes became neighbours, each has sent, announced or answered everything that the other
 * may be missing.
 */
import { milliseconds, type DurationLike, ref, Service, type Messages, type Ref, validateOptions } from "maceken";
import type { Broadcast, BroadcastUser } from "./broadcast.ts";
import { keyOf } from "../overlay/key.ts";
import type { Membership, MembershipUser } from "./membership.ts";
import { nodeOf } from "../overlay/node-of.ts";

/**
 * Over which members a `Plumtree` sends, and how much it keeps.
 * @example
 * app({ version: 1 })
 *   .service("members", () => new HyParView())
 *   .service(
 *     "tree",
 *     ({ members }) => new Plumtree({ membership: members, keep: 10_000 }),
 *   );
 */
export interface PlumtreeOptions<Time extends DurationLike = number> {
  /** Gives this node its neighbours. */
  readonly membership: Membership;
  /** How many of the newest messages are kept for members that were away or that join. Default 1,000. */
  readonly keep?: number | undefined;
  /**
   * How long news is collected before it is announced over lazy links. Infinity: never, so a node that is cut off from
   * the tree stays so until it gets another neighbour. Default 5 s.
   */
  readonly announceMs?: Time | undefined;
  /**
   * How long a node waits for messages that others have announced before it asks for them. Some members wait up to
   * twice as long. Default 1 s.
   */
  readonly graftAfterMs?: Time | undefined;
}

/** A message on its way. */
export interface Post {
  readonly origin: Ref<PlumtreeApi>;
  /**
   * When the origin was born. A node that restarts with other data under an old name numbers its messages from 1 again.
   */
  readonly life: number;
  readonly number: number;
  readonly user: string;
  readonly message: unknown;
}

/** How far a member is with the messages of an origin: it has all of them up to this number. */
export type Mark = readonly [origin: Ref<PlumtreeApi>, life: number, upTo: number];

/**
 * Messages between nodes.
 * @group Supporting types
 */
export interface PlumtreeApi {
  /** A message, from a neighbour. */
  gossip(post: Post): void;
  /** The receiver of a message had it already, so this link is not part of the tree. */
  prune(): void;
  /** How far the sender is with the messages of each origin. */
  announce(marks: readonly Mark[]): void;
  /** Asks for the messages after these marks, and makes the link part of the tree. */
  graft(marks: readonly Mark[]): void;
  /** The sender does not keep the messages up to these marks any more. The receiver goes on after them. */
  lost(marks: readonly Mark[]): void;
}

/** Which messages of an origin were delivered. */
interface Progress {
  life: number;
  upTo: number;
}

/**
 * Sends messages to all members, along a tree that repairs itself: Plumtree (Leitão, Pereira and Rodrigues, 2007).
 *
 * Guarantees:
 * - Every member delivers every message once, as long as the members that are present are connected to each other. To
 *   know what it has delivered, a member stores one number for each node that has ever sent something, besides the
 *   newest `keep` messages.
 * - In normal operation each message is sent to each member once: N - 1 times for N members.
 * - A member that was away gets what it missed when it is back: from its neighbours, whose messages wait for it, or
 *   from new neighbours if the old ones have replaced it.
 * - Members that get their messages through one that is away do not have to wait for it. After `announceMs` and
 *   `graftAfterMs` they get them from somebody else.
 *
 * Limits:
 * - If a node disappears without `depart`, the messages that nobody has received yet disappear with it.
 * - When several members are cut off at the same time, some messages are sent twice until the connections form a tree
 *   again. They are still delivered once.
 * @example
 * const founders = meshOf(["ann", "ben", "cem", "dora", "eve"]);
 * app({ version: 1 })
 *   .service("members", () => new HyParView({ founders }))
 *   .service("tree", ({ members }) => new Plumtree({ membership: members }));
 */
export class Plumtree extends Service implements Broadcast, MembershipUser, PlumtreeApi {
  /** The messages of this service. */
  static readonly messages: Messages<Plumtree, PlumtreeApi> = {
    gossip: { from: "peers" },
    prune: { from: "peers" },
    announce: { from: "peers" },
    graft: { from: "peers" },
    lost: { from: "peers" },
  };
  /** Neighbours whose links are part of the tree (`eager`), and the others (`lazy`). */
  readonly eager = new Set<Ref<PlumtreeApi>>();
  /** Neighbours to which messages are only announced. */
  readonly lazy = new Set<Ref<PlumtreeApi>>();
  /** The progress of each origin. This is all that is remembered of messages that are not kept any more. */
  readonly progress = new Map<Ref<PlumtreeApi>, Progress>();
  /**
   * The newest messages, in the order in which they arrived here. The counter is in this object, not in the service: so
   * a message does not change the service itself, which would put it into every record.
   */
  readonly #kept = { came: 0, posts: new Map<number, Post>() };
  /** Origins with new messages that have not been announced over lazy links yet. */
  readonly #news = new Set<Ref<PlumtreeApi>>();
  /** Messages that neighbours have announced, and that this node did not have at that time. */
  readonly #claims = new Map<Ref<PlumtreeApi>, readonly Mark[]>();
  #isWaiting = false;
  readonly #own: Ref<PlumtreeApi>;
  /** The name of this service, here and on every other member. */
  readonly #name: string;
  readonly #users = new Map<string, BroadcastUser>();
  readonly #options: { readonly keep: number; readonly announceMs: number; readonly graftAfterMs: number };

  constructor(options: PlumtreeOptions<DurationLike>) {
    validateOptions("Plumtree", options, {
      membership: "an object",
      keep: "a number",
      announceMs: "a duration",
      graftAfterMs: "a duration",
    });
    const { membership, keep = 1_000, announceMs = 5_000, graftAfterMs = 1_000 } = options;
    super();
    this.#own = ref<Plumtree>(this);
    this.#name = this.#own.address.split("/")[1]!;
    // Members wait for different times. If several are cut off together, one asks first, and the others get the
    // messages from it.
    const timeoutFactor = 1 + Number(`0x${keyOf(this.#own.address).slice(0, 4)}`) / 0x10000;
    this.#options = {
      keep,
      announceMs: milliseconds(announceMs),
      graftAfterMs: milliseconds(graftAfterMs) * timeoutFactor,
    };
    this.progress.set(this.#own, { life: this.turn.now(), upTo: 0 });
    membership.register(this);
  }

  register(name: string, user: BroadcastUser) {
    this.#users.set(name, user);
  }

  // ---- neighbours

  /** Called by the membership. */
  onJoined(neighbour: string) {
    const link = this.#at(neighbour);
    this.lazy.add(link);
    const marks = this.#marksOf(this.progress.keys());
    if (marks.length > 0) link.announce(marks);
    this.#attach();
  }

  onLeft(neighbour: string) {
    const link = this.#at(neighbour);
    this.eager.delete(link);
    this.lazy.delete(link);
    this.#claims.delete(link);
    this.#attach();
  }

  /** Attaches a node that has no link in the tree as a leaf, which cannot create a cycle. */
  #attach() {
    const [first] = this.lazy;
    if (this.eager.size > 0 || first === undefined) return;
    first.graft([]);
    this.#makeEager(first);
  }

  // ---- along the tree

  broadcast(name: string, message: unknown) {
    const { life, upTo } = this.progress.get(this.#own)!;
    this.#accept({ origin: this.#own, life, number: upTo + 1, user: name, message }, undefined);
  }

  /** A message, from a neighbour. */
  gossip(post: Post) {
    const { origin, life, number } = post;
    const from = this.#sender;
    const missing = this.#missing([origin, life, number]);
    if (missing === 0) {
      from.prune();
      this.#makeLazy(from);
    } else if (missing === 1) this.#accept(post, from);
    // The messages in between are on their way from elsewhere. If they do not come, this node asks for them and for
    // this one again.
    else this.#claim(from, [[origin, life, number]]);
  }

  #accept(post: Post, from: Ref<PlumtreeApi> | undefined) {
    const { origin, life, number, user, message } = post;
    this.#advance(origin, life, number);
    const { posts } = this.#kept;
    posts.set(++this.#kept.came, post);
    posts.delete(this.#kept.came - this.#options.keep);
    for (const link of this.eager) if (link !== from) link.gossip(post);
    if (this.lazy.size > 0) {
      if (this.#news.size === 0 && this.#options.announceMs !== Infinity)
        this.turn.schedule(this.#onNews, this.#options.announceMs);
      this.#news.add(origin);
    }
    this.#users.get(user)?.deliver(message, nodeOf(origin));
  }

  prune() {
    this.#makeLazy(this.#sender);
  }

  #makeLazy(link: Ref<PlumtreeApi>) {
    if (!this.eager.delete(link)) return;
    this.lazy.add(link);
    this.#attach();
  }

  // ---- over lazy links

  #onNews() {
    const marks = this.#marksOf(this.#news);
    for (const link of this.lazy) link.announce(marks);
    this.#news.clear();
  }

  /** How far the sender is with the messages of each origin. */
  announce(marks: readonly Mark[]) {
    const missing = marks.filter((mark) => this.#missing(mark) > 0);
    if (missing.length > 0) this.#claim(this.#sender, missing);
  }

  /**
   * Remembers that a neighbour has messages which are missing here, and starts the timer after which they are asked
   * for.
   */
  #claim(from: Ref<PlumtreeApi>, marks: readonly Mark[]) {
    this.#claims.set(from, [
      ...(this.#claims.get(from) ?? []).filter(([origin]) => !marks.some(([other]) => other === origin)),
      ...marks,
    ]);
    this.#wait();
  }

  #wait() {
    if (this.#isWaiting) return;
    this.#isWaiting = true;
    this.turn.schedule(this.#onWaited, this.#options.graftAfterMs);
  }

  /** Asks one neighbour at a time for everything that it has announced. */
  #onWaited() {
    this.#isWaiting = false;
    for (const [link, marks] of this.#claims) {
      this.#claims.delete(link);
      const missing = marks.filter((mark) => this.#missing(mark) > 0);
      if (missing.length === 0) continue;
      link.graft(missing.map(([origin, life]) => [origin, life, this.#upTo(origin, life)]));
      this.#makeEager(link);
      break;
    }
    if (this.#claims.size > 0) this.#wait();
  }

  graft(marks: readonly Mark[]) {
    const link = this.#sender;
    const lost: Mark[] = [];
    const wanted = new Map(marks.map(([origin, , upTo]) => [origin, upTo]));
    const posts = [...this.#kept.posts.values()].filter(
      ({ origin, number }) => number > (wanted.get(origin) ?? Infinity),
    );
    for (const [origin, upTo] of wanted) {
      const { life, upTo: last } = this.progress.get(origin)!;
      const before = (posts.find((post) => post.origin === origin)?.number ?? last + 1) - 1;
      if (before > upTo) lost.push([origin, life, before]);
    }
    if (lost.length > 0) link.lost(lost);
    for (const post of posts) link.gossip(post);
    this.#makeEager(link);
  }

  /** Makes the link eager. An eager link gets no further announcements, so it gets the pending one now. */
  #makeEager(link: Ref<PlumtreeApi>) {
    if (!this.lazy.delete(link)) return;
    this.eager.add(link);
    if (this.#news.size > 0) link.announce(this.#marksOf(this.#news));
  }

  lost(marks: readonly Mark[]) {
    for (const [origin, life, upTo] of marks) {
      const count = this.#missing([origin, life, upTo]);
      if (count === 0) continue;
      this.#advance(origin, life, upTo);
      for (const user of this.#users.values()) user.onMissed?.(nodeOf(origin), count);
    }
  }

  // ---- how far this node is

  #upTo(origin: Ref<PlumtreeApi>, life: number): number {
    const known = this.progress.get(origin);
    return known === undefined || known.life < life ? 0 : known.life === life ? known.upTo : Infinity;
  }

  /** How many messages are missing between the last one delivered and this mark. */
  #missing([origin, life, upTo]: Mark): number {
    return Math.max(0, upTo - this.#upTo(origin, life));
  }

  #advance(origin: Ref<PlumtreeApi>, life: number, upTo: number) {
    const known = this.progress.get(origin);
    if (known === undefined) this.progress.set(origin, { life, upTo });
    else {
      if (known.life !== life) known.life = life;
      known.upTo = upTo;
    }
  }

  #marksOf(origins: Iterable<Ref<PlumtreeApi>>): Mark[] {
    return Array.from(origins, (origin): Mark => {
      const { life, upTo } = this.progress.get(origin)!;
      return [origin, life, upTo];
    }).filter(([, , upTo]) => upTo > 0);
  }

  get #sender(): Ref<PlumtreeApi> {
    return this.#at(this.turn.sender.name!);
  }

  #at(node: string): Ref<PlumtreeApi> {
    return ref<Plumtree>(`${node}/${this.#name}`);
  }
}
