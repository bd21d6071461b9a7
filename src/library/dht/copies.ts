/**
 * The copies of partitions that a node keeps for their owners. A copy is replaced as a whole, or follows its owner
 * change by change. Once a copy follows a later owner, it refuses the earlier ones. Epochs act as fencing tokens here.
 * A copy never follows an owner that is behind it. How a node becomes the owner is in replication.ts.
 *
 * An *epoch* identifies one ownership of a partition, and grows with each new owner. A *position* is the version of a
 * copy. A partition's *place* is the key in the middle of its range (partition.ts).
 */
import { ref, Rejection, Service, type Messages, type Ref } from "maceken";
import { keyOf, type Key } from "../overlay/key.ts";
import type { Overlay } from "../overlay/overlay.ts";
import {
  Copy,
  isFurther,
  middleOfRange,
  Partition,
  type Contents,
  type End,
  type Epoch,
  type PartitionApi,
  type Position,
  type Request,
} from "./partition.ts";

export type Node = Ref<PartitionApi>;

/** Why a node refuses to follow: it knows a later owner, or has changes that the asking node does not have. */
export interface Refusal {
  readonly code: "SUPERSEDED";
  readonly epoch: Epoch;
  readonly owner: Node | null;
  /** The position of its copy, if it has one. */
  readonly last: Position | null;
}

export interface ReplicationOptions {
  readonly replicas: number;
  readonly partitions: number;
  readonly leaseMs: number;
  readonly retryMs: number;
}

type CopyApi = Pick<PartitionApi, "follow" | "fill" | "change" | "drop">;

const fromPeers = { from: "peers" } as const;

export abstract class Copies extends Service implements CopyApi {
  static readonly messages: Messages<Copies, CopyApi> = {
    follow: fromPeers,
    fill: fromPeers,
    change: fromPeers,
    drop: fromPeers,
  };
  readonly overlay: Overlay;
  /** The partitions that this node owns, copies or has been asked about, by number. */
  readonly partitions = new Map<number, Partition>();
  protected readonly self: Node;
  protected readonly options: ReplicationOptions;

  constructor(overlay: Overlay, options: ReplicationOptions) {
    super();
    this.overlay = overlay;
    this.options = options;
    this.self = ref<Copies>(this) as Ref<object> as Node;
  }

  /** Called when there is a later owner. Requests that wait on this node are forwarded to that owner. */
  protected abstract giveWay(partition: Partition, epoch: Epoch, owner: Node): void;

  // ---- where things are

  protected placeOf(index: number): Key {
    return middleOfRange(index, this.options.partitions);
  }

  protected indexOf(name: string): number {
    return Math.floor((Number.parseInt(keyOf(name).slice(0, 8), 16) / 2 ** 32) * this.options.partitions);
  }

  protected partition(index: number): Partition {
    return this.partitions.getOrInsertComputed(index, () => new Partition(index, this.placeOf(index)));
  }

  /**
   * The other nodes that would become responsible for the partition, as far as the overlay knows, the next one first.
   */
  protected near({ place }: Partition): readonly Node[] {
    const service = this.self.address.split("/")[1]!;
    const nodes = this.overlay
      .replicas(place, Number.POSITIVE_INFINITY)
      .map((each) => ref<object>(`${each.ref.address.split("/")[0]!}/${service}`) as Node);
    return [...new Set(nodes)].filter((node) => node !== this.self);
  }

  protected isResponsible({ place }: Partition): boolean {
    return this.overlay.isMember && this.overlay.isResponsible(place);
  }

  // ---- copies, as seen by the nodes that keep them

  follow(index: number, epoch: Epoch, owner: Node, last: Position): boolean {
    const partition = this.partition(index);
    if (epoch < partition.epoch || (partition.copy !== null && isFurther(partition.copy.last, last)))
      this.#refuse(partition);
    if (last.number === 0) partition.copy ??= new Copy();
    const isSame = partition.copy !== null && !isFurther(last, partition.copy.last);
    partition.incoming = isSame ? null : new Copy();
    this.giveWay(partition, epoch, owner);
    return isSame;
  }

  fill(index: number, epoch: Epoch, contents: Contents, end: End | null) {
    const partition = this.#followed(index, epoch);
    const { incoming } = partition;
    if (incoming === null) this.#refuse(partition);
    for (const [key, value] of contents) incoming.entries.set(key, value);
    if (end === null) return;
    incoming.complete(end);
    partition.copy = incoming;
    partition.incoming = null;
  }

  change(index: number, epoch: Epoch, number: number, request: Request) {
    const partition = this.#followed(index, epoch);
    const copy = partition.incoming ?? partition.copy;
    if (copy === null) this.#refuse(partition);
    copy.change(request);
    copy.last = { epoch, number };
  }

  drop(index: number, epoch: Epoch) {
    const partition = this.partition(index);
    if (partition.epoch !== epoch || partition.ownership !== null) return;
    partition.copy = null;
    partition.incoming = null;
  }

  #followed(index: number, epoch: Epoch): Partition {
    const partition = this.partition(index);
    if (partition.epoch !== epoch || partition.ownership !== null) this.#refuse(partition);
    return partition;
  }

  #refuse({ index, epoch, owner, copy }: Partition): never {
    throw new Rejection(`partition ${index} has another owner`, {
      code: "SUPERSEDED",
      epoch,
      owner,
      last: copy?.last ?? null,
    } satisfies Refusal);
  }
}
