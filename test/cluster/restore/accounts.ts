/**
 * A keyed app that can have every kind of pending work, and writes down in each key what has happened. Uses only what version 0.2.0
 * offers. Everything that `begin` starts waits for `release`, or for effects that do not end before `world.isOpen`.
 */
import { app, type DurableEvent, type Messages, type Outcome, persistent, ref, type Reply, Service } from "maceken";

persistent(URL, { encode: String, decode: (text: string) => new URL(text) });

export const world = { isOpen: process.env["IS_OPEN"] === "1", effects: [] as string[] };

const effects = {
  charge([name]: [string], context: { readonly idempotencyKey: string }): Promise<string> {
    world.effects.push(`${name} ${context.idempotencyKey}`);
    return world.isOpen ? Promise.resolve(`charged ${name}`) : new Promise(() => {});
  },
};

class Level {
  static readonly gold = new Level("gold");
  readonly #name: string;
  constructor(name: string) {
    this.#name = name;
  }
  get name(): string {
    return this.#name;
  }
}

class Tags extends Map<string, Date> {
  #added = 0;
  add(tag: string): void {
    this.set(tag, new Date(++this.#added));
  }
}

/** Waits without being a service, or referring to one. */
class Clerk {
  readonly journal: string[];
  constructor(journal: string[]) {
    this.journal = journal;
  }
  async ask(other: string): Promise<void> {
    this.journal.push(`clerk ${await account(other).gate("clerk")}`);
  }
}

const account = (key: string) => ref<Account>("accounts", key);
const absent = ref<{ hello(from: string): string }>("absent/absent");

export class Account extends Service<typeof effects> {
  static readonly messages: Messages<Account> = {
    begin: true,
    release: true,
    gate: true,
    later: true,
    pass: true,
    guarded: { guard: (self) => self.isReleased, otherwise: "defer" },
    alone: true,
    fragile: { failure: "hold" },
    slow: true,
    add: true,
    long: true,
    visit: true,
    call: true,
    chain: true,
    flood: true,
    take: true,
    look: { readOnly: true },
  };
  static readonly exclusive = ["alone"] as const;
  readonly key: string;
  readonly journal: string[] = [];
  readonly level = Level.gold;
  readonly tags = new Tags();
  readonly clerk = new Clerk(this.journal);
  readonly opened = this.turn.event();
  readonly waiting: DurableEvent<string>[] = [];
  bytes: Uint8Array | undefined;
  home = new URL("https://example.org/");
  stored: Reply<string> | undefined;
  isReleased = false;
  restarts = 0;
  upgrades = 0;
  #sum = 0;
  /** By sender: the last number of `take`. */
  readonly taken = new Map<string, number>();
  sent = 0;

  constructor(key: string) {
    super();
    this.key = key;
  }

  restarted(): void {
    this.restarts++;
  }

  upgraded(): void {
    this.upgrades++;
  }

  begin(other: string): void {
    const { turn } = this;
    const note = (what: string, reply: Reply<string>): void => turn.when(reply, this.note, what);
    this.tags.add(other);
    this.bytes = Uint8Array.of(1, 2, 3);
    note("gate", account(other).gate("continuation"));
    note("later", account(other).later());
    note("pass", account(other).pass(this.key));
    note("guarded", account(other).guarded());
    note("alone", account(other).alone("first"));
    note("alone", account(other).alone("second"));
    note("fragile", account(other).fragile());
    note("effect", turn.outside("charge", this.key));
    note("absent", absent.hello(this.key));
    this.stored = account(other).gate("stored");
    turn.schedule(this.tick, 300);
    void this.clerk.ask(other);
    void this.patiently(other);
  }

  private note(outcome: Outcome<string>, what: string): void {
    this.journal.push(`${what} ${outcome.ok ? outcome.value : (outcome.error as { code?: string }).code}`);
  }

  /** A timer is pending until the release, however long that takes. */
  private tick(): void {
    if (this.isReleased) this.journal.push("timer");
    else this.turn.schedule(this.tick, 300);
  }

  private async patiently(other: string): Promise<void> {
    const both = await this.turn.within("1 h", Promise.all([account(other).gate("all"), account(other).later()]));
    await this.turn.sleep(1);
    this.journal.push(`patiently ${both.join()}`);
  }

  release(): void {
    this.isReleased = true;
    this.opened.resolve();
    for (const deferred of this.waiting.splice(0)) deferred.resolve(`${this.key} at last`);
    this.turn.when(this.stored!, this.note, "stored");
  }

  async gate(what: string): Promise<string> {
    const { kind } = this.turn.sender;
    await this.opened;
    return `${this.key} ${what} ${kind} ${this.turn.sender.kind}`;
  }

  /** The release comes from another sender, so it may overtake this message. */
  later(): DurableEvent<string> | string {
    if (this.isReleased) return `${this.key} at last`;
    const deferred = this.turn.event<string>();
    this.waiting.push(deferred);
    return deferred;
  }

  pass(back: string): Reply<string> {
    return this.turn.send(this.passPrivately, back);
  }

  private passPrivately(back: string): Reply<string> {
    return account(back).gate("passed");
  }

  guarded(): string {
    return this.key;
  }

  async alone(what: string): Promise<string> {
    await this.opened;
    return what;
  }

  async fragile(): Promise<string> {
    await this.turn.sleep(0);
    if (!this.isReleased) throw new Error("not yet");
    return this.key;
  }

  async slow(): Promise<number> {
    await this.opened;
    return ++this.#sum;
  }

  add(amount: number): number {
    return (this.#sum += amount);
  }

  long(length: number): string {
    return String(++this.#sum).padEnd(length, ".");
  }

  visit(page: URL): URL {
    return (this.home = page);
  }

  async call(other: string): Promise<void> {
    this.journal.push(`visited ${(await account(other).visit(new URL(`https://example.org/${this.key}`))).href}`);
  }

  chain(other: string): void {
    void this.keepSending(other);
  }

  /** Every second message waits for its answer. */
  private async keepSending(other: string): Promise<void> {
    for (;;) {
      account(other).take(this.key, ++this.sent);
      await account(other).take(this.key, ++this.sent);
      await this.turn.sleep(5);
    }
  }

  flood(other: string, upTo: number): void {
    while (this.sent < upTo) account(other).take(this.key, ++this.sent);
  }

  take(from: string, number: number): void {
    const last = this.taken.get(from) ?? 0;
    if (number !== last + 1) this.journal.push(`${from} sent ${number} after ${last}`);
    this.taken.set(from, number);
  }

  look() {
    return {
      journal: this.journal.toSorted(),
      values: [this.level === Level.gold, this.level.name, [...this.tags], this.home.href, this.bytes?.join()],
      sum: this.#sum,
      hooks: [this.restarts, this.upgrades],
      taken: Object.fromEntries(this.taken),
      sent: this.sent,
    };
  }
}

export const accountsApp = (version = 1) =>
  app({ version }).keyed("accounts/:key", Account, { wasUnnamed: true }).http({ exactPaths: false }).outside(effects);

export default accountsApp();
