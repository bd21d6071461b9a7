/** Two banks that send each other money, with MaceKen. Nothing in it is there because of failures: see ../../README.md. */
import { app, ref, Rejection, Service, type DurableEvent, type Messages, type Outcome, type Ref } from "maceken";

export class Bank extends Service {
  static readonly messages: Messages<Bank> = { open: true, transfer: true, credit: { from: "peers" }, balance: true };
  readonly accounts = new Map<string, number>();
  readonly other: Ref<Bank>;

  constructor() {
    super();
    this.other = ref<Bank>(ref<Bank>(this).address === "east/bank" ? "west/bank" : "east/bank");
  }

  open(name: string, cents: number) {
    if (!this.accounts.has(name)) this.accounts.set(name, cents);
  }

  /** From an account here to one at the other bank. */
  transfer(from: string, to: string, cents: number): DurableEvent<string> {
    const have = this.accounts.get(from) ?? 0;
    if (have < cents) throw new Rejection("insufficient funds");
    this.accounts.set(from, have - cents);
    const answer = this.turn.event<string>();
    this.turn.when(this.other.credit(to, cents), this.onCredit, from, cents, answer);
    return answer;
  }

  private onCredit(outcome: Outcome<void>, from: string, cents: number, answer: DurableEvent<string>) {
    if (outcome.ok) return answer.resolve("arrived");
    this.accounts.set(from, this.accounts.get(from)! + cents);
    answer.reject(outcome.error);
  }

  credit(to: string, cents: number) {
    const have = this.accounts.get(to);
    if (have === undefined) throw new Rejection(`no account ${to}`);
    this.accounts.set(to, have + cents);
  }

  balance(name: string): number {
    return this.accounts.get(name) ?? 0;
  }
}

export default app({ version: 1 }).service("bank", () => new Bank());
