/**
 * Goal: what befalls a process from outside - signals, a second process, a full disk, no file descriptors, a reader that does not read -
 * costs at most time (faults 8, 13, 15, 35, 37, 38, 40). Method: `maceken run` as real processes, real signals, a small file system.
 */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { call, Folder, type Started } from "../lib/harness.ts";
import { freePorts } from "../lib/free-ports.ts";
import { post } from "../lib/post.ts";
import { Processes } from "../lib/processes.ts";
import { until } from "../lib/until.ts";
import { FaultyCounter, Recorder, Relay } from "../lib/services.ts";

const run = ["run", "bank.ts", "--name", "bank", "--data", "data", "--http", "0"];
const main = fileURLToPath(new URL("../../dist/bundle/main.js", import.meta.url));

test("F13: a second process refuses while the first is stopped by SIGSTOP, and starts when it was killed", {
  skip: process.platform === "win32" && "there is no SIGSTOP on Windows",
}, async () => {
  const folder = new Folder();
  const first = folder.start(run);
  assert.equal((await call(await first.url(), "/bank/open", "a")).status, 200);
  first.child.kill("SIGSTOP");
  const second = await folder.run(...run);
  assert.equal(second.code, exitCode.directoryLocked);
  assert.match(second.stderr, new RegExp(`^MK_DIRECTORY_LOCKED: .*process ${first.child.pid}`));
  first.child.kill("SIGCONT");
  assert.equal((await call(await first.url(), "/bank/open", "a")).body, 2, "the first one goes on");
  first.child.kill("SIGSTOP");
  await first.kill("SIGKILL");
  const third = folder.start(run);
  assert.equal((await call(await third.url(), "/bank/open", "a")).body, 3);
});

test("F35: SIGTERM waits for answers under way, within bounds; a second one ends it at once; nothing durable is lost", async () => {
  const folder = new Folder();
  let count = 0;
  for (const signals of [1, 2]) {
    const secondSignal = signals === 2 ? 'process.once("SIGTERM", () => process.kill(process.pid, "SIGTERM"));' : "";
    folder.writeApp("bank.ts", { bank: FaultyCounter }, secondSignal);
    const node = folder.start(run);
    const url = await node.url();
    assert.deepEqual(await call(url, "/bank/add"), { status: 200, body: ++count });
    // An answer that does not come keeps the node from stopping at once.
    const unanswered = call(url, "/bank/hang").then(
      () => "answered",
      () => "cut off",
    );
    count++;
    while ((await call(url, "/bank/add")).body !== ++count) assert.ok(count < 100);
    // It would have ended with 0 if it had waited.
    assert.equal((await node.kill("SIGTERM")).code, signals === 1 ? 0 : 128 + 15);
    await unanswered;
  }
  const node = folder.start(run);
  assert.equal((await call(await node.url(), "/bank/add")).body, count + 1);
});

test("F40: nobody reads stdout and stderr, their pipes are full: turns go on", async () => {
  const folder = new Folder();
  const child = spawn(process.execPath, [main, ...run, "--json"], {
    cwd: folder.path,
    stdio: ["ignore", "pipe", "pipe"],
  });
  after(() => child.kill("SIGKILL"));
  const [line] = (await once(child.stdout, "data")) as [Buffer];
  child.stdout.pause();
  child.stderr.pause();
  const url = `http://127.0.0.1:${(JSON.parse(String(line)) as { http: { port: number } }).http.port}`;
  // Each makes four notes with a stack: together far more than a pipe holds.
  for (let i = 0; i < 20; i++) await Promise.all(Array.from({ length: 10 }, () => call(url, "/bank/poison")));
  for (let i = 1; i <= 20; i++) assert.equal((await call(url, "/bank/open", "a")).body, i);
  if (child.kill("SIGTERM")) await once(child, "exit");
});

