/**
 * Goal: what an app without `defaults`, or with an older value, has stored opens whole and goes on, and such an app is deployed without a failed
 * request. Method: the package of 0.9.0 runs the old program; the newest build runs it after the upgrade steps.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { Adders, keysOf } from "../cli/run-parts.ts";
import { operate } from "../fixtures/clubs-at-work.ts";
import { ask, eventuallyAnswers } from "../fixtures/library-at-work.ts";
import { releasesSince } from "../fixtures/releases.ts";
import { eventually, Installation, type RunningNode } from "../lib/installation.ts";
import { writeFiles } from "../lib/consumer-project.ts";
import { freePorts } from "../lib/free-ports.ts";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { factoryProgram, type OlderDefaults, upgradedProgram } from "./older-program.ts";

const released = new Installation(releasesSince("0.9.0")[0]!, "0.1.0");
const newest = new Installation("newest", "0.1.0");
writeFiles(newest.directory, { "shop.ts": upgradedProgram });

/** Each is a key of another class. */
const cartsOf = (state: "awake" | "asleep"): string[] => [state, `gift-${state}`, `wishes-${state}`];

/** Leaves the shop with all that `older-program.ts` can store. Its keys sleep, except for three carts. */
async function leaveWork(start: (env: Record<string, string>) => Promise<RunningNode>, data: string): Promise<void> {
  // In development, keys fall asleep whenever the node is idle.
  let shop = await start({ NODE_ENV: "development" });
  for (const key of cartsOf("asleep")) await ask(shop, `${key}/add`, [2], `add to ${key}`);
  await ask(shop, "teams/red/open");
  for (const [id, text] of Object.entries({ a: "O'Brien", b: "Smith", c: "Room 007" }))
    await ask(shop, `teams/red/notes/${id}/write`, [text]);
  await ask(shop, "teams/nobody/notes/old/write", ["no owner"]);
  await ask(shop, "teams/red/review");
  await eventuallyAnswers(shop, "teams/red/reviewed", ["a"]);
  assert.equal(await ask(shop, "asleep/total", [], "read"), 2);
  for (const id of ["kept", "broken"]) shop.post("asleep/promise", [id], { "idempotency-key": id }).catch(() => {});
  await eventuallyAnswers(shop, "asleep/promised", 2);
  await eventually("the keys sleep", async () => (await operate(released, "status", data)).sleep?.asleep === 8);
  await shop.kill();

  shop = await start({});
  for (const key of cartsOf("awake")) await ask(shop, `${key}/add`, [2], `add to ${key}`);
  await ask(shop, "desk/begin");
  await ask(shop, "desk/stop");
  await eventuallyAnswers(shop, "desk/look", { waiting: ["clean-up", "refund"], done: ["refund asked"] });
  await shop.kill();
}

async function finishKeys(shop: RunningNode): Promise<void> {
  for (const state of ["awake", "asleep"] as const)
    for (const [at, key] of cartsOf(state).entries()) {
      assert.equal(await ask(shop, `${key}/add`, [2], `add to ${key}`), 2, "the answer is kept");
      assert.equal(await ask(shop, `carts/${key}/add`, [1]), 3);
      assert.equal(await ask(shop, `${key}/sort`), ["cart", "gift", "wishes"][at]);
    }
  assert.equal(await ask(shop, "gift-asleep/wrap"), "wrapped");
  assert.equal(await ask(shop, "wishes-asleep/share"), "shared");

  await ask(shop, "asleep/settle");
  assert.equal(await ask(shop, "asleep/promise", ["kept"], "kept"), "kept");
  assert.equal((await shop.post("asleep/promise", ["broken"], { "idempotency-key": "broken" })).body.message, "broken");

  assert.equal(await ask(shop, "teams/nobody/notes/old/write", ["still here"]), "no owner");
  assert.equal((await shop.post("teams/nobody/notes/new/write", ["refused"])).status, 404);
}

async function finishLists(shop: RunningNode, defaults: OlderDefaults): Promise<void> {
  for (const [search, id] of Object.entries({ obrien: "a", brien: "a", smith: "b", 7: "c" }))
    assert.deepEqual(await ask(shop, "teams/red/find", [search]), [id], search);
  await ask(shop, "teams/red/notes/d/write", ["late"]);
  await ask(shop, "teams/red/goOn");
  // A loop that has begun without a fixed end follows new rows.
  await eventuallyAnswers(shop, "teams/red/reviewed", [..."abc", ...(defaults === undefined ? "d" : ""), "end"]);
}

