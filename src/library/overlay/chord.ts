/**
 * Chord (Stoica et al., IEEE/ACM Transactions on Networking 2003) with the corrections of Zave (IEEE Transactions on
 * Software Engineering 2017). A network begins with more members than a successor list has entries. A node that joins
 * takes over a whole list. Only a node that has answered becomes a successor. A predecessor is given up only for
 * another one.
 *
 * A node is responsible for the keys after its predecessor's, up to and including its own. Fingers only shorten routes:
 * about (1/2) log2 N hops among N nodes.
 *
 * A `Place` is a node's key with a ref to it. The message `look` returns a node's neighbours. `this.question(kind, place, "look")` sends it, and
 * `answered` later gets the kind with the answer, or with undefined if that node is gone.
 */
import { milliseconds, type DurationLike, Rejection, type Messages, type Outcome, validateOptions } from "maceken";
import { isBetween, isUpTo, keyAfter, keyDigits, type Key } from "./key.ts";
import { indexAt, type Founders, type Found, type OverlayApi, type Place, type Stage } from "./overlay.ts";
import { OverlayNode, type Hop } from "./overlay-node.ts";

/**
 * The ring that a `Chord` belongs to, and how often it runs its maintenance.
 * @example
 * const founders = foundersOf(["ann", "ben", "cem", "dora", "eve"]);
 * app({ version: 1 }).service(
 *   "overlay",
 *   () => new Chord({ founders, successors: 4, periodMs: 30_000 }),
 * );
 */
export interface ChordOptions<Time extends DurationLike = number> {
  /** The members that exist from the beginning: at least `successors` + 1. All other nodes join. */
  readonly founders: Founders;
  /** How many successors a node knows. One less of these neighbours may depart at once. Default 4. */
  readonly successors?: number | undefined;
  /** How often a node checks its neighbours in the ring. Default 30 s. */
  readonly periodMs?: Time | undefined;
  /** How often one finger is looked up. Infinity: no fingers, so a route may be as long as the ring. Default 60 s. */
  readonly fingerMs?: Time | undefined;
  /**
   * A node that has not answered a question for this long is believed to be gone for good. Infinity: only nodes that
   * are declared gone are. Default 10 minutes.
   */
  readonly goneAfterMs?: Time | undefined;
}

/**
 * What a node says about its own neighbours.
 * @group Supporting types
 */
export interface Neighbours {
  /** The node before it on the ring. Null if it knows none. */
  readonly predecessor: Place<ChordApi> | null;
  /** The nodes after it, the nearest first. */
  readonly successors: readonly Place<ChordApi>[];
}

/**
 * Messages between nodes, in addition to those of every overlay.
 * @group Supporting types
 */
export interface ChordApi extends OverlayApi {
  /** The neighbours of this node. */
  look(): Neighbours;
  /** The caller believes that it is this node's predecessor. */
  notify(place: Place<ChordApi>): void;
}

const highestFinger = keyDigits * 4 - 1;

/**
 * An overlay: each node is responsible for the keys between its predecessor's and its own. Chord (Stoica et al., 2003) with Zave's corrections
 * (2017).
 *
 * A node knows the next nodes on the ring, and checks them regularly. Fingers, which are nodes further away, shorten
 * routes. In simulated rings of 200 and 1,000 nodes, a lookup takes 4.4 and 5.5 hops on average. The paper's (1/2) log2
 * N, 3.8 and 5.0, ends at the predecessor, one hop earlier.
 *
 * There is always exactly one ring, in order, to which every member is connected, and it becomes ideal when nothing
 * changes any more. The conditions are those of the proof: the network starts with at least `successors` + 1 members
 * that never depart, and no member loses all its successors at once. For up to a period, nodes may know different
 * neighbours; a message is then forwarded by a node that knows better. Without the corrections, a ring can be lost: see
 * examples/chord.
 *
 * A node counts as gone after `depart`, `declareGone(key)` or `maceken peers forget`, when a failure detector says so,
 * or when it has not answered for `goneAfterMs`. If the verdict was wrong, the node takes its place again when it is
 * back. The others notice a departure within two periods.
 * @example
 * const founders = foundersOf(["ann", "ben", "cem", "dora", "eve"]);
 * app({ version: 1 })
 *   .service("overlay", () => new Chord({ founders }))
 *   .service("table", ({ overlay }) => new Dht(overlay));
 */
export class Chord extends OverlayNode<ChordApi> implements ChordApi {
  /** The messages of this service. */
  static override readonly messages: Messages<Chord, ChordApi> = {
    ...OverlayNode.messages,
    look: { from: "peers" },
    notify: { from: "peers", guard: ({ isMember }) => isMember, otherwise: "drop" },
  };
  /** The node before this one on the ring. Null if it knows none. */
  predecessor: Place<ChordApi> | null = null;
  /** The predecessor is gone, and no other node has taken its place yet. */
  #isPredecessorGone = false;
  /** The next nodes on the ring, the nearest first. */
  successors: readonly Place<ChordApi>[] = [];
  /**
   * By exponent: the node that is responsible for the key 2^exponent after this node's own. Small exponents, for which
   * that is the successor, have no entries.
   */
  readonly fingers = new Map<number, Place<ChordApi>>();
  readonly #options: { readonly successors: number; readonly periodMs: number; readonly fingerMs: number };
  /** A round of `#stabilize` is under way. No other begins before it ends. */
  #isBusy = false;
  #nextFinger = highestFinger;
  /** A node that says it is this node's predecessor, while the present one is asked whether it is still there. */
  #candidate: Place<ChordApi> | null = null;

