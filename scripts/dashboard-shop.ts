/** The apps in the pictures of the dashboard: a shop with two deliberate mistakes, and the bank and the depot that it calls. */
import { pbkdf2Sync } from "node:crypto";
import { app, direct, list, type Messages, ref, Service } from "maceken";

export class Bank extends Service {
  static readonly messages: Messages<Bank> = { charge: true };
  cents = 0;
  charge(cents: number): void {
    this.cents += cents;
  }
}

export class Parcels extends Service {
  static readonly messages: Messages<Parcels> = { send: true };
  sent = 0;
  send(_order: string): void {
    this.sent++;
  }
}

export class Customer extends Service {
  static readonly messages: Messages<Customer> = { place: true, setPassword: true };
  readonly customer: string;
  placed = 0;
  spentCents = 0;
  passwordHash = "";
  constructor(customer: string) {
    super();
    this.customer = customer;
  }
  async place(id: string, item: string, count: number, cents: number): Promise<void> {
    await ref<Bank>("bank/payments").charge(cents);
    this.placed++;
    this.spentCents += cents;
    direct(Order, this.customer, id).create(item, count, cents);
  }
  /** This handler is slow, because it computes the hash inside the turn. */
  setPassword(password: string): void {
    this.passwordHash = pbkdf2Sync(password, this.customer, 400_000, 64, "sha512").toString("hex");
  }
}

export class Order extends Service {
  static readonly messages: Messages<Order> = {
    create: { creates: true, from: "peers" },
    ship: true,
    addTax: true,
  };
  static readonly lists = {
    byStatus: list(({ status, item, cents }: Order) => ({ group: [status], order: cents, row: { item } })),
  };
  readonly id: string;
  item = "";
  count = 0;
  cents = 0;
  status: "paid" | "shipping" | "shipped" = "paid";
  placedAt = new Date();
  constructor(_customer: string, id: string) {
    super();
    this.id = id;
  }
  create(item: string, count: number, cents: number): void {
    this.item = item;
    this.count = count;
    this.cents = cents;
  }
  async ship(): Promise<void> {
    this.status = "shipping";
    await ref<Parcels>("depot/parcels").send(this.id);
    this.status = "shipped";
  }
  /** This handler fails for every country but one, and its message then becomes a dead letter. */
  addTax(country: string): void {
    if (country !== "DE") throw new Error(`no tax rate for the country ${country}`);
    this.cents = Math.round(this.cents * 1.07);
  }
}

export const bankApp = app({ version: 1 }).service("payments", () => new Bank());
export const depotApp = app({ version: 1 }).service("parcels", () => new Parcels());
export const shopApp = app({ version: 1, failure: "hold" })
  .keyed("customers/:customer", Customer)
  .keyed("customers/:customer/orders/:id", Order, { needsOwner: true });
