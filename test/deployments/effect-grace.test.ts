/** Goal: a stop and a take-over let running effects finish, and wait for nothing else. Method: real nodes whose effects write down each try. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { app, effect, type EffectContext, type Messages, Service, startNode } from "maceken";
import { until } from "../lib/until.ts";
import { JobNode } from "./effect-grace.ts";

class Job extends Service<{ work: (args: [id: string], context: EffectContext) => Promise<void> }> {
  static readonly messages: Messages<Job> = { begin: true, isDone: true };
  done = false;
  begin(id: string): void {
    void this.run(id);
  }
  isDone(): boolean {
    return this.done;
  }
  private async run(id: string): Promise<void> {
    await this.turn.outside("work", id);
    this.done = true;
  }
}

describe("startNode", () => {
  const root = mkdtempSync(join(tmpdir(), "maceken-grace-"));
  after(() => rmSync(root, { recursive: true, force: true }));

  /** Each try goes on until the test ends it. */
  function setUp() {
    const tries: string[] = [];
    const running = new Map<string, () => void>();
    const notes: string[] = [];
    const work = (_: EffectContext, id: string): Promise<void> => {
      tries.push(id);
      return new Promise((resolve) => running.set(id, resolve));
    };
    const effects = { work: effect(work, { timeoutMs: Infinity }) };
    const jobs = app({ version: 1 })
      .keyed("jobs/:key", Job as new (key: string) => Job, { wasUnnamed: true })
      .http({ exactPaths: false })
      .outside(effects);
    const data = mkdtempSync(join(root, "data-"));
    const start = async (more: object = {}) => {
      const onNote = ({ message }: { message: string }): number => notes.push(message);
      const node = await startNode({ app: jobs, name: "jobs", data, http: "127.0.0.1:0", onNote, ...more });
      const job = (id: string): any => node.client(id as never);
      const begin = async (id: string): Promise<void> => {
        await job(id).begin(id);
        await until("the try has begun", () => running.has(id));
      };
      return { node, job, begin };
    };
    return { tries, running, start, cutOff: () => notes.filter((note) => /cut off/.test(note)) };
  }

  for (const [shape, more] of Object.entries({
    "a node": () => ({}),
    "a node in parts": () => ({ parts: 4 }),
    "a node in the program's server": () => ({ server: createServer((_, response) => response.end()) }),
  }))
    test(`${shape} serves on while its stop waits for a try, and starts no other`, async () => {
      const { tries, running, start, cutOff } = setUp();
      const first = await start({ effectGraceMs: "2 min", ...more() });
      for (const id of "abcd") await first.begin(id);
      const stopped = first.node.stop();
      for (const id of "efgh") await first.job(id).begin(id);
      assert.equal(await first.job("a").isDone(), false);
      if (shape === "a node")
        assert.equal((await fetch(`http://127.0.0.1:${first.node.address.http!.port}/readyz`)).status, 503);
      for (const end of running.values()) end();
      await stopped;
      assert.deepEqual([tries.join(""), cutOff()], ["abcd", []]);

      const second = await start({ effectGraceMs: 0, ...more() });
      await until("the others have begun", () => tries.length >= 8);
      for (const id of "abcd") assert.equal(await second.job(id).isDone(), true);
      await second.node.stop();
      assert.equal(tries.sort().join(""), "abcdefgh");
    });

  test("a try that is older than the grace delays nothing, and is counted", async () => {
    const { start, cutOff } = setUp();
    const { node, begin } = await start({ effectGraceMs: 1_500 });
    await begin("old");
    await delay(1_500);
    const beganMs = performance.now();
    await node.stop();
    assert.ok(performance.now() - beganMs < 1_500);
    assert.deepEqual(cutOff(), ["this process has cut off 1 running effect"]);
  });

  test("with a grace of 0, a stop neither waits nor warns", async () => {
    const { start, cutOff } = setUp();
    const { node, begin } = await start({ effectGraceMs: 0 });
    await begin("a");
    const beganMs = performance.now();
    await node.stop();
    assert.ok(performance.now() - beganMs < 4_000);
    assert.deepEqual(cutOff(), []);
  });
});

test("a take-over under load repeats no try", async () => {
  const node = new JobNode(["--data", "data", "--effect-grace", "1m"]);
  await node.start();
  await node.underLoad(() => node.start("--take-over"));
  await node.requireOneTryEach();
  await node.process.kill("SIGTERM");
});

test("a second signal ends the wait, and the stop is still clean", async () => {
  const node = new JobNode(["--data", "data", "--effect-grace", "10m"]);
  await node.start();
  await node.beginAndAwaitTry("plain", 3_600_000);
  node.process.child.kill("SIGTERM");
  await until("the node is stopping", async () => (await fetch(`${node.url}/readyz`)).status === 503);
  const { code, stderr } = await node.process.kill("SIGTERM");
  assert.deepEqual([code, /cut off 1 running effect/.test(stderr)], [0, true]);
});
