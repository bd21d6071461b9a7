/**
 * Goal: with --log, commands reach the parts on other machines through one on this machine, and no machine reports the metrics of
 * another. Method: PostgreSQL, and processes with other host names and temporary directories, which commands cannot reach by themselves.
 */
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { createPair, findPostgres } from "../lib/postgres.ts";
import { until } from "../lib/until.ts";
import { Carts, seriesOf } from "./parts-app.ts";

const skip = findPostgres() === undefined && process.env["CI"] === undefined && "there is no PostgreSQL";

test("parts on two machines are one node for commands on any machine", { skip }, async () => {
  const carts = new Carts();
  const { primary, replica, url: log } = await createPair();
  after(() => Promise.all([primary.remove(), replica.remove()]));
  const machine = (name: string): Record<string, string> => {
    mkdirSync(join(carts.path, name));
    const rename = `require("node:os").hostname = () => "${name}"; require("node:module").syncBuiltinESMExports();`;
    carts.write(`${name}.cjs`, rename);
    return { TMPDIR: join(carts.path, name), NODE_OPTIONS: `--require ./${name}.cjs` };
  };
  const [far, third] = [machine("far"), machine("third")];
  const [, other] = await Promise.all([carts.startParts([0, 1], { log }), carts.startParts([2, 3], { log }, far)]);
  const node = ["carts", "--log", log];
  for (const key of carts.keys) await carts.call(key, "trouble", "why");
  const dead = (): Promise<{ part: number; id: number }[]> => carts.json("dead", "ls", ...node);
  await until("four dead letters", async () => (await dead()).length === 4);
  await until("all parts are connected", async () => (await carts.json("peers", "ls", ...node)).length === 0);

  const { running, parts } = await carts.json("status", ...node);
  const here = hostname().slice(0, 30);
  assert.deepEqual([running, ...parts.map(({ host }: { host: string }) => host)], [true, here, here, "far", "far"]);
  assert.equal((await carts.json("status", "carts.0", "--log", log)).keyedServices, 1);
  assert.equal(await carts.json("query", ...node, "services.size"), 5);
  assert.match(await carts.text("log", ...node), /^0\/\d+ .*^3\/\d+ /ms);
  assert.equal((await carts.json("inspect", ...node, carts.keys[3]!)).running, true);
  const { id } = (await dead()).find(({ part }) => part === 3)!;
  assert.equal(await carts.text("dead", "drop", ...node, `3/${id}`), `dead letter 3/${id} is dropped\n`);

  assert.deepEqual(seriesOf(await carts.metricsOfAll(1), "maceken_dead_letters"), { 0: 1, 1: 1 });
  assert.deepEqual(seriesOf(await carts.metricsOfAll(2), "maceken_dead_letters"), { 2: 1, 3: 0 });
  assert.deepEqual(seriesOf(await carts.metricsOfAll(2), "maceken_part_up"), { 0: 1, 1: 1, 2: 1, 3: 1 });
  assert.equal((await carts.dashboard(3, { command: "overview" })).waiting.dead, 3);

  // A machine without parts reads the logs, and sends changes through the database.
  const outside = await carts.start(["status", ...node], third).ended;
  assert.match(
    outside.stdout,
    /^running +4 of 4 parts; 4 of them cannot be asked from here.*^ +3 +not asked +\d+ +far /ms,
  );
  const inThird = (await dead()).find(({ part }) => part === 2)!;
  const dropped = await carts.start(["dead", "drop", ...node, `2/${inThird.id}`], third).ended;
  assert.equal(dropped.stdout, `dead letter 2/${inThird.id} is dropped\n`, dropped.stderr);
  await carts.call(carts.keys[2]!, "trouble", "again");
  await until("three dead letters", async () => (await dead()).length === 3);

  other.child.kill("SIGSTOP");
  assert.deepEqual(seriesOf(await carts.metrics(0), "maceken_part_up"), { 0: 1, 1: 1, 2: 0, 3: 0 });
  await other.kill("SIGKILL");
  assert.match(await carts.text("status", ...node), /^running +2 of 4 parts\n.*^ +3 +stopped /ms);
  assert.deepEqual(await carts.json("dead", "drop", ...node, "--all"), {
    action: "drop",
    done: 3,
    cannotRun: 0,
    running: false,
  });
  assert.deepEqual(await dead(), []);
});
