/**
 * Two-phase commit with presumed abort (Mohan, Lindsay and Obermarck, ACM TODS 1986). The node on which a transaction
 * is started coordinates it, and every node that takes part runs this service under the same name. There is no log, no
 * recovery and no repetition, which make up most of the protocol elsewhere: state persists, and messages arrive once
 * and in order.
 *
 * Locks: first all nodes are asked at once, and none waits for a lock. If another transaction was in the way, the nodes
 * are asked again, one after the other in the order of their names, and now they wait. As every transaction does this,
 * there is no deadlock.
 *
 * A coordinator that never comes back leaves prepared transactions. The nodes that take part then ask each other. A
 * node that has not agreed yet never will, so the transaction is aborted. A node that knows the outcome reports it, now
 * or as soon as it knows. If all have agreed and none knows the outcome, an operator decides.
 */
import {
  milliseconds,
  type DurationLike,
  ref,
  Rejection,
  Service,
  type DurableEvent,
  type Messages,
  type Outcome,
  type Ref,
  type Reply,
  type Timer,
  validateOptions,
} from "maceken";
import type { FailureDetector, FailureUser } from "../failure/failure-detector.ts";
import { Locks } from "./locks.ts";
import type { Part, Transactions, TransactionUser } from "./transactions.ts";

/**
 * How long a transaction may take, and how a lost coordinator is noticed.
 * @example
 * app({ version: 1 })
 *   .service("swim", () => new Swim({ known: ["ann", "ben", "cem"] }))
 *   .service(
 *     "transactions",
 *     ({ swim }) =>
 *       new TwoPhaseCommit({ decideWithinMs: 10_000, detector: swim }),
 *   );
 */
export interface TwoPhaseCommitOptions<Time extends DurationLike = number> {
  /** A transaction that is not decided after this time is aborted. Infinity: never. Default 60 s. */
  readonly decideWithinMs?: Time | undefined;
  /** Reports coordinators that do not come back. A wrong verdict does no harm. */
  readonly detector?: FailureDetector | undefined;
}

type Request = Omit<Part, "node">;
type Ending = "committed" | "aborted";

/**
 * A transaction that a node has agreed to without knowing the outcome.
 * @group Supporting types
 */
export interface Undecided {
  /** The transaction's name, for `decide`. */
  readonly transaction: string;
  /** When the node agreed, by its own clock. */
  readonly sinceMs: number;
}

/**
 * Methods for other nodes and for operators.
 * @group Supporting types
 */
export interface TwoPhaseCommitApi {
  /**
   * From the coordinator: asks for this node's vote. `settled` says that all of the coordinator's transactions below
   * this number are over everywhere.
   */
  prepare(
    transaction: string,
    requests: readonly Request[],
    nodes: readonly string[],
    waits: boolean,
    settled: number,
  ): readonly unknown[];
  /** From the coordinator: the transaction is committed. */
  commit(transaction: string): void;
  /** From the coordinator: the transaction is aborted. */
  abort(transaction: string): void;
  /**
   * Asks this node for the outcome of a transaction. If it has not agreed yet, it never will, and the outcome is
   * "aborted". If it has agreed, it answers as soon as it knows.
   */
  recall(transaction: string): Ending;
  /** Transactions that this node has agreed to without knowing the outcome. */
  undecided(): readonly Undecided[];
  /**
   * An operator's decision after the coordinator is lost; the other nodes learn it from this one. It does damage if the
   * coordinator is only slow.
   */
  decide(transaction: string, outcome: Ending): void;
}

/** A transaction that this node coordinates. */
interface Wanted {
  readonly parts: readonly Part[];
  readonly nodes: readonly string[];
  readonly answer: DurableEvent<readonly unknown[]>;
  /** The results of `prepare`, by node. */
  readonly results: Map<string, readonly unknown[]>;
  /** The number of the current try; 0 once the transaction is decided. */
  number: number;
  /** Whether this is the second try, in which the nodes are asked one after the other and wait for locks. */
  waits: boolean;
  /** The timer for `decideWithinMs`. */
  limit: Timer | null;
}

/** A transaction that this node takes part in. */
interface Held {
  readonly requests: readonly Request[];
  readonly nodes: readonly string[];
  readonly sinceMs: number;
  /** False while the transaction waits for locks. */
  isPrepared: boolean;
  /** The answer to the coordinator, while this node waits for locks. */
  answer: DurableEvent<readonly unknown[]> | null;
  /** Other nodes that want to know the outcome. */
  readonly asking: DurableEvent<Ending>[];
}

