/** Goal: a node can be taken over while requests wait for a list. Method: two nodes in this process, and a rebuild that makes no progress. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ListPass } from "#maceken/keys/pass/list-pass.js";
import { waitFor } from "#maceken/turn/running/needs.js";
import { programVersion } from "../lib/program-version.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

const program = (group: string): string => `const { app, list, Service } = require("maceken");
  class Order extends Service {
    static messages = { make: { creates: true } };
    static lists = { all: list(() => ({ group: ["${group}"], row: 1 })) };
    make() {}
  }
  class Desk extends Service {
    static messages = { read: { readOnly: true }, write: true, later: true };
    sum = 0;
    read() { return Order.lists.all("${group}").count(); }
    write() { return (this.sum += this.read()); }
    later() { this.turn.send(this.write); }
  }
  exports.default = app({ version: 1 }).keyed("orders/:id", Order).service("desk", () => new Desk());`;

test("waiting readers and writers are asked to retry, and stored work goes on in the new process", async (t) => {
  const data = scratchDirectory("take-over");
  const start = async (app: any): Promise<any> =>
    (await started(app, { name: "shop", data, takeOver: true, onTakenOver() {} })).node;
  const first = await start(programVersion(program("a")));
  await first.client("orders")("1").make();
  await first.stop();

  const { step } = ListPass.prototype;
  let stalled: ListPass | undefined;
  t.mock.method(ListPass.prototype, "step", function (this: ListPass, turn: any) {
    stalled ??= this;
    if (this === stalled) throw waitFor(turn, { kind: "disk" }, "the test has paused the rebuild of this process");
    step.call(this, turn);
  });
  const regrouped = programVersion(program("b"));
  const desk = (await start(regrouped)).client("desk");
  await desk.later();
  const waiting = Promise.allSettled([desk.read(), desk.read(), desk.write(), desk.write()]);
  const next = (await start(regrouped)).client("desk");
  for (const { reason } of (await waiting) as PromiseRejectedResult[])
    assert.deepEqual([reason?.code, reason?.certainlyDidNotRun], ["MK_HELD_BACK", true]);
  let writes = 0;
  await until("the stored message has run once", async () => (await next.write()) === ++writes + 1);
});
