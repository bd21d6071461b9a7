/**
 * Sagas (Garcia-Molina and Salem, SIGMOD 1987): steps on several nodes, each of which is final at once and has a call
 * that undoes it. If a step is refused, the steps that were done are undone, the last one first. The services that are
 * called need not know about sagas. Nothing here is recorded for restarts, because there is nothing to recover: the
 * progress of a saga is a field.
 */
import {
  milliseconds,
  type DurationLike,
  finalCall,
  MaceKenError,
  persistent,
  ref,
  Rejection,
  Service,
  type Address,
  type DurableEvent,
  type Messages,
  type Outcome,
  type Ref,
  type Reply,
  type Timer,
  validateOptions,
} from "maceken";

/**
 * A message to be sent later: a value that other messages may carry.
 * @group Supporting types
 */
export interface Call {
  /** The service that gets it. */
  readonly to: Address;
  /** The name of the message. */
  readonly method: string;
  /** Its arguments. */
  readonly args: readonly unknown[];
}

/**
 * One step of a saga: a call, and the call that undoes it.
 * @example
 * const flights = ref<Bookings>("air/bookings");
 * const step: Step = {
 *   run: callTo(flights).book("order 17"),
 *   undo: callTo(flights).cancel("order 17"),
 * };
 */
export interface Step {
  /** Does the step. */
  readonly run: Call;
  /**
   * Undoes the step if the saga fails. Called if the step was done, or if nobody can know whether it was. If it is
   * refused, it is called again after `undoAgainAfterMs`. Without it there is nothing to undo.
   */
  readonly undo?: Call | undefined;
}

/**
 * Steps that run at the same time.
 * @group Supporting types
 */
export type Stage = Step | readonly Step[];

type Calls<T> = { readonly [K in keyof T]: T[K] extends (...args: infer A) => unknown ? (...args: A) => Call : never };

/**
 * `callTo(flights).book(order)` is the message that `flights.book(order)` would send.
 * @example
 * const flights = ref<Bookings>("air/bookings");
 * const later = callTo(flights).book("order 17");
 */
export function callTo<T>({ address }: Ref<T>): Calls<T> {
  return new CallMaker(address) as unknown as Calls<T>;
}

/** Has every method. A proxy could not be stored across an `await`, so the proxy is the end of the prototype chain. */
class CallMaker {
  static readonly persistentName = "maceken#CallMaker";
  readonly #to: Address;

  constructor(to: Address) {
    this.#to = to;
  }

  static addressOf(maker: object): Address | undefined {
    return #to in maker ? maker.#to : undefined;
  }
}

function methodOf(_: object, method: string | symbol, maker: object): unknown {
  const to = CallMaker.addressOf(maker);
  if (to === undefined || typeof method === "symbol" || method === "then") return undefined;
  return (...args: readonly unknown[]): Call => ({ to, method, args });
}

Object.setPrototypeOf(CallMaker.prototype, new Proxy({}, { get: methodOf }));
persistent(CallMaker, { encode: (maker) => CallMaker.addressOf(maker)!, decode: (to) => new CallMaker(to) });

/**
 * When a saga is given up, and how often an `undo` is repeated.
 * @example
 * app({ version: 1 }).service(
 *   "sagas",
 *   () => new Sagas({ giveUpAfterMs: 3_600_000 }),
 * );
 */
export interface SagasOptions<Time extends DurationLike = number> {
  /** A saga that has not finished after this time is undone. Infinity: never. Default 10 minutes. */
  readonly giveUpAfterMs?: Time | undefined;
  /** An `undo` that is refused is called again after this time, until it succeeds. Default 1 minute. */
  readonly undoAgainAfterMs?: Time | undefined;
}

interface RunningStep extends Step {
  state: "waiting" | "asked" | "done" | "not done" | "undoing" | "undone";
  result: unknown;
}

/**
 * A saga that is running or being undone.
 * @group Supporting types
 */
export interface Saga {
  /** The steps of one stage run together; stages follow each other. */
  readonly stages: readonly (readonly RunningStep[])[];
  /** Answers the caller of `run`. */
  readonly answer: DurableEvent<readonly unknown[]>;
  /** The index of the stage that is being run or undone. */
  at: number;
  /** Why the saga is undone. */
  reason: Error | null;
  /** The time is up: the saga does not wait for answers any more. */
  isLate: boolean;
  /** All steps are done, or undone. */
  isOver: boolean;
  /** Fires when the time is up. */
  limit: Timer | null;
}

/**
 * Runs steps on several nodes, and undoes those that were done when a later one is refused (Garcia-Molina and Salem, 1987).
 *
 * The message that undoes a step is fixed before the step runs, so choose the names of things yourself, such as `order`
 * below.
 * - `undo` is sent for each step that was done, once, whatever crashes. If it is refused or fails, it is sent again
 *   until it is done.
 * - A step that has not answered after `giveUpAfterMs` is no longer waited for. The others are undone, and so is this
 *   step if an answer later shows that it was done. `details.silent` of the error names these nodes.
 * - A step that failed without having changed or sent anything is not undone, and its dead letter cannot be retried.
 * - If a step failed and may have left something, `undo` is sent too: if its handler changed or sent something before an
 *   `await`, and after `MK_PEER_LOST`. In these cases
 *   `undo` must reverse only what was done.
 * - A step that throws a `Rejection` is not undone: it must itself undo what it did before an `await`.
 * @example
 * class Agency extends Service {
 *   readonly sagas: Sagas;
 *   constructor(sagas: Sagas) {
 *     super();
 *     this.sagas = sagas;
 *   }
 *   travel(order: string) {
 *     const book = (at: Ref<Bookings>) => ({
 *       run: callTo(at).book(order),
 *       undo: callTo(at).cancel(order),
 *     });
 *     return this.sagas.run([
 *       book(ref("air/bookings")),
 *       book(ref("inn/bookings")),
 *     ]);
 *   }
 * }
 */
