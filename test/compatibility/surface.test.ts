/**
 * Goal: what programs, scripts and monitoring of the last release hold on to does not vanish: exports and the members of their types, commands and
 * options, fields of `--json`, metrics, error codes. Method: the list that the release was kept with, against that of this build (surface.ts).
 * What they do is in the other tests of this folder.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { lastRelease } from "../fixtures/releases.ts";
import { repository } from "../lib/consumer-project.ts";
import { promisedOf, removedOnPurpose } from "./removed-surface.ts";

test("nothing that the last release offered is gone, except on purpose", () => {
  const program = fileURLToPath(new URL("surface.ts", import.meta.url));
  const release = lastRelease();
  const offered = new Set(
    execFileSync(process.execPath, ["--import", "#maceken/node/register.js", program, release.path(".")], {
      cwd: repository,
      encoding: "utf8",
    }).split("\n"),
  );
  const released = release.surface();
  const promised = promisedOf(released);
  assert.ok(promised.includes("maceken: startNode") && promised.includes("maceken run --peer"));
  assert.deepEqual(
    promised.filter((line) => !offered.has(line)),
    [],
  );
  const isNeeded = (pattern: RegExp): boolean => released.some((line) => pattern.test(line));
  assert.deepEqual(
    removedOnPurpose.filter((pattern) => !isNeeded(pattern)),
    [],
  );
});
