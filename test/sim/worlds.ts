/**
 * Small worlds for the simulator's own tests: shops that move money at a bank, with calls, continuations, deferred messages, timers, effects
 * and messages of a node to itself; and the same with a mistake in it.
 */
import { app, persistent, ref, Service, volatile, type Messages, type Outcome, type Ref } from "#maceken/index.js";
import { always, call, eventuallyAlways, leadsTo, world, type WorldDefinition } from "#maceken/sim/sim.js";
import { script, Scripted } from "../lib/services.ts";

export class Bank extends Service {
  static readonly messages: Messages<Bank> = {
    open: true,
    read: true,
    write: true,
    transfer: { guard: (bank: Bank) => bank.isOpen, otherwise: "defer" },
  };
  accounts = new Map<string, number>();
  isOpen = false;
  openings = 0;

  /** Opens for business a while after the first account is there. */
  open(account: string, amount: number): void {
    this.accounts.set(account, amount);
    if (this.openings++ === 0) this.turn.schedule(this.begin, 25);
  }
  private begin(): void {
    this.isOpen = true;
  }
  transfer(from: string, to: string, amount: number, _note = ""): boolean {
    const have = this.accounts.get(from) ?? 0;
    if (have < amount) return false;
    this.accounts.set(from, have - amount);
    this.accounts.set(to, (this.accounts.get(to) ?? 0) + amount);
    return true;
  }
  read(account: string): number {
    return this.accounts.get(account) ?? 0;
  }
  write(account: string, amount: number): void {
    this.accounts.set(account, amount);
  }
}

const effects = { print: (_: readonly [string]) => "printed" };

export class Shop extends Service<typeof effects> {
  static readonly messages: Messages<Shop> = { buy: true };
  bank: Ref<Bank>;
  name: string;
  sold = 0;
  refused = 0;
  printed = 0;
  ticks = 0;
  log: { readonly customer: string; readonly at: number; readonly luck: number }[] = [];

  constructor(bank: Ref<Bank>, name: string) {
    super();
    this.bank = bank;
    this.name = name;
  }
  born(): void {
    this.turn.every(this.tick, 40);
  }
  /** `note`: goes to the bank too, longer than a stranger's frame may be. */
  buy(customer: string, amount: number, note = "") {
    const answer = this.turn.event<string>();
    this.turn.when(this.bank.transfer(customer, this.name, amount, note), this.onPaid, customer, answer);
    this.log.push({ customer, at: Date.now(), luck: Math.random() });
    return answer;
  }
  private onPaid(outcome: Outcome<boolean>, customer: string, answer: { resolve(value: string): void }): void {
    if (outcome.ok && outcome.value) {
      this.sold++;
      this.turn.when(this.turn.outside("print", customer), this.onPrinted);
      this.turn.send(this.noteSale);
      answer.resolve("sold");
    } else {
      this.refused++;
      answer.resolve("refused");
    }
  }
  private onPrinted(): void {
    this.printed++;
  }
  private noteSale(): void {
    this.ticks++;
  }
  private tick(): void {
    if (this.ticks++ > 20) this.ticks = 0;
  }
}

/** Reads, and writes what it has read in another turn: between the two somebody else may have written. */
const buyHastily = script(({ turn, onOutcome }, customer, amount) =>
  turn.when(ref<Bank>("bank/bank").read(customer), onOutcome, onRead, customer, amount),
);
const onRead = script(({ kept }, { ok, value }, customer, amount) => {
  if (!ok || value < amount) return;
  ref<Bank>("bank/bank").write(customer, value - amount);
  ref<Bank>("bank/bank").transfer(kept.name, kept.name, 0);
  kept.sold += amount;
});

const bankApp = app({ version: 1 }).service("bank", () => new Bank());
const shopApp = (name: string) =>
  app({ version: 1 })
    .service("shop", () => new Shop(ref<Bank>("bank/bank"), name))
    .outside(effects);
const hastyApp = (name: string) => app({ version: 1 }).service("shop", () => new Scripted({ name, sold: 0 }));

export const accounts = { ann: 100, bob: 70 } as const;
const total = 170;
const opening = Object.entries(accounts).map(([name, amount]) => call<Bank>("bank/bank").open(name, amount));

