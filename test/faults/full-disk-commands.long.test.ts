/**
 * Goal: on a full disk, commands and notes name that cause, a backup still works, and waiting commands end when there is room. Method:
 * a real node whose writes fail with ENOSPC while a marker file exists.
 */
import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { call, Folder } from "../lib/harness.ts";

const fullDisk = `import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
const { openSync, writeSync } = fs;
const kinds = new Map();
fs.openSync = (path, ...rest) => {
  const file = openSync(path, ...rest);
  kinds.set(file, /(log|snapshot)-\\d+/.exec(path)?.[1]);
  return file;
};
fs.writeSync = (file, ...rest) => {
  if (fs.existsSync("full-" + kinds.get(file))) throw Object.assign(new Error("full"), { code: "ENOSPC", errno: -28, syscall: "write" });
  return writeSync(file, ...rest);
};
syncBuiltinESMExports();
`;

test("commands on a full disk say what they wait for", async () => {
  const folder = new Folder();
  folder.write("full.mjs", fullDisk);
  const node = folder.start(["run", "bank.ts", "--name", "bank", "--data", "data", "--http", "0"], {
    NODE_OPTIONS: "--import ./full.mjs",
  });
  await call(await node.url(), "/bank/open", "ann");
  folder.write("full-snapshot", "");
  assert.equal((await folder.ask("purge", "data")).code, 5);
  await node.until(/a snapshot could not be written[^]*the node keeps running/, "stderr");
  rmSync(join(folder.path, "full-snapshot"));

  folder.write("full-log", "");
  const pause = await folder.ask("effects", "pause", "data", "mail");
  assert.match(pause.stderr, /MK_NODE_SILENT: the node runs, but the disk has no space/);
  const backup = await folder.ask("backup", "data", "backup");
  assert.equal(backup.code, 0, backup.stderr);
  const jobs = ["purge", "compact"].map((name) => folder.start([name, "data"]));
  for (const job of jobs) await job.until(/waits, because the disk has no space/, "stderr");
  rmSync(join(folder.path, "full-log"));
  for (const job of jobs) assert.equal((await job.ended).code, 0, job.stderr);
  assert.match((await folder.ask("effects", "ls", "data")).stdout, /paused until `effects resume`: mail/);
  assert.doesNotMatch(node.stderr, /It stopped|start the node again/);
});
