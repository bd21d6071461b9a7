/**
 * Judges whether concurrent calls are linearizable: whether their answers could have come from calls that happen one
 * after the other, each at some time between its question and its answer. The simulator, the model checker and
 * `CallHistory`, for real nodes, all use these rules.
 *
 * The search is that of Wing and Gong: a call takes effect only when an answer needs it. As Lowe has proposed, configurations
 * that were tried are memoized.
 */
import { isDeepStrictEqual } from "node:util";
import type { Outcome } from "../../base/rejection.ts";
import { bytesOf, valuesOf } from "./message-copies.ts";
import { formatOutcome, formatValues } from "./format-values.ts";

/**
 * What calls do when they come one after the other.
 * @example
 * const store: SequentialModel<Map<string, number>> = {
 *   start: () => new Map(),
 *   calls: {
 *     put: (map, key, value) => void map.set(key, value),
 *     get: (map, key) => map.get(key) ?? null,
 *   },
 *   part: (key) => key,
 * };
 * linearizable("the store is like one Map", store);
 */
export interface SequentialModel<S = any> {
  /** Makes the state before the first call: values that messages can carry. */
  readonly start: () => S;
  /** By method, what a call changes and returns. If it throws, a Rejection with the same message is right. */
  readonly calls: Readonly<Record<string, (state: S, ...args: any[]) => unknown>>;
  /** For services that keep things apart: of which part a call is, as `(key) => key`. It gets the call's arguments. Saves much time in long histories. */
  readonly part?: ((...args: any[]) => unknown) | undefined;
  /** The name of the service, if others have methods of the same name. In a world it may name a kind; each key then has its own state. */
  readonly service?: string | undefined;
}

export interface ModelCall {
  readonly method: string;
  readonly args: readonly unknown[];
  /** If the model is for a kind: the name of the key that is called. */
  readonly key?: string | undefined;
}

/**
 * One way to explain the answers so far: the number of the model's state, and the calls that have taken effect but are
 * not answered yet, each with the state before it.
 */
export interface Explanation {
  readonly state: number;
  readonly early: ReadonlyMap<number, number>;
}

/** The limit for the configurations that are explored for one history. */
const maxConfigurations = 2_000_000;

/** Runs calls on the model, and remembers what each does in each state. */
export class ModelRun {
  readonly #model: SequentialModel;
  readonly #states: Uint8Array[] = [];
  readonly #numbers = new Map<string, number>();
  readonly #known = new WeakMap<ModelCall, Map<number, { readonly to: number; readonly outcome: Outcome<unknown> }>>();

  readonly #hasAllPartitions: boolean;

  /** `hasAllPartitions`: a state is a Map with the state of each partition, and not the state of one. */
  constructor(model: SequentialModel, hasAllPartitions = false) {
    this.#model = model;
    this.#hasAllPartitions = hasAllPartitions;
  }

  get first(): Explanation {
    return { state: this.#numberOf(this.#hasAllPartitions ? new Map() : this.#model.start()), early: new Map() };
  }

  #numberOf(state: unknown): number {
    const bytes = bytesOf([state], "the state of a sequential model");
    const key = Buffer.from(bytes).toString("latin1");
    return this.#numbers.getOrInsertComputed(key, () => this.#states.push(bytes) - 1);
  }

