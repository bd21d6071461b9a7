/**
 * Clients of an app with kinds: the uses that must compile and, marked, those that must not. The text after each mark is part of the
 * compiler's message. Compiled by contract.test.ts in a project that has maceken installed, and never run.
 */
import {
  app,
  client,
  list,
  peer,
  Service,
  sharedNode,
  startNode,
  type App,
  type Client,
  type MaceNode,
  type Messages,
} from "maceken";
import { browserClient, type KeptCall } from "maceken/browser";
import { call, type WorldView } from "maceken/sim";
import { startSystem } from "maceken/testing";

type Same<A, B> = (<X>() => X extends A ? 1 : 2) extends <X>() => X extends B ? 1 : 2 ? true : false;
declare function is<Wanted>(): <Found>(found: Found, ...same: Same<Found, Wanted> extends true ? [] : [never]) => void;

type Status = "open" | "closed";
type User = { id: string; org: string };

export class Org extends Service<{}, User> {
  static readonly messages = { open: true, tickets: { readOnly: true } } satisfies Messages<Org>;
  readonly name: string;
  constructor(name: string) {
    super();
    this.name = name;
  }
  open(title: string) {
    return title;
  }
  tickets(status: Status, after?: string) {
    return Ticket.lists.byStatus(status).page({ after });
  }
}

export class Ticket extends Service {
  static readonly messages = { close: true, get: { readOnly: true } } satisfies Messages<Ticket>;
  static readonly lists = { byStatus: list((t: Ticket) => ({ group: [t.status], row: { id: t.id, at: t.at } })) };
  readonly id: string;
  status: Status = "open";
  at = new Date(0);
  constructor(_org: string, id: string) {
    super();
    this.id = id;
  }
  close() {
    this.status = "closed";
  }
  get() {
    return { id: this.id };
  }
}

export class Counter extends Service {
  static readonly messages: Messages<Counter> = { add: true };
  add() {
    return 1;
  }
}

export const desk = app({ version: 1 })
  .service("counter", () => new Counter())
  .keyed("orgs/:org", Org)
  .keyed("orgs/:org/tickets/:id", Ticket)
  .http({ authenticate: (_, { kind, params }) => (kind && params?.["org"] ? { id: "ann", org: "acme" } : undefined) });

const user = { id: "ann", org: "acme" };
export const node = await startNode({ app: desk, name: "desk", data: "data" });
is<string>()(await node.client("orgs", { user })("acme").open("printer"));
is<{ id: string }>()(await node.client("tickets")("acme", "1").get());
is<number>()(await node.client("counter").add());
is<{ id: string }>()(await sharedNode({ app: desk, name: "desk", data: "data" }).client("tickets")("acme", "1").get());
is<{ id: string }>()(await client<Ticket>("http://127.0.0.1:8080/orgs/acme/tickets/1").get());

export const api = browserClient<typeof desk, typeof Org | typeof Ticket>("/api");
is<number>()(await api.counter.add());
is<null>()(await api.tickets("acme", "1").close());
for await (const { rows } of api.orgs("acme").tickets.live("open")) is<{ id: string; at: string }[]>()(rows);
export const keyOf = ({ params }: KeptCall): string | undefined => params?.[0];

// Systems and worlds.
const system = await startSystem({ desk });
is<string>()(await system.client("desk/orgs", { user })("acme").open("printer"));
is<Ticket | undefined>()(system.read("desk/tickets")("acme", "1"));
is<string>()(system.inspect("desk/tickets")("acme", "1"));
is<"close" | "get">()(system.sent("desk/tickets")("acme", "1")[0]!.method);
is<Counter>()(system.read("desk/counter"));
is<string>()(system.inspect("desk/counter"));
call<typeof Ticket>("desk/tickets")("acme", "1").close();
export const ticketIn = (view: WorldView) => view.service<Ticket>("desk/tickets", "acme", "1")?.status;

// Programs that know nothing of kinds.
export const general: MaceNode<unknown> = node;
export const untyped = (any: MaceNode<any>, loose: MaceNode<{ bank: any }>) => [
  any.client("bank")["balance"],
  loose.client("bank")["balance"],
];
const plainApp = app({ version: 1 }).service("counter", () => new Counter());
const plain = await startNode({ app: plainApp, name: "plain", data: "data" });
const shared = sharedNode({ app: plainApp, name: "plain", data: "data" });
declare const anything: any;
for (const each of [plain, shared]) {
  each.client("other" as never) as Client<Counter>;
  each.client(anything) as Client<Counter>;
  is<number>()(await each.client<"counter">("counter").add());
}
export const fewer: MaceNode<{}> = plain;
export const byName = (any: MaceNode<any>, all: MaceNode<Record<string, Counter>>, name: string) => [
  any.client(name)["add"],
  any.client(anything)["add"],
  all.client(name).add(),
  browserClient<App<Record<string, any>>>("/")[name]!["add"],
];
const { client: detached } = plain;
is<number>()(await detached("counter").add());
const { client: detachedWithKinds } = node;
is<string>()(await detachedWithKinds("orgs")("acme").open("printer"));
export const name: Parameters<typeof plain.client>[0] = "counter";
export const faked: Pick<MaceNode<{ counter: Counter }>, "client"> = { client: (_service: string) => anything };
export function wrapped<S>(inner: MaceNode<S>): MaceNode<S> {
  return { ...inner, client: (service, options) => inner.client(service, options) };
}
export function clientOf<S, K extends keyof S & string>(of: MaceNode<S>, service: K): Client<S[K]> {
  return of.client(service);
}

// @ts-expect-error Expected 2 arguments, but got 1
node.client("tickets")("acme");
// @ts-expect-error 'number' is not assignable to parameter of type 'string'
node.client("tickets")("acme", 1);
// @ts-expect-error Property 'close' does not exist on type 'Client<Org>'
node.client("orgs")("acme").close();
// @ts-expect-error Property 'open' does not exist on type
node.client("orgs").open("printer");
// @ts-expect-error 'string' is not assignable to type 'User'
node.client("orgs", { user: "ann" });
// @ts-expect-error '"invoices"' is not assignable
node.client("invoices");
// @ts-expect-error Property 'close' does not exist on type '(_org: string, id: string) =>
api.tickets.close();
// @ts-expect-error Expected 2 arguments, but got 1
api.tickets("acme");
// @ts-expect-error This expression is not callable
api.counter("acme");
// @ts-expect-error Property 'lists' does not exist
api.tickets("acme", "1").lists;
// @ts-expect-error Property 'live' does not exist
api.tickets("acme", "1").close.live();
// @ts-expect-error '"opne"' is not assignable to parameter of type 'Status'
api.orgs("acme").tickets.live("opne");
// @ts-expect-error This expression is not callable
peer<typeof desk>("desk").orgs("acme");
// @ts-expect-error Property 'orgs' does not exist
desk.service("second", (made) => made.orgs);
