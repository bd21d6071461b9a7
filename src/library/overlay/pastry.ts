/**
 * Pastry (Rowstron and Druschel, Middleware 2001), maintained like Bamboo (Rhea et al., USENIX ATC 2004). A node knows
 * its neighbours on either side, the leaf set, and for longer distances it has a routing table by prefixes. It compares
 * both with those of other nodes periodically, and repairs nothing in a hurry. A node is responsible for the keys to
 * which it is the nearest. Routes take about log16 N hops among N nodes.
 *
 * A node that joins takes over everything that it is told. A member adds only nodes that have answered or called it
 * themselves: otherwise nodes that are gone would be passed around for ever.
 *
 * A `Place` is a node's key with a ref to it. `this.question(kind, place, method, …)` sends a message to that node, and
 * `answered` later gets the kind with the answer, or with undefined if that node is gone (overlay-node.ts).
 */
import { milliseconds, type DurationLike, type Messages, validateOptions } from "maceken";
import { sharedDigits, type Key } from "./key.ts";
import { LeafSet, nearestOf } from "./leaf-set.ts";
import { indexAt, type Founders, type OverlayApi, type Place, type Stage } from "./overlay.ts";
import { OverlayNode, whenMember, type Hop } from "./overlay-node.ts";
import { RoutingTable } from "./routing-table.ts";

/**
 * The ring that a `Pastry` belongs to, and how often it refreshes its tables.
 * @example
 * const founders = foundersOf(["ann", "ben", "cem", "dora", "eve"]);
 * app({ version: 1 }).service(
 *   "overlay",
 *   () => new Pastry({ founders, side: 4, periodMs: 30_000 }),
 * );
 */
export interface PastryOptions<Time extends DurationLike = number> {
  /** The members that exist from the beginning: at least one. All other nodes join. */
  readonly founders: Founders;
  /**
   * How many neighbours a node knows on either side: its leaf set. One less may vanish at once. For a hash table, use at
   * least its number of copies. Default 4.
   */
  readonly side?: number | undefined;
  /** How often a node asks its next neighbour, in turn, which nodes it knows. Infinity: never. Default 30 s. */
  readonly periodMs?: Time | undefined;
  /** How often a node asks the next node of its routing table, in turn. Infinity: never. Default 20 s. */
  readonly tableMs?: Time | undefined;
  /**
   * A node that has not answered a question for this long is believed to be gone for good. Infinity: only nodes that
   * are declared gone are. Default 10 minutes.
   */
  readonly goneAfterMs?: Time | undefined;
}

/**
 * The nodes that a node reports to another one with a certain key.
 * @group Supporting types
 */
export interface Acquaintances {
  /** Its neighbours on the ring. */
  readonly leaves: readonly Place<PastryApi>[];
  /** The row of its routing table that both nodes can use. */
  readonly row: readonly Place<PastryApi>[];
}

/**
 * Messages between nodes, in addition to those of every overlay.
 * @group Supporting types
 */
export interface PastryApi extends OverlayApi {
  /** The nodes that this one knows and that a node with this key can use. */
  look(key: Key): Acquaintances;
  /**
   * Like `look`, and the receiver knows the caller from then on: the caller is a member, or becomes one as soon as it
   * has the answer.
   */
  meet(place: Place<PastryApi>): Acquaintances;
  /** The node with that key has departed. */
  farewell(key: Key): void;
}

/**
 * An overlay: each node is responsible for the keys to which its own is the nearest. Pastry (Rowstron and Druschel, 2001), maintained like Bamboo
 * (2004).
 *
 * In simulated rings of 200 and 1,000 nodes, a lookup takes 1.9 and 2.5 hops on average, which is the paper's log16 N.
 * `replicas` are the nodes nearest to the key.
 *
 * A node counts as gone after `depart`, `declareGone(key)` or `maceken peers forget`, when a failure detector says so,
 * or when it has not answered for `goneAfterMs`. If the verdict was wrong, the node takes its place again when it is
 * back.
 *
 * When all messages about joins and departures have arrived and each neighbour has been asked, exactly one node
 * considers itself responsible for each key, and every leaf set is correct. Until then:
 *
 * - Every message arrives, whatever the nodes on its way know: each hop shares more digits with the key than the one
 *   before, or is nearer to it. The message is delivered once, at a node that considered itself responsible, or at the
 *   heir of one that has departed.
 * - When a node joins, the neighbour that lets it in gives up the keys nearer to the new node at once. Messages to them
 *   wait there for as long as an answer takes. The neighbour on the other side learns of it one message later; until
 *   then both are responsible for the keys between them.
 * - When a node departs, it tells the nodes that it knows. It forwards the messages of those that have not heard yet.
 * - When a node disappears, its neighbours notice when it is their turn to ask it: after 2 × `side` periods and
 *   `goneAfterMs` at the latest. Messages to its keys in the meantime wait for it, and are lost with it.
 * - When a node is wrongly considered gone, both the node and its neighbours are responsible for its keys. The question
 *   that it did not answer still reaches it when it is back, and its answer restores its place. In the same way, rings
 *   that a long partition has separated become one again.
 * - When a node considers all others gone, it stands alone and is responsible for every key until it hears from one of
 *   them.
 * @example
 * const founders = foundersOf(["ann", "ben", "cem", "dora", "eve"]);
 * app({ version: 1 })
 *   .service("overlay", () => new Pastry({ founders }))
 *   .service("table", ({ overlay }) => new Dht(overlay));
 */
