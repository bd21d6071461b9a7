/**
 * Goal: what the machine refuses to a node that is ready costs one of its services at most, never the node. Method: `maceken run` as a
 * real process, on odd temporary directories, and where the system refuses a thread or the rights of a socket; the latter by a
 * module that runs first and lets Node's own functions fail as the system would.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath, pathToFileURL } from "node:url";
import { callControl } from "#maceken/node/operators/control-socket.js";
import { call, Folder, type Started } from "../lib/harness.ts";
import { Processes, startProgram } from "../lib/processes.ts";

const main = fileURLToPath(new URL("../../dist/bundle/main.js", import.meta.url));

const run = ["run", "bank.ts", "--name", "bank", "--data", "data", "--http", "0"];

/** Whether an operator's commands reach the node, once it has had the time to open its socket. */
async function canBeAsked(folder: Folder, node: Started): Promise<boolean> {
  for (;;) {
    if ((await callControl(join(folder.path, "data"), { command: "status" })) !== undefined) return true;
    if (/commands cannot reach this node/.test(node.stderr)) return false;
    assert.equal(node.child.exitCode, null, node.stderr);
    await delay(50);
  }
}

async function worksAndStops(node: Started): Promise<void> {
  assert.deepEqual(await call(await node.url(), "/bank/open", "a"), { status: 200, body: 1 });
  const { code, stderr } = await node.kill("SIGTERM");
  assert.equal(code, 0, stderr);
}

test("a temporary directory whose name is too long for a socket: the node stays, and can be asked", {
  skip: process.platform === "win32" && "pipes have no path there",
}, async () => {
  const folder = new Folder();
  const temporary = join(folder.path, "x".repeat(100));
  mkdirSync(temporary);
  const node = folder.start(run, { TMPDIR: temporary });
  await node.url();
  assert.ok(await canBeAsked(folder, node), node.stderr);
  await worksAndStops(node);
});

test("a temporary directory in which nothing can be made: the node stays", {
  skip: process.platform !== "linux" && "there is no /proc",
}, async () => {
  const folder = new Folder();
  const node = folder.start(run, { TMPDIR: "/proc", MACEKEN_CACHE: "/proc/maceken" });
  await node.url();
  assert.ok(await canBeAsked(folder, node), node.stderr);
  await worksAndStops(node);
});

/** A process with a temporary directory that only it sees, as a service of systemd with PrivateTmp= has it. */
const alone = ["--mount", "sh", "-c", 'mount -t tmpfs maceken-test "$TMPDIR" && exec "$0" "$@"'];
const noNameSpaces =
  process.platform !== "linux"
    ? "Linux alone has mount name spaces"
    : spawnSync("unshare", [...alone, "true"], { env: { ...process.env, TMPDIR: tmpdir() } }).status !== 0 &&
      "this machine gives no mount name space";

test("a temporary directory that only the node sees: commands that change something reach it, also from a node that was killed before", {
  skip: noNameSpaces,
}, async () => {
  const folder = new Folder();
  const temporary = join(folder.path, "tmp");
  mkdirSync(temporary);
  const command = ["unshare", ...alone, process.execPath, main, ...run];
  const start = (): Started => new Processes().start(command, { cwd: folder.path, env: { TMPDIR: temporary } });
  const first = start();
  await first.url();
  assert.ok(await canBeAsked(folder, first), first.stderr);
  await first.kill("SIGKILL");
  const node = start();
  await node.url();
  assert.ok(await canBeAsked(folder, node), node.stderr);
  const dropped = await folder.run("dead", "drop", "data", "--all");
  assert.deepEqual([dropped.code, dropped.stdout], [0, "no dead letter is dropped\n"], dropped.stderr);
  assert.equal((await node.kill("SIGTERM")).code, 0);
});

/** A module that lets `name` of a module of Node's fail with `code`. */
function failing(folder: Folder, module: string, name: string, code: string): { NODE_OPTIONS: string } {
  folder.write(
    `${name}.mjs`,
    `import module from "${module}";
import { syncBuiltinESMExports } from "node:module";
module.${name} = function () { throw Object.assign(new Error("${code}"), { code: "${code}" }); };
syncBuiltinESMExports();
`,
  );
  return { NODE_OPTIONS: `--import=${pathToFileURL(join(folder.path, `${name}.mjs`)).href}` };
}

test("a process that may make no more threads runs without a watchdog, and says so once", async () => {
  const folder = new Folder();
  const node = folder.start(run, failing(folder, "node:worker_threads", "Worker", "EAGAIN"));
  await node.until(/warn .*would not be stopped.*EAGAIN/, "stderr");
  for (let i = 0; i < 5; i++) assert.equal((await call(await node.url(), "/bank/balance", "a")).status, 200);
  await worksAndStops(node);
  assert.equal(node.stderr.match(/watchdog thread.*EAGAIN/g)?.length, 1, node.stderr);
});

test("a file system that gives sockets no rights costs the operator's commands, and is noted", {
  skip: process.platform === "win32" && "pipes have no rights there",
}, async () => {
  const folder = new Folder();
  const node = folder.start(run, failing(folder, "node:fs", "chmodSync", "EPERM"));
  await node.until(/warn +MK_LISTEN_FAILED .*commands cannot reach this node.*EPERM/, "stderr");
  await worksAndStops(node);
});

const embedding = `import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { startNode } from "maceken";
import app from "./bank.ts";
const node = await startNode({ app, name: "bank", data: "data", slowTurnMs: 0 });
const bank = node.client("bank");
await bank.open("a");
const { writeSync } = fs;
// Groups of the log, and not the zeros with which it reserves space.
fs.writeSync = (file, bytes, start, ...more) => {
  if (bytes[start] !== 0) throw Object.assign(new Error("EIO"), { code: "EIO" });
  return writeSync(file, bytes, start, ...more);
};
syncBuiltinESMExports();
setInterval(() => {}, 1_000);
await bank.open("b").catch(() => {});
`;

test("a program with a node in it ends when the node cannot go on, unless it says otherwise", async () => {
  const folder = new Folder();
  folder.write("embedding.ts", embedding);
  folder.write("otherwise.ts", embedding.replace('data: "data"', 'data: "other", onFatal: () => process.exit(42)'));
  for (const [file, expected] of [
    ["embedding.ts", { code: 1, stderr: /MaceKenError: write failed with EIO/ }],
    ["otherwise.ts", { code: 42, stderr: /^$/ }],
  ] as const) {
    const program = startProgram(["--import", "maceken/register", file], { cwd: folder.path });
    const ended = await Promise.race([program.ended, delay(60_000, undefined, { ref: false })]);
    assert.equal(ended?.code, expected.code, ended?.stderr ?? "it does not end");
    assert.match(ended.stderr, expected.stderr);
  }
});
