/**
 * Goal: programs written for 0.2.0 do the same with the newest build, on the data that they have already. Method: as program-0.1.0.long.test.ts, with what
 * 0.2.0 has added: users, events, cancelled work, effects with rules, calls that are held, values of other classes, a service for each key.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { withoutSlowTurns } from "../lib/harness.ts";
import { releasesToRun } from "../fixtures/releases.ts";
import { freePorts } from "../lib/free-ports.ts";
import { eventually, type HttpAnswer, Installation, type RunningNode } from "../lib/installation.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const version = "0.2.0";
const newest = new Installation("newest", version);
const older = releasesToRun(version).map((release) => ({ release, installed: new Installation(release, version) }));

const rental = (node: RunningNode, method: string, args: readonly unknown[], headers = {}): Promise<HttpAnswer> =>
  node.post(`api/rental/${method}`, args, { "x-user": "keeper", ...headers });

/** What anybody asks of the rental. `who`: a customer nobody has seen before. */
async function customer(node: RunningNode, who: string): Promise<unknown[]> {
  const answers: unknown[] = [];
  const note = ({ status, body }: HttpAnswer): void => {
    const said = status < 400 ? body : [body.code, body.details?.code];
    answers.push(JSON.parse(JSON.stringify([status, said]).replaceAll(who, "WHO")));
  };
  const ask = async (method: string, ...args: unknown[]): Promise<void> => note(await rental(node, method, args));
  const isOut = async () => JSON.stringify((await rental(node, "look", [who])).body.shown).includes('"canoe","out"');

  for (const [method, ...args] of [
    ["giveBack", who, "dry"],
    ["cancel", who],
  ] as const) {
    const trip = rental(node, "lend", [who, "canoe"]);
    await eventually("a boat that is out", isOut);
    await ask(method, ...args);
    note(await trip);
  }
  await ask("lend", who, "raft");
  await ask("print", "nothing");
  await ask("print", `lost ${who}`);
  for (let i = 0; i < 2; i++) await ask("print", `ticket of ${who}`);
  for (const each of await Promise.all([1, 2, 3].map(() => rental(node, "paint", ["somebody"])))) note(each);
  await ask("remind", who);
  const log = async (): Promise<string[]> => (await rental(node, "look", [who])).body.log;
  await eventually("a timer and a continuation", async () => (await log()).length === 2);
  answers.push((await log()).map((line) => line.replace(who, "WHO")).sort());
  await ask("where");
  await ask("refuse");
  await ask("fill", `${who}@example.org`);
  await ask("order", `${who}@example.org`);
  await ask("order", `${who}@example.org`);
  note(await node.post("api/rental/where", []));
  return answers;
}

for (const { release, installed } of older)
  test(`two nodes of ${release.version} go on as nodes of the newest build, and answer as before`, async (t) => {
    const data = scratchDirectory("program");
    const [rentalPort, cartsPort] = (await freePorts(2)) as [number, number];
    const start = (build: Installation, name: string, own: number, peer: string): Promise<RunningNode> =>
      build.node(`${name}.ts`, name, join(data, name), "--listen", `127.0.0.1:${own}`, "--peer", peer);
    const startCarts = (build: Installation) => start(build, "carts", cartsPort, `rental=127.0.0.1:${rentalPort}`);
    const startRental = (build: Installation) => start(build, "rental", rentalPort, `carts=127.0.0.1:${cartsPort}`);

    let [node, carts] = await Promise.all([startRental(installed), startCarts(installed)]);
    const before = await customer(node, "ann");
    assert.deepEqual(before.slice(0, 2), [
      [200, null],
      [200, "WHO: canoe is back, dry"],
    ]);

    // Left to do: a trip, a call that is held, one that waits for the carts; and answers that are kept, a long one in a file.
    await carts.kill();
    const keyed = (method: string, ...args: unknown[]) =>
      rental(node, method, args, { "idempotency-key": `late ${method}` });
    const pending = [keyed("lend", "late", "ferry"), keyed("mend", "oar"), keyed("fill", "late@example.org")];
    for (const each of pending) each.catch(() => {});
    const long = await keyed("long", 300_000);
    const letters = async (build: Installation, ...args: string[]): Promise<string> => {
      const { stdout, stderr } = await build.start("dead", ...args, join(data, "rental"), "--json").ended;
      return stdout + stderr;
    };
    await eventually("a held call", async () => (await letters(installed, "ls")).includes("rental.mend"));
    await node.kill();

    [node, carts] = await Promise.all([startRental(newest), startCarts(newest)]);

    await t.test("the state is as it was", async () => {
      const { shown, nightly } = (await rental(node, "look", ["late"])).body;
      assert.deepEqual(shown, [
        ["canoe", "free", true, true, "/canoe", 1],
        ["ferry", "out", true, true, "/ferry", 1],
      ]);
      assert.equal(nightly, 0);
    });

    await t.test("a long answer is still kept", async () => {
      assert.deepEqual(await keyed("long", 300_000), long);
    });

    await t.test("calls that waited for an event and for the other node go on", async () => {
      await rental(node, "giveBack", ["late", "wet"]);
      assert.deepEqual(await keyed("lend", "late", "ferry"), { status: 200, body: "late: ferry is back, wet" });
      assert.deepEqual(await keyed("fill", "late@example.org"), { status: 200, body: 2 });
    });

    await t.test("the held call is listed, and can be tried again", async () => {
      await rental(node, "allow", []);
      assert.match(await letters(newest, "ls"), /rental\.mend/);
      await letters(newest, "retry", "--all");
      await eventually("the held call", async () => (await keyed("mend", "oar")).status === 200);
      assert.deepEqual(await keyed("mend", "oar"), { status: 200, body: "oar is mended" });
    });

    await t.test("a new customer gets the same answers", async () => {
      assert.deepEqual(await customer(node, "bob"), before);
    });

    await Promise.all([node.kill(), carts.kill()]);
  });

for (const [program, expected] of [
  ["own.ts", /"bob"\]\},401,200,true,.*,6,"mine","MK_UNAUTHENTICATED",2,null\]$/],
  ["tested.ts", /^\["reserved, mail to ann","reserved",2,"expired","complete",null,\[\],null,2\]$/],
] as const)
  test(`${program} says the same`, async () => {
    const said = await Promise.all(
      [...older.map(({ installed }) => installed), newest].map(async (build) => {
        const ended = await build.start("--import", "maceken/register", program, join(build.directory, "data/own"))
          .ended;
        return { ...ended, stderr: withoutSlowTurns(ended.stderr) };
      }),
    );
    assert.match(said[0]!.stdout.trim(), expected, said[0]!.stderr);
    for (const each of said) assert.deepEqual(each, said[0]);
  });

test("`maceken check` and `maceken simulate` find the same, and say it in the same fields", async () => {
  for (const command of ["check", "simulate"]) {
    const [now, ...before] = await Promise.all(
      [newest, ...older.map(({ installed }) => installed)].map(async (build) => {
        const { code, stdout, stderr } = await build.start(command, "world.ts", "--json").ended;
        assert.equal(code, 0, stderr);
        return JSON.parse(stdout);
      }),
    );
    for (const each of before) {
      for (const field of Object.keys(each)) assert.ok(field in now, `${command} --json: ${field}`);
      for (const field of ["end", "violation", "unreached", "neverRan"]) assert.deepEqual(now[field], each[field]);
    }
  }
});
