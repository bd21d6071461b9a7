/**
 * HyParView (Leitão, Pereira, Rodrigues, DSN 2007) over reliable links. Each node has a small symmetric active view,
 * its neighbours, and a larger passive view of members that can replace a neighbour. docs/internals/service-library.md
 * says which mechanisms of the original remain and which are not needed for durable nodes. A neighbour that is silent
 * for long is replaced; nothing is lost if it was only slow.
 */
import {
  milliseconds,
  type DurationLike,
  ref,
  Rejection,
  Service,
  type Messages,
  type Outcome,
  type Ref,
  validateOptions,
} from "maceken";
import type { FailureDetector, FailureUser } from "../failure/failure-detector.ts";
import type { Membership, MembershipUser } from "./membership.ts";
import type { Mesh } from "./mesh.ts";
import { nodeOf } from "../overlay/node-of.ts";

/**
 * How many members a `HyParView` knows, and how it maintains them.
 * @example
 * const founders = meshOf(["ann", "ben", "cem", "dora", "eve"]);
 * app({ version: 1 }).service(
 *   "members",
 *   () => new HyParView({ founders, active: 5, passive: 30 }),
 * );
 */
export interface HyParViewOptions<Time extends DurationLike = number> {
  /** The members that exist from the beginning. All other nodes join. Default: none. */
  readonly founders?: Mesh | undefined;
  /** The largest number of neighbours. A node seeks one fewer: the last slot is for nodes that join. Default 5. */
  readonly active?: number | undefined;
  /** The largest number of other members that a node remembers. Default 30. */
  readonly passive?: number | undefined;
  /**
   * How often a node exchanges known members with one of its neighbours. This also shows that the neighbour is there.
   * Infinity: never. Default 30 s.
   */
  readonly periodMs?: Time | undefined;
  /**
   * A neighbour that has not answered for this long is replaced. It may be short, because a neighbour that was only away
   * loses nothing. Default 60 s.
   */
  readonly goneAfterMs?: Time | undefined;
  /** Reports nodes that are gone, so that they are replaced at once. */
  readonly detector?: FailureDetector | undefined;
}

/**
 * Why a node asks to be a neighbour. "few" is the paper's high priority: a node that has too few neighbours is not
 * refused. The other value is its low priority. Both are sent between nodes.
 */
export type Need = "few" | "spare";

/**
 * Messages between nodes, and from clients.
 * @group Supporting types
 */
export interface HyParViewApi {
  /** Makes this node a member, through a member whose node name is known. */
  join(known: string): void;
  /** Leaves for good. */
  depart(): void;
  /** Asks the receiver to become a neighbour. It replies with the same message, or with `unlink`. */
  link(need: Need): void;
  /** The caller is not a neighbour any more; `departs` if it leaves for good. */
  unlink(departs: boolean): void;
  /** Exchanges some members that the sender knows for some that this node knows. */
  shuffle(sample: readonly Ref<HyParViewApi>[]): Ref<HyParViewApi>[];
}

const activeInSample = 3;
const passiveInSample = 4;

/**
 * Gives each node a few other members as neighbours, so that all of them form one network: HyParView (Leitão, Pereira and Rodrigues, 2007).
 * @example
 * const founders = meshOf(["ann", "ben", "cem", "dora", "eve"]);
 * app({ version: 1 })
 *   .service("members", () => new HyParView({ founders }))
 *   .service("tree", ({ members }) => new Plumtree({ membership: members }));
 */
