/**
 * Services that interpret the scripts of a generated program (program.ts), and write what they do into the ledger. Each step runs at most
 * once, under an ID that is made of its position.
 */
import {
  app,
  direct,
  effect,
  finalCall,
  list,
  MaceKenError,
  peerKeys,
  ref,
  Rejection,
  Service,
  watch,
  type Outcome,
  type Timer,
} from "#maceken/index.js";
import { Cell } from "./first-writes.ts";
import type { Facts, Failure, Ledger } from "./ledger.ts";
import { Meter, meterEffects } from "./meters.ts";
import {
  callees,
  maxLockMs,
  type Message,
  periodMsOf,
  type Program,
  type Script,
  type Step,
  streamLength,
} from "./program.ts";

/** What the services know of the present run. */
export const outside = {
  ledger: undefined as unknown as Ledger,
  program: undefined as unknown as Program,
  isRepaired: false,
  /** The version of the process whose turn is running. */
  version: 1,
};

/** Every text of a key begins with this word, so that a search finds what an erasure has left. */
export const secret = "secret";
const floodLength = 6;
const crowdSize = 110;
const tooLong = "x".repeat(5_000);

const effects = {
  ...meterEffects,
  work: effect(async (_, _id: string) => {}, { tries: 3 }),
  values: effect(async function* (_, _id: string) {
    yield streamLength;
  }),
};

const messages = {
  plain: true,
  waiting: true,
  alone: true,
  guarded: { guard: (actor: Actor) => actor.isOpen, otherwise: "defer" },
  relay: true,
  now: true,
  finish: true,
  reset: true,
  show: { readOnly: true },
  rows: { readOnly: true },
} as const;
const exclusive = { messages: ["alone"], maxMs: maxLockMs } as const;
const aspects = [
  watch(
    (actor: Actor) => actor.text,
    (actor) => actor.runHook("onChange"),
  ),
];

export function failureOf(error: unknown): Failure {
  if (error instanceof MaceKenError) return { code: error.code, didNotRun: error.certainlyDidNotRun };
  return { code: error instanceof Rejection ? "REJECTED" : "BUG", didNotRun: false };
}

function refTo(path: string, from: string): any {
  const [first, org, kind, id] = path.split("/") as [string, string, string?, string?];
  if (first === "loose") return ref<Hub>("shop", first);
  if (org === undefined) return ref<Hub>(first === "hub" ? "shop/hub" : "peer/peer");
  if (from === "peer") {
    const shop: any = peerKeys("shop");
    return kind === undefined ? shop.orgs(org) : shop[kind](org, id);
  }
  if (kind === undefined) return ref(Org, org);
  return ref(kind === "items" ? Item : Task, org, id!);
}

function directTo(path: string): any {
  const [, org, kind, id] = path.split("/") as [string, string, string?, string?];
  return kind === undefined ? direct(Org, org) : direct(kind === "items" ? Item : Task, org, id!);
}

class Actor extends Service<typeof effects> {
  readonly path: string;
  readonly life = outside.ledger.newLife();
  count = 0;
  text = "";
  bulk = "";
  label = "";
  /** Its property names are data too. */
  names: Record<string, true> = {};
  isOpen = false;
  kept: any = null;
  idleEvent: unknown = null;
  job: { readonly id: string; readonly promise: Promise<unknown> } | null = null;
  timer: { readonly id: string; readonly timer: Timer } | null = null;
  ticker: { readonly id: string; readonly timer: Timer; readonly hasName: boolean; ticks: number } | null = null;
  open: { readonly id: string; readonly answer: { resolve(value: string): void } }[] = [];
  hooks: Record<string, { readonly id: string; readonly body: Script }> = {};

  constructor(path: string) {
    super();
    this.path = path;
  }

  get isKey(): boolean {
    return this.path !== "hub" && this.path !== "peer";
  }

  // ---- the ledger

  /** Writes an entry that says only that this code has run. */
  trace(what: string, id: string, facts: Facts & { count?: number } = {}): number {
    return outside.ledger.write({ what, id, key: this.path, life: this.life, now: this.turn.now(), ...facts });
  }

