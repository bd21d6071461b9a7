/**
 * Goal: `maceken run` is one process that says when it is ready, stops in order when asked, goes on where it was after
 * anything else, and ends with the exit code of what ended it. Method: real processes, real signals, real HTTP.
 */
import assert from "node:assert/strict";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { call, Folder, withoutSlowTurns } from "../lib/harness.ts";
import { Scripted } from "../lib/services.ts";

const run = ["run", "bank.ts", "--name", "bank", "--data", "data", "--http", "0"];
/** One node for all tests that leave it running. */
const shared = new Folder();
const node = shared.start(run);

test("one line when ready, HTTP on loopback, state kept over SIGTERM and SIGKILL", async () => {
  const folder = new Folder();
  const first = folder.start([...run, "--listen", "127.0.0.1:0"]);
  await first.until(
    /^maceken: bank ready, a new node in data, peers on 127\.0\.0\.1:\d+, http on 127\.0\.0\.1:\d+, turn 1, \d+ ms\n$/,
  );
  const url = await first.url();
  assert.deepEqual(await call(url, "/bank/open", "a"), { status: 200, body: 1 });
  assert.deepEqual(await call(url, "/bank/take", "a", 30), { status: 200, body: 70 });
  assert.equal((await call(url, "/bank/take", "a", 300)).status, 409);
  const stopped = await first.kill("SIGTERM");
  assert.equal(stopped.code, 0);
  assert.equal(withoutSlowTurns(stopped.stderr), "");
  assert.equal(stopped.stdout.split("\n").length, 2);

  const second = folder.start(run);
  assert.equal((await call(await second.url(), "/bank/balance", "a")).body, 70);
  assert.equal((await call(await second.url(), "/bank/take", "a", 1)).body, 69);
  assert.doesNotMatch(second.stdout, /new/);
  assert.equal((await second.kill("SIGKILL")).code, null);

  const third = folder.start(run);
  assert.equal((await call(await third.url(), "/bank/balance", "a")).body, 69);
  assert.equal((await third.kill("SIGINT")).code, 0);
});

test("F35: SIGTERM lets the answers under way leave", async () => {
  const folder = new Folder();
  const node = folder.start(run);
  const url = await node.url();
  const answers = Array.from({ length: 50 }, () => call(url, "/bank/open", "a").catch(() => undefined));
  await answers[0];
  const ended = node.kill("SIGTERM");
  const told = (await Promise.all(answers)).filter((answer) => answer?.status === 200).length;
  assert.equal((await ended).code, 0);
  const again = folder.start(run);
  const opened = (await call(await again.url(), "/bank/open", "b")).body as number;
  assert.ok(opened > told, `${told} were told, ${opened - 1} happened`);
});

test("F13: a second process on the directory is refused, and the first goes on", async () => {
  const url = await node.url();
  const second = await shared.run(...run);
  assert.equal(second.code, exitCode.directoryLocked);
  assert.match(second.stderr, /^MK_DIRECTORY_LOCKED: /);
  assert.equal((await call(url, "/bank/open", "a")).status, 200);
});

test("an address in use has its own exit code, and makes no birth", async () => {
  const port = new URL(await node.url()).port;
  const second = await shared.run("run", "bank.ts", "--name", "other", "--data", "other", "--http", port);
  assert.equal(second.code, exitCode.addressInUse);
  assert.match(second.stderr, /^MK_ADDRESS_IN_USE: /);
  const third = shared.start(["run", "bank.ts", "--name", "other", "--data", "other", "--http", "0"]);
  await third.until(/turn 1,/);
});

test("F11: data directories with blanks and unicode work", async () => {
  const folder = new Folder();
  const data = join("deep er", "ünïcödé ☂", "d");
  const node = folder.start(["run", "bank.ts", "--name", "bank", "--data", data, "--http", "0"]);
  assert.equal((await call(await node.url(), "/bank/open", "a")).status, 200);
  assert.ok(existsSync(join(folder.path, data)));
});

