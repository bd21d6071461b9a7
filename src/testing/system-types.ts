/** The types of `maceken/testing`: a system of nodes, typed by their apps. */
/// <reference lib="esnext.disposable" preserve="true" />
import type { Duration, DurationLike } from "../base/duration.ts";
import type { App, NamedOf, OutsideOf, UserOf } from "../service/app.ts";
import type { PlatformRequest, PlatformResponse } from "../service/http-options.ts";
import type { ByKey, KindNames, ServiceIn } from "../service/kind-types.ts";
import type { Client, MethodName } from "../service/messages.ts";
import type { EffectArgs, EffectContext, Yielded, EffectResult } from "../service/turn-context.ts";
import type { CallOptions } from "../service/node-client.ts";

export type AnyApp = App<any, any, any, any>;
/** The apps of a system, by the names of their nodes. */
export interface Apps {
  readonly [node: string]: AnyApp;
}

type ServicesOf<A> = A extends App<infer S, any, any, any> ? S : never;
/** The names of the kinds among the services `S`. A system without types is taken to have none. */
type KindsOf<S> = 0 extends 1 & S ? never : KindNames<S>;
/**
 * `orders/orders`, for each service of each node.
 * @group Supporting types
 */
export type Addresses<A> = { [N in keyof A & string]: `${N}/${keyof ServicesOf<A[N]> & string}` }[keyof A & string];
/**
 * The service at an address.
 * @group Supporting types
 */
export type At<A, P> = P extends `${infer N}/${infer K}`
  ? N extends keyof A
    ? K extends keyof ServicesOf<A[N]>
      ? ServicesOf<A[N]>[K]
      : never
    : never
  : never;

/**
 * The nodes whose apps have keyed services.
 * @group Supporting types
 */
export type KeyedNodes<A> = {
  [N in keyof A & string]: string extends keyof ServicesOf<A[N]>
    ? N
    : [KindsOf<ServicesOf<A[N]>>] extends [never]
      ? never
      : N;
}[keyof A & string];

/** Turns a union into an intersection. */
type Together<U> = (U extends unknown ? (each: U) => void : never) extends (all: infer I) => void ? I : never;
type EffectsOfEach<S> = { [K in keyof S]: OutsideOf<S[K]> }[keyof S];
type EffectsOf<S> = Together<EffectsOfEach<S> | EffectsOfEach<NamedOf<S>> | EffectsOfEach<Pick<S, KindsOf<S>>>>;
/**
 * A fake has only the effect's own parameters, so `expect(fake).toHaveBeenCalledWith("ann", "Welcome")` reads well. The context is its `this`.
 * `ThisType` says so without a `this` parameter, which would keep a test from calling its fake directly.
 */
export type Fakes<O> = {
  readonly [K in keyof O]?: Yielded<O[K]> extends [infer Value]
    ? YieldingFake<EffectArgs<O[K]>, Value>
    : (...args: EffectArgs<O[K]>) => EffectResult<O[K]> | Promise<EffectResult<O[K]>>;
} & ThisType<EffectContext>;
type YieldingFake<Args extends readonly unknown[], Value> =
  | readonly Value[]
  | ((this: EffectContext<Value>, ...args: Args) => AsyncIterable<Value> | Iterable<Value> | Promise<Iterable<Value>>);

/**
 * What a system begins with: fakes for effects, data, time and seed.
 * @example
 * await startSystem({ bank }, { now: new Date("2026-11-03"), seed: 7 });
 */
