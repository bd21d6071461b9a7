/**
 * SWIM (Das, Gupta, Motivala, DSN 2002), adapted to durable nodes: finds out which nodes are members, and which do not come back.
 * In every period a node pings one other node, in random order, each once in a round. News about members travels with
 * pings and answers.
 *
 * No message is lost, so a ping is sent once and waits for its node. A late answer proves as much as one in time. A
 * node that has not answered for a period is suspected. All members repeat the suspicion until the node itself says,
 * with a higher incarnation number, that it is there. That also corrects wrong verdicts. And as the news can go round a
 * broken link between two nodes, there are no pings through other nodes.
 */
import {
  type DurationLike,
  MaceKenError,
  ref,
  Service,
  type Messages,
  type Outcome,
  type Ref,
  validateOptions,
} from "maceken";
import type { FailureDetector, FailureUser } from "./failure-detector.ts";
import { Silence } from "./silence.ts";

/**
 * Whom a `Swim` knows, and when it gives a node up.
 * @example
 * app({ version: 1 }).service(
 *   "swim",
 *   () => new Swim({ known: ["ann", "ben", "cem"], goneAfterMs: 1_800_000 }),
 * );
 */
export interface SwimOptions<Time extends DurationLike = number> {
  /**
   * Names of nodes that are known from the beginning; this node may be among them. One that is running is enough: it
   * reports the others.
   */
  readonly known?: readonly string[] | undefined;
  /** How often a node pings another. Default 10 s. */
  readonly periodMs?: Time | undefined;
  /**
   * A node that has been away for this long is believed to be gone. Choose more than the longest downtime of your
   * machines, and time to answer a suspicion: 20 periods are enough for hundreds of nodes. Default 10 minutes.
   */
  readonly goneAfterMs?: Time | undefined;
}

/** For the same incarnation, a later entry outweighs an earlier one. */
const standings = ["alive", "suspected", "gone"] as const;
/**
 * What is believed about a node.
 * @group Supporting types
 */
export type Standing = (typeof standings)[number];

/**
 * News about a node. Only the node itself raises its incarnation number, to overrule earlier news about it.
 * @group Supporting types
 */
export interface MemberNews {
  /** The node that the news is about. */
  readonly node: Ref<SwimApi>;
  /** What is believed about it. */
  readonly standing: Standing;
  /** The node's own number. News with a higher one is newer. */
  readonly incarnation: number;
}

/**
 * Messages between nodes, and methods for operators.
 * @group Supporting types
 */
export interface SwimApi {
  /** `members` is how many members the sender knows. Returns the news that the sender needs. */
  ping(news: readonly MemberNews[], members: number): readonly MemberNews[];
  /** Introduces this node to another one, given by name. A node that has left becomes a member again. */
  join(known: string): void;
  /** This node leaves, and counts as gone at once. Keep it running for a few periods, so that the others hear of it. */
  leave(): void;
  /** An operator's verdict: that node does not come back. */
  declareGone(node: string): void;
}

/**
 * A service above `Swim`. It is notified of new members as well.
 * @example
 * class Guests extends Service implements SwimUser {
 *   readonly present = new Set<string>();
 *   onJoined(node: string) { this.present.add(node); }
 *   onGone(node: string) { this.present.delete(node); }
 * }
 */
export interface SwimUser extends FailureUser {
  /** The node has become a member. */
  onJoined?(node: string): void;
}

interface Member extends MemberNews {
  standing: Standing;
  incarnation: number;
  /** A ping is on its way to the node, or waits for it. There is never a second one. */
  isAsked: boolean;
}

/**
 * Each of n members repeats news in this many times ln n messages (lambda in the paper). Each message goes to a random
 * node, so about one piece of news in n misses a member.
 */
const spread = 2;

/**
 * Finds out which nodes are members of a group, and which do not come back: the protocol SWIM (Das, Gupta and Motivala, 2002) for nodes that survive
 * crashes.
 *
 * News about members (new, suspected, gone, back) travels in pings and their answers. A node is also declared gone
 * after `maceken peers forget`.
 *
 * Guarantees:
 * - Complete. All remaining members declare a node gone that does not come back.
 * - As accurate as possible. No member declares a node gone that comes back within `goneAfterMs`, less the few periods
 *   that news needs to spread. The same holds for a node that only some members cannot reach.
 * - Corrected. A node that comes back after all is a member again everywhere, and `onBack` reports it.
 * - The same load in a group of any size. A node sends one ping per period and answers one on average. While nothing
 *   happens, these messages contain news only of their sender. For a node that is away, one ping from each other member
 *   waits, until the node is back or `maceken peers forget` gives it up.
 *
 * On average, some member pings a silent node after one period, and suspects it one period later. The first verdict
 * comes `goneAfterMs` after that, and the others follow within about ln n periods. With the defaults, that is 10
 * minutes and 20 seconds, and another minute. In the simulator, with 11 of 25 or 27 of 100 nodes departing within 10
 * periods, the first verdict came 2.4 periods after `goneAfterMs`, and the last one 2.8 or 3.8 periods after the first.
 * @example
 * app({ version: 1 })
 *   .service("swim", () => new Swim({ known: ["ann", "ben", "cem"] }))
 *   .service("members", ({ swim }) => new HyParView({ detector: swim }));
 */
