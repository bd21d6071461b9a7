/**
 * Goal: a handler that fails leaves none of the changes that its `try` has made in that turn, and loses nothing that its blocks send.
 * Where both cannot be had, the call is held. Method: each shape of handler charges, lowers a balance of 100, and is refused.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { app, direct, effect, Rejection, type Reply, Service } from "#maceken/index.js";
import type { SimulatedMachine } from "#maceken/sim/machines/simulated-machine.js";
import { systemOf } from "#maceken/testing/system-under-test.js";
import type { Unchecked } from "../lib/unchecked.ts";

let isRepaired = false;

class Account extends Service {
  static readonly messages: any = { add: { creates: true } };
  cents = 100;

  constructor(_till: string, _id: string) {
    super();
  }
  add(cents: number): void {
    if (cents > 0) throw new Rejection("frozen");
    this.cents += cents;
  }
}

class Till extends Service<typeof effects> {
  static readonly messages: any = { open: { creates: true }, run: { creates: true } };
  readonly id: string;
  cents = 100;
  receipt = "";
  #receipt = "";
  state = "new";
  order: { cents: number } | undefined;
  readonly items = new Map<string, number>();

  constructor(id: string) {
    super();
    this.id = id;
  }
  open(): void {
    direct(Account, this.id, "a").add(0);
  }
  async run(form: Unchecked<"byId">): Promise<void> {
    await this[form]();
  }
  charge(): Reply<string> {
    return this.turn.outside("charge");
  }
  tell(text: string): Reply<void> {
    return this.turn.outside("tell", text);
  }
  refuse(): void {
    if (!isRepaired) throw new Rejection("no");
  }
  spend(): void {
    this.cents -= 500;
    this.refuse();
  }
  async ship(): Promise<void> {
    this.spend();
    await this.turn.sleep(1);
  }
  async undo(receipt: string | undefined): Promise<void> {
    await this.turn.sleep(1);
    await this.tell(`refund ${receipt}`);
  }

  async byId() {
    try {
      await this.charge();
      this.spend();
    } catch (error) {
      this.tell("refund r1");
      throw error;
    }
  }
  async byVariable() {
    let receipt;
    try {
      receipt = await this.charge();
      this.spend();
    } catch (error) {
      if (receipt) this.tell(`refund ${receipt}`);
      throw error;
    }
  }
  async byVariableAfterSending() {
    let receipt: string | undefined;
    try {
      receipt = await this.charge();
      this.tell("shipped");
      this.spend();
    } catch (error) {
      this.tell(`refund ${receipt}`);
      throw error;
    }
  }
  async byField() {
    try {
      this.receipt = await this.charge();
      this.spend();
    } catch (error) {
      this.tell(`refund ${this.receipt}`);
      throw error;
    }
  }
  async byObjectInField() {
    try {
      this.order = await this.turn.outside("load");
      this.order.cents -= 500;
      this.refuse();
    } catch (error) {
      this.tell("refund r1");
      throw error;
    }
  }
  async byFlag() {
    let isCharged = false;
    try {
      await this.charge();
      isCharged = true;
      this.spend();
    } catch (error) {
      if (isCharged) this.tell("refund r1");
      this.state = "failed";
      throw error;
    }
  }
  async byList() {
    const receipts: string[] = [];
    try {
      receipts.push(await this.charge());
      this.spend();
    } catch (error) {
      for (const each of receipts) this.tell(`refund ${each}`);
      throw error;
    }
  }
  async bySharedVariable() {
    let receipt = "";
    const refund = () => this.tell(`refund ${receipt}`);
    try {
      receipt = await this.charge();
      this.spend();
    } catch (error) {
      refund();
      throw error;
    }
  }
  async byHelpersResult() {
    const pay = async () => await this.turn.within("1 h", this.charge());
    let receipt;
    try {
      receipt = await pay();
      this.spend();
    } catch (error) {
      this.tell(`refund ${receipt}`);
      throw error;
    }
  }
  async transfers() {
    try {
      await this.charge();
      direct(Account, this.id, "a").add(-40);
      direct(Account, this.id, "b").add(40);
    } catch (error) {
      this.tell("refund r1");
      throw error;
    }
  }
  async changesThroughVariable() {
    const { items } = this;
    try {
      await this.charge();
      items.set("tea", 1);
      this.refuse();
    } catch (error) {
      this.tell("refund r1");
      throw error;
    }
  }
  async sendsInTry() {
    try {
      await this.charge();
      this.tell("shipped");
      this.refuse();
    } catch (error) {
      this.tell("refund r1");
      throw error;
    }
  }
  async endsKey() {
    try {
      await this.charge();
      this.turn.end({ keepKeysBelow: true });
      this.refuse();
    } catch (error) {
      this.tell("refund r1");
      throw error;
    }
  }
  async triesAfterAwait() {
    const receipt = await this.charge();
    try {
      this.spend();
    } catch (error) {
      this.state = "failed";
      this.tell(`refund ${receipt}`);
      throw error;
    }
  }
  async triesHelperAfterAwait() {
    const receipt = await this.charge();
    try {
      await this.turn.within("1 h", this.ship());
    } catch (error) {
      void this.undo(receipt);
      throw error;
    }
  }
  async triesInFallback() {
    try {
      await this.turn.within(1, this.turn.sleep(10));
    } catch {
      const receipt = await this.charge();
      try {
        this.spend();
      } catch (error) {
        this.tell(`refund ${receipt}`);
        throw error;
      }
    }
  }
  async skipsInnerCatch() {
    let receipt;
    try {
      try {
        receipt = await this.charge();
      } catch {
        this.tell("not charged");
      }
      this.spend();
    } catch (error) {
      this.tell(`refund ${receipt}`);
      throw error;
    }
  }
  async joins() {
    const leg = async () => {
      await this.charge();
      this.cents--;
    };
    try {
      await Promise.allSettled([leg()]);
      this.spend();
    } catch (error) {
      this.tell("refund r1");
      throw error;
    }
  }
  async draws() {
    try {
      await this.charge();
      this.cents -= this.turn.random();
      this.refuse();
    } catch (error) {
      this.turn.outside({ effect: "tell", idempotencyKey: String(this.turn.random()) }, "refund r1");
      throw error;
    }
  }
  async awaitsInCatch() {
    let receipt;
    try {
      receipt = await this.charge();
      this.spend();
    } catch (error) {
      await this.undo(receipt);
      throw error;
    }
  }
  async awaitsAndReplaces() {
    try {
      await this.charge();
      this.spend();
    } catch (error) {
      await this.tell("refund r1");
      if (error instanceof Rejection) throw new Rejection("sorry");
      else throw error;
    }
  }
  async rethrowsBySwitch() {
    try {
      await this.charge();
      this.spend();
    } catch (error) {
      await this.tell("refund r1");
      switch ((error as Error).message) {
        case "frozen":
          throw new Rejection("sorry");
        default:
          throw error;
      }
    }
  }
  async rethrowsByPromise() {
    try {
      await this.charge();
      this.spend();
    } catch (error) {
      await this.tell("refund r1");
      return Promise.reject(error);
    }
  }
  async rejects() {
    await this.charge();
    this.cents -= 500;
    return Promise.reject(new Rejection("no"));
  }
  async rejectsAtOnce() {
    try {
      await this.charge();
      this.spend();
    } catch {
      this.tell("refund r1");
      return Promise.reject(new Rejection("sorry"));
    }
  }
  async rejectsInTry() {
    try {
      await this.charge();
      this.cents -= 500;
      await Promise.reject(new Rejection("no"));
    } catch (error) {
      this.tell("refund r1");
      throw error;
    }
  }
  async returnsHelper() {
    try {
      this.receipt = await this.charge();
      this.spend();
    } catch (error) {
      return this.#refundAndFail(error);
    }
  }
  async rethrowsByFunction() {
    try {
      await this.charge();
      this.spend();
    } catch (error) {
      await this.tell("refund r1");
      rethrow(error);
    }
  }
  async rethrowsByMethod() {
    try {
      await this.charge();
      this.spend();
    } catch (error) {
      await this.tell("refund r1");
      this.fail(error);
    }
  }
  async rethrowsByAsyncMethod() {
    try {
      [this.receipt] = await Promise.all([this.charge()]);
      this.spend();
    } catch (error) {
      await this.#refundAndFail(error);
    }
  }
  async #refundAndFail(error: unknown) {
    await this.tell(`refund ${this.receipt}`);
    throw error;
  }
  fail(error: unknown): void {
    throw error;
  }
  async awaitsInFinally() {
    try {
      this.receipt = await this.charge();
      this.spend();
    } finally {
      await this.tell(`refund ${this.receipt}`);
    }
  }
  async awaitsInDisposal() {
    await using _ = new Refund(this);
    await this.charge();
    this.spend();
  }
  async awaitsBelowRethrow() {
    try {
      await Promise.all([this.awaitsInCatch()]);
    } catch (error) {
      this.state = "failed";
      throw error;
    }
  }
  async awaitsAtOnce() {
    try {
      this.spend();
    } catch (error) {
      await this.tell("refund r1");
      throw error;
    }
  }
  async changesOnlyVariables() {
    const receipts: string[] = [];
    this.receipt = await this.charge();
    try {
      receipts.push(this.receipt);
      this.refuse();
    } catch {
      this.tell(`refund ${receipts} ${Math.random()}`.slice(0, 9));
    }
    this.refuse();
  }

  async recovers() {
    try {
      await this.charge();
      this.spend();
    } catch {
      await this.tell("refund r1");
    }
  }
  async mayRecover() {
    try {
      await this.charge();
      this.spend();
    } catch (error) {
      await this.tell("refund r1");
      if (error instanceof Rejection) return;
      throw error;
    }
  }
  async switchRecovers() {
    try {
      await this.charge();
      this.spend();
    } catch (error) {
      await this.tell("refund r1");
      switch ((error as Error).message) {
        case "no":
          break;
        default:
          throw error;
      }
    }
  }
  async methodRecovers() {
    try {
      await this.charge();
      this.spend();
    } catch (error) {
      await this.tell("refund r1");
      this.failIfBug(error);
    }
  }
  failIfBug(error: unknown): void {
    if (error instanceof Rejection) return;
    throw error;
  }
  async callerRecovers() {
    try {
      await this.awaitsInCatch();
    } catch {
      this.state = "recovered";
    }
  }
  async joinRecovers() {
    await Promise.allSettled([this.awaitsInCatch()]);
  }

  async needsUndoneField() {
    try {
      const receipt = await this.charge();
      this.receipt = receipt;
      this.spend();
    } catch (error) {
      this.tell(`refund ${this.receipt}`);
      throw error;
    }
  }
  async needsUndoneFieldLater() {
    try {
      const receipt = await this.charge();
      this.receipt = receipt;
      this.spend();
    } catch (error) {
      await this.turn.sleep(1);
      this.tell(`refund ${this.receipt}`);
      throw error;
    }
  }
  async needsUndonePrivateField() {
    try {
      const receipt = await this.charge();
      this.#receipt = receipt;
      this.spend();
    } catch (error) {
      void this.#refundLater();
      throw error;
    }
  }
  async #refundLater() {
    await this.turn.sleep(1);
    this.tell(`refund ${this.#receipt}`);
  }
  async needsUndoneFlag() {
    let isTaken = false;
    try {
      await this.charge();
      this.cents -= 500;
      isTaken = true;
      this.refuse();
    } catch (error) {
      if (isTaken) this.tell("give back");
      throw error;
    }
  }
  async needsUndoneFlagLater() {
    let isTaken = false;
    try {
      await this.charge();
      this.cents -= 500;
      isTaken = true;
      this.refuse();
    } catch (error) {
      await this.turn.sleep(1);
      if (isTaken) this.tell("give back");
      throw error;
    }
  }
  async changesBeforeTry() {
    await this.charge();
    this.cents -= 500;
    try {
      this.refuse();
    } catch (error) {
      this.tell("refund r1");
      throw error;
    }
  }
  async reversesChange() {
    await this.charge();
    try {
      this.spend();
    } catch (error) {
      this.cents += 500;
      this.tell("refund r1");
      throw error;
    }
  }
}

class LenientTill extends Till {
  override fail(): void {}
}

function rethrow(error: unknown): never {
  throw error;
}

class Refund {
  readonly till: Till;

  constructor(till: Till) {
    this.till = till;
  }
  async [Symbol.asyncDispose](): Promise<void> {
    await this.till.tell("refund r1");
  }
}

const effects = {
  charge: effect(async () => ""),
  load: effect(async () => ({ cents: 0 })),
  tell: effect(async (_, _text: string) => {}),
};

async function start(form: string, options: { failure?: "hold" | "answer"; isNew?: true; type?: typeof Till } = {}) {
  isRepaired = false;
  const seen = { answer: "none", charges: 0, told: [] as string[] };
  const shop = app({ version: 1, failure: options.failure })
    .keyed("tills/:id", options.type ?? Till)
    .keyed("tills/:id/accounts/:name", Account)
    .outside(effects);
  const fakes = {
    charge: async () => `r${++seen.charges}`,
    load: async () => ({ cents: 100 }),
    tell: async (text: string) => void seen.told.push(text),
  };
  let machine!: SimulatedMachine;
  const system: any = await systemOf({ shop } as any, { effects: { shop: fakes } } as any, ({ listener }) => ({
    listener: (given) => listener((machine = given)),
  }));
  const retry = (): void => {
    const [id] = machine.kernel!.view.state.dead.keys();
    const { scheduler, driver } = machine.process!;
    scheduler.nextRound(() => driver!.operate({ kind: "retryDeadLetter", id: id! }, () => {}));
  };
  const till = system.client("shop/tills")("t");
  if (!options.isNew) await till.open();
  till.run(form).then(
    () => (seen.answer = "ok"),
    (error: Error) => (seen.answer = error.name),
  );
  await system.advance("1 min");
  const read = (): Till => system.read("shop/tills")("t");
  return { system, seen, read, retry, [Symbol.asyncDispose]: () => system.stop().catch(() => {}) };
}

const undone = [
  ...[
    "byId",
    "byVariable",
    "byVariableAfterSending",
    "byField",
    "byObjectInField",
    "byFlag",
    "byList",
    "bySharedVariable",
    "byHelpersResult",
    "transfers",
  ],
  ...["changesThroughVariable", "sendsInTry", "endsKey", "triesAfterAwait", "triesHelperAfterAwait", "triesInFallback"],
  ...["skipsInnerCatch", "joins", "draws", "awaitsInCatch", "awaitsAndReplaces", "awaitsInFinally", "awaitsInDisposal"],
  ...["awaitsBelowRethrow", "awaitsAtOnce", "changesOnlyVariables"],
  ...["rejectsAtOnce", "rejectsInTry", "returnsHelper"],
  ...["rethrowsBySwitch", "rethrowsByPromise", "rethrowsByFunction", "rethrowsByMethod", "rethrowsByAsyncMethod"],
];

describe("the changes are undone, and the refund goes out once", () => {
  for (const form of undone)
    it(form, async () => {
      await using run = await start(form);
      assert.deepEqual(
        run.system.deadLetters("shop").map(({ error }: any) => error),
        [],
      );
      assert.deepEqual([run.seen.answer, run.seen.told], ["Rejection", ["refund r1"]]);
      const { cents, order, items } = run.read();
      const account = run.system.read("shop/accounts")("t", "a");
      assert.deepEqual([cents, order?.cents ?? 100, account.cents, items.size], [100, 100, 100, 0]);
    });

  it("without a block, if the handler returns a rejected promise", async () => {
    await using run = await start("rejects");
    assert.deepEqual([run.seen.answer, run.read().cents], ["Rejection", 100]);
  });

  it("in the turn that creates the key", async () => {
    await using run = await start("awaitsAtOnce", { isNew: true });
    assert.deepEqual([run.seen.answer, run.seen.told, run.read().cents], ["Rejection", ["refund r1"], 100]);
  });

  it("and the awaited assignment and the changes of the block stay", async () => {
    await using byField = await start("byField");
    assert.equal(byField.read().receipt, "r1");
    await using byFlag = await start("byFlag");
    assert.equal(byFlag.read().state, "failed");
  });
});

describe("the turn stays if a catch recovers", () => {
  for (const form of ["recovers", "mayRecover", "switchRecovers", "methodRecovers", "callerRecovers", "joinRecovers"])
    it(form, async () => {
      await using run = await start(form);
      assert.deepEqual([run.seen.answer, run.seen.told, run.read().cents], ["ok", ["refund r1"], -400]);
    });

  it("because a subclass has overridden the method that throws", async () => {
    await using run = await start("rethrowsByMethod", { type: LenientTill });
    assert.deepEqual([run.seen.answer, run.seen.told, run.read().cents], ["ok", ["refund r1"], -400]);
  });
});

describe("the call is held, and goes on after a repair", () => {
  const forms = [
    "needsUndoneField",
    "needsUndoneFieldLater",
    "needsUndonePrivateField",
    "needsUndoneFlag",
    "needsUndoneFlagLater",
    "changesBeforeTry",
    "reversesChange",
  ];
  for (const [at, form] of forms.entries())
    it(form, async () => {
      await using run = await start(form, { failure: at % 2 === 0 ? "answer" : "hold" });
      const { system, seen, read } = run;
      const [letter, ...others] = system.deadLetters("shop");
      assert.match(letter.error, /then failed \(Rejection: no\)\. Undoing that would lose or alter/);
      assert.deepEqual([seen.answer, seen.told, read().cents, others], ["MaceKenError", [], 100, []]);
      isRepaired = true;
      system.crash("shop", { downMs: "1 s" });
      await system.advance("1 min");
      run.retry();
      await system.advance("5 min");
      assert.deepEqual([seen.charges, seen.told, read().cents, system.deadLetters("shop")], [1, [], -400, []]);
    });
});