export interface SystemOptions<A> {
  /**
   * What stands for effects, by node: the real ones never run. If a service uses an effect that has no fake, the test fails. Fakes get the effect's
   * own arguments, and are tried again as the effect would be, with the system's time. A fake that is not an arrow function gets the effect's
   * context as `this`: `signal`, `idempotencyKey` and `mayHaveRun`.
   *
   * The fake of an effect that yields is an array of its values, a function that returns one, or a generator. A later try skips as many
   * values as earlier tries have yielded, unless the fake reads `this.last`.
   * @example
   * const mails: string[] = [];
   * await startSystem(
   *   { mailer },
   *   { effects: { mailer: { sendMail: (to) => void mails.push(to) } } },
   * );
   */
  readonly effects?: { readonly [N in keyof A]?: Fakes<EffectsOf<ServicesOf<A[N]>>> } | undefined;
  /**
   * How long the system waits in real time for a fake that has not answered, before it goes on without the answer. Default 1 s, so that a
   * fake can do real work, such as reading a file. Give 0 if your fakes wait for the test or for their `signal`.
   * @example
   * await startSystem({ mailer }, { maxFakeWaitMs: 0 });
   */
  readonly maxFakeWaitMs?: Duration | undefined;
  /**
   * Data directories or backups to begin with, by node: yesterday's production under today's code. They are only read.
   * @example
   * await startSystem(
   *   { mailer },
   *   { from: { mailer: "./backups/monday" }, now: new Date("2026-11-03") },
   * );
   */
  readonly from?: { readonly [N in keyof A]?: string } | undefined;
  /**
   * In how many parts nodes with keyed services run: a power of two up to 64. Default: as the world or the data of `from` have it, otherwise 1. With 2, a
   * test finds out whether a service counts on an order between keys; `partOf` says which keys are in different parts.
   * @example
   * const carts = app({ version: 1 }).keyed("carts/:customer", Cart);
   * await startSystem({ carts }, { parts: { carts: 2 } });
   */
  readonly parts?: { readonly [N in keyof A]?: N extends KeyedNodes<A> ? number : never } | undefined;
  /** The system's time at the start. Default 2030-01-01T00:00Z. */
  readonly now?: Date | undefined;
  /** Decides chance in services, and which of two messages arrives first. Default 1. */
  readonly seed?: number | undefined;
  /**
   * The test fails with a livelock (MK_TIMED_OUT) after so many turns without a call from outside and without any time passing. By default it
   * fails only if, after 250,000 such turns, the nodes keep returning to the same state. If a limit is given, the system
   * does not print which handlers keep it busy when the test has waited for three seconds.
   */
  readonly maxTurnsInARow?: number | undefined;
}

/**
 * A message that was sent to a service. Checking `method` narrows `args`.
 * @group Supporting types
 */
export type Sent<T> = {
  [M in MethodName<T>]: {
    /** The node that sent it; "client" or "http" for calls from outside. */
    readonly from: string;
    readonly method: M;
    readonly args: T[M] extends (...args: infer P) => unknown ? P : never;
  };
}[MethodName<T>];

declare const backupBrand: unique symbol;
/**
 * A node's data at one moment, for `restore`.
 * @example
 * await using system = await startSystem({ bank });
 * const monday: Backup = system.backup("bank");
 * await system.advance("1 d");
 * await system.restore("bank", monday);
 */
export interface Backup {
  readonly [backupBrand]: true;
}

/**
 * A message, timer or effect that failed at every try.
 * @group Supporting types
 */
export interface FailedWork {
  /** `stock.reserve`. */
  readonly what: string;
  /** What was thrown. */
  readonly error: string;
  /** How often it was tried. */
  readonly attempts: number;
}

/**
 * How a node crashes in a test.
 * @example
 * await using system = await startSystem({ bank });
 * system.crash("bank", { downMs: "10 min" });
 */
export interface CrashOptions<Time extends DurationLike = Duration> {
  /** How long the node is down, in the system's time. Default 1 s. */
  readonly downMs?: Time | undefined;
  /**
   * For a node with keyed services: only the part that has this key. For a kind, give the first parameter of the path. The name of a named service
   * means part 0. Default: all parts.
   */
  readonly key?: string | undefined;
}

/**
 * A running system of nodes in memory. Time passes only in `advance`.
 * @example
 * const system: System<{ bank: typeof bank }> = await startSystem({ bank });
 * console.log(await system.client("bank/bank").balance("ann"));
 * await system.stop();
 */
