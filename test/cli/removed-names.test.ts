/** Goal: a command or flag that was removed is refused, and the error names its successor. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { repository } from "../lib/consumer-project.ts";

for (const [line, successor] of [
  ["frames ls data", "maceken calls"],
  ["run app.ts --drain-frames", "--drain-calls"],
  ["run app.ts --without-ken", "--without-durability"],
  ["run app.ts --take-back", "--take-back-from VERSION"],
  ["upgrade --dry-run --take-back data app.ts", "--take-back-from VERSION"],
  ["check app.ts --without-ken", "--without-durability"],
  ["check app.ts --cores 2", "one core"],
  ["openapi app.ts --key ann", "need no example"],
] as const)
  test(`maceken ${line}`, () => {
    const args = [join(repository, "bin/maceken.js"), ...line.split(" ")];
    const { status, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
    assert.equal(status, exitCode.usage);
    assert.match(stderr, new RegExp(`any more; .*${successor}`));
  });
