/**
 * Serializable transactions by optimistic concurrency control. Better Auth awaits foreign code inside a transaction, so it
 * cannot be one turn. Instead each step is tried behind the earlier ones, in a turn that is undone. The commit runs all steps
 * in one turn, and validates that each has the same result again. The node keeps nothing in between, so a crash leaves no trace.
 */
import { type Client, isRejection, Rejection } from "maceken";
import { conflictCode, contentDigest, isReadStep, trialCode } from "../steps/steps.ts";
import type { LoginBatch, LoginResult, LoginSchema, LoginStep, StepRunner } from "../steps/steps.ts";
import type { Logins } from "../store/logins.ts";

// A test runner that fakes the timers later must not stop a retry.
const { setTimeout, clearTimeout } = globalThis;

const maxTries = 5;
const maxBackoffMs = 2_000;
/** A callback that hangs delays the retries of other transactions only for this long. */
const retryLeaseMs = 10_000;

export type LoginStore = Pick<Client<Logins>, "read" | "write" | "unchanged">;

/** Where steps run: each by itself, in a transaction, or behind a savepoint. */
export interface StepScope {
  readonly run: StepRunner;
  /** Undoes the steps of `work` if it throws. */
  transaction<T>(work: ScopedWork<T>): Promise<T>;
}

export type ScopedWork<T> = (scope: StepScope) => Promise<T>;

/** The scope outside of transactions. */
export class Autocommit implements StepScope {
  readonly store: () => LoginStore;
  #lastRetry: Promise<void> = Promise.resolve();

  constructor(store: () => LoginStore) {
    this.store = store;
  }

  readonly run: StepRunner = (schema, step) =>
    isReadStep(step)
      ? this.store().read(step)
      : this.store().write({ schema, steps: [step], expected: [], isTrial: false });

  async transaction<T>(work: ScopedWork<T>): Promise<T> {
    let release: (() => void) | undefined;
    try {
      for (let tries = 1; ; tries++) {
        const attempt = new Attempt(this);
        const beganMs = performance.now();
        try {
          return await attempt.perform(work);
        } catch (error) {
          if (!attempt.hasConflict || tries === maxTries) throw error;
        }
        if (release === undefined) release = await this.#acquireRetryLease();
        else await backOff(tries, performance.now() - beganMs);
      }
    } finally {
      release?.();
    }
  }

  /** Retries run one at a time, or all but one of them would conflict again. Returns the function that ends the lease. */
  async #acquireRetryLease(): Promise<() => void> {
    const previous = this.#lastRetry;
    const { promise, resolve: admitNext } = Promise.withResolvers<void>();
    this.#lastRetry = promise;
    await previous;
    const timer = setTimeout(admitNext, retryLeaseMs);
    return () => {
      clearTimeout(timer);
      admitNext();
    };
  }
}

/** The lease does not reach other processes, so a retry that fails gives them time for several transactions. */
function backOff(tries: number, attemptMs: number): Promise<void> {
  const delayMs = Math.min(maxBackoffMs, attemptMs * 4 ** (tries - 1)) * (0.5 + Math.random());
  return new Promise((resolve) => setTimeout(resolve, delayMs));
}

interface TriedStep {
  readonly schema: LoginSchema;
  readonly step: LoginStep;
  readonly digest: string;
  /** The nested transactions that the step is in. */
  readonly savepoints: readonly symbol[];
}

/** One run of a transaction's callback. */
class Attempt {
  readonly #outside: Autocommit;
  #tried: TriedStep[] = [];
  #state: "open" | "committed" | "aborted" = "open";
  /** A conflict, or an error of the node. It aborts the attempt even if the callback catches it, as Better Auth's router does. */
  #failure: unknown;
  #queue: Promise<unknown> = Promise.resolve();

  constructor(outside: Autocommit) {
    this.#outside = outside;
  }

  get hasConflict(): boolean {
    return isRejection(this.#failure, conflictCode);
  }

  async perform<T>(work: ScopedWork<T>): Promise<T> {
    try {
      const value = await work(this.#scope([]));
      await this.#enqueue(() => this.#commit());
      return value;
    } catch (error) {
      this.#state = "aborted";
      throw this.#failure ?? error;
    }
  }

  #scope(savepoints: readonly symbol[]): StepScope {
    return {
      run: (schema, step) => this.#enqueue(() => this.#try(schema, step, savepoints)),
      transaction: async (work) => {
        if (this.#state === "committed") return this.#outside.transaction(work);
        const savepoint = Symbol();
        try {
          return await work(this.#scope([...savepoints, savepoint]));
        } catch (error) {
          await this.#enqueue(() => this.#rollBack(savepoint));
          throw error;
        }
      },
    };
  }

  /** A callback may begin several queries at once, but each step must be tried behind all earlier ones. */
  #enqueue<T>(task: () => T | Promise<T>): Promise<T> {
    const result = this.#queue.then(task, task);
    this.#queue = result;
    return result;
  }

  async #try(schema: LoginSchema, given: LoginStep, savepoints: readonly symbol[]): Promise<LoginResult> {
    if (this.#state !== "open") return this.#runLate(schema, given);
    if (this.#failure !== undefined) throw this.#failure;
    // The callback may change its objects before the commit. A large deletion would exceed the limits of one turn.
    const step = { ...structuredClone(given), isBulk: given.action === "remove" && given.limit === undefined };
    const isPlainRead = isReadStep(step) && !this.#hasWrites();
    const result = await this.#ask((store) =>
      isPlainRead ? store.read(step) : store.write(this.#batch(schema, step)),
    );
    this.#tried.push({ schema, step, digest: contentDigest(result), savepoints });
    return result;
  }

  /** Work that the callback has left running still has its scope. */
  #runLate(schema: LoginSchema, step: LoginStep): Promise<LoginResult> {
    if (this.#state === "committed" || isReadStep(step)) return this.#outside.run(schema, step);
    throw new Rejection("the transaction of this write was rolled back", { code: "LOGIN_ROLLED_BACK" });
  }

  /** The reads before the savepoint's first write stay, because they may be why it has failed. */
  #rollBack(savepoint: symbol): void {
    const isInside = ({ savepoints }: TriedStep): boolean => savepoints.includes(savepoint);
    const firstWrite = this.#tried.findIndex((tried) => isInside(tried) && !isReadStep(tried.step));
    if (firstWrite >= 0) this.#tried = this.#tried.filter((tried, at) => at < firstWrite || !isInside(tried));
  }

  async #commit(): Promise<void> {
    // Steps that are queued behind the commit must find the attempt closed, also if the commit fails.
    this.#state = "aborted";
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#hasWrites()) await this.#ask((store) => store.write(this.#batch(this.#tried.at(-1)!.schema)));
    this.#state = "committed";
  }

  #hasWrites(): boolean {
    return this.#tried.some(({ step }) => !isReadStep(step));
  }

  /** Returns the trial of `next`, or without it the commit. */
  #batch(schema: LoginSchema, next?: LoginStep): LoginBatch {
    const steps = this.#tried.map(({ step }) => step);
    if (next !== undefined) steps.push(next);
    return { schema, steps, expected: this.#tried.map(({ digest }) => digest), isTrial: next !== undefined };
  }

  async #ask(call: (store: LoginStore) => Promise<LoginResult>): Promise<LoginResult> {
    try {
      return await call(this.#outside.store());
    } catch (error) {
      if (isRejection(error, trialCode)) return (error.details as { result: LoginResult }).result;
      if (!isRejection(error) || error.code === conflictCode) this.#failure = error;
      throw error;
    }
  }
}
