/**
 * Goal: a join that 0.7.0 has suspended hides no cancellation, also one that is given to the stopped node, and that release finishes a
 * clean-up that a newer one has begun. Method: one directory that the two versions take in turn.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { releasesSince } from "../fixtures/releases.ts";
import { eventually, Installation } from "../lib/installation.ts";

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
      this.ends[name] = await Promise[kind]([this.helper(name, catches), this.answers.get(name)]);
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
export default app({ version: 1, defaults: "0.7" }).service("desk", () => new Desk());
`;

test("cancelled joins across an upgrade and a rollback", async () => {
  const old = new Installation(releasesSince("0.7.0").find(({ version }) => version === "0.7.0")!, "0.6.0");
  const newest = new Installation("newest", "0.6.0");
  const data = join(old.directory, "data");
  const run = async (installation: Installation) => {
    writeFileSync(join(installation.directory, "desk.ts"), program);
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
    return { call, finish, kill: () => node.kill() };
  };

  let node = await run(old);
  await node.call("start", "stopped", "allSettled", false);
  await node.kill();
  const { stdout } = await newest.start("calls", "ls", data).ended;
  await newest.start("calls", "cancel", data, /^\S+/.exec(stdout)![0]).ended;

  node = await run(newest);
  assert.equal(await node.finish("stopped"), "MK_CANCELLED");
  await node.kill();

  node = await run(old);
  await node.call("start", "upgraded", "any", false);
  await node.call("start", "throws", "allSettled", false);
  await node.call("start", "catches", "race", true);
  await node.call("start", "decided", "race", true);
  await node.call("start", "returns", "allSettled", false);
  await node.kill();

  node = await run(newest);
  for (const name of ["upgraded", "throws", "catches", "decided", "returns"]) await node.call("stop", name);
  await node.call("answer", "decided");
  assert.equal(await node.finish("upgraded"), "MK_CANCELLED");
  await node.kill();

  node = await run(old);
  assert.equal(await node.finish("throws"), "MK_CANCELLED");
  assert.equal(await node.finish("catches"), "caught");
  assert.equal(await node.finish("decided"), "MK_CANCELLED");
  await node.kill();

  node = await run(newest);
  assert.equal(await node.finish("returns"), "MK_CANCELLED");
  await node.kill();
});
