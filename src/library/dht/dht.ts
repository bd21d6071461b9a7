/**
 * A distributed hash table: put, get and remove by name, over any overlay. This file has the methods that clients call,
 * and takes a request to the owner of its partition and back. How owners are found, and how partitions are copied and
 * handed over, is in replication.ts.
 */
import {
  milliseconds,
  type DurationLike,
  ref,
  Rejection,
  type DurableEvent,
  type Messages,
  type Outcome,
  type Timer,
  validateOptions,
} from "maceken";
import type { Key } from "../overlay/key.ts";
import type { Overlay, OverlayUser } from "../overlay/overlay.ts";
import type { PartitionApi, Request } from "./partition.ts";
import { Replication } from "./replication.ts";

/**
 * How a `Dht` copies values and divides the keys.
 * @example
 * const founders = foundersOf(["ann", "ben", "cem", "dora", "eve"]);
 * app({ version: 1 })
 *   .service("overlay", () => new Chord({ founders }))
 *   .service("table", ({ overlay }) => new Dht(overlay, { replicas: 5 }));
 */
export interface DhtOptions<Time extends DurationLike = number> {
  /** How many nodes have each value. One less may depart at once without losing anything. Default 3. */
  readonly replicas?: number | undefined;
  /**
   * Into how many ranges the keys are divided. Choose several times as many as there will ever be nodes, and the same
   * number on all nodes. It can never change. Default 256.
   */
  readonly partitions?: number | undefined;
  /**
   * How long an owner answers reads without asking its copies, after they last confirmed a request. Must be less than
   * the time in which the overlay or a detector finds out that a node is gone. 0: it always asks. Default 60 s.
   */
  readonly leaseMs?: Time | undefined;
  /**
   * A request that is not answered for this long is sent again: it may have been with a node that has departed.
   * Infinity: never. Default 30 s.
   */
  readonly retryMs?: Time | undefined;
}

/**
 * The messages of a `Dht`, for clients and other services. A value can be anything that a message can carry.
 * @example
 * const table = client<HashTable>("http://127.0.0.1:8080/table");
 * await table.put("colour", "blue");
 */
export interface HashTable {
  /** Answered when all nodes that should have the value have it. */
  put(key: string, value: unknown): void;
  /** Undefined (`null` over HTTP) when there is no value. */
  get(key: string): unknown;
  /** Answered when no node has the value any more. */
  remove(key: string): void;
}

/** A request that has not been answered yet. */
interface Open {
  readonly number: number;
  readonly what: Pick<Request, "kind" | "key" | "value">;
  readonly answer: DurableEvent<unknown>;
  again: Timer | null;
}

/**
 * A hash table over many nodes: each value is on several of them, and survives the loss of all but one.
 *
 * Guarantees:
 * - Each key is linearizable. `get` returns the result of the latest `put` or `remove` that was acknowledged before it
 *   started, or of one that ran at the same time. This holds at every node, also while keys move to other nodes and
 *   after any crash.
 * - A `put` or `remove` is acknowledged when `replicas` nodes have it on disk, or all nodes if there are fewer.
 * - Each request takes effect once, even if it had to be repeated.
 * - Removed values stay removed. A copy is either replaced as a whole or follows its owner change by change; values are
 *   never merged. So there are no tombstones, and removals do not use up space.
 * - Up to `replicas` - 1 nodes may disappear for ever at the same time, without warning, and no value is lost.
 * - Wrong verdicts are corrected. If an owner was declared gone and comes back, its copies refuse its requests. So it
 *   finds out before it acknowledges a write, or answers a read after `leaseMs`. It forwards the requests that it has,
 *   and gets its keys back from the node that took its place.
 *
 * If all nodes that have a range of keys disappear before others have copies, the range starts again empty, and `get`
 * returns undefined. That is so if they disappear within the time that the overlay needs to notice (10 minutes by
 * default) plus the time for copying. Chord also must not lose all successors of a node at once.
 *
 * Requests without an owner wait until there is one. So with `goneAfterMs: Infinity`, a range waits until somebody
 * calls `declareGone`. For each partition, a node stores which writes of each sender it has seen, as long as they are
 * unanswered.
 * @example
 * const founders = foundersOf(["ann", "ben", "cem", "dora", "eve"]);
 * app({ version: 1 })
 *   .service("overlay", () => new Chord({ founders }))
 *   .service("table", ({ overlay }) => new Dht(overlay));
 */
export class Dht extends Replication implements OverlayUser {
  /** The messages of this service. */
  static override readonly messages: Messages<Dht, PartitionApi & HashTable> = {
    ...Replication.messages,
    put: true,
    get: true,
    remove: true,
  };
  readonly #name: string;
  readonly #origin: string;
  readonly #retryMs: number;
  /** In the order of their numbers. */
  readonly #open = new Set<Open>();
  #count = 0;

  constructor(overlay: Overlay, options: DhtOptions<DurationLike> = {}) {
    validateOptions("Dht", options, {
      replicas: "a number",
      partitions: "a number",
      leaseMs: "a duration",
      retryMs: "a duration",
    });
    const { replicas = 3, partitions = 256, leaseMs = 60_000, retryMs = 30_000 } = options;
    super(overlay, { replicas, partitions, leaseMs: milliseconds(leaseMs), retryMs: milliseconds(retryMs) });
    this.#retryMs = milliseconds(retryMs);
    this.#origin = ref<Dht>(this).address;
    this.#name = this.#origin.split("/")[1]!;
    overlay.register(this.#name, this);
  }

  /** Answered when all nodes that should have the value have it. */
  put(key: string, value: unknown): DurableEvent<void> {
    return this.#request({ kind: "put", key, value }) as DurableEvent<void>;
  }

  /** Undefined when there is no value. */
  get(key: string): DurableEvent<unknown> {
    return this.#request({ kind: "get", key });
  }

  /** Answered when no node has the value any more. */
  remove(key: string): DurableEvent<void> {
    return this.#request({ kind: "remove", key }) as DurableEvent<void>;
  }

  #request(what: Open["what"]): DurableEvent<unknown> {
    if (typeof what.key !== "string") throw new Rejection("a key is a text", { code: "NOT_A_KEY" });
    const open: Open = { number: ++this.#count, what, answer: this.turn.event<unknown>(), again: null };
    this.#open.add(open);
    this.#ask(open);
    return open.answer;
  }

  #ask(open: Open) {
    const [first] = this.#open;
    const request: Request = { ...open.what, origin: this.#origin, number: open.number, oldest: first!.number };
    if (Number.isFinite(this.#retryMs)) open.again = this.turn.schedule(this.#ask, this.#retryMs, open);
    this.turn.when(
      this.overlay.ask(this.#name, this.placeOf(this.indexOf(open.what.key)), request),
      this.#onAnswer,
      open,
    );
  }

  #onAnswer(outcome: Outcome<unknown>, open: Open) {
    // The request failed on its way, at a node that is gone. The next try takes another route.
    if (!outcome.ok && open.again !== null) return;
    if (!this.#open.delete(open)) return;
    open.again?.cancel();
    if (outcome.ok) open.answer.resolve(outcome.value);
    else open.answer.reject(outcome.error);
  }

  deliver(_key: Key, message: unknown): unknown {
    return this.serve(message as Request);
  }
}
