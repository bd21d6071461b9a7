/**
 * Goal: an operator sees which calls wait, in which functions, at which lines and for what, and ends some. Method: the real command, on a running node and on
 * its directory.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { until } from "../lib/until.ts";
import { call, Folder } from "../lib/harness.ts";

const shop = `import { app, ref, Service, type Messages } from "maceken";
export class Shop extends Service {
  static readonly messages: Messages<Shop> = { buy: true, done: true };
  readonly log: string[] = [];
  async buy(who: string, amount: number): Promise<string> {
    try {
      return await this.pay(who, amount * 2);
    } finally {
      this.log.push("finally");
    }
  }
  private async pay(who: string, amount: number): Promise<string> {
    const holds = await Promise.all([ref<Shop>("bank/shop").buy(who, amount), this.turn.sleep(1e7)]);
    return holds[0] + amount;
  }
  born() { void this.background(); }
  private async background() { for (;;) { await this.turn.sleep(1e8); this.log.push("tick"); } }
  done() { return this.log; }
}
export default app({ version: 1 }).service("shop", () => new Shop());
`;

interface Report {
  readonly id: number;
  readonly what: string;
  readonly waitsFor: string[];
  readonly functions: {
    readonly function: string;
    readonly file: string;
    readonly line: number;
    readonly locals: object;
  }[];
}

test("calls that wait are listed with their functions, and cancelled", async () => {
  const folder = new Folder();
  folder.write("shop.ts", shop);
  const node = folder.start(["run", "shop.ts", "--name", "shop", "--data", "data", "--http", "0", "--peer", "bank"]);
  const url = await node.url();
  const bought = call(url, "/shop/buy", "ann", 4);
  const list = async (...options: string[]): Promise<Report[]> =>
    JSON.parse((await folder.run("calls", "ls", "data", "--json", ...options)).stdout) as Report[];
  let calls: Report[] = [];
  await until("both calls wait", async () => (calls = await list()).length === 2);
  const buy = calls.find(({ what }) => what === "shop.buy")!;
  assert.deepEqual(
    buy.functions.map(({ function: name, line }) => [name, line]),
    [
      ["Shop.buy", 7],
      ["Shop.pay", 13],
    ],
  );
  assert.deepEqual(
    buy.functions.map(({ locals }) => locals),
    [
      { who: '"ann"', amount: "4" },
      { who: '"ann"', amount: "8" },
    ],
  );
  assert.match(buy.functions[0]!.file, /shop\.ts$/);
  assert.equal(buy.waitsFor[0], "reply of bank/shop.buy");
  assert.match(buy.waitsFor[1]!, /^until \d{4}-/);
  const text = (await folder.run("calls", "ls", "data")).stdout;
  assert.match(
    text,
    new RegExp(
      `^${buy.id}  shop\\.buy, since .*, waits for reply of bank/shop\\.buy, until .*\\n    at Shop\\.buy \\(.*shop\\.ts:7\\)  who="ann" amount=4\\n    at Shop\\.pay \\(.*shop\\.ts:13\\)  who="ann" amount=8\\n`,
      "m",
    ),
  );
  assert.match(text, /a call that nobody awaits, waits until .*\n {4}at Shop\.background/);
  assert.match((await folder.run("inspect", "data")).stdout, /suspended calls \(2\)\n[^]*shop\.buy, since/);

  assert.equal((await folder.run("calls", "cancel", "data", "424242")).code, exitCode.usage);
  const cancelled = await folder.run("calls", "cancel", "data", String(buy.id));
  assert.equal(cancelled.stdout, `cancelled ${buy.id}\n`);
  assert.match(cancelled.stderr, /^these messages go on.*\n {2}bank\/shop\.buy\n$/);
  assert.equal(((await bought).body as { code: string }).code, "MK_CANCELLED");
  // What an operator wanted is one line, and no error.
  await node.until(
    /^\S+ warn +shop\.buy failed: MK_CANCELLED: shop\.buy was cancelled by an operator\n(?! )/m,
    "stderr",
  );
  assert.deepEqual((await call(url, "/shop/done")).body, ["finally"]);

  await node.kill("SIGKILL");
  const [left, ...others] = await list();
  assert.deepEqual(
    [left!.what, left!.functions.map(({ function: name, file }) => [name, file]), others],
    ["", [["Shop.background", ""]], []],
  );
  assert.equal((await list("--app", "shop.ts"))[0]!.functions[0]!.line, 17);

  // Nobody waits for the loop, so there is nothing to drain.
  const draining = await folder.run("run", "shop.ts", "--name", "shop", "--data", "data", "--drain-calls");
  assert.deepEqual([draining.code, draining.stdout.includes("no call is suspended any more")], [0, true]);
});

const gate = `import { app, Service } from "maceken";
class Gate extends Service {
  static messages = { enter: { guard: (gate) => gate.isOpen, otherwise: "defer" }, open: true, work: true };
  static exclusive = ["work"];
  isOpen = false;
  enter(who) {}
  open() { this.isOpen = true; }
  async work(what) { await this.turn.sleep("1 h"); }
}
export default app({ version: 1 }).service("gate", () => new Gate());`;

test("calls behind a guard or an exclusive group are listed with what they wait for, and counted", async () => {
  const folder = new Folder();
  folder.write("gate.ts", gate);
  const node = folder.start(["run", "gate.ts", "--name", "gate", "--data", "data", "--http", "0"]);
  const url = await node.url();
  const list = async (...options: string[]): Promise<string> =>
    (await folder.run("calls", "ls", "data", ...options)).stdout;
  const count = async (): Promise<number> =>
    Number(/^maceken_deferred_messages\S* (\d+)/m.exec(await (await fetch(`${url}/metrics`)).text())![1]);
  const entered = call(url, "/gate/enter", "ann");
  await until("one is deferred", async () => (await count()) === 1);
  for (const _ of [1, 2]) void call(url, "/gate/work", "paint").catch(() => {});
  await until("two are deferred", async () => (await count()) === 2);
  const [working, ...others] = JSON.parse(await list("--json")) as Report[];
  assert.deepEqual(others, []);
  const lock = `call ${working!.id} (gate.work), which has locked its exclusive group`;
  assert.deepEqual((await list()).split("\n").slice(-3, -1), [
    'deferred  gate.enter("ann"), from http, waits for its guard',
    `deferred  gate.work("paint"), from http, waits for ${lock}`,
  ]);
  await call(url, "/gate/open");
  await entered;
  assert.equal(await count(), 1);
  await node.kill("SIGKILL");
  const left = JSON.parse(await list("--deferred", "--json")) as { waitsFor: string }[];
  assert.deepEqual(
    left.map(({ waitsFor }) => waitsFor),
    [`its guard, or for ${lock}`],
  );
});
