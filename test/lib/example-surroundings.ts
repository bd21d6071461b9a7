/** What the examples in docstrings and on the pages of error codes take for granted: services, apps and a world, as any program has them. */
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { app, ref, Service, type Messages, type Ref } from "maceken";
import {
  Chord,
  HyParView,
  Plumtree,
  RandTree,
  Sagas,
  Scribe,
  Swim,
  TwoPhaseCommit,
  type Transactions,
  type TransactionUser,
  foundersOf,
} from "maceken/services";
import { call, world, type AnyProperty, type WorldDefinition } from "maceken/sim";
import { Pool } from "pg";
import { Store } from "./services.ts";

export const pool: Pool = new Pool();

export const nameSchema: StandardSchemaV1<unknown, string> = {
  "~standard": {
    version: 1,
    vendor: "examples",
    validate: (value) => (typeof value === "string" ? { value } : { issues: [{ message: "not a name" }] }),
  },
};

export class Bank extends Service {
  static readonly messages: Messages<Bank> = { balance: true, hold: true, release: true };
  readonly held = new Map<string, number>();
  balance(name: string): number {
    return name.length;
  }
  hold({ name, amount }: { name: string; amount: number }): void {
    this.held.set(name, amount);
  }
  release(name: string): void {
    this.held.delete(name);
  }
}

export class Bid {
  readonly name: string;
  readonly amount: number;
  constructor(name: string, amount: number) {
    this.name = name;
    this.amount = amount;
  }
}

export class Money {
  readonly cents: number;
  readonly currency: string;
  constructor(cents: number, currency: string) {
    this.cents = cents;
    this.currency = currency;
  }
}

export class Cart extends Service {
  readonly customer: string;
  constructor(customer: string) {
    super();
    this.customer = customer;
  }
}

export class Orders extends Service {
  static readonly messages: Messages<Orders> = { place: true };
  count = 0;
  shipped = 0;
  place(): void {
    this.count++;
    this.turn.schedule(this.ship, "1 s");
  }
  private ship(): void {
    this.shipped++;
  }
}

export interface Hop {
  readonly next: Ref<Hop>;
}
class Link extends Service implements Hop {
  readonly next: Ref<Hop>;
  constructor(next: string) {
    super();
    this.next = ref<Hop>(`${next}/hop`);
  }
}

export interface Bookings {
  book(order: string): string;
  cancel(order: string): void;
}

const mails = { sendMail: async ([to]: [string]): Promise<void> => void to };
export class Mailer extends Service<typeof mails> {
  static readonly messages: Messages<Mailer> = { greet: true };
  async greet(name: string): Promise<void> {
    await this.turn.outside("sendMail", name);
  }
}
export const mailer = app({ version: 1 })
  .service("mailer", () => new Mailer())
  .outside(mails);
export const carts = app({ version: 1 }).keyed("carts/:customer", Cart, { wasUnnamed: true });
export const bank = app({ version: 1 }).service("bank", () => new Bank());
/** Runs while examples of clients do. */
export const server = app({ version: 1 })
  .service("bank", () => new Bank())
  .service("table", () => new Store());
export const shop: WorldDefinition = world({ nodes: { bank } });

const withOverlay = () =>
  app({ version: 1 }).service(
    "overlay",
    () => new Chord({ founders: foundersOf(["shop", "ann", "ben", "cem", "dora"]) }),
  );
const withMembership = () => app({ version: 1 }).service("membership", () => new HyParView());
/** By the type of the service that a constructor takes, an app that has it. */
export const layers = {
  overlay: withOverlay,
  scribe: () => withOverlay().service("scribe", ({ overlay }) => new Scribe({ overlay })),
  membership: withMembership,
  broadcast: () => withMembership().service("broadcast", ({ membership }) => new Plumtree({ membership })),
  failureDetector: () => app({ version: 1 }).service("failureDetector", () => new Swim({ known: [] })),
  transactions: () => app({ version: 1 }).service("transactions", () => new TwoPhaseCommit()),
  sagas: () => app({ version: 1 }).service("sagas", () => new Sagas()),
  tree: () => app({ version: 1 }).service("tree", () => new RandTree({ roots: ["shop"] })),
};

class Stock extends Service implements TransactionUser, Bookings {
  static readonly messages: Messages<Stock, Bookings> = { book: true, cancel: true };
  constructor(transactions: Transactions) {
    super();
    transactions.register("seats", this);
    transactions.register("rooms", this);
  }
  prepare(): void {}
  commit(): void {}
  abort(): void {}
  book(order: string): string {
    return order;
  }
  cancel(): void {}
}
const stock = app({ version: 1 })
  .service("transactions", () => new TwoPhaseCommit())
  .service("bookings", ({ transactions }) => new Stock(transactions));
/** The nodes that the services of examples call. */
export const others = { bank, air: stock, inn: stock };

/** A small world in which a property of an example can be seen to hold. */
export function worldWith(property: AnyProperty): WorldDefinition {
  const orders = call<Orders>("shop/orders");
  const store = call<Store>("bank/store");
  return world({
    nodes: {
      a: app({ version: 1 }).service("hop", () => new Link("bank")),
      bank: app({ version: 1 })
        .service("bank", () => new Bank())
        .service("store", () => new Store())
        .service("hop", () => new Link("shop")),
      shop: app({ version: 1 })
        .service("orders", () => new Orders())
        .service("hop", () => new Link("a")),
    },
    clients:
      property.kind === "linearizable"
        ? { ann: [store.put("a", 1)], ben: [store.get("a")] }
        : { ann: [orders.place()] },
    properties: [property],
  });
}
