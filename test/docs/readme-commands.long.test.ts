/**
 * Goal: whoever types the commands of the README and of the first chapter sees what it says, from a clone and from an empty folder with the tarball. Method: the commands
 * are taken from the pages and typed into a shell, with the port that `maceken dev` has found. The clone has the last commit, and installs its own packages.
 */
import assert from "node:assert/strict";
import { execFile, execFileSync, spawn, type ChildProcess } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { installedProject, packInto, repository } from "../lib/consumer-project.ts";
import { codeBlocks, modules, readDocument } from "../lib/markdown.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const run = promisify(execFile);
/** A start may include an installation and a build. */
const startTimeoutMs = 15 * 60_000;
const readme = readDocument("README.md");
const root = scratchDirectory("readme");
const terminals = new Set<ChildProcess>();
after(() => {
  for (const { pid } of terminals) process.kill(-pid!, "SIGKILL");
});

/** The lines of the block that has this text. */
function blockWith(text: string, markdown = readme): string[] {
  const block = codeBlocks(markdown).find((each) => each.language === "" && each.text.includes(text));
  assert.ok(block !== undefined, text);
  return block.text.trimEnd().split("\n");
}

async function type(folder: string, command: string): Promise<string> {
  return (await run("bash", ["-c", command], { cwd: folder })).stdout.trim();
}

/**
 * Starts both nodes, makes the calls, whose comments say what comes back, kills the stock, orders again, and presses Ctrl-C. The first call is an
 * order.
 */
async function tryOut(folder: string, start: string, calls: readonly string[]): Promise<void> {
  // Ctrl-C goes to all processes of a terminal, which are a group.
  const dev = spawn("bash", ["-c", start], { cwd: folder, stdio: ["ignore", "pipe", "inherit"], detached: true });
  terminals.add(dev);
  const ended = new Promise<void>((resolve) => dev.once("close", () => resolve()));
  let said = "";
  dev.stdout.on("data", (bytes: Buffer) => (said += String(bytes)));
  const address = (name: string): string | undefined => new RegExp(`localhost:\\d+/${name}`).exec(said)?.[0];
  // They start side by side.
  for (let waited = 0; !["customers", "stock"].every(address); waited += 20) {
    assert.ok(waited < startTimeoutMs && dev.exitCode === null, said);
    await delay(20);
  }
  const here = (call: string): string => call.replace(/localhost:\d+\/(\w+)/, (_, name: string) => address(name)!);
  assert.ok(calls.length > 0);
  for (const call of calls) assert.equal(await type(folder, here(call)), /# \D*(\d+)/.exec(call)![1], call);
  await type(folder, "kill -9 $(cat data/stock/maceken.owner)");
  assert.equal(await type(folder, here(calls[0]!)), "2", said);
  const pids = ["orders", "stock"].map((name) =>
    Number(readFileSync(join(folder, `data/${name}/maceken.owner`), "utf8")),
  );
  process.kill(-dev.pid!, "SIGINT");
  await ended;
  terminals.delete(dev);
  for (const pid of pids) assert.throws(() => process.kill(pid, 0), { code: "ESRCH" });
}

function freshClone(name: string): string {
  const folder = join(root, name);
  execFileSync("git", ["clone", "--quiet", "--depth=1", `file://${repository}`, folder]);
  return folder;
}

test("in a fresh clone, `npm test` installs, builds and tests, and says so", async () => {
  assert.match(blockWith("npm test").at(-1)!, /^npm test /);
  // Under this variable, Node's runner would take itself for a test file.
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const { stdout, stderr } = await run("npm", ["test", "--", "base/queue"], { cwd: freshClone("tested"), env });
  assert.match(stderr, /^Installing the dependencies[^]*^Building dist/m);
  assert.match(stdout, /^ℹ pass [1-9]/m);
});

test("in a fresh clone: two nodes that survive kill -9", async () => {
  const folder = freshClone("clone");
  const [start] = blockWith("npm test");
  const [order, kill, again] = blockWith("kill -9");
  assert.match(start!, /^npm run dev /);
  assert.equal(kill, "kill -9 $(cat data/stock/maceken.owner)");
  assert.equal(again, order!.replace("# 1", "# 2"));
  await tryOut(folder, start!, [order!]);
});

test("in a fresh clone, the checker finds the race", async () => {
  const [check] = blockWith("check-then-act");
  await assert.rejects(type(freshClone("checked"), check!), { stdout: /nothing is oversold/ });
});

test("from an empty folder, with the tarball: a project that survives kill -9, and whose test passes", async () => {
  const tarball = packInto(root);
  installedProject(root, tarball);
  // As npx notes it.
  writeFileSync(join(root, "package.json"), JSON.stringify({ dependencies: { maceken: `file:${tarball.file}` } }));
  const empty = join(root, "empty");
  mkdirSync(empty);
  const commands = blockWith(" new shop") as [string, string, string];
  const [, install, start] = commands;
  // Instead of npx, which would install the package for this command alone.
  const create = commands[0].replace(
    /^npx --yes file:\/path\/to\/maceken-[\d.]+\.tgz/,
    join(root, "node_modules/.bin/maceken"),
  );
  const guide = readDocument("docs/learn/1-a-service.md");
  assert.deepEqual(blockWith(" new shop", guide), commands);
  await type(empty, create);
  const offline = "npm install --omit=dev --prefer-offline --no-audit";
  await type(empty, install.replace("npm install", offline));

  const shop = join(empty, "shop");
  await assert.rejects(type(empty, create), /not empty/);
  const shown = modules(readme).get("orders.ts")!;
  assert.equal(`// orders.ts\n${readFileSync(join(shop, "orders.ts"), "utf8")}`, shown.text);
  await type(shop, "npm test");
  await tryOut(shop, start, blockWith("ann/place", guide));
});
