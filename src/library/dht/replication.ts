/**
 * Decides which node owns a partition and which nodes have copies, and moves partitions between nodes.
 *
 * Each partition has one owner, which handles all requests for it. The next nodes on the overlay have copies. A node
 * that the overlay makes responsible asks its neighbours for the partition. The owner first gives it a copy and then
 * makes it the owner. If the owner is gone, a node with a copy becomes the owner first. Copies follow a new owner only
 * if they are not further than its own copy, and a copy that follows it refuses the old owner. So everything that all
 * copies have confirmed is kept.
 *
 * The *heir* is the node that the overlay has made responsible and that waits for the partition. An *epoch* identifies
 * one ownership, and a replica is *whole* once it has all the contents (partition.ts).
 */
import { Rejection, type Messages, type Outcome } from "maceken";
import type { Overlay } from "../overlay/overlay.ts";
import { Copies, type Node, type Refusal, type ReplicationOptions } from "./copies.ts";
import {
  Copy,
  epochAfter,
  isFurther,
  Ownership,
  sizeOf,
  type Asked,
  type Epoch,
  type Partition,
  type PartitionApi,
  type Replica,
  type Request,
  type Search,
} from "./partition.ts";

/** How much of a partition is sent in one message: small enough for a short turn. A single value may be larger. */
const chunkBytes = 256 * 1024;

/**
 * How often a request may be forwarded. The owner may change while a request is on its way, but not this often. If two
 * nodes each believe that the other is the owner, one of them has lost its data, or its peers have given it up.
 */
const maxForwards = 8;

const fromPeers = { from: "peers" } as const;

export abstract class Replication extends Copies implements PartitionApi {
  static override readonly messages: Messages<Replication, PartitionApi> = {
    ...Copies.messages,
    serve: fromPeers,
    claim: fromPeers,
    searchAgain: fromPeers,
    own: fromPeers,
  };

  constructor(overlay: Overlay, options: ReplicationOptions) {
    super(overlay, options);
    // Nodes that are members from the beginning own the partitions that they are responsible for. Nodes that join later
    // ask for them.
    for (let index = 0; index < options.partitions; index++) {
      if (!overlay.isResponsible(this.placeOf(index))) continue;
      const partition = this.partition(index);
      partition.copy = new Copy();
      this.#beginOwning(partition);
    }
  }

  neighboursChanged() {
    for (const [index, partition] of this.partitions) {
      const { ownership } = partition;
      if (ownership === null) continue;
      if (!this.overlay.isMember) ownership.heir = this.near(partition)[0] ?? null;
      if (ownership.wanted !== null) this.#arrange(partition, ownership);
      this.#handOver(this.partition(index), ownership);
    }
    for (let index = 0; index < this.options.partitions; index++) {
      if (
        this.partitions.get(index)?.ownership == null &&
        this.overlay.isMember &&
        this.overlay.isResponsible(this.placeOf(index))
      )
        this.#seek(this.partition(index));
    }
    for (const partition of this.partitions.values()) if (partition.waiting.length > 0) this.#resume(partition);
  }

  // ---- requests

  /** Called by the node that the client asked, or by a node that forwards the request. */
  serve(request: Request, passed = 0): unknown {
    const partition = this.partition(this.indexOf(request.key));
    const isLost = passed > maxForwards && partition.ownership === null;
    if (isLost && !this.isResponsible(partition))
      throw new Rejection(`nobody owns partition ${partition.index}`, { code: "NO_OWNER" });
    const answer = this.turn.event<unknown>();
    if (isLost) {
      partition.owner = null;
      this.#seek(partition);
    }
    this.#handle(partition, { request, answer, passed: isLost ? 0 : passed });
    return answer;
  }

  #handle(partition: Partition, asked: Asked) {
    const { ownership, owner } = partition;
    if (ownership !== null && this.#isEstablished(partition, ownership) && !this.#isLeaving(partition, ownership))
      this.#act(partition, ownership, asked);
    else if (
      ownership === null &&
      owner !== null &&
      owner !== this.self &&
      (!this.isResponsible(partition) || this.near(partition).includes(owner))
    )
      this.turn.when(owner.serve(asked.request, asked.passed + 1), this.#onServed, asked);
    else partition.waiting = [...partition.waiting, asked];
  }

  #onServed(outcome: Outcome<unknown>, { answer }: Asked) {
    if (outcome.ok) answer.resolve(outcome.value);
    else answer.reject(outcome.error);
  }