export class Swim extends Service implements FailureDetector, SwimApi {
  /** The messages of this service. */
  static readonly messages: Messages<Swim, SwimApi> = {
    ping: { from: "peers" },
    join: true,
    leave: true,
    declareGone: true,
  };
  /**
   * The members by name, this node included. Nodes that are gone are kept, so that old news does not bring them back.
   */
  readonly #members = new Map<string, Member>();
  readonly #own: Member;
  /** This service's name, which is the same on every node. */
  readonly #service: string;
  readonly #users: SwimUser[] = [];
  /** Counts the silence of suspected nodes. */
  readonly #silence: Silence<Member>;
  /** Members with news to pass on, and in how many more messages. Suspicions are always passed on. */
  readonly #news = new Map<Member, number>();
  /** The nodes still to be pinged in this round, the next one last. */
  #round: Member[] = [];
  /** The node that was pinged in the last period. */
  #last: Member | undefined;

  constructor(options: SwimOptions<DurationLike> = {}) {
    validateOptions("Swim", options, { known: "a list of strings", periodMs: "a duration", goneAfterMs: "a duration" });
    const { known = [], periodMs = 10_000, goneAfterMs = 600_000 } = options;
    super();
    this.#silence = new Silence({ intervalMs: periodMs, timeoutMs: goneAfterMs });
    const [own, service] = ref(this).address.split("/") as [string, string];
    this.#service = service;
    this.#own = this.#member(own, 0);
    for (const name of known) this.#member(name, 0);
  }

