/**
 * Refs: what `ref` and `peer` return, and what calling a method of a ref does. A ref is a proxy over a frozen object.
 * `address` is its only real property; the names in `nonMessageNames` and symbols are undefined, and every other name is a
 * function that sends a message in the running turn. Equal addresses give the same object (codec/ref-value.ts).
 */
import { type Address, MethodAddress, nodeOfAddress, serviceOfAddress } from "../base/address.ts";
import { MaceKenError } from "../base/error.ts";
import { keyNotAString, keyTooLong, nameOfKey, nameOfPath } from "../base/service-key.ts";
import { asText, formatGiven } from "../base/visible-text.ts";
import { installRefs, refTo } from "../codec/ref-value.ts";
import type { App } from "./app.ts";
import type { IfKnown, IsKind, KindParams, KeyIn, KindNames, ServiceIn } from "./kind-types.ts";
import type { Ref, Reply, Serves } from "./messages.ts";
import type { Service } from "./service.ts";
import { runningTurn } from "./turn-context.ts";
import { ValueCodec, addCodec } from "../codec/value-codec.ts";
import { registerContent } from "../heap/classes/encoded-values.ts";

class RefTarget {
  readonly address: Address;

  constructor(address: Address) {
    this.address = address;
    Object.freeze(this);
  }
}

const nonMessageNames: ReadonlySet<PropertyKey> = new Set(["then", "toJSON", "constructor"]);

installRefs((address) => {
  const sends = new Map<string, (...args: unknown[]) => unknown>();
  return new Proxy(new RefTarget(address), {
    get(target, name) {
      if (typeof name === "symbol") return undefined;
      const known = sends.get(name);
      if (known !== undefined) return known;
      if (name === "address") return target.address;
      if (nonMessageNames.has(name)) return undefined;
      const to = new MethodAddress(address, name);
      const what = `a ref to ${address}`;
      const send = (...args: unknown[]): unknown => runningTurn(what).send(to, args);
      sends.set(name, send);
      return send;
    },
    set: () => false,
    defineProperty: () => false,
    deleteProperty: () => false,
    setPrototypeOf: () => false,
  });
});

/**
 * A reference to a service, by its address `node/service`, or to this service with `ref(this)`. References can be stored in fields and sent in
 * messages. A call on one is a message that arrives exactly once and in order, also if the other node is down at the moment.
 * Throws MK_ADDRESS_INVALID if the address is invalid. `ref(this)` and calls throw MK_NO_TURN outside of handlers.
 * @example
 * const bank = ref<Bank>("bank/bank");
 */
export function ref<T extends Service<any>>(service: T): Ref<T>;
export function ref<T>(service: Service<any> & Serves<T>): Ref<T>;
export function ref<T = never>(
  address: [T] extends [never] ? "write ref<Bank>(…): the service type cannot be inferred" : Address,
): Ref<T>;
/**
 * A reference to a key of this node: the class of its kind, and the parameters of the path. Throws MK_ADDRESS_INVALID if the app has no kind with
 * this class, or if a parameter is empty or has more than 512 UTF-16 code units. Throws MK_NO_TURN outside of handlers.
 * @example
 * class Shelf extends Service {
 *   static readonly messages: Messages<Shelf> = { add: true, move: true };
 *   count = 0;
 *   constructor(_shop: string) {
 *     super();
 *   }
 *   add(count: number) {
 *     this.count += count;
 *   }
 *   move(toShop: string) {
 *     ref(Shelf, toShop).add(this.count);
 *     this.count = 0;
 *   }
 * }
 * app({ version: 1 }).keyed("shelves/:shop", Shelf);
 */
export function ref<K extends KindParams, T extends Service<any, any>>(
  type: new (...key: K) => T,
  ...key: NoInfer<K>
): Ref<T>;
/**
 * A reference to the service of a key, on a node whose kind has `wasUnnamed`. Any text is a key. Throws MK_ADDRESS_INVALID if it has more than 512
 * UTF-16 code units.
 * @example
 * const cart = ref<Cart>("carts", "ann");
 */
export function ref<T = never>(
  node: [T] extends [never] ? "write ref<Cart>(…): the service type cannot be inferred" : string,
  key: string,
): Ref<T>;
export function ref(target: Service | string | (new (...key: never[]) => object), ...key: string[]): Ref<unknown> {
  if (typeof target === "function") return validateRef(runningTurn(`ref(${target.name}, …)`).addressOfKey(target, key));
  if (target === null || target === undefined) throw notAnAddress(target);
  if (typeof target !== "string") return validateRef(runningTurn("ref(service)").addressOf(target));
  if (key[0] === undefined) return validateRef(target);
  if (typeof key[0] !== "string") throw keyNotAString(key[0]);
  const name = nameOfKey(key[0]);
  if (name === undefined) throw keyTooLong();
  return validateRef(`${target}/${name}`);
}

function validateRef(address: string): Ref<unknown> {
  const made = refTo(address);
  if (made === undefined) throw notAnAddress(address);
  return made as Ref<unknown>;
}

