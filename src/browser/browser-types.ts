/** The types with which a page sees an app. Nothing here runs. */
import type { App } from "../service/app.ts";
import type { IfKnown, IsKind, KeyIn, ServiceIn } from "../service/kind-types.ts";
import type { Answer, MethodName } from "../service/messages.ts";
import type { CallError } from "./call-error.ts";

/**
 * What JSON makes of a value: a Date becomes a string. `never` where the node refuses the answer, as for a Map.
 * @group Supporting types
 */
export type Json<T> = unknown extends T
  ? T
  : T extends string | number | boolean | null | undefined
    ? T
    : T extends bigint | symbol | ReadonlyMap<any, any> | ReadonlySet<any> | ((...args: any[]) => any)
      ? never
      : T extends { toJSON(): infer J }
        ? Json<J>
        : { [K in keyof T]: Json<T[K]> };

/** A handler that returns nothing answers with null. */
type Sent<R> = R extends void ? null : Json<R>;

type Called<F> = F extends (...args: infer A) => infer R ? (...args: A) => Promise<Sent<Answer<R>>> : never;

type Listened<F> = F extends (...args: infer A) => infer R
  ? {
      /** The answer now, and again whenever it has changed. Only for messages with `readOnly: true`. */
      live(...args: A): Live<Sent<Answer<R>>>;
    }
  : never;

/** The type of `messages` in the one of the classes `C` whose instances are `T`. */
type TableOf<T, C> = C extends { readonly prototype: infer P; readonly messages: infer M }
  ? [P, T] extends [T, P]
    ? M
    : never
  : never;

/** Includes `true` if the entry may have `readOnly`. */
type MayRead<Entry> = Entry extends object ? ("readOnly" extends keyof Entry ? true : false) : false;

/**
 * A service as a page calls it. `M` is the type of its `messages`, or `never` if that is unknown.
 * @group Supporting types
 */
export type BrowserService<T, M = never> = [M] extends [never]
  ? { readonly [K in MethodName<T>]: Called<T[K]> & Listened<T[K]> }
  : {
      readonly [K in MethodName<T> & keyof M]: true extends MayRead<M[K]>
        ? Called<T[K]> & Listened<T[K]>
        : Called<T[K]>;
    };

/**
 * The services of the app `A` as a page calls them, by name or by key. A kind is a function of its parameters. See `browserClient` for `C`.
 * @example
 * const shop = app({ version: 1 }).service("bank", () => new Bank());
 * const api: BrowserClient<typeof shop> = browserClient<typeof shop>("/api");
 */
export type BrowserClient<A, C = never> =
  A extends App<infer S, any, any, any>
    ? {
        readonly [K in keyof S]: IfKnown<
          IsKind<S[K]>,
          (...key: KeyIn<S[K]>) => BrowserService<ServiceIn<S[K]>, TableOf<ServiceIn<S[K]>, C>>,
          BrowserService<S[K], TableOf<S[K], C>>
        >;
      }
    : never;

/**
 * What a page knows of a live query. It is another object after each change.
 * @example
 * const inWords = ({ value, error, isFresh }: LiveState<number>) =>
 *   error?.message ?? (isFresh ? `${value}` : "connecting");
 */
export interface LiveState<R> {
  /** The latest answer. Undefined before the first, and while there is an error. */
  readonly value: R | undefined;
  /** Set while the service or the node refuses the query. The query is still retried. */
  readonly error: CallError | undefined;
  /** False while the node is unreachable, or there is no subscriber: `value` may be old. */
  readonly isFresh: boolean;
  /**
   * Why the answer is not fresh, if something has failed: a lost connection, a rate limit, a part that is away, or a limit of the node. The
   * page keeps `value` and tries again by itself.
   */
  readonly outage?: CallError | undefined;
}

/**
 * A query whose answer is kept up to date while somebody listens. `for await` gives the latest answer whenever there is a new one, and throws
 * a CallError if the query is refused. In React, pass it to `useLive` of `maceken/react`.
 * @example
 * const show = (balance: Live<number>) =>
 *   balance.subscribe(() => console.log(balance.now().value));
 */
export interface Live<R> extends AsyncIterable<R> {
  /** Returns the present state. */
  readonly now: () => LiveState<R>;
  /** Calls `changed` after each change of the state. Returns the function that ends this. */
  readonly subscribe: (changed: () => void) => () => void;
}

/**
 * A call that an earlier page has made, and that had no answer when that page was closed.
 * @example
 * const inWords = ({ service, method, at }: KeptCall) =>
 *   `${service}.${method} of ${new Date(at).toISOString()}`;
 */
export interface KeptCall {
  /** The call's Idempotency-Key. */
  readonly key: string;
  /** The name of the service, its key, or its kind. */
  readonly service: string;
  /** The parameters of the key, if `service` is a kind. */
  readonly params?: readonly string[];
  /** The name of the message. */
  readonly method: string;
  /** The arguments of the message. */
  readonly args: readonly unknown[];
  /** When it was made, in ms since 1970. */
  readonly at: number;
}

/**
 * The values of the option `keep`: a name, or a function that returns one.
 * @group Supporting types
 */
export type KeepName = string | (() => string | undefined);

/**
 * The second argument of `browserClient`. `Keep` is the type of `keep`; without it, that option can be read as a string and set to a function.
 * @example
 * const options: BrowserOptions = {
 *   keep: "shop ann",
 *   onKept: ({ method }, error) => console.log(method, error ?? "done"),
 * };
 */
export interface BrowserOptions<Keep extends KeepName = any> {
  /** Headers, such as a token. A function is called for each request, but until the node has named the user, a repeated call first tries its original headers. Cookies of the page's own origin are sent anyway. */
  readonly headers?:
    | Readonly<Record<string, string>>
    | (() => Record<string, string> | Promise<Record<string, string>>)
    | undefined;
  /**
   * The declared paths of kinds that have an owner, such as "orgs/:org/tickets/:id". The client then uses them instead of `/tickets/ORG/ID`. A node with
   * `exactPaths` names the path when it refuses the short one, so you need this option only if a proxy refuses that request first.
   */
  readonly paths?: readonly string[] | undefined;
  /** How long a call is repeated, in ms; then it throws MK_CLIENT_UNREACHABLE. Default 30,000, and with `keep` 20 hours, which is also the limit. */
  readonly deadlineMs?: number | undefined;
  /**
   * Stores calls in `localStorage` under this name until they have resolved or thrown. The next page that uses the name and the URL sends them
   * again, before its own calls. Put the user into the name: if a page has never reached the node, only the name says whose calls it has stored.
   * A function is called at the start and by `loginChanged`; while it returns undefined, nothing is stored. With a fixed name,
   * `loginChanged` asks the node who the user is, and no call is stored until it has said so. `authenticate` sees that as the message `live` of `-`.
   *
   * New calls stop waiting for a kept one when that has waited at the node for 10 seconds. A kept call that was refused for its login is given up
   * if a newer call that may be of the same user runs first.
   *
   * Where the browser blocks site data, calls are sent without being stored. Calls older than 20 hours are given up, because the node forgets their keys after a day: do not shorten `keepAnswers`.
   */
  readonly keep?: Keep | undefined;
  /**
   * Gets the outcome of each call that another page has stored. `error` is undefined if it has succeeded; otherwise the call is given up. A call
   * whose user is not logged in has no outcome yet, and stays stored.
   */
  readonly onKept?: ((call: KeptCall, error: CallError | undefined) => void) | undefined;
}
