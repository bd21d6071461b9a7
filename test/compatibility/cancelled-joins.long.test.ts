/**
 * Goal: with `defaults: "0.8"`, a join that 0.7.0 has suspended hides no cancellation, also one that is given to the stopped node, and that
 * release finishes a clean-up that a newer one has begun. With "0.7", cancellations work as in 0.7.0. Method: one directory that the
 * versions take in turn, and random plans that both run.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { releasesSince } from "../fixtures/releases.ts";
import { randomPlan } from "../async/cancelling/plan.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { eventually, Installation } from "../lib/installation.ts";
import { Random } from "../lib/random.ts";
import { seed } from "../lib/seed.ts";

const program = (defaults: string): string => `import { app, Service } from "maceken";
export class Desk extends Service {
  static messages = { start: true, stop: true, answer: true, finish: true, look: true };
  jobs = new Map();
  ends = {};
  answers = new Map();
  cleanUps = new Map();
  start(name, kind, catches) { this.jobs.set(name, this.job(name, kind, catches)); }
  stop(name) { this.turn.cancel(this.jobs.get(name)); }
  answer(name) { this.answers.get(name).resolve("answer"); }
  finish(name) { this.cleanUps.get(name).resolve(); }
  look() { return { ends: this.ends, cleaning: [...this.cleanUps.keys()] }; }
  async job(name, kind, catches) {
    this.answers.set(name, this.turn.event());
    try {
      const result = await Promise[kind]([this.helper(name, catches), this.answers.get(name)]);
      this.ends[name] = kind === "allSettled" ? result.map(({ status }) => status) : result;
    } catch (error) {
      this.ends[name] = error.code;
    }
  }
  async helper(name, catches) {
    try {
      await this.turn.sleep("90 d");
    } catch (error) {
      this.cleanUps.set(name, this.turn.event());
      await this.cleanUps.get(name);
      this.cleanUps.delete(name);
      if (!catches) throw error;
    }
    return "caught";
  }
}
export default app({ version: 1, defaults: "${defaults}" }).service("desk", () => new Desk());
`;

const installed = (version: string) =>
  new Installation(releasesSince(version).find((each) => each.version === version)!, "0.6.0");
const old = installed("0.7.0");
const newest = new Installation("newest", "0.6.0");

async function run(installation: Installation, defaults: string, data: string) {
  writeFileSync(join(installation.directory, "desk.ts"), program(defaults));
  const node = await installation.node("desk.ts", "desk", data);
  const call = async (method: string, ...args: unknown[]): Promise<any> => {
    const { status, body } = await node.post(`desk/${method}`, args);
    assert.equal(status, 200, JSON.stringify(body));
    return body;
  };
  const finish = async (name: string): Promise<unknown> => {
    await eventually(`${name} cleans up`, async () => (await call("look")).cleaning.includes(name));
    await call("finish", name);
    await eventually(`${name} ends`, async () => name in (await call("look")).ends);
    return (await call("look")).ends[name];
  };
  return { call, finish, kill: () => node.kill(), process: node.process };
}

async function cancelStopped(data: string): Promise<void> {
  const { stdout } = await newest.start("calls", "ls", data).ended;
  await newest.start("calls", "cancel", data, /^\S+/.exec(stdout)![0]).ended;
}

test("cancelled joins across an upgrade and a rollback", async () => {
  const data = join(old.directory, "data");
  let node = await run(old, "0.7", data);
  await node.call("start", "stopped", "allSettled", false);
  await node.kill();
  await (await run(newest, "0.8", data)).kill();
  await cancelStopped(data);

  node = await run(newest, "0.8", data);
  assert.equal(await node.finish("stopped"), "MK_CANCELLED");
  await node.kill();

  node = await run(old, "0.7", data);
  await node.call("start", "upgraded", "any", false);
  await node.call("start", "throws", "allSettled", false);
  await node.call("start", "catches", "race", true);
  await node.call("start", "decided", "race", true);
  await node.call("start", "returns", "allSettled", false);
  await node.kill();

  node = await run(newest, "0.8", data);
  for (const name of ["upgraded", "throws", "catches", "decided", "returns"]) await node.call("stop", name);
  await node.call("answer", "decided");
  assert.equal(await node.finish("upgraded"), "MK_CANCELLED");
  await node.kill();

  node = await run(old, "0.7", data);
  assert.equal(await node.finish("throws"), "MK_CANCELLED");
  assert.equal(await node.finish("catches"), "caught");
  assert.equal(await node.finish("decided"), "MK_CANCELLED");
  await node.kill();

  node = await run(newest, "0.8", data);
  assert.equal(await node.finish("returns"), "MK_CANCELLED");
  await node.kill();
});

test('with "0.7", allSettled absorbs a cancellation that is given to the stopped node, which warns after its start', async () => {
  const data = join(old.directory, "stopped");
  let node = await run(old, "0.7", data);
  await node.call("start", "stopped", "allSettled", false);
  await node.call("answer", "stopped");
  await node.kill();
  await cancelStopped(data);
  node = await run(newest, "0.7", data);
  assert.deepEqual(await node.finish("stopped"), ["rejected", "fulfilled"]);
  await node.kill();
  assert.match(node.process.stdout + node.process.stderr, /a cancellation passes a Promise\.allSettled/);
});

test('a join that 0.8.0 has cancelled under "0.7" ends as that release has decided', async () => {
  const data = join(old.directory, "barrier");
  let node = await run(installed("0.8.0"), "0.7", data);
  await node.call("start", "stored", "allSettled", false);
  await node.call("stop", "stored");
  await node.kill();
  node = await run(newest, "0.7", data);
  assert.equal(await node.finish("stored"), "MK_CANCELLED");
  await node.kill();
});

const cart = `import { app, Service } from "maceken";
export class Cart extends Service {
  static messages = { checkOut: true, note: true, stop: true, look: true };
  static exclusive = ["checkOut", "note"];
  state = "new";
  job = undefined;
  async checkOut() { await (this.job = this.prepare()); }
  note() {}
  stop() { this.turn.cancel(this.job); }
  look() { return this.state; }
  async prepare() {
    try { await Promise.all([this.pay(), this.reserve()]); } catch (error) { this.state = error.code; }
  }
  async pay() { await this.turn.sleep("90 d"); }
  async reserve() {
    this.state = "reserving";
    try { await this.turn.sleep("90 d"); } finally { await this.turn.send(this.note); }
  }
}
export default app({ version: 1, defaults: "0.7" }).service("cart", () => new Cart());
`;

test("a start ends the deadlock in which 0.8.0 has left a cancelled join", async () => {
  const released = installed("0.8.0");
  const data = join(released.directory, "data");
  for (const { directory } of [released, newest]) writeFiles(directory, { "cart.ts": cart });
  let node = await released.node("cart.ts", "cart", data);
  const look = async (): Promise<unknown> => (await node.post("cart/look", [])).body;
  node.post("cart/checkOut", []).catch(() => {});
  await eventually("the call waits", async () => (await look()) === "reserving");
  await node.post("cart/stop", []);
  assert.equal(await look(), "reserving");
  await node.kill();
  node = await newest.node("cart.ts", "cart", data);
  await eventually("the call ends", async () => (await look()) === "MK_CANCELLED");
  await node.kill();
});

/** Prints a line for each plan, with all that its functions have noted, in order. */
const replay = `
import { readFileSync } from "node:fs";
import { startSystem } from "maceken/testing";
import { planApp } from "./plan-runner.ts";
await using system = await startSystem({ shop: planApp(process.argv[2]) });
for (const [id, { plan, draws }] of JSON.parse(readFileSync("plans.json", "utf8")).entries()) {
  const runner = system.client("shop/plans")(String(id));
  await runner.start(plan);
  const lines = [];
  for (const [what, which] of draws) {
    const { events, calls } = system.read("shop/plans")(String(id));
    const pick = (table) => [...table.keys()][which % table.size];
    // An event that is settled twice throws.
    if (what < 15) await runner.cancel(0);
    else if (what < 25) await runner.cancel(pick(calls));
    else if (what < 35) await system.advance(which * 60_000);
    else if (events.size > 0) await runner.settle(pick(events), what < 90, what % 4 === 0).catch(() => {});
    lines.push(await runner.takeLines());
  }
  console.log(JSON.stringify(lines));
}
// Only the newest release keeps the errors of operands that have lost.
system.deadLetters("shop");
`;

