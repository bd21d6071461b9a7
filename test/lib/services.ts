/**
 * The services that tests use when they need some service, and not a particular one. If its subject is a few lines of a handler, a test
 * gives them to `Scripted`. It declares its own class when the class is its subject: its text, its fields, its guards, the order of its steps.
 *
 * This file imports only the public interface, so that `Folder.writeApp` of test/lib/harness.ts can copy it into a program, and only what
 * 0.1.0 has, because tests of compatibility run it on every release.
 */
import {
  app,
  ref,
  Service,
  type App,
  type DurableEvent,
  type Duration,
  type Exclusive,
  type Messages,
  type Outcome,
  type Reply,
  type Schedule,
  type Turn,
} from "#maceken/index.js";

/** An app with one service of each class: `appOf({ counter: Counter })`. */
export function appOf<S extends Record<string, Service<any, any>>>(
  classes: { readonly [Name in keyof S]: new () => S[Name] },
  version = 1,
  failure?: "answer" | "hold",
): App<S> {
  let made: App<any> = app({ version, failure });
  for (const [name, Class] of Object.entries(classes)) made = made.service(name as never, () => new Class());
  return made;
}

let declared = 0;

/** One of these services with other declarations, for a test of these: `declaring(Counter, { exclusive: ["add"] })`. */
export function declaring<S extends Service<any, any>>(
  Class: new () => S,
  statics: { readonly messages?: Partial<Messages<S>>; readonly exclusive?: Exclusive<S> },
): new () => S {
  class Declared extends (Class as new () => Service) {
    static readonly persistentName = `${Class.name}${++declared}`;
  }
  return Object.assign(Declared, statics) as never;
}

/** Has no state and takes no messages. */
export class Idle extends Service {}

/** Counts. */
export class Counter extends Service {
  static readonly messages: Messages<Counter> = { add: true, addLater: true };
  count = 0;

  add(by = 1): number {
    return (this.count += by);
  }
  /** Sleeps first, so that the call is under way for that long. */
  async addLater(time: Duration): Promise<number> {
    await this.turn.sleep(time);
    return this.add();
  }
}

/** A counter with more messages, which count too and then go wrong. */
export class FaultyCounter extends Counter {
  static override readonly messages: Messages<FaultyCounter> = {
    ...Counter.messages,
    fail: true,
    hang: true,
    die: true,
    dieLater: true,
  };
  readonly unanswered: DurableEvent<never>[] = [];

  /** Throws, so that the turn is undone. */
  fail(): never {
    this.count++;
    throw new Error("broken");
  }
  /** Never answers. */
  hang(): DurableEvent<never> {
    this.count++;
    const answer = this.turn.event<never>();
    this.unanswered.push(answer);
    return answer;
  }
  /** Ends the process, or keeps it busy until something else does. */
  die(how: Death): void {
    this.count++;
    if (how === "abort") process.abort();
    if (how === "kill") process.kill(process.pid, "SIGKILL");
    if (how === "spin") for (;;);
    const hoard = [];
    if (how === "memory") for (;;) hoard.push(new Array(1_000_000).fill(0.5));
  }
  /** Sets a timer for `die`, and timers that count and are due just before and behind it. */
  dieLater(how: Death, delay: Duration, { before = 0, behind = 0 } = {}): number {
    for (let i = 0; i < before; i++) this.turn.schedule(this.tick, delay);
    this.turn.schedule(this.die, delay, how);
    for (let i = 0; i < behind; i++) this.turn.schedule(this.tick, delay);
    return this.add();
  }
  private tick(): void {
    this.count++;
  }
}

type Death = "abort" | "kill" | "spin" | "memory";

/** Answers with what it gets, and keeps nothing. */
export class Echo extends Service {
  static readonly messages: Messages<Echo> = { echo: true, repeat: true };

  echo(...args: unknown[]): unknown[] {
    return args;
  }
  /** A long answer to a short request. */
  repeat(text: string, times: number): string {
    return text.repeat(times);
  }
}

/** Keeps values by their keys. */
export class Store extends Service {
  static readonly messages: Messages<Store> = { put: true, get: true, remove: true };
  readonly values = new Map<string, unknown>();

  put(key: string, value: unknown): void {
    this.values.set(key, value);
  }
  get(key: string): unknown {
    return this.values.get(key) ?? null;
  }
  remove(key: string): void {
    this.values.delete(key);
  }
}