  constructor(options: ChordOptions<DurationLike>) {
    validateOptions("Chord", options, {
      founders: ["a list", "an object"],
      successors: "a number",
      periodMs: "a duration",
      fingerMs: "a duration",
      goneAfterMs: "a duration",
    });
    const { founders, successors = 4, periodMs = 30_000, fingerMs = 60_000, goneAfterMs = 600_000 } = options;
    super(milliseconds(goneAfterMs));
    if (founders.length <= successors)
      throw new Rejection(`Chord with ${successors} successors begins with at least ${successors + 1} members`, {
        code: "TOO_FEW_FOUNDERS",
      });
    this.#options = { successors, periodMs: milliseconds(periodMs), fingerMs: milliseconds(fingerMs) };
    const at = indexAt(founders, this.own.key);
    if (founders[at]!.key === this.own.key) this.#found(founders, at);
  }

  /** Makes this node a member of the initial ring, with the neighbours and fingers that follow from the list of founders. */
  #found(founders: Founders, at: number) {
    const place = (index: number): Place<ChordApi> =>
      this.placeOf(founders[(index + founders.length) % founders.length]!.node);
    this.phase = "member";
    this.predecessor = place(at - 1);
    this.successors = Array.from({ length: this.#options.successors }, (_, next) => place(at + 1 + next));
    if (this.#options.fingerMs === Infinity) return;
    for (let exponent = highestFinger; exponent >= 0; exponent--) {
      const index = indexAt(founders, this.#fingerKey(exponent));
      if (index === (at + 1) % founders.length || index === at) break;
      this.fingers.set(exponent, place(index));
    }
  }

  /** Called when the node is created. */
  born() {
    if (this.isMember) this.begin();
  }

  protected begin() {
    const { periodMs, fingerMs } = this.#options;
    this.turn.every(this.#onTime, periodMs);
    if (fingerMs !== Infinity) this.turn.every(this.#onFingerTime, fingerMs);
  }

  // ---- joining: walks along the ring to the node that will be this one's predecessor

  protected enter(known: Place<ChordApi>) {
    this.turn.when(known.ref.inquire("", this.own.key, null, this.own, 0, "ahead"), this.#onStart);
  }

  #onStart(outcome: Outcome<unknown>) {
    if (!outcome.ok) return this.failedToJoin();
    const { owner } = outcome.value as Found;
    this.question("behind", owner as Place<ChordApi>, "look");
  }

  /** The lookup has found the successor of this node. The walk begins at that node's predecessor. */
  #onBehind(place: Place<ChordApi>, neighbours: Neighbours | undefined) {
    const behind = neighbours?.predecessor ?? place;
    if (neighbours === undefined) this.failedToJoin();
    else this.question("walk", behind, "look");
  }

  #onWalk(place: Place<ChordApi>, neighbours: Neighbours | undefined) {
    const successor = neighbours?.successors[0];
    if (neighbours === undefined || successor === undefined) return this.failedToJoin();
    if (successor.key !== this.own.key && !isBetween(place.key, this.own.key, successor.key))
      return this.question("walk", successor, "look");
    this.predecessor = place;
    this.successors = neighbours.successors.filter(({ key }) => key !== this.own.key);
    this.joined();
    this.#onTime();
  }

  // ---- maintaining the ring

  /** The neighbours of this node. */
  look(): Neighbours {
    this.demandMember();
    return { predecessor: this.predecessor, successors: this.successors };
  }

  /** The next node on the ring. */
  get successor(): Place<ChordApi> {
    return this.successors[0] ?? this.own;
  }

  /** Begins a round of stabilisation. */
  #onTime() {
    if (!this.isMember || this.#isBusy) return;
    this.#isBusy = true;
    this.#stabilize();
  }

  /** Asks the successor, or else the first node in the list that answers. */
  #stabilize() {
    if (this.successors.length === 0)
      throw new Rejection(`${this.own.ref.address} has lost all its successors`, { code: "CUT_OFF" });
    this.question("successor", this.successor, "look");
  }

  protected answered(kind: string, place: Place<ChordApi>, answer: unknown) {
    const neighbours = answer as Neighbours | undefined;
    switch (kind) {
      case "successor":
        return this.#onSuccessor(place, neighbours);
      case "nearer":
        if (neighbours !== undefined) this.#adopt(place, neighbours);
        return this.#tellSuccessor();
      case "predecessor":
        return this.#onPredecessor(place, neighbours);
      case "behind":
        return this.#onBehind(place, neighbours);
      case "walk":
        return this.#onWalk(place, neighbours);
      default:
        return this.#onPresentFinger(place, neighbours, Number(kind.slice("finger ".length)));
    }
  }

  #onSuccessor(place: Place<ChordApi>, neighbours: Neighbours | undefined) {
    if (neighbours === undefined) return this.#stabilize();
    this.#adopt(place, neighbours);
    const nearer = neighbours.predecessor;
    if (nearer !== null && isBetween(this.own.key, nearer.key, place.key)) this.question("nearer", nearer, "look");
    else this.#tellSuccessor();
  }

  #adopt(successor: Place<ChordApi>, { successors }: Neighbours) {
    const list = [successor, ...successors].slice(0, this.#options.successors);
    if (list.length === this.successors.length && list.every(({ key }, at) => key === this.successors[at]!.key)) return;
    this.successors = list;
    this.changed();
  }

  #tellSuccessor() {
    this.#isBusy = false;
    this.successor.ref.notify(this.own);
  }

