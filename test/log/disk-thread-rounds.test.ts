/** Goal: calls of the disk that follow each other at once starve nothing else. Method: each callback begins the next call, and blocks until it is done. */
import assert from "node:assert/strict";
import { closeSync, openSync } from "node:fs";
import { test } from "node:test";
import { DiskThreads } from "#maceken/log/disk/disk-threads-node.js";

test("the event loop has a round between two calls of a disk thread", async (t) => {
  const fd = openSync(new URL(import.meta.url), "r");
  t.after(() => closeSync(fd));
  const threads = new DiskThreads(1);
  const pause = new Int32Array(new SharedArrayBuffer(4));
  const roundsOfCalls: number[] = [];
  let rounds = 0;
  await new Promise<void>((resolve) => {
    const done = (): void => {
      if (roundsOfCalls.push(rounds) === 60) return resolve();
      setImmediate(() => rounds++);
      threads.run({ name: "read", fd, position: 0, into: new Uint8Array(1), done });
      Atomics.wait(pause, 0, 0, 10);
    };
    done();
  });
  assert.deepEqual(roundsOfCalls, [...roundsOfCalls.keys()]);
});