test("F38: the same key twice, at once, after a crash, with another body; the same over HTTP on a real node", async () => {
  const folder = new Folder();
  let node = folder.start([...run]);
  let url = await node.url();
  const open = async (key: string, id: string) => {
    const response = await post(`${url}/bank/open`, [id], { "idempotency-key": key });
    return [response.status, await response.json()] as [number, any];
  };
  assert.deepEqual(await Promise.all([open("k", "a"), open("k", "a"), open("k", "a")]), [
    [200, 1],
    [200, 1],
    [200, 1],
  ]);
  const [status, body] = await open("k", "b");
  assert.deepEqual([status, body.code], [422, "MK_KEY_REUSED"]);
  await node.kill("SIGKILL");
  node = folder.start(run);
  url = await node.url();
  assert.deepEqual(await open("k", "a"), [200, 1]);
  assert.deepEqual(await open("other", "a"), [200, 2]);
  assert.equal((await fetch(`${url}/bank/open`)).status, 405);
  for (const path of ["/bank/constructor", "/bank/__proto__", "/nobody/open", "/bank/swallow"])
    assert.equal((await call(url, path, "a")).status, 404, path);
  const bad = await post(`${url}/bank/open`, "[1");
  assert.equal(bad.status, 400);
  assert.deepEqual(await open("third", "a"), [200, 3]);
});

test("F37: nodes restarted one after the other under load, then all killed at once: nothing lost or doubled", async () => {
  const folder = new Folder();
  // Each call of a is a message to b and an answer back.
  folder.writeApp("ring.ts", { relay: Relay, recorder: Recorder });
  const [peerA, peerB, httpA, httpB] = (await freePorts(4)) as [number, number, number, number];
  const argsOf = (name: string, http: number, listen: number, peer: string): string[] =>
    `run ring.ts --name ${name} --data ${name} --listen 127.0.0.1:${listen} --http ${http} --peer ${peer}`.split(" ");
  const args = {
    a: argsOf("a", httpA!, peerA!, `b=127.0.0.1:${peerB}`),
    b: argsOf("b", httpB!, peerB!, `a=127.0.0.1:${peerA}`),
  };
  const start = async (name: "a" | "b"): Promise<Started> => {
    const node = folder.start(args[name]);
    await node.url();
    return node;
  };
  let [a, b] = await Promise.all([start("a"), start("b")]);
  let loading = true;
  let isOver = false;
  after(() => (isOver = true));
  const told = new Map<string, number>();
  const client = async (name: number): Promise<void> => {
    for (let i = 0; loading; i++) {
      const id = `${name}-${i}`;
      for (;;) {
        // The same key until there is an answer, as clients must.
        const headers = { "idempotency-key": id };
        const response = await post(`http://127.0.0.1:${httpA}/relay/forward`, ["b/recorder.put", id], headers).catch(
          () => undefined,
        );
        const value = (await response?.json().catch(() => undefined)) as number | undefined;
        if (response?.status === 200 && value !== undefined) {
          told.set(id, value);
          break;
        }
        if (isOver) return;
        assert.ok(
          response === undefined || response.status === 503 || value === undefined,
          `${id} got ${response?.status}`,
        );
        await delay(20);
      }
    }
  };
  const clients = Array.from({ length: 4 }, (_, i) => client(i));
  await delay(300);
  assert.equal((await a.kill("SIGTERM")).code, 0);
  a = await start("a");
  await delay(200);
  assert.equal((await b.kill("SIGTERM")).code, 0);
  b = await start("b");
  await delay(200);
  const before = told.size;
  await Promise.all([a.kill("SIGKILL"), b.kill("SIGKILL")]);
  [a, b] = await Promise.all([start("a"), start("b")]);
  await until("work goes on", () => told.size >= before + 20);
  loading = false;
  await Promise.all(clients);
  const counted = (await call(`http://127.0.0.1:${httpB}`, "/recorder/all")).body as string[];
  assert.equal(new Set(counted).size, counted.length, "nothing doubled");
  assert.equal(counted.length, told.size, "nothing lost");
  for (const [id, value] of told) assert.equal(counted[value - 1], id);
});

