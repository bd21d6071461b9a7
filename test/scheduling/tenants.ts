/** An app with tenants whose handlers report what runs, and a kernel for it whose keys sleep when the test says so. */
import type { TestContext } from "node:test";
import { ActiveTurn } from "#maceken/turn/running/active-turn.js";
import { app, effect, list, type Messages, ref, Service } from "#maceken/index.js";
import type { KernelLimits } from "#maceken/kernel/contract/kernel-options.js";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";

/** Called by handlers, so a turn that is undone shows too. */
let report: (event: string) => void = () => {};

const effects = { mail: effect(async (_, text: string) => text) };

export class Seat extends Service<typeof effects> {
  static readonly messages: Messages<Seat> = {
    mailAll: true,
    mailAt: true,
    ring: true,
    note: true,
    count: true,
    mail: true,
    read: { readOnly: true },
  };
  static readonly lists = { all: list((seat: Seat) => ({ row: seat.name })) };
  readonly name: string;
  notes = 0;
  constructor(org: string, id: string) {
    super();
    this.name = `${org}/${id}`;
  }
  ring(times: number[]) {
    for (const at of times) this.turn.schedule(this.rung, at - this.turn.now(), at);
  }
  mailAll(count: number) {
    for (let at = 0; at < count; at++) void this.turn.outside("mail", "x".repeat(1_000));
  }
  mailAt(at: number) {
    this.turn.schedule(this.mailAll, at - this.turn.now(), 1);
  }
  private rung(at: number) {
    report(`${this.name} ${at}`);
  }
  mail(count: number) {
    for (let at = 0; at < count; at++) void this.turn.outside("mail", "x".repeat(1_000));
  }
  read() {
    return this.notes;
  }
  note(text: string) {
    this.notes++;
    report(`${this.name} ${text}`);
  }
  count() {
    report("try");
    this.notes = Seat.lists.all().count();
  }
}

export class Org extends Service {
  static readonly messages: Messages<Org> = {
    send: true,
    book: true,
    count: true,
    erase: true,
    floodAndErase: true,
    seats: { readOnly: true },
    ping: true,
  };
  readonly id: string;
  pings = 0;
  constructor(id: string) {
    super();
    this.id = id;
  }
  send(notes: [org: string, seat: string, text: string][]) {
    for (const [org, seat, text] of notes) void ref(Seat, org, seat).note(text);
  }
  book(amounts: (number | null)[]) {
    for (const amount of amounts) void ref<Desk>("node/desk").book(this.id, amount);
  }
  count(seats: number) {
    for (let id = 0; id < seats; id++) void ref(Seat, this.id, String(id)).count();
  }
  seats() {
    return Seat.lists.all().count();
  }
  ping() {
    report(`${this.id} ping`);
    return ++this.pings;
  }
  floodAndErase(count: number) {
    this.send(range(count).map(() => ["elsewhere", "1", "flood"]));
    this.erase();
  }
  erase() {
    this.turn.erase();
  }
}

export class Desk extends Service<typeof effects> {
  static readonly messages: Messages<Desk> = {
    book: true,
    mail: true,
    mailLater: true,
    mailOften: true,
    openAfterMail: true,
    serve: { guard: (desk) => desk.isOpen, otherwise: "defer" },
    queue: true,
    sent: { readOnly: true },
  };
  mails = 0;
  isOpen = false;
  book(org: string, amount: number | null) {
    report(`${org} booked ${amount!.toFixed()}`);
  }
  mail(count: number) {
    for (let at = 0; at < count; at++) void this.turn.outside("mail", "x".repeat(1_000));
    this.mails += count;
  }
  mailLater(timers: number) {
    for (let at = 0; at < timers; at++) this.turn.schedule(this.mail, 1_000, 1);
  }
  mailOften() {
    this.turn.every(this.mail, 10, 1);
  }
  async openAfterMail(customers: number) {
    await this.turn.outside("mail", "open");
    this.isOpen = true;
    this.queue(range(customers).map((at) => `late ${at}`));
  }
  queue(customers: string[]) {
    for (const customer of customers) this.turn.send(this.serve, customer);
  }
  serve(customer: string) {
    report(customer);
  }
  sent() {
    return this.mails;
  }
}

/** Messages are stored without their senders, as in data of apps without `defaults`, until the result is restored. */
export const forgetSenders = (t: TestContext) =>
  t.mock.method(ActiveTurn.prototype, "sendingOwner", (() => undefined) as never).mock;

export const tenants = (version = 1) =>
  app({ version })
    .service("desk", () => new Desk())
    .keyed("orgs/:org", Org)
    .keyed("orgs/:org/seats/:id", Seat, { needsOwner: false })
    .outside(effects);

export const org = (id: string): string => `orgs.--${id}`;
export const seat = (of: string, id: number | string): string => `${org(of)}.--seats.--${id}`;
export const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

export class Tenants extends KernelOnFiles {
  readonly events: string[] = [];
  readonly control: { sleeps: () => boolean };

  constructor(limits: Partial<KernelLimits> = {}) {
    const control = { sleeps: () => false };
    super(tenants(), { sleepsNow: () => control.sleeps(), audit: "off", limits });
    this.control = control;
    report = (event) => this.events.push(event);
  }

  get now(): number {
    return this.kernel.clock.now;
  }

  /** Puts all idle keys to sleep. */
  sweep(): void {
    this.control.sleeps = () => true;
    this.call(`${org("sweeper")}.ping`);
    this.control.sleeps = () => false;
    this.events.length = 0;
  }
}
