/**
 * Goal: programs written for 0.6.0 do the same with the newest build, on the data that they have already, and can go back. Method: the last release and
 * the newest build take turns on one directory, and are killed. The newest build runs the program with other names for a method and two variables,
 * so it has to understand the flows and the stamps that the release has stored.
 */
import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { operate } from "../fixtures/clubs-at-work.ts";
import { ask, eventuallyAnswers } from "../fixtures/library-at-work.ts";
import { clockOfOlderData, olderData } from "../fixtures/older-data.ts";
import { lastRelease } from "../fixtures/releases.ts";
import { eventually, Installation, type RunningNode } from "../lib/installation.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const version = "0.6.0";
const newest = new Installation("newest", version);
const program = join(newest.directory, "depots.ts");
writeFileSync(
  program,
  readFileSync(program, "utf8")
    .replace("let runs = 0;", 'import { volatile } from "maceken"; let runs = volatile(() => 0);')
    .replace(/\b(?:bin|label|shipWhenApproved)\b/g, "$&Renamed"),
);

const depot = "depots/north";

/** A key needs its owner, a message has one URL, and a repeated read is answered afresh. */
async function checkDefaults(node: RunningNode, overview: object): Promise<void> {
  assert.equal((await node.post("depots/south/bins/tea/fill", [1])).status, 404);
  assert.equal((await node.post("depots/%6Eorth/overview", [])).status, 404);
  assert.deepEqual((await node.post(`${depot}/overview`, [], { "idempotency-key": "read" })).body, overview);
}

const released = new Installation(lastRelease(), version);
const clock = clockOfOlderData();
for (const { env } of [newest, released]) Object.assign(env, clock);

// In one piece, the first round is that of the kept data.
for (const parts of [1, 2])
  test(`the newest build and the last release continue ${parts === 1 ? `the work of ${version}` : "each other's work in parts"}`, async () => {
    const data = join(scratchDirectory("program"), "data");
    if (parts === 1) olderData(`program-${version}`, version, data);
    const tries = `${data}-tries`;
    const history: string[] = [];
    if (parts === 1) {
      history.push("parcel to town 0, approved by ann");
      writeFileSync(tries, "item 0\n");
    }
    for (const [round, build] of [released, newest, released].entries()) {
      if (parts === 1 && round === 0) continue;
      build.env["TRIES"] = tries;
      const node = await build.node("depots.ts", "depots", data, ...(parts === 1 ? [] : ["--parts", "2"]));
      await ask(node, `${depot}/open`);
      await ask(node, `${depot}/reorder`, [`item ${round}`]);
      if (round === 0)
        await eventually("the order is throttled", async () => {
          const [order] = await operate(build, "effects", "ls", data);
          return (order?.state === "waits" && existsSync(tries)) || order?.state;
        });

      await ask(node, `${depot}/bins/tea/fill`, [2]);
      await ask(node, `${depot}/bins/rice/fill`, [3]);
      const items = [...Array<string>(150).fill("tea"), "rice"];
      assert.deepEqual(await ask(node, `${depot}/pick`, [items]), { missing: 148, runs: 1 });

      await ask(node, `${depot}/approve`, ["ann"]);
      const overview = { stock: [`${2 * (round + 1)} rice`, "0 tea"], history };
      await eventuallyAnswers(node, `${depot}/overview`, overview);
      await checkDefaults(node, overview);

      await ask(node, `${depot}/ship`, [`town ${round}`]);
      history.push(`parcel to town ${round}, approved by ann`);
      const { stdout, stderr } = await node.process.kill("SIGKILL");
      assert.doesNotMatch(stdout + stderr, /is rebuilt/);
      assert.equal(readFileSync(tries, "utf8"), "item 0\n", "the pause also holds for the later orders");
    }
  });