test("F15: out of file descriptors: new connections wait or end, what stands goes on, and all is well when there are some again", {
  skip: process.platform === "win32" && "there is no ulimit on Windows",
}, async () => {
  const folder = new Folder();
  // As few as the node needs to start, and a few more.
  const limited = ["sh", "-c", `ulimit -n 64; exec "$0" "$@"`, process.execPath, main];
  const node = new Processes().start([...limited, ...run, "--listen", "127.0.0.1:0"], { cwd: folder.path });
  const { child } = node;
  const url = await node.url();
  const port = Number((await node.until(/peers on 127\.0\.0\.1:(\d+)/))[1]);
  assert.equal((await call(url, "/bank/open", "a")).body, 1);
  const sockets: Socket[] = Array.from({ length: 200 }, (_, i) =>
    connect(i % 2 === 0 ? port : Number(new URL(url).port), "127.0.0.1").on("error", () => {}),
  );
  await delay(500);
  assert.equal(child.exitCode, null, node.stderr);
  for (const socket of sockets) socket.destroy();
  let answer: { status: number; body: any } | undefined;
  await until("it answers again", async () => {
    answer = await call(url, "/bank/open", "a").catch(() => undefined);
    return answer?.status === 200;
  });
  assert.equal(answer?.body, 2);
  assert.equal((await node.kill("SIGTERM")).code, 0);
});

/** A file system that is soon full, or why there is none. */
function mountSmall(): { readonly path: string; readonly refused: string | false } {
  const path = mkdtempSync(join(tmpdir(), "maceken-small-"));
  const { status, stderr, error } = spawnSync("mount", ["-t", "tmpfs", "-o", "size=32m", "maceken-test", path], {
    encoding: "utf8",
  });
  after(() => {
    // Lazily: a node that a failed test left behind may still be in it.
    if (status === 0) spawnSync("umount", ["--lazy", path]);
    rmSync(path, { recursive: true, force: true });
  });
  return {
    path,
    refused: status === 0 ? false : `this machine mounts no small file system: ${error?.message ?? stderr.trim()}`,
  };
}
const small = mountSmall();

test("F08: a full disk: requests are held back with a reason, what was answered stays, and work goes on once there is space", {
  skip: small.refused,
}, async () => {
  const folder = new Folder();
  folder.writeApp("store.ts", { store: Recorder });
  const filler = join(small.path, "filler");
  const args = ["run", "store.ts", "--name", "store", "--data", join(small.path, "data"), "--http", "0"];
  const node = folder.start(args);
  const url = await node.url();
  writeFileSync(filler, Buffer.alloc(12 * 1024 * 1024));
  const text = "x".repeat(200_000);
  let kept = 0;
  let held: { status: number; body: any } | undefined;
  for (let i = 0; i < 500 && held === undefined; i++) {
    const answer = await call(url, "/store/put", text);
    if (answer.status === 200) kept = answer.body as number;
    else held = answer;
  }
  assert.equal(held?.status, 503, JSON.stringify(held));
  assert.equal(held?.body.code, "MK_HELD_BACK");
  assert.ok(kept > 10);
  assert.equal(node.child.exitCode, null, "the node lives");
  await node.until(/warn +MK_HELD_BACK .*ENOSPC/, "stderr");
  assert.equal((await call(url, "/store/count")).status, 503);
  rmSync(filler);
  let again: { status: number; body: any } | undefined;
  await until("there is space", async () => {
    again = await call(url, "/store/put", "small");
    return again.status === 200;
  });
  assert.equal(again?.body, kept + 1, node.stderr);
  await node.kill("SIGKILL");
  const after_ = folder.start(args);
  assert.equal((await call(await after_.url(), "/store/count")).body, kept + 1);
  await after_.kill("SIGTERM");
});

test("F08: a limit on the size of files ends the start with the disk's exit code, and nothing is half born", {
  skip: process.platform === "win32" && "there is no ulimit on Windows",
}, async () => {
  const folder = new Folder();
  const command = ["sh", "-c", `ulimit -f 8; exec "$0" "$@"`, process.execPath, main, ...run];
  const ended = await new Processes().start(command, { cwd: folder.path, env: { NODE_COMPILE_CACHE: "" } }).ended;
  assert.equal(ended.code, exitCode.diskFailed, ended.stderr);
  assert.match(ended.stderr, /^MK_(LOG_WRITE_FAILED|DIRECTORY_UNUSABLE): /);
  assert.ok(statSync(join(folder.path, "data")).isDirectory());
  const node = folder.start(run);
  assert.equal((await call(await node.url(), "/bank/open", "a")).body, 1, "the birth happens now");
});
