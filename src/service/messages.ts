/**
 * The types of the programming model that describe how services are called: replies, refs, clients, the `messages`
 * table. Types only; nothing here runs. The table is read by message-table.ts, refs are made in ref.ts.
 */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import type { Address } from "../base/address.ts";
import type { Duration, DurationLike } from "../base/duration.ts";
import type { Watch } from "./aspect.ts";

// biome-ignore lint: `any` is what makes a function type accept every function.
type AnyFunction = (...args: any[]) => any;
declare const replyBrand: unique symbol;
declare const served: unique symbol;

/**
 * The answer to a call, which arrives in a later turn. `await` it in an async method of a service: it gives the answer, or throws the error. You can also
 * pass it to `this.turn.when`, return it from the handler to forward the answer, store it in a field and use it later, or ignore it. Awaiting it
 * in code that cannot be suspended throws MK_AWAIT_UNCOMPILED.
 * @example
 * const balance = this.bank.balance("ann"); // a Reply<number>
 * console.log(await balance);
 */
export interface Reply<out R> extends PromiseLike<R> {
  readonly [replyBrand]: R;
}

/**
 * An event of `this.turn.event()`. One handler awaits it, returns it or passes it to `within`, and another resolves or rejects it.
 * @example
 * const approval: DurableEvent<string> = this.turn.event<string>();
 * this.waiting.set("ann", approval); // a later turn calls approval.resolve("ben")
 * console.log(await this.turn.within("3 d", approval));
 */
export interface DurableEvent<in out R = void> extends Reply<R> {
  /** Throws MK_DEFERRED_SETTLED if the event has happened already, and MK_VALUE_NOT_SENDABLE if a message cannot carry the value. */
  resolve(value: R): void;
  /** Settles the event with an error: a Rejection for a refusal. Throws MK_DEFERRED_SETTLED if it has happened already. */
  reject(error: Error): void;
}

/**
 * The type of the answer of a handler that is declared to return R: a forwarded or awaited answer counts as
 * its value.
 * @group Supporting types
 */
export type Answer<R> = R extends Reply<infer D> ? D : R extends PromiseLike<infer D> ? Answer<D> : R;

type Reserved = "address" | "turn" | "then" | "toJSON" | "born" | "restarted" | "upgraded" | "constructor";
/**
 * The names of a service's methods that can be messages.
 * @group Supporting types
 */
export type MethodName<T> = {
  [K in keyof T]-?: K extends Reserved ? never : T[K] extends AnyFunction ? K : never;
}[keyof T] &
  string;

type ReturnOf<F> = F extends (...args: any) => infer R ? Answer<R> : never;
/**
 * What a ref's method returns for the method F of the service.
 * @group Supporting types
 */
// An interface on purpose: TypeScript evaluates ReturnOf<F> in it only when needed, so two services may hold refs to each other without
// annotations. Exported so that declarations can name it.
export interface ReplyTo<F> extends Reply<ReturnOf<F>> {}
type Send<F> = F extends (...args: infer A) => any ? (...args: A) => ReplyTo<F> : never;
type Call<F> = F extends (...args: infer A) => any ? (...args: A) => Promise<ReturnOf<F>> : never;

/**
 * A reference to a service, maybe on another node: a value that can be stored, and sent in messages. Calling a public
 * method of T (class or interface) on it sends a message, which leaves when the turn is durable and arrives exactly
 * once and in order.
 * @example
 * const bank: Ref<Bank> = ref<Bank>("bank/bank");
 */
// There is no `as` clause: filtering keys would make the types of refs that know each other infinitely deep. So fields are still there, with
// the type never.
export type Ref<T> = { readonly address: Address; readonly [served]?: T } & {
  readonly [K in keyof T]: K extends Reserved ? unknown : Send<T[K]>;
};

/**
 * A service as programs outside of a node call it: each method returns a real promise.
 * @example
 * const bank: Client<Bank> = client<Bank>("http://127.0.0.1:8080/bank");
 */
export type Client<T> = { readonly [K in keyof T]: K extends Reserved ? unknown : Call<T[K]> };

/**
 * For `class Bank extends Service implements Serves<BankApi>`: the published interface of a service. Each method may
 * answer at once, later (with a deferred or forwarded answer), or be async.
 * @example
 * interface ClockApi { time(): number }
 * class Clock extends Service implements Serves<ClockApi> {
 *   static readonly messages: Messages<Clock, ClockApi> = { time: true };
 *   async time() { return this.turn.now(); }
 * }
 */
export type Serves<T> = {
  [K in keyof T]: T[K] extends (...args: infer A) => infer R ? (...args: A) => R | PromiseLike<R> : T[K];
};

type Schemas<A extends readonly unknown[]> = { readonly [I in keyof A]: StandardSchemaV1<unknown, A[I]> };

