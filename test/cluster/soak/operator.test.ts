/** Goal: `npm run campaign -- parts` reads notes and the app's reports as they are meant. Method: lines as the processes print them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Progress } from "./interruption.ts";
import { advisedVersion } from "./operator.ts";

test("the operator starts the version that a note names, and never takes one back", () => {
  const lines: readonly (readonly [string, number | undefined])[] = [
    ["remedy: Start version 12 on any machine. To go back, start version 11 with --take-back-from 12.", 12],
    ["remedy: To go on, correct the code, and run version 3 or a higher one with --take-over.", 3],
    ["remedy: To go back, start version 11 with --take-over --take-back-from 12.", undefined],
    ["MK_VERSION_LOWER: the data were written by version 4 of the app, but this is version 2", 4],
    ["info  all parts run version 2", undefined],
    ["info  version 5 of the app is tried on a copy of each part of carts", undefined],
  ];
  for (const [line, version] of lines) assert.equal(advisedVersion(line), version, line);
});

test("only the second upgrade of a key in a process is its first turn, and only this version counts", () => {
  const progress = new Progress(3);
  for (const pid of [10, 11, 11]) progress.read(`version 3 upgrades carts/key1 in process ${pid}`);
  progress.read("version 3 upgrades carts/key2 in process 10");
  progress.read("version 2 upgrades carts/key1 in process 10");
  progress.read("version 2 is durable");
  assert.deepEqual([[...progress.firstTurns], progress.changedMs], [[[11, "carts/key1"]], undefined]);
  progress.read("version 3 is durable");
  assert.notEqual(progress.changedMs, undefined);
});
