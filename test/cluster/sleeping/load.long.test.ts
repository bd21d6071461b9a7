/**
 * Goal: a node with more keys than its heap holds loses nothing when parts are killed, when it grows, and when another process takes it
 * over. Method: real processes with small heaps, under a load that wakes keys at random. The parts have ten times the keys
 * that would fit.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import type { Started } from "../../lib/harness.ts";
import { freePorts } from "../../lib/free-ports.ts";
import { findPostgres, PostgresServer } from "../../lib/postgres.ts";
import { until } from "../../lib/until.ts";
import { BankFolder, Customers, effort } from "./customers.ts";

const noteLength = 20_000;
const skip = findPostgres() === undefined && process.env["CI"] === undefined && "there is no PostgreSQL";

function assertNoTrouble(...processes: Started[]): void {
  for (const { stderr } of processes) assert.doesNotMatch(stderr, /heap out of memory|Assertion|MK_LOG_/);
}

test("four parts survive kills and a deployment, and grow to eight", async () => {
  const folder = new BankFolder();
  const [port] = await freePorts(1);
  const where = (data: string, parts: number): string[] => ["--data", data, "--parts", `${parts}`, "--http", `${port}`];
  const first = folder.runBank(where("data", 4));
  const customers = new Customers(await first.url(), 6_400 * effort, 100_000);
  await customers.openAccounts();
  customers.beginPayments();
  for (const part of [2, 0]) {
    await customers.goOn(300 * effort);
    const { parts } = JSON.parse((await folder.run("status", "data", "--json")).stdout);
    process.kill(parts[part].pid, "SIGKILL");
  }
  await customers.goOn(300 * effort);
  const second = folder.runBank([...where("data", 4), "--take-over"], { BANK_VERSION: "2" });
  await second.url();
  assert.equal((await first.ended).code, exitCode.ok);
  await customers.goOn(300 * effort);

  assert.equal((await second.kill("SIGTERM")).code, exitCode.ok);
  const restore = ["restore", "data", "grown", "--parts", "8", "--retire", "data"];
  const grown = await folder.start(restore, { NODE_OPTIONS: "--max-old-space-size=96" }).ended;
  assert.equal(grown.code, exitCode.ok, grown.stderr);
  const third = folder.runBank(where("grown", 8), { BANK_VERSION: "2" });
  await third.url();
  await customers.check();
  await third.kill("SIGTERM");
  assertNoTrouble(first, second, third);
});

test("a take-over fails and the next one succeeds, while keys stream through the heap", async () => {
  const folder = new BankFolder();
  const [port] = await freePorts(1);
  const where = ["--data", "data", "--http", `${port}`, "--take-over"];
  const processes = [folder.runBank(where)];
  const customers = new Customers(await processes[0]!.url(), 2_000 * effort, noteLength);
  await customers.openAccounts();
  customers.beginPayments();
  for (let round = 0; round < effort; round++) {
    const old = processes.at(-1)!;
    await customers.goOn(300);
    await folder.runBank(where, { BANK_DIES: "1" }).ended;
    await old.until(/has ended before it began: this one goes on/, "stderr");
    await customers.goOn(300);
    processes.push(folder.runBank(where));
    await processes.at(-1)!.url();
    assert.equal((await old.ended).code, exitCode.ok);
  }
  await customers.check();
  await processes.at(-1)!.kill("SIGTERM");
  assertNoTrouble(...processes);
});

test("a standby reads sleeping keys in a small heap, and takes over from an owner that is killed", {
  skip,
}, async (t) => {
  const folder = new BankFolder();
  const server = await PostgresServer.create();
  t.after(() => server.remove());
  const log = `${server.url}?copies=1`;
  const [ownerPort, standbyPort] = await freePorts(2);
  const standbyUrl = `http://127.0.0.1:${standbyPort}`;
  const owner = folder.runBank(["--log", log, "--http", `${ownerPort}`]);
  const accounts = 1_500;
  const customers = new Customers(await owner.url(), accounts, noteLength);
  await customers.openAccounts();
  const standby = folder.runBank(["--log", log, "--http", `${standbyPort}`, "--standby-reads"]);
  await standby.until(/this process is a standby/, "stderr");
  customers.beginPayments();
  for (let round = 0; round < 12 * effort; round++) {
    await customers.goOn(200);
    const at = (round * 997) % accounts;
    await until(
      "the standby answers",
      async () => (await customers.tryRead(standbyUrl, at))?.notes === noteLength,
      () => standby.stderr,
    );
  }
  await owner.kill("SIGKILL");
  customers.url = standbyUrl;
  await customers.goOn(300);
  await customers.check();
  await standby.kill("SIGTERM");
  assertNoTrouble(owner, standby);
});
