/**
 * Goal: a node in parts goes on while machines join, leave and die, the database fails over, and versions change; each request with an
 * idempotency key runs once (K1, K10). Method: the published command under light load, on a primary with a synchronous replica.
 */
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { lostMs } from "#maceken/node/discovery/machines-table.js";
import { createPair, findPostgres, type PostgresPair, replicate } from "../lib/postgres.ts";
import { Machines } from "./machines-world.ts";

describe("several machines", { skip: findPostgres() === undefined && process.env["CI"] === undefined }, () => {
  let pair: PostgresPair;
  before(async () => {
    pair = await createPair({ fsync: "off" });
  });
  after(() => Promise.all([pair.primary.remove(), pair.replica.remove()]));

  test("a deployment is tried on all parts first, moves all of them, and can be taken back", async (t) => {
    const machines = new Machines(t, pair.url, "deployed", 4);
    const old = await machines.start("1");
    await machines.shared(old);
    machines.load();
    await machines.call(`/${machines.keyOf(3)}/spoil`, "spoil");
    const picky = await (await machines.start("picky")).process.ended;
    assert.equal(picky.code, exitCode.appFailed, picky.stderr);
    assert.match(picky.stderr, /MK_UPGRADE_FAILED: part 3 of deployed would not start, so no part was changed/);
    assert.doesNotMatch(old.process.stderr, /joined|moves/);

    machines.longestMs();
    const newer = await machines.start("2");
    await machines.shared(newer);
    t.diagnostic(`a deployment: clients waited ${machines.longestMs()} ms at most`);
    assert.equal((await old.process.kill("SIGTERM")).code, exitCode.ok);
    const refused = async (...more: string[]): Promise<void> =>
      assert.match((await (await machines.start("1", ...more)).process.ended).stderr, /MK_VERSION_LOWER/);
    await Promise.all([refused(), refused("--take-back-from", "2")]);
    await newer.process.kill("SIGTERM");
    await refused();
    await machines.shared(await machines.start("1", "--take-back-from", "2"));
    await machines.end();
  });

  test("if the only new machine dies in a deployment, the operator is told what to do", async (t) => {
    const machines = new Machines(t, pair.url, "halfway", 4);
    const old = await machines.start("1");
    await machines.shared(old);
    machines.load();
    const newer = await machines.start("2");
    await newer.process.until(/upgraded from version 1 to 2/, "stderr");
    await machines.kill(newer);
    await old.process.until(/of halfway cannot run[^]*Start version 2 on any machine/, "stderr");
    await machines.shared(await machines.start("2"));
    await machines.end();
  });

  test("a machine beyond the number of parts follows one", async (t) => {
    const machines = new Machines(t, pair.url, "few", 2);
    const three = await Promise.all([machines.start("1"), machines.start("1"), machines.start("1")]);
    await machines.shared(...three);
    await machines.end();
  });

  test("machines join, die and leave, and the database fails over", async (t) => {
    const machines = new Machines(t, pair.url, "lively", 4);
    const waited = (what: string): void => t.diagnostic(`${what}: clients waited ${machines.longestMs()} ms at most`);
    const first = await machines.start("1");
    await machines.shared(first);
    machines.load();
    const [second, third] = [await machines.start("1"), await machines.start("1")];
    await machines.shared(first, second, third);
    waited("two machines join");
    await machines.kill(first);
    await second.process.until(/a machine of lively is lost/, "stderr");
    await machines.shared(second, third);
    waited("a machine dies");

    await pair.primary.stop();
    await delay(lostMs + 1_000);
    await pair.primary.start();
    await machines.shared(second, third);
    assert.equal((await second.process.kill("SIGTERM")).code, exitCode.ok);
    await third.process.until(/a machine has left lively/, "stderr");
    await machines.shared(third);
    waited("the database is away, and a machine leaves before its replica is back");

    await pair.primary.stop();
    pair.replica.promote();
    await pair.primary.remove();
    pair = { ...pair, primary: await replicate(pair.replica, { fsync: "off" }, pair.primary.port) };
    await machines.shared(third, await machines.start("1"));
    await machines.end();
  });
});