export class HyParView extends Service implements Membership, HyParViewApi, FailureUser {
  /** The messages of this service. */
  static readonly messages: Messages<HyParView, HyParViewApi> = {
    join: true,
    depart: true,
    link: { from: "peers" },
    unlink: { from: "peers" },
    shuffle: { from: "peers" },
  };
  /** The active view. */
  readonly neighbours = new Set<string>();
  /** The passive view, the oldest first. */
  readonly passive = new Set<string>();
  /** This node has left for good. */
  hasDeparted = false;
  /** Nodes that were asked to be neighbours, with the time of asking. */
  readonly #asked = new Map<string, number>();
  /** Neighbours that have not answered yet, with the time of asking. */
  readonly #silent = new Map<string, number>();
  readonly #users: MembershipUser[] = [];
  readonly #own: Ref<HyParViewApi>;
  readonly #options: {
    readonly active: number;
    readonly passive: number;
    readonly periodMs: number;
    readonly goneAfterMs: number;
  };

  constructor(options: HyParViewOptions<DurationLike> = {}) {
    validateOptions("HyParView", options, {
      founders: ["a list", "an object"],
      active: "a number",
      passive: "a number",
      periodMs: "a duration",
      goneAfterMs: "a duration",
      detector: "an object",
    });
    const { founders, active = 5, passive = 30, periodMs = 30_000, goneAfterMs = 60_000, detector } = options;
    super();
    this.#own = ref<HyParView>(this);
    this.#options = { active, passive, periodMs: milliseconds(periodMs), goneAfterMs: milliseconds(goneAfterMs) };
    detector?.register(this);
    const place = founders?.get(nodeOf(this.#own));
    if (place === undefined) return;
    for (const node of place.neighbours) this.neighbours.add(node);
    for (const node of place.others) this.passive.add(node);
  }

  /** Called when the node is created. */
  born() {
    if (this.#options.periodMs !== Infinity) this.turn.every(this.#onPeriod, this.#options.periodMs);
  }

  /** A service that registers in its constructor is also notified of the neighbours that exist from the start. */
  register(user: MembershipUser) {
    this.#users.push(user);
    for (const neighbour of this.neighbours) user.onJoined(neighbour);
  }

  join(known: string) {
    if (this.hasDeparted) throw new Rejection(`${this.#own.address} has departed`, { code: "DEPARTED" });
    if (known === nodeOf(this.#own))
      throw new Rejection(`${known} cannot join through itself`, { code: "NOT_ANOTHER" });
    this.#know(known);
    if (!this.neighbours.has(known)) this.#ask(known);
  }

  depart() {
    this.hasDeparted = true;
    for (const neighbour of [...this.neighbours]) this.#drop(neighbour, true);
    this.#asked.clear();
  }

  // ---- the active view. Both sides send "link", whichever was first. As links keep the order of messages, both sides
  // agree once no message is under way

  #ask(node: string) {
    this.#asked.set(node, this.turn.now());
    this.#at(node).link(this.#need);
  }

  get #need(): Need {
    return this.neighbours.size < this.#options.active / 2 ? "few" : "spare";
  }

  link(need: Need): undefined {
    const node = this.turn.sender.name!;
    if (this.neighbours.has(node)) return;
    const isAnswer = this.#asked.delete(node);
    if (this.hasDeparted || !(isAnswer || need === "few" || this.neighbours.size < this.#options.active)) {
      this.#at(node).unlink(this.hasDeparted);
      return;
    }
    if (!isAnswer) this.#at(node).link("spare");
    if (this.neighbours.size >= this.#options.active) this.#drop(this.#anyOf(this.neighbours)!, false);
    this.neighbours.add(node);
    this.passive.delete(node);
    for (const user of this.#users) user.onJoined(node);
    if (isAnswer && this.neighbours.size === 1) this.#shuffle(node);
    this.#refill();
  }

  /** The caller is not a neighbour any more; `departs` if it leaves for good. */
  unlink(departs: boolean) {
    const node = this.turn.sender.name!;
    this.#asked.delete(node);
    const wasNeighbour = this.#remove(node);
    if (departs) this.passive.delete(node);
    else this.#know(node);
    if (wasNeighbour) this.#refill();
  }

  #drop(node: string, departs: boolean) {
    this.#at(node).unlink(departs);
    this.#remove(node);
    if (!departs) this.#know(node);
  }

  #remove(node: string): boolean {
    this.#silent.delete(node);
    if (!this.neighbours.delete(node)) return false;
    for (const user of this.#users) user.onLeft(node);
    return true;
  }

  /** Asks one more node, while there is room. The next one is asked when the answer comes, or in the next period. */
  #refill() {
    if (this.hasDeparted || this.neighbours.size + this.#asked.size >= this.#options.active - 1) return;
    const node = this.#anyOf(new Set([...this.passive].filter((each) => !this.#asked.has(each))));
    if (node !== undefined) this.#ask(node);
  }

  // ---- the passive view

  /** Adds a node to the passive view, and evicts the oldest if the view is full. */
  #know(node: string) {
    if (node === nodeOf(this.#own) || this.neighbours.has(node) || this.passive.has(node)) return;
    this.passive.add(node);
    const [oldest] = this.passive;
    if (this.passive.size > this.#options.passive) this.passive.delete(oldest!);
  }

  #onPeriod() {
    if (this.hasDeparted) return;
    const since = this.turn.now() - this.#options.goneAfterMs;
    for (const [node, askedAt] of [...this.#silent, ...this.#asked]) if (askedAt <= since) this.onGone(node);
    this.#refill();
    const neighbour = this.#anyOf(this.neighbours);
    if (neighbour !== undefined) this.#shuffle(neighbour);
  }

  #shuffle(neighbour: string) {
    if (!this.#silent.has(neighbour)) this.#silent.set(neighbour, this.turn.now());
    this.turn.when(this.#at(neighbour).shuffle(this.#sample()), this.#onShuffled, neighbour);
  }

  #onShuffled(outcome: Outcome<Ref<HyParViewApi>[]>, neighbour: string) {
    this.#silent.delete(neighbour);
    if (!outcome.ok) return;
    for (const member of outcome.value) this.#know(nodeOf(member));
    this.#refill();
  }

  shuffle(sample: readonly Ref<HyParViewApi>[]): Ref<HyParViewApi>[] {
    const answer = this.#sample();
    for (const member of sample) this.#know(nodeOf(member));
    return answer;
  }

  #sample(): Ref<HyParViewApi>[] {
    const some = (of: ReadonlySet<string>, count: number): string[] => {
      const left = [...of];
      while (left.length > count) left.splice(this.#below(left.length), 1);
      return left;
    };
    return [...some(this.neighbours, activeInSample), ...some(this.passive, passiveInSample)].map((node) =>
      this.#at(node),
    );
  }

  // ---- nodes that are gone

  /**
   * Replaces the node, and notifies it. If it was only away, it finds new neighbours like any node that has too few.
   */
  onGone(node: string) {
    this.#asked.delete(node);
    if (this.neighbours.has(node)) this.#drop(node, false);
    // The last known member is kept: without it, there would be nobody to ask.
    if (this.passive.size > 1) this.passive.delete(node);
    this.#refill();
  }

  onBack(node: string) {
    this.#know(node);
  }

  // ---- others

  /** This service on another node. */
  #at(node: string): Ref<HyParViewApi> {
    return ref<HyParView>(`${node}/${this.#own.address.split("/")[1]!}`);
  }

  #anyOf(nodes: ReadonlySet<string>): string | undefined {
    return nodes.size === 0 ? undefined : [...nodes][this.#below(nodes.size)];
  }

  /** A random integer from 0 up to, but not including, `count`. */
  #below(count: number): number {
    return count === 1 ? 0 : Math.floor(this.turn.random() * count);
  }
}
