/**
 * Goal: a program learns what is not part of its state before it loses it, and keeps its constants. Method: a program that
 * runs a node of its own, without `onNote`, and kills itself.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { Folder, servicesModule } from "../lib/harness.ts";

const program = `import { app, startNode } from "maceken";
import { script, Scripted } from "./services.ts";
class Status { static Open = new Status("open", (days) => days > 9); constructor(name, isLate) { this.name = name; this.isLate = isLate; } }
const none = Object.freeze({ none: true });
const orders = new Map();
class Order { static nextId = 1; id = Order.nextId++; status = Status.Open; note = none; }
const place = script(({ kept, turn }) => {
  const order = new Order();
  kept.push(order);
  orders.set(order.id, order);
  turn.log.info("ordered");
});
const look = script(({ kept }) => kept.map(({ id, status, note }) => [id, status === Status.Open && status.isLate(10), note === none]));
const node = await startNode({ app: app({ version: 1 }).service("shop", () => new Scripted([])), name: "a", data: "data", slowTurnMs: 0 });
const shop = node.client("shop");
await shop.run(place);
console.log(JSON.stringify(await shop.run(look)));
process.kill(process.pid, "SIGKILL");
`;

test("constants are the same after kill -9; variables and static fields begin again, and stderr says so before", () => {
  const folder = new Folder();
  folder.write("services.ts", servicesModule);
  folder.write("main.js", program);
  const run = (): { stdout: string; stderr: string } =>
    spawnSync(process.execPath, ["--import", "maceken/register", "main.js"], { cwd: folder.path, encoding: "utf8" });
  const first = run();
  assert.equal(first.stdout, "[[1,true,true]]\n", first.stderr);
  const warnings = first.stderr.trim().split("\n");
  assert.equal(warnings.length, 2, first.stderr);
  assert.match(warnings[0]!, /warn .*main#Order\.nextId is changed by a turn, .* at=\S*main\.js:6:\d+$/);
  assert.match(warnings[1]!, /warn .*main#orders is changed by a turn, .* at=\S*main\.js:10:\d+$/);
  assert.equal(run().stdout, "[[1,true,true],[1,true,true]]\n");
});
