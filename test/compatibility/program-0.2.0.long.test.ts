/**
 * Goal: programs written for 0.2.0 do the same with the newest build, on the data that they have already. Method: as program-0.1.0.long.test.ts, with what
 * 0.2.0 has added: users, events, cancelled work, effects with rules, calls that are held, values of other classes, a service for each key.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { withoutSlowTurns } from "../lib/harness.ts";
import { clockOfOlderData, olderData, recordedAnswers } from "../fixtures/older-data.ts";
import { lastRelease } from "../fixtures/releases.ts";
import { eventually, type HttpAnswer, Installation, type RunningNode } from "../lib/installation.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const version = "0.2.0";
const newest = new Installation("newest", version);
Object.assign(newest.env, clockOfOlderData());
const recorded = recordedAnswers("program-0.2.0");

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

test("two nodes of 0.2.0 go on as nodes of the newest build, and answer as before", async (t) => {
  const data = olderData("program-0.2.0", version);
  const [rentalPort, cartsPort] = (await freePorts(2)) as [number, number];
  const start = (name: string, own: number, peer: string): Promise<RunningNode> =>
    newest.node(`${name}.ts`, name, join(data, name), "--listen", `127.0.0.1:${own}`, "--peer", peer);
  const [node, carts] = await Promise.all([
    start("rental", rentalPort, `carts=127.0.0.1:${cartsPort}`),
    start("carts", cartsPort, `rental=127.0.0.1:${rentalPort}`),
  ]);
  // Left to do: a trip, a call that is held, one that waits for the carts; and answers that are kept, a long one in a file.
  const keyed = (method: string, ...args: unknown[]) =>
    rental(node, method, args, { "idempotency-key": `late ${method}` });
  const letters = async (...args: string[]): Promise<string> => {
    const { stdout, stderr } = await newest.start("dead", ...args, join(data, "rental"), "--json").ended;
    return stdout + stderr;
  };

  await t.test("the state is as it was", async () => {
    const { shown, nightly } = (await rental(node, "look", ["late"])).body;
    assert.deepEqual(shown, [
      ["canoe", "free", true, true, "/canoe", 1],
      ["ferry", "out", true, true, "/ferry", 1],
    ]);
    assert.equal(nightly, 0);
  });

  await t.test("a long answer is still kept", async () => {
    assert.deepEqual(await keyed("long", 300_000), { status: 200, body: "0123456789".repeat(30_000) });
  });

  await t.test("calls that waited for an event and for the other node go on", async () => {
    await rental(node, "giveBack", ["late", "wet"]);
    assert.deepEqual(await keyed("lend", "late", "ferry"), { status: 200, body: "late: ferry is back, wet" });
    assert.deepEqual(await keyed("fill", "late@example.org"), { status: 200, body: 2 });
  });

  await t.test("the held call is listed, and can be tried again", async () => {
    await rental(node, "allow", []);
    assert.match(await letters("ls"), /rental\.mend/);
    await letters("retry", "--all");
    await eventually("the held call", async () => (await keyed("mend", "oar")).status === 200);
    assert.deepEqual(await keyed("mend", "oar"), { status: 200, body: "oar is mended" });
  });

  await t.test("a new customer gets the same answers", async () => {
    assert.deepEqual(await customer(node, "bob"), recorded.customer);
  });

  await Promise.all([node.kill(), carts.kill()]);
});

for (const [program, expected] of [
  ["own.ts", recorded.own],
  ["tested.ts", ["reserved, mail to ann", "reserved", 2, "expired", "complete", null, [], null, 2]],
] as const)
  test(`${program} says the same`, async () => {
    const { stdout, stderr } = await new Installation("newest", version).start(
      "--import",
      "maceken/register",
      program,
      join(scratchDirectory("own"), "data"),
    ).ended;
    assert.equal(withoutSlowTurns(stderr), "");
    assert.deepEqual(JSON.parse(stdout), expected);
  });

test("`maceken check` and `maceken simulate` find the same as in the last release, and say it in the same fields", async () => {
  for (const command of ["check", "simulate"]) {
    const [now, ...before] = await Promise.all(
      (["newest", lastRelease()] as const).map(async (each) => {
        const build = new Installation(each, version);
        const { code, stdout, stderr } = await build.start(command, "world.ts", "--json").ended;
        assert.equal(code, 0, stderr);
        return JSON.parse(stdout);
      }),
    );
    for (const each of before) {
      // `cores` went with `--cores`, which had no effect.
      for (const field of Object.keys(each).filter((name) => name !== "cores"))
        assert.ok(field in now, `${command} --json: ${field}`);
      for (const field of ["end", "violation", "unreached", "neverRan"]) assert.deepEqual(now[field], each[field]);
    }
  }
});
