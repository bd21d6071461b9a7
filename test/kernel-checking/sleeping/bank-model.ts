/**
 * The reference model of a bank: it computes from the orders alone what each must be answered, and what an audit must
 * show. It imports nothing, so it shares no code with the engine or with the services in bank.ts.
 */

export type BankOrder =
  /** Moves money from the bank's reserve into a new account. `padding` makes the account that many bytes larger. */
  | {
      readonly kind: "open";
      readonly account: string;
      readonly handle: string;
      readonly amount: number;
      readonly padding?: number;
    }
  /** Pays the amount to each payee that exists and has room for it. If the account cannot afford that, nobody is paid. */
  | { readonly kind: "pay"; readonly account: string; readonly payees: readonly string[]; readonly amount: number }
  | { readonly kind: "rename"; readonly account: string; readonly handle: string }
  /** Sets a timer, which awaits an effect, and then leaves the receipt with both the account and the bank. */
  | { readonly kind: "bill"; readonly account: string; readonly bill: string; readonly afterMs: number }
  /** Moves the balance back into the reserve, and removes the account's key. */
  | { readonly kind: "close"; readonly account: string; readonly how: "end" | "erase" }
  /** Erases the bank with all its accounts. The next order finds a new bank. */
  | { readonly kind: "dissolve" };

/** What one read-only turn has found in a bank's keys and lists. */
export interface Audit {
  readonly reserve: number;
  /** In the order of their IDs. */
  readonly accounts: readonly { id: string; handle: string; balance: number; padding: number }[];
  /** The rows of the list by balance, and its count. */
  readonly byBalance: readonly string[];
  readonly count: number;
  /** The rows of the unique list, for each handle that was asked for. */
  readonly byHandle: readonly string[];
  /** The receipts that the bank has got, and those of the accounts, including the closed ones. */
  readonly collected: readonly string[];
  readonly receipts: readonly string[];
}

/** The terms of the bank, which the services follow too. */
export const capital = 1_000;
export const maxBalance = 200;
export const rejected = "rejected";

interface Account {
  readonly handle: string;
  readonly balance: number;
  readonly padding: number;
}

interface Bill {
  readonly account: string;
  /** Its account was closed, which has cancelled the bill unless it was paid before. */
  readonly mayBeCancelled: boolean;
}

export class BankModel {
  #reserve = capital;
  #accounts = new Map<string, Account>();
  #bills = new Map<string, Bill>();

  copy(): BankModel {
    const copy = new BankModel();
    copy.#reserve = this.#reserve;
    copy.#accounts = new Map(this.#accounts);
    copy.#bills = new Map(this.#bills);
    return copy;
  }

  get accountIds(): string[] {
    return [...this.#accounts.keys()].sort();
  }

  /** Returns the answer to the order. */
  apply(order: BankOrder): string | undefined {
    switch (order.kind) {
      case "open": {
        const { account, handle, amount, padding = 0 } = order;
        if (this.#accounts.has(account) || this.#isTaken(handle, account)) return rejected;
        this.#accounts.set(account, { handle, balance: amount, padding });
        this.#reserve -= amount;
        return `reserve ${this.#reserve}`;
      }
      case "pay":
        return this.#pay(order.account, order.payees, order.amount);
      case "rename": {
        const before = this.#accounts.get(order.account)!;
        if (this.#isTaken(order.handle, order.account)) return rejected;
        this.#accounts.set(order.account, { ...before, handle: order.handle });
        return `was ${before.handle}`;
      }
      case "bill":
        this.#bills.set(order.bill, { account: order.account, mayBeCancelled: false });
        return `billed ${order.bill}`;
      case "close":
        return this.#close(order.account);
      case "dissolve":
        this.#reserve = capital;
        this.#accounts.clear();
        this.#bills.clear();
        return undefined;
    }
  }

  #isTaken(handle: string, asker: string): boolean {
    return [...this.#accounts].some(([id, account]) => id !== asker && account.handle === handle);
  }

  /** The payees must differ from each other and from the payer. */
  #pay(payer: string, payees: readonly string[], amount: number): string {
    const paid = payees.filter((id) => (this.#accounts.get(id)?.balance ?? Infinity) + amount <= maxBalance);
    const balance = this.#accounts.get(payer)!.balance - paid.length * amount;
    if (balance < 0) return rejected;
    const outcomes = payees.map((id) => (paid.includes(id) ? "paid" : this.#accounts.has(id) ? "full" : "absent"));
    for (const id of paid) this.#add(id, amount);
    this.#add(payer, -paid.length * amount);
    return `${outcomes.join(" ")}, balance ${balance}`;
  }

  #add(id: string, amount: number): void {
    const account = this.#accounts.get(id)!;
    this.#accounts.set(id, { ...account, balance: account.balance + amount });
  }

  #close(id: string): string {
    const account = this.#accounts.get(id);
    if (account === undefined) return rejected;
    this.#accounts.delete(id);
    this.#reserve += account.balance;
    for (const [name, bill] of this.#bills)
      if (bill.account === id) this.#bills.set(name, { ...bill, mayBeCancelled: true });
    return `reserve ${this.#reserve}`;
  }

  /** How the audit differs from the model; undefined if it does not. Unless `isFinal`, bills may still be unpaid. */
  differenceOf(audit: Audit, isFinal: boolean): string | undefined {
    const accounts = this.accountIds.map((id) => ({ id, ...this.#accounts.get(id)! }));
    const found = JSON.stringify(audit.accounts);
    const expected = JSON.stringify(accounts);
    if (found !== expected) return `the accounts are ${found}, and not ${expected}`;
    if (audit.reserve !== this.#reserve) return `the reserve is ${audit.reserve}, and not ${this.#reserve}`;
    const unordered = audit.collected.find((bill) => !this.#bills.has(bill));
    if (unordered !== undefined) return `"${unordered}" was collected, and is no bill`;
    if (!isFinal) return undefined;
    const unpaid = [...this.#bills].find(([name, bill]) => !bill.mayBeCancelled && !audit.collected.includes(name));
    return unpaid && `the bill ${unpaid[0]} was never collected`;
  }
}

/** How an audit contradicts itself, as it does after half a transaction; undefined if it does not. */
export function inconsistencyOf(audit: Audit): string | undefined {
  const { reserve, accounts, count, collected, receipts } = audit;
  const sum = accounts.reduce((total, { balance }) => total + balance, reserve);
  if (sum !== capital) return `the money adds up to ${sum}, and not to ${capital}`;
  const byBalance = accounts.toSorted((a, b) => a.balance - b.balance).map(({ id, balance }) => `${id} ${balance}`);
  if (audit.byBalance.join() !== byBalance.join() || count !== accounts.length)
    return `the list has the rows [${audit.byBalance}] and the count ${count}, but the keys have [${byBalance}]`;
  const byHandle = accounts.map(({ id, handle }) => `${handle} ${id}`).sort();
  if (audit.byHandle.toSorted().join() !== byHandle.join())
    return `the unique list has the rows [${audit.byHandle}], but the keys have [${byHandle}]`;
  if (new Set(collected).size !== collected.length) return `a bill was collected twice: [${collected}]`;
  if (collected.toSorted().join() !== receipts.toSorted().join())
    return `the bank has collected [${collected}], but its accounts have the receipts [${receipts}]`;
  return undefined;
}
