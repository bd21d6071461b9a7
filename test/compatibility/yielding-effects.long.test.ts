/**
 * Goal: the last release refuses its own data while a loop over an effect that yields is under way, leaves them unharmed, and
 * opens them again when the loop has ended. Method: real processes.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { releases } from "../fixtures/releases.ts";
import { eventually, Installation, type RunningNode } from "../lib/installation.ts";

const program = `
import { app, effect, Service } from "maceken";
const count = effect(async function* ({ last = 0 }) {
  for (let value = last + 1; ; value++) {
    yield value;
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
});
export class Job extends Service {
  static readonly messages = { start: true, stop: true, seen: true };
  got = [];
  isStopped = false;
  hasEnded = false;
  start() { void this.take(); }
  stop() { this.isStopped = true; }
  seen() { return { got: this.got, hasEnded: this.hasEnded }; }
  async take() {
    for await (const value of this.turn.outside("count")) {
      if (this.isStopped) break;
      this.got.push(value);
    }
    this.hasEnded = true;
  }
}
export default app({ version: 1 }).service("job", () => new Job()).outside({ count });
`;

test("0.3.0 opens its data again once the loop has ended", async () => {
  const old = new Installation(releases().find(({ version }) => version === "0.3.0")!, "0.3.0");
  const newest = new Installation("newest", "0.3.0");
  for (const { directory } of [old, newest]) writeFileSync(join(directory, "job.ts"), program);
  const start = (build: Installation) => build.node("job.ts", "a", join(old.directory, "data"));
  const seen = async (node: RunningNode) =>
    (await node.post("job/seen", [])).body as { got: number[]; hasEnded: boolean };
  await (await start(old)).kill();

  let node = await start(newest);
  await node.post("job/start", []);
  await eventually("some values", async () => (await seen(node)).got.length > 3);
  await node.kill();
  await assert.rejects(start(old), /MK_CLASS_MISSING.*YieldedValues/);

  node = await start(newest);
  await node.post("job/stop", []);
  await eventually("the end of the loop", async () => (await seen(node)).hasEnded);
  const { got } = await seen(node);
  await node.kill();
  assert.deepEqual(
    got,
    got.map((_, at) => at + 1),
  );
  node = await start(old);
  assert.deepEqual((await seen(node)).got, got);
  await node.kill();
});