  /** Writes an entry that is committed with the turn. */
  note(what: string, id: string, facts: Facts = {}): void {
    const at = this.trace(what, id, { ...facts, count: ++this.count });
    try {
      void ref<Witness>("witness/witness").confirm(at);
    } catch (error) {
      this.count--;
      outside.ledger.withdraw(at);
      this.trace("noRoom", id);
      throw error;
    }
  }

  // ---- hooks

  born() {
    const id = `born${this.life}`;
    this.note("born", id);
    if (this.isKey) this.actAll(id, outside.program.born);
  }

  restarted() {
    this.trace("restarted", "");
    this.runHook("onRestart");
  }

  runHook(name: string) {
    const hook = this.hooks[name];
    if (hook === undefined) return;
    delete this.hooks[name];
    if (name !== "onChange") this.trace("hook", hook.id);
    // A `restarted()` whose floods exceed the outbox fails every message of its key. That is a bug of the program, and the repair ends it.
    const isRepaired = outside.isRepaired && name === "onRestart";
    const repair = (step: Step): Step => (step.op === "flood" ? { op: "write" } : step);
    this.actAll(hook.id, isRepaired ? hook.body.map(repair) : hook.body);
  }

  // ---- messages

  plain(id: string, body: Script): unknown {
    this.note("begin", id);
    for (const [index, step] of body.entries()) {
      const answer = this.answerOf(`${id}.${index}`, step);
      if (answer !== undefined) return answer;
    }
    return id;
  }

  guarded(id: string, body: Script): unknown {
    this.note("guard", id, { value: this.isOpen });
    return this.plain(id, body);
  }

  async waiting(id: string, body: Script): Promise<string> {
    this.note("begin", id);
    await this.run(id, body, id);
    return id;
  }

  async alone(id: string, body: Script): Promise<string> {
    this.note("lock", id);
    await this.waiting(id, body);
    this.note("unlock", id);
    return id;
  }

  now(id: string, body: Script): string {
    this.note("called", id);
    this.actAll(id, body);
    return id;
  }

  /** Does nothing but forward, so it writes no entry that would be a change. */
  relay(id: string, { to, via, body }: Message): unknown {
    this.trace("relay", id);
    return refTo(to, this.path)[via](id, body);
  }

  release() {
    this.isOpen = true;
    this.bulk = "";
    this.stopTicker();
    for (const { id, answer } of this.open.splice(0)) {
      // The node may have settled it already, because the key has ended.
      try {
        answer.resolve(id);
      } catch (error) {
        if (failureOf(error).code !== "MK_DEFERRED_SETTLED") throw error;
      }
    }
  }

  /** Reading the last state must not start more work, so the hooks are removed. */
  finish() {
    this.hooks = {};
    this.release();
  }

  /** A named service cannot be erased, so it forgets what it has stored. */
  reset() {
    Object.assign(this, { names: {}, kept: null, idleEvent: null, job: null, timer: null });
  }

  show() {
    return { life: this.life, count: this.count, text: this.text };
  }

  groups(): any[] {
    const { items, tasks, orgs } = listsOf(outside.version);
    if (this.path === "peer" || this.path === "loose") return [];
    return this.isKey ? [items.own(), tasks.own()] : [items.all(), tasks.all(), orgs.all()];
  }

  rows(): string[] {
    return this.groups().flatMap((group) => group.page().rows.map((row: string[]) => row[0]));
  }

  // ---- callbacks

  fire(id: string, body: Script): Promise<void> {
    this.note("fire", id);
    return this.run(id, body, id);
  }

  tick(id: string, body: Script) {
    // An operator may retry a failed tick after the timer was cancelled.
    const ticks = this.ticker?.id === id ? ++this.ticker.ticks : 0;
    this.note("tick", id, { value: ticks });
    if (ticks === 1) this.actAll(id, body);
    if (ticks === 2) this.stopTicker();
  }

  noteOutcome(outcome: Outcome<unknown>, id: string) {
    this.note("outcome", id, outcome.ok ? { value: outcome.value } : { error: failureOf(outcome.error) });
  }

  passOn(outcome: Outcome<unknown>, id: string, reply: any) {
    this.noteOutcome(outcome, id);
    if (outcome.ok) reply.resolve(outcome.value);
    else reply.reject(outcome.error);
  }

