/** Goal: the checker and the simulator run direct calls, and no state shows half of one. Method: a bank in two parts, whose sum is known. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { always, call, check, sometimes, world } from "#maceken/check/check.js";
import { app, direct, isRejection, list, type Messages, partOf, Rejection, Service, volatile } from "#maceken/index.js";
import { simulate } from "#maceken/sim/sim.js";

class Account extends Service {
  static readonly messages: Messages<Account> = { open: { creates: true }, add: true };
  static readonly lists = {
    all: list((account: Account) => ({ row: account.balance }), { global: true }),
    byName: list((account: Account) => ({ group: [account.name], row: null }), { unique: true }),
  };
  name = "";
  balance = 10;
  constructor(_bank: string, _id: string) {
    super();
  }
  open(name: string) {
    this.name = name;
  }
  add(amount: number) {
    this.balance += amount;
    if (this.balance < 0) throw new Rejection("too little");
  }
}

class Bank extends Service {
  static readonly messages: Messages<Bank> = { open: true, pay: true };
  readonly id: string;
  declined = 0;
  constructor(id: string) {
    super();
    this.id = id;
  }
  open(first: string, second: string) {
    direct(Account, this.id, first).open("ann");
    direct(Account, this.id, second).open("ben");
  }
  pay() {
    const [from, to] = this.turn.choose([
      ["1", "2"],
      ["2", "1"],
    ] as const);
    try {
      direct(Account, this.id, from).add(-7);
    } catch (error) {
      if (!isRejection(error)) throw error;
      return ++this.declined;
    }
    direct(Account, this.id, to).add(7);
    return 0;
  }
}

class Audit extends Service {
  static readonly messages: Messages<Audit> = { sum: { readOnly: true } };
  sum() {
    return Account.lists
      .all()
      .page()
      .rows.reduce((a, b) => a + b, 0);
  }
}

const far = [..."abcdefgh"].find((name) => partOf(name, 2) === 1)!;
const bank = call<typeof Bank>("n/banks")(far);
const audit = call<Audit>("n/audit");
const banks = world({
  nodes: {
    n: {
      app: app({ version: 1 })
        .keyed("banks/:bank", Bank)
        .keyed("banks/:bank/accounts/:id", Account)
        .service("audit", () => new Audit()),
      parts: 2,
    },
  },
  clients: {
    ann: [bank.open("1", "2"), bank.pay(), bank.pay()],
    ben: [bank.open("3", "4")],
    cy: [audit.sum(), audit.sum()],
  },
  properties: [
    always("the accounts have 20 together", (view) =>
      [0, 20].includes(view.services<Account>("accounts").reduce((sum, { balance }) => sum + balance, 0)),
    ),
    always("the audit sees whole turns", (view) =>
      view.answers("cy").every(({ value }) => value === 0 || value === 20),
    ),
    sometimes("a payment is declined", (view) => view.services<Bank>("banks").some(({ declined }) => declined > 0)),
  ],
});

test("the checker finds no state with half of a turn, also in the global list of part 0", async () => {
  const result = await check(banks);
  assert.equal(result.violation, undefined);
  assert.deepEqual(
    result.gaps.filter(({ kind }) => kind !== "parts"),
    [],
  );
});

test("a simulation with faults and sleeping keys ends like a run without them", async () => {
  for (let seed = 1; seed <= 15; seed++) assert.equal((await simulate(banks, { seed })).violation, undefined);
});

/** Its `restarted()` stores something, and adds to a volatile field. */
class Purse extends Service {
  static readonly messages: Messages<Purse> = { add: true, addLater: true };
  amounts: number[] = [];
  restarts = 0;
  sum = volatile(() => 0);
  constructor(_id: string) {
    super();
  }
  restarted() {
    this.restarts++;
    for (const amount of this.amounts) this.sum += amount;
  }
  add(amount: number) {
    if (this.sum + amount < 0) throw new Rejection("not enough");
    this.amounts.push(amount);
    this.sum += amount;
  }
  async addLater(amount: number) {
    await this.turn.sleep(100);
    this.add(amount);
  }
}

function purses(sleep = true) {
  const purse = call<typeof Purse>("n/purses")("a");
  return world({
    nodes: { n: app({ version: 1 }).keyed("purses/:id", Purse, { sleep }) },
    clients: { ann: [purse.add(100), purse.add(-150), purse.addLater(-150), purse.add(-150)] },
    properties: [
      always("no purse is overdrawn", (view) =>
        view.services<Purse>("purses").every(({ amounts }) => amounts.length < 2),
      ),
    ],
  });
}

test("the checker and the simulator renew volatile fields as a node does", async () => {
  assert.match(JSON.stringify((await check(purses(false))).violation), /no purse is overdrawn/);
  assert.equal((await check(purses())).violation, undefined);
  for (let seed = 1; seed <= 4; seed++) assert.equal((await simulate(purses(), { seed })).violation, undefined);
});