/** Keeps what it gets, in order. */
export class Recorder<T = unknown> extends Service {
  static readonly messages: Messages<Recorder> = { put: true, echo: true, all: true, count: true };
  readonly got: T[] = [];

  /** Returns how many items it has now. */
  put(item: T): number {
    return this.got.push(item);
  }
  /** Like `put`, but returns the item. */
  echo(item: T): T {
    this.got.push(item);
    return item;
  }
  all(): T[] {
    return this.got;
  }
  count(): number {
    return this.got.length;
  }
}

/** Defers the messages for each of its two doors until that is open, and keeps who has passed. */
export class Gate extends Service {
  static readonly messages: Messages<Gate> = {
    left: { guard: (gate) => gate.isLeftOpen, otherwise: "defer" },
    right: { guard: (gate) => gate.isRightOpen, otherwise: "defer" },
    open: true,
    passed: true,
  };
  isLeftOpen = false;
  isRightOpen = false;
  readonly went: string[] = [];

  left(who: string): number {
    return this.went.push(`left ${who}`);
  }
  right(who: string): number {
    return this.went.push(`right ${who}`);
  }
  open(left: boolean, right: boolean): void {
    [this.isLeftOpen, this.isRightOpen] = [left, right];
  }
  passed(): readonly string[] {
    return this.went;
  }
}

/** A message of a service: `b/counter.add`. */
type Target = `${string}/${string}.${string}`;

/** Sends any message to any service, in each of the ways in which a service can. */
export class Relay extends Service {
  static readonly messages: Messages<Relay> = {
    tell: true,
    tellAll: true,
    ask: true,
    forward: true,
    call: true,
    answers: true,
  };
  /** Of `ask`, in the order in which they came. */
  readonly outcomes: Outcome<unknown>[] = [];

  /** One-way: nothing comes back but the acknowledgement. */
  tell(target: Target, ...args: unknown[]): void {
    send(target, args);
  }
  /** Several one-way messages in one turn. */
  tellAll(...messages: [target: Target, ...args: unknown[]][]): void {
    for (const [target, ...args] of messages) send(target, args);
  }
  /** Returns at once; a continuation keeps the outcome. */
  ask(target: Target, ...args: unknown[]): void {
    this.turn.when(send(target, args), this.onOutcome);
  }
  /** Returns the reply, so that its outcome is the caller's. */
  forward(target: Target, ...args: unknown[]): Reply<unknown> {
    return send(target, args);
  }
  /** Awaits the reply and returns its value. */
  async call(target: Target, ...args: unknown[]): Promise<unknown> {
    return await send(target, args);
  }
  answers(): unknown[] {
    return this.outcomes.map(valueOrCode);
  }
  private onOutcome(outcome: Outcome<unknown>): void {
    this.outcomes.push(outcome);
  }
}

function send(target: Target, args: unknown[]): Reply<unknown> {
  // Names of services may contain dots.
  const dot = target.lastIndexOf(".");
  const service: any = ref<Service>(target.slice(0, dot) as `${string}/${string}`);
  return service[target.slice(dot + 1)](...args);
}

/**
 * Sends messages with the numbers 1, 2, 3, … to the service "talker" of another node, which keeps the numbers: `heard` equals `upTo(told)`
 * if each came once and in order.
 */
export class Talker extends Service {
  static readonly messages: Messages<Talker> = { tell: true, tellSized: true, ask: true, hear: true, look: true };
  /** The last number that it has sent. */
  told = 0;
  readonly heard: number[] = [];
  /** Of `ask`: how many numbers the other had heard, or the code of the error. */
  readonly answers: unknown[] = [];

  /** One-way messages, each with a text of that many bytes. Returns the last number. */
  tell(node: string, count = 1, bytes = 0): number {
    return this.tellSized(node, new Array<number>(count).fill(bytes));
  }
  /** The same with a message for each size. */
  tellSized(node: string, sizes: readonly number[]): number {
    for (const bytes of sizes) ref<Talker>(`${node}/talker`).hear(++this.told, "x".repeat(bytes));
    return this.told;
  }
  /** Messages whose answers it waits for. Returns the last number. */
  ask(node: string, count = 1): number {
    for (let i = 0; i < count; i++) this.turn.when(ref<Talker>(`${node}/talker`).hear(++this.told, ""), this.onAnswer);
    return this.told;
  }
  hear(number: number, _text: string): number {
    return this.heard.push(number);
  }
  look(): { told: number; heard: number[]; answers: unknown[] } {
    return { told: this.told, heard: this.heard, answers: this.answers };
  }
  private onAnswer(outcome: Outcome<number>): void {
    this.answers.push(valueOrCode(outcome));
  }
}

