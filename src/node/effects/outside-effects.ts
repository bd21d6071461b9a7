/**
 * Runs effects: each at least once, in no particular order, and with the same idempotency key for each try (K10). Each
 * effect of the app has its own concurrency limit, so one that hangs blocks no other. An effect that throws or times
 * out is retried with backoff, up to a limit; after that its outcome is an error. Results must be values that a message
 * can carry. The values of an effect that yields go through batch-sender.ts.
 *
 * An *outage* is a failure that the effect's policy blames on an unavailable resource, such as a database. It does not count as a try.
 */
import { performance } from "node:perf_hooks";
import { type AsyncContext, currentContext, enterContext } from "../../base/async-context.ts";
import { type DurationLike, isTemporalDuration, millisecondsOf } from "../../base/duration.ts";
import { callsIn, MaceKenError, messageOf, withoutFalseCalls } from "../../base/error.ts";
import { Histograms } from "../../base/histogram.ts";
import { Rejection, type Outcome } from "../../base/rejection.ts";
import { clearTimeout, setTimeout, wallMs } from "../../base/timers-node.ts";
import { ownCopy } from "../../heap/own-copy.ts";
import type { EffectProgress } from "../../observe/state/effects.ts";
import type { TryCounts } from "../../observe/state/metrics.ts";
import { programStack } from "../../observe/format/program-frames.ts";
import { type EffectPolicy, hasPolicy, maxTimerMs, policyOf } from "../../service/effect.ts";
import type { Outside } from "../../service/turn-context.ts";
import { copyValue } from "../../turn/state/payload.ts";
import type { YieldPosition } from "../../turn/state/yielded-values.ts";
import type { EffectRequest } from "../../kernel/contract/kernel-effect.ts";
import { BatchSender } from "./batch-sender.ts";
import { runInEffectContext } from "./effect-context.ts";
import { EffectSlots } from "./effect-slots.ts";
import { EffectMistake, type EffectTimers, Try } from "./effect-try.ts";
import type { EffectWatch } from "./effect-watch.ts";
import type { Watchdog } from "../watching/watchdog.ts";

/** Runs an effect as a part of a trace (TurnTracer). `cause`: the trace of the turn that asked for it. */
export interface EffectTracer {
  effect<T>(name: string, cause: string | undefined, call: () => Promise<T>): Promise<T>;
}

export interface EffectPorts {
  readonly timers?: EffectTimers;
  readonly tracer?: EffectTracer | undefined;
  readonly watch?: Pick<EffectWatch, "call"> | undefined;
  readonly watchdog?: Pick<Watchdog, "effectBegins" | "effectEnds"> | undefined;
  /** The keys of the effects that wait for this one, the latest first (turn/running/who-waits.ts). */
  above?(key: string): readonly string[];
  /** An operator has paused the effect of this name, or there is no memory for its result. */
  isPaused?(name: string): boolean;
  /** Called on a deadlock: all slots of an effect are taken by tries that wait for each other through these effects. */
  circle?(names: readonly string[], concurrency: number): void;
  /** Called for an effect that has run, or was running, when nobody wanted its outcome any more. */
  abandoned?(name: string, idempotencyKey: string, what: Abandonment): void;
  /** Called when an error's `retryAfterMs` is longer than the `maxRetryDelayMs` that the program has given. */
  longBackoff?(name: string, retryAfterMs: number, maxRetryDelayMs: number): void;
  /** The effects are the fakes of a test. Their values do not wait for time to pass, and they need not read `last`. */
  readonly runsFakes?: boolean;
}

/** What has happened to an abandoned effect: its call or its loop has ended, or its loop has asked for nothing for long. */
export type Abandonment = "call" | "loop" | "unread";

/** An effect that yields causes at most twenty turns a second, unless its batches are full. */
const gatherMs = 50;

const nodeTimers: EffectTimers = {
  after(ms, action, keepsAlive = false) {
    const timer = setTimeout(action, ms);
    return keepsAlive ? timer : timer.unref();
  },
  cancel: (timer) => clearTimeout(timer as NodeJS.Timeout | undefined),
  now: wallMs,
};

