/**
 * Goal: what an operator has dropped never runs through a retry of its caller. Method: an order awaits a charge that is held. The operator
 * drops the charge, repairs the till, and retries all other letters.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { app, finalCall, MaceKenError, ref, Service } from "maceken";
import { z } from "zod";
import { nameOfPath } from "#maceken/base/service-key.js";
import type { MachinePorts, SimulatedMachine } from "#maceken/sim/machines/simulated-machine.js";
import { wholeLetters } from "#maceken/sim/world/whole-state.js";
import { systemOf } from "#maceken/testing/system-under-test.js";
import { summarizeLetter } from "#maceken/turn/work/letter-view.js";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";

/** Stands for the deployed code. */
const release = { tillNode: "shop", hasBug: true, fits: true, sendsAgain: false };
const amount = z.number().refine(() => release.fits, "needs a currency");

class Till extends Service {
  static readonly messages: any = {
    charge: { args: [amount] },
    chargeLater: true,
    chargeOrExplain: true,
    passOn: true,
    awaitCharge: { failure: "answer" },
    note: true,
    keepBusy: true,
    show: { readOnly: true },
  };
  charges: number[] = [];
  charge(cents: number) {
    if (release.hasBug) throw new Error("a bug");
    this.charges.push(cents);
  }
  async chargeLater(cents: number) {
    await this.turn.sleep(10);
    this.charge(cents);
  }
  async chargeOrExplain(cents: number) {
    try {
      await this.chargeLater(cents);
    } catch (error) {
      throw new Error("the charge has failed", { cause: error });
    }
  }
  passOn(cents: number) {
    return till().charge(cents);
  }
  async awaitCharge(cents: number) {
    await till().charge(cents);
  }
  note() {}
  keepBusy() {
    for (let count = 0; count < 10; count++) till().note();
  }
  show() {
    return this.charges;
  }
}
const till = (): any => ref<Till>(`${release.tillNode}/till`);

class Order extends Service {
  static readonly messages: any = { place: true, show: { readOnly: true } };
  status = "new";
  constructor(_id: string) {
    super();
  }
  place(how: string) {
    void this.pay(how);
  }
  async pay(how: string) {
    try {
      if (how === "plain") await till().charge(5);
      if (how === "in a join") await Promise.all([till().note(), till().charge(5)]);
      if (how === "with a time limit") await this.turn.within("1 d", till().charge(5));
      if (how === "final") await finalCall(till().charge(5));
      if (how === "held after an await") await till().chargeLater(5);
      if (how === "final, and held after an await") await finalCall(till().chargeLater(5));
      if (how === "final, and with another error") await finalCall(till().chargeOrExplain(5));
      if (how === "passed on") await till().passOn(5);
      if (how === "final, and passed on") await finalCall(till().passOn(5));
      if (how === "final, and awaited by the callee") await finalCall(till().awaitCharge(5));
      if (how === "stored") {
        const reply = till().charge(5);
        await this.turn.sleep("1 min");
        await reply;
      }
      this.status = "paid";
    } catch (error) {
      if (!release.sendsAgain || !(error instanceof MaceKenError)) throw error;
      await till().charge(6);
      this.status = `paid after ${error.code}, certainlyDidNotRun: ${error.certainlyDidNotRun}`;
    }
  }
  show() {
    return this.status;
  }
}

const shop = app({ version: 1, failure: "hold" })
  .service("till", () => new Till())
  .keyed("orders/:id", Order);

interface Layout {
  readonly tillNode: "shop" | "billing";
  readonly parts?: number;
  readonly sleeps?: boolean;
}

/** The orders are spread over the parts. */
const orderIds = ["a", "b", "c", "d"];