  /** Called when the node is created. */
  born() {
    this.turn.every(this.#onPeriod, this.#silence.intervalMs);
  }

  // ---- services above

  register(user: SwimUser) {
    this.#users.push(user);
  }

  /** Whether the node is believed to be gone for good. */
  isGone(node: string): boolean {
    return this.newsOf(node)?.standing === "gone";
  }

  /** What this node believes about another one. */
  newsOf(node: string): MemberNews | undefined {
    return this.#members.get(node);
  }

  /** All nodes that are not gone, this one included. */
  get members(): readonly string[] {
    return [...this.#members].flatMap(([name, { standing }]) => (standing === "gone" ? [] : [name]));
  }

  // ---- probing

  #onPeriod() {
    if (this.#own.standing === "gone") return;
    if (this.#last?.isAsked === true) this.#suspect(this.#last);
    for (const member of this.#silence.tick(this.#suspected).gone) this.#say(member, "gone");
    this.#last = this.#next();
    if (this.#last !== undefined) this.#ping(this.#last);
  }

  /**
   * The next node to ping. Nodes that have not answered a ping of an earlier round are suspected (again), and skipped.
   */
  #next(): Member | undefined {
    for (let left = this.#members.size; left > 0; left--) {
      if (this.#round.length === 0) this.#round = this.#newRound();
      const member = this.#round.pop();
      if (member === undefined || !member.isAsked) return member;
      this.#suspect(member);
    }
    return undefined;
  }

  /**
   * All other nodes, in random order. Nodes that are gone get one ping too: if such a node comes back, the ping tells
   * it that it was declared gone.
   */
  #newRound(): Member[] {
    const round = [...this.#members.values()].filter((member) => member !== this.#own);
    for (let at = round.length - 1; at > 0; at--) {
      const other = Math.floor(this.turn.random() * (at + 1));
      [round[at], round[other]] = [round[other]!, round[at]!];
    }
    return round;
  }

  #ping(member: Member) {
    try {
      this.turn.when(member.node.ping(this.#newsFor(member), this.#members.size), this.#onAnswer, member);
      member.isAsked = true;
    } catch (error) {
      // So many messages wait for the node that there is no room for a ping.
      if (!hasCode(error, "MK_OUTBOX_FULL")) throw error;
      this.#suspect(member);
    }
  }

  #onAnswer(outcome: Outcome<readonly MemberNews[]>, member: Member) {
    member.isAsked = false;
    if (outcome.ok) this.#hear(member, outcome.value);
    else if (hasCode(outcome.error, "MK_PEER_LOST")) this.#say(member, "gone");
  }

  ping(news: readonly MemberNews[], members: number): readonly MemberNews[] {
    const member = this.#member(this.turn.sender.name!);
    const better = this.#hear(member, news);
    return members + this.#news.size < this.#members.size
      ? Array.from(this.#members.values(), toNews)
      : this.#newsFor(member, better);
  }

  // ---- joining and leaving

  join(known: string) {
    if (this.#own.standing === "gone") this.#say(this.#own, "alive", this.#own.incarnation + 1);
    const member = this.#member(known);
    if (member !== this.#own && !member.isAsked) this.#ping(member);
  }

  leave() {
    if (this.#own.standing === "gone") return;
    this.#say(this.#own, "gone");
    const next = this.#next();
    if (next !== undefined) this.#ping(next);
  }

  declareGone(node: string) {
    const member = this.#member(node);
    if (member !== this.#own && member.standing !== "gone") this.#say(member, "gone");
  }

  // ---- news about members

  /** A node that is not known yet is added when it is first mentioned. */
  #member(name: string, incarnation = -1): Member {
    let member = this.#members.get(name);
    if (member === undefined) {
      member = { node: ref<SwimApi>(`${name}/${this.#service}`), standing: "alive", incarnation, isAsked: false };
      this.#members.set(name, member);
    }
    return member;
  }

  get #suspected(): readonly Member[] {
    return [...this.#members.values()].filter(({ standing }) => standing === "suspected");
  }

  /**
   * The news for a receiver. First this node itself, in case the receiver has missed news about it. Then all suspected
   * nodes, every time, so that the suspected node, and all that know better, can object. Other news is repeated for a
   * while.
   */
  #newsFor(receiver: Member, better: readonly Member[] = []): readonly MemberNews[] {
    const selected = new Set([this.#own, ...better, ...this.#suspected]);
    if (receiver.standing === "gone") selected.add(receiver);
    for (const [member, left] of this.#news) {
      selected.add(member);
      if (left > 1) this.#news.set(member, left - 1);
      else this.#news.delete(member);
    }
    return Array.from(selected, toNews);
  }

  /**
   * Takes in the news of a ping or an answer. Returns the members about which this node has later news than the sender.
   */
  #hear(from: Member, news: readonly MemberNews[]): readonly Member[] {
    this.#silence.heard(from);
    const better: Member[] = [];
    for (const each of news) {
      const member = this.#member(nameOf(each.node));
      if (outweighs(member, each)) better.push(member);
      if (!outweighs(each, member)) continue;
      // No other node knows this one better than it does itself.
      if (member === this.#own) this.#say(member, member.standing, each.incarnation + 1);
      else this.#say(member, each.standing, each.incarnation);
    }
    return better;
  }

  #suspect(member: Member) {
    if (member.standing === "alive") this.#say(member, "suspected");
  }

  /** Records what is now believed about a member, queues that as news, and notifies the services above. */
  #say(member: Member, standing: Standing, incarnation = member.incarnation) {
    const wasGone = member.standing === "gone";
    const isNew = member.incarnation < 0 && incarnation >= 0;
    // Only the node itself raises its number, so it must have been there.
    if (incarnation > member.incarnation) this.#silence.heard(member);
    member.standing = standing;
    member.incarnation = incarnation;
    if (standing === "suspected") this.#news.delete(member);
    else this.#news.set(member, Math.ceil(spread * Math.log(this.#members.size)));
    if (member !== this.#own) this.#tell(nameOf(member.node), isNew, wasGone, standing === "gone");
  }

  #tell(node: string, isNew: boolean, wasGone: boolean, isGone: boolean) {
    if (isGone !== wasGone) this.turn.log.warn(isGone ? "taken for gone" : "is back", { node });
    for (const user of this.#users) {
      if (isGone && !wasGone) user.onGone(node);
      else if (wasGone && !isGone) user.onBack?.(node);
      else if (isNew) user.onJoined?.(node);
    }
  }
}

function nameOf({ address }: Ref<SwimApi>): string {
  return address.slice(0, address.indexOf("/"));
}

function toNews({ node, standing, incarnation }: Member): MemberNews {
  return { node, standing, incarnation };
}

function outweighs(news: MemberNews, known: MemberNews): boolean {
  return (
    news.incarnation > known.incarnation ||
    (news.incarnation === known.incarnation && standings.indexOf(news.standing) > standings.indexOf(known.standing))
  );
}

function hasCode(error: unknown, code: string): boolean {
  return error instanceof MaceKenError && error.code === code;
}
