/**
 * Goal: a join that 0.7.0 has suspended hides no cancellation, also one that is given to the stopped node. A join that a release has
 * cancelled ends as that release has decided, and cancellations work as in the last release. Method: the kept data of these releases,
 * and random plans that both versions run.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { clockOfOlderData, olderData } from "../fixtures/older-data.ts";
import { lastRelease } from "../fixtures/releases.ts";
import { eventually, forRelease, Installation } from "../lib/installation.ts";
import { randomPlan } from "../async/cancelling/plan.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { Random } from "../lib/random.ts";
import { seed } from "../lib/seed.ts";

const program = `import { app, Service } from "maceken";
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
export default app({ version: 1 }).service("desk", () => new Desk());
`;

const newest = new Installation("newest", "0.6.0");
Object.assign(newest.env, clockOfOlderData());

async function run(data: string) {
  writeFileSync(join(newest.directory, "desk.ts"), program);
  const node = await newest.node("desk.ts", "desk", data);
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
  return { call, finish, kill: () => node.kill() };
}

test("joins that 0.7.0 has suspended throw once their operands have cleaned up", async () => {
  const data = olderData("joins", "0.7.0");
  await (await run(data)).kill();
  const { stdout } = await newest.start("calls", "ls", data).ended;
  await newest.start("calls", "cancel", data, /^\S+/.exec(stdout)![0]).ended;

  const node = await run(data);
  assert.equal(await node.finish("stopped"), "MK_CANCELLED");
  // A helper that catches the cancellation has handled it.
  const ends = { any: "MK_CANCELLED", throws: "MK_CANCELLED", catches: "caught", decided: "answer" };
  for (const name of Object.keys(ends)) await node.call("stop", name);
  await node.call("answer", "decided");
  for (const [name, end] of Object.entries(ends)) assert.equal(await node.finish(name), end, name);
  await node.kill();
});

for (const [writer, end] of [
  ["0.7.0", ["rejected", "fulfilled"]],
  ["0.8.0", "MK_CANCELLED"],
] as const)
  test(`a join that ${writer} has cancelled ends as that release has decided`, async () => {
    const node = await run(olderData("cancelled-joins", writer));
    await node.call("answer", "stored");
    assert.deepEqual(await node.finish("stored"), end);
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
export default app({ version: 1 }).service("cart", () => new Cart());
`;

test("a start ends the deadlock in which 0.8.0 has left a cancelled join", async () => {
  writeFiles(newest.directory, { "cart.ts": cart });
  const node = await newest.node("cart.ts", "cart", olderData("deadlocked-join", "0.8.0"));
  const look = async (): Promise<unknown> => (await node.post("cart/look", [])).body;
  await eventually("the call ends", async () => (await look()) === "MK_CANCELLED");
  await node.kill();
});

/** Prints a line for each plan, with all that its functions have noted, in order. */
const replay = `
import { readFileSync } from "node:fs";
import { startSystem } from "maceken/testing";
import { planApp } from "./plan-runner.ts";
await using system = await startSystem({ shop: planApp });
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
// Operands that have lost leave their errors.
system.deadLetters("shop");
`;

test("random plans are cancelled step by step as in the last release", async () => {
  const random = new Random(seed);
  const plans = Array.from({ length: 20 * Number(process.env["MACEKEN_EFFORT"] ?? 1) }, () => ({
    plan: randomPlan(random),
    draws: Array.from({ length: 12 }, () => [random.below(100), random.below(50_000)]),
  }));
  const runner = readFileSync(new URL("../async/cancelling/plan-runner.ts", import.meta.url), "utf8");
  const outputs: string[][] = [];
  for (const installation of [new Installation(lastRelease(), "0.6.0"), newest]) {
    writeFiles(installation.directory, {
      "plans.json": JSON.stringify(plans),
      "plan-runner.ts": forRelease(runner.replace("#maceken/index.js", "maceken")),
      "replay.ts": replay,
    });
    const { code, stdout, stderr } = await installation.start("--import", "maceken/register", "replay.ts").ended;
    assert.equal(code, 0, stderr);
    outputs.push(stdout.split("\n"));
  }
  assert.ok(outputs[0]!.filter((line) => line.includes("catches cancelled")).length > plans.length / 2);
  assert.deepEqual(outputs[1], outputs[0]);
});