test("--json: the ready line, notes and errors are JSON", async () => {
  const folder = new Folder();
  const node = folder.start([...run, "--json"]);
  const line = await node.until(/^(.*)\n/);
  const ready = JSON.parse(line[1]!) as {
    ready: boolean;
    name: string;
    new: boolean;
    http: { port: number };
    pid: number;
  };
  assert.deepEqual([ready.ready, ready.name, ready.new, ready.pid], [true, "bank", true, node.child.pid]);
  await call(`http://127.0.0.1:${ready.http.port}`, "/bank/poison");
  const [said] = await node.until(/^.*cannot swallow it.*$/m, "stderr");
  assert.equal((JSON.parse(said) as { level: string }).level, "error");
});

test("notes name the user's line, on stderr only", async () => {
  await call(await node.url(), "/bank/poison");
  await node.until(/^[\d-]{10}T[\d:.]{12}Z error .*cannot swallow it.*\n +at .*bank\.ts:\d+:\d+/m, "stderr");
  assert.equal(node.stdout.split("\n").length, 2);
});

test("a handler that uses setTimeout is told what to use instead", async () => {
  const folder = new Folder();
  // The first script has the number 0.
  folder.writeApp(
    "later.ts",
    { shop: Scripted },
    "services.script((shop) => { shop.kept = 1; setTimeout(() => shop.kept--, 50); });",
  );
  const node = folder.start(["run", "later.ts", "--name", "shop", "--data", "later", "--http", "0"]);
  // On a busy machine the process may end before it answers.
  await call(await node.url(), "/shop/run", 0).catch(() => undefined);
  const ended = await node.ended;
  assert.equal(ended.code, exitCode.uncaught, ended.stderr);
  assert.match(ended.stderr, /^MK_UNCAUGHT: .*changed outside of a turn[^]*remedy: .*this\.turn\.schedule/m);
});

test("F36: errors outside of turns end the node with their own code and the user's line; the data are intact", async () => {
  const folder = new Folder();
  const strays = [
    'setTimeout(() => { throw new Error("stray"); }, 300);',
    'setTimeout(() => { void Promise.reject(new Error("stray")); }, 300);',
  ];
  for (const [i, stray] of strays.entries()) {
    folder.write(`stray${i}.ts`, `import bank from "./bank.ts";\n${stray}\nexport default bank;\n`);
    const ended = await folder.start(["run", `stray${i}.ts`, "--name", "bank", "--data", "data", "--http", "0"]).ended;
    assert.equal(ended.code, exitCode.uncaught, ended.stderr);
    assert.match(ended.stderr, new RegExp(`^MK_UNCAUGHT: .*stray[^]*stray${i}\\.ts:2:`));
  }
  await folder.start(run).until(/ready/);
});

test("how long idle HTTP connections are kept can be chosen, for balancers that keep theirs longer", async () => {
  const other = new Folder().start([...run, "--http-keep-alive-ms", "3700000"]);
  for (const [each, expected] of [
    [node, "timeout=620"],
    [other, "timeout=3700"],
  ] as const)
    assert.equal((await fetch(`${await each.url()}/livez`)).headers.get("keep-alive"), expected);
});

test("without Ken nothing survives", async () => {
  const folder = new Folder();
  for (let starts = 0; starts < 2; starts++) {
    const node = folder.start([...run, "--without-durability"]);
    const url = await node.url();
    assert.equal((await call(url, "/bank/balance", "a")).body, null);
    await call(url, "/bank/open", "a");
    await node.kill("SIGKILL");
  }
});

test("F40: closed stdout and stderr do not stop turns", async () => {
  const url = await node.url();
  node.child.stdout!.destroy();
  node.child.stderr!.destroy();
  for (let i = 0; i < 5; i++) await call(url, "/bank/poison");
  const { body } = await call(url, "/bank/open", "a");
  assert.equal((await call(url, "/bank/open", "a")).body, body + 1);
});

test("another node's directory is refused, and kept as it is", async () => {
  await node.kill("SIGTERM");
  const files = readdirSync(join(shared.path, "data"));
  const other = await shared.run("run", "bank.ts", "--name", "other", "--data", "data");
  assert.match(other.stderr, /^MK_DIRECTORY_OTHER_NODE: /);
  assert.deepEqual(readdirSync(join(shared.path, "data")), files);
  await shared.start(run).until(/ready/);
});
