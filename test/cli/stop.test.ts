/**
 * Goal: whatever ends a node in the foreground from outside stops it cleanly: a closed terminal, and npm, which passes no signal on to the
 * commands that it starts. A node that was left in the background outlives who started it. Method: real processes and signals; a shell
 * stands for npm's, with the variables that npm sets.
 */
import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { after, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { isChildOfNpm } from "#maceken/cli/run/stop-request.js";
import { isAlive, spawnPiped } from "../lib/started.ts";
import { Folder, Started } from "../lib/harness.ts";

const main = fileURLToPath(new URL("../../dist/bundle/main.js", import.meta.url));
const run = ["run", "bank.ts", "--name", "bank", "--data", "data", "--http", "0"];

async function wasStoppedCleanly(folder: Folder): Promise<boolean> {
  return /stopped cleanly/.test((await folder.run("log", "data", "--last", "1")).stdout);
}

test("a terminal that closes stops the node cleanly, also when it says so twice", {
  skip: process.platform === "win32" && "a console there ends its processes itself",
}, async () => {
  const folder = new Folder();
  const node = folder.start(run);
  await node.url();
  node.child.kill("SIGHUP");
  node.child.kill("SIGHUP");
  assert.equal((await node.ended).code, 0, node.stderr);
  assert.ok(await wasStoppedCleanly(folder));
});

/** A node below a shell, as npm starts it for this script. */
async function below(folder: Folder, script: string): Promise<{ readonly shell: ChildProcess; readonly pid: number }> {
  // What follows keeps the shell from becoming the node.
  const command = ["sh", "-c", '"$0" "$@"; exit $?', process.execPath, main, ...run, "--json"];
  const shell = spawnPiped(command, { cwd: folder.path, env: { npm_lifecycle_script: script } });
  const { pid } = JSON.parse((await new Started(shell).until(/^(.*)\n/))[1]!) as { pid: number };
  after(() => isAlive(pid) && process.kill(pid, "SIGKILL"));
  return { shell, pid };
}

test("a node that npm started stops cleanly when npm is ended; one that nobody waits for goes on", {
  skip: process.platform === "win32" && "there is no sh",
}, async () => {
  const folder = new Folder();
  const { shell, pid } = await below(folder, "'maceken'");
  shell.kill("SIGTERM");
  for (let i = 0; isAlive(pid); i++) {
    assert.ok(i < 400, "it ends within 20 s");
    await delay(50);
  }
  assert.ok(await wasStoppedCleanly(folder));

  const other = await below(folder, "");
  other.shell.kill("SIGTERM");
  await delay(1_000);
  assert.ok(isAlive(other.pid));
});

test("npm waits for the commands of its scripts, but not for those in the background", () => {
  const scripts = {
    maceken: true,
    "'maceken'": true,
    "maceken run orders.ts --name orders --data ./data 2>&1": true,
    "NODE_ENV=production maceken run orders.ts --name orders --data ./data &> log": true,
    "npx maceken run orders.ts": true,
    "maceken run orders.ts --name orders --data ./data &": false,
    "maceken run orders.ts & maceken run stock.ts": false,
    "node server.js": false,
    "maceken-tools run": false,
    "": false,
  };
  for (const [script, expected] of Object.entries(scripts))
    assert.equal(isChildOfNpm({ npm_lifecycle_script: script }), expected, script);
  assert.equal(isChildOfNpm({}), false);
});

test("a start with --wait says once that it waits, and takes over when the other process ends", async () => {
  const folder = new Folder();
  const first = folder.start(run);
  await first.url();
  const second = folder.start([...run, "--wait"]);
  await second.until(/is in use by process \d+: the start waits for it to end, at most 60 seconds/, "stderr");
  await delay(300);
  first.child.kill("SIGKILL");
  await second.url();
  assert.equal(second.stderr.match(/is in use/g)?.length, 1);
  const short = await folder.run(...run, "--wait", "1");
  assert.match(short.stderr, /^MK_DIRECTORY_LOCKED: /m);
});

test("SIGTERM ends a start that waits at once", async () => {
  const folder = new Folder();
  await folder.start(run).url();
  const waiting = folder.start([...run, "--wait", "600"]);
  await waiting.until(/the start waits/, "stderr");
  waiting.child.kill("SIGTERM");
  assert.equal((await waiting.ended).code, 0);
});
