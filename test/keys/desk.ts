/** A small help desk for the tests of kinds, lists and erasing: organisations with tickets, and a named service for reports. */
import {
  app,
  type Bounds,
  type DurableEvent,
  effect,
  type KindOptions,
  list,
  type Messages,
  ref,
  Service,
} from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";

export const effects = { mail: effect(async (_, text: string) => text) };

export class Org extends Service<typeof effects> {
  static readonly messages: Messages<Org> = {
    signUp: { creates: true },
    name: { readOnly: true },
    open: true,
    openMany: true,
    tickets: { readOnly: true },
    tagged: { readOnly: true },
    visit: true,
    openAndLeave: true,
    leave: true,
    leaveAndWait: true,
    close: true,
    note: true,
  };
  static readonly lists = { all: list((org: Org) => ({ row: org.key })) };
  readonly key: string;
  readonly notes: string[] = [];
  last = 0;

  constructor(key: string) {
    super();
    this.key = key;
  }
  signUp() {}
  name() {
    return this.turn.self;
  }
  open(title: string, rank = 0) {
    return ref(Ticket, this.key, `${++this.last}`).create(title, rank);
  }
  openMany(count: number) {
    for (let i = 0; i < count; i++) void this.open(`ticket ${i}`, i);
  }
  tickets(status: string, bounds?: Bounds<number>) {
    const group = Ticket.lists.byStatus(status);
    return { ...group.page(bounds), total: group.count() };
  }
  tagged(tag: string) {
    return Ticket.lists.byTag(tag).page().rows;
  }
  async visit(limit: number) {
    const sizes: number[] = [];
    const group = Ticket.lists.byStatus("open");
    for await (const rows of group.pages({ limit })) {
      await Promise.all(rows.map(({ id }) => ref(Ticket, this.key, id).set("closed")));
      sizes.push(rows.length);
    }
    return { sizes, left: group.count() };
  }
  async openAndLeave() {
    void this.turn.send(this.leave);
    await this.turn.send(this.openMany, 3);
  }
  leave() {
    this.turn.erase();
    void this.turn.outside("mail", `bye ${this.key}`);
    return "left";
  }
  async leaveAndWait() {
    this.turn.erase();
    await this.turn.sleep(1);
  }
  close() {
    this.turn.end({ keepKeysBelow: true });
  }
  note(text: string) {
    this.notes.push(text);
  }
}

export class Ticket extends Service<typeof effects> {
  static readonly messages: Messages<Ticket> = {
    create: { creates: true },
    set: true,
    tag: true,
    get: { readOnly: true },
    remind: true,
    nap: true,
    approval: true,
    later: true,
    whenClosed: { guard: (ticket) => ticket.status === "closed", otherwise: "defer" },
    fail: true,
    erase: true,
    end: true,
  };
  static readonly lists = {
    byStatus: list((t: Ticket) => ({ group: [t.status], order: t.rank, row: { id: t.id, title: t.title } })),
    byTag: list((t: Ticket) => t.tags.map((tag) => ({ group: [tag], row: t.id }))),
    everywhere: list((t: Ticket) => ({ group: [t.status], order: t.rank, row: `${t.org}/${t.id}` }), { global: true }),
  };
  readonly org: string;
  readonly id: string;
  status = "open";
  title = "";
  rank = 0;
  tags: string[] = [];
  answer: DurableEvent<string> | undefined;

  constructor(org: string, id: string) {
    super();
    this.org = org;
    this.id = id;
  }
  create(title: string, rank = 0) {
    this.title = title;
    this.rank = rank;
    return this.id;
  }
  set(status: string) {
    this.status = status;
  }
  tag(...tags: string[]) {
    this.tags = tags;
  }
  get() {
    return { title: this.title, self: this.turn.self };
  }
  remind(delayMs: number) {
    this.turn.schedule(this.mail, delayMs, "reminder");
  }
  private mail(text: string) {
    void this.turn.outside("mail", `${text} ${this.title}`);
  }
  async nap(delayMs: number) {
    try {
      await this.turn.sleep(delayMs);
      this.status = "late";
    } finally {
      this.mail("finally");
    }
  }
  async approval() {
    return await this.turn.event<string>();
  }
  later() {
    this.answer = this.turn.event<string>();
    return this.answer;
  }
  whenClosed() {}
  fail() {
    this.turn.schedule(this.explode, 0, this.title);
  }
  private explode(title: string) {
    throw new Error(title);
  }
  erase() {
    this.turn.erase();
  }
  end() {
    this.turn.end();
  }
}

export class Reports extends Service {
  static readonly messages: Messages<Reports> = { orgs: { readOnly: true }, tickets: { readOnly: true }, pry: true };
  orgs() {
    return Org.lists.all().page().rows;
  }
  tickets(status: string, bounds?: Bounds<number>) {
    const group = Ticket.lists.everywhere(status);
    return { ...group.page(bounds), total: group.count() };
  }
  pry() {
    return Ticket.lists.byStatus("open").count();
  }
}

export const deskApp = (version = 1, ofTickets: KindOptions = {}) =>
  app({ version })
    .service("reports", () => new Reports())
    .keyed("orgs/:org", Org)
    .keyed("orgs/:org/tickets/:id", Ticket, ofTickets)
    .outside(effects);

/** Starts the desk with the organisation acme. */
export async function startDesk(parts = 1) {
  const mails: string[] = [];
  const mail = (text: string) => `${mails.push(text)}`;
  const system = await startSystem({ desk: deskApp() }, { parts: { desk: parts }, effects: { desk: { mail } } });
  const org = system.client("desk/orgs");
  await org("acme").signUp();
  const [ticket, reports] = [system.client("desk/tickets"), system.client("desk/reports")];
  return { system, mails, org, ticket, reports, [Symbol.asyncDispose]: () => system.stop() };
}

/** The code of the error with which a call ends; "ok" if there is none. */
export function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => "ok",
    (error) => error.code ?? error.message,
  );
}
