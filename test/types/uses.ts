/**
 * Uses of the public types: those that must compile, and, marked, those that must not. Compiled by contract.test.ts in a
 * project that has maceken installed, and never run. Three schema libraries on purpose: any Standard Schema will do.
 */
import { type } from "arktype";
import {
  app,
  durable,
  peer,
  peerKeys,
  ref,
  Rejection,
  Service,
  startNode,
  watch,
  type Client,
  type DurableEvent,
  type EffectContext,
  type Exclusive,
  type MaceKenError,
  type Messages,
  type Outcome,
  type Ref,
  type Reply,
  type Serves,
} from "maceken";
import { startSystem } from "maceken/testing";
import * as v from "valibot";
import { z } from "zod";

// ---------------------------------------------------------------------------------------- the table of messages

export class Depot extends Service {
  static readonly messages: Messages<Depot> = {
    add: { args: [z.string()] },
    // A schema from each of three libraries; guards see #private and private members.
    move: {
      args: [z.string(), v.string(), type("number")],
      guard: (depot) => depot.stock.size > 0 && depot.#seal > 0 && depot.shelves > 0,
      otherwise: "defer",
    },
    count: true,
    label: { args: [z.string(), z.number().optional()] },
  };
  stock = new Map<string, number>();
  #seal = 1;
  private shelves = 1;
  add(item: string) {
    this.stock.set(item, this.#seal);
  }
  move(from: string, to: string, units: number): number {
    if (units < 0) throw new Rejection(`not from ${from} to ${to}`, { units });
    return this.stock.get(from)!;
  }
  count(item: string) {
    return this.turn.event<string>();
  }
  label(item: string, copies?: number) {}
}

/** A subclass repeats its parent's table and adds its own. */
export class CoolDepot extends Depot {
  static override readonly messages: Messages<CoolDepot> = {
    ...Depot.messages,
    chill: { guard: (depot) => depot.degrees > 0 },
  };
  degrees = 1;
  chill() {}
}
export const asParent: Ref<Depot> = null! as Ref<CoolDepot>;

export class Shelf extends Service {
  take(item: string) {}
}
// @ts-expect-error the schema does not fit the parameter
export const wrongSchema: Messages<Shelf> = { take: { args: [z.number()] } };
// @ts-expect-error two schemas, one parameter
export const tooManySchemas: Messages<Shelf> = { take: { args: [z.string(), z.string()] } };
export const oneSchema: Messages<Shelf> = { take: { args: [z.string()] } };
// @ts-expect-error a public method is not listed
export const unlisted: Messages<Depot> = { add: true, move: true, count: true };

// ---------------------------------------------------------------------------------------- async handlers

export class Patient
  extends Service<typeof effects>
  implements Serves<{ count(item: string): number; slow(): string }>
{
  static readonly messages: Messages<Patient> = {
    take: { args: [z.string(), z.number()], otherwise: "defer", guard: (service) => service.units > 0 },
    count: true,
    slow: true,
    begin: true,
  };
  static readonly exclusive: Exclusive<Patient> = ["take"];
  depot: Ref<Depot> = ref<Depot>("north/depot");
  units = 0;

  async take(item: string, units: number): Promise<{ left: number; label: string }> {
    const left: number = await this.depot.move(item, "door", units);
    const [more, sent, text, four] = await Promise.all([
      this.depot.move("a", "b", 1),
      this.turn.outside("post", "x", "y"),
      this.slow(),
      4,
    ]);
    const sum: number = more + four;
    const id: string = sent.id;
    const first: number | string = await Promise.race([this.depot.move("a", "b", 1), this.depot.count("bolt")]);
    const soon: string = await this.turn.within(1000, this.depot.count("bolt"));
    await this.turn.sleep(sum);
    const [outcome] = await Promise.allSettled([this.depot.count("bolt")]);
    return { left, label: outcome.status === "fulfilled" ? outcome.value : `${id}${first}${soon}${text}` };
  }
  async count(item: string): Promise<number> {
    return item.length;
  }
  async slow(): Promise<string> {
    return this.depot.count("bolt");
  }
  begin(): void {
    this.turn.schedule(this.tidy, 1000, "shelf");
    this.turn.every(this.tidy, 1000, "shelf");
  }
  private async tidy(shelf: string): Promise<void> {
    // @ts-expect-error text is no number
    const count: number = await this.depot.count(shelf);
    // @ts-expect-error no such message
    await this.depot.sell(shelf);
  }
}
// @ts-expect-error no message of this name
export const misspelt: Exclusive<Patient> = ["tke"];
declare const patient: Ref<Patient>;
export const taken: Reply<{ left: number; label: string }> = patient.take("bolt", 1);
export const settling: (item: string) => Promise<number> = durable(async (item: string) => await patient.count(item));

/** Words of the domain are free: only `turn` is taken. Hooks of the life cycle are not messages. */
export class Messenger extends Service {
  static readonly messages: Messages<Messenger> = { send: true, schedule: true, when: true, now: true };
  log: string[] = [];
  sender = "nobody";
  born() {}
  send(to: string) {}
  schedule(day: string) {}
  when() {}
  now() {
    return this.turn.now();
  }
}
declare const messenger: Ref<Messenger>;
// @ts-expect-error born is not for callers
messenger.born();

// ---------------------------------------------------------------------------------------- published interfaces

export interface CounterApi {
  count(item: string): string;
  total(): number;
}
/** Only what the interface names must be listed; each answer may come now or later. */
export class Counter extends Service implements Serves<CounterApi> {
  static readonly messages: Messages<Counter, CounterApi> = { count: true, total: true };
  count(item: string) {
    return this.turn.event<string>();
  }
  total() {
    return 1;
  }
  eachOf(visit: () => void) {}
  /** It can pass itself as the interface, although `count` answers later. */
  own(): Ref<CounterApi> {
    // @ts-expect-error it has no such method
    ref<{ later(): string }>(this);
    return ref<CounterApi>(this);
  }
}

export class BadCounter extends Service implements Serves<CounterApi> {
  count(item: string) {
    return this.turn.event<string>();
  }
  // @ts-expect-error the interface promises a number
  total() {
    return "one";
  }
}

// ---------------------------------------------------------------------------------------- what a ref answers

export class Forwarder extends Service {
  static readonly messages: Messages<Forwarder> = { ask: true };
  counter!: Ref<CounterApi>;
  ask() {
    return this.counter.count("bolt");
  }
}
declare const forwarder: Ref<Forwarder>;
export const forwarded: Reply<string> = forwarder.ask();

export class Table<K, V> extends Service {
  static readonly messages: Messages<Table<any, any>> = { put: { args: [z.string(), z.number()] }, same: true };
  rows = new Map<K, V>();
  put(key: K, value: V): V | undefined {
    return this.rows.get(key);
  }
  same<T extends string>(text: T): T {
    return text;
  }
}
declare const table: Ref<Table<string, number>>;
export const put: Reply<number | undefined> = table.put("a", 1);

export class Answers extends Service {
  nothing(): void {}
  blank(): undefined {}
  maybe(): number | undefined {
    return 1;
  }
  either(): boolean {
    return true;
  }
  never(): never {
    throw 1;
  }
  whatever(): any {}
  async later() {
    return 1;
  }
  soonOrNow(): DurableEvent<number> | number {
    return 1;
  }
}
declare const answers: Ref<Answers>;
export const nothing: Reply<void> = answers.nothing();
export const blank: Reply<undefined> = answers.blank();
export const maybe: Reply<number | undefined> = answers.maybe();
export const either: Reply<boolean> = answers.either();
export const never: Reply<never> = answers.never();
export const whatever: Reply<any> = answers.whatever();
export const awaited: Reply<number> = answers.later();
export const soonOrNow: Reply<number> = answers.soonOrNow();

// ---------------------------------------------------------------------------------------- addresses

export class Lonely extends Service {
  talk(times: number) {
    ref<Lonely>(this).talk(1);
    // @ts-expect-error this is no Depot
    ref<Depot>(this);
  }
}
export const byAddress = ref<Depot>("north/depot");
declare const nodeName: string;
ref<Depot>(`${nodeName}/depot`);
// @ts-expect-error not node/service
ref<Depot>("depot");
// @ts-expect-error of which type?
ref("north/depot");

// ---------------------------------------------------------------------------------------- outside effects

export const effects = {
  post: async ([to, subject]: [to: string, subject: string], { idempotencyKey, signal }: EffectContext) => ({
    id: idempotencyKey,
    late: signal.aborted,
  }),
  print: ([copies]: [copies: number], context: EffectContext) => {},
};
export class Sender extends Service<typeof effects> {
  ship() {
    this.turn.when(this.turn.outside("post", "anna", "it is on its way"), this.sent, 1);
    // @ts-expect-error an address is text, and a subject is missing
    this.turn.outside("post", 1);
    // @ts-expect-error no such effect
    this.turn.outside("fax");
  }
  private sent(outcome: Outcome<{ id: string; late: boolean }>, parcel: number) {
    if (outcome.ok) outcome.value.id;
    else if (outcome.error instanceof Rejection) outcome.error.details;
    else {
      const error: MaceKenError = outcome.error;
      const code: string = error.code;
      void code;
    }
  }
}
export class NoEffects extends Service {
  ship() {
    // @ts-expect-error this service declares none
    this.turn.outside("post");
  }
}

// ---------------------------------------------------------------------------------------- apps

export const complete = app({ version: 1 })
  .service("sender", () => new Sender())
  .service("depot", () => new Depot())
  .outside(effects);
export const plain = app({ version: 1 }).service("depot", () => new Depot());
export const incomplete = app({ version: 1 }).service("sender", () => new Sender());
export async function starts() {
  await startNode({ app: plain, name: "north", data: "data" });
  await startNode({ app: layered, name: "north", data: "data" });
  // @ts-expect-error its effects are not supplied
  await startNode({ app: incomplete, name: "north", data: "data" });
}
// @ts-expect-error print is missing
incomplete.outside({ post: effects.post });

/** A factory is given the services before it. */
export class Upper extends Service {
  lower: Depot;
  constructor(lower: Depot) {
    super();
    this.lower = lower;
  }
}
export const layered = app({ version: 1 })
  .service("lower", () => new Depot())
  .service("upper", ({ lower }) => new Upper(lower));
app({ version: 1 })
  // @ts-expect-error the lower one comes first
  .service("upper", ({ lower }) => new Upper(lower))
  .service("lower", () => new Depot());

export const byApp: Ref<Depot> = peer<typeof complete>("north").depot;
export const byInterface: Ref<CounterApi> = peer<{ counter: CounterApi }>("north").counter;
// @ts-expect-error no such service
peer<typeof complete>("north").shop;

export async function outsideOfTurns() {
  await using node = await startNode({ app: complete, name: "north", data: "data" });
  const depot: Client<Depot> = node.client("depot");
  const left: number = await depot.move("a", "b", 1);
  const counted: string = await node.client("depot").count("bolt");
  // @ts-expect-error no such service
  node.client("shop");
  return [left, counted];
}

// ---------------------------------------------------------------------------------------- users over HTTP

interface User {
  readonly id: string;
  readonly role: "customer" | "clerk";
}
/** Effects may be supplied before the services that need them. */
export const shop = app({ version: 1 })
  .outside(effects)
  .service("orders", () => new Orders())
  .service("depot", () => new Depot())
  .http({
    basePath: "/api",
    authenticate: async ({ headers }) => {
      const id = headers.get("authorization");
      return id === null ? undefined : { id, role: "customer" };
    },
    status: ({ message }) => (message === "customers only" ? 403 : 409),
  });
export class Orders extends Service<typeof effects, User> {
  static readonly messages: Messages<Orders> = { place: true, count: { readOnly: true } };
  place(): boolean {
    const role: "customer" | "clerk" | undefined = this.turn.sender.user?.role;
    // @ts-expect-error no such role
    return role === "admin";
  }
  count() {
    return 1;
  }
}
const incompleteUsers = app({ version: 1 }).service("orders", () => new Orders());
// @ts-expect-error not what Orders takes for a user
incompleteUsers.http({ authenticate: () => ({ id: "ann" }) });
export const byName = app({ version: 1 }).http({ authenticate: () => "ann" });
// @ts-expect-error a user needs an id
app({ version: 1 }).http({ authenticate: () => ({ name: "ann" }) });

export async function withUsers() {
  const node = await startNode({ app: shop, name: "shop", data: "data", admin: "127.0.0.1:0", keepAnswers: "7 d" });
  node.client("orders", { idempotencyKey: "event 1", user: { id: "ann", role: "clerk" } });
  node.client("depot", { user: "ann" });
  // @ts-expect-error not a user
  node.client("orders", { user: "ann" });
}

// ---------------------------------------------------------------------------------------- continuations and timers

export class Clerk extends Service {
  depot: Ref<Depot>;
  constructor(depot: Ref<Depot>) {
    super();
    this.depot = depot;
  }
  order(customer: string, units: number) {
    this.turn.when(this.depot.move(customer, "door", units), this.moved, customer, units);
    this.turn.when(this.depot.count("bolt"), this.counted);
    this.turn.when(this.depot.count("bolt"), this.countedAgain);
    this.turn.when(this.depot.count("bolt"), this.countedAgain, 1);
    const doubled = this.turn.send(this.double, 1);
    this.turn.when(doubled, this.doubled);
    this.turn.schedule(this.close, 1000, customer);
    this.turn.schedule(this.tidy, 5);
    // @ts-expect-error a number where the continuation takes the customer
    this.turn.when(this.depot.move(customer, "door", units), this.moved, 1, units);
    // @ts-expect-error the context is missing
    this.turn.when(this.depot.move(customer, "door", units), this.moved);
    // @ts-expect-error a continuation for text, a reply with a number
    this.turn.when(this.depot.move(customer, "door", units), this.counted);
    // @ts-expect-error an async continuation
    this.turn.when(this.depot.count("bolt"), this.slowly);
    // @ts-expect-error no such method
    this.depot.sell();
    // @ts-expect-error a number where the timer's method takes the customer
    this.turn.schedule(this.close, 1000, 5);
  }
  private moved(outcome: Outcome<number>, customer: string, units: number) {}
  private counted(outcome: Outcome<string>) {}
  private countedAgain(outcome: Outcome<string>, times?: number) {}
  private async slowly(outcome: Outcome<string>) {}
  private close(customer: string) {}
  private tidy(shelf?: string) {}
  private double(n: number) {
    return n * 2;
  }
  private doubled(outcome: Outcome<number>) {}
}

// ---------------------------------------------------------------------------------------- aspects

/** Both functions reach private members. */
export class Joining extends Service {
  static readonly aspects = [
    watch(
      (service: Joining) => service.phase,
      (service, old) => service.onPhase(old),
    ),
    // Several values, each with its type.
    watch(
      (service: Joining) => [service.phase, service.term],
      (service, [phase, term]) => service.onChange(phase, term),
    ),
  ];
  private phase = "alone";
  private term = 0;
  private onPhase(old: string) {}
  private onChange(phase: string, term: number) {}
}

// ---------------------------------------------------------------------------------------- cycles

/** Nodes of an overlay know each other. */
export class Hop extends Service {
  static readonly messages: Messages<Hop> = { join: true, ping: true };
  next: Ref<Hop> | null = null;
  join(hop: Ref<Hop>) {
    this.next = hop;
  }
  ping(hops: number): number {
    this.turn.when(this.next!.ping(hops), this.onPong);
    return hops;
  }
  private onPong(outcome: Outcome<number>) {}
}

/** So may two services of different types. */
export class Buyer extends Service {
  seller: Ref<Seller> | null = null;
  offer(price: number): number {
    void this.seller!.answer("yes");
    return price;
  }
  leave() {
    void this.seller?.leave();
  }
}
export class Seller extends Service {
  buyer: Ref<Buyer> | null = null;
  answer(text: string): string {
    void this.buyer!.offer(1);
    return text;
  }
  leave() {
    void this.buyer?.leave();
  }
}

// ---------------------------------------------------------------------------------------- the schemas of answers

export class Described extends Service {
  static readonly messages: Messages<Described> = {
    count: { answer: z.number() },
    later: { answer: v.object({ name: v.string() }) },
    // @ts-expect-error the handler returns no text
    wrong: { answer: type("string") },
  };
  count() {
    return 1;
  }
  async later() {
    return { name: "ann" };
  }
  wrong() {
    return 1;
  }
}

// ---------------------------------------------------------------------------------------- named services beside keyed ones

class KeyedSeller extends Seller {
  constructor(_key: string) {
    super();
  }
}

export async function namedBesideKeyed(): Promise<void> {
  const first = app({ version: 1 })
    .service("described", () => new Described())
    .keyed("sellers/:key", KeyedSeller);
  const last = app({ version: 1 })
    .keyed("sellers/:key", KeyedSeller)
    .service("described", () => new Described())
    .service("other", ({ described }) => (described.count(), new Described()));
  // @ts-expect-error the name is taken
  last.service("described", () => new Described());
  // @ts-expect-error keyed services do not exist when a named one is made
  last.service("third", ({ ann }) => ann);
  for (const node of [
    await startNode({ app: first, name: "a", part: "3/8", data: "d" }),
    await startNode({ app: last, name: "a", parts: 8, data: "d" }),
  ]) {
    const count: number = await node.client("described").count();
    const text: string = await node.client("sellers")(`ann ${count}`).answer("text");
    // @ts-expect-error a named service has none of the keyed messages
    await node.client("described").answer(text);
  }
  const { described } = peer<typeof first>("a");
  void described.count();
  void peerKeys<typeof first>("a").sellers("ann").answer("text");
  // @ts-expect-error a part is written as "3/8"
  await startNode({ app: first, name: "a", part: 3, data: "d" });
}

// ---------------------------------------------------------------------------------------- tests of nodes in parts

class Register extends Service<{ print: (args: [line: string]) => Promise<void> }> {
  static readonly messages: Messages<Register> = { size: true };
  size(): number {
    return 0;
  }
}

class KeyedDepot extends Depot {
  constructor(_key: string) {
    super();
  }
}

export async function inParts(): Promise<void> {
  const depots = app({ version: 1 })
    .keyed("depots/:key", KeyedDepot)
    .service("register", () => new Register());
  const office = app({ version: 1 }).service("register", () => new Register());
  const system = await startSystem(
    { depots, office },
    { parts: { depots: 2 }, effects: { depots: { print: (line) => void line.trim() } } },
  );
  await system.client("depots/depots")("north").add("apples");
  (await system.client("depots/register").size()) satisfies number;
  // @ts-expect-error a named service is no key
  await system.client("depots/register").add("apples");
  // @ts-expect-error nor is a key a named service
  system.read("depots/depots")("north")!.size();
  await system.move("depots", "depots/north");
  system.crash("depots", { key: "depots/north", downMs: "1 min" });
  // @ts-expect-error a node without keyed services has no parts
  await startSystem({ depots, office }, { parts: { office: 2 } });
  // @ts-expect-error also if no node has any
  await startSystem({ office }, { parts: { office: 2 } });
  // @ts-expect-error and none of them can move
  await system.move("office", "north");
  // @ts-expect-error the fake of a named service has its arguments
  await startSystem({ depots }, { effects: { depots: { print: (line: number) => void line } } });
}
