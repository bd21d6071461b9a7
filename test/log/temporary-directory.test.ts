/** Goal: the copy that a killed command has left is removed by the next one, and no other directory is. Method: real directories. */
import assert from "node:assert/strict";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { test } from "node:test";
import { makeTemporaryDirectory } from "#maceken/log/disk/temporary-directory-node.js";
import { scratchDirectory } from "../lib/scratch.ts";

/** Higher than any process ID. */
const endedPid = 2 ** 30;

test("a new temporary directory removes those of ended processes on this machine", () => {
  const parent = scratchDirectory("test");
  const inUse = basename(makeTemporaryDirectory(parent, "restore"));
  const abandoned = inUse.replace(`-${process.pid}-`, `-${endedPid}-`);
  const foreign = [`maceken-restore-elsewhere-${endedPid}-abcdef`, "maceken-restore-abcdef", `${abandoned}.kept`];
  for (const name of [abandoned, ...foreign]) {
    mkdirSync(join(parent, name));
    writeFileSync(join(parent, name, "sorted-0000000001"), "data");
  }
  const next = basename(makeTemporaryDirectory(parent, "shop"));
  assert.deepEqual(readdirSync(parent).sort(), [inUse, next, ...foreign].sort());
});
