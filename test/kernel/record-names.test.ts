/** What ran is in each record by a number, and can be told of every record that a reader reads: from birth, behind a snapshot, after a restart. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { Reader } from "#maceken/codec/reader.js";
import { Writer } from "#maceken/codec/writer.js";
import { readRecord, RecordNames } from "#maceken/kernel/records/record.js";
import { TestWorld, type TestNode } from "../lib/test-world.ts";
import { appOf, Counter } from "../lib/services.ts";

/** The services that the records name, as a recovery reads them: from the snapshot on, in order. */
function told({ node }: TestNode): (string | undefined)[] {
  const names = new RecordNames();
  const found: (string | undefined)[] = [];
  for (const { bytes } of node.durable) {
    const reader = new Reader(bytes);
    while (!reader.done) found.push(readRecord(reader, names).head.label);
  }
  return found.flatMap((what) => /^request (\w+)\.add$/.exec(what ?? "")?.[1] ?? []);
}

it("names are told from birth, behind a snapshot, and after a restart", () => {
  const a = new TestWorld().node("a", appOf({ left: Counter, right: Counter }));
  a.test.pass(50);
  a.value("left.add");
  a.value("right.add");
  a.value("left.add");
  assert.deepEqual(told(a), ["left", "right", "left"]);
  a.test.world.takeSnapshot(a.node);
  a.value("right.add");
  a.value("left.add");
  a.value("right.add");
  assert.deepEqual(told(a), ["right", "left", "right"]);
  a.restart();
  a.value("left.add");
  assert.deepEqual(told(a), ["right", "left", "right", "left"]);
});

it("a name costs its length once, and too many begin anew", () => {
  const [written, read] = [new RecordNames(), new RecordNames()];
  const writer = new Writer(64);
  const name = (number: number): string => `a.rather.long.name.${number}`;
  const lengths: number[] = [];
  const sequence = [...Array.from({ length: 5000 }, (_, number) => number), 4999, 4998, 0, 4096, 0];
  for (const number of sequence) {
    const before = writer.length;
    written.write(writer, name(number));
    lengths.push(writer.length - before);
  }
  // The last two that were known already.
  assert.deepEqual(lengths.slice(5000, 5002), [2, 2]);
  assert.ok(lengths[5002]! > name(0).length, "the first names are forgotten, so that memory has a bound");
  const reader = new Reader(writer.view());
  for (const number of sequence) assert.equal(read.read(reader), name(number));
  assert.ok(reader.done);
  assert.throws(() => new RecordNames().read(new Reader(Uint8Array.of(5))), /not known/);
});