async function start({ tillNode, parts = 1, sleeps = false }: Layout) {
  Object.assign(release, { tillNode, hasBug: true, fits: true, sendsAgain: false });
  const machines: SimulatedMachine[] = [];
  const overrides = ({ listener }: MachinePorts): Partial<MachinePorts> => ({
    sleepsNow: (isIdle) => sleeps && isIdle,
    listener(machine) {
      machines.push(machine);
      return listener(machine);
    },
  });
  const apps = tillNode === "shop" ? { shop } : { shop, billing: shop };
  const system: any = await systemOf(apps, { parts: { shop: parts } }, overrides);
  const order = (id: string) => system.client("shop/orders")(id);
  return {
    system,
    async place(how: string): Promise<void> {
      for (const id of orderIds) await order(id).place(how);
      await system.advance("5 s");
    },
    statuses: () => Promise.all(orderIds.map((id) => order(id).show())),
    charges: (): Promise<number[]> => system.client(`${tillNode}/till`).show(),
    /** Returns the number of letters, which are those of the till or all others. */
    async operate(kind: "retryDeadLetter" | "dropDeadLetter", whose: "till" | "orders"): Promise<number> {
      let count = 0;
      for (const { kernel, process } of machines)
        for (const [id, letter] of wholeLetters(kernel!.view.state)) {
          if (summarizeLetter(letter).what!.startsWith("till.") !== (whose === "till")) continue;
          process!.scheduler.nextRound(() => process!.driver!.operate({ kind, id }, () => {}));
          count++;
        }
      await system.advance("2 min");
      return count;
    },
    async [Symbol.asyncDispose](): Promise<void> {
      for (const node of Object.keys(apps)) system.deadLetters(node);
      await system.stop();
    },
  };
}

const layouts: Readonly<Record<string, Layout>> = {
  "one node": { tillNode: "shop" },
  "two nodes": { tillNode: "billing" },
  "two parts with sleeping keys": { tillNode: "shop", parts: 2, sleeps: true },
};
const ways = [
  "plain",
  "in a join",
  "with a time limit",
  "stored",
  "final",
  "held after an await",
  "final, and held after an await",
  "final, and with another error",
  "passed on",
  "final, and passed on",
  "final, and awaited by the callee",
];

for (const [title, layout] of Object.entries(layouts))
  describe(title, () => {
    for (const how of ways)
      test(`a dropped message does not run when its caller is retried: ${how}`, async () => {
        await using run = await start(layout);
        await run.place(how);
        await run.system.advance("10 s");
        assert.equal(await run.operate("dropDeadLetter", "till"), orderIds.length);
        release.hasBug = false;
        assert.equal(await run.operate("retryDeadLetter", "orders"), orderIds.length);
        assert.deepEqual(await run.charges(), []);
        assert.equal(await run.operate("dropDeadLetter", "orders"), orderIds.length, "the callers are held again");
        assert.equal(await run.operate("dropDeadLetter", "orders"), 0);
      });

    test("a message that the node has sent again after a mismatch stays dropped, and a new `catch` may send another", async () => {
      await using run = await start(layout);
      release.fits = false;
      await run.place("plain");
      release.fits = true;
      await run.system.advance("1 min");
      assert.equal(await run.operate("dropDeadLetter", "till"), orderIds.length);
      release.hasBug = false;
      run.system.crash(layout.tillNode, { downMs: "1 s" });
      await run.system.advance("6 min");
      release.sendsAgain = true;
      assert.equal(await run.operate("retryDeadLetter", "orders"), orderIds.length);
      assert.deepEqual(await run.charges(), [6, 6, 6, 6]);
      assert.deepEqual(new Set(await run.statuses()), new Set(["paid after MK_PARKED, certainlyDidNotRun: true"]));
    });
  });

for (const retrier of ["an operator", "the node after a restart"])
  test(`${retrier} does not retry the dropped letter of a key that wakes before the drop is done`, () => {
    Object.assign(release, { tillNode: "node", hasBug: false, fits: false, sendsAgain: false });
    const node = new KernelOnFiles(shop, { sleepsNow: () => true, limits: { turnsPerStep: 1 } });
    const name = nameOfPath(["orders", "a"]);
    const letters = () => node.kernel.state.dead;
    node.call(`${name}.place`, ["plain"]);
    node.pass(100);
    const [id] = letters().keys();
    assert.equal(letters().get(id!)!.input.kind, "asleep");
    release.fits = true;
    // The messages of the till keep the node's own message waiting, so the request wakes the key first.
    node.ask("till.keepBusy");
    node.queue({ kind: "dropDeadLetter", id: id! });
    node.ask(`${name}.place`, ["nothing"]);
    if (retrier === "an operator") node.queue({ kind: "retryDeadLetter", id: id! });
    node.settleUntil(() => letters().get(id!)?.input.kind === "call");
    assert.ok(letters().has(id!), "the waking has brought the letter back");
    if (retrier !== "an operator") node.restart();
    node.pass(10_000);
    assert.deepEqual([node.call("till.show"), letters().size], [[], 0]);
  });