for (const [version, defaults] of [
  ["0.7.0", "0.7"],
  ["0.8.0", "0.8"],
] as const)
  test(`with "${defaults}", random plans are cancelled step by step as in ${version}`, async () => {
    const random = new Random(seed);
    const plans = Array.from({ length: 20 * Number(process.env["MACEKEN_EFFORT"] ?? 1) }, () => ({
      plan: randomPlan(random),
      draws: Array.from({ length: 12 }, () => [random.below(100), random.below(50_000)]),
    }));
    const runner = readFileSync(new URL("../async/cancelling/plan-runner.ts", import.meta.url), "utf8");
    const outputs: string[][] = [];
    for (const installation of [installed(version), newest]) {
      writeFiles(installation.directory, {
        "plans.json": JSON.stringify(plans),
        "plan-runner.ts": runner.replace("#maceken/index.js", "maceken"),
        "replay.ts": replay,
      });
      const { code, stdout, stderr } = await installation.start("--import", "maceken/register", "replay.ts", defaults)
        .ended;
      assert.equal(code, 0, stderr);
      outputs.push(stdout.split("\n"));
    }
    assert.ok(outputs[0]!.filter((line) => line.includes("catches cancelled")).length > plans.length / 2);
    assert.deepEqual(outputs[1], outputs[0]);
  });
