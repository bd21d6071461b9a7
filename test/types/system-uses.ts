/**
 * Uses of systems and worlds that compiled with version 0.3.0, and the types that they had there. Compiled by contract.test.ts in a project
 * that has maceken installed, and never run.
 */
import { app, Service, type App, type Client, type Messages } from "maceken";
import { call, type Calls, type WorldView } from "maceken/sim";
import { startSystem, type System } from "maceken/testing";

type Same<A, B> = (<X>() => X extends A ? 1 : 2) extends <X>() => X extends B ? 1 : 2 ? true : false;
declare function is<Wanted>(): <Found>(found: Found, ...same: Same<Found, Wanted> extends true ? [] : [never]) => void;
declare const anything: any;

export class Counter extends Service {
  static readonly messages: Messages<Counter> = { add: true };
  count = 0;
  add(amount: number) {
    return amount;
  }
}
const shop = app({ version: 1 }).service("counter", () => new Counter());
class Cart extends Counter {
  constructor(_id: string) {
    super();
  }
}
const carts = app({ version: 1 }).keyed("carts/:id", Cart);
type Shop = System<{ shop: typeof shop }>;
type AnyApp = App<any, any, any, any>;
const system = await startSystem({ shop });
const both = await startSystem({ shop, carts }, { parts: { carts: 2 } });

is<Client<Counter>>()(system.client("shop/counter"));
is<Counter>()(system.read("shop/counter"));
is<string>()(system.inspect("shop/counter"));
is<[amount: number]>()(system.sent("shop/counter")[0]!.args);
is<Counter>()(system.read<"shop/counter">("shop/counter"));

// Addresses that are not literals, and apps without types.
declare const key: string;
is<Cart | undefined>()(both.read("carts/carts")(key));
is<string>()(system.inspect(anything));
is<string>()(system.inspect("other" as never));
system.client(anything) as Client<Counter>;
system.client("other" as never) as Client<Counter>;
system.sent(anything).map(() => 0);
const untyped = await startSystem({ shop: anything as AnyApp, loose: anything as App<{ bank: any }> });
untyped.client(`shop/${key}`)["add"];
untyped.read("shop/counter").count;
untyped.read("loose/bank").count;
is<string>()(untyped.inspect("shop/counter"));
export const ofAny = (any: System<any>, all: System<Record<string, AnyApp>>) => {
  is<string>()(any.inspect(anything as never));
  is<string>()(all.inspect("shop/counter"));
  all.read("shop/counter").count;
};

// The methods as types and as values.
is<"shop/counter">()(anything as Parameters<Shop["client"]>[0]);
is<[address: "shop/counter"]>()(anything as Parameters<Shop["inspect"]>);
is<string>()(anything as ReturnType<Shop["inspect"]>);
is<Counter>()(anything as ReturnType<typeof system.read<"shop/counter">>);
is<Client<Counter>>()(anything as ReturnType<typeof system.client<"shop/counter">>);
const addresses = ["shop/counter"] as const;
is<Counter[]>()(addresses.map(system.read, system));
is<string[]>()(addresses.map(system.inspect, system));
is<Counter>()(system.read.bind(system)("shop/counter"));
const { client: detached } = system;
is<number>()(await detached("shop/counter").add(1));
export const faked: Pick<Shop, "inspect" | "sent"> = { inspect: (address) => address.trim(), sent: () => [] };
export const general: System<any> = system;

// Generic helpers.
export function wrapped<A extends Record<string, AnyApp>>(
  inner: System<A>,
): Pick<System<A>, "client" | "read" | "inspect" | "sent"> {
  return {
    client: (address, options) => inner.client(address, options),
    read: (address) => inner.read(address),
    inspect: (address) => inner.inspect(address),
    sent: (address) => inner.sent(address),
  };
}
export function textOf<A extends Record<string, AnyApp>>(
  of: System<A>,
  address: Parameters<System<A>["inspect"]>[0],
): string {
  return of.inspect(address) + of.sent(anything).length;
}
export async function counted<S extends { counter: Counter }>(given: App<S>): Promise<string> {
  const started = await startSystem({ given });
  return started.inspect(anything);
}

// Worlds.
is<Calls<Counter>>()(call<Counter>("shop/counter"));
is<Calls<any>>()(call<any>("shop/counter"));
is<Calls<unknown>>()(call("shop/counter"));
is<Calls<Counter>>()(anything as ReturnType<typeof call<Counter>>);
export const inferred: Calls<Counter> = call("shop/counter");
is<Calls<Counter>[]>()(addresses.map(call<Counter>));
export const callsAt = <T>(name: string): Calls<T> => call<T>(`shop/${name}`);
declare const view: WorldView;
is<Counter | undefined>()(view.service<Counter>("shop/counter"));
is<(Counter | undefined)[]>()(addresses.map(view.service<Counter>, view));
is<1>()(anything as Parameters<WorldView["service"]>["length"]);
is<(readonly Counter[])[]>()(["counter"].map(view.services<Counter>, view));
export const fakedView: Pick<WorldView, "service"> = { service: (address) => anything[address.trim()] };
