/**
 * Goal: a program learns what is not part of its state before it loses it, and keeps its constants. Method: a program that
 * runs a node of its own, without `onNote`, and kills itself.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { Folder, servicesModule } from "../lib/harness.ts";

const program = `import { app, startNode, volatile } from "maceken";
import { script, Scripted } from "./services.ts";
class Status { static Open = new Status("open", (days) => days > 9); constructor(name, isLate) { this.name = name; this.isLate = isLate; } }
const none = Object.freeze({ none: true });
const orders = new Map();
const lose = script(() => void orders.set(1, 1));
class Order { static nextId = volatile(() => 1); id = Order.nextId++; status = Status.Open; note = none; }
const place = script(({ kept, turn }) => {
  const order = new Order();
  kept.push(order);
  turn.log.info("ordered");
});
const look = script(({ kept }) => kept.map(({ id, status, note }) => [id, status === Status.Open && status.isLate(10), note === none]));
const node = await startNode({ app: app({ version: 1 }).service("shop", () => new Scripted([])), name: "a", data: "data", slowTurnMs: 0 });
const shop = node.client("shop");
await shop.run(lose).catch((error) => console.error("refused:", error.message));
await shop.run(place);
console.log(JSON.stringify(await shop.run(look)));
process.kill(process.pid, "SIGKILL");
`;

test("constants are the same after kill -9; a volatile static field begins again, and another variable is refused", () => {
  const folder = new Folder();
  folder.write("services.ts", servicesModule);
  folder.write("main.js", program);
  const run = (): { stdout: string; stderr: string } =>
    spawnSync(process.execPath, ["--import", "maceken/register", "main.js"], { cwd: folder.path, encoding: "utf8" });
  const first = run();
  assert.equal(first.stdout, "[[1,true,true]]\n", first.stderr);
  assert.match(first.stderr, /refused: .*a turn cannot change \S*main#orders, which is not part of the state/);
  assert.equal(run().stdout, "[[1,true,true],[1,true,true]]\n");
});