  /** Called by a node that believes that it is this one's predecessor. */
  notify(place: Place<ChordApi>) {
    if (this.predecessor?.key === place.key) return;
    if (this.predecessor === null || isBetween(this.predecessor.key, place.key, this.own.key)) this.#precede(place);
    else if (this.#candidate === null) {
      this.#candidate = place;
      this.question("predecessor", this.predecessor, "look");
    }
  }

  #onPredecessor(place: Place<ChordApi>, neighbours: Neighbours | undefined) {
    const candidate = this.#candidate;
    this.#candidate = null;
    if (neighbours === undefined && candidate !== null && this.predecessor?.key === place.key) this.#precede(candidate);
  }

  /** Accepts a new predecessor. */
  #precede(place: Place<ChordApi>) {
    this.predecessor = place;
    this.#isPredecessorGone = false;
    this.changed();
  }

  /** A predecessor is kept until there is another: without one, no node knows where this node's keys begin. */
  protected forget(key: Key) {
    if (this.predecessor?.key === key) this.#isPredecessorGone = true;
    for (const [exponent, finger] of this.fingers) if (finger.key === key) this.fingers.delete(exponent);
    if (!this.successors.some((place) => place.key === key)) return;
    this.successors = this.successors.filter((place) => place.key !== key);
    this.changed();
  }

  // ---- fingers

  #onFingerTime() {
    if (!this.isMember) return;
    const exponent = this.#nextFinger;
    this.#nextFinger = exponent === 0 ? highestFinger : exponent - 1;
    const present = this.fingers.get(exponent);
    if (present === undefined) this.#lookUpFinger(exponent);
    else this.question(`finger ${exponent}`, present, "look");
  }

  /** Most fingers are still right, and one question is enough to find out. */
  #onPresentFinger(place: Place<ChordApi>, neighbours: Neighbours | undefined, exponent: number) {
    const isRight =
      neighbours !== undefined &&
      neighbours.predecessor !== null &&
      isUpTo(neighbours.predecessor.key, this.#fingerKey(exponent), place.key);
    if (!isRight) this.#lookUpFinger(exponent);
  }

  #lookUpFinger(exponent: number) {
    this.turn.when(this.lookup(this.#fingerKey(exponent)), this.#onFinger, exponent);
  }

  #fingerKey(exponent: number): Key {
    return keyAfter(this.own.key, 1n << BigInt(exponent));
  }

  #onFinger(outcome: Outcome<Found>, exponent: number) {
    if (!outcome.ok) return;
    const { owner } = outcome.value;
    if (owner.key !== this.own.key && owner.key !== this.successor.key) {
      if (this.fingers.get(exponent)?.key !== owner.key) this.fingers.set(exponent, owner as Place<ChordApi>);
      return;
    }
    // All shorter fingers would be the successor, too.
    this.#nextFinger = highestFinger;
    for (const shorter of this.fingers.keys()) if (shorter <= exponent) this.fingers.delete(shorter);
  }

  // ---- routing

  isResponsible(key: Key): boolean {
    return this.isMember && (this.predecessor === null || isUpTo(this.predecessor.key, key, this.own.key));
  }

  replicas(_key: Key, count: number): readonly Place<ChordApi>[] {
    return [this.own, ...this.successors].slice(0, count);
  }

  /**
   * A message goes forward as long as the key is ahead. If it went too far, it goes back from predecessor to
   * predecessor.
   */
  protected nextHop(key: Key, stage: Stage): Hop<ChordApi> | undefined {
    const { successor } = this;
    if (!this.isMember) return { place: successor, stage: "here" };
    if (this.isResponsible(key) || stage === "here" || successor === this.own) return undefined;
    if (stage === "last")
      return this.predecessor === null || this.#isPredecessorGone ? undefined : { place: this.predecessor, stage };
    if (isUpTo(this.own.key, key, successor.key)) return { place: successor, stage: "last" };
    let nearest = successor;
    for (const places of [this.successors, this.fingers.values()])
      for (const place of places) if (isBetween(nearest.key, place.key, key)) nearest = place;
    return { place: nearest, stage };
  }
}
