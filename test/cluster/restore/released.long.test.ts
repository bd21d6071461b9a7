/**
 * Goal: the data of a released version move and grow into parts, a crash in the first start of the parts changes nothing, and a version without
 * parts refuses to open one. Method: the real release leaves work of every kind pending; the newest build finishes it in one piece and in parts.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { noDefaults } from "../../lib/defaults.ts";
import { Installation } from "../../lib/installation.ts";
import { releases, releasesSince, unpackData } from "../../fixtures/releases.ts";
import { moduleTextWith } from "../../lib/module-text.ts";
import { entries, keys } from "./restoring.ts";

const accounts = moduleTextWith(new URL("accounts.ts", import.meta.url), noDefaults);

/** `begin` and `finish` as in restoring.ts. A number instead: kills the process at that note. */
const drive = `import { setTimeout as delay } from "node:timers/promises";
import { startNode } from "maceken";
import { accountsApp, world } from "./accounts.ts";
const [what, data, version, parts] = process.argv.slice(2);
const keys = ${JSON.stringify(keys)};
let notes = 0;
const onNote = () => void (++notes === Number(what) && process.kill(process.pid, "SIGKILL"));
const node = await startNode({ app: accountsApp(Number(version)), name: "accounts", data, onNote, ...(parts && { parts: Number(parts) }) });
const ask = async (key, method, ...args) => {
  for (const idempotencyKey = String(Math.random()); ; await delay(20))
    try { return await node.client(key, parts && { idempotencyKey })[method](...args); }
    catch (error) { if (error.code !== "MK_HELD_BACK") throw error; }
};
if (what === "begin") {
  for (const [at, key] of keys.entries()) await ask(key, "add", at), await ask(key, "begin", keys[(at + 1) % keys.length]);
  while (world.effects.length < keys.length) await delay(20);
} else if (what === "stop") await node.stop();
else if (what === "finish") {
  for (const key of keys) await ask(key, "release");
  const look = () => Promise.all(keys.map(async (key) => ({ ...(await ask(key, "look")), hooks: undefined })));
  // A held call waits for an operator.
  const own = (all) => all.map((each) => ({ ...each, journal: each.journal.filter((line) => !line.startsWith("fragile")) }));
  // After a move, the call to the absent node stays open.
  const due = data.endsWith("moved") ? ${entries - 2} : ${entries - 1};
  const deadline = Date.now() + 120_000;
  while (own(await look()).some(({ journal }) => journal.length < due)) {
    if (Date.now() > deadline) throw new Error("the work does not end: " + JSON.stringify(await look()));
    await delay(20);
  }
  console.log(JSON.stringify([own(await look()), world.effects.toSorted()]));
}
process.kill(process.pid, "SIGKILL");
`;

const newest = new Installation("newest", "0.2.0");

for (const release of releasesSince("0.2.0"))
  test(`the keyed data of ${release.version} grow into parts, and move`, async () => {
    const old = new Installation(release, "0.2.0");
    delete newest.env["IS_OPEN"];
    const at = (name: string): string => join(old.directory, name);
    const run = (build: Installation, ...args: string[]) =>
      build.start("--import", "maceken/register", "drive.ts", args[0]!, at(args[1]!), ...args.slice(2)).ended;
    for (const { directory } of [old, newest]) {
      writeFileSync(join(directory, "drive.ts"), drive);
      writeFileSync(join(directory, "accounts.ts"), accounts);
    }
    assert.equal((await run(old, "begin", "data", "1")).stderr, "");
    // The log then has the class with two lists of private fields.
    for (const { directory } of [old, newest])
      writeFileSync(join(directory, "accounts.ts"), accounts.replace("  #sum = 0;", "  #first = 77;\n$&"));
    assert.equal((await run(old, "nothing", "data", "2")).stderr, "");

    for (const [target, parts] of [
      ["whole", "1"],
      ["parts", "4"],
    ] as const)
      assert.equal((await newest.start("restore", at("data"), at(target), "--parts", parts).ended).stderr, "");
    const move = await newest.start("restore", at("data"), at("moved"), "--retire", at("data")).ended;
    assert.match(move.stderr, /does not end with a clean stop/);
    assert.equal((await run(old, "stop", "data", "2")).stderr, "");
    assert.equal((await newest.start("restore", at("data"), at("moved"), "--retire", at("data")).ended).code, 0);
    assert.match((await run(old, "nothing", "data", "2")).stderr, /MK_DIRECTORY_BACKUP/);
    if (release.hasParts) assert.equal((await run(old, "nothing", "parts", "2", "4")).stderr, "");
    else {
      assert.match((await run(old, "nothing", "parts/part-0", "2")).stderr, /MK_DIRECTORY_FORMAT/);
      assert.match((await run(old, "nothing", "parts", "2")).stderr, /MK_DIRECTORY_FOREIGN/);
    }

    for (const note of ["1", "2", "4", "nothing"])
      assert.equal((await run(newest, note, "parts", "3", "4")).stderr, "");
    newest.env["IS_OPEN"] = "1";
    const whole = await run(newest, "finish", "whole", "3");
    assert.match(whole.stdout, /"sum":11/, whole.stderr);
    assert.deepEqual(await run(newest, "finish", "parts", "3", "4"), whole);
    const moved = await run(newest, "finish", "moved", "3");
    assert.equal(moved.stdout, whole.stdout.replaceAll('"absent MK_PEER_LOST",', ""), moved.stderr);
  });

test("data without keys are refused", async () => {
  const data = unpackData(releases()[0].path("data"), join(newest.directory, "first"));
  const { stderr } = await newest.start("restore", data, "--parts", "2", "--dry-run").ended;
  assert.match(stderr, /has no keyed services|MK_IDENTITY_MISSING/);
});
