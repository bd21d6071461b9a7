/**
 * Goal: a saga undoes a failed step exactly if the step may have left something. Method: a bank whose `charge` fails in many ways,
 * in each place where a service can be, with and without restarts. The bank counts the refunds that it gets.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { app, ref, Rejection, Service, type Address, type Messages, type Reply, type Timer } from "maceken";
import { always, call, check, world } from "maceken/check";
import { callTo, Sagas } from "maceken/services";
import { startSystem } from "maceken/testing";

function bug(): never {
  throw new TypeError("a bug");
}

class Bank extends Service {
  static readonly messages: Messages<Bank> = {
    charge: true,
    lockedCharge: true,
    refund: true,
    prepare: true,
    note: true,
    isGuarded: { guard: () => false },
  };
  static readonly exclusive = { messages: ["lockedCharge"], maxMs: 500 } as const;
  balance = 100;
  refunds = 0;
  readonly history: string[] = [];
  readonly opened = this.turn.event<void>();
  reminder: Timer | undefined;

  charge(way: Way): unknown {
    return this[way]();
  }
  async lockedCharge(): Promise<void> {
    await this.turn.sleep("1 d");
  }
  refund(): void {
    this.refunds++;
  }
  prepare(): void {
    this.reminder = this.turn.schedule(this.note, "1 d");
    this.turn.schedule(this.open, 50);
  }
  note(): void {}
  isGuarded(): void {}
  private open(): void {
    this.opened.resolve();
  }
  private async chargeLater(): Promise<void> {
    await this.turn.sleep(100);
    this.balance -= 30;
  }

  protected throwsAtOnce(): void {
    this.balance -= 30;
    bug();
  }
  protected async throwsBeforeAwait(): Promise<void> {
    this.throwsAtOnce();
    await this.turn.sleep(5);
  }
  protected async throwsAfterAwait(): Promise<void> {
    await this.turn.sleep(5);
    this.throwsAtOnce();
  }
  protected async changesOnlyVariables(): Promise<void> {
    const amounts: number[] = [];
    for (const amount of [10, 20]) {
      await this.turn.sleep(5);
      amounts.push(amount);
    }
    await this.throwsAfterAwait();
  }
  protected async awaitsSeveral(): Promise<void> {
    await Promise.all([this.turn.sleep(5), this.turn.within(50, this.turn.sleep(10))]);
    bug();
  }
  protected async awaitsStoredEvent(): Promise<void> {
    await this.opened;
    bug();
  }
  protected async timesOut(): Promise<void> {
    await this.turn.within(5, this.turn.sleep("1 d"));
  }
  protected passesOn(): Reply<void> {
    return this.turn.send(this.throwsAtOnce);
  }
  protected rejects(): void {
    throw new Rejection("no");
  }
  protected async rejectsAfterAwait(): Promise<void> {
    this.history.push("asked");
    await this.turn.sleep(5);
    this.rejects();
  }

  protected async changesFirst(): Promise<void> {
    this.balance -= 30;
    await this.throwsAfterAwait();
  }
  protected async changesBetweenAwaits(): Promise<void> {
    const { history } = this;
    await this.turn.sleep(5);
    history.push("charged");
    await this.throwsAfterAwait();
  }
  protected async changesInFinally(): Promise<void> {
    try {
      await this.throwsAfterAwait();
    } finally {
      this.balance--;
    }
  }
  protected async sends(): Promise<void> {
    this.turn.send(this.note);
    await this.throwsAfterAwait();
  }
  protected async setsTimer(): Promise<void> {
    this.turn.schedule(this.note, "1 d");
    await this.throwsAfterAwait();
  }
  protected async cancelsTimer(): Promise<void> {
    this.reminder!.cancel();
    await this.throwsAfterAwait();
  }
  protected async startsFunction(): Promise<void> {
    void this.chargeLater();
    await this.throwsAfterAwait();
  }
  protected async leavesFunctionRunning(): Promise<void> {
    await this.turn.within(5, this.chargeLater());
  }
  protected changesAndPassesOn(): Reply<void> {
    this.balance -= 30;
    return this.passesOn();
  }
}

const leaveNothing = [
  "throwsAtOnce",
  "throwsBeforeAwait",
  "throwsAfterAwait",
  "changesOnlyVariables",
  "awaitsSeveral",
  "awaitsStoredEvent",
  "timesOut",
  "passesOn",
  "rejects",
  // A handler that refuses has to reverse its earlier turns itself.
  "rejectsAfterAwait",
] as const;
const leaveSomething = [
  "changesFirst",
  "changesBetweenAwaits",
  "changesInFinally",
  "sends",
  "setsTimer",
  "cancelsTimer",
  "startsFunction",
  "leavesFunctionRunning",
  "changesAndPassesOn",
] as const;
type Way = (typeof leaveNothing)[number] | (typeof leaveSomething)[number];
/** These need the bank's `prepare`, which also makes a keyed service. */
const needPreparation: readonly Way[] = ["awaitsStoredEvent", "cancelsTimer"];

