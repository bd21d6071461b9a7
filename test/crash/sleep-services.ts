/** The app of the campaign with sleeping keys: accounts of about 1 KB that count what happens to them, so that an audit can add it up. */
import { type App, app, list, type Messages, ref, Service } from "maceken";

export interface AccountReport {
  readonly added: number;
  /** How often a transfer was begun here, arrived here, and was confirmed to this account. */
  readonly begun: number;
  readonly arrived: number;
  readonly confirmed: number;
  readonly reminded: number;
  readonly upgrades: number;
  /** Transfers that arrived out of the order in which their sender began them. */
  readonly disorders: number;
  readonly isWhole: boolean;
}

export const groups = 7;
const textBytes = 1_000;

class Account extends Service {
  static readonly messages: Messages<Account> = {
    open: { creates: true },
    add: true,
    addAtOnce: true,
    transfer: true,
    receive: true,
    report: { readOnly: true },
  };
  static readonly lists = {
    bySum: list((account: Account) => ({ group: [account.counts.added % groups], row: account.id })),
  };
  readonly id: string;
  readonly counts = { added: 0, begun: 0, arrived: 0, confirmed: 0, reminded: 0, upgrades: 0, disorders: 0 };
  readonly lastFrom = new Map<string, number>();
  text = "";

  constructor(id: string) {
    super();
    this.id = id;
  }

  open(): void {
    this.text = this.id.padEnd(textBytes, this.id);
  }

  add(remindMs: number): void {
    this.counts.added++;
    this.turn.schedule(this.remind, remindMs);
  }

  /** Starts no work, so a sleeping account sleeps on. */
  addAtOnce(): void {
    this.counts.added++;
    this.remind();
  }

  private remind(): void {
    this.counts.reminded++;
  }

  transfer(to: string, waitMs: number): void {
    void this.turn.send(this.send, to, ++this.counts.begun, waitMs);
  }

  private async send(to: string, number: number, waitMs: number): Promise<void> {
    await ref(Account, to).receive(this.id, number, waitMs);
    this.counts.confirmed++;
  }

  async receive(from: string, number: number, waitMs: number): Promise<void> {
    if (number <= (this.lastFrom.get(from) ?? 0)) this.counts.disorders++;
    this.lastFrom.set(from, number);
    await this.turn.sleep(waitMs);
    this.counts.arrived++;
  }

  upgraded(): void {
    this.counts.upgrades++;
  }

  report(): AccountReport {
    return { ...this.counts, isWhole: this.text === this.id.padEnd(textBytes, this.id) };
  }
}

class Bank extends Service {
  static readonly messages: Messages<Bank> = { groups: { readOnly: true }, reports: true, poison: true };

  poison(afterMs: number): void {
    this.turn.schedule(this.die, afterMs);
  }

  private die(): void {
    process.kill(process.pid, "SIGKILL");
  }

  groups(): number[] {
    return Array.from({ length: groups }, (_, group) => Account.lists.bySum(group).count());
  }

  async reports(from: number, below: number): Promise<AccountReport[]> {
    return await Promise.all(Array.from({ length: below - from }, (_, at) => ref(Account, `${from + at}`).report()));
  }
}

export function bankApp(version: number): App {
  return app({ version })
    .service("bank", () => new Bank())
    .keyed("accounts/:id", Account);
}