/** The backoff during an outage can be short, because only effects that have a slot retry. */
const maxOutageBackoffMs = 1_000;
/** An outage counts as over when a later try has run for this long. A try that waits for rows may run for days. */
const outageOverMs = 30_000;

/** `attempt`: 0 if the effect could not begin. `stack`: the program's own lines, if any are known. */
export type FailedTry = (name: string, attempt: number, error: unknown, stack: string | undefined) => void;

interface Run {
  readonly key: string;
  readonly name: string;
  readonly args: readonly unknown[];
  /** The idempotency key that the effect's function gets. */
  readonly idempotencyKey: string;
  readonly trace: string | undefined;
  readonly context: AsyncContext | undefined;
  /** Its key for `perKey`; empty without that option. */
  queueKey: string;
  /** Undefined unless the effect yields. */
  batches: BatchSender | undefined;
  mayHaveRun: boolean;
  tries: number;
  /** Why the last try failed, and where in the program. */
  error: string | undefined;
  stack: string | undefined;
  /** When the last try failed, if that was an outage. */
  outageAt: number | undefined;
  /** Undefined between two tries. */
  current: Try | undefined;
  /** The backoff timer before the next try, and when it fires. */
  pause: { readonly timer: object; readonly until: number } | undefined;
  isAbandoned: boolean;
  isQueued: boolean;
}

/** One effect of the app. */
interface Kind {
  readonly slots: EffectSlots<Run>;
  /** How many of its next tries run in an async context, to find out whether they call a node. */
  observed: number;
}

const observedTries = 1_000;

export class OutsideEffects {
  readonly #effects: Outside;
  /** How long tries took that succeeded, and others, by effect. */
  readonly times = { ok: new Histograms(), failed: new Histograms() };
  /** By effect. All counters exist from the start, or Prometheus would miss the first failures. */
  readonly tries = new Map<string, TryCounts>();
  readonly #done: (key: string, outcome: Outcome<unknown>) => void;
  readonly #failedTry: FailedTry;
  readonly #kinds = new Map<string, Kind>();
  /** Keys of unfinished effects: recovery may request an effect again that is already running. */
  readonly #known = new Map<string, Run>();
  /** The runs that have ended, until the node has consumed or dropped their outcomes. */
  readonly #unconsumed = new Map<string, Pick<Run, "name" | "idempotencyKey">>();
  /** The callbacks to run once an outcome is durable, by key. Only for effects that ask for one. */
  readonly #forget = new Map<string, () => void>();
  readonly #timers: EffectTimers;
  readonly #ports: EffectPorts;
  /** The signal of effects that have no policy. It is aborted only at a stop, because programs may use it after the effect has ended. */
  readonly #stopped = new AbortController();
  #isStopped = false;

  constructor(
    effects: Outside,
    done: (key: string, outcome: Outcome<unknown>) => void,
    failedTry: FailedTry,
    ports: EffectPorts = {},
  ) {
    this.#ports = ports;
    this.#timers = ports.timers ?? nodeTimers;
    this.#effects = effects;
    for (const name of Object.keys(effects)) this.tries.set(name, { ok: 0, retried: 0, failed: 0 });
    this.#done = done;
    this.#failedTry = failedTry;
  }

