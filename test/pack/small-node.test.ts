/**
 * Goal: a small installed node has only the threads that it needs, at 9 MB each, and compiles no package of ours.
 * Method: the app counts the threads in its process's diagnostic report.
 */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { readdirSync, renameSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { defaultSegmentBytes } from "#maceken/log/writing/turn-log-options.js";
import { installedProject, packInto, writeFiles } from "../lib/consumer-project.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { Started } from "../lib/started.ts";
import { until } from "../lib/until.ts";
import { post } from "./installation.ts";

const files = {
  "counter.ts": `import { app, Service } from "maceken";
    let started = 0;
    let online = 0;
    process.on("worker", (thread) => { started++; thread.on("online", () => online++); });
    process.report.excludeNetwork = true;
    process.stdin.on("data", function report() {
      if (online < started) setTimeout(report, 10);
      else console.log("threads: " + process.report.getReport().workers.length);
    });
    class Counter extends Service {
      static messages = { add: true, fill: true };
      total = 0;
      text = "";
      add() { return ++this.total; }
      fill() { this.text = String(this.total++).padEnd(1_000_000, "x"); }
    }
    export default app({ version: 1 }).service("counter", () => new Counter());`,
  "main.ts": `import { startNode } from "maceken";
    import app from "./counter.ts";
    const node = await startNode({ app, name: "small", data: process.argv[2], http: "127.0.0.1:0" });
    console.log(JSON.stringify(node.address));`,
};
const skip = process.platform === "win32" && "Windows does not remove what a process uses";
const run = "node_modules/maceken/bin/maceken.js run counter.ts --name small --http 127.0.0.1:0 --json --data";

/** A running node may add its code cache to the folder, which would make a plain removal fail. */
function removeAtOnce(folder: string): void {
  renameSync(folder, `${folder}.removed`);
  rmSync(`${folder}.removed`, { recursive: true });
}

async function startInstalled(t: TestContext, command: string) {
  const [project, data] = [scratchDirectory("small"), scratchDirectory("small-data")];
  installedProject(project, packInto(project));
  writeFiles(project, files);
  const env = { PATH: process.env["PATH"] };
  const node = new Started(spawn(process.execPath, [...command.split(" "), data], { cwd: project, env }));
  t.after(() => node.kill("SIGKILL"));
  const [, port] = await node.until(/"port":(\d+)/);
  const call = async (method: string): Promise<string> => (await post(Number(port), `counter/${method}`, [])).text();
  const countThreads = async (): Promise<number> => {
    node.child.stdin!.write("\n");
    return Number((await node.until(/threads: (\d+)/))[1]);
  };
  return { project, data, node, call, countThreads };
}

for (const [way, command, modules] of [
  ["maceken run", run, 1],
  ["startNode", "--import maceken/register main.ts", 2],
] as const)
  test(`with ${way}, a small node has one thread for the watchdog and one for commits`, async (t) => {
    const { project, data, call, countThreads } = await startInstalled(t, command);
    for (let total = 1; total <= 20; total++) assert.equal(await call("add"), String(total));
    const isReserve = (name: string): boolean =>
      name.startsWith("log-") && statSync(join(data, name)).size === defaultSegmentBytes;
    await until("the next segment is preallocated", () => readdirSync(data).some(isReserve));
    assert.equal(await countThreads(), 2);
    const cached = readdirSync(join(project, "node_modules/.cache/maceken"));
    assert.equal(cached.filter((name) => !name.includes(".")).length, modules);
  });

test("the thread for other syncs starts when the log grows, even if node_modules is gone", { skip }, async (t) => {
  const { project, node, call, countThreads } = await startInstalled(t, run);
  await call("add");
  removeAtOnce(join(project, "node_modules"));
  for (let i = 0; i < 3; i++) await call("fill");
  assert.equal(await call("add"), "5");
  assert.equal(await countThreads(), 3);
  assert.doesNotMatch(node.stderr, /thread cannot run/);
});

test("without its working directory, where Node starts no thread, a node says so and goes on", { skip }, async (t) => {
  const { project, data, node, call } = await startInstalled(t, run);
  await call("add");
  removeAtOnce(project);
  for (let i = 0; i < 20; i++) await call("fill");
  await node.until(/the disk thread cannot run: ENOENT/, "stderr");
  await until("a snapshot", () => readdirSync(data).some((name) => /^snap\w*-\d+$/.test(name)));
  assert.equal(await call("add"), "22");
});
