/**
 * Goal: programs written for 0.7.0 do the same with the newest build, on the data that they have already, and can go back. Method: the last release and
 * the newest build take turns on one directory, and are killed. The newest build runs the program with other names for two variables, so it has
 * to understand the actions and the stamps that the release has stored.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { operate } from "../fixtures/clubs-at-work.ts";
import { ask, eventuallyAnswers } from "../fixtures/library-at-work.ts";
import { clockOfOlderData, olderData } from "../fixtures/older-data.ts";
import { lastRelease } from "../fixtures/releases.ts";
import { Installation } from "../lib/installation.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const version = "0.7.0";
const newest = new Installation("newest", version);
const program = join(newest.directory, "firms.ts");
writeFileSync(program, readFileSync(program, "utf8").replace(/\b(?:claim|label)\b/g, "$&Renamed"));

const firm = "firms/north";

const released = new Installation(lastRelease(), version);
const clock = clockOfOlderData();
for (const { env } of [newest, released]) Object.assign(env, clock);

// In one piece, the first round is that of the kept data.
for (const parts of [1, 2])
  test(`the newest build and the last release continue ${parts === 1 ? `the work of ${version}` : "each other's work in parts"}`, async () => {
    const data = join(scratchDirectory("program"), "data");
    if (parts === 1) olderData(`program-${version}`, version, data);
    const trips: string[] = [];
    if (parts === 1) trips.push("trip-0");
    for (const [round, build] of [released, newest, released].entries()) {
      if (parts === 1 && round === 0) continue;
      const node = await build.node("firms.ts", "firms", data, ...(parts === 1 ? [] : ["--parts", "2"]));
      await ask(node, `${firm}/open`);
      await ask(node, `${firm}/expenses/lunch-${round}/file`, ["2027-01-03", "Lunch in Kraków", 7]);
      await ask(node, `${firm}/approve`, [100]);
      await eventuallyAnswers(node, `${firm}/search`, { ids: trips, cents: 100 * round }, ["train lodz"]);
      assert.equal((await ask(node, `${firm}/search`, ["krak"])).cents, 7 * (round + 1));
      assert.equal((await node.post(`${firm}/close`, [])).body.code, "MK_ORIGIN_REFUSED");
      assert.equal((await operate(build, "timers", "ls", data)).length, 1, "the schedule has one timer");

      await ask(node, `${firm}/travel`, [`trip-${round}`, "Łódź"]);
      trips.push(`trip-${round}`);
      const { stdout, stderr } = await node.process.kill("SIGKILL");
      // Version 0.7.0 has folded the words by other rules.
      assert.equal(/is rebuilt/.test(stdout + stderr), parts === 1 && round === 1);
    }
  });
