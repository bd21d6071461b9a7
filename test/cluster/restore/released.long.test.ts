/**
 * Goal: the data of a released version move and grow into parts, and a crash in the first start of the parts changes nothing. Method:
 * kept data with pending work of every kind, whose log has the class with two lists of private fields. The newest build finishes the
 * work in one piece and in parts.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { clockOfOlderData, olderData, writersOf } from "../../fixtures/older-data.ts";
import { releases, unpackData } from "../../fixtures/releases.ts";
import { Installation } from "../../lib/installation.ts";
import { entries, keys } from "./restoring.ts";

/** `finish` as in restoring.ts. A number instead: kills the process at that note. */
const drive = `import { setTimeout as delay } from "node:timers/promises";
import { startNode } from "maceken";
import app, { world } from "./accounts.ts";
const [what, data, parts] = process.argv.slice(2);
const keys = ${JSON.stringify(keys)};
let notes = 0;
const onNote = () => void (++notes === Number(what) && process.kill(process.pid, "SIGKILL"));
const node = await startNode({ app, name: "accounts", data, onNote, ...(parts && { parts: Number(parts) }) });
const ask = async (key, method, ...args) => {
  for (const idempotencyKey = String(Math.random()); ; await delay(20))
    try { return await node.client(key, parts && { idempotencyKey })[method](...args); }
    catch (error) { if (error.code !== "MK_HELD_BACK") throw error; }
};
if (what === "finish") {
  for (const key of keys) await ask(key, "release");
  const look = () => Promise.all(keys.map(async (key) => ({ ...(await ask(key, "look")), hooks: undefined })));
  // A held call waits for an operator, and the call to the absent node for that node.
  const own = (all) => all.map((each) => ({ ...each, journal: each.journal.filter((line) => !/^(?:fragile|absent)/.test(line)) }));
  const due = ${entries - 2};
  const deadline = Date.now() + 120_000;
  while (own(await look()).some(({ journal }) => journal.length < due)) {
    if (Date.now() > deadline) throw new Error("the work does not end: " + JSON.stringify(await look()));
    await delay(20);
  }
  console.log(JSON.stringify([own(await look()), world.effects.toSorted()]));
  console.error((await look()).flatMap(({ journal }) => journal.filter((line) => line.startsWith("absent")))[0] ?? "open");
}
process.kill(process.pid, "SIGKILL");
`;

const newest = new Installation("newest", "0.2.0");

writeFileSync(join(newest.directory, "drive.ts"), drive);
Object.assign(newest.env, clockOfOlderData());

for (const writer of writersOf("accounts"))
  test(`the keyed data of ${writer} grow into parts, and move`, async () => {
    delete newest.env["IS_OPEN"];
    const kept = olderData("accounts", writer);
    const at = (name: string): string => join(kept, name);
    const run = (what: string, data: string, ...parts: string[]) =>
      newest.start("--import", "maceken/register", "drive.ts", what, at(data), ...parts).ended;
    for (const [target, parts] of [
      ["whole", "1"],
      ["parts", "4"],
    ] as const)
      assert.equal(
        (await newest.start("restore", at("killed"), at(target), "--parts", parts, "--run-effects").ended).stderr,
        "",
      );
    const move = (from: string) => newest.start("restore", at(from), at("moved"), "--retire", at(from)).ended;
    assert.match((await move("killed")).stderr, /does not end with a clean stop/);
    assert.equal((await move("stopped")).code, 0);
    assert.match((await run("nothing", "stopped")).stderr, /MK_DIRECTORY_BACKUP/);

    for (const note of ["1", "2", "4", "nothing"]) assert.equal((await run(note, "parts", "4")).stderr, "");
    newest.env["IS_OPEN"] = "1";
    const whole = await run("finish", "whole");
    assert.match(whole.stdout, /"sum":11,"first":77/, whole.stderr);
    assert.equal(whole.stderr, "open\n");
    assert.deepEqual(await run("finish", "moved"), whole);
    // A call does not outlast a restore that moves its key to another part.
    assert.deepEqual(await run("finish", "parts", "4"), { ...whole, stderr: "absent MK_PEER_LOST\n" });
  });

test("data without keys are refused", async () => {
  const data = unpackData(releases()[0].path("data"), join(newest.directory, "first"));
  const { stderr } = await newest.start("restore", data, "--parts", "2", "--dry-run").ended;
  assert.match(stderr, /has no keyed services|MK_IDENTITY_MISSING/);
});