export interface System<A extends Apps> extends AsyncDisposable {
  /**
   * A client for a service. A call is answered when the system is at rest again: everything is done, except what waits for a later time. If the answer itself
   * waits for that, the call fails after a second with MK_TIMED_OUT, which names the timer. A call is repeated after a crash, and runs once.
   *
   * For a kind, the result is a function of the key: `system.client("desk/tickets")(org, id)`.
   */
  client<P extends Addresses<A>>(
    address: P,
    options?: CallOptions<UserOf<At<A, P>>>,
  ): ByKey<At<A, P>, Client<ServiceIn<At<A, P>>>, Client<At<A, P>>>;
  /**
   * The service itself, after the last turn. You can read its fields, and call methods that only read. A write throws MK_WRITE_OUTSIDE_TURN. After a crash, a
   * move, an upgrade or a restore, call `read` again.
   *
   * For a kind, write `system.read("desk/tickets")(org, id)`. The result is undefined if the key does not exist.
   */
  read<P extends Addresses<A>>(address: P): ByKey<At<A, P>, ServiceIn<At<A, P>> | undefined, At<A, P>>;
  /**
   * The service as text, with its #private fields: for snapshots. For a kind, write `system.inspect("desk/tickets")(org, id)`, which throws
   * MK_SERVICE_UNKNOWN if the key does not exist.
   */
  inspect<P extends Addresses<A>>(address: P): ByKey<At<A, P>, string, string>;
  /** The messages that were sent to a service so far, in order. For a kind, write `system.sent("desk/tickets")(org, id)`. */
  sent<P extends Addresses<A>>(
    address: P,
  ): ByKey<At<A, P>, readonly Sent<ServiceIn<At<A, P>>>[], readonly Sent<At<A, P>>[]>;
  /** Sends a request to a node's HTTP interface. `authenticate` runs, too. */
  fetch(node: keyof A & string, request: PlatformRequest): Promise<PlatformResponse>;
  /**
   * The dead letters of a node: what failed at every try. `stop` rejects if there are any that the test has not asked for here, unless a call of the test
   * has failed because of them.
   */
  deadLetters(node: keyof A & string): readonly FailedWork[];

  /** The system's time, in ms since 1970. */
  now(): number;
  /** Lets time pass, with everything that becomes due in it, in order. */
  advance(duration: DurationLike): Promise<void>;
  /**
   * Runs turn by turn, and stops right after the first one after which `holds` returns true. Time does not pass. What is under way goes on when the test waits
   * for something else. Rejects if the system is at rest and `holds` still returns false.
   */
  waitUntil(holds: () => boolean): Promise<void>;

  /** Kills a node, as `kill -9` does. It starts again after a second of the system's time, or after `downMs`. */
  crash(node: keyof A & string, options?: CrashOptions<DurationLike>): void;
  /**
   * Moves the part that has this key to another machine: it stops cleanly and starts again with its data, so `restarted` runs and volatile fields begin
   * again. Other parts go on, and no time passes. A node in one piece moves as a whole. For a kind, `key` is the first parameter of the path.
   * @example
   * const carts = app({ version: 1 }).keyed("carts/:customer", Cart);
   * await using system = await startSystem({ carts }, { parts: { carts: 2 } });
   * await system.move("carts", "ann");
   */
  move(node: KeyedNodes<A>, key: string): Promise<void>;
  /** Cuts the network between two nodes, until you call the function that it returns. With `using`, until the end of the block. */
  partition(one: keyof A & string, other: keyof A & string): Disposable & (() => void);
  /**
   * Starts a node again with another app and the same data. Resolves to the same system, typed for the new app. If the new app cannot start, it rejects with
   * the error that `maceken run` prints, and the old one goes on. Parts are upgraded one after the other.
   */
  upgrade<N extends keyof A & string, B extends AnyApp>(
    node: N,
    app: B,
  ): Promise<System<Omit<A, N> & { readonly [K in N]: B }>>;
  /** Copies a node's data, as `maceken backup` does. */
  backup(node: keyof A & string): Backup;
  /** Starts a node again with older data, as `maceken restore --run-effects` does: to see what the others do when it has lost its last minutes. */
  restore(node: keyof A & string, backup: Backup): Promise<void>;
  /**
   * Ends the system. `await using` calls it; without that, call it in `afterEach`. Rejects if there are dead letters that the test does not know of, if a call
   * has failed that it did not wait for, or if the system has failed and no other call has reported it.
   */
  stop(): Promise<void>;
}
