/**
 * Goal: nothing that an answer needs waits in Node's thread pool, and a disk thread loses no error.
 * Method: processes whose pool has one thread, which opens a named pipe and so is busy until the test releases it (busy-pool.ts).
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { scratchDirectory } from "../lib/scratch.ts";

const program = fileURLToPath(new URL("./busy-pool.ts", import.meta.url));
const scenarios = {
  node: "a node commits and puts keys to sleep while the pool is busy",
  calls: "syncs and reads give their results and errors while the pool is busy",
  slow: "a commit does not wait for a sync in the background",
  idle: "a thread for background syncs makes even the first one, ends when it is idle, and starts again",
  broken: "the syncs of files and directories report a broken disk",
  dies: "a sync fails if its thread ends, and later syncs work",
  unborn: "syncs and reads work if no thread can start",
};

for (const [scenario, title] of Object.entries(scenarios))
  test(`${title}, and the process then ends by itself`, { skip: process.platform === "win32" }, () => {
    const folder = scratchDirectory("pool");
    execFileSync("mkfifo", [join(folder, "pipe")]);
    const output = execFileSync(process.execPath, [...process.execArgv, program, scenario, folder], {
      env: { ...process.env, UV_THREADPOOL_SIZE: "1", UV_USE_IO_URING: "0" },
      encoding: "utf8",
      timeout: 60_000,
      killSignal: "SIGKILL",
    });
    assert.equal(output, "done\n");
  });
