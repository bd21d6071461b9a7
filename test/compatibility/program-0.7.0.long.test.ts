/**
 * Goal: programs written for 0.7.0 do the same with the newest build, on the data that they have already, and can go back. Method: a release and
 * the newest build take turns on one directory, and are killed. The newest build runs the program with other names for two variables, so it has
 * to understand the actions and the stamps that the release has stored.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { operate } from "../fixtures/clubs-at-work.ts";
import { ask, eventuallyAnswers } from "../fixtures/library-at-work.ts";
import { releasesToRun } from "../fixtures/releases.ts";
import { Installation } from "../lib/installation.ts";

const version = "0.7.0";
const newest = new Installation("newest", version);
const program = join(newest.directory, "firms.ts");
writeFileSync(program, readFileSync(program, "utf8").replace(/\b(?:claim|label)\b/g, "$&Renamed"));

const firm = "firms/north";

for (const release of releasesToRun(version)) {
  const old = new Installation(release, version);
  for (const parts of [1, 2])
    test(`${release.version} and the newest build continue each other's work, ${parts === 1 ? "in one piece" : "in parts"}`, async () => {
      const data = join(old.directory, `data-${parts}`);
      const trips: string[] = [];
      for (const [round, build] of [old, newest, old].entries()) {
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
        assert.doesNotMatch(stdout + stderr, /is rebuilt/);
      }
    });
}