/**
 * Changes services on several nodes together, or none of them: two-phase commit with presumed abort.
 *
 * All parts for one node are prepared in one turn. If `commit` or `abort` throws, the part stays undecided.
 * - All parts happen, or none. An answer is final.
 * - Every transaction is decided after `decideWithinMs` at the latest, and no lock remains, whatever crashes and
 *   restarts.
 * - A participant that never comes back does no harm before it has agreed: the time limit aborts the transaction. After
 *   the decision, its part waits for it until `maceken peers forget`; the other parts are done.
 * - If the coordinator never comes back, as reported by a failure detector, the participants that have agreed ask all
 *   others. If one has not agreed yet, it promises never to, and the transaction is aborted. If one knows the outcome,
 *   it tells the others. A wrong report does no harm.
 * - If an operator calls `decide` although the coordinator was only slow and has decided otherwise, the parts differ,
 *   and the logs say `DECIDED_OTHERWISE`.
 * @example
 * app({ version: 1 }).service("transactions", () => new TwoPhaseCommit());
 */
export class TwoPhaseCommit extends Service implements Transactions, FailureUser {
  /** The messages of this service. */
  static readonly messages: Messages<TwoPhaseCommit, TwoPhaseCommitApi> = {
    prepare: { from: "peers" },
    commit: { from: "peers" },
    abort: { from: "peers" },
    recall: { from: "peers" },
    undecided: true,
    decide: true,
  };
  readonly #users = new Map<string, TransactionUser>();
  readonly #decideWithinMs: number;
  readonly #detector: FailureDetector | undefined;
  readonly #node: string;
  readonly #name: string;
  #last = 0;
  /**
   * Transactions of this node that are not over everywhere, each with the number of nodes that have not confirmed yet.
   */
  readonly #open = new Map<number, number>();
  readonly #held = new Map<string, Held>();
  readonly #locks = new Locks();
  /**
   * By coordinator and number, as long as any node may ask: transactions that were committed here, and those that this
   * node has promised not to agree to.
   */
  readonly #endings = new Map<string, Map<number, Ending>>();

  constructor(options: TwoPhaseCommitOptions<DurationLike> = {}) {
    validateOptions("TwoPhaseCommit", options, { decideWithinMs: "a duration", detector: "an object" });
    const { decideWithinMs = 60_000, detector } = options;
    super();
    this.#decideWithinMs = milliseconds(decideWithinMs);
    [this.#node, this.#name] = ref<TwoPhaseCommit>(this).address.split("/") as [string, string];
    this.#detector = detector;
    detector?.register(this);
  }

  register(name: string, user: TransactionUser) {
    if (this.#users.has(name))
      throw new Rejection(`two services with transactions are called ${name}`, { code: "NAME_TAKEN" });
    this.#users.set(name, user);
  }

  /** This node takes part in no transaction, and nothing is locked. */
  get isIdle(): boolean {
    return this.#open.size === 0 && this.#held.size === 0 && this.#locks.isFree;
  }

  // ---- coordinating

  run(parts: readonly Part[]): Reply<readonly unknown[]> {
    return this.turn.send(this.#begin, parts);
  }

  #begin(parts: readonly Part[]): DurableEvent<readonly unknown[]> {
    const answer = this.turn.event<readonly unknown[]>();
    const nodes = [...new Set(parts.map(({ node }) => node))].sort();
    const wanted: Wanted = { parts, nodes, answer, results: new Map(), number: 0, waits: false, limit: null };
    if (nodes.length === 0) answer.resolve([]);
    else {
      if (this.#decideWithinMs !== Infinity)
        wanted.limit = this.turn.schedule(this.#onLimit, this.#decideWithinMs, wanted);
      this.#ask(wanted);
    }
    return answer;
  }

  #ask(wanted: Wanted) {
    wanted.number = ++this.#last;
    this.#open.set(wanted.number, wanted.nodes.length);
    for (const node of wanted.waits ? wanted.nodes.slice(0, 1) : wanted.nodes) this.#askNode(wanted, node);
  }

  #askNode(wanted: Wanted, node: string) {
    const requests = wanted.parts.filter((part) => part.node === node).map(({ user, request }) => ({ user, request }));
    const [settled] = this.#open.keys();
    this.turn.when(
      this.#at(node).prepare(`${this.#node}/${wanted.number}`, requests, wanted.nodes, wanted.waits, settled!),
      this.#onVote,
      wanted,
      wanted.number,
      node,
    );
  }

  #onVote(outcome: Outcome<readonly unknown[]>, wanted: Wanted, number: number, node: string) {
    if (wanted.number !== number) return;
    if (!outcome.ok) return this.#onRefusal(outcome.error, wanted);
    wanted.results.set(node, outcome.value);
    if (wanted.results.size === wanted.nodes.length) this.#commitAll(wanted);
    else if (wanted.waits) this.#askNode(wanted, wanted.nodes[wanted.results.size]!);
  }

  #onRefusal(error: Error, wanted: Wanted) {
    this.#abortAll(wanted);
    if (
      !wanted.waits &&
      error instanceof Rejection &&
      (error.details as { code?: unknown } | undefined)?.code === "LOCKED"
    ) {
      wanted.waits = true;
      return this.#ask(wanted);
    }
    wanted.limit?.cancel();
    wanted.answer.reject(error);
  }