class Shop extends Service {
  static readonly messages: Messages<Shop> = { buy: true };
  readonly sagas: Sagas;
  constructor(sagas: Sagas) {
    super();
    this.sagas = sagas;
  }
  async buy(to: Address, method: string, way?: Way): Promise<string> {
    const step = { run: { to, method, args: [way] }, undo: callTo(ref<Bank>(to)).refund() };
    try {
      await this.sagas.run([step]);
      return "bought";
    } catch {
      return "failed";
    }
  }
}

const shop = app({ version: 1, failure: "answer" })
  .service("sagas", () => new Sagas({ giveUpAfterMs: Infinity }))
  .service("shop", ({ sagas }) => new Shop(sagas))
  .service("bank", () => new Bank());
const bank = app({ version: 1, failure: "answer" }).service("bank", () => new Bank());
const banks = app({ version: 1, failure: "answer" }).keyed("banks/:key", Bank as new (key: string) => Bank, {
  wasUnnamed: true,
});

const places = {
  "on another node": { to: "bank/bank" },
  "on the same node": { to: "shop/bank" },
  "on a node that restarts in between": { to: "bank/bank", restarts: true },
  "with a new key": { to: "banks/ann" },
  "in the first part": { to: "banks/ann", parts: 2 },
  "in another part": { to: "banks/ben", parts: 2 },
} as const;
type Place = { readonly to: Address; readonly parts?: number; readonly restarts?: boolean };

async function refundsAfter({ to, parts = 1, restarts }: Place, method: string, way?: Way): Promise<number> {
  await using system = await startSystem({ shop, bank, banks }, { parts: { banks: parts } });
  const at = to as "bank/bank";
  if (needPreparation.includes(way!)) await system.client(at).prepare();
  const answer = system.client("shop/shop").buy(to, method, way);
  await system.advance(2);
  if (restarts === true) system.crash("bank", { downMs: 1 });
  await system.advance("5 s");
  assert.equal(await answer, "failed");
  for (const node of ["shop", "bank", "banks"] as const) system.deadLetters(node);
  // This makes a keyed service that does not exist yet.
  await system.client(at).refund();
  return system.read(at).refunds - 1;
}

for (const [name, place] of Object.entries(places))
  describe(`a failed step ${name}`, () => {
    for (const way of leaveNothing)
      test(`is not undone: ${way}`, async () => assert.equal(await refundsAfter(place, "charge", way), 0));
    for (const method of ["lockedCharge", "isGuarded", "isUnknown"])
      test(`is not undone: ${method}`, async () => assert.equal(await refundsAfter(place, method), 0));
    for (const way of leaveSomething)
      test(`is undone: ${way}`, async () => assert.equal(await refundsAfter(place, "charge", way), 1));
  });

test("the model checker explores sagas with several steps under way", async () => {
  const buy = call<Shop>("shop/shop").buy("bank/bank", "charge", "rejectsAfterAwait");
  const noRefund = always("no refund", (view) => view.service<Bank>("bank/bank")!.refunds === 0);
  const { end } = await check(
    world({
      nodes: { shop, bank },
      clients: { ann: [buy], ben: [buy] },
      symmetric: [["ann", "ben"]],
      properties: [noRefund],
    }),
  );
  assert.equal(end, "complete");
});
