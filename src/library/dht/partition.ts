/**
 * A partition of the keys: a range of the ring that is owned, copied and handed over as one. This file has what a node
 * knows about a partition, and how its contents change. These are values inside the state of a service; nothing here
 * sends messages.
 */
import type { DurableEvent, Ref } from "maceken";
import type { Key } from "../overlay/key.ts";

/**
 * Identifies one ownership of a partition: how many owners there have been, and the key of the owner's node. It grows
 * with every owner, and no two owners have the same.
 */
export type Epoch = string;

const epochDigits = 8;

export function epochAfter(epoch: Epoch, owner: Key): Epoch {
  return (Number.parseInt(epoch.slice(0, epochDigits) || "0", 16) + 1).toString(16).padStart(epochDigits, "0") + owner;
}

/**
 * The version of a copy: its last change, and the epoch in which that was made. Equal positions mean equal contents.
 */
export interface Position {
  readonly epoch: Epoch;
  /** The number of the change; 0 if nothing was ever changed. */
  readonly number: number;
}

export function isFurther(a: Position, b: Position): boolean {
  return a.epoch === b.epoch ? a.number > b.number : a.epoch > b.epoch;
}

/** A client's request, on its way to the owner. `origin` and `number` identify it when it is sent again. */
export interface Request {
  readonly kind: "get" | "put" | "remove";
  readonly key: string;
  readonly value?: unknown;
  readonly origin: string;
  readonly number: number;
  /** All requests of this origin with a smaller number are finished. */
  readonly oldest: number;
}

/** A request that a node has received, with the answer that it owes. */
export interface Asked {
  readonly request: Request;
  readonly answer: DurableEvent<unknown>;
  /** How often the request was forwarded to a node that was believed to be the owner. */
  readonly passed: number;
}

/**
 * Returns the key in the middle of one of `count` ranges of the ring. The node that is responsible for the middle is
 * responsible for the whole range.
 */
export function middleOfRange(index: number, count: number): Key {
  return Math.floor(((index + 0.5) / count) * 2 ** 32)
    .toString(16)
    .padStart(8, "0")
    .padEnd(32, "0");
}

/** Messages between the nodes that own, copy or search for a partition. A partition is identified by its number. */
export interface PartitionApi {
  serve(request: Request, passed?: number): unknown;
  /**
   * Sent by the node that is now responsible for the partition (`heir`), with its neighbours (`known`). Returns the
   * receiver if it is the owner or becomes it, and otherwise null.
   */
  claim(index: number, heir: Ref<PartitionApi>, known: readonly Ref<PartitionApi>[]): Ref<PartitionApi> | null;
  /** Tells the responsible node that the sender no longer owns the partition, and could not hand it over. */
  searchAgain(index: number): void;
  /** The owner asks the receiver to keep a copy. Returns whether the receiver already has the same contents. */
  follow(index: number, epoch: Epoch, owner: Ref<PartitionApi>, last: Position): boolean;
  /** Sends one chunk of the contents. The last chunk comes with the position of the whole copy. */
  fill(index: number, epoch: Epoch, contents: Contents, end: End | null): void;
  change(index: number, epoch: Epoch, number: number, request: Request): void;
  /** Hands ownership to the receiver. `replicas` are the nodes that have copies. */
  own(index: number, epoch: Epoch, replicas: readonly Ref<PartitionApi>[]): void;
  /** Tells the receiver that its copy is not needed any more. */
  drop(index: number, epoch: Epoch): void;
}

/** Which requests of one origin have changed a partition already. */
interface Done {
  readonly oldest: number;
  readonly numbers: readonly number[];
}

export type Contents = readonly (readonly [string, unknown])[];
/** The data that complete a copy besides its entries. */
export interface End {
  readonly last: Position;
  readonly done: readonly (readonly [string, Done])[];
}

/** Another node's copy, as its owner sees it. */
export interface Replica {
  readonly node: Ref<PartitionApi>;
  /** The replica follows this owner, and refuses earlier ones. */
  isFollowing: boolean;
  /** The replica has all the contents. */
  isWhole: boolean;
  /** The number of the last change that the replica is known to have. */
  confirmed: number;
  /** While the copy is being filled: the keys to send, and how many of them have been sent. */
  keys: readonly string[];
  sent: number;
}