  run({ key, name, args, givenKey = key, trace, mayHaveRun, position }: EffectRequest): void {
    const known = this.#known.get(key);
    if (known !== undefined) return position && known.batches?.ask(position);
    const run: Run = {
      key,
      name,
      args,
      idempotencyKey: givenKey,
      trace,
      context: currentContext(),
      queueKey: "",
      batches: undefined,
      mayHaveRun: mayHaveRun === true,
      tries: 0,
      error: undefined,
      stack: undefined,
      outageAt: undefined,
      current: undefined,
      pause: undefined,
      isAbandoned: false,
      isQueued: false,
    };
    if (position !== undefined) run.batches = this.#senderFor(run, position);
    this.#known.set(key, run);
    try {
      run.queueKey = queueKeyOf(this.#kindOf(name).slots.policy, args);
    } catch (error) {
      run.tries++;
      this.#failedTry(name, run.tries, error, undefined);
      return this.#settle(run, { ok: false, error: failed(run, error) });
    }
    this.#queue(run);
  }

  #senderFor(run: Run, position: YieldPosition): BatchSender {
    const isTest = this.#ports.runsFakes === true;
    return new BatchSender(run.name, position, {
      timers: this.#timers,
      gatherMs: isTest ? 0 : gatherMs,
      skipsRepeated: isTest,
      send: (outcome, isLast) => {
        if (isLast) this.#known.delete(run.key);
        // The generator calls this, and the turn must not run in its async context.
        enterContext(run.context, () => this.#done(run.key, outcome));
      },
      unread: () => this.#abort(run, "unread"),
    });
  }

  /** Call it when the outcome is no longer needed. `isConsumed`: that is because a durable turn has taken it. */
  abandon(key: string, isConsumed = false): void {
    this.#forget.get(key)?.();
    this.#forget.delete(key);
    const ended = this.#unconsumed.get(key);
    this.#unconsumed.delete(key);
    if (ended !== undefined && !isConsumed) this.#ports.abandoned?.(ended.name, ended.idempotencyKey, "call");
    const run = this.#known.get(key);
    if (run !== undefined) this.#abort(run, run.batches === undefined ? "call" : "loop");
  }

  #abort(run: Run, what: Abandonment): void {
    this.#known.delete(run.key);
    run.isAbandoned = true;
    this.#timers.cancel(run.pause?.timer);
    if (run.current !== undefined) this.#ports.abandoned?.(run.name, run.idempotencyKey, what);
    const why = new MaceKenError("MK_CANCELLED", `nobody waits for the effect ${run.name} any more`);
    enterContext(run.context, () => run.current?.end(why));
    run.batches?.close();
  }

  /** Undefined for an effect that is not under way. */
  progressOf(key: string): EffectProgress | undefined {
    const run = this.#known.get(key);
    if (run === undefined) return undefined;
    const { current, tries, pause, outageAt = Infinity } = run;
    if (current !== undefined && this.#timers.now() - outageAt > outageOverMs) return { isRunning: true, tries };
    const { error, stack } = run;
    return {
      isRunning: current !== undefined,
      tries,
      ...(error === undefined ? {} : { error }),
      ...(stack === undefined ? {} : { stack }),
      ...(pause === undefined ? {} : { nextTryAt: pause.until }),
    };
  }

  /**
   * Ends the backoff of an effect whose last try failed, and resets its count of tries. Returns false if the effect is
   * not in backoff.
   */
  hurry(key: string): boolean {
    const run = this.#known.get(key);
    if (run?.pause === undefined) return false;
    this.#timers.cancel(run.pause.timer);
    run.tries = 0;
    this.#queue(run);
    return true;
  }

  /** Effects of this name may start again. */
  resume(name: string): void {
    this.#kinds.get(name)?.slots.next();
  }

  #isPaused(name: string): boolean {
    return this.#ports.isPaused?.(name) === true;
  }

  stop(): void {
    this.#isStopped = true;
    this.#stopped.abort();
    for (const { current, pause, context, batches } of this.#known.values()) {
      this.#timers.cancel(pause?.timer);
      enterContext(context, () => current?.end());
      batches?.close();
    }
    for (const { slots } of this.#kinds.values()) {
      slots.clear();
      this.#timers.cancel(slots.spacing);
    }
  }

  #queue(run: Run): void {
    run.pause = undefined;
    const { slots } = this.#kindOf(run.name);
    slots.add(run, () => this.#above(run).filter(({ name }) => name === run.name));
  }

  #kindOf(name: string): Kind {
    let kind = this.#kinds.get(name);
    if (kind === undefined) {
      const slots: EffectSlots<Run> = new EffectSlots(policyOf(this.#effects[name]), {
        start: (run) => enterContext(run.context, () => this.#runInSlot(run, slots.policy)),
        isStopped: () => this.#isStopped || this.#isPaused(name),
        after: (ms, action) => this.#timers.after(ms, action),
        stuck: (run, concurrency) => this.#ports.circle?.(this.#circleOf(run), concurrency),
      });
      kind = { slots, observed: this.#ports.above === undefined ? 0 : observedTries };
      this.#kinds.set(name, kind);
    }
    return kind;
  }

  /** The runs that wait for this one, the latest first. */
  #above(run: Run): Run[] {
    return (this.#ports.above?.(run.key) ?? []).flatMap((key) => this.#known.get(key) ?? []);
  }

  #circleOf(run: Run): string[] {
    const names = this.#above(run).map(({ name }) => name);
    return [...names.slice(0, names.indexOf(run.name) + 1).reverse(), run.name];
  }

