/**
 * Goal: an archive can be in a directory or in S3, and both behave alike. Method: the same steps on each; S3 is a server on loopback, reached through
 * Amazon's client. With MACEKEN_S3, the URL of another one such as s3rver, which has the bucket `bucket`, that is tried too.
 */
import assert from "node:assert/strict";
import { readdirSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { openStore } from "#maceken/archive/archive-location.js";
import type { ObjectStore } from "#maceken/archive/object-store.js";
import { MaceKenError } from "#maceken/base/error.js";
import { scratchDirectory } from "../lib/scratch.ts";
import { S3Server, useS3 } from "./s3-server.ts";

const root = scratchDirectory("stores");
const server = await S3Server.start();
after(() => server.stop());

const isCode = (code: string) => (error: unknown) => error instanceof MaceKenError && error.code === code;

async function behaves(store: ObjectStore): Promise<void> {
  const text = (name: string): Uint8Array => new TextEncoder().encode(`the content of ${name}`);
  assert.deepEqual(await store.folders(), []);
  for (const folder of ["a-1", "b-2"]) {
    await store.makeFolder(folder);
    for (const name of ["log-1", "log-2", "log-3", "log-4", "log-5", "part-1"])
      await store.put(folder, name, text(name));
  }
  await store.put("a-1", "log-2", text("log-2"));
  assert.deepEqual((await store.folders()).sort(), ["a-1", "b-2"]);
  const names = async (...args: Parameters<ObjectStore["list"]>): Promise<string[]> =>
    (await store.list(...args)).map(({ name }) => name);
  assert.deepEqual(await names("a-1", "log-"), ["log-1", "log-2", "log-3", "log-4", "log-5"]);
  assert.deepEqual(await names("a-1", "log-", "log-3"), ["log-4", "log-5"]);
  assert.deepEqual(await names("c-3", ""), []);
  assert.deepEqual(await store.list("b-2", "part"), [{ name: "part-1", bytes: text("part-1").length }]);
  assert.deepEqual(Buffer.from((await store.get("a-1", "log-4"))!), Buffer.from(text("log-4")));
  assert.equal(await store.get("a-1", "log-9"), undefined);
  for (const name of await names("a-1", "")) await store.remove("a-1", name);
  await store.remove("a-1", "log-9");
  for (const folder of ["a-1", "b-2", "c-3"]) await store.tidy(folder);
  assert.deepEqual(await store.folders(), ["b-2"]);
  for (const name of await names("b-2", "")) await store.remove("b-2", name);
}

test("a directory", async () => {
  await behaves(openStore(join(root, "archive")));
  // Two processes were killed while they wrote, one of them just now.
  const kept = openStore(join(root, "kept"));
  await kept.makeFolder("a-1");
  for (const name of [".log-1", ".log-2"]) writeFileSync(join(root, "kept/a-1", name), "half");
  utimesSync(join(root, "kept/a-1/.log-1"), 0, 0);
  assert.deepEqual(await kept.list("a-1", ""), []);
  await kept.tidy("a-1");
  assert.deepEqual(readdirSync(join(root, "kept/a-1")), [".gitignore", ".log-2"]);
  // A volume that is not mounted: nothing is written below its mount point.
  await assert.rejects(openStore(root).put("away", "log-1", new Uint8Array(1)), isCode("MK_ARCHIVE_UNAVAILABLE"));
});

test("a bucket of S3, with other objects beside the archive", async () => {
  for (const url of [server.url, ...(process.env["MACEKEN_S3"] === undefined ? [] : [process.env["MACEKEN_S3"]])]) {
    useS3(url);
    await openStore("s3://bucket/other").put("x", "y", new Uint8Array(1));
    await behaves(openStore("s3://bucket/nodes/all/"));
    await openStore("s3://bucket/other").remove("x", "y");
    await assert.rejects(openStore("s3://missing").folders(), isCode("MK_ARCHIVE_UNAVAILABLE"));
  }
});

test("a place that is none is refused", () => {
  for (const place of ["", "http://bucket/x", "s3://", "s3:///x", "s3://Bucket"])
    assert.throws(() => openStore(place), isCode("MK_USAGE"), place);
});
