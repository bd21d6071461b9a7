/**
 * Goal: no value of an effect is lost, doubled or taken back, and no loop gets stuck, whenever the process ends. Method: twelve loops
 * count in real processes, which are killed or taken over at random instants: with a directory, in parts, and with the log in PostgreSQL.
 */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import type { EffectReport } from "#maceken/observe/state/effects.js";
import { call, Folder, type Started } from "../lib/harness.ts";
import { freePort } from "../lib/free-ports.ts";
import { moduleText } from "../lib/module-text.ts";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { Random } from "../lib/random.ts";
import { seed } from "../lib/seed.ts";
import { until } from "../lib/until.ts";
import type { Counted } from "./counting-app.ts";

const rounds = 6 * Number(process.env["MACEKEN_EFFORT"] ?? 1);
const loops = Array.from({ length: 12 }, (_, at) => at);
const program = moduleText(new URL("counting-app.ts", import.meta.url));

/** The node `a` of the counting app, whose loops have begun. */
async function countingNode(options: readonly string[]) {
  const folder = new Folder();
  folder.write("app.ts", program);
  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  const start = (...more: string[]): Started =>
    folder.start(["run", "app.ts", "--name", "a", "--http", `127.0.0.1:${port}`, ...more]);
  const node = { folder, start, process: start(...options), counts: loops.map(() => 0), countOn };
  /** Waits until each loop has come further than it was seen before. */
  async function countOn(): Promise<void> {
    for (const at of loops) {
      const before = node.counts[at]!;
      const hasAdvanced = async (): Promise<boolean> => {
        const answer = await call(url, `/loop${at}/counted`).catch(() => undefined);
        if (answer?.status !== 200) return false;
        const { count, wrong } = answer.body as Counted;
        assert.equal(wrong, 0, `loop ${at} has got a wrong value`);
        assert.ok(count >= before, `loop ${at} was seen at ${before}, and is back at ${count}`);
        node.counts[at] = count;
        return count > before;
      };
      await until(`loop ${at} goes on`, hasAdvanced, () => node.process.stderr);
    }
  }
  await node.process.url();
  for (const at of loops)
    assert.ok((await call(url, `/loop${at}/start`, at >= 10 ? 0 : 1 + 2 * at, at % 2 === 1)).status < 300);
  await countOn();
  return node;
}

async function survives(context: TestContext, options: readonly string[]): Promise<void> {
  const random = new Random(seed);
  const node = await countingNode(options);
  for (let round = 1; round <= rounds; round++) {
    await delay(random.below(300));
    await node.countOn();
    const old = node.process;
    if (round % 3 === 0) {
      // With the log in a database, only another version takes over.
      node.folder.write("app.ts", program.replace("version: 1", `version: ${round}`));
      node.process = node.start(...options, "--take-over");
      const hasEnded = (): boolean => old.child.exitCode !== null;
      await until("the old process has ended", hasEnded, () => old.stderr + node.process.stderr);
    } else {
      await old.kill("SIGKILL");
      node.process = node.start(...options);
    }
    await node.countOn();
  }
  await node.process.kill("SIGTERM");
  const values = node.counts.reduce((sum, count) => sum + count);
  context.diagnostic(`${values} values in ${rounds} rounds, seed ${seed}`);
}

test("loops survive kills and take-overs", (context) => survives(context, ["--data", "data"]));

test("loops survive them in parts", (context) => survives(context, ["--data", "data", "--parts", "2"]));

const skip = findPostgres() === undefined && !process.env["CI"];

test("loops survive them with the log in PostgreSQL", { skip }, async (context) => {
  const server = await PostgresServer.create({ fsync: "off" });
  context.after(() => server.remove());
  await survives(context, ["--log", `${server.url}?copies=1`]);
});

test("a stopped node shows `last`, a dry run reports an effect that no longer yields, and its loops go on in more parts", async () => {
  const node = await countingNode(["--data", "data"]);
  const { folder } = node;
  await node.process.kill("SIGTERM");
  const effects = JSON.parse((await folder.run("effects", "ls", "data", "--json")).stdout) as EffectReport[];
  assert.ok(effects.length >= loops.length / 2);
  for (const { yielded, last } of effects) assert.equal(last, String(yielded));
  assert.match((await folder.run("effects", "ls", "data")).stdout, /KEY +LAST +ERROR/);

  const dryRun = (file: string) => folder.run("upgrade", "data", file, "--dry-run", "--strict");
  const same = await dryRun("app.ts");
  assert.equal(same.code, 0, same.stdout + same.stderr);
  folder.write("app.ts", program.replace("async function*", "async function").replace("yield value", "return value"));
  const changed = await dryRun("app.ts");
  assert.notEqual(changed.code, 0);
  assert.match(changed.stdout + changed.stderr, /count is no longer an async generator/);

  folder.write("app.ts", program);
  for (const command of [
    ["backup", "data", "copy"],
    ["restore", "copy", "parts", "--parts", "2", "--run-effects"],
  ]) {
    const { code, stderr } = await folder.run(...command);
    assert.equal(code, 0, stderr);
  }
  node.process = node.start("--data", "parts", "--parts", "2");
  for (let round = 0; round < 3; round++) await node.countOn();
  await node.process.kill("SIGTERM");
});
