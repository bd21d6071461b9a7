/**
 * Goal: the parent of `maceken run --parts` hides stops, crashes and deployments of its parts from clients, and leaves nothing behind.
 * Method: real processes that get signals, under load from clients that never repeat a request.
 */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { request } from "node:http";
import { createServer, type AddressInfo } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { freePorts } from "../lib/free-ports.ts";
import { until } from "../lib/until.ts";
import { call, Folder, withoutSlowTurns } from "../lib/harness.ts";
import { about, Adders, countersApp, keysOf, runArguments, startParts } from "./run-parts.ts";

function folderWith(app = countersApp()): Folder {
  const folder = new Folder();
  folder.write("counters.ts", app);
  return folder;
}

/** Resolves when the key's part runs in another process. */
function restarted(url: string, key: string, pid: number): Promise<void> {
  const pidNow = (): Promise<number> =>
    about(url, key).then(
      (told) => told.pid ?? pid,
      () => pid,
    );
  return until("another process", async () => (await pidNow()) !== pid);
}

const refusesIn = (key: string): string =>
  `upgraded() { if (this.turn.self.service === "${key}") throw new Error("not this one"); }`;

test("parts that are stopped one after another start again, and no request fails", async () => {
  const { parent, url, ready } = await startParts(folderWith(), "data", 2);
  const keys = keysOf(2);
  const adders = new Adders(url, keys);
  for (const [index, pid] of ready.pids.entries()) {
    await adders.goOn();
    process.kill(pid, "SIGTERM");
    await restarted(url, keys[index]!, pid);
  }
  await adders.check();
  assert.match(parent.stderr, /part 1 has got a signal to stop: it starts again/);
  assert.equal((await parent.kill("SIGHUP")).code, exitCode.ok);
});

test("connections wait while all parts are dead, and the parent may be killed and started again at once", async () => {
  const folder = folderWith();
  const [key] = keysOf(2);
  const { parent, url, ready } = await startParts(folder, "data", 2);
  for (const pid of ready.pids) process.kill(pid, "SIGKILL");
  await parent.until(/(?:"part \d was killed \(SIGKILL\): it starts again"[^]*){2}/, "stderr");
  assert.deepEqual(await call(url, `/${key}/add`, 1), { status: 200, body: 1 });

  parent.child.kill("SIGKILL");
  const again = await startParts(folder, "data", 2, "--http", String(ready["http"].port));
  // The output stays open as long as any child lives.
  await parent.ended;
  assert.deepEqual(await call(url, `/${key}/add`, 1), { status: 200, body: 2 });
  const { stderr } = await again.parent.kill("SIGINT");
  for (const line of (parent.stderr + stderr).split("\n").slice(0, -1)) JSON.parse(line);
});

test("a signal to all processes at once, as from a terminal, stops the node cleanly and lets requests finish", async () => {
  const { parent, url, ready } = await startParts(folderWith(), "data", 2);
  const nap = call(url, `/${keysOf(2)[1]}/nap`, 300);
  await parent.until(/"part":1,.*naps/, "stderr");
  for (const pid of [...ready.pids, parent.child.pid!]) process.kill(pid, "SIGINT");
  assert.equal((await nap).status, 200);
  const { code, stderr } = await parent.ended;
  assert.deepEqual([code, withoutSlowTurns(stderr).split("\n").length], [exitCode.ok, 2], stderr);
});

test("--take-over deploys without a failed request, and changes no part if one would refuse", async () => {
  const folder = folderWith();
  const keys = keysOf(4);
  const old = await startParts(folder, "data", 4, "--admin", "0");
  const adders = new Adders(old.url, keys);
  const versions = (): Promise<number[]> => Promise.all(keys.map(async (key) => (await about(old.url, key)).version));
  await adders.goOn();

  folder.write("counters.ts", countersApp(2, refusesIn(keys[2]!)));
  const refused = await folder.run(...runArguments("data", 4, "--http", "0", "--take-over"));
  assert.match(refused.stderr, /^MK_UPGRADE_FAILED: part 2: .*not this one/m);
  assert.equal(refused.code, exitCode.appFailed);
  await old.parent.until(/this one goes on/, "stderr");
  assert.deepEqual(await versions(), [1, 1, 1, 1]);

  let last = old;
  for (const version of [2, 3]) {
    folder.write("counters.ts", countersApp(version));
    const next = await startParts(folder, "data", 4, "--admin", "0", "--take-over");
    assert.deepEqual([next.url, next.ready["admin"]], [old.url, old.ready["admin"]]);
    assert.equal((await last.parent.ended).code, exitCode.ok);
    last = next;
  }
  await adders.check();
  assert.deepEqual(await versions(), [3, 3, 3, 3]);
  assert.equal((await last.parent.kill("SIGTERM")).code, exitCode.ok);
});

