/**
 * A real process on the real disk, killed at random instants: what it said was durable is there. Sync itself is not
 * proved by this (the counted syncs do that).
 */
import assert from "node:assert/strict";
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { openTurnLog } from "../lib/open-log.ts";
import { verifyLog } from "#maceken/log/reading/verify.js";
import { startScript } from "../lib/processes.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { effort, generator, testSeed } from "./harness.ts";

const root = scratchDirectory("kill");
const disk = new NodeDisk();
const options = { segmentBytes: 65536, firstSegmentBytes: 16384, sliceBytes: 8192, salt: 3 };

const child = `
  const { NodeDisk } = await import(${JSON.stringify(import.meta.resolve("#maceken/log/disk/disk-node.js"))});
  const { examineTurnLog } = await import(${JSON.stringify(import.meta.resolve("#maceken/log/reading/recover.js"))});
  const { writeSync } = await import("node:fs");
  let turn = 0, snapshots = 0;
  const opened = examineTurnLog(new NodeDisk(), {
    directory: process.argv[1], ...${JSON.stringify(options)},
    onDurable(last) { writeSync(1, last + "\\n"); setImmediate(fill); },
    onFailed(error) { throw error; },
  });
  turn = opened.lastTurn;
  for (const _ of opened.records);
  const log = opened.begin();
  function fill() {
    while (turn < log.durableTurn + 20) log.append(Uint8Array.of(turn + 1 & 255, 1, 2, 3, 4, 5, 6, 7, 8), ++turn);
    log.flush();
    if (turn >> 10 > snapshots) {
      snapshots = turn >> 10;
      const writer = log.beginSnapshot(turn);
      writer.write(Uint8Array.of(turn & 255));
      writer.finish(new Set(), () => {});
    }
  }
  fill();
`;

test("F01: SIGKILL at random instants loses nothing that was durable", async () => {
  const random = generator(testSeed("kill"));
  const directory = mkdtempSync(join(root, "d"));
  let told = 0;
  for (let round = 0; round < 8 * effort; round++) {
    const writer = startScript(child, directory);
    await writer.until(/\d/);
    setTimeout(() => writer.child.kill("SIGKILL"), random() * 120);
    const { stdout: output } = await writer.ended;
    // The last line may be cut in the middle.
    told = Number(output.slice(0, output.lastIndexOf("\n")).split("\n").at(-1));
    assert.equal(verifyLog(disk, directory, options.salt).problem, null);
    const opened = openTurnLog(disk, { directory, ...options, onDurable: () => {}, onFailed: () => {} });
    assert.ok(opened.lastTurn >= told, `round ${round}: ${told} was durable, ${opened.lastTurn} recovered`);
    let turn = opened.snapshot?.atTurn ?? 0;
    for (const entry of opened.records) assert.equal(entry.bytes[0], ++turn & 255);
    assert.equal(turn, opened.lastTurn);
    await new Promise<void>((resolve) => opened.log.close(resolve));
  }
  console.log(`# ${told} turns`);
});
