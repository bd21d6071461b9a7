/**
 * Goal: with the log in PostgreSQL, sleeping keys survive failovers in the middle of sweeps and merges, a machine fetches only
 * the files that it lacks, and backups and restores have them all. Method: real processes; each "machine" has its own TMPDIR.
 */
import assert from "node:assert/strict";
import { mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { after, before, describe, test } from "node:test";
import type { Started } from "../lib/harness.ts";
import { orderCount, Shop } from "../cli/sleeping-shop.ts";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { until } from "../lib/until.ts";

function machine(shop: Shop, name: string): Record<string, string> {
  mkdirSync(join(shop.path, name), { recursive: true });
  return { TMPDIR: join(shop.path, name) };
}

describe("sorted files in PostgreSQL", { skip: findPostgres() === undefined && !process.env["CI"] }, () => {
  let server: PostgresServer;
  before(async () => {
    server = await PostgresServer.create({ fsync: "off" });
  });
  after(() => server.remove());

  async function newLog(schema: string): Promise<string[]> {
    await server.run(`CREATE SCHEMA ${schema}`);
    return ["--log", `${server.url}?copies=1&options=-csearch_path=${schema}`];
  }

  async function filesIn(schema: string): Promise<string[]> {
    const rows = await server.run(`SELECT name FROM ${schema}.maceken_files WHERE name LIKE 'sorted-%' ORDER BY name`);
    return rows.map(({ name }) => name as string);
  }

  test("failovers during merges lose nothing, and a standby follows and drops files", async () => {
    const shop = new Shop();
    shop.orderBytes = 100_000;
    const log = await newLog("failovers");
    let owner = await shop.up(log, machine(shop, "machine-0"));
    await shop.writeSome(orderCount);
    for (let round = 1; round <= 3; round++) {
      const name = `machine-${round % 2}`;
      const standby: Started = shop.launch(log, machine(shop, name));
      await standby.until(/this process is a standby/, "stderr");
      await shop.writeSome(20);
      await shop.text("compact", "shop", ...log);
      const namesOnStandby = (): string[] => shop.sortedFiles(name).map((path) => basename(path));
      await until(
        "the standby has the same files",
        async () => String(await filesIn("failovers")) === String(namesOnStandby()),
      );
      await shop.whileWriting(async () => {
        const last = (await filesIn("failovers")).at(-1)!;
        const compacting = shop.ask("compact", "shop", ...log);
        await until("a new file is being written", async () => (await filesIn("failovers")).at(-1)! > last);
        await owner.kill("SIGKILL");
        await compacting;
      });
      shop.url = await standby.url();
      owner = standby;
      await shop.assertOrders(shop.written);
    }
    await shop.text("verify", "shop", ...log);
    await owner.kill("SIGTERM");
    await shop.text("verify", "shop", ...log);
  });

  test("a machine keeps its files for its next start, unless they differ or it has restarted", async () => {
    const shop = new Shop();
    const log = await newLog("restarts");
    const env = machine(shop, "machine");
    const first = await shop.up(log, env);
    await shop.writeSome(orderCount);
    await shop.text("compact", "shop", ...log);
    await first.kill("SIGTERM");
    const [path] = shop.sortedFiles("machine") as [string];
    const content = readFileSync(path);
    const isFetchedAgain = async (signal: NodeJS.Signals): Promise<boolean> => {
      const { mtimeMs } = statSync(path);
      const node = await shop.up(log, { ...env, NODE_ENV: "production" });
      await shop.assertOrders(shop.written);
      await node.kill(signal);
      assert.deepEqual(readFileSync(path), content);
      return statSync(path).mtimeMs !== mtimeMs;
    };
    assert.equal(await isFetchedAgain("SIGKILL"), false);
    assert.equal(await isFetchedAgain("SIGTERM"), false);
    writeFileSync(path, content.subarray(0, -1));
    assert.equal(await isFetchedAgain("SIGTERM"), true);
    writeFileSync(path, Buffer.alloc(content.length));
    assert.equal(await isFetchedAgain("SIGTERM"), true);
    writeFileSync(join(path, "../maceken.boot"), "another boot");
    assert.equal(await isFetchedAgain("SIGTERM"), true);
  });

  test("an interrupted download continues, and a command on another machine fetches what it reads", async () => {
    const shop = new Shop();
    shop.orderBytes = 100_000;
    const log = await newLog("downloads");
    const env = machine(shop, "machine");
    const first = await shop.up(log, env);
    await shop.writeSome(orderCount);
    await until(
      "all orders sleep",
      async () => (await shop.json("status", "shop", ...log)).sleep?.asleep === orderCount,
    );
    await shop.text("compact", "shop", ...log);
    await first.kill("SIGTERM");
    const [path] = shop.sortedFiles("machine") as [string];
    const content = readFileSync(path);
    // The changed byte shows that the beginning is not fetched again. A start checks the first and the last 512 KiB of
    // what it keeps, and fetches the commit with the cut again, which has up to 3.5 MiB in a busy process.
    const at = 600 * 1024;
    const cut = 5 * 1024 * 1024;
    assert.ok(content.length > cut);
    const expected = Buffer.from(content).fill(content[at]! ^ 1, at, at + 1);
    writeFileSync(path, expected.subarray(0, cut));
    await (await shop.up(log, { ...env, NODE_ENV: "production" })).kill("SIGTERM");
    assert.ok(readFileSync(path).equals(expected));

    // A command that fetched this piece of the file would fail, because it cannot be written at that position.
    const spoil = `UPDATE downloads.maceken_pieces SET position = 2 ^ 62 WHERE (file, seq, part) = (
      SELECT file, seq, part FROM downloads.maceken_pieces NATURAL JOIN downloads.maceken_files
      WHERE name LIKE 'sorted-%' AND position > 0 ORDER BY seq, part LIMIT 1)`;
    const sum = "[...services.values()].reduce((sum, { text }) => sum + text.length, 0)";
    assert.equal(await shop.text("query", "shop", sum, ...log), `${orderCount * shop.orderBytes}\n`);
    await server.run(spoil);
    assert.match(await shop.text("inspect", "shop", "orders/7", ...log), /7:7 7:7/);
    assert.notEqual((await shop.ask("verify", "shop", ...log)).code, 0);
  });

  for (const parts of ["1", "2"])
    test(`${parts} part(s) are backed up while they run and when they have stopped, and restored into a database`, async () => {
      const shop = new Shop();
      shop.orderBytes = 200_000;
      const log = await newLog(`backups_${parts}`);
      const node = await shop.up([...log, "--parts", parts], machine(shop, "old"));
      await shop.writeSome(orderCount);
      const written = { running: shop.written, stopped: 0 };
      await shop.whileWriting(() => shop.text("backup", "shop", "running", ...log));
      await node.kill("SIGTERM");
      written.stopped = shop.written;
      await shop.text("backup", "shop", "stopped", ...log);
      assert.match(await shop.text("status", "shop", ...log), /^running +no\b/);
      for (const [backup, atLeast] of Object.entries(written)) {
        const target = await newLog(`${backup}_${parts}`);
        await shop.text("restore", backup, "shop", ...target);
        const restored = await shop.up([...target, "--parts", parts], machine(shop, `${backup}-machine`));
        await shop.assertOrders(atLeast);
        await restored.kill("SIGTERM");
      }
    });
});
