/** Goal: no new node begins in a folder that the next build deletes, and one that is there still opens. Method: real directories. */
import assert from "node:assert/strict";
import { existsSync, mkdirSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { app, startNode } from "#maceken/index.js";
import { scratchDirectory } from "../lib/scratch.ts";
import { Counter } from "../lib/services.ts";

async function addIn(data: string, warnings: string[] = []): Promise<unknown> {
  const shop = app({ version: 1 }).service("counter", () => new Counter());
  const node = await startNode({ app: shop, name: "shop", data, onNote: ({ message }) => void warnings.push(message) });
  try {
    return await node.client("counter").add(1);
  } finally {
    await node.stop();
  }
}

test("a new data directory inside a build's output is refused, also through a link", async () => {
  const root = scratchDirectory("output");
  for (const folder of [".next/standalone/empty", "out"]) mkdirSync(join(root, folder), { recursive: true });
  for (const mark of ["BUILD_ID", "build-manifest.json"]) writeFileSync(join(root, "out", mark), "");
  symlinkSync(join(root, ".next/standalone"), join(root, "link"));
  for (const path of [
    ".next/standalone/data",
    ".next/standalone/empty",
    ".output/server/data",
    "out/data",
    "link/data",
  ])
    await assert.rejects(
      addIn(join(root, path)),
      { code: "MK_USAGE", message: /the next build deletes/, remedy: /absolute/ },
      path,
    );
  assert.equal(existsSync(join(root, ".output")), false);
});

test("data that are there already open with a warning, and a link may lead out", async () => {
  const root = scratchDirectory("output");
  for (const folder of [".next", "kept"]) mkdirSync(join(root, folder));
  symlinkSync(join(root, "kept"), join(root, ".next/link"));
  assert.equal(await addIn(join(root, ".next/link")), 1);
  renameSync(join(root, "kept"), join(root, ".next/data"));
  const warnings: string[] = [];
  assert.equal(await addIn(join(root, ".next/data"), warnings), 2);
  assert.match(warnings.join(), /the next build deletes/);
});
