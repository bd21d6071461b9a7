/** Goal: a power cut cannot take away a new data directory with its confirmed writes. Method: the syncs of a real disk are recorded. */
import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { scratchDirectory } from "../lib/scratch.ts";

/** A folder in which the given functions of `node:fs` are replaced until the test ends. */
function folderWith(t: TestContext, replaced: Partial<typeof fs>): string {
  const folder = scratchDirectory("new");
  const { fsyncSync, openSync } = fs;
  t.after(() => {
    Object.assign(fs, { fsyncSync, openSync });
    syncBuiltinESMExports();
  });
  Object.assign(fs, replaced);
  syncBuiltinESMExports();
  return folder;
}

const failing = (code: string, syscall: string) => (): never => {
  throw Object.assign(new Error(code), { code, syscall });
};

test("the parent of each new directory is synced, and that of an existing one is not", (t) => {
  const synced: number[] = [];
  const folder = folderWith(t, { fsyncSync: (fd) => void synced.push(fs.fstatSync(fd).ino) });
  new NodeDisk().makeDirectory(join(folder, "data", "shop"));
  new NodeDisk().makeDirectory(join(folder, "data", "shop"));
  assert.deepEqual(synced, [fs.statSync(folder).ino, fs.statSync(join(folder, "data")).ino]);
});

test("a parent that this user may not read is no obstacle", (t) => {
  const folder = folderWith(t, { openSync: failing("EACCES", "open") });
  new NodeDisk().makeDirectory(join(folder, "data"));
  assert.ok(fs.existsSync(join(folder, "data")));
});

test("a failed sync of the parent is an error", (t) => {
  const folder = folderWith(t, { fsyncSync: failing("EIO", "fsync") });
  assert.throws(() => new NodeDisk().makeDirectory(join(folder, "data")), { code: "EIO" });
});