interface Entry<T, A extends readonly unknown[], F> {
  /** One Standard Schema for each parameter. They run before the guard and the handler, which gets their output. */
  readonly args?: Schemas<A> | undefined;
  /**
   * A Standard Schema that accepts the handler's answers: their type in the OpenAPI document. It changes no answer.
   *
   * TypeScript refuses a schema whose values the handler could not return, but accepts one that is too narrow. So a node that serves the
   * document checks its answers over HTTP, and warns if one does not fit.
   */
  readonly answer?: StandardSchemaV1<ReturnOf<F>, unknown> | undefined;
  /**
   * The message is handled only if this returns true. It may only read.
   *
   * It does not get the arguments, because deferred messages are tried again in order when the state changes. Check arguments in the handler.
   */
  guard?(service: T): boolean;
  /** What happens when the guard does not hold: default "reject". Deferred messages are kept, durable and in order, and tried again when the state changes. */
  readonly otherwise?: "drop" | "reject" | "defer" | undefined;
  /**
   * Who may call: "peers" are other nodes and the services of this one, "http" is HTTP and clients; any of them is the default. "program"
   * admits only `node.client` and `system.client`, so no request over HTTP reaches the message.
   */
  readonly from?: "peers" | "http" | "program" | "any" | undefined;
  /**
   * What happens when the handler fails at every try, with anything but a Rejection. "answer": the caller gets an error. "hold": the
   * call stays where it was, as a dead letter, and its caller waits until an operator has retried it with repaired code, or dropped it.
   * The default is like "hold", but answers in the first turn of a request from outside or of a `finalCall`, and in an `exclusive` group without `maxMs`.
   */
  readonly failure?: FailureRule | undefined;
  /**
   * True for a message that only reads: if its handler changes something, sends a message or waits, it throws MK_READ_ONLY. Over HTTP, such a message can
   * be sent with GET. Its answer is not stored, so a request that is repeated with its idempotency key reads again.
   */
  readonly readOnly?: true | undefined;
  /**
   * For a keyed service: this message may make its key. If any message of the class says so, the others fail with MK_NO_SUCH_KEY (404) while the key does
   * not exist. Without it, a late message brings an erased key back.
   */
  readonly creates?: true | undefined;
}

export type FailureRule = "answer" | "hold";

type EntryOf<T, F> = F extends (...args: infer A) => unknown ? true | Entry<T, A, F> : never;

/**
 * The tuple of a handler's parameters, taken from its schemas: `transfer(...[from, to, amount]: ArgsOf<typeof transferArgs>)`.
 * @example
 * const nameArgs = [nameSchema] as const; // a schema of Zod, Valibot, ArkType or another Standard Schema
 * class Greeter extends Service {
 *   static readonly messages: Messages<Greeter> = { greet: { args: nameArgs } };
 *   greet(...[name]: ArgsOf<typeof nameArgs>) { return `Hello ${name}`; }
 * }
 */
export type ArgsOf<A extends readonly StandardSchemaV1[]> = {
  -readonly [I in keyof A]: StandardSchemaV1.InferOutput<A[I]>;
};

/**
 * The type of `static readonly messages`: the methods of a service that others may call. All public methods must be listed, or those of `Api` if it is given.
 * `true` accepts every call; an object can validate arguments, and restrict when and by whom the method is called.
 * @example
 * class Light extends Service {
 *   static readonly messages: Messages<Light> = {
 *     toggle: true,
 *     reset: { from: "http", guard: (light) => light.on },
 *   };
 *   on = false;
 *   toggle() {
 *     this.on = !this.on;
 *   }
 *   reset() {
 *     this.on = false;
 *   }
 * }
 */
export type Messages<T, Api = T> = { readonly [K in MethodName<Api>]: K extends keyof T ? EntryOf<T, T[K]> : never };

type Group<T> = true | readonly ([T] extends [never] ? string : MethodName<T>)[];

/**
 * The type of `static readonly exclusive`: messages that do not run while an async handler of one of them is waiting. They are stored and run afterwards,
 * in order. `true` means all messages of the service. With `maxMs`, a handler that waits longer is cancelled with MK_CANCELLED. Direct calls of methods
 * on `this` are not affected.
 *
 * Other messages and timers run as usual. After `maxMs`, the next message does not wait for a `catch` or `finally` block that awaits, so
 * restore what the group protects before the first `await` of such a block.
 * @example
 * class Stock extends Service {
 *   static readonly messages: Messages<Stock> = { take: true };
 *   static readonly exclusive: Exclusive<Stock> = {
 *     messages: ["take"],
 *     maxMs: "1 min",
 *   };
 *   async take() {
 *     await this.turn.sleep(1_000);
 *   }
 * }
 */
export type Exclusive<T, Time extends DurationLike = Duration> =
  Group<T> | { readonly messages: Group<T>; readonly maxMs: Time };

/** An entry as the dispatcher reads it. */
export interface MessageEntry {
  readonly args?: readonly StandardSchemaV1[];
  readonly answer?: StandardSchemaV1;
  guard?(service: object): boolean;
  readonly otherwise?: "drop" | "reject" | "defer";
  readonly from?: "peers" | "http" | "program" | "any";
  readonly failure?: FailureRule;
  readonly readOnly?: boolean;
  readonly creates?: boolean;
}

/** The static side of a service class, as the dispatcher reads it. */
export interface ServiceClass {
  readonly name: string;
  readonly prototype: object;
  readonly messages?: Readonly<Record<string, true | MessageEntry>>;
  readonly aspects?: readonly Watch<object>[];
  readonly exclusive?: Exclusive<never, DurationLike>;
}
