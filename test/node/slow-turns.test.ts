/** Goal: a slow turn is named by the handler that ran, also by a call that nobody awaits. Method: a node whose turns count as slow after 5 ms. */
import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { test } from "node:test";
import { app, direct, durable, ref, Rejection, Service, type Messages } from "#maceken/index.js";
import { appOf } from "../lib/services.ts";
import { started } from "../lib/started-node.ts";

let timesBusy = 0;
const busy = (): void => {
  timesBusy++;
  for (const end = performance.now() + 10; performance.now() < end;);
};
const helper = durable(async (shop: Shop) => {
  await shop.nap();
  busy();
});

class Shop extends Service {
  static readonly messages: Messages<Shop> = {
    pay: true,
    help: true,
    wait: true,
    nap: true,
    work: true,
    begin: true,
    done: true,
  };
  parts = 0;
  begin(parts: number): void {
    for (let part = 0; part < parts; part++) ref(this).work();
  }
  work(): void {
    this.parts++;
    busy();
  }
  done(): number {
    return this.parts;
  }
  nap() {
    return this.turn.sleep(1);
  }
  pay(): void {
    void this.fulfil();
  }
  help(): void {
    void helper(this);
  }
  async wait(): Promise<void> {
    await this.fulfil();
  }
  private async fulfil(): Promise<void> {
    await this.nap();
    busy();
  }
}

test("a slow turn is named by its handler, also that of a call that nobody awaits", async () => {
  const notes = new EventEmitter();
  const { node } = await started(appOf({ shop: Shop }), {
    name: "n",
    slowTurnMs: 5,
    onNote: ({ code, message }) => void (code === "MK_TURN_SLOW" && notes.emit("slow", message)),
  });
  for (const [method, name] of [
    ["pay", "shop.fulfil"],
    ["help", "durable1"],
    ["wait", "shop.wait"],
  ] as const) {
    const slow = new Promise<string>((found) => {
      notes.on("slow", (message: string) => void (message.startsWith(`${name} ran `) && found(message)));
    });
    await (node.client("shop") as unknown as Shop)[method]();
    assert.match(await slow, / ran for \d+ ms and blocked everything else$/);
  }
});

test("requests are answered while hundreds of other turns are ready that each take long", async () => {
  const { node } = await started(appOf({ shop: Shop }), { name: "n" });
  const shop = node.client("shop") as unknown as Shop;
  const begun = timesBusy;
  void shop.begin(200);
  const waited: number[] = [];
  while (timesBusy < begun + 200) {
    const asked = timesBusy;
    waited.push(begun + (await shop.done()) - asked);
  }
  assert.ok(waited.length > 1 && Math.max(...waited) < 50, `after ${waited.join(", ")} of 200 parts`);
});

class Shelf extends Service {
  static readonly messages: Messages<Shelf> = { fill: { creates: true }, store: { creates: true }, freeze: true };
  box = {};
  constructor(_id: string) {
    super();
  }
  /** Freezing cannot be rolled back in place, so each failure repeats the turn. */
  fill(): void {
    busy();
    for (const id of ["1", "2", "3"]) {
      direct(Shelf, id).store();
      assert.throws(() => direct(Shelf, id).freeze());
    }
  }
  store(): void {
    this.box = { isNew: true };
  }
  freeze(): void {
    Object.freeze(this.box);
    throw new Rejection("no");
  }
}

test("the runs of a repeated turn count as one turn, which takes their sum", async () => {
  const shelves = app({ version: 1, parts: false }).keyed("shelves/:id", Shelf);
  const { node, notes } = await started(shelves, { name: "n", slowTurnMs: 15 });
  const before = timesBusy;
  await node.client("shelves")("0").fill();
  const runs = timesBusy - before;
  assert.ok(runs > 1);
  await new Promise(setImmediate);
  const { message, fields } = notes.find(({ code }) => code === "MK_TURN_SLOW")!;
  assert.match(message, new RegExp(`fill ran for \\d+ ms .* the sum of ${runs} runs$`));
  const reported = fields as { runs: number; ms: number };
  assert.equal(reported.runs, runs);
  assert.ok(reported.ms >= 10 * runs);
});