for (const defaults of [undefined, "0.6", "0.7", "0.8"] as const)
  test(`all that an app with ${defaults === undefined ? "no defaults" : `the defaults "${defaults}"`} has stored goes on`, async () => {
    writeFiles(released.directory, { "shop.ts": factoryProgram(defaults) });
    const root = scratchDirectory("older-defaults");
    const data = join(root, "shop");
    const [port] = await freePorts(1);
    const startDepot = (build: Installation) =>
      build.node("shop.ts", "depot", join(root, "depot"), "--listen", `127.0.0.1:${port}`, "--accept", "any");
    const startShop = (build: Installation, env: Record<string, string> = {}): Promise<RunningNode> => {
      Object.assign(build.env, env);
      const started = build.node("shop.ts", "shop", data, "--peer", `depot=127.0.0.1:${port}`);
      for (const name of Object.keys(env)) delete build.env[name];
      return started;
    };
    const yearly = async (build: Installation): Promise<unknown[]> =>
      (await operate(build, "timers", "ls", data))
        .filter(({ name }: any) => name === "yearly")
        .map(({ dueAt }: any) => dueAt);

    let depot = await startDepot(released);
    await leaveWork((env) => startShop(released, env), data);
    const dueBefore = await yearly(released);
    assert.equal(dueBefore.length, 1);

    const shop = await startShop(newest);
    await finishKeys(shop);
    assert.equal(
      await ask(shop, "asleep/total", [], "read"),
      defaults === undefined ? 2 : 3,
      "a stored answer of a read stays",
    );
    await finishLists(shop, defaults);

    // One call is answered by the old depot, and the other after its update.
    await eventuallyAnswers(depot, "first/promised", 1);
    await eventuallyAnswers(depot, "second/promised", 1);
    await ask(depot, "first/settle");
    await depot.kill();
    depot = await startDepot(newest);
    await ask(depot, "second/settle");

    await ask(shop, "desk/release");
    const cancelled = defaults === "0.8" ? "join MK_CANCELLED" : "join rejected,rejected";
    const done = [
      "first kept",
      cancelled,
      "mail 1",
      "mail 2",
      "mail 3",
      "refund asked",
      "refund paid",
      "second kept",
      "sold out",
    ];
    await eventuallyAnswers(shop, "desk/look", { waiting: [], done });
    assert.deepEqual(await yearly(newest), dueBefore);
    const ticks = await ask(shop, "desk/ticked");
    await eventually("the named timer fires", async () => (await ask(shop, "desk/ticked")) > ticks);
    assert.deepEqual(await operate(newest, "dead", "ls", data), []);
    await Promise.all([shop.kill(), depot.kill()]);
  });

const skip = findPostgres() === undefined && process.env["CI"] === undefined && "PostgreSQL is not installed";

for (const place of ["a directory", "parts", "a database"] as const)
  test(`no request fails while an app without defaults in ${place} is taken over`, {
    skip: place === "a database" && skip,
  }, async (t) => {
    writeFiles(released.directory, { "shop.ts": factoryProgram(undefined) });
    const options = place === "parts" ? ["--parts", "2"] : [];
    if (place === "a database") {
      const server = await PostgresServer.create({ fsync: "off" });
      t.after(() => server.remove());
      options.push("--log", `${server.url}?copies=1`);
    }
    const data = place === "a database" ? undefined : join(scratchDirectory("older-defaults"), "shop");
    const old = await released.node("shop.ts", "shop", data, ...options);
    const keys = keysOf(2);
    for (const key of keys) await eventuallyAnswers(old, `${key}/total`, 0);
    const adders = new Adders(`http://127.0.0.1:${(old.ready["http"] as { port: number }).port}`, keys);
    await adders.goOn();
    const next = await newest.node("shop.ts", "shop", data, ...options, "--take-over");
    // With a database, the old process forwards until it is stopped.
    if (place !== "a database") assert.equal((await old.process.ended).code, 0);
    await adders.goOn();
    await adders.check();
    await Promise.all([old.kill(), next.process.kill("SIGTERM")]);
  });
