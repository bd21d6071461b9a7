/**
 * Goal: no deployment repeats a try that is shorter than the grace, whatever the shape of the node. Method: real processes under
 * load, which are taken over, or stopped and started. With MACEKEN_EFFORT=10, these are 100 deployments.
 */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { descendantsOf } from "../lib/process-space.ts";
import { isAlive } from "../lib/started.ts";
import { until } from "../lib/until.ts";
import { JobNode } from "./effect-grace.ts";

const effort = Number(process.env["MACEKEN_EFFORT"] ?? 1);
const hasPostgres = findPostgres() !== undefined || process.env["CI"] !== undefined;
let server: PostgresServer | undefined;
let databases = 0;
before(async () => {
  if (hasPostgres) server = await PostgresServer.create({ fsync: "off" });
});
after(() => server?.remove());

async function inDatabase(): Promise<string[]> {
  await server!.run(`CREATE DATABASE node${++databases}`);
  return ["--log", `${server!.url.replace(/[^/]*$/, `node${databases}`)}?copies=1`];
}

const shapes = {
  "one process": async () => ["--data", "data"],
  "--spare": async () => ["--data", "data", "--spare"],
  "--parts": async () => ["--data", "data", "--parts", "2"],
  "--log": inDatabase,
  "--log --parts": async () => [...(await inDatabase()), "--parts", "2"],
};

const isStopping = async (node: JobNode): Promise<boolean> => (await fetch(`${node.url}/readyz`)).status === 503;

for (const [name, shapeOf] of Object.entries(shapes))
  describe(name, { skip: name.includes("--log") && !hasPostgres }, () => {
    test("take-overs and restarts under load repeat no try", async (context) => {
      const node = new JobNode([...(await shapeOf()), "--effect-grace", "30s"]);
      await node.start();
      for (let round = 0; round < effort; round++) {
        const old = node.process;
        await node.underLoad(() => (name === "--log --parts" ? node.start() : node.start("--take-over")));
        await node.underLoad(() => delay(100));
        await old.kill("SIGTERM");
        assert.equal((await node.process.kill("SIGTERM")).code, 0);
        await node.start();
      }
      context.diagnostic(`${2 * effort} deployments, ${await node.requireOneTryEach()} tries`);
      await node.process.kill("SIGTERM");
    });

    test("the node answers while its stop waits, and a second signal to all processes ends the wait", async () => {
      const node = new JobNode([...(await shapeOf()), "--effect-grace", "10m"]);
      await node.start();
      const id = await node.beginAndAwaitTry("plain", 3_600_000);
      const pids = [node.process.child.pid!, ...descendantsOf(node.process.child.pid!)];
      const signalAll = (): void => pids.filter(isAlive).forEach((pid) => process.kill(pid, "SIGINT"));
      signalAll();
      await until("the node is stopping", () => isStopping(node));
      await delay(500);
      assert.equal(await node.isDone(id), false);
      // The parent's order to hurry may overtake the signal to its children.
      for (const pid of pids) {
        try {
          process.kill(pid, "SIGINT");
        } catch (error) {
          assert.equal((error as NodeJS.ErrnoException).code, "ESRCH");
        }
        await delay(3);
      }
      const { code, stderr } = await node.process.ended;
      assert.deepEqual([code, stderr.match(/cut off 1 running effect/g)?.length], [0, 1], stderr);
    });

    test("if the new process dies while effects finish, new effects start again", async () => {
      const node = new JobNode([...(await shapeOf()), "--effect-grace", "10m"]);
      await node.start();
      for (let count = 0; count < 6; count++) await node.beginAndAwaitTry("plain", 3_600_000);
      const failed = (name === "--log --parts" ? node.start() : node.start("--take-over")).catch(() => {});
      let waiting!: number;
      await until("a new effect waits", async () => {
        waiting = await node.begin("plain", 0);
        await delay(2_000);
        return !node.tries.includes(waiting);
      });
      await node.newest.kill("SIGKILL");
      await failed;
      await until("the old process runs it", () => node.isDone(waiting));
      await node.process.kill("SIGKILL");
    });
  });

for (const [name, blockMs] of [
  ["--parts", 13_000],
  ["--log --parts", 7_000],
] as const)
  test(`with ${name}, a part that is busy keeps its grace`, {
    skip: name.includes("--log") && !hasPostgres,
  }, async () => {
    const node = new JobNode(await shapes[name]());
    await node.start();
    const old = node.process;
    const deployed = node.start("--hold", ...(name === "--parts" ? ["--take-over"] : []));
    await until("the deployment is held", () => node.stderr.includes("is held back"));
    await node.beginAfterLongTurn(blockMs, 3_000);
    node.newest.child.kill("SIGUSR2");
    await deployed;
    await node.requireOneTryEach();
    await Promise.all([old, node.process].map((each) => each.kill("SIGTERM")));
  });
