/** Goal: text of any length and any characters is read as it was written, and has one encoding. Method: random text around the lengths at which it is coded otherwise, against the format's definition. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Reader } from "#maceken/codec/reader.js";
import { Writer } from "#maceken/codec/writer.js";
import fc from "../lib/fast-check.ts";

/** As the header of writer.ts defines it. */
function defined(text: string): Uint8Array {
  const units = Array.from({ length: text.length }, (_, at) => text.charCodeAt(at));
  const isWide = units.some((unit) => unit > 0xff);
  const writer = new Writer();
  writer.uint(units.length * 2 + (isWide ? 1 : 0));
  for (const unit of units) {
    writer.u8(unit & 0xff);
    if (isWide) writer.u8(unit >>> 8);
  }
  return writer.copy();
}

const plain = fc.string({ unit: fc.constantFrom("a", "Z", "0", "\u0000", "\u007f"), minLength: 0, maxLength: 200 });
const strange = fc.constantFrom(
  "",
  "\u0080",
  "é",
  "\u00ff",
  "ÿa",
  "é€",
  "\ufffd",
  "\ufeff",
  "\ud800",
  "\udc00a",
  "😀",
  "\u0100",
);

test("text is what it was, in the encoding that is defined", async () => {
  await fc.assert(
    fc.property(plain, strange, plain, strange, (...parts) => {
      const text = parts.join("");
      const writer = new Writer(1);
      writer.string(text);
      assert.deepEqual(writer.copy(), defined(text));
      const reader = new Reader(writer.copy());
      assert.equal(reader.string(), text);
      assert.equal(reader.remaining, 0);
    }),
    { numRuns: 3_000 },
  );
});

test("a name is the same as text, the first time and whenever it comes again", async () => {
  const names = fc.string({ unit: fc.constantFrom("a", "b", "é", "€", "\u0000"), maxLength: 30 });
  await fc.assert(
    fc.property(fc.array(names, { maxLength: 30 }), (all) => {
      const writer = new Writer(1);
      for (const name of [...all, ...all]) writer.string(name);
      const reader = new Reader(writer.copy());
      for (const name of [...all, ...all]) assert.equal(reader.name(), name);
      assert.equal(reader.remaining, 0);
    }),
    { numRuns: 2_000 },
  );
  // The length says more than there is.
  for (const bytes of [[], [6, 97, 97], [7, 97], [255]]) assert.throws(() => new Reader(Uint8Array.from(bytes)).name());
});

test("an integer of any length takes its shortest form, also when it is written before a place", async () => {
  const edges = Array.from({ length: 53 }, (_, bits) => [2 ** bits - 1, 2 ** bits, 2 ** bits + 1]).flat();
  for (const value of [...edges, Number.MAX_SAFE_INTEGER, ...(await fc.sample(fc.maxSafeNat(), { numRuns: 500 }))]) {
    const writer = new Writer(1);
    writer.uint(value);
    const bytes = writer.copy();
    assert.equal(bytes.length, Math.ceil(value.toString(2).length / 7));
    assert.equal(new Reader(bytes).uint(), value);
    const end = writer.leaveRoom(8) + 8;
    assert.deepEqual(writer.bytes.slice(writer.patchUintBefore(end, value), end), bytes);
  }
});

test("long text with every value of a byte is what it was", () => {
  for (const length of [256, 4_095, 4_096, 4_097, 10_000]) {
    const text = Array.from({ length }, (_, at) => String.fromCharCode((at * 7) % 256)).join("");
    assert.equal(new Reader(defined(text)).string(), text);
  }
});

test("narrow text is the same with and without the coders of Buffer, also in several chunks", async (t) => {
  const url = import.meta.resolve("#maceken/codec/narrow-text.js");
  const write = t.mock.method(Buffer.prototype, "latin1Write", () => 0);
  const portable = await import(`${url}?portable`);
  write.mock.restore();
  assert.ok(write.mock.callCount() > 0, "the module has tried the coders");
  for (const { putNarrow, readNarrow } of [portable, await import(url)])
    for (const text of ["\0\x80\x9f\xff".repeat(20), "abc".repeat(200_000), "\xc3\xa9a".repeat(200_000)]) {
      const bytes = new Uint8Array(text.length + 3).subarray(1);
      assert.equal(putNarrow(bytes, 1, text), true);
      assert.ok(Buffer.from(`\0${text}\0`, "latin1").equals(bytes));
      assert.ok(readNarrow(bytes, 1, 1 + text.length) === text);
      assert.equal(putNarrow(bytes, 1, `${text}\u0100`), false);
    }
});
