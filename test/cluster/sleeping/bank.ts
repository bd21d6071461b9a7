/** A bank whose accounts sleep with timers, lists and calls of every kind. It runs in the test's process, and as a program of its own. */
import {
  app,
  type DurableEvent,
  list,
  type Messages,
  type Outcome,
  persistent,
  ref,
  type Reply,
  Service,
} from "maceken";

persistent(URLSearchParams, { encode: String, decode: (text) => new URLSearchParams(text) });

export const openingBalance = 1_000;

class Signature {
  readonly #strokes: Uint8Array;
  readonly seen = new Map<string, Date>([["first", new Date(7)]]);
  readonly query = new URLSearchParams("page=terms");

  constructor(strokes: Uint8Array) {
    this.#strokes = strokes;
  }

  describe(): string {
    return `${this.#strokes.join()} ${this.seen.get("first")!.getTime()} ${this.query}`;
  }
}

export class Branch extends Service {
  static readonly messages: Messages<Branch> = { count: { creates: true } };

  constructor(_branch: string) {
    super();
  }

  count(): number {
    return Account.lists.ofBranch().count();
  }
}

export class Account extends Service {
  static readonly messages: Messages<Account> = {
    open: { creates: true },
    pay: true,
    deposit: true,
    remind: true,
    ask: true,
    suspended: true,
    deferred: true,
    returned: true,
    release: true,
    summary: { readOnly: true },
  };
  static readonly lists = {
    ofBranch: list((account: Account) => ({ row: account.id })),
    byState: list((account: Account) => ({ group: [account.state], row: account.id }), { global: true }),
  };
  readonly id: string;
  readonly signature = new Signature(Uint8Array.of(1, 2, 3));
  readonly answers: string[] = [];
  readonly waiting: DurableEvent<string>[] = [];
  state: "new" | "reminded" = "new";
  balance = openingBalance;
  reminders = 0;
  notes = "";
  stored: Reply<string> | undefined;

  constructor(branch: string, id: string) {
    super();
    this.id = `${branch}/${id}`;
  }

  open(noteLength: number): void {
    this.notes = this.id.padEnd(noteLength, ".");
  }

  async pay(to: string, amount: number): Promise<void> {
    this.balance -= amount;
    await accountOf(to).deposit(amount);
  }

  deposit(amount: number): void {
    this.balance += amount;
  }

  remind(delayMs: number): void {
    this.turn.schedule(this.reminded, delayMs);
  }

  private reminded(): void {
    this.state = "reminded";
    this.reminders++;
  }

  /** Leads to three answers once the other account is released. The last is a stored reply, which nothing awaits at first. */
  ask(other: string): void {
    this.turn.when(accountOf(other).deferred(), this.note);
    this.stored = accountOf(other).returned();
    void this.awaitAnswers(other);
  }

  private note(outcome: Outcome<string>): void {
    this.answers.push(outcome.ok ? outcome.value : String(outcome.error));
  }

  private async awaitAnswers(other: string): Promise<void> {
    this.answers.push(await accountOf(other).suspended());
    this.answers.push(await this.stored!);
  }

  async suspended(): Promise<string> {
    const released = this.turn.event<string>();
    this.waiting.push(released);
    return await released;
  }

  deferred(): DurableEvent<string> {
    const deferred = this.turn.event<string>();
    this.waiting.push(deferred);
    return deferred;
  }

  returned(): Reply<string> {
    const released = this.turn.event<string>();
    this.waiting.push(released);
    return released;
  }

  /** Answers the call `returned` first, so that a stored reply gets its outcome before anything awaits it. */
  release(): void {
    const [deferred, returned, ...others] = this.waiting.splice(0);
    for (const each of [returned, deferred, ...others]) each?.resolve(this.id);
  }

  summary(): Summary {
    const { balance, reminders, answers, waiting, signature, notes } = this;
    return {
      balance,
      reminders,
      answers,
      waiting: waiting.length,
      signature: signature.describe(),
      notes: notes.length,
    };
  }
}

export interface Summary {
  readonly balance: number;
  readonly reminders: number;
  readonly answers: readonly string[];
  readonly waiting: number;
  readonly signature: string;
  readonly notes: number;
}

let restarts = 0;

export class Reports extends Service {
  static readonly messages: Messages<Reports> = { totals: { readOnly: true }, reminded: { readOnly: true } };

  /** A take-over first tries its turn on a copy. With BANK_DIES, the process dies in the real one. */
  restarted(): void {
    restarts++;
    if (restarts === 2 && process.env["BANK_DIES"] !== undefined) process.kill(process.pid, "SIGKILL");
  }

  totals(): { readonly new: number; readonly reminded: number } {
    return { new: Account.lists.byState("new").count(), reminded: Account.lists.byState("reminded").count() };
  }

  reminded(): readonly string[] {
    return Account.lists.byState("reminded").page({ limit: 100 }).rows;
  }
}

function accountOf(id: string) {
  const [branch, number] = id.split("/") as [string, string];
  return ref(Account, branch, number);
}

export const bank = (version = 1) =>
  app({ version })
    .service("reports", () => new Reports())
    .keyed("branches/:branch", Branch)
    .keyed("branches/:branch/accounts/:id", Account, { needsOwner: false });

export default bank(Number(process.env["BANK_VERSION"] ?? 1));
