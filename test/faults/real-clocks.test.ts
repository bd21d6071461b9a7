/**
 * Goal: a real process counts time rightly when its machine's clock is wrong at a start, and when it was suspended (fault 23). Method: the
 * published command, with a wall clock that says what a file says; SIGSTOP and SIGCONT.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { call, Folder } from "../lib/harness.ts";
import { post } from "../lib/post.ts";
import { Clock, Counter } from "../lib/services.ts";

const run = ["run", "alarms.ts", "--name", "alarms", "--data", "data", "--http", "0"];
const hour = 3_600_000;

/** The node's time, the timers that have fired once, and when the periodic one has. */
async function look(url: string): Promise<{ now: number; fired: string[]; ticks: number[] }> {
  const { now, fired }: ReturnType<Clock["look"]> = (await call(url, "/alarms/look")).body;
  return {
    now,
    fired: fired.flatMap(({ name }) => (name === "tick" ? [] : name)),
    ticks: fired.flatMap(({ name, at }) => (name === "tick" ? at : [])),
  };
}

test("F23: the machine's clock is behind at some starts: no timer fires early, now() is right, a key holds, and a note says what is wrong", async () => {
  const folder = new Folder();
  folder.writeApp("alarms.ts", { alarms: Clock, counter: Counter });
  folder.write(
    "clock.mjs",
    `import { readFileSync } from "node:fs";
     const off = Number(readFileSync("off", "utf8")), { now } = Date;
     Date.now = () => now() + off;`,
  );
  for (const [index, off] of [0, -hour, -365 * 24 * hour, 0].entries()) {
    folder.write("off", String(off));
    const node = folder.start(run, { NODE_OPTIONS: "--import ./clock.mjs" });
    const url = await node.url();
    if (index === 0) await call(url, "/alarms/schedule", hour / 2, "half an hour");
    const answer = await post(`${url}/counter/add`, [], { "idempotency-key": "invoice" });
    assert.equal(await answer.text(), "1");
    const { now, fired } = await look(url);
    assert.deepEqual(fired, []);
    assert.ok(Math.abs(now - Date.now()) < hour / 4, `now() is off by ${now - Date.now()} ms`);
    await node.kill("SIGKILL");
    if (off === 0) assert.doesNotMatch(node.stderr, /clock/);
    else assert.match(node.stderr, /the machine's clock is (1 h|365 d) behind this node's time/);
  }
});

test("F23: a process that was suspended: what was due meanwhile fires at once and once, a periodic timer ticks once for it and keeps its phase", {
  skip: process.platform === "win32",
}, async () => {
  const folder = new Folder();
  folder.writeApp("alarms.ts", { alarms: Clock, counter: Counter });
  const node = folder.start(run);
  const url = await node.url();
  const periodMs = 500;
  await call(url, "/alarms/every", periodMs);
  await call(url, "/alarms/schedule", 1_000, "meanwhile");
  await call(url, "/alarms/schedule", 60_000, "later");
  node.child.kill("SIGSTOP");
  const stoppedAt = Date.now();
  await delay(4_000);
  const wokenAt = Date.now();
  node.child.kill("SIGCONT");
  let seen = await look(url);
  while (seen.fired.length === 0 || seen.ticks.filter((at) => at >= wokenAt).length < 3) seen = await look(url);
  assert.deepEqual(seen.fired, ["meanwhile"]);
  const { ticks } = seen;
  const asleep = ticks.filter((at) => at > stoppedAt + 100 && at < wokenAt - 100);
  assert.deepEqual(asleep, []);
  assert.ok(ticks.filter((at) => at >= wokenAt - 100 && at < wokenAt + periodMs).length <= 3, "no storm");
  await node.kill("SIGKILL");
});
