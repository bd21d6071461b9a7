/**
 * Computes one value about all nodes of a tree, whichever tree it is. Each node has a value, combines it with the
 * reports of its children, and reports the result to its parent. The root has the total. Nothing is polled or repeated:
 * the parent keeps a report durably until the next one, or until the tree says that the child is not its child any
 * more.
 *
 * When nothing changes, the total is exact: each value is in it once. While a node moves, it and all nodes below it may
 * be in the total twice or not at all, for as long as the messages of the move take. A node that is gone stays in the
 * total until its parent has found out.
 */
import {
  milliseconds,
  type DurationLike,
  ref,
  Service,
  type Messages,
  type Ref,
  type Reply,
  type Timer,
  validateOptions,
} from "maceken";
import type { Tree, TreeUser } from "./tree.ts";

/**
 * The tree and the value of an `Aggregation`.
 * @example
 * app({ version: 1 })
 *   .service("tree", () => new RandTree({ roots: ["ann", "ben"] }))
 *   .service(
 *     "sums",
 *     ({ tree }) => new Summaries({ tree, value: null, delayMs: 5_000 }),
 *   );
 */
export interface AggregationOptions<T, Time extends DurationLike = number> {
  /** The nodes whose values are combined. */
  readonly tree: Tree;
  /** The initial value of this node. Null: it has none, and only passes on the values of others. */
  readonly value: T | null;
  /**
   * How long changes are collected before they are reported together. Each level of the tree delays the total by this
   * time. Default 1 s.
   */
  readonly delayMs?: Time | undefined;
}

/**
 * Messages between nodes; `whole` is for clients too.
 * @group Supporting types
 */
export interface AggregationApi<T> {
  /** From a child: the total of its subtree. */
  report(child: Ref<AggregationApi<T>>, total: T | null): void;
  /**
   * The total of the whole tree, from the root: each node on the way asks its parent. Waits while this node has no
   * parent.
   */
  whole(): T | null;
}

/**
 * Combines the values of all nodes of a tree. A subclass says how two values become one, in any order and grouping. A value can be anything that messages may carry.
 *
 * A node combines its value with the reports of its children, and reports the result to its parent at most `delayMs`
 * after a change. Nothing is sent while nothing changes.
 * - When nothing has changed for a while, the figure is exact: each node's value counts once.
 * - While a node moves in the tree, it and everything below it may count twice or not at all, until the messages of the
 *   move have arrived.
 * - A crashed node counts with its last value, which it still has. A node that is gone counts until its parent has
 *   noticed.
 * @example
 * class Highest extends Aggregation<number> {
 *   protected combine(a: number, b: number) { return Math.max(a, b); }
 * }
 * app({ version: 1 })
 *   .service("tree", () => new RandTree({ roots: ["ann", "ben"] }))
 *   .service("highest", ({ tree }) => new Highest({ tree, value: 20 }));
 */
export abstract class Aggregation<T> extends Service implements TreeUser {
  /** The messages of this service. */
  static readonly messages: Messages<Aggregation<unknown>, AggregationApi<unknown>> = {
    report: { from: "peers" },
    whole: { guard: ({ isAttached }) => isAttached, otherwise: "defer" },
  };
  readonly #own: Ref<AggregationApi<T>> = ref<AggregationApi<T>>(this);
  readonly #tree: Tree;
  readonly #delayMs: number;
  #value: T | null;
  readonly #reports = new Map<string, T>();
  #nextReport: Timer | null = null;
  /** This node is the root, or is connected to it. */
  isAttached: boolean;

  constructor(options: AggregationOptions<T, DurationLike>) {
    validateOptions("Aggregation", options, { tree: "an object", value: "anything", delayMs: "a duration" });
    const { tree, value, delayMs = 1_000 } = options;
    super();
    this.#tree = tree;
    this.#value = value;
    this.#delayMs = milliseconds(delayMs);
    this.isAttached = tree.isRoot || tree.parent !== null;
    tree.register(this);
  }

  /** The value of two values together, in any order and grouping. */
  protected abstract combine(a: T, b: T): T;

  /** This node's value. */
  get value(): T | null {
    return this.#value;
  }

  set value(value: T | null) {
    this.#value = value;
    this.#changed();
  }

  /** The total of this node and all nodes below it. At the root, that is the whole tree. */
  get total(): T | null {
    let total = this.#value;
    for (const report of this.#reports.values()) total = total === null ? report : this.combine(total, report);
    return total;
  }

  /** The total of the whole tree, from the root. Waits while this node has no parent. */
  whole(): T | null | Reply<T | null> {
    return this.#tree.parent === null ? this.total : (this.#at(this.#tree.parent).whole() as Reply<T | null>);
  }

  /** Ignores a child that has been dropped in the meantime: it will find another parent, and report there. */
  report(child: Ref<AggregationApi<T>>, total: T | null) {
    const node = child.address.split("/")[0]!;
    if (!this.#tree.children.includes(node)) return;
    if (total === null) this.#reports.delete(node);
    else this.#reports.set(node, total);
    this.#changed();
  }

  parentChanged() {
    this.isAttached = this.#tree.isRoot || this.#tree.parent !== null;
    this.#changed();
  }

  /** Called by the tree. */
  childRemoved(node: string) {
    if (this.#reports.delete(node)) this.#changed();
  }

  #changed() {
    if (this.#tree.parent !== null) this.#nextReport ??= this.turn.schedule(this.#onTime, this.#delayMs);
  }

  #onTime() {
    this.#nextReport = null;
    const { parent } = this.#tree;
    if (parent !== null) this.#at(parent).report(this.#own, this.total);
  }

  /** The service with this one's name on another node. */
  #at(node: string): Ref<AggregationApi<T>> {
    return ref<AggregationApi<T>>(`${node}/${this.#own.address.split("/")[1]!}`);
  }
}

/**
 * Statistics of the numbers of several nodes.
 * @group Supporting types
 */
export interface Summary {
  /** How many numbers there are. */
  readonly count: number;
  /** Their sum. */
  readonly sum: number;
  /** The smallest. */
  readonly min: number;
  /** The largest. */
  readonly max: number;
}

/**
 * The summary of a node that has one number.
 * @example
 * summaryOf(20); // { count: 1, sum: 20, min: 20, max: 20 }
 */
export function summaryOf(number: number): Summary {
  return { count: 1, sum: number, min: number, max: number };
}

/**
 * Count, sum, smallest and largest of the numbers of all nodes of a tree.
 * @example
 * app({ version: 1 })
 *   .service("tree", () => new RandTree({ roots: ["ann", "ben"] }))
 *   .service(
 *     "sums",
 *     ({ tree }) => new Summaries({ tree, value: summaryOf(20) }),
 *   );
 */
export class Summaries extends Aggregation<Summary> {
  /** Combines two summaries into the summary of all their numbers. */
  protected combine(a: Summary, b: Summary): Summary {
    return { count: a.count + b.count, sum: a.sum + b.sum, min: Math.min(a.min, b.min), max: Math.max(a.max, b.max) };
  }
}