  afterEvent(outcome: Outcome<unknown>, id: string, body: Script) {
    this.note("event", id, { value: outcome.value });
    this.actAll(id, body);
  }

  // ---- the interpreter

  message(id: string, step: Step, isOneWay = false): any {
    const { to, via, body, relay, isFinal } = step as Message;
    const target = refTo(relay ?? to, this.path);
    this.note("send", id, { to, via, relay, isOneWay });
    try {
      const reply = relay === undefined ? target[via](id, body) : target.relay(id, { to, via, body });
      return isFinal ? finalCall(reply) : reply;
    } catch (error) {
      // The message is too large, or the outbox is full.
      this.trace("noRoom", id);
      throw error;
    }
  }

  sendToSelf(id: string, via: "plain" | "waiting", body: Script, isOneWay = false): any {
    this.note("send", id, { to: this.path, via: "self", isOneWay });
    return this.turn.send(this[via], id, body);
  }

  event(id: string) {
    const event = this.turn.event<string>();
    this.open.push({ id, answer: event });
    return event;
  }

  work(id: string, what: string) {
    this.note(what, id);
    return this.turn.outside("work", id);
  }

  stopTicker() {
    if (this.ticker === null) return;
    this.ticker.timer.cancel();
    this.note("cancelTimer", this.ticker.id);
    this.ticker = null;
  }

  /** Runs a step of a handler that is not async. Returns what the handler returns, or undefined if the handler goes on. */
  answerOf(id: string, step: Step): unknown {
    switch (step.op) {
      case "forward":
        return this.message(id, step);
      case "returnEvent":
        return this.event(id);
      case "returnEffect":
        return this.work(id, "askEffect");
      case "returnSend":
        return this.sendToSelf(id, "plain", step.body!);
      case "returnLong":
        return `${id} ${tooLong}`;
      case "returnUnsendable":
        this.trace("fault", id);
        return { id, send() {} };
      case "defer": {
        const reply = this.turn.event();
        this.turn.when(this.message(id, step), this.passOn, id, reply);
        return reply;
      }
      case "deferLater": {
        const reply = this.turn.event<string>();
        this.open.push({ id, answer: reply });
        return reply;
      }
      default:
        return void this.act(id, step, true);
    }
  }

  actAll(id: string, body: Script) {
    for (const [index, step] of body.entries()) this.act(`${id}.${index}`, step, true);
  }

  /** `isUncaught`: no code of the program can catch an error of this step. */
  act(id: string, step: Step, isUncaught: boolean): void {
    const { op, body = [] } = step;
    switch (op) {
      case "write":
        this.text = this.isKey ? `${secret}-${id}` : id;
        this.names[this.text] = true;
        return this.note("write", id, { value: this.text });
      case "replaceEvent":
        this.idleEvent = this.turn.event();
        return;
      case "bug":
      case "throw":
      case "refuse":
        if (op === "bug" && outside.isRepaired) return;
        this.trace(op === "refuse" ? "refusal" : "fault", id);
        if (isUncaught) this.note("doomed", id);
        throw op === "refuse" ? new Rejection("refused") : new Error("a bug");
      case "unstorable":
        this.trace("fault", id);
        this.kept = () => {};
        return;
      case "release":
        return this.release();
      case "close":
        this.isOpen = false;
        return;
      case "read":
        this.trace("reading", id);
        return this.note("read", id, { value: this.rows() });
      case "tell":
        return void this.message(id, step, true);
      case "flood":
        for (let index = 0; index < floodLength; index++)
          void this.message(`${id}.f${index}`, { ...step, body: [{ ...body[0]!, to: tooLong.slice(4_000) }] }, true);
        return;
      case "keep":
        this.kept = this.message(id, step);
        return;
      case "when":
        this.note("when", id);
        return this.turn.when(this.message(id, step), this.noteOutcome, id);
      case "send":
        return void this.sendToSelf(id, "waiting", body, true);
      case "effect":
        return void this.work(id, "effect");
      case "onEvent":
        return this.turn.when(this.event(id), this.afterEvent, id, body);
      case "timer":
        this.timer = { id, timer: this.turn.schedule(this.fire, step.ms!, id, body) };
        return this.note("timer", id, { dueAt: this.turn.now() + step.ms! });
      case "every":
      case "everyByName": {
        const periodMs = periodMsOf(outside.program);
        // A timer with a name replaces the earlier one of that name.
        const replaces = op === "everyByName" && this.ticker?.hasName === true ? this.ticker.id : undefined;
        if (replaces !== undefined) this.note("cancelTimer", replaces);
        else this.stopTicker();
        const timer = this.turn.every(this.tick, op === "every" ? periodMs : { periodMs, name: "ticker" }, id, body);
        this.ticker = { id, timer, hasName: op === "everyByName", ticks: 0 };
        return this.note("every", id, { dueAt: timer.dueAt, replaces, version: outside.version });
      }
      case "cancelTimer":
        if (this.timer === null) return;
        this.timer.timer.cancel();
        return this.note("cancelTimer", this.timer.id);
      case "spawn":
        this.job = { id, promise: this.runJob(id, body) };
        return;
      case "cancel":
        if (this.job === null) return;
        this.note("cancel", id, { call: this.job.id });
        return this.turn.cancel(this.job.promise);
      case "onRestart":
      case "onUpgrade":
      case "onChange":
        this.hooks[op] = { id, body };
        return;
      default:
        if (this.isKey) this.actAsKey(id, step);
    }
  }