  #onLimit(wanted: Wanted) {
    if (wanted.number === 0) return;
    const silent = wanted.nodes.filter((node) => !wanted.results.has(node));
    this.#abortAll(wanted);
    wanted.answer.reject(
      new Rejection(`not decided within ${this.#decideWithinMs} ms: ${silent.join(", ")} did not answer`, {
        code: "TOO_LATE",
        silent,
      }),
    );
  }

  /** Keeps nothing about the transaction: a node that is asked about an unknown one says "aborted". */
  #abortAll(wanted: Wanted) {
    const asked = wanted.waits ? wanted.nodes.slice(0, wanted.results.size + 1) : wanted.nodes;
    for (const node of asked) this.#at(node).abort(`${this.#node}/${wanted.number}`);
    this.#open.delete(wanted.number);
    wanted.number = 0;
    wanted.results.clear();
  }

  #commitAll(wanted: Wanted) {
    for (const node of wanted.nodes)
      this.turn.when(this.#at(node).commit(`${this.#node}/${wanted.number}`), this.#onCommitted, wanted.number, node);
    wanted.number = 0;
    wanted.limit?.cancel();
    const results = new Map([...wanted.results].map(([node, all]) => [node, [...all]]));
    wanted.answer.resolve(wanted.parts.map(({ node }) => results.get(node)!.shift()));
  }

  #onCommitted(outcome: Outcome<void>, number: number, node: string) {
    if (!outcome.ok)
      this.turn.log.error("a transaction is committed, and one node has not done its part", {
        transaction: `${this.#node}/${number}`,
        node,
        error: outcome.error.message,
      });
    const left = this.#open.get(number)! - 1;
    if (left === 0) this.#open.delete(number);
    else this.#open.set(number, left);
  }

  #at(node: string): Ref<TwoPhaseCommitApi> {
    return ref<TwoPhaseCommitApi>(`${node}/${this.#name}`);
  }

  // ---- taking part

  /** From the coordinator: prepares this node's parts, and thereby votes. */
  prepare(
    transaction: string,
    requests: readonly Request[],
    nodes: readonly string[],
    waits: boolean,
    settled: number,
  ): readonly unknown[] | DurableEvent<readonly unknown[]> {
    const [endings, number] = this.#endingsOf(transaction);
    for (const old of endings.keys()) if (old < settled) endings.delete(old);
    if (endings.has(number)) throw new Rejection(`${transaction} was given up at ${this.#node}`, { code: "GIVEN_UP" });
    const names = requests.flatMap(({ user, request }) =>
      (this.#userOf(user).locks?.(request) ?? []).map((name) => `${user} ${name}`),
    );
    const held: Held = { requests, nodes, sinceMs: this.turn.now(), isPrepared: false, answer: null, asking: [] };
    this.#held.set(transaction, held);
    if (this.#locks.take(transaction, names, waits)) return this.#prepareHeld(transaction);
    if (!waits) throw new Rejection(`${this.#node} is busy with another transaction`, { code: "LOCKED" });
    held.answer = this.turn.event<readonly unknown[]>();
    return held.answer;
  }

  #prepareHeld(transaction: string): readonly unknown[] {
    const held = this.#held.get(transaction);
    if (held === undefined) throw new Rejection(`${transaction} was aborted`, { code: "GIVEN_UP" });
    // Refuse now: the other nodes are asked for an outcome only in `onGone`, which has already run, so this transaction
    // might never be decided.
    if (this.#detector?.isGone(transaction.split("/")[0]!) === true)
      throw new Rejection(`${this.#node} takes the coordinator of ${transaction} for gone`, { code: "GIVEN_UP" });
    held.isPrepared = true;
    return held.requests.map(({ user, request }) => this.#userOf(user).prepare(request, transaction));
  }

  #onHeldPrepared(outcome: Outcome<readonly unknown[]>, transaction: string) {
    const held = this.#held.get(transaction);
    if (held === undefined) return;
    if (outcome.ok) held.answer!.resolve(outcome.value);
    else held.answer!.reject(outcome.error);
    held.answer = null;
    if (!outcome.ok) this.#end(transaction, "aborted");
  }

  /** From the coordinator: the transaction is committed. */
  commit(transaction: string) {
    this.#hear(transaction, "committed");
  }

  /** From the coordinator: the transaction is aborted. */
  abort(transaction: string) {
    this.#hear(transaction, "aborted");
  }

  /** Carries out the coordinator's decision, or refuses it if the transaction has already ended otherwise here. */
  #hear(transaction: string, outcome: Ending) {
    if (this.#held.has(transaction)) return this.#end(transaction, outcome);
    const [endings, number] = this.#endingsOf(transaction);
    if ((endings.get(number) ?? "aborted") !== outcome)
      throw new Rejection(`${transaction} is ${outcome}, and was decided otherwise at ${this.#node}`, {
        code: "DECIDED_OTHERWISE",
      });
  }

  #end(transaction: string, outcome: Ending) {
    const { requests, isPrepared, answer, asking } = this.#held.get(transaction)!;
    this.#held.delete(transaction);
    const [endings, number] = this.#endingsOf(transaction);
    if (outcome === "committed") endings.set(number, outcome);
    answer?.reject(new Rejection(`${transaction} was given up`, { code: "GIVEN_UP" }));
    for (const each of asking) each.resolve(outcome);
    for (const { user, request } of isPrepared ? requests : []) {
      if (outcome === "committed") this.#userOf(user).commit(request, transaction);
      else this.#userOf(user).abort(request, transaction);
    }
    // Prepare each in its own turn, because a refusal undoes the turn.
    for (const next of this.#locks.release(transaction))
      this.turn.when(this.turn.send(this.#prepareHeld, next), this.#onHeldPrepared, next);
  }

  #userOf(name: string): TransactionUser {
    const user = this.#users.get(name);
    if (user === undefined)
      throw new Rejection(`${this.#node} has no service ${JSON.stringify(name)} with transactions`, {
        code: "NO_SUCH_USER",
      });
    return user;
  }

  /** A transaction is named `coordinator/number`. Returns the known outcomes of that coordinator, and the number. */
  #endingsOf(transaction: string): [Map<number, Ending>, number] {
    const [coordinator, number] = transaction.split("/") as [string, string];
    return [this.#endings.getOrInsertComputed(coordinator, () => new Map()), Number(number)];
  }

  // ---- without the coordinator

  onGone(node: string) {
    for (const [transaction, { nodes, isPrepared }] of this.#held) {
      if (!isPrepared || !transaction.startsWith(`${node}/`)) continue;
      for (const other of nodes)
        if (other !== this.#node && other !== node)
          this.turn.when(this.#at(other).recall(transaction), this.#onRecalled, transaction);
    }
  }

  /** The outcome of a transaction, for a node that does not know it. */
  recall(transaction: string): Ending | DurableEvent<Ending> {
    const held = this.#held.get(transaction);
    if (held?.isPrepared === true) {
      const answer = this.turn.event<Ending>();
      held.asking.push(answer);
      return answer;
    }
    const [endings, number] = this.#endingsOf(transaction);
    if (endings.get(number) === "committed") return "committed";
    if (held !== undefined) this.#end(transaction, "aborted");
    endings.set(number, "aborted");
    return "aborted";
  }

  #onRecalled(outcome: Outcome<Ending>, transaction: string) {
    if (outcome.ok && this.#held.has(transaction)) this.#end(transaction, outcome.value);
  }

  /** Transactions that this node has agreed to without knowing the outcome. */
  undecided(): readonly Undecided[] {
    return [...this.#held]
      .filter(([, { isPrepared }]) => isPrepared)
      .map(([transaction, { sinceMs }]) => ({ transaction, sinceMs }));
  }

  /** An operator's decision after the coordinator is lost. */
  decide(transaction: string, outcome: Ending) {
    if (this.#held.get(transaction)?.isPrepared !== true)
      throw new Rejection(`${this.#node} does not wait for the outcome of ${transaction}`, { code: "NOT_UNDECIDED" });
    this.#end(transaction, outcome);
  }
}