export class Sagas extends Service {
  /** The messages of this service. */
  static readonly messages: Messages<Sagas, {}> = {};
  /** Sagas that are not over, or that have a step without an answer that may still have to be undone. */
  readonly running = new Set<Saga>();
  readonly #giveUpAfterMs: number;
  readonly #undoAgainAfterMs: number;

  constructor(options: SagasOptions<DurationLike> = {}) {
    validateOptions("Sagas", options, { giveUpAfterMs: "a duration", undoAgainAfterMs: "a duration" });
    const { giveUpAfterMs = 600_000, undoAgainAfterMs = 60_000 } = options;
    super();
    this.#giveUpAfterMs = milliseconds(giveUpAfterMs);
    this.#undoAgainAfterMs = milliseconds(undoAgainAfterMs);
  }

  /**
   * Answered with the results of all steps, in their order. If a step failed, rejected with the reason once the steps
   * that were done are undone.
   */
  run(stages: readonly Stage[]): Reply<readonly unknown[]> {
    return this.turn.send(this.#begin, stages);
  }

  #begin(stages: readonly Stage[]): DurableEvent<readonly unknown[]> {
    const answer = this.turn.event<readonly unknown[]>();
    const steps = stages.map((stage) =>
      ([stage].flat() as Step[]).map((step): RunningStep => ({ ...step, state: "waiting", result: undefined })),
    );
    const saga: Saga = { stages: steps, answer, at: -1, reason: null, isLate: false, isOver: false, limit: null };
    this.running.add(saga);
    if (this.#giveUpAfterMs !== Infinity) saga.limit = this.turn.schedule(this.#onLimit, this.#giveUpAfterMs, saga);
    this.#goOn(saga);
    return answer;
  }

  #goOn(saga: Saga) {
    if (!saga.isOver) {
      if (saga.reason === null) this.#forward(saga);
      else this.#back(saga);
    }
    if (saga.isOver && !saga.stages.flat().some(({ state }) => state === "asked" || state === "undoing"))
      this.running.delete(saga);
  }

  #forward(saga: Saga) {
    while (saga.stages[saga.at]?.some(({ state }) => state === "asked") !== true) {
      const next = saga.stages[++saga.at];
      if (next === undefined) return this.#end(saga);
      for (const step of next) {
        step.state = "asked";
        this.turn.when(finalCall(send(step.run)), this.#onStep, saga, step);
      }
    }
  }

  #onStep(outcome: Outcome<unknown>, saga: Saga, step: RunningStep) {
    const mayBeDone = outcome.ok || (outcome.error instanceof MaceKenError && !outcome.error.certainlyDidNotRun);
    step.state = mayBeDone ? "done" : "not done";
    if (outcome.ok) step.result = outcome.value;
    else saga.reason ??= outcome.error;
    if (saga.isLate && mayBeDone) this.#undo(saga, step);
    else this.#goOn(saga);
  }

  /** Undoes the steps of a stage together, once all of them have answered; then the stage before it. */
  #back(saga: Saga) {
    for (; saga.at >= 0; saga.at--) {
      const stage = saga.stages[saga.at]!;
      if (!saga.isLate && stage.some(({ state }) => state === "asked")) return;
      for (const step of stage) if (step.state === "done") this.#callUndo(saga, step);
      if (stage.some(({ state }) => state === "undoing")) return;
    }
    this.#end(saga);
  }

  #undo(saga: Saga, step: RunningStep) {
    this.#callUndo(saga, step);
    this.#goOn(saga);
  }

  #callUndo(saga: Saga, step: RunningStep) {
    step.state = step.undo === undefined ? "undone" : "undoing";
    if (step.undo !== undefined) this.turn.when(send(step.undo), this.#onUndone, saga, step);
  }

  #onUndone(outcome: Outcome<unknown>, saga: Saga, step: RunningStep) {
    if (!outcome.ok) {
      this.turn.log.error("a step of a saga could not be undone, and will be tried again", {
        to: step.undo!.to,
        method: step.undo!.method,
        error: outcome.error.message,
      });
      this.turn.schedule(this.#undo, this.#undoAgainAfterMs, saga, step);
      return;
    }
    step.state = "undone";
    this.#goOn(saga);
  }

  #onLimit(saga: Saga) {
    saga.isLate = true;
    const silent = saga.stages
      .flat()
      .filter(({ state }) => state === "asked")
      .map(({ run }) => run.to);
    saga.reason ??= new Rejection(`not through after ${this.#giveUpAfterMs} ms: no answer from ${silent.join(", ")}`, {
      code: "TOO_LATE",
      silent,
    });
    this.#goOn(saga);
  }

  #end(saga: Saga) {
    saga.isOver = true;
    saga.limit?.cancel();
    if (saga.reason === null) saga.answer.resolve(saga.stages.flat().map(({ result }) => result));
    else saga.answer.reject(saga.reason);
  }
}

function send({ to, method, args }: Call): Reply<unknown> {
  return (ref<Service>(to) as unknown as Readonly<Record<string, (...args: readonly unknown[]) => Reply<unknown>>>)[
    method
  ]!(...args);
}