export class Pastry extends OverlayNode<PastryApi> implements PastryApi {
  /** The messages of this service. */
  static override readonly messages: Messages<Pastry, PastryApi> = {
    ...OverlayNode.messages,
    look: whenMember,
    meet: whenMember,
    farewell: { from: "peers" },
  };
  /** The neighbours on either side. */
  readonly leaves: LeafSet<PastryApi>;
  /** Nodes further away. */
  readonly table: RoutingTable<PastryApi>;
  readonly #options: { readonly periodMs: number; readonly tableMs: number };
  /** Nodes that have been asked and have not answered yet. */
  readonly #asked = new Set<Key>();
  #nextLeaf = 0;
  #nextEntry = 0;

  constructor(options: PastryOptions<DurationLike>) {
    validateOptions("Pastry", options, {
      founders: ["a list", "an object"],
      side: "a number",
      periodMs: "a duration",
      tableMs: "a duration",
      goneAfterMs: "a duration",
    });
    const { founders, side = 4, periodMs = 30_000, tableMs = 20_000, goneAfterMs = 600_000 } = options;
    super(milliseconds(goneAfterMs));
    this.#options = { periodMs: milliseconds(periodMs), tableMs: milliseconds(tableMs) };
    this.leaves = new LeafSet(this.own, side);
    this.table = new RoutingTable(this.own.key);
    const at = indexAt(founders, this.own.key);
    if (founders[at]?.key === this.own.key) this.#found(founders, at);
  }

