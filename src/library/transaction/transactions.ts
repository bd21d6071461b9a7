/**
 * The interfaces between a service that runs transactions and the services above it; TwoPhaseCommit implements them. A
 * transaction changes services on several nodes, which may have different owners. Either all of the changes happen, or
 * none.
 */
import type { Reply } from "maceken";

/**
 * The part of a transaction that one service has to do.
 * @example
 * import type { Part } from "maceken/services";
 * export const part: Part = { node: "air", user: "stock", request: 2 };
 */
export interface Part {
  /** The node that does it. */
  readonly node: string;
  /** The name under which the service is registered there. */
  readonly user: string;
  /** What to do: any value that a message can carry. */
  readonly request: unknown;
}

/**
 * A service that transactions change. All of these are upcalls: part of the turn in which they are made.
 * @example
 * class Seats extends Service implements TransactionUser {
 *   free = 100;
 *   constructor(transactions: Transactions) {
 *     super();
 *     transactions.register("seats", this);
 *   }
 *   prepare(count: number) {
 *     if (this.free < count) throw new Rejection("fully booked");
 *     this.free -= count;
 *   }
 *   commit() {}
 *   abort(count: number) {
 *     this.free += count;
 *   }
 * }
 */
export interface TransactionUser {
  /**
   * Checks whether the request can be done. If not, it throws a Rejection, and the transaction is aborted for that
   * reason. The caller of the transaction gets the return value. From now until `commit` or `abort`, the service must
   * be able both to do the request and to leave it undone.
   */
  prepare(request: unknown, transaction: string): unknown;
  /** The transaction happens: do what was prepared. */
  commit(request: unknown, transaction: string): void;
  /** The transaction does not happen: give back what was put aside. */
  abort(request: unknown, transaction: string): void;
  /** The names of things that no other transaction may use from `prepare` until this one is decided. Default: none. */
  locks?(request: unknown): readonly string[];
}

/**
 * What a service for transactions offers to the services on the same node.
 * @example
 * class Agency extends Service {
 *   readonly transactions: Transactions;
 *   constructor(transactions: Transactions) {
 *     super();
 *     this.transactions = transactions;
 *   }
 *   book() {
 *     return this.transactions.run([
 *       { node: "air", user: "seats", request: 2 },
 *       { node: "inn", user: "rooms", request: 1 },
 *     ]);
 *   }
 * }
 */
export interface Transactions {
  /** Call it once for each name. */
  register(name: string, user: TransactionUser): void;
  /**
   * Answered when the transaction is decided: with the return values of each part's `prepare`, in their order, or with
   * the Rejection because of which nothing was done. The decision is carried out at every part, whatever crashes and
   * restarts.
   */
  run(parts: readonly Part[]): Reply<readonly unknown[]>;
}