  callDirectly(id: string, to: string, { op, body }: Step): void {
    const from = outside.ledger.entries.length;
    let value: unknown;
    try {
      value = directTo(to).now(id, body);
    } catch (error) {
      outside.ledger.failCall(id, from);
      // A remembered error comes without the entries of its callee.
      this.trace(error instanceof Rejection ? "refusal" : "fault", id);
      if (op === "direct") throw error;
      return this.note("failed", id, { to, error: { code: (error as Rejection).code, didNotRun: true } });
    }
    this.note("returned", id, { to, value });
  }

  /** Undefined if the key does not exist. */
  peek(path: string): unknown {
    const from = outside.ledger.entries.length;
    try {
      return directTo(path).show();
    } catch (error) {
      outside.ledger.failCall("", from);
      if ((error as Rejection).code !== "MK_NO_SUCH_KEY") throw error;
      return undefined;
    }
  }

  actAsKey(id: string, step: Step): void {
    const { op } = step;
    const owner = this.path.split("/", 2).join("/");
    if (this.path === "loose" && ["direct", "tryDirect", "join", "label"].includes(op)) return;
    switch (op) {
      case "direct":
      case "tryDirect":
        return this.callDirectly(id, owner + step.callee, step);
      case "join":
        for (const callee of callees) {
          const to = owner + callee;
          this.trace("mayFail", id);
          this.note("peeked", `${id} ${callee}`, { to, value: this.peek(to) });
        }
        return;
      case "label":
        this.label = `${secret}-${id.length % 2}`;
        this.trace("mayFail", id);
        this.trace("badRow", id);
        return this.note("label", id, { value: this.label });
      case "bulk":
        this.bulk = tooLong;
        return this.note("bulk", id);
      case "tooLong":
        if (this.path === "loose") return;
        this.text = tooLong;
        return this.note("write", id, { value: this.text });
      case "crowd":
        if (this.path === "loose") return;
        for (let index = 0; index < crowdSize; index++) void ref(Filler, this.turn.self.key!, `${index}`).create();
        return this.note("crowd", id);
      case "end":
        this.turn.end({ keepKeysBelow: true });
        return this.note("end", id);
      case "erase":
        void this.work(id, "effect");
        this.turn.erase();
        return this.note("erase", id);
      default:
        throw new TypeError(`a script has ${op} where it cannot run`);
    }
  }

  async runJob(id: string, body: Script): Promise<void> {
    await this.run(id, body, id);
  }

