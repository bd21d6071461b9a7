/** Goal: git takes no file from a directory with a node's state or key, and such a directory stays usable. Method: the real commands in a repository. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Folder, runArgs } from "../lib/harness.ts";
import { until } from "../lib/until.ts";
import { countersApp } from "./run-parts.ts";

const folder = new Folder();
folder.write("counters.ts", countersApp());
const git = (...args: string[]): string =>
  execFileSync("git", args, { cwd: folder.path, encoding: "utf8", stdio: "pipe" });
const untracked = (): string => git("ls-files", "--others", "--exclude-standard", "--exclude=node_modules");
git("init");
const own = untracked();

async function succeed(...args: string[]): Promise<void> {
  const { code, stderr } = await folder.run(...args);
  assert.equal(code, 0, stderr);
  assert.equal(untracked(), own, args.join(" "));
}

async function runOnce(data: string, ...more: string[]): Promise<void> {
  const node = folder.start(runArgs("counters.ts", "a", data, ...more));
  await node.url();
  if (more[0] === "--archive")
    await until("an archived turn", async () => (await folder.run("restore", more[1]!, "x", "--dry-run")).code === 0);
  await node.kill("SIGTERM");
  assert.equal(untracked(), own, data);
}

function makeIgnored(name: string, rules = "*\n"): void {
  mkdirSync(join(folder.path, name));
  folder.write(`${name}/.gitignore`, rules);
}

for (const [name, more] of [
  ["whole", []],
  ["parts", ["--parts", "2"]],
] as const)
  test(`data, archives, backups and restored copies: ${name}`, async () => {
    makeIgnored(name, "");
    await runOnce(name, "--archive", `${name}-archive`, ...more);
    makeIgnored(`${name}-backup.partial`);
    await succeed("backup", name, `${name}-backup`);
    await succeed("verify", `${name}-backup`);
    await succeed("restore", `${name}-backup`, name, "--keep-old", `${name}-old`);
    makeIgnored(`${name}-copy`);
    await succeed("restore", `${name}-archive`, `${name}-copy`);
    // An earlier release has written no such file.
    rmSync(join(folder.path, `${name}-backup/.gitignore`));
    assert.equal((await folder.run("restore", `${name}-backup`, `${name}-new`)).code, 0);
    rmSync(join(folder.path, `${name}-backup`), { recursive: true });
    assert.equal(untracked(), own);
    rmSync(join(folder.path, `${name}-new/.gitignore`));
    await runOnce(`${name}-new`, ...more);
  });

test("a key is ignored before the first start, rules of the user stay, and a foreign directory gets none", async () => {
  await succeed("key", "early");
  makeIgnored("mine", "# mine\n*\n");
  await runOnce("mine");
  assert.equal(readFileSync(join(folder.path, "mine/.gitignore"), "utf8"), "# mine\n*\n");
  for (const args of [runArgs("counters.ts", "a", "."), ["key", "."]])
    assert.match((await folder.run(...args)).stderr, /MK_DIRECTORY_FOREIGN/);
  assert.equal(existsSync(join(folder.path, ".gitignore")), false);
});
