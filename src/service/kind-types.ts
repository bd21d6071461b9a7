/** How the type of an app remembers its kinds of keys, and how a path is checked against them. Types only; nothing here runs. */
import type { Service } from "./service.ts";

/** The type of the effects that a service uses. */
export type OutsideOf<T> = T extends Service<infer O, any> ? O : {};
/** The type of the users for which a service is declared: `Service<Effects, User>`. */
export type UserOf<T> = T extends Service<any, infer U> ? U : unknown;

/**
 * The parameters of a path. The constructor of a kind takes them, and so gives them their names and types.
 * @group Supporting types
 */
export type KindParams = [string] | [string, string];

declare const kindBrand: unique symbol;

/**
 * What the type of an app has under the name of a kind: the class of its services, and their key.
 * @group Supporting types
 */
export type ServiceKind<T, K extends KindParams> = Service<OutsideOf<T> & {}, UserOf<T>> & {
  readonly [kindBrand]: [T, K];
};

export type AnyKind = { readonly [kindBrand]: [unknown, KindParams] };
/**
 * The services of a kind.
 * @group Supporting types
 */
export type ServiceIn<X> = X extends AnyKind ? X[typeof kindBrand][0] : never;
/**
 * The key of a kind.
 * @group Supporting types
 */
export type KeyIn<X> = X extends AnyKind ? X[typeof kindBrand][1] : never;
/** The names of the kinds among the services `S` of an app. A service of type `any` is no kind. */
export type KindNames<S> = keyof {
  [N in keyof S as 0 extends 1 & S[N] ? never : S[N] extends AnyKind ? N : never]: 0;
} &
  keyof S &
  string;

/**
 * Whether `X` is what an app has under the name of a kind. `any` and `never` are not.
 * @group Supporting types
 */
export type IsKind<X> = 0 extends 1 & X ? false : [X] extends [never] ? false : [X] extends [AnyKind] ? true : false;

/**
 * `Then` if the condition is true, otherwise `Else`. Unlike a conditional type, it also acts as `Else` while the condition depends on a type
 * parameter, so generic helpers, casts and fakes that know nothing of kinds compile. Overloads would change their types too.
 *
 * The compiler reads and writes an unresolved indexed access through the constraint of its index, and the constraint of a conditional
 * type leaves out a branch that is `any`. Once the condition is known to be true, that `any` selects the index signature.
 * @group Supporting types
 */
export type IfKnown<Condition, Then, Else> = { [index: number]: Then; else: Else }[[Condition] extends [true]
  ? any
  : "else"];

/**
 * `R`, or a function from a key to `ForKey` if `X` is a kind.
 * @group Supporting types
 */
export type ByKey<X, ForKey, R> = R & IfKnown<IsKind<X>, (...key: KeyIn<X>) => ForKey, unknown>;

/** `tickets` for `orgs/:org/tickets/:id`. */
export type NameIn<P> = P extends `${string}/:${string}/${infer N}/:${string}`
  ? N
  : P extends `${infer N}/:${string}`
    ? N
    : never;

type DeclaredNames<S> = keyof { [N in keyof S as string extends N ? never : N]: 0 };

/** The path `P`, or a text that says what is wrong with it. */
export type CheckedPath<P, S, K extends KindParams> = P extends `${string}/:${string}/:${string}/:${string}`
  ? "a path has at most two parameters"
  : P extends `${string}/:${string}`
    ? NameIn<P> extends DeclaredNames<S>
      ? "a kind or a service with this name is already there"
      : CheckedLevels<P, S, K>
    : 'write a path such as "orgs/:org"';

type CheckedLevels<P, S, K extends KindParams> = P extends `${infer Owner}/:${string}/${string}/:${string}`
  ? Owner extends KindNames<S>
    ? K["length"] extends 2
      ? P
      : "the constructor must take both parameters of the path"
    : "declare the owner first"
  : K["length"] extends 1
    ? P
    : "the constructor must take the one parameter of the path";
