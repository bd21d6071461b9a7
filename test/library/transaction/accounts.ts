/** A service above transactions: accounts that money is moved between, on one node or several. What is prepared is reserved, or locked. */
import { ref, Rejection, Service, type DurableEvent, type Messages, type Outcome } from "maceken";
import type { Transactions, TransactionUser } from "maceken/services";

/** `node/account`, and what is added to it. */
export type Change = readonly [account: string, cents: number];

export class Accounts extends Service implements TransactionUser {
  static readonly messages: Messages<Accounts, Pick<Accounts, "move">> = { move: true };
  readonly node: string;
  readonly transactions: Transactions;
  readonly balances: Map<string, number>;
  readonly #locking: boolean;
  /** How often `prepare` was called without an outcome yet. */
  prepared = 0;

  constructor(transactions: Transactions, balances: Readonly<Record<string, number>>, { locking = false } = {}) {
    super();
    this.node = ref<Accounts>(this).address.split("/")[0]!;
    this.transactions = transactions;
    this.balances = new Map(Object.entries(balances));
    this.#locking = locking;
    transactions.register("accounts", this);
  }

  /** "moved", or why not. */
  move(changes: readonly Change[]): DurableEvent<string> {
    const answer = this.turn.event<string>();
    const parts = changes.map(([account, cents]) => {
      const [node, name] = account.split("/") as [string, string];
      return { node, user: "accounts", request: [name, cents] };
    });
    this.turn.when(this.transactions.run(parts), this.#onMoved, answer);
    return answer;
  }

  #onMoved(outcome: Outcome<readonly unknown[]>, answer: DurableEvent<string>) {
    answer.resolve(
      outcome.ok
        ? "moved"
        : String((outcome.error.details as { code?: string } | undefined)?.code ?? outcome.error.message),
    );
  }

  locks(request: unknown): readonly string[] {
    return this.#locking ? [(request as Change)[0]] : [];
  }

  prepare(request: unknown) {
    const [name, cents] = request as Change;
    const have = this.balances.get(name) ?? 0;
    if (have + cents < 0) throw new Rejection(`${name} has ${have} cents`, { code: "POOR" });
    if (cents < 0 && !this.#locking) this.balances.set(name, have + cents);
    this.prepared++;
  }

  commit(request: unknown) {
    const [name, cents] = request as Change;
    if (cents > 0 || this.#locking) this.balances.set(name, (this.balances.get(name) ?? 0) + cents);
    this.prepared--;
  }

  abort(request: unknown) {
    const [name, cents] = request as Change;
    if (cents < 0 && !this.#locking) this.balances.set(name, this.balances.get(name)! - cents);
    this.prepared--;
  }
}