export function shops(names: readonly string[] = ["north", "south"], purchases = 5): WorldDefinition {
  return world({
    nodes: { bank: bankApp, ...Object.fromEntries(names.map((name) => [name, shopApp(name)])) },
    clients: {
      clerk: opening,
      // Several at a time in each shop, so that messages follow each other closely.
      ...Object.fromEntries(
        names.flatMap((name) =>
          [1, 2, 3].map((who) => [
            `${who} at ${name}`,
            Array.from({ length: purchases }, (_, i) =>
              call<Shop>(`${name}/shop`).buy(i % 2 === 0 ? "ann" : "bob", 3 + i, "x".repeat(i === 1 ? 6_000 : 0)),
            ),
          ]),
        ),
      ),
    },
    properties: [
      always("no money is made or lost", (view) => {
        const bank = view.service<Bank>("bank/bank");
        const sum = [...(bank?.accounts.values() ?? [])].reduce((all, each) => all + each, 0);
        return bank === undefined || bank.openings < 2 || sum === total || `there are ${sum}`;
      }),
      leadsTo(
        "who asks is answered",
        (view) => view.services<Shop>("shop").some(({ log, sold, refused }) => log.length > sold + refused),
        (view) => view.services<Shop>("shop").every(({ log, sold, refused }) => log.length === sold + refused),
      ),
      eventuallyAlways("every sale is printed", (view) =>
        view.services<Shop>("shop").every(({ sold, printed }) => sold === printed),
      ),
    ],
  });
}

/** Two shops that read and write the same account. */
export function hastyShops(): WorldDefinition {
  const buying = (name: string) =>
    Array.from({ length: 4 }, () => call<Scripted>(`${name}/shop`).run(buyHastily, "ann", 10));
  return world({
    nodes: { bank: bankApp, north: hastyApp("north"), south: hastyApp("south") },
    clients: { clerk: opening, "at north": buying("north"), "at south": buying("south") },
    properties: [
      eventuallyAlways("what is sold is paid", (view) => {
        const sold = view.services<Scripted<{ sold: number }>>("shop").reduce((all, each) => all + each.kept.sold, 0);
        const left = view.service<Bank>("bank/bank")?.accounts.get("ann") ?? accounts.ann;
        return sold + left === accounts.ann || `${sold} sold, ${left} of ${accounts.ann} left`;
      }),
    ],
  });
}

class Count {
  readonly number: number;
  constructor(number: number) {
    this.number = number;
  }
}
persistent(Count, { encode: ({ number }) => number, decode: (number) => new Count(number) });

export class Ledger extends Service {
  static readonly messages: Messages<Ledger> = { add: true, read: { readOnly: true } };
  entries: string[] = [];
  count = new Count(0);
  known = volatile(() => new Set(this.entries));

  add(entry: string, _note = ""): number {
    this.known.add(entry);
    this.count = new Count(this.entries.push(entry));
    return this.count.number;
  }
  read(): string[] {
    if (this.known.size !== this.entries.length) throw new Error("the volatile field is out of date");
    if (this.count.number !== this.entries.length) throw new Error("the persistent value is out of date");
    return this.entries;
  }
}

/** A teller keeps what it has paid, and how much of that the bank has confirmed. `note`: to fill the log. */
const payOnce = script(({ kept, turn, onOutcome }, entry, note = "") => {
  turn.when(ref<Ledger>("bank/ledger").add(entry, note), onOutcome, onAdded);
  return kept.paid.push(entry);
});
const onAdded = script(({ kept }) => kept.confirmed++);
/** At once, and again a little later. */
const pay = script((self, entry, note) => {
  self.turn.schedule(self.run, 30, payOnce, `${entry} again`);
  return self.run(payOnce, entry, note);
});

/** Two nodes without periodic work, whose clients are busy all the time: for worlds in which much goes wrong for seconds. */
export function tellers(payments = 30): WorldDefinition {
  const note = "x".repeat(1_000);
  return world({
    nodes: {
      bank: app({ version: 1 }).service("ledger", () => new Ledger()),
      north: app({ version: 1 }).service("teller", () => new Scripted({ paid: [], confirmed: 0 })),
    },
    clients: {
      ...Object.fromEntries(
        [1, 2].map((who) => [
          `${who} at north`,
          Array.from({ length: payments }, (_, i) => call<Scripted>("north/teller").run(pay, `${who}.${i}`, note)),
        ]),
      ),
      "at the bank": Array.from({ length: payments }, (_, i) => call<Ledger>("bank/ledger").add(`0.${i}`)),
    },
    properties: [
      eventuallyAlways("the bank has every payment once, in order", (view) => {
        const has = view.service<Ledger>("bank/ledger")?.entries.filter((entry) => !entry.startsWith("0."));
        return (
          JSON.stringify(has) === JSON.stringify(view.service<Scripted<{ paid: string[] }>>("north/teller")?.kept.paid)
        );
      }),
    ],
  });
}
