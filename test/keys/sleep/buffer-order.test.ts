/** Goal: a scan sees the write buffer as it is at each step. Method: random changes, undos and interleaved scans, against a sorted array. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { BufferCursor, BufferOrder } from "#maceken/turn/sorted/buffer-order.js";
import { Random } from "../../lib/random.ts";
import { seed } from "../../lib/seed.ts";

test("a cursor finds the next key, whatever has changed since its last step", () => {
  const random = new Random(seed);
  const drawKey = () => `${random.from(["a", "k", "r", "t"])}${random.below(10)}`;
  const buffer = { entries: new Map<string, string>(), bytes: 0, changes: 0 };
  const order = new BufferOrder();
  const toggle = (key: string, changes: 1 | -1) => {
    if (!buffer.entries.delete(key)) buffer.entries.set(key, "");
    buffer.changes += changes;
  };
  const beginScan = () => {
    const [from, below] = [drawKey(), drawKey()].sort() as [string, string];
    const reverse = random.chance(50);
    const cursor = new BufferCursor({ buffer }, order, { from, below, reverse });
    const rest = { from, below };
    const isAhead = (key: string) => key >= rest.from && key < rest.below;
    return () => {
      const inFile = [drawKey()].find(isAhead);
      const ahead = [...buffer.entries.keys(), ...(inFile ? [inFile] : [])].filter(isAhead).sort();
      const next = ahead.at(reverse ? -1 : 0);
      assert.equal(cursor.nextUpTo(inFile), buffer.entries.has(next!) ? next : undefined);
      if (next !== undefined) Object.assign(rest, reverse ? { below: next } : { from: `${next}\0` });
    };
  };
  const scans = [beginScan(), beginScan()];
  for (let round = 0; round < 5_000; round++) {
    const key = drawKey();
    toggle(key, 1);
    order.noteChange(buffer, key);
    while (random.chance(50)) random.from(scans)();
    // An undo tells the index nothing.
    if (random.chance(10)) toggle(key, -1);
    while (random.chance(30)) random.from(scans)();
    if (random.chance(20)) scans[random.below(2)] = beginScan();
  }
});
