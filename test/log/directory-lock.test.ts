/** Two real processes and one directory (fault 13). */
import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { MaceKenError } from "#maceken/base/error.js";
import { lockDirectory } from "#maceken/log/disk/directory-lock-node.js";
import { startScript } from "../lib/processes.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const root = scratchDirectory("lock");
const moduleUrl = import.meta.resolve("#maceken/log/disk/directory-lock-node.js");

async function refusal(directory: string): Promise<MaceKenError | null> {
  try {
    await (await lockDirectory(directory)).release();
    return null;
  } catch (error) {
    assert.ok(error instanceof MaceKenError, String(error));
    return error;
  }
}

function startHolder(directory: string, as: "node" | "tool", then: string): ChildProcess {
  const script = `
    const { lockDirectory } = await import(${JSON.stringify(moduleUrl)});
    const lock = await lockDirectory(${JSON.stringify(directory)}, "${as}");
    lock.announce();
    ${then}`;
  return startScript(script).child;
}

async function holder(directory: string, then = "setInterval(() => {}, 1000)"): Promise<ChildProcess> {
  const child = startHolder(directory, "tool", `process.stdout.write("held"); ${then}`);
  await once(child.stdout!, "data");
  return child;
}

test("one lock in a process, free again after release", async () => {
  const directory = mkdtempSync(join(root, "d"));
  const lock = await lockDirectory(directory);
  lock.announce();
  const error = await refusal(directory);
  assert.equal(error?.code, "MK_DIRECTORY_LOCKED");
  assert.deepEqual(error?.details, { pid: process.pid });
  await lock.release();
  assert.deepEqual(readdirSync(directory), []);
  assert.equal(await refusal(directory), null);
});

test("another path to the same directory is the same lock; another directory is not", async () => {
  const directory = mkdtempSync(join(root, "d"));
  const link = `${directory}-link`;
  symlinkSync(directory, link);
  const lock = await lockDirectory(link);
  assert.equal((await refusal(directory))?.code, "MK_DIRECTORY_LOCKED");
  assert.equal(await refusal(mkdtempSync(join(root, "d"))), null);
  await lock.release();
  assert.equal((await refusal(join(root, "none")))?.code, "MK_DIRECTORY_UNUSABLE");
});

test("the lock of a deleted directory does not keep anybody out of a new one", async () => {
  // A file system such as ext4 gives a new directory the inode that has just become free, unless another process is faster.
  for (let round = 0; round < 10; round++) {
    const deleted = mkdtempSync(join(root, "d"));
    const lock = await lockDirectory(deleted);
    rmSync(deleted, { recursive: true });
    const error = await refusal(mkdtempSync(join(root, "d")));
    await lock.release();
    assert.equal(error, null);
  }
});

test("a node that exits does not keep anybody out of the directory that replaces its own", {
  skip: process.platform === "win32",
}, async () => {
  const deleted = mkdtempSync(join(root, "d"));
  const exitSlowly = `
    (await import("node:fs")).rmSync(${JSON.stringify(deleted)}, { recursive: true });
    process.on("exit", () => {
      process.stdout.write("exits");
      process.kill(process.pid, "SIGSTOP");
    });`;
  const child = startHolder(deleted, "node", exitSlowly);
  try {
    await once(child.stdout!, "data");
    for (let round = 0; round < 10; round++) assert.equal(await refusal(mkdtempSync(join(root, "d"))), null);
  } finally {
    child.kill("SIGKILL");
  }
});

test("F13: a second process is refused, also while the first is stopped, and starts when it is killed", {
  skip: process.platform === "win32",
}, async () => {
  const directory = mkdtempSync(join(root, "d"));
  const child = await holder(directory);
  try {
    assert.deepEqual((await refusal(directory))?.details, { pid: child.pid });
    child.kill("SIGSTOP");
    assert.equal((await refusal(directory))?.code, "MK_DIRECTORY_LOCKED");
    child.kill("SIGCONT");
    assert.equal((await refusal(directory))?.code, "MK_DIRECTORY_LOCKED");
    child.kill("SIGSTOP");
  } finally {
    child.kill("SIGKILL");
  }
  await once(child, "exit");
  assert.equal(await refusal(directory), null, "the dead process's note in the directory does not matter");
});

test("the lock does not keep its process alive, and goes with it", async () => {
  const directory = mkdtempSync(join(root, "d"));
  const child = await holder(directory, "");
  if (child.exitCode === null) await once(child, "exit");
  assert.equal(child.exitCode, 0);
  assert.equal(await refusal(directory), null);
});

test("F13: where locks are files, one whose owner died is taken over, one whose owner lives is not", {
  skip: process.platform === "win32" && "there are named pipes",
}, async () => {
  const directory = mkdtempSync(join(root, "d"));
  const { platform } = process;
  // What macOS and others do, on any system: the file lies in the temporary directory.
  const pretend = "Object.defineProperty(process, 'platform', { value: 'darwin' });";
  const { child } = startScript(
    `${pretend}
    const { lockDirectory } = await import(${JSON.stringify(moduleUrl)});
    await lockDirectory(${JSON.stringify(directory)});
    process.stdout.write("held");
    setInterval(() => {}, 1000)`,
  );
  try {
    await once(child.stdout!, "data");
    Object.defineProperty(process, "platform", { value: "darwin" });
    assert.equal((await refusal(directory))?.code, "MK_DIRECTORY_LOCKED");
    child.kill("SIGKILL");
    await once(child, "exit");
    const lock = await lockDirectory(directory);
    assert.equal((await refusal(directory))?.code, "MK_DIRECTORY_LOCKED");
    await lock.release();
    assert.equal(await refusal(directory), null);
    // A temporary directory that cannot be used.
    const { TMPDIR } = process.env;
    process.env["TMPDIR"] = join(directory, "none");
    assert.equal((await refusal(directory))?.code, "MK_DIRECTORY_UNUSABLE");
    if (TMPDIR === undefined) delete process.env["TMPDIR"];
    else process.env["TMPDIR"] = TMPDIR;
  } finally {
    Object.defineProperty(process, "platform", { value: platform });
    child.kill("SIGKILL");
  }
});