function notAnAddress(given: unknown): MaceKenError {
  return new MaceKenError("MK_ADDRESS_INVALID", `${formatGiven(given)} is not an address`);
}

type ServicesOf<N> = N extends App<infer S, any, any, any> ? S : N;
type Refs<S> = {
  readonly [K in keyof S]: IfKnown<IsKind<S[K]>, "this is a kind of keys: use peerKeys instead of peer", Ref<S[K]>>;
};
type KeyRefs<S> = { readonly [N in KindNames<S>]: (...key: KeyIn<S[N]>) => Ref<ServiceIn<S[N]>> };

const servicesOfPeer = definePeerObject("PeerServices", (node, service) => validateRef(`${asText(node)}/${service}`));

const kindsOfPeer = definePeerObject(
  "PeerKeys",
  (node, kind) =>
    (...params: unknown[]): Ref<unknown> =>
      validateRef(`${asText(node)}/${nameOfPath([kind, ...(params.length === 0 ? [undefined] : params)])}`),
);

/**
 * References to the services of another node, with names and types from its app. The result can be stored, or kept across an `await`.
 * Throws MK_ADDRESS_INVALID if the name of the node is invalid.
 * @example
 * const bankApp = app({ version: 1 }).service("bank", () => new Bank());
 * const { bank } = peer<typeof bankApp>("bank");
 */
export function peer<N extends object>(node: string): Refs<ServicesOf<N>> {
  return servicesOfPeer(node) as Refs<ServicesOf<N>>;
}

/**
 * References to the keys of another node, with the names and types of its app's kinds. Throws MK_ADDRESS_INVALID if the name of the node or a
 * parameter is invalid. The result can be stored, or kept across an `await`. A kind that is taken from it is a function, and cannot.
 *
 * Such a reference leads to the same service as the one that the other node makes with `ref`, but it may be another object, with another
 * address. To compare keys, compare their parameters.
 * @example
 * const shopApp = app({ version: 1 }).keyed("carts/:customer", Cart);
 * const cart = peerKeys<typeof shopApp>("shop").carts("ann");
 */
export function peerKeys<N extends object>(node: string): KeyRefs<ServicesOf<N>> {
  return kindsOfPeer(node) as KeyRefs<ServicesOf<N>>;
}

/**
 * Makes a failure of this call final, for callers that act on it, as a saga does. Returns the reply.
 *
 * If the handler fails at every try, its dead letter cannot be retried, and `certainlyDidNotRun` of the error is true. It is also
 * true if the handler fails after an `await` without having changed or sent anything. With `failure: "hold"`, the caller waits for
 * an operator as usual.
 *
 * Errors: MK_USAGE unless the reply is that of a message that was sent in this turn.
 * @example
 * class Desk extends Service {
 *   async book(order: string) {
 *     const flights = ref<Bookings>("air/bookings");
 *     return await finalCall(flights.book(order));
 *   }
 * }
 */
export function finalCall<R extends Reply<unknown>>(reply: R): R {
  if (runningTurn("finalCall").makeFinal(reply)) return reply;
  throw new MaceKenError("MK_USAGE", "finalCall was given something that is not the reply to a message of this turn", {
    remedy: "Wrap the call where it is made, as in finalCall(bank.charge(30)).",
  });
}

type Target = Address | { readonly address: Address };

/** Errors: MK_ADDRESS_INVALID. */
function addressOf(target: Target): Address {
  const address: unknown = typeof target === "string" ? target : target?.address;
  if (typeof address !== "string") throw notAnAddress(target);
  return address as Address;
}

/**
 * The name of the node that a ref or an address leads to.
 * @example
 * const there = nodeOf(ref<Bank>("bank/accounts")); // "bank"
 */
export function nodeOf(target: Target): string {
  return nodeOfAddress(addressOf(target));
}

/**
 * The name of the service that a ref or an address leads to.
 * @example
 * const called = serviceOf("bank/accounts"); // "accounts"
 */
export function serviceOf(target: Target): string {
  return serviceOfAddress(addressOf(target));
}

/**
 * Returns the function that makes the result of `peer` or `peerKeys` for a node. Such an object has every name, and can still be
 * stored, for example across an `await`. The heap refuses a proxy, so the proxy is the end of the object's prototype chain, and a codec
 * stores the name of the node. `typeName` is stored, so it never changes. `member` gives the value of each property.
 */
function definePeerObject(typeName: string, member: (node: string, name: string) => unknown): (node: string) => object {
  const nodes = new WeakMap<object, string>();
  class PeerObject {}
  const get = (_: object, name: string | symbol, object: object): unknown =>
    typeof name === "symbol" || name === "then" || !nodes.has(object) ? undefined : member(nodes.get(object)!, name);
  Object.setPrototypeOf(PeerObject.prototype, new Proxy({}, { get }));
  const make = (node: string): object => {
    const object = new PeerObject();
    nodes.set(object, node);
    return object;
  };
  const storedName = `maceken#${typeName}`;
  const codec = new ValueCodec(
    PeerObject,
    (object) => nodes.get(object),
    make,
    () => storedName,
  );
  registerContent(codec, storedName);
  addCodec(codec);
  return make;
}
