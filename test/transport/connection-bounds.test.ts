/** A node takes no more connections than its limit of open files allows beside its own work (fault 15). */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { boundsFor, connectionBounds } from "#maceken/transport/connection-bounds.js";

test("connections leave a node its own file descriptors, whatever the limit", () => {
  for (const [openFiles, http, peers] of [
    [Infinity, 22_500, 10_000],
    [1_048_576, 22_500, 10_000],
    [4096, 3024, 1008],
    [1024, 720, 240],
    [64, 8, 8],
    [20, 8, 8],
    [0, 8, 8],
  ] as const)
    assert.deepEqual(boundsFor(openFiles), { http, peers }, `a limit of ${openFiles}`);
  assert.equal(connectionBounds(), connectionBounds());
});

test("the limit is the process's own", { skip: process.platform === "win32" && "there is none" }, () => {
  const module = import.meta.resolve("#maceken/transport/connection-bounds.js");
  const script = `const { connectionBounds } = await import(${JSON.stringify(module)}); console.log(JSON.stringify(connectionBounds()))`;
  const shell = `ulimit -n 1024 && exec "$0" --input-type=module --eval '${script}'`;
  const { stdout, stderr } = spawnSync("sh", ["-c", shell, process.execPath], { encoding: "utf8" });
  assert.deepEqual(JSON.parse(stdout), { http: 720, peers: 240 }, stderr);
  const report = process.report.getReport() as { userLimits?: { open_files?: { soft: unknown } } };
  assert.ok(["number", "string"].includes(typeof report.userLimits?.open_files?.soft), "what is asked elsewhere");
});
