/**
 * Goal: what an operator does to a stopped node of a released version is done for the version that starts next. Method: the kept data
 * of nodes that were killed with effects, calls and dead letters pending. The newest commands change them; the last release or the
 * newest build runs on them, and then the newest.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { clockOfOlderData, olderData, writersOf } from "../fixtures/older-data.ts";
import { lastRelease } from "../fixtures/releases.ts";
import { eventually, Installation } from "../lib/installation.ts";
import { writeFiles } from "../lib/consumer-project.ts";

const desk = `import { existsSync } from "node:fs";
import { app, Service, type Messages } from "maceken";
const effects = { hang: (_: [], { signal }: { signal: AbortSignal }) => new Promise<void>((done) => signal.addEventListener("abort", () => done())) };
class Desk extends Service<typeof effects> {
  static readonly messages: Messages<Desk> = { wait: true, sleep: true, swallow: true, hold: { failure: "hold" }, look: true };
  readonly log: string[] = [];
  async wait(who: string) {
    try { await this.turn.outside("hang"); } catch (error) { this.log.push(who + " " + (error as { code: string }).code); }
  }
  async sleep(who: string) {
    try { await this.turn.sleep(1e8); } finally { this.log.push(who + " wakes"); }
  }
  async hold(who: string) {
    await this.turn.sleep(1);
    if (!existsSync("repaired")) throw new Error("not yet");
    this.log.push(who + " is held no longer");
    return who;
  }
  swallow(what: string) { this.turn.send(this.digest, what); }
  private digest(what: string) {
    if (!existsSync("repaired")) throw new Error("cannot");
    this.log.push(what);
  }
  look() { return [...this.log].sort(); }
}
export default app({ version: 1, defaults: "0.9" }).service("desk", () => new Desk()).outside(effects);
`;

const newest = new Installation("newest", "0.1.0");
const released = new Installation(lastRelease(), "0.1.0");
const clock = clockOfOlderData();
for (const { directory, env } of [newest, released]) {
  writeFiles(directory, { "desk.ts": desk, repaired: "" });
  Object.assign(env, clock);
}

for (const [writer, next] of [
  ...writersOf("stopped-node").map((each) => [each, newest] as const),
  ["0.8.0", released] as const,
])
  test(`a node of ${writer} is changed while it is stopped, and goes on with the ${next === newest ? "newest build" : "last release"}`, async () => {
    // The first release does not hold calls that fail.
    const held = writer === "0.1.0" ? [] : ["dan is held no longer"];
    const data = olderData("stopped-node", writer);
    const say = async (...args: string[]): Promise<any> => {
      const { code, stdout, stderr } = await newest.start(...args, "--json").ended;
      assert.equal(code, 0, stderr);
      return JSON.parse(stdout);
    };
    const [first] = (await say("effects", "ls", data)) as { id: number }[];
    await say("effects", "drop", data, String(first!.id));
    const calls = (await say("calls", "ls", data)) as { id: number; what: string }[];
    await say("calls", "cancel", data, String(calls.find(({ what }) => what === "desk.sleep")!.id));
    assert.equal((await say("dead", "retry", data, "--all")).done, 1 + held.length);

    const expected = ["ann MK_CANCELLED", "apple", "cid wakes", ...held];
    const again = await next.node("desk.ts", "desk", data, "--peer", "bank");
    await eventually("everything has run", async () => {
      const { body } = await again.post("desk/look", []);
      return body.length === expected.length || body;
    });
    assert.deepEqual((await again.post("desk/look", [])).body, expected);
    const answer = await again.post("desk/hold", ["dan"], { "idempotency-key": "dan" });
    assert.equal(answer.status, held.length > 0 ? 200 : 500);
    await again.kill();
    const last = await newest.node("desk.ts", "desk", data, "--peer", "bank");
    assert.deepEqual((await last.post("desk/look", [])).body, expected);
    await last.kill();
  });
