/**
 * Goal: programs written for 0.9.0 do the same with the newest build, on the data that they have already, and can go back. Method: a release and
 * the newest build take turns on one directory. Each is stopped while an effect runs, and leaves a compensation and a clean-up to the next.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ask, eventuallyAnswers } from "../fixtures/library-at-work.ts";
import { runnableReleases } from "../fixtures/releases.ts";
import { Installation } from "../lib/installation.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const version = "0.9.0";
const newest = new Installation("newest", version);

for (const release of runnableReleases())
  test(`${release.version} and the newest build continue each other's work`, async () => {
    const old = new Installation(release, version);
    const root = scratchDirectory("program");
    for (const [round, build] of [old, newest, old].entries()) {
      build.env["TRIES"] = join(root, "tries");
      const node = await build.node("trips.ts", "trips", join(root, "data"));
      if (round > 0) {
        const earlier = `trips/${round - 1}`;
        await ask(node, `${earlier}/pay`, ["r1"]);
        for (const method of ["cancel", "cleanUp"]) await ask(node, `${earlier}/${method}`);
        await eventuallyAnswers(node, `${earlier}/look`, ["printed", "refunded r1", "room released"]);
      }
      for (const method of ["plan", "cancel", "print"]) await ask(node, `trips/${round}/${method}`);
      assert.equal((await node.process.kill("SIGTERM")).code, 0);
    }
    assert.equal(readFileSync(join(root, "tries"), "utf8"), "0\n1\n2\n", "no effect has run twice");
  });
