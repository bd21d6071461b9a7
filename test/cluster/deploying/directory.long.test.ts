/**
 * Goal: a deployment in a directory changes all parts or none, and ends in one version whatever is stopped, killed or refused. Method: real
 * processes, which app.ts interrupts at chosen moments. ../orders/ tries all moments in a model.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { call, type Started, runArgs } from "../../lib/harness.ts";
import { about, Adders, countersApp } from "../../cli/run-parts.ts";
import { until } from "../../lib/until.ts";
import { keys, runs, storedKey, Versions } from "./app.ts";

function addOnNewConnection(url: string, key: string): Promise<number> {
  const options = { method: "POST", agent: false, headers: { "content-type": "application/json" } };
  return new Promise((resolve, reject) => {
    request(`${url}/${key}/add`, options, (answer) => resolve(answer.resume().statusCode!))
      .on("error", reject)
      .end("[1]");
  });
}

async function running() {
  const folder = new Versions();
  const where = ["--name", "counters", "--data", "data", "--parts", "2", "--http", "0"];
  const start = (version: number, ...more: string[]): Started =>
    folder.start(["run", `${version}/counters.ts`, ...where, ...more]);
  const old = start(1);
  const url = await old.url();
  await call(url, `/${storedKey}/add`, 1);
  return { folder, start, old, url };
}

test("a slow start, a hold and a stop pause nobody, and work that arrives meanwhile refuses the whole deployment", async () => {
  const { folder, start, old, url } = await running();
  const adders = new Adders(url, keys);
  folder.write("slow", "");
  const slow = start(2, "--take-over");
  await slow.until(/is slow/);
  await adders.goOn();
  assert.match((await slow.kill("SIGTERM")).stderr, /the deployment is aborted: no part has changed/);
  folder.unset("slow");

  const held = start(2, "--take-over", "--hold");
  await held.until(/has been tried on all parts, and is held back/, "stderr");
  let napAnswer: unknown;
  void call(url, `/${keys[1]}/nap`, 600_000).then(
    (answer) => (napAnswer = answer.body),
    () => {},
  );
  await old.until(/naps/, "stderr");
  held.child.kill("SIGUSR2");
  const { code, stderr } = await held.ended;
  assert.match(stderr, /^MK_FRAMES_OUTDATED: part 1: /m);
  assert.notEqual(code, exitCode.ok);
  assert.doesNotMatch(stderr, /upgraded from/);
  await adders.check();
  assert.equal(napAnswer, undefined);
  await runs(url, 1, 1);
});

test("work that arrives while the parts are paused waits for the new version", async () => {
  const { folder, start, old, url } = await running();
  const adders = new Adders(url, keys);
  folder.write("stall", "");
  const next = start(2, "--take-over");
  await next.until(/stalls/);
  await next.until(/part 1 hangs/, "stderr");
  const nap = call(url, `/${keys[0]}/nap`, 86_400_000);
  const [, pid] = await next.until(/part 1 hangs: process (\d+)/, "stderr");
  process.kill(Number(pid), "SIGCONT");
  assert.ok((await nap).status < 300);
  assert.equal((await old.ended).code, exitCode.ok);
  await adders.check();
  await runs(url, 2, 2);
});

test("a new process that hangs in the pause is replaced, and the old parts go on meanwhile", async () => {
  const { folder, start, old, url } = await running();
  folder.write("stall", "");
  const next = start(2, "--take-over");
  await next.until(/the deployment is tried again/, "stderr");
  assert.equal((await old.ended).code, exitCode.ok);
  await runs(url, 2, 2);
});

for (const signal of ["SIGTERM", "SIGKILL"] as const)
  test(`the old parent finishes a deployment that gets ${signal} after the first part has changed`, async () => {
    const { start, old, url } = await running();
    const next = start(2, "--take-over");
    await next.until(/upgraded from version 1 to 2/, "stderr");
    await next.kill(signal);
    await old.until(
      /finishes the deployment, and runs version 2 from .*counters\.ts[^]*all parts run version 2/,
      "stderr",
    );
    await runs(url, 2, 2);
    process.kill((await about(url, keys[0]!)).pid, "SIGKILL");
    await old.until(/part 0 was killed/, "stderr");
    await runs(url, 2, 2);
    await start(2, "--take-over").url();
    assert.equal((await old.ended).code, exitCode.ok);
  });

async function mixed() {
  const node = await running();
  node.folder.write("die", "");
  const { code, stderr } = await node.start(2, "--take-over").ended;
  assert.equal(code, exitCode.appFailed, stderr);
  assert.match(stderr, /Some parts may have version 2 already.* --take-over --take-back/);
  await node.old.until(/part 1 did not start: .*not now.*\n.*remedy: Some parts may have version 2/, "stderr");
  assert.doesNotMatch(stderr + node.old.stderr, /unchanged/);
  await runs(node.url, 2, 1);
  return node;
}

test("a part that refuses after another one has changed keeps its old process, and follows when it can", async () => {
  const { folder, old, url } = await mixed();
  folder.unset("refuse");
  await old.until(/all parts run version 2/, "stderr");
  await runs(url, 2, 2);
  assert.equal(readFileSync(join(folder.path, "data/maceken.version"), "utf8"), "2\n");
});

test("a deployment that is stuck is taken back with the command that it names", async () => {
  const { start, old, url } = await mixed();
  await start(1, "--take-over", "--take-back-from", "2").url();
  assert.equal((await old.ended).code, exitCode.ok);
  await runs(url, 1, 1);
});

test("no start says that the data are unchanged while the parts have different versions", async () => {
  const { folder, start, old } = await mixed();
  await old.kill("SIGTERM");
  for (const version of [1, 2]) {
    const { code, stderr } = await start(version).ended;
    assert.equal(code, exitCode.appFailed);
    assert.match(
      stderr,
      /remedy: Some parts may have version 2 already[^\n]*previous version with --take-back-from 2\.\n$/,
    );
  }
  folder.unset("refuse");
  await runs(await start(2).url(), 2, 2);
});

test("the new version continues alone if the old parent is killed while it loads", async () => {
  const { folder, start, old, url } = await running();
  folder.write("slow", "");
  const next = start(2, "--take-over");
  await next.until(/is slow/);
  await old.kill("SIGKILL");
  folder.unset("slow");
  await next.url();
  await runs(url, 2, 2);
});

test("a killed part keeps its version whatever was copied over its files, and a deployment reaches a part that is away", async () => {
  const { folder, start, old, url } = await running();
  const kill = async (index: number): Promise<void> => {
    const { pid } = await about(url, keys[index]!);
    process.kill(pid, "SIGKILL");
    const pidNow = (): Promise<number> =>
      about(url, keys[index]!).then(
        (told) => told.pid ?? pid,
        () => pid,
      );
    await until("another process", async () => (await pidNow()) !== pid);
  };
  for (const text of [countersApp(2), "export default (", countersApp(7).replace("{ version: 7 }", "{ version: 1 }")]) {
    folder.write("1/counters.ts", text);
    await kill(0);
    await runs(url, 1, 1);
  }
  assert.match(old.stderr, /MK_FILES_CHANGED .* part 0 starts with the code that the node was started with/);

  const { pid } = await about(url, keys[1]!);
  folder.unset("1/counters.ts");
  process.kill(pid, "SIGKILL");
  await old.until(/part 1 did not start: there is no file .*tried again every few seconds/, "stderr");
  assert.equal((await call(url, `/${keys[0]}/add`, 1)).status, 200);
  await start(2, "--take-over").url();
  await runs(url, 2, 2);
});

test("a hung part holds up no new connection, and is replaced", async () => {
  const { old, url } = await running();
  const { pid } = await about(url, keys[1]!);
  process.kill(pid, "SIGSTOP");
  const get = (): Promise<number> => addOnNewConnection(url, keys[0]!);
  assert.deepEqual(await Promise.all([get(), get(), get(), get()]), [200, 200, 200, 200]);
  assert.doesNotMatch(old.stderr, /is killed/);
  await old.until(new RegExp(`part 1 of counters hangs: process ${pid} is suspended[^]*part 1 was killed`), "stderr");
  await runs(url, 1, 1);
  assert.equal((await call(url, `/${keys[0]}/add`, 0)).body, 4);
});

test("a part that wakes up does not read a connection that another one has got", async () => {
  const { url } = await running();
  const { pid } = await about(url, keys[1]!);
  const adders = new Adders(url, keys);
  for (let round = 0; round < 3; round++) {
    await adders.goOn();
    process.kill(pid, "SIGSTOP");
    await new Promise((resolve) => setTimeout(resolve, 600));
    process.kill(pid, "SIGCONT");
  }
  await adders.check();
});

test("parts whose turns are all slow still get new connections", async () => {
  const folder = new Versions();
  const busy = `born() { this.spin(); }
    spin() { for (const end = performance.now() + 400; performance.now() < end; ); this.turn.schedule(() => { this.spin(); }, 1); }`;
  folder.write("1/counters.ts", countersApp(1, busy));
  const url = await folder
    .start(["run", "1/counters.ts", "--name", "counters", "--data", "data", "--parts", "2", "--http", "0"])
    .url();
  for (const key of keys) await call(url, `/${key}/add`, 1);
  assert.deepEqual(await Promise.all(keys.map((key) => addOnNewConnection(url, key))), [200, 200]);
});

test("a part refuses another version that comes from a file which is not kept", async () => {
  const folder = new Versions();
  const read = 'Number(process.getBuiltinModule("node:fs").readFileSync("version", "utf8"))';
  folder.write("1/counters.ts", countersApp(1).replace("{ version: 1 }", `{ version: ${read} }`));
  folder.write("version", "1");
  const parent = folder.start(runArgs("1/counters.ts", "counters", "data", "--parts", "2"));
  const url = await parent.url();
  const { pid } = await about(url, keys[1]!);
  folder.write("version", "2");
  process.kill(pid, "SIGKILL");
  await parent.until(/MK_FILES_CHANGED part 1 did not start: .* has version 2 now, but the node runs 1/, "stderr");
  await call(url, `/${keys[0]}/add`, 1);
  folder.write("version", "1");
  await runs(url, 1, 1);
  assert.doesNotMatch(parent.stderr, /upgraded/);
});
