/**
 * Goal: a file that another program holds for a moment is a delay. Method: operations fail as they do on Windows, where libuv turns a sharing
 * violation into EBUSY and a denied access into EPERM (`uv_translate_sys_error` in its src/win/error.c).
 */
import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { DiskError, mayPass } from "#maceken/log/disk/disk.js";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { logFailure } from "#maceken/log/disk/log-error.js";
import { publishFile, retryWhileHeld, retryWhileHeldLater } from "#maceken/system/files.js";
import { scratchDirectory } from "../lib/scratch.ts";

/** Throws errors with the code at its first three calls. */
function held<Args extends unknown[], Result>(code: string, operation: (...args: Args) => Result) {
  let calls = 0;
  return (...args: Args): Result => {
    if (++calls <= 3) throw Object.assign(new Error(code), { code });
    return operation(...args);
  };
}

function pretend(t: TestContext, value: string): void {
  const { platform } = process;
  Object.defineProperty(process, "platform", { value });
  t.after(() => Object.defineProperty(process, "platform", { value: platform }));
}

test("the log opens, renames and deletes a file that is held for a moment", (t) => {
  const folder = scratchDirectory("held");
  fs.writeFileSync(join(folder, "a"), "bytes");
  const { openSync, renameSync, unlinkSync } = fs;
  t.after(() => {
    Object.assign(fs, { openSync, renameSync, unlinkSync });
    syncBuiltinESMExports();
  });
  pretend(t, "win32");
  Object.assign(fs, {
    openSync: held("EBUSY", openSync),
    renameSync: held("EPERM", renameSync),
    unlinkSync: held("EACCES", unlinkSync),
  });
  syncBuiltinESMExports();
  const disk = new NodeDisk();
  disk.close(disk.open(join(folder, "a"), "read"));
  disk.rename(join(folder, "a"), join(folder, "b"));
  assert.deepEqual(disk.list(folder), ["b"]);
  disk.unlink(join(folder, "b"));
  assert.deepEqual(disk.list(folder), []);
});

test("an address is published although a reader keeps its file from being replaced", (t) => {
  const folder = scratchDirectory("held");
  const { renameSync } = fs;
  t.after(() => {
    Object.assign(fs, { renameSync });
    syncBuiltinESMExports();
  });
  publishFile(join(folder, "a"), "the old address");
  pretend(t, "win32");
  fs.renameSync = () => {
    throw Object.assign(new Error("held"), { code: "EPERM" });
  };
  syncBuiltinESMExports();
  publishFile(join(folder, "a"), "new");
  assert.equal(fs.readFileSync(join(folder, "a"), "utf8"), "new");
  assert.deepEqual(fs.readdirSync(folder), ["a"]);
});

test("an operation that does not block is repeated too", async () => {
  assert.equal(await retryWhileHeldLater(held("EBUSY", async () => "done")), "done");
});

test("missing rights are reported at once on Linux", (t) => {
  pretend(t, "linux");
  assert.throws(() => retryWhileHeld(held("EPERM", () => "done")), { code: "EPERM" });
});

test("a file that stays held is a shortage, and its remedy is no restore", async () => {
  const busy = () => Promise.reject(Object.assign(new Error("held"), { code: "EBUSY" }));
  await assert.rejects(retryWhileHeldLater(busy), { code: "EBUSY" });
  const error = new DiskError("EBUSY", "open", "log-1");
  assert.ok(mayPass(error));
  assert.match(logFailure(error).remedy, /Another program.*not damaged/);
  assert.doesNotMatch(logFailure(error).remedy, /restore/);
});