  /** Handles again the requests that wait for an owner. */
  #resume(partition: Partition) {
    const { waiting } = partition;
    partition.waiting = [];
    for (const asked of waiting) this.#handle(partition, asked);
  }

  /**
   * Handles a request on the owner. A read also asks the copies if they have not confirmed anything for a while: there
   * might be another owner.
   */
  #act(partition: Partition, ownership: Ownership, { request, answer, passed }: Asked) {
    const copy = partition.copy!;
    const now = this.turn.now();
    const isRead = request.kind === "get";
    const isSent = !isRead || now - ownership.confirmedAt >= this.options.leaseMs;
    if (isSent) {
      copy.change(request);
      copy.last = { epoch: partition.epoch, number: copy.last.number + 1 };
      const { number } = copy.last;
      for (const replica of ownership.replicas.values())
        this.turn.when(
          replica.node.change(partition.index, partition.epoch, number, request),
          this.#onChanged,
          partition,
          ownership,
          replica,
          number,
        );
    }
    const value = isRead ? copy.entries.get(request.key) : undefined;
    ownership.pending.push({ request, answer, passed, value, number: copy.last.number, sentAt: isSent ? now : null });
    this.#release(partition, ownership);
  }

  #onChanged(outcome: Outcome<void>, partition: Partition, ownership: Ownership, replica: Replica, number: number) {
    if (!this.#isCurrent(outcome, partition, ownership, replica)) return;
    replica.confirmed = number;
    this.#release(partition, ownership);
  }

  /** Answers the requests whose changes all copies have. */
  #release(partition: Partition, ownership: Ownership) {
    const { replicas, pending, wanted } = ownership;
    const whole = [...replicas.values()].filter(({ isWhole }) => isWhole);
    if (whole.length < (wanted?.length ?? 0)) return;
    const safe = Math.min(partition.copy!.last.number, ...whole.map(({ confirmed }) => confirmed));
    const over = pending.findIndex(({ number }) => number > safe);
    for (const { answer, value, sentAt } of pending.splice(0, over < 0 ? pending.length : over)) {
      if (sentAt !== null) ownership.confirmedAt = sentAt;
      answer.resolve(value);
    }
    this.#handOver(partition, ownership);
  }

  // ---- copies, as their owner sees them

  /** Gives a copy to each node that should have one. Other nodes lose theirs, but only after that. */
  #arrange(partition: Partition, ownership: Ownership) {
    const { replicas, heir } = ownership;
    const near = this.near(partition);
    const wanted = near.slice(0, this.options.replicas - 1);
    ownership.wanted = wanted;
    for (const node of wanted) if (!replicas.has(node)) this.#enlist(partition, ownership, node);
    const isComplete = wanted.every((node) => replicas.get(node)!.isWhole);
    for (const node of replicas.keys()) {
      if (
        wanted.includes(node) ||
        (node === heir && !this.isResponsible(partition)) ||
        (near.includes(node) && !isComplete)
      )
        continue;
      replicas.delete(node);
      node.drop(partition.index, partition.epoch);
    }
    this.#release(partition, ownership);
  }

  /** Asks a node to keep a copy of the partition. */
  #enlist(partition: Partition, ownership: Ownership, node: Node) {
    const { index, epoch } = partition;
    const { last } = partition.copy!;
    const replica: Replica = { node, isFollowing: false, isWhole: false, confirmed: 0, keys: [], sent: 0 };
    ownership.replicas.set(node, replica);
    this.turn.when(
      node.follow(index, epoch, this.self, last),
      this.#onFollowing,
      partition,
      ownership,
      replica,
      last.number,
    );
  }

  #onFollowing(
    outcome: Outcome<boolean>,
    partition: Partition,
    ownership: Ownership,
    replica: Replica,
    number: number,
  ) {
    if (!this.#isCurrent(outcome, partition, ownership, replica)) return;
    replica.isFollowing = true;
    if (outcome.value === true) this.#onWhole(outcome, partition, ownership, replica, number);
    else {
      replica.keys = [...partition.copy!.entries.keys()];
      this.#fill(partition, ownership, replica);
    }
    this.#resume(partition);
  }

  /** Sends the contents, one chunk after the other. Changes made in the meantime are sent as changes. */
  #fill(partition: Partition, ownership: Ownership, replica: Replica) {
    const { index, epoch } = partition;
    const { entries, end } = partition.copy!;
    const contents: [string, unknown][] = [];
    for (let bytes = 0; replica.sent < replica.keys.length && bytes < chunkBytes; replica.sent++) {
      const key = replica.keys[replica.sent]!;
      if (!entries.has(key)) continue;
      contents.push([key, entries.get(key)]);
      bytes += sizeOf(key) + sizeOf(entries.get(key));
    }
    if (replica.sent < replica.keys.length)
      this.turn.when(replica.node.fill(index, epoch, contents, null), this.#onFilled, partition, ownership, replica);
    else
      this.turn.when(
        replica.node.fill(index, epoch, contents, end),
        this.#onWhole,
        partition,
        ownership,
        replica,
        end.last.number,
      );
  }

  #onFilled(outcome: Outcome<void>, partition: Partition, ownership: Ownership, replica: Replica) {
    if (this.#isCurrent(outcome, partition, ownership, replica)) this.#fill(partition, ownership, replica);
  }

  #onWhole(outcome: Outcome<unknown>, partition: Partition, ownership: Ownership, replica: Replica, number: number) {
    if (!this.#isCurrent(outcome, partition, ownership, replica)) return;
    replica.isWhole = true;
    replica.keys = [];
    replica.confirmed = Math.max(replica.confirmed, number);
    if (ownership.wanted === null) this.#handOver(partition, ownership);
    else this.#arrange(partition, ownership);
  }

  /** Whether an answer still matters. A refusal ends this node's ownership. */
  #isCurrent(outcome: Outcome<unknown>, partition: Partition, ownership: Ownership, replica: Replica): boolean {
    if (partition.ownership !== ownership || ownership.replicas.get(replica.node) !== replica) return false;
    if (outcome.ok) return true;
    if (!(outcome.error instanceof Rejection)) return false;
    const { epoch, owner, last } = outcome.error.details as Refusal;
    this.#stopOwning(partition, epoch, owner);
    if (this.isResponsible(partition)) this.#seek(partition, last !== null && isFurther(last, partition.copy!.last));
    return false;
  }

  // ---- changes of ownership

  #beginOwning(partition: Partition): Ownership {
    const ownership = new Ownership();
    partition.epoch = epochAfter(partition.epoch, this.overlay.own.key);
    partition.owner = this.self;
    partition.ownership = ownership;
    partition.incoming = null;
    partition.search = null;
    return ownership;
  }

  #stopOwning(partition: Partition, epoch: Epoch, owner: Node | null) {
    const { ownership } = partition;
    partition.ownership = null;
    // The node that refused may know no owner but this one. Then the next owner is the node that has claimed the
    // partition.
    partition.owner = owner === this.self ? (ownership?.heir ?? null) : owner;
    if (epoch > partition.epoch) partition.epoch = epoch;
    if (ownership !== null) {
      partition.waiting = [...ownership.pending, ...partition.waiting];
      if (ownership.heir !== null && ownership.heir !== owner) ownership.heir.searchAgain(partition.index);
    }
    this.#resume(partition);
  }

  protected giveWay(partition: Partition, epoch: Epoch, owner: Node) {
    if (partition.ownership !== null) this.turn.send(this.searchAgain, partition.index);
    this.#stopOwning(partition, epoch, owner);
  }

  /** Makes this node, which has a copy, the owner: the old owner is gone, or has named this node as the next one. */
  #succeed(partition: Partition): Ownership {
    const ownership = this.#beginOwning(partition);
    if (partition.copy!.last.number > 0) this.#arrange(partition, ownership);
    this.#resume(partition);
    return ownership;
  }

  /**
   * This node is responsible, and has to find the node that has the partition. `isBehind`: another node has changes
   * that this one does not have.
   */
  #seek(partition: Partition, isBehind = false) {
    const near = this.near(partition);
    this.#searchOn(partition, {
      known: [this.self, ...near],
      rest: isBehind ? near : [this.self, ...near],
      isBehind,
      epoch: partition.epoch,
    });
  }

  /**
   * Asks one node after the other. The first round searches for the owner, or for a copy whose owner is gone. If there
   * is neither, nobody owns the partition, and the second round takes any copy.
   */
  #searchOn(partition: Partition, { known, rest: [next, ...rest], isBehind, epoch }: Search) {
    const search = { known, rest, isBehind, epoch };
    partition.search = search;
    if (next === undefined) {
      // Another node has made this one a copy in the meantime.
      if (partition.epoch !== epoch) return this.#seek(partition);
      if (known.length === 0) return this.#beginAnew(partition);
      const near = this.near(partition);
      this.#searchOn(partition, {
        known: [],
        rest: isBehind ? [...near, this.self] : [this.self, ...near],
        isBehind,
        epoch,
      });
    } else if (next !== this.self)
      this.turn.when(next.claim(partition.index, this.self, known), this.#onClaimed, partition, search);
    else if (mayRise(partition, known)) this.#succeed(partition);
    else this.#searchOn(partition, search);
  }

  #onClaimed(outcome: Outcome<Node | null>, partition: Partition, search: Search) {
    if (partition.search !== search || partition.ownership !== null) return;
    if (!outcome.ok || outcome.value === null) return this.#searchOn(partition, search);
    partition.owner = outcome.value;
    this.#resume(partition);
  }

  /** No neighbour has a copy: the partition was never used, or all nodes that had one are gone. */
  #beginAnew(partition: Partition) {
    const { incoming } = partition;
    if (incoming === null) {
      partition.copy = new Copy();
      this.#succeed(partition);
    } else if (Number.isFinite(this.options.retryMs))
      this.turn.schedule(this.#onNothing, this.options.retryMs, partition, incoming, incoming.entries.size);
  }

  /** An owner that is not a neighbour had begun to fill this copy. If nothing more has come from it, it is gone. */
  #onNothing(partition: Partition, incoming: Copy, size: number) {
    if (partition.incoming === incoming && incoming.entries.size === size) partition.incoming = null;
    this.searchAgain(partition.index);
  }

  searchAgain(index: number) {
    const partition = this.partition(index);
    if (partition.ownership === null && this.isResponsible(partition)) this.#seek(partition);
  }

  claim(index: number, heir: Node, known: readonly Node[]): Node | null {
    const partition = this.partition(index);
    if (partition.ownership === null && !mayRise(partition, known)) return null;
    const ownership = partition.ownership ?? this.#succeed(partition);
    ownership.heir = heir;
    this.#handOver(partition, ownership);
    return this.self;
  }

  /** Hands the partition to the heir, as soon as the heir has a copy and no request is pending. */
  #handOver(partition: Partition, ownership: Ownership) {
    const { heir, replicas, pending } = ownership;
    if (heir === null || this.isResponsible(partition) || partition.ownership !== ownership) return;
    if (!replicas.has(heir)) return this.#enlist(partition, ownership, heir);
    if (!this.#isLeaving(partition, ownership) || pending.length > 0) return;
    heir.own(
      partition.index,
      partition.epoch,
      [...replicas.keys()].filter((node) => node !== heir),
    );
    this.#stopOwning(partition, partition.epoch, heir);
  }

  /**
   * Whether changes may be made in this epoch. They have to wait until all nodes that should have copies follow,
   * because one change makes a copy count as further than all copies of earlier epochs.
   */
  #isEstablished(partition: Partition, ownership: Ownership): boolean {
    if (ownership.isEstablished) return true;
    if (ownership.wanted === null) this.#arrange(partition, ownership);
    ownership.isEstablished = ownership.wanted!.every((node) => ownership.replicas.get(node)!.isFollowing);
    return ownership.isEstablished;
  }

  /** Whether this node is about to hand the partition over. Then it only finishes the requests that it has begun. */
  #isLeaving(partition: Partition, { heir, replicas }: Ownership): boolean {
    return heir !== null && replicas.get(heir)?.isWhole === true && !this.isResponsible(partition);
  }

  own(index: number, epoch: Epoch, replicas: readonly Node[]) {
    const partition = this.partition(index);
    if (
      partition.epoch !== epoch ||
      partition.ownership !== null ||
      partition.copy === null ||
      partition.incoming !== null
    )
      return;
    const ownership = this.#succeed(partition);
    if (partition.copy.last.number > 0)
      for (const node of replicas) if (!ownership.replicas.has(node)) this.#enlist(partition, ownership, node);
    if (!this.overlay.isMember) this.neighboursChanged();
  }
}

/** Whether a copy may become the owner: only if the responsible node does not know the present owner. */
function mayRise({ copy, owner }: Partition, known: readonly Node[]): boolean {
  return copy !== null && (owner === null || !known.includes(owner));
}
