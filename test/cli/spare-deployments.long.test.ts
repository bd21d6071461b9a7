/**
 * Goal: under a parent, only a deployment changes the code that runs, and no command takes the directory between two children.
 * Method: real processes. Each release answers with its number.
 */
import assert from "node:assert/strict";
import { cpSync, mkdirSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { exitCode } from "#maceken/cli/command/exit-codes.js";
import { call, Folder, type Started } from "../lib/harness.ts";
import { descendantsOf } from "../lib/process-space.ts";
import { isAlive } from "../lib/started.ts";
import { until } from "../lib/until.ts";
import { about, countersApp } from "./run-parts.ts";

class Site {
  readonly folder = new Folder();
  url = "";

  /** Its modules do not finish loading while the file `NAME/slow` exists. */
  write(name: string, release: number, version = release): void {
    mkdirSync(join(this.folder.path, name), { recursive: true });
    const waits = `while (process.getBuiltinModule("node:fs").existsSync("${name}/slow")) await new Promise((end) => setTimeout(end, 20));`;
    const source = countersApp(release).replace(`app({ version: ${release} `, `app({ version: ${version} `);
    this.folder.write(`${name}/counters.ts`, `${source}${waits}`);
  }

  async start(name: string, ...more: string[]): Promise<Started> {
    const parent = this.folder.start([
      "run",
      `${name}/counters.ts`,
      "--name",
      "counters",
      "--data",
      "data",
      "--http",
      "0",
      ...more,
    ]);
    this.url = await parent.url();
    return parent;
  }

  /** Returns the release of the next process that answers. */
  async releaseAfter(killed: number): Promise<number> {
    let found = { pid: killed, version: 0 };
    await until("another process answers", async () => {
      found = await about(this.url, "ann").catch(() => found);
      return (found.pid ?? killed) !== killed;
    });
    return found.version;
  }

  async killChild(): Promise<number> {
    const { pid } = await about(this.url, "ann");
    process.kill(pid, "SIGKILL");
    return pid;
  }

  remove(path: string): void {
    rmSync(join(this.folder.path, path));
  }
}

async function spareIsReady(parent: Started, count = 1): Promise<void> {
  await until(
    "a spare",
    () => parent.stderr.split("a spare process is ready").length > count,
    () => parent.stderr,
  );
}

/** The old child stays after the take-over, because a caller waits there. */
async function takenOver(...more: string[]) {
  const site = new Site();
  site.write("old", 1);
  site.write("new", 2, 1);
  const old = await site.start("old", "--spare");
  await spareIsReady(old);
  const oldChild = (await about(site.url, "ann")).pid;
  void call(site.url, "/ann/nap", 3_600_000).catch(() => {});
  await old.until(/naps/, "stderr");
  const next = await site.start("new", "--take-over", ...more);
  assert.equal(await site.releaseAfter(oldChild), 2);
  return { site, old, oldChild, next };
}

test("the old parent ends its spare, and leaves the node to a new parent that is restarting its child", async () => {
  const { site, old, oldChild, next } = await takenOver("--spare");
  await until("the old spare has ended", () => `${descendantsOf(old.child.pid!)}` === `${oldChild}`);
  site.folder.write("new/slow", "");
  const children = descendantsOf(next.child.pid!);
  for (const pid of children.toReversed()) process.kill(pid, "SIGKILL");
  assert.equal((await old.ended).code, exitCode.ok, old.stderr);
  site.remove("new/slow");
  assert.equal(await site.releaseAfter(children[0]!), 2);
});

test("the old parent does not replace its child after a take-over", async () => {
  const { old, oldChild } = await takenOver("--spare");
  process.kill(oldChild, "SIGKILL");
  assert.equal((await old.ended).code, exitCode.ok, old.stderr);
});

test("the old parent reports a successor that has died, and does not run the old code again", async () => {
  const { old, next } = await takenOver();
  await next.kill("SIGKILL");
  assert.notEqual((await old.ended).code, exitCode.ok);
  assert.match(old.stderr, /MK_TAKE_OVER_FAILED/);
  assert.doesNotMatch(old.stderr, /takes its place|starts again/);
});

for (const [what, version] of [
  ["another version", 2],
  ["the same version", 1],
] as const)
  for (const how of ["files", "link"])
    test(`spares and children keep their code when the ${how} lead to ${what}`, async () => {
      const site = new Site();
      site.write("old", 1);
      symlinkSync("old", join(site.folder.path, "current"));
      const parent = await site.start("current", "--spare");
      await spareIsReady(parent);
      site.write(how === "files" ? "old" : "new", 2, version);
      if (how === "link") {
        site.remove("current");
        symlinkSync("new", join(site.folder.path, "current"));
      }
      assert.equal(await site.releaseAfter(await site.killChild()), 1);
      await spareIsReady(parent, 2);
      assert.equal(await site.releaseAfter(await site.killChild()), 1);
      const children = descendantsOf(parent.child.pid!);
      for (const pid of children.toReversed()) process.kill(pid, "SIGKILL");
      assert.equal(await site.releaseAfter(children[0]!), 1);
      assert.equal((await parent.kill("SIGTERM")).code, exitCode.ok);
      assert.equal(JSON.parse((await site.folder.ask("status", "data", "--json")).stdout).version, 1);
    });

for (const shape of [["--spare"], ["--parts", "2"]])
  test(`with ${shape.join(" ")}, commands leave the directory to a parent that is restarting its child`, async () => {
    const site = new Site();
    const { folder } = site;
    site.write("old", 1);
    const parent = await site.start("old", ...shape);
    process.kill(parent.child.pid!, "SIGSTOP");
    for (const pid of descendantsOf(parent.child.pid!)) process.kill(pid, "SIGKILL");
    const purge = folder.start(["purge", "data", "--json"]);
    const backup = await folder.run("backup", "data", "backup");
    assert.equal(backup.code, exitCode.ok, backup.stderr);
    assert.equal((await folder.run("restore", "backup", "data", "--keep-old", "kept")).code, exitCode.directoryLocked);
    const filter = (path: string): boolean => !path.includes("maceken.lock-");
    cpSync(join(folder.path, "data"), join(folder.path, "snapshot"), { recursive: true, filter });
    assert.equal((await folder.run("restore", "snapshot", "other")).code, exitCode.ok, "a copy has no parent");
    await delay(1_000);
    assert.ok(isAlive(purge.child.pid!), purge.stderr);
    process.kill(parent.child.pid!, "SIGCONT");
    const { code, stdout, stderr } = await purge.ended;
    assert.deepEqual([code, JSON.parse(stdout).running], [exitCode.ok, undefined], stderr);
    assert.doesNotMatch(parent.stderr, /MK_DIRECTORY_LOCKED/);

    await parent.kill(shape.length === 1 ? "SIGTERM" : "SIGKILL");
    await until(
      "the directory is free",
      async () => (await folder.run("restore", "backup", "data", "--keep-old", "kept")).code === 0,
    );
  });