  /** `call`: the outermost async function of the chain that a cancellation would reach. */
  async run(parent: string, body: Script, call: string): Promise<void> {
    for (const [index, step] of body.entries()) {
      const id = `${parent}.${index}`;
      const inner = step.body ?? [];
      switch (step.op) {
        case "call":
          this.note("outcome", id, { value: await this.message(id, step), call });
          break;
        case "tryCall":
          try {
            this.note("outcome", id, { value: await this.message(id, step), call });
          } catch (error) {
            this.note("caught", id, { error: failureOf(error), call });
          }
          break;
        case "all":
        case "race": {
          const replies = [this.message(`${id}.a`, step), this.message(`${id}.b`, step)];
          const values = step.op === "all" ? await Promise.all(replies) : [await Promise.race(replies)];
          this.note("joined", id, { value: values, call });
          break;
        }
        case "sleep": {
          const dueAt = this.turn.now() + step.ms!;
          await this.turn.sleep(step.ms!);
          this.note("slept", id, { dueAt, call });
          break;
        }
        case "event":
          this.note("event", id, { value: await this.event(id), call });
          break;
        case "awaitEffect":
          this.note("effectDone", id, { value: await this.work(id, "askEffect"), call });
          break;
        case "awaitKept":
        case "awaitJob":
          // A call may be waiting for itself here, so there is a time limit. The promise may have failed long ago.
          this.trace("mayFail", id);
          await this.turn.within("35 s", Promise.resolve(step.op === "awaitKept" ? this.kept : this.job?.promise));
          break;
        case "awaitSend":
          this.note("outcome", id, { value: await this.sendToSelf(id, "waiting", inner), call });
          break;
        case "within":
          await this.turn.within(step.ms!, this.runJob(id, inner));
          break;
        case "stream":
          this.note("askEffect", id);
          for await (const value of this.turn.outside("values", id)) {
            this.note("value", `${id} ${value}`, { value });
            if (value === 2) await this.run(id, inner, call);
          }
          this.note("streamed", id);
          break;
        case "pages":
          await this.visit(id, inner, call);
          break;
        case "try":
        case "rescue":
          this.note("try", id);
          try {
            await this.run(id, inner, call);
            this.note("left", id);
          } catch (error) {
            this.note("left", id, { error: failureOf(error), call });
            if (step.cleanup !== undefined) await this.run(`${id}.c`, step.cleanup, call);
            if (step.op === "try") throw error;
          }
          // An error of the next step would undo the end of the block, and that is as documented.
          await this.turn.sleep(0);
          break;
        case "finally":
          this.note("try", id);
          try {
            await this.run(id, inner, call);
          } finally {
            this.note("left", id);
            if (step.cleanup !== undefined) await this.run(`${id}.c`, step.cleanup, `${id}.c`);
          }
          await this.turn.sleep(0);
          break;
        case "using":
          {
            this.note("try", id);
            using _scope = new Scope(this, id);
            await this.run(id, inner, call);
          }
          await this.turn.sleep(0);
          break;
        default:
          this.act(id, step, false);
      }
    }
  }

  async visit(id: string, body: Script, call: string): Promise<void> {
    this.trace("reading", id);
    const [group] = this.groups();
    if (group === undefined) return;
    let page = 0;
    for await (const rows of group.pages({ limit: 1 })) {
      this.note("page", `${id} ${page}`, { value: rows.length });
      if (page++ === 0) await this.run(id, body, call);
    }
  }
}

class Scope {
  readonly actor: Actor;
  readonly id: string;

  constructor(actor: Actor, id: string) {
    this.actor = actor;
    this.id = id;
  }
  [Symbol.dispose]() {
    this.actor.note("left", this.id);
  }
}

/** The named services, and the key without a kind. */
export class Hub extends Actor {
  static readonly messages = messages;
  static readonly exclusive = exclusive;
  static readonly aspects = aspects;

  upgraded() {
    this.runHook("onUpgrade");
  }
}

export class Org extends Actor {
  static readonly messages = messages;
  static readonly exclusive = exclusive;
  static readonly aspects = aspects;
  static lists: any;

  constructor(org: string) {
    super(`orgs/${org}`);
  }
}

export class Item extends Actor {
  static readonly messages = messages;
  static readonly exclusive = exclusive;
  static readonly aspects = aspects;
  static lists: any;

  constructor(org: string, id: string) {
    super(`orgs/${org}/items/${id}`);
  }
  upgraded() {
    this.trace("upgraded", "");
    this.runHook("onUpgrade");
  }
}

/** A task needs its owner, and only three of its messages create it. */
export class Task extends Actor {
  static readonly messages = {
    ...messages,
    plain: { creates: true },
    waiting: { creates: true },
    now: { creates: true },
  } as const;
  static readonly exclusive = exclusive;
  static readonly aspects = aspects;
  static lists: any;

