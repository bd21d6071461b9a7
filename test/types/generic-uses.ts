/**
 * Generic helpers, casts and fakes that compiled with version 0.3.0. Their type parameters are unresolved, so the compiler cannot tell whether a
 * service is a kind of keys. Compiled by contract.test.ts in a project that has maceken installed, and never run.
 */
import {
  app,
  peer,
  Service,
  type Address,
  type App,
  type Client,
  type MaceNode,
  type Messages,
  type Ref,
} from "maceken";
import type { ClientOptions, Duration, EffectOptions, Schedule } from "maceken";
import type { CheckOptions } from "maceken/check";
import type { ChordOptions, ScribeOptions, SilenceOptions } from "maceken/services";
import type { SimulateOptions } from "maceken/sim";
import { browserClient, type BrowserClient } from "maceken/browser";
import { call, type Calls } from "maceken/sim";
import { type CrashOptions, startSystem, type System } from "maceken/testing";

export class Counter extends Service {
  static readonly messages: Messages<Counter> = { add: true };
  count = 0;
  add(amount: number) {
    return amount;
  }
}
type AnyApp = App<any, any, any, any>;
type Apps = Record<string, AnyApp>;
type AddressIn<A extends Apps> = Parameters<System<A>["inspect"]>[0];
type Counting = { counter: Counter };

// Calls of a world.
export const castCalls = <T>() => call<T>("shop/counter") as Calls<Counter>;
export const castBoundCalls = <T extends Counter>() => call<T>("shop/counter") as Calls<Counter>;
export const moreCalls = <T>(other: Calls<T>) => [call<T>("shop/counter")].concat(other);
export const inferredCalls = <T>(): Calls<T> => call("shop/counter");
export const fakedCall: typeof call = <T>(address: Address): Calls<T> => call<T>(address);

// Nodes.
export const castClient = <S>(node: MaceNode<S>, name: keyof S & string) => node.client(name) as Client<Counter>;
export const narrowedNode = <S extends Counting>(node: MaceNode<S>): MaceNode<Counting> => node;
export const added = <T extends Counter>(node: MaceNode<{ counter: T }>) => node.client("counter").add(1);
export class FakeNode<S> implements Pick<MaceNode<S>, "client"> {
  declare readonly clients: { [K in keyof S]: Client<S[K]> };
  client<K extends keyof S & string>(name: K): Client<S[K]> {
    return this.clients[name];
  }
}

// Systems.
export const castSystemClient = <A extends Apps>(system: System<A>, address: AddressIn<A>) =>
  system.client(address) as Client<Counter>;
export const texts = <A extends Apps>(system: System<A>, addresses: AddressIn<A>[]) =>
  addresses.map((address) => system.inspect(address)).concat("end");
export const emptySystem = <A extends Apps>(): Pick<System<A>, "inspect" | "sent"> => ({
  inspect: () => "",
  sent: () => [],
});
export const trimmedSystem = <A extends Apps>(inner: System<A>): System<A> => ({
  ...inner,
  inspect: (address) => inner.inspect(address).trim(),
  sent: (address) => inner.sent(address).slice(1),
});
export async function counters<T extends Counter>(shop: App<{ counter: T }>, other: T): Promise<T[]> {
  const system = await startSystem({ shop });
  return [system.read("shop/counter")].concat(other);
}

// Peers, also those without types.
export const peerCounter = <T extends Counter>(): Ref<T> => peer<App<{ counter: T }>>("shop").counter;
export const peerAdded = <T extends Counter>() => peer<{ counter: T }>("shop").counter.add(1);
export const peerService = <S, K extends keyof S>(name: K): Ref<S[K]> => peer<App<S>>("shop")[name];
export const untypedPeer: Ref<any> = peer<App<{ counter: any }>>("shop").counter;
export const untypedAddress: Address = peer<AnyApp>("shop")["counter"]!.address;

// Pages.
export const castPage = <T extends Counter>() =>
  browserClient<App<{ counter: T }>>("/") as BrowserClient<App<Counting>>;

// Apps, and the services that were made before another one.
export const narrowedApp = <S extends Counting>(given: App<S>): App<Counting> => given;
export const twice = <T extends Counter>(make: () => T): AnyApp =>
  app({ version: 1 })
    .service("counter", make)
    .service("same", ({ counter }): T => counter);
export const extended = <T extends Counter>(given: App<{ counter: T }>): AnyApp =>
  given.service("same", (made) => made.counter);

// Options that are read. They are numbers unless a type argument allows texts.
export const ofClient = ({ deadlineMs = 0 }: ClientOptions): number => deadlineMs;
export const ofCheck = ({ maxSeconds = 0 }: CheckOptions): number => maxSeconds;
export const ofSimulation = ({ faultyMs = 0 }: SimulateOptions): number => faultyMs;
export const ofChord = ({ periodMs = 0 }: ChordOptions): number => periodMs;
export const ofScribe = ({ periodMs = 0 }: ScribeOptions): number => periodMs;
export const ofSilence = ({ timeoutMs }: SilenceOptions): number => timeoutMs;

// Durations that are read. They are numbers or texts unless a type argument allows a Temporal.Duration.
type Plain = number | string | undefined;
export const ofDuration = (length: Duration): Plain => length;
export const ofEffect = ({ timeoutMs }: EffectOptions): Plain => timeoutMs;
export const ofSchedule = (schedule: Schedule): Plain => ("periodMs" in schedule ? schedule.periodMs : undefined);
export const ofCrash = ({ downMs }: CrashOptions): Plain => downMs;
export const fakedAdvance = <A extends Apps>(lengths: Duration[]): Pick<System<A>, "advance"> => ({
  advance: async (length: Duration) => void lengths.push(length),
});

// Results whose types are inferred, so that a library's declarations must be able to name them.
export const clientIn = <S, K extends keyof S & string>(node: MaceNode<S>, name: K) => node.client(name);
export const callsAt = <T>(address: Address) => call<T>(address);
export const peerIn = <T>() => peer<App<{ counter: T }>>("shop").counter;
export const textAt = <A extends Apps>(system: System<A>, address: AddressIn<A>) => system.inspect(address);
export const readIn = async <T extends Counter>(shop: App<{ counter: T }>) =>
  (await startSystem({ shop })).read("shop/counter");
export const pageIn = <T extends Counter>() => browserClient<App<{ counter: T }>>("/").counter;