  /** Runs one try. During an outage the effect keeps its slot and retries, because the queued effects would fail too. */
  async #runInSlot(run: Run, policy: EffectPolicy): Promise<void> {
    for (let outages = 1; (await this.#try(run, policy)) === "outage"; outages++) {
      await new Promise<void>((next) =>
        this.#timers.after(Math.min(policy.pauseAfter(outages), maxOutageBackoffMs), next),
      );
      if (this.#isPaused(run.name)) return this.#queue(run);
    }
  }

  async #try(run: Run, policy: EffectPolicy): Promise<"outage" | void> {
    if (run.isAbandoned || this.#isStopped) return;
    run.tries++;
    const startedMs = performance.now();
    const took = (how: "ok" | "failed"): void => this.times[how].of(run.name).add(performance.now() - startedMs);
    let hasEnded = false;
    try {
      const value = await this.#call(run, policy.timeoutMs);
      hasEnded = true;
      if (isGenerator(value)) throw new EffectMistake(unexpectedGenerator(policy));
      const outcome = { ok: true, value: copyValue(value, `the result of ${run.name}`) } as const;
      took("ok");
      if (this.#isStopped || run.isAbandoned) return;
      if (policy.forget !== undefined && run.idempotencyKey === run.key)
        this.#forget.set(run.key, () => policy.forget!(run.name, run.key));
      this.#settle(run, outcome);
    } catch (error) {
      if (this.#isStopped || run.isAbandoned) return;
      took("failed");
      if (error instanceof Rejection) return this.#settle(run, { ok: false, error: ownRejection(error) });
      const verdict = policy.judge?.(error);
      run.error = messageOf(error);
      run.stack = programStack(error, policy.defined?.stack);
      run.outageAt = undefined;
      if (verdict === "outage") {
        run.tries--;
        run.outageAt = this.#timers.now();
        this.#count(run, "retried");
        this.#failedTry(run.name, 0, error, run.stack);
        return "outage";
      }
      this.#failedTry(run.name, run.tries, error, run.stack);
      // If the function has returned, its work is done, and another try would do it twice.
      const isFinal =
        hasEnded ||
        error instanceof EffectMistake ||
        verdict === "final" ||
        run.tries >= policy.tries ||
        (error instanceof MaceKenError && error.code === "MK_VALUE_NOT_SENDABLE");
      if (isFinal) this.#settle(run, { ok: false, error: failed(run, error) });
      else this.#pause(run, this.#backoffMs(run, policy, error));
    }
  }

  /** An error's `retryAfterMs` wins over the program's maximum, which may surprise a program that has not set it on purpose. */
  #backoffMs({ name, tries }: Run, policy: EffectPolicy, error: unknown): number {
    const askedMs = retryAfterMsOf(error);
    const { maxRetryDelayMs = Infinity } = policy;
    if (askedMs > maxRetryDelayMs) this.#ports.longBackoff?.(name, askedMs, maxRetryDelayMs);
    return Math.max(policy.pauseAfter(tries), askedMs);
  }

  #count({ name }: Run, how: keyof TryCounts): void {
    const counts = this.tries.get(name);
    if (counts !== undefined) counts[how]++;
  }

  #pause(run: Run, ms: number): void {
    this.#count(run, "retried");
    run.pause = { timer: this.#timers.after(ms, () => this.#queue(run)), until: this.#timers.now() + ms };
  }

  /**
   * Calls the function once, with a copy of the arguments, which it may change. A timeout or an abort does not wait for
   * a function that ignores its signal.
   */
  async #call(of: Run, timeoutMs: number): Promise<unknown> {
    const { name, args, idempotencyKey, trace } = of;
    const { tracer, watch, watchdog } = this.#ports;
    const effect = this.#effects[name];
    if (effect === undefined) throw new MaceKenError("MK_EFFECT_UNKNOWN", `the app has no effect ${name}`);
    const { batches, mayHaveRun } = of;
    const current = new Try(name, timeoutMs, this.#timers);
    of.current = current;
    of.mayHaveRun = true;
    current.restartLimit();
    const context = hasPolicy(effect)
      ? current.contextOf(idempotencyKey, mayHaveRun)
      : { idempotencyKey, signal: this.#stopped.signal, effect: name, mayHaveRun };
    if (batches !== undefined) current.offerLast(context, batches.last);
    watchdog?.effectBegins();
    try {
      const begin = (): unknown => effect(ownCopy(args), context);
      const run = batches === undefined ? begin : () => batches.takeFrom(begin(), current);
      const call = (): Promise<unknown> => current.untilEnded(watch === undefined ? run : () => watch.call(of, run));
      const traced = (): Promise<unknown> => (tracer === undefined ? call() : tracer.effect(name, trace, call));
      const kind = this.#kindOf(name);
      if (kind.observed === 0) return await traced();
      kind.observed--;
      return await runInEffectContext(of.key, this.#ports.above!(of.key), traced, () => (kind.observed = Infinity));
    } finally {
      watchdog?.effectEnds();
      current.suspendLimit();
      of.current = undefined;
    }
  }

  /** The names of the effects that have a running try. */
  get underWay(): Iterable<string> {
    return [...this.#known.values()].filter(({ current }) => current !== undefined).map(({ name }) => name);
  }

  #settle(run: Run, outcome: Outcome<unknown>): void {
    this.#count(run, outcome.ok || outcome.error instanceof Rejection ? "ok" : "failed");
    if (run.batches !== undefined) return run.batches.end(outcome);
    this.#known.delete(run.key);
    this.#unconsumed.set(run.key, { name: run.name, idempotencyKey: run.idempotencyKey });
    this.#done(run.key, outcome);
  }
}

function queueKeyOf({ perKey }: EffectPolicy, args: readonly unknown[]): string {
  if (perKey === undefined) return "";
  let key: unknown;
  try {
    key = perKey.key(...ownCopy(args));
  } catch (error) {
    throw new EffectMistake(`its \`perKey.key\` has thrown: ${messageOf(error)}`);
  }
  if (typeof key !== "string") throw new EffectMistake(`its \`perKey.key\` has returned ${typeof key}, not a string`);
  return key;
}

/** The least pause that an error asks for. It is 0 if the error has none, or one that is no length of time. */
function retryAfterMsOf(error: unknown): number {
  const given = (error as { readonly retryAfterMs?: DurationLike } | null | undefined)?.retryAfterMs;
  const isDuration = typeof given === "number" || typeof given === "string" || isTemporalDuration(given);
  const ms = isDuration ? millisecondsOf(given) : 0;
  return ms > 0 ? Math.min(ms, maxTimerMs) : 0;
}

function isGenerator(value: unknown): boolean {
  const tag = (value as { readonly [Symbol.toStringTag]?: unknown } | null | undefined)?.[Symbol.toStringTag];
  return tag === "AsyncGenerator" || tag === "Generator";
}

function unexpectedGenerator({ yields }: EffectPolicy): string {
  return yields
    ? "it is an async generator now, but an earlier version of the program has asked for one result"
    : "it has returned a generator. To yield values, the effect's own function must be an `async function*`, which may use `yield*`";
}

/** The error has the stack of the last try, because the node's own frames are of no use to the program. */
function failed({ name, tries, stack = "" }: Run, error: unknown): MaceKenError {
  const message = messageOf(error);
  const made = new MaceKenError(
    "MK_OUTSIDE_FAILED",
    `the effect ${name} failed ${tries} ${tries === 1 ? "time" : "times"}: ${message}`,
    { details: { message, tries } },
  );
  made.stack = `${made.name}: ${withoutFalseCalls(made.message)}${callsIn(stack)}`;
  return made;
}

/** Copies a Rejection, because the program may throw the same object again, or change its details later. */
function ownRejection(error: Rejection): Rejection {
  try {
    return ownCopy(error);
  } catch {
    return error;
  }
}