  #run(state: number, call: ModelCall): { readonly to: number; readonly outcome: Outcome<unknown> } {
    const known = this.#known.getOrInsertComputed(call, () => new Map());
    return known.getOrInsertComputed(state, () => {
      const [copy] = valuesOf(this.#states[state]!);
      const own = this.#hasAllPartitions ? this.#stateOfPartition(copy as Map<string, unknown>, call) : copy;
      try {
        const value = this.#model.calls[call.method]!(own, ...call.args);
        return { to: this.#numberOf(copy), outcome: { ok: true, value } };
      } catch (error) {
        return { to: state, outcome: { ok: false, error: error as Error & Outcome<never>["error"] } };
      }
    });
  }

  #stateOfPartition(partitions: Map<string, unknown>, call: ModelCall): unknown {
    return partitions.getOrInsertComputed(partitionOfCall(this.#model, call), () => this.#model.start());
  }

  /** The next explanation, if the call `id` gets this answer without another call taking effect before it. */
  explain(
    { state, early }: Explanation,
    id: number,
    call: ModelCall,
    answer: Outcome<unknown>,
  ): { readonly explained: Explanation } | { readonly possible: Outcome<unknown> } {
    const before = early.get(id);
    const { to, outcome } = this.#run(before ?? state, call);
    if (!isSame(outcome, answer)) return { possible: outcome };
    if (before === undefined) return { explained: { state: to, early } };
    const rest = new Map(early);
    rest.delete(id);
    return { explained: { state, early: rest } };
  }

  /** The explanations in which one of the other waiting calls takes effect before the answer to the call `id`. */
  *others({ state, early }: Explanation, id: number, waiting: ReadonlyMap<number, ModelCall>): Iterable<Explanation> {
    if (early.has(id)) return;
    for (const [other, call] of waiting)
      if (other !== id && !early.has(other))
        yield { state: this.#run(state, call).to, early: new Map(early).set(other, state) };
  }
}

function isSame(one: Outcome<unknown>, other: Outcome<unknown>): boolean {
  if (one.ok !== other.ok) return false;
  return one.ok ? isDeepStrictEqual(one.value, other.value) : one.error!.message === other.error!.message;
}

export function explanationKey({ state, early }: Explanation): string {
  return `${state} ${[...early].sort(([a], [b]) => a - b).join(" ")}`;
}

/** Whether the answer says what the call has done. Otherwise it may still happen, or never. */
export function isCertain(outcome: Outcome<unknown>): boolean {
  return outcome.ok || outcome.error.name === "Rejection";
}

/** The call has certainly done nothing. */
export function hasDoneNothing({ error }: Outcome<unknown>): boolean {
  return error !== undefined && "certainlyDidNotRun" in error && error.certainlyDidNotRun;
}

/**
 * A call that `CallHistory` has noted.
 * @group Supporting types
 */
export interface TimedCall extends ModelCall {
  /** The name of the client, for messages. */
  readonly client: string;
  /** When the client made it. */
  readonly askedAtMs: number;
  /** Absent as long as there is no answer. */
  readonly answeredAtMs?: number;
  /** What the client got. */
  readonly outcome?: Outcome<unknown>;
}

/**
 * Notes the calls of clients, to find out whether their answers fit together (linearizability). For tests with real nodes; worlds declare
 * `linearizable`.
 * @example
 * const history = new CallHistory();
 * const ann = history.of(client<Bank>("http://127.0.0.1:8080/bank"), "ann");
 * await ann.balance("ann");
 * console.log(
 *   history.unexplained({ start: () => ({}), calls: { balance: () => 3 } }) ??
 *     "the answers fit together",
 * );
 */
export class CallHistory {
  /** What was called so far. */
  readonly calls: TimedCall[] = [];

  /**
   * The same client, whose calls are noted from now on. A client of a service makes one call after the other here, or several at the same time.
   */
  of<T extends object>(client: T, name: string): T {
    return new Proxy(client, {
      get: (target, method) => {
        const call = Reflect.get(target, method) as unknown;
        if (typeof call !== "function" || typeof method !== "string") return call;
        return (...args: unknown[]) => this.#noted(name, method, args, () => Reflect.apply(call, target, args));
      },
    });
  }

  async #noted(client: string, method: string, args: readonly unknown[], call: () => unknown): Promise<unknown> {
    const asked: TimedCall = { client, method, args, askedAtMs: performance.now() };
    const at = this.calls.push(asked) - 1;
    const answered = (outcome: Outcome<unknown>): void => {
      this.calls[at] = { ...asked, answeredAtMs: performance.now(), outcome };
    };
    try {
      const value = await call();
      answered({ ok: true, value });
      return value;
    } catch (error) {
      answered({ ok: false, error: error as Exclude<Outcome<unknown>["error"], undefined> });
      throw error;
    }
  }

  /**
   * Whether the services behaved as if all calls had been made one after the other, each at some time between its question and its answer. Returns
   * undefined if so, and otherwise the answer that no such order explains. Calls without an answer may have happened or not.
   */
  unexplained(model: SequentialModel): string | undefined {
    return unexplained(this.calls, model);
  }
}

/** Why no order of these calls explains their answers; undefined if one does. */
export function unexplained(calls: readonly TimedCall[], model: SequentialModel): string | undefined {
  const relevant = calls.filter(
    ({ method, outcome }) => Object.hasOwn(model.calls, method) && !(outcome && hasDoneNothing(outcome)),
  );
  for (const partition of Map.groupBy(relevant, (call) => partitionOfCall(model, call)).values()) {
    const what = unexplainedPartition(partition, new ModelRun(model));
    if (what !== undefined) return what;
  }
  return undefined;
}

export function partitionOfCall({ part: partition }: SequentialModel, { args, key = "" }: ModelCall): string {
  return partition === undefined ? key : `${key} ${JSON.stringify(partition(...args))}`;
}

function unexplainedPartition(calls: readonly TimedCall[], run: ModelRun): string | undefined {
  const answered = [...calls.entries()]
    .flatMap(([id, call]) =>
      call.outcome !== undefined && isCertain(call.outcome) ? [{ id, call, answer: call.outcome }] : [],
    )
    .sort((a, b) => a.call.answeredAtMs! - b.call.answeredAtMs!);
  const asked = [...calls.entries()].sort(([, a], [, b]) => a.askedAtMs - b.askedAtMs);
  const open = new Map<number, ModelCall>();
  /** By answer, the calls that can take effect before it and are not answered earlier. */
  const waiting = answered.map(({ id, call }) => {
    while ((asked[0]?.[1].askedAtMs ?? Infinity) <= call.answeredAtMs!) open.set(...asked.shift()!);
    const now = new Map(open);
    open.delete(id);
    return now;
  });
  const tried = new Set<string>();
  const stack: { readonly at: number; readonly from: Explanation; readonly isExplained?: true }[] = [
    { at: 0, from: run.first },
  ];
  let furthest = 0;
  const possible = new Set<string>();
  for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
    const { at, from, isExplained } = next;
    if (at === answered.length) return undefined;
    const { id, call, answer } = answered[at]!;
    if (isExplained !== true) {
      const key = `${at} ${explanationKey(from)}`;
      if (tried.has(key)) continue;
      tried.add(key);
      if (tried.size > maxConfigurations)
        return `not decided after ${maxConfigurations} attempts: judge a shorter history`;
      if (at > furthest) possible.clear();
      furthest = Math.max(furthest, at);
      const result = run.explain(from, id, call, answer);
      if ("explained" in result) {
        stack.push({ at, from, isExplained: true }, { at: at + 1, from: result.explained });
        continue;
      }
      if (at === furthest) possible.add(formatOutcome(result.possible));
    }
    for (const other of run.others(from, id, waiting[at]!)) stack.push({ at, from: other });
  }
  const { call, answer } = answered[furthest]!;
  return formatAnswer(call.client, call, answer, possible);
}

export function formatAnswer(
  client: string,
  { method, args }: ModelCall,
  answer: Outcome<unknown>,
  possible: ReadonlySet<string>,
): string {
  return `no order of the calls explains that ${client} gets ${formatOutcome(answer)} from ${method}(${formatValues(args)}); possible: ${[...possible].join(" or ")}`;
}
