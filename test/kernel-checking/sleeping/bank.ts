/**
 * The services on which the crash points of sleeping keys are tried: banks and their accounts. Money moves only by direct
 * calls, so its sum shows half a transaction. bank-model.ts says what each order must do.
 */
import { app, direct, effect, list, type Messages, Rejection, Service } from "#maceken/index.js";
import type { AppDefinition } from "#maceken/service/app.js";
import { Worker, workerEffects } from "../worker.ts";
import { type Audit, type BankOrder, capital, maxBalance } from "./bank-model.ts";

type OrderOf<Kind> = Extract<BankOrder, { kind: Kind }>;

/** The rate limit of the effect `charge` allows one start in this time, so other charges wait, and sleep with their keys. */
export const chargeIntervalMs = 40;

const effects = {
  ...workerEffects,
  charge: effect(async (_, _bank: string, bill: string) => bill, { rate: { count: 1, per: chargeIntervalMs } }),
};

function codeOf(error: unknown): unknown {
  if (!(error instanceof Rejection)) throw error;
  return (error.details as { code?: string } | undefined)?.code;
}

class Account extends Service<typeof effects> {
  static readonly messages: Messages<Account> = {
    create: { creates: true },
    pay: true,
    credit: true,
    rename: true,
    bill: true,
    remove: true,
    summary: { readOnly: true },
  };
  static readonly lists = {
    byBalance: list(({ id, balance }: Account) => ({ order: balance, row: `${id} ${balance}` })),
    byHandle: list(({ id, handle }: Account) => ({ group: [handle], row: `${handle} ${id}` }), { unique: true }),
  };
  readonly bank: string;
  readonly id: string;
  handle = "";
  balance = 0;
  padding = "";
  readonly receipts: string[] = [];

  constructor(bank: string, id: string) {
    super();
    this.bank = bank;
    this.id = id;
  }

  create({ handle, amount, padding = 0 }: OrderOf<"open">): void {
    if (this.handle !== "") throw new Rejection("the account exists");
    this.handle = handle;
    this.balance = amount;
    this.padding = "p".repeat(padding);
  }

  /** Checks the balance last, so that a rejection has to undo the calls. */
  pay({ payees, amount }: OrderOf<"pay">): string {
    const outcomes = payees.map((payee) => this.#payOne(payee, amount));
    if (this.balance < 0) throw new Rejection("not enough money");
    return `${outcomes.join(" ")}, balance ${this.balance}`;
  }

  #payOne(payee: string, amount: number): string {
    try {
      direct(Account, this.bank, payee).credit(amount);
    } catch (error) {
      return codeOf(error) === "MK_NO_SUCH_KEY" ? "absent" : "full";
    }
    this.balance -= amount;
    return "paid";
  }

  /** Writes before it checks, so that a caller that catches the rejection relies on an undo. */
  credit(amount: number): void {
    this.balance += amount;
    if (this.balance > maxBalance) throw new Rejection("the account is full");
  }

  rename({ handle }: OrderOf<"rename">): string {
    const before = this.handle;
    this.handle = handle;
    return `was ${before}`;
  }

  bill({ bill, afterMs }: OrderOf<"bill">): string {
    this.turn.schedule(this.charge, afterMs, bill, this.turn.now() + afterMs);
    return `billed ${bill}`;
  }

  private async charge(bill: string, dueAt: number): Promise<void> {
    const isEarly = this.turn.now() < dueAt;
    const outcome = await this.turn.outside("charge", this.bank, bill);
    // The calls of a key that has ended go on, and the bank has its receipts already.
    if (this.handle === "") return;
    const receipt = isEarly ? `${outcome}, before its time` : outcome;
    this.receipts.push(receipt);
    direct(Bank, this.bank).collect(receipt);
  }

  remove(how: "end" | "erase"): { balance: number; receipts: string[] } {
    this.handle = "";
    if (how === "end") this.turn.end();
    else this.turn.erase();
    return { balance: this.balance, receipts: this.receipts };
  }

  summary() {
    const { id, handle, balance, padding, receipts } = this;
    return { account: { id, handle, balance, padding: padding.length }, receipts };
  }
}

class Bank extends Service {
  static readonly messages: Messages<Bank> = {
    open: true,
    close: true,
    collect: true,
    dissolve: true,
    audit: { readOnly: true },
  };
  readonly name: string;
  reserve = capital;
  readonly collected: string[] = [];
  readonly receiptsOfClosed: string[] = [];

  constructor(name: string) {
    super();
    this.name = name;
  }

  open(order: OrderOf<"open">): string {
    this.reserve -= order.amount;
    direct(Account, this.name, order.account).create(order);
    return `reserve ${this.reserve}`;
  }

  close({ account, how }: OrderOf<"close">): string {
    const { balance, receipts } = direct(Account, this.name, account).remove(how);
    this.reserve += balance;
    this.receiptsOfClosed.push(...receipts);
    return `reserve ${this.reserve}`;
  }

  collect(receipt: string): void {
    this.collected.push(receipt);
  }

  dissolve(_order?: unknown): void {
    this.turn.erase();
  }

  /** Asks for the accounts by their IDs, and not through a list, so that a row without a key or a key without a row shows. */
  audit(ids: readonly string[], handles: readonly string[]): Audit {
    const summaries = ids.flatMap((id) => this.#summaryOf(id) ?? []);
    const byBalance = Account.lists.byBalance();
    return {
      reserve: this.reserve,
      accounts: summaries.map(({ account }) => account),
      byBalance: byBalance.page().rows,
      count: byBalance.count(),
      byHandle: handles.flatMap((handle) => Account.lists.byHandle(handle).page().rows),
      collected: this.collected,
      receipts: [...this.receiptsOfClosed, ...summaries.flatMap(({ receipts }) => receipts)],
    };
  }

  #summaryOf(id: string): ReturnType<Account["summary"]> | undefined {
    try {
      return direct(Account, this.name, id).summary();
    } catch (error) {
      if (codeOf(error) !== "MK_NO_SUCH_KEY") throw error;
      return undefined;
    }
  }
}

/** It has the worker too, so that a storm can mix both kinds of clients. */
export const bankApp = app({ version: 1 })
  .service("worker", () => new Worker())
  .keyed("banks/:bank", Bank)
  .keyed("banks/:bank/accounts/:id", Account)
  .outside(effects) as unknown as AppDefinition;
