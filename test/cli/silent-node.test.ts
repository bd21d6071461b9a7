/**
 * Goal: an operator who asks a process that does not answer learns that it is there, which one it is, and what to do; and of a command that
 * changes something, that nobody knows whether it was done (fault 13: a stopped owner keeps its directory). Method: real processes, suspended
 * with SIGSTOP, in a long turn, killed between a command's request and its answer.
 */
import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { after, test } from "node:test";
import { ask, operate } from "#maceken/cli/operate/ask.js";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { lockDirectory, lockOwner } from "#maceken/log/disk/directory-lock-node.js";
import { startControlSocket } from "#maceken/node/operators/control-socket.js";
import { bankApp, call, Folder, type Ended } from "../lib/harness.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { until } from "../lib/until.ts";

const run = ["run", "bank.ts", "--name", "bank", "--data", "data", "--http", "0"];

test("F13: a suspended process is told as one, with its number, and the directory stays its own", async () => {
  const folder = new Folder();
  const node = folder.start(run);
  await call(await node.url(), "/bank/open", "a");
  const { pid } = node.child;
  // It answers requests before it can be asked.
  await until("the control socket is open", () => existsSync(join(folder.path, "data/maceken.control")));
  process.kill(pid!, "SIGSTOP");
  // Side by side: each waits ten seconds for its answer.
  const [status, json, retry] = (await Promise.all([
    folder.start(["status", "data"]).ended,
    folder.start(["inspect", "data", "--json"]).ended,
    folder.start(["dead", "drop", "data", "7"]).ended,
  ])) as [Ended, Ended, Ended];
  for (const { code, stdout } of [status, json, retry]) assert.deepEqual([code, stdout], [exitCode.failure, ""]);
  assert.match(
    status.stderr,
    new RegExp(
      `^MK_NODE_SILENT: process ${pid} uses \\S+ but has not answered for 10 s: it is suspended, or busy with a long turn\n {2}remedy: .*kill -CONT ${pid}`,
    ),
  );
  assert.deepEqual((JSON.parse(json.stderr) as { details: unknown }).details, { pid, ended: false });
  assert.match(
    retry.stderr,
    /^MK_NODE_SILENT: .*; it is not known whether `dead drop` was done\n {2}remedy: .*`maceken dead ls DIR`.*repeat/,
  );
  const second = await folder.run(...run);
  assert.deepEqual([second.code, second.stderr.includes(`in use by process ${pid}`)], [exitCode.directoryLocked, true]);
  // The log is read from the directory, whoever has it.
  assert.equal((await folder.run("log", "data")).code, 0);
  process.kill(pid!, "SIGCONT");
  assert.match((await folder.run("status", "data")).stdout, /^running +yes$/m);
});

/** A process as the command line sees it: it has the lock and the control socket, takes a request and is gone. */
async function ownerThatEnds(folder: Folder): Promise<void> {
  const lock = await lockDirectory(join(folder.path, "data"));
  lock.announce();
  const place = scratchDirectory("silent");
  const server = createServer((socket) =>
    socket.once("data", () => {
      server.close();
      void lock.release().then(() => socket.destroy());
    }),
  );
  await new Promise<void>((listening) => server.listen(join(place, "socket"), listening));
  writeFileSync(join(folder.path, "data/maceken.control"), `${join(place, "socket")}\n`);
  after(() => {
    server.close();
    void lock.release();
  });
}

test("a process that ends during a command: what changes something may have been done, what only looks reads the directory", async () => {
  const folder = new Folder();
  const node = folder.start(run);
  await call(await node.url(), "/bank/open", "a");
  await node.kill("SIGKILL");
  await ownerThatEnds(folder);
  const retry = await folder.run("dead", "retry", "data", "7");
  assert.equal(retry.code, exitCode.failure);
  assert.match(
    retry.stderr,
    /^MK_NODE_SILENT: .* ended before it answered; it is not known whether `dead retry` was done\n {2}remedy: Start the node again and check the result/,
  );
  await ownerThatEnds(folder);
  const status = await folder.run("status", "data");
  assert.equal(status.code, 0, status.stderr);
  assert.match(status.stdout, /^running +no$/m);
});

test("a process that has the directory and no control socket is there all the same: it starts, or could not open one", async () => {
  const folder = new Folder();
  const node = folder.start(run);
  await call(await node.url(), "/bank/open", "a");
  await node.kill("SIGKILL");
  const data = join(folder.path, "data");
  assert.equal(await lockOwner(data), undefined);
  const gone = await folder.run("dead", "drop", "data", "7");
  assert.match(gone.stderr, /^MK_USAGE: there is no dead letter 7/);
  const lock = await lockDirectory(data);
  after(() => lock.release());
  lock.announce();
  assert.deepEqual(await lockOwner(data), { pid: process.pid });
  // Side by side: each tries for five seconds.
  const [dropped, status, json] = (await Promise.all([
    folder.start(["dead", "drop", "data", "7"]).ended,
    folder.start(["status", "data"]).ended,
    folder.start(["status", "data", "--json"]).ended,
  ])) as [Ended, Ended, Ended];
  assert.match(
    dropped.stderr,
    new RegExp(
      `^MK_NODE_SILENT: process ${process.pid} uses data but cannot be asked: it is starting or stopping.*nothing was done`,
    ),
  );
  assert.match(
    status.stdout,
    new RegExp(
      `^running +process ${process.pid} uses the directory but does not answer; these figures are from the disk$`,
      "m",
    ),
  );
  const { running, holder } = JSON.parse(json.stdout) as { running: boolean; holder: unknown };
  assert.deepEqual([running, holder], [false, { pid: process.pid }]);

  // As long as the machine needs for a node that is ready, but does not take commands yet.
  const answers = [
    operate(data, (order) => order({ command: "peers forget", peer: "shop" })),
    ask(data, { command: "status" }),
  ];
  const control = await startControlSocket(data, async (request) => request);
  after(() => control.close());
  const [forgotten, told] = await Promise.all(answers);
  assert.deepEqual(forgotten, { result: { command: "peers forget", peer: "shop" }, running: true });
  assert.deepEqual(told, { answer: { command: "status" }, running: true, unknownClasses: [] });
});

test("a backup waits for a node that its snapshot blocks for longer than other commands wait", async () => {
  const folder = new Folder();
  // The pause stands for a very large object on a slow machine.
  const blocking = `const { parse } = JSON;
JSON.parse = (text, reviver) => {
  if (String(text).includes('"command":"snapshot",'))
    console.log("blocked:", Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 11_000));
  return parse(text, reviver);
};`;
  folder.write("bank.ts", bankApp + blocking);
  const node = folder.start(run);
  await call(await node.url(), "/bank/open", "a");
  const { code, stderr } = await folder.run("backup", "data", "copy");
  assert.equal(code, exitCode.ok, stderr);
  await node.until(/blocked: timed-out/);
});
