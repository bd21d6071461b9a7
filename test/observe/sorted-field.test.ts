/** Goal: a search of a log's bytes tells whether its state may list sorted files. Method: kept directories with and without such files. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { LogFollower } from "#maceken/log/reading/log-follower.js";
import { mayListSorted } from "#maceken/observe/log/long-log.js";
import { requireDirectory } from "#maceken/observe/log/read-directory.js";
import { unpackData } from "../fixtures/releases.ts";
import { scratchDirectory } from "../lib/scratch.ts";

for (const [name, expected] of Object.entries({ "records-4": false, "sorted-1": true, "write-buffer": true }))
  test(`the log of ${name} ${expected ? "may list" : "lists no"} sorted files`, () => {
    const path = scratchDirectory(name);
    unpackData(fileURLToPath(new URL(`../fixtures/formats/${name}`, import.meta.url)), path);
    const disk = new NodeDisk();
    const { directory, manifest } = requireDirectory(disk, path);
    assert.equal(mayListSorted(new LogFollower(disk, directory, manifest.salt)), expected);
  });