/** A request that is answered once all copies have the changes that the owner had when it handled the request. */
export interface Pending extends Asked {
  readonly number: number;
  readonly value: unknown;
  /** When the replicas were asked. Null if nothing was sent to them. */
  readonly sentAt: number | null;
}

/** State that only the owner of a partition keeps. */
export class Ownership {
  readonly replicas = new Map<Ref<PartitionApi>, Replica>();
  readonly pending: Pending[] = [];
  /** The nodes that should have copies. Null until the partition is first used: an empty partition needs no copies. */
  wanted: readonly Ref<PartitionApi>[] | null = null;
  /** All nodes that should have copies follow this owner, so changes may be made in its epoch. */
  isEstablished = false;
  /** The lease: no other node can have become the owner before this time, or within `leaseMs` after it. */
  confirmedAt = Number.NEGATIVE_INFINITY;
  /** The node that is responsible now, and waits for the partition. */
  heir: Ref<PartitionApi> | null = null;
}

/** The neighbours that this node still has to ask for a partition. */
export interface Search {
  /**
   * The nodes that the responsible node knows. If the owner is one of them, it is not gone. If the list is empty, any
   * copy may become the owner.
   */
  readonly known: readonly Ref<PartitionApi>[];
  /** The nodes that are still to be asked, in order. */
  readonly rest: readonly Ref<PartitionApi>[];
  /** Another node has changes that this one does not have, so this node's own copy is considered last. */
  readonly isBehind: boolean;
  readonly epoch: Epoch;
}

/** The contents of a partition. */
export class Copy {
  last: Position = { epoch: "", number: 0 };
  readonly entries = new Map<string, unknown>();
  readonly #done = new Map<string, Done>();

  /**
   * Applies each request only once, however often it arrives: an origin sends a request again when it gets no answer.
   */
  change({ kind, key, value, origin, number, oldest }: Request) {
    if (kind === "get") return;
    const before = this.#done.get(origin) ?? { oldest: 0, numbers: [] };
    if (number < before.oldest || before.numbers.includes(number)) return;
    const from = Math.max(oldest, before.oldest);
    this.#done.set(origin, { oldest: from, numbers: [...before.numbers.filter((each) => each >= from), number] });
    if (kind === "put") this.entries.set(key, value);
    else this.entries.delete(key);
  }

  get end(): End {
    return { last: this.last, done: [...this.#done] };
  }

  complete({ last, done }: End) {
    this.last = last;
    for (const [origin, each] of done) this.#done.set(origin, each);
  }
}

export class Partition {
  readonly index: number;
  /** The key in the middle of the partition's range. */
  readonly place: Key;
  epoch: Epoch = "";
  /** The owner, as far as this node knows. */
  owner: Ref<PartitionApi> | null = null;
  /** Null except on the owner. */
  ownership: Ownership | null = null;
  copy: Copy | null = null;
  /**
   * Replaces `copy` once it is complete. Until then `copy` stays, so nothing is lost if the owner departs before the
   * end.
   */
  incoming: Copy | null = null;
  /** Requests that have arrived here and wait for an owner. */
  waiting: readonly Asked[] = [];
  search: Search | null = null;

  constructor(index: number, place: Key) {
    this.index = index;
    this.place = place;
  }
}

/** About how many bytes a value takes in a message. */
export function sizeOf(value: unknown): number {
  if (typeof value === "string") return 2 * value.length + 8;
  if (typeof value !== "object" || value === null) return 16;
  if (value instanceof ArrayBuffer || ArrayBuffer.isView(value)) return value.byteLength + 16;
  let size = 16;
  if (value instanceof Map) for (const [key, each] of value) size += sizeOf(key) + sizeOf(each);
  else if (value instanceof Set) for (const each of value) size += sizeOf(each);
  else for (const key of Object.keys(value)) size += 2 * key.length + sizeOf((value as Record<string, unknown>)[key]);
  return size;
}