test("all parts get a new version or none does when the node starts", async () => {
  const folder = folderWith();
  const keys = keysOf(2);
  const first = await startParts(folder, "data", 2);
  for (const key of keys) await call(first.url, `/${key}/add`, 1);
  await first.parent.kill("SIGTERM");
  folder.write("counters.ts", countersApp(2, refusesIn(keys[1]!)));
  const refused = await folder.run(...runArguments("data", 2));
  assert.equal(refused.stderr.match(/MK_UPGRADE_FAILED: part 1: /g)?.length, 1, refused.stderr);

  folder.write("counters.ts", countersApp(1));
  await (await startParts(folder, "data", 2)).parent.kill("SIGTERM");
  folder.write("counters.ts", countersApp(2));
  const { parent, url } = await startParts(folder, "data", 2);
  for (const key of keys) assert.equal((await about(url, key)).version, 2);
  await parent.kill("SIGTERM");
});

test("a first start that is refused leaves the number of parts open", async () => {
  const folder = folderWith();
  const taken = createServer().listen(0, "127.0.0.1").unref();
  await new Promise((listening) => taken.once("listening", listening));
  const address = `127.0.0.1:${(taken.address() as AddressInfo).port}`;
  for (const option of ["--http", "--listen"]) {
    const { code, stderr } = await folder.run(...runArguments("data", 4, option, address));
    assert.deepEqual([code, stderr.match(/MK_\w+/g)], [exitCode.addressInUse, ["MK_ADDRESS_IN_USE"]]);
  }
  taken.close();
  assert.deepEqual(readdirSync(join(folder.path, "data")), [".gitignore", "maceken.identity"]);
});

test("--wait waits for the parent before it, and --drain-calls for the calls of all parts", async () => {
  const folder = folderWith();
  const { parent, url } = await startParts(folder, "data", 2);
  const next = folder.start(runArguments("data", 2, "--wait", "--drain-calls"));
  await next.until(/the start waits for it to end/, "stderr");
  void call(url, `/${keysOf(2)[1]}/nap`, 4_000).catch(() => {});
  await parent.until(/naps/, "stderr");
  await parent.kill("SIGTERM");
  const { code, stdout } = await next.ended;
  assert.match(
    stdout,
    /^maceken: counters ready, 2 parts, turn \d+, \d+ ms\nmaceken: no call is suspended any more\n$/,
  );
  assert.equal(code, exitCode.ok);
  assert.doesNotMatch((await folder.ask("calls", "data/part-1")).stdout, /nap/);
});

test("the options of Node reach the parts, and the dashboard keeps its rules", async () => {
  const folder = folderWith();
  const [inspector, admin] = await freePorts(2);
  const withOptions = [
    "sh",
    "-c",
    `node=$1; shift; exec "$node" --max-old-space-size=200 --inspect=${inspector} "$@"`,
    "-",
  ];
  const parent = folder.start(runArguments("data", 2, "--http", "0", "--admin", String(admin)), {}, withOptions);
  const { execArgv } = await about(await parent.url(), "k");
  assert.ok(execArgv.includes("--max-old-space-size=200"));
  assert.equal(new Set(parent.stderr.match(/ws:\/\/127\.0\.0\.1:\d+/g)).size, 3);
  const statusFor = (host: string): Promise<number | undefined> =>
    new Promise((resolve) => {
      const headers = { host, "content-type": "application/json" };
      request(`http://127.0.0.1:${admin}/find`, { method: "POST", headers, agent: false }, (answer) =>
        resolve(answer.resume().statusCode),
      ).end('{"word":"k"}');
    });
  assert.deepEqual([await statusFor("localhost"), await statusFor("example.org")], [200, 401]);
  await parent.kill("SIGTERM");
});

test("maceken dev gives parts to keyed apps only, loads them again on a save, and kills all of them for a page", async () => {
  const folder = folderWith();
  folder.write("index.html", "");
  const [http, listen] = await freePorts(2);
  const ports = ["--http", String(http), "--listen", String(listen)];
  const dev = folder.start(["dev", "counters.ts", "bank.ts", "--parts", "2", "--page", ".", ...ports]);
  const [, page] = await dev.until(/^Open (\S+)$/m);
  assert.match(dev.stdout, /^counters \| maceken: counters ready, a new node in data\/counters, 2 parts, /m);
  assert.match(dev.stdout, /^bank +\| maceken: bank ready, a new node in data\/bank, peers on /m);
  assert.match(dev.stdout, /^curl .*\/KEY\/add$/m);
  const url = `${page}/nodes/counters`;
  const [, key] = keysOf(2);
  await call(url, `/${key}/add`, 1);

  folder.write("counters.ts", countersApp(2));
  await dev.until(/(?:counters ready[^]*){2}/);
  assert.equal((await about(url, key!)).version, 2);
  await until(
    "the kill",
    async () => (await fetch(url, { method: "DELETE" })).ok && /killed \(SIGKILL\)/.test(dev.stdout),
  );
  await dev.until(/(?:counters ready[^]*){3}/);
  assert.deepEqual(await call(url, `/${key}/add`, 1), { status: 200, body: 2 });
  assert.equal((await dev.kill("SIGINT")).code, exitCode.ok);
  assert.doesNotMatch(withoutSlowTurns(dev.stdout), /MK_/);
});