/** 1, 2, … `count`. */
export const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1);

/** Sets timers, and keeps which of them fired when. */
export class Clock extends Service {
  static readonly messages: Messages<Clock> = { schedule: true, every: true, sleep: true, now: true, look: true };
  readonly fired: { readonly name: string; readonly at: number }[] = [];
  lastNow = 0;

  /** Returns when the timer is due. */
  schedule(delay: Duration, name = "once"): number {
    return this.turn.schedule(this.fire, delay, name).dueAt;
  }
  /** Returns when the timer is first due. */
  every(period: Duration | Schedule, name = "tick"): number {
    return this.turn.every(this.fire, period, name).dueAt;
  }
  async sleep(time: Duration): Promise<void> {
    await this.turn.sleep(time);
  }
  /** Writes, so that the log remembers the time that it returns. */
  now(): number {
    return (this.lastNow = this.turn.now());
  }
  /** Writes nothing. */
  look(): { now: number; fired: Clock["fired"] } {
    return { now: this.turn.now(), fired: this.fired };
  }
  private fire(name: string): void {
    this.fired.push({ name, at: this.turn.now() });
  }
}

type Effect = string | { readonly effect: string; readonly idempotencyKey: string };

/** Runs any outside effect of its app. The names of its messages mean what those of `Relay` mean. */
export class EffectUser extends Service {
  static readonly messages: Messages<EffectUser> = { tell: true, forward: true, call: true, attempt: true, look: true };
  /** Of `attempt`: the value of each effect, or the code of its error. */
  readonly answers: unknown[] = [];

  tell(effect: Effect, ...args: unknown[]): void {
    this.#run(effect, args);
  }
  async forward(effect: Effect, ...args: unknown[]): Promise<unknown> {
    return this.#run(effect, args);
  }
  async call(effect: Effect, ...args: unknown[]): Promise<unknown> {
    return await this.#run(effect, args);
  }
  /** Awaits the effect, and catches its error. */
  async attempt(effect: Effect, ...args: unknown[]): Promise<void> {
    try {
      this.answers.push(await this.#run(effect, args));
    } catch (error) {
      this.answers.push((error as { code: string }).code);
    }
  }
  look(): unknown[] {
    return this.answers;
  }
  #run(effect: Effect, args: unknown[]): Reply<unknown> {
    return (this.turn as any).outside(effect, ...args);
  }
}

/** Runs a handler that the test supplies: `run(script((self, name) => …), "ann")`. */
export class Scripted<T = unknown> extends Service<any> {
  static readonly messages: Messages<Scripted> = { run: true, runAfter: true };
  /** The state of the scripts. */
  kept: T;

  /** `atBirth`: a script that runs in the turn that makes the service. */
  constructor(kept = null as T, atBirth?: number) {
    super();
    this.kept = kept;
    if (atBirth !== undefined) this.run(atBirth);
  }
  run(script: number, ...args: unknown[]): any {
    return scripts[script]!(this as any, ...args);
  }
  /** Sleeps first, and awaits what the script returns. */
  async runAfter(time: Duration, script: number, ...args: unknown[]): Promise<any> {
    await this.turn.sleep(time);
    return await this.run(script, ...args);
  }
  /** For `turn.when`: the script gets the outcome first. */
  protected onOutcome(outcome: Outcome<unknown>, script: number, ...args: unknown[]): void {
    this.run(script, outcome, ...args);
  }
}

/** What `this` is in a method of `Scripted`. */
export type Self = Scripted & {
  kept: any;
  readonly turn: Turn<Record<string, (args: any[]) => unknown>>;
  readonly onOutcome: Scripted["onOutcome"];
};
const scripts: ((self: Self, ...args: any[]) => unknown)[] = [];

/** Returns a number that stands for `body` in this process, because a function can be neither sent nor stored. `body` must not be async. */
export function script(body: (typeof scripts)[number]): number {
  return scripts.push(body) - 1;
}

/** The number of a program's first script, for a test that calls it from another process. */
export const firstScript = 0;

function valueOrCode(outcome: Outcome<unknown>): unknown {
  if (outcome.ok) return outcome.value;
  return outcome.error.name === "Rejection" ? "rejection" : outcome.error.code;
}
