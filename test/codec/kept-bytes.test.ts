/** Goal: copies are right, share nothing with their source or each other, and hold little when they are let go. Method: every length around the bounds. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { KeptBytes } from "#maceken/codec/kept-bytes.js";

const lengths = [0, 1, 63, 64, 65, 100, 1023, 1024, 1025, 4095, 4096, 4097, 40_000];
const filled = (length: number, seed: number): Uint8Array =>
  Uint8Array.from({ length }, (_, i) => (i * 7 + seed) & 0xff);

test("copies stay as they were made, whatever becomes of the source and of each other", () => {
  const kept = new KeptBytes();
  const source = new Uint8Array(50_000);
  const copies: { readonly copy: Uint8Array; readonly expected: Uint8Array }[] = [];
  for (let round = 0; round < 40; round++) {
    for (const length of lengths) {
      const expected = filled(length, round);
      source.fill(0).set(expected, 3);
      copies.push({ copy: kept.copy(source, 3, 3 + length), expected });
    }
    if (round % 7 === 0) kept.allReleased();
  }
  source.fill(0xff);
  for (const { copy, expected } of copies) assert.deepEqual(copy, expected);
  copies[60]!.copy.fill(0);
  for (const [at, { copy, expected }] of copies.entries()) if (at !== 60) assert.deepEqual(copy, expected);
});

test("what is given away is kept as it is when it is short, and copied when it may be part of something larger", () => {
  const kept = new KeptBytes();
  const [short, long] = [filled(64, 1), filled(65, 1)];
  assert.equal(kept.keep(short), short);
  assert.notEqual(kept.keep(long), long);
  assert.deepEqual(kept.keep(long), long);
});

test("an empty queue holds a kilobyte at most", () => {
  const kept = new KeptBytes();
  const sizes = Array.from({ length: 1000 }, () => kept.copy(filled(100, 0)).buffer.byteLength);
  assert.ok(Math.max(...sizes) > 16_000, "many share long pieces");
  kept.allReleased();
  assert.ok(kept.copy(filled(100, 0)).buffer.byteLength <= 1024);
});