  constructor(org: string, id: string) {
    super(`orgs/${org}/tasks/${id}`);
  }
}

// A key with `restarted()` is never visited, so tasks have none.
Object.defineProperty(Task.prototype, "restarted", { value: undefined });

export class Filler extends Service {
  static readonly messages = { create: { creates: true } } as const;
  readonly text: string;

  constructor(_org: string, id: string) {
    super();
    this.text = `${secret}-${id}`;
  }
  create() {}
}

export class Witness extends Service {
  static readonly messages = { confirm: true } as const;

  confirm(at: number) {
    outside.ledger.commit(at);
  }
}

function rowOf({ path, life, text }: Actor, bulk: string): string[] {
  if (text === tooLong || bulk === tooLong) outside.ledger.write({ what: "badRow", id: "", key: path, life, now: 0 });
  return [`${path} ${text}`, bulk];
}

/** Upgrades change `row`, and every second one changes `order` too. So the lists of classes without `upgraded` answer during their rebuilds. */
const editions = [
  {
    own: () => list((actor: Actor) => ({ row: rowOf(actor, actor.bulk) })),
    all: () => list((actor: Actor) => ({ row: rowOf(actor, actor.bulk) }), { global: true }),
  },
  {
    own: () => list((actor: Actor) => ({ row: rowOf(actor, "") })),
    all: () => list((actor: Actor) => ({ row: rowOf(actor, "") }), { global: true }),
  },
  {
    own: () => list((actor: Actor) => ({ order: 1, row: rowOf(actor, actor.bulk) })),
    all: () => list((actor: Actor) => ({ order: 1, row: rowOf(actor, actor.bulk) }), { global: true }),
  },
  {
    own: () => list((actor: Actor) => ({ order: 1, row: rowOf(actor, "") })),
    all: () => list((actor: Actor) => ({ order: 1, row: rowOf(actor, "") }), { global: true }),
  },
];
const byLabel = list(({ label }: Actor) => (label === "" ? undefined : { group: [label], row: null }), {
  unique: true,
});
const lists = editions.map(({ own, all }) => ({
  orgs: { all: own() },
  items: { own: own(), all: all(), byLabel },
  tasks: { own: own(), all: all() },
}));
const listsOf = (version: number) => lists[version % lists.length]!;

export function shopOf(version: number, program: Program) {
  const { sleep: when, holds, recordsKeys, effects: setup = {} } = program;
  const { concurrency, rate, markStarts, lanes } = setup;
  const perKey = lanes === undefined ? undefined : { key: (id: string) => `${id.length % lanes}`, concurrency: 1 };
  const work = effect(async (_, _id: string) => {}, { tries: 3, concurrency, rate, markStarts, perKey });
  const sleep = when !== "never";
  const history = recordsKeys ? ({ keep: "1000 d", hide: ["label"] } as const) : undefined;
  Org.lists = listsOf(version).orgs;
  Item.lists = listsOf(version).items;
  Task.lists = listsOf(version).tasks;
  /** Leaves an option that is true to its default. */
  const option = (value: boolean): false | undefined => (value ? undefined : false);
  return app({ version, failure: holds ? "hold" : "answer" })
    .service("hub", () => new Hub("hub"))
    .keyed("orgs/:org", Org, { sleep, history })
    .keyed("orgs/:org/items/:id", Item, { sleep, history, needsOwner: false })
    .keyed("orgs/:org/tasks/:id", Task, { sleep, history })
    .keyed("orgs/:org/fillers/:id", Filler, { sleep, history, needsOwner: false })
    .keyed("orgs/:org/cells/:id", Cell, { sleep, history, needsOwner: false })
    .keyed("meters/:id", Meter, { sleep })
    .keyed("hubs/:key", Hub, { wasUnnamed: true, sleep: option(sleep) })
    .http({ exactPaths: false })
    .outside({ ...effects, work });
}

export const peerApp = app({ version: 1 })
  .service("peer", () => new Hub("peer"))
  .outside(effects);

export const witnessApp = app({ version: 1 }).service("witness", () => new Witness());