  /**
   * Makes this node a member of the initial ring, with the leaf set and routing table that follow from the list of
   * founders.
   */
  #found(founders: Founders, at: number) {
    const founder = (index: number) => founders[(index + founders.length) % founders.length]!;
    this.phase = "member";
    for (let far = 1; far <= this.leaves.side; far++)
      for (const { node } of [founder(at - far), founder(at + far)]) this.leaves.add(this.placeOf(node));
    const { key } = this.own;
    const rows =
      founders.length === 1
        ? 0
        : 1 + Math.max(sharedDigits(key, founder(at - 1).key), sharedDigits(key, founder(at + 1).key));
    for (let row = 0; row < rows; row++) {
      for (let digit = 0; digit < 16; digit++) {
        // Nodes choose different entries, so that no node is on every route.
        const start = key.slice(0, row) + digit.toString(16);
        if (key.startsWith(start)) continue;
        const index = indexAt(founders, start + key.slice(row + 1));
        const chosen = [founder(index), founder(index - 1)].find((each) => each.key.startsWith(start));
        if (chosen !== undefined) this.table.add(this.placeOf(chosen.node));
      }
    }
  }

  /** Called when the node is created. */
  born() {
    if (this.isMember) this.begin();
  }

  protected begin() {
    const { periodMs, tableMs } = this.#options;
    if (periodMs !== Infinity) this.turn.every(this.#onTime, periodMs);
    if (tableMs !== Infinity) this.turn.every(this.#onTableTime, tableMs);
  }

  // ---- joining and departing

  protected enter(known: Place<PastryApi>) {
    this.question("walk", known, "look", this.own.key);
  }

  /**
   * Walks from node to node, as long as there is one nearer to this node's key. It takes rows from all of them, and the
   * leaf set from the last.
   */
  #onWalk(place: Place<PastryApi>, told: Acquaintances | undefined) {
    if (told === undefined) return this.failedToJoin();
    // Other nodes may know this one already, from an earlier try.
    const all = [place, ...told.leaves, ...told.row].filter(({ key }) => key !== this.own.key);
    for (const each of all) this.table.add(each);
    const nearest = nearestOf(all, this.own.key)!;
    if (nearest.key === place.key) this.question("last", place, "meet", this.own);
    else this.enter(nearest);
  }

  /**
   * If a node departs between being asked and being met, this node cannot join through it: two nodes could have joined
   * through it, and would never meet.
   */
  #onLast(place: Place<PastryApi>, told: Acquaintances | undefined) {
    if (told === undefined) return this.failedToJoin();
    for (const each of [place, ...told.leaves]) this.leaves.add(each);
    this.joined();
    for (const each of this.#known) if (each.key !== place.key) this.#ask(each);
  }

  override depart() {
    for (const { ref } of this.#known) ref.farewell(this.own.key);
    super.depart();
  }

  farewell(key: Key) {
    this.forget(key);
  }

  // ---- knowing other nodes

  /** All nodes that this one knows, each once. */
  get #known(): readonly Place<PastryApi>[] {
    return [...this.leaves.members, ...this.table.places.filter(({ key }) => !this.leaves.has(key))];
  }

  /** The nodes that this one knows and that a node with this key can use. */
  look(key: Key): Acquaintances {
    this.demandMember();
    return { leaves: this.leaves.members, row: this.table.row(key) };
  }

  meet(place: Place<PastryApi>): Acquaintances {
    const told = this.look(place.key);
    this.#take(place);
    return told;
  }

  /** Adds a node that has answered, or has called this one. */
  #take(place: Place<PastryApi>) {
    this.table.add(place);
    if (this.leaves.add(place)) this.changed();
  }

  #ask(place: Place<PastryApi>) {
    if (this.#asked.has(place.key)) return;
    this.#asked.add(place.key);
    this.question("meet", place, "meet", this.own);
  }

  protected answered(kind: string, place: Place<PastryApi>, answer: unknown) {
    const told = answer as Acquaintances | undefined;
    if (this.phase === "joining") return kind === "walk" ? this.#onWalk(place, told) : this.#onLast(place, told);
    if (kind === "walk" && told !== undefined) return this.#ask(place);
    this.#asked.delete(place.key);
    if (told === undefined) return;
    this.#take(place);
    for (const each of this.leaves.missing(told.leaves)) this.#ask(each);
    for (const each of told.row) if (this.table.isOpen(each.key)) this.#ask(each);
  }

  #onTime() {
    const { members } = this.leaves;
    if (!this.isMember || members.length === 0) return;
    this.#nextLeaf = (this.#nextLeaf + 1) % members.length;
    this.#ask(members[this.#nextLeaf]!);
  }

  #onTableTime() {
    const { places } = this.table;
    if (!this.isMember || places.length === 0) return;
    this.#nextEntry = (this.#nextEntry + 1) % places.length;
    this.#ask(places[this.#nextEntry]!);
  }

  protected forget(key: Key) {
    this.table.remove(key);
    if (this.leaves.remove(key)) this.changed();
  }

  /**
   * If the verdict is wrong, the question waits until the node is back, and the answer gives the node its place back.
   */
  override declareGone(key: Key) {
    const place = this.#known.find((each) => each.key === key);
    super.declareGone(key);
    if (place !== undefined) this.#ask(place);
  }

  protected override answeredLate(kind: string, place: Place<PastryApi>, answer: unknown) {
    this.answered(kind, place, answer);
  }

  // ---- routing

  isResponsible(key: Key): boolean {
    return this.isMember && this.leaves.nearest(key) === this.own;
  }

  /** The nodes nearest to the key. */
  replicas(key: Key, count: number): readonly Place<PastryApi>[] {
    const left = [this.own, ...this.leaves.members];
    return Array.from(
      { length: Math.min(count, left.length) },
      () => left.splice(left.indexOf(nearestOf(left, key)!), 1)[0]!,
    );
  }

  /**
   * While the stage is "ahead", each node has more digits in common with the key than the one before. After that, each
   * node is nearer to the key. So every route ends.
   */
  protected nextHop(key: Key, stage: Stage): Hop<PastryApi> | undefined {
    if (!this.isMember) {
      const heir = nearestOf(this.#known, key);
      return heir && { place: heir, stage: "here" };
    }
    if (stage === "here") return undefined;
    const next = stage === "ahead" && !this.leaves.covers(key) ? this.table.towards(key) : undefined;
    if (next !== undefined) return { place: next, stage };
    const nearest = nearestOf([this.own, ...this.#known], key)!;
    return nearest === this.own ? undefined : { place: nearest, stage: "last" };
  }
}
