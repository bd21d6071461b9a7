/**
 * Goal: a log can be read while its writer goes on, each append once and in order, over snapshots and many segments. Method: a writer and a reader on
 * one directory, with small segments.
 */
import assert from "node:assert/strict";
import { it } from "node:test";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { LogFollower } from "#maceken/log/reading/log-follower.js";
import { openTurnLog } from "../lib/open-log.ts";
import { scratchDirectory } from "../lib/scratch.ts";

it("reads what has been appended since the last call, whatever its size", async () => {
  const directory = scratchDirectory("follower");
  const disk = new NodeDisk();
  let durable = 0;
  const options = {
    directory,
    salt: 7,
    segmentBytes: 64 * 1024,
    firstSegmentBytes: 16 * 1024,
    onDurable: (turn: number) => void (durable = turn),
    onFailed: assert.ifError,
  };
  let turn = 0;
  const seen: number[] = [];
  const read = (follower: LogFollower): void => {
    for (const { bytes, lastTurn } of follower.entries()) {
      assert.equal(bytes[0], lastTurn % 251);
      seen.push(lastTurn);
    }
  };
  let follower: LogFollower | undefined;
  // The second run of the writer begins a new segment, as after a restart.
  for (const lastOfRun of [150, 300]) {
    const { log } = openTurnLog(disk, options);
    while (turn < lastOfRun) {
      // Now and then longer than a window of the reader, and than a segment.
      const length = ++turn % 100 === 0 ? 700_000 : (turn * 97) % 3_000;
      log.append(new Uint8Array(length + 1).fill(turn % 251), turn);
      if (turn % 3 !== 0) continue;
      log.flush();
      while (durable < turn) await new Promise((next) => setImmediate(next));
      if (turn % 7 === 0) read((follower ??= new LogFollower(disk, directory, options.salt)));
    }
    await new Promise<void>((closed) => log.close(closed));
  }
  read(follower!);
  assert.deepEqual(
    seen,
    Array.from({ length: 300 }, (_, i) => i + 1),
  );
});
