/** Goal: selections work in the model checker and the simulator. Method: a budget that a sum protects, with and without a race. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { always, call, check, world } from "#maceken/check/check.js";
import { app, direct, list, type Messages, select, Service } from "#maceken/index.js";
import { simulate } from "#maceken/sim/sim.js";

class Claim extends Service {
  static readonly messages: Messages<Claim> = { file: { creates: true } };
  static readonly lists = { all: list(({ cents }: Claim) => ({ text: "Taxi", row: cents })) };
  cents = 0;

  constructor(_budget: string, _id: string) {
    super();
  }
  file(cents: number): void {
    this.cents = cents;
  }
}

class Budget extends Service {
  static readonly messages: Messages<Budget> = { claim: true };
  readonly id: string;

  constructor(id: string) {
    super();
    this.id = id;
  }
  async claim(id: string, hesitates: boolean): Promise<void> {
    const claims = Claim.lists.all();
    await this.turn.sleep(1);
    const found = select(claims, { search: "taxi" });
    if (found.sum((cents) => cents) >= 100) return;
    if (hesitates) await this.turn.sleep(1);
    direct(Claim, this.id, id).file(100);
  }
}

function budgetWorld(hesitates: boolean) {
  const budget = call<typeof Budget>("firm/budgets")("travel");
  return world({
    nodes: {
      firm: app({ version: 1 }).keyed("budgets/:budget", Budget).keyed("budgets/:budget/claims/:id", Claim),
    },
    clients: { ann: [budget.claim("1", hesitates)], ben: [budget.claim("2", hesitates)] },
    properties: [always("within the budget", (view) => view.services<Claim>("claims").length <= 1)],
  });
}

test("a sum protects a write in its own turn, and the checker finds the race across an `await`", async () => {
  assert.equal((await check(budgetWorld(false))).violation, undefined);
  assert.equal((await simulate(budgetWorld(false), { seed: 1, seeds: 5, faultyMs: 20 })).violation, undefined);
  assert.match(JSON.stringify((await check(budgetWorld(true))).violation), /within the budget/);
});
