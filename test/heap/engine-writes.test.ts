/**
 * Goal: the newer methods of the engine and the functions of Node that write into an object are stored and undone like an
 * assignment, and what cannot be stored is refused in its turn. Method: each write runs on a plain copy of the state, in a turn
 * that is undone, outside of turns, in a read-only handler and in a committed turn. Writes that this Node lacks are skipped.
 */
import assert from "node:assert/strict";
import nodeCrypto, { getRandomValues, randomFillSync as fillRandomly } from "node:crypto";
import { closeSync, openSync, readSync, readvSync } from "node:fs";
import { describe, it } from "node:test";
import { fileURLToPath } from "node:url";
import { inspect } from "node:util";
import { whileReading } from "#maceken/heap/changes/barrier.js";
import { HeapHarness } from "../lib/heap-harness.ts";

class Carts extends Map<unknown, unknown> {
  sets = 0;
  override set(key: unknown, value: unknown): this {
    this.sets++;
    return super.set(key, value);
  }
}

const notes: any = new WeakMap<object, unknown>();
class Noted {
  constructor(note?: string) {
    if (note !== undefined) notes.set(this, note);
  }
}

const makeState = (): any => ({
  map: new Map([["a", [1]]]),
  carts: new Carts(),
  bytes: new Uint8Array(32),
  large: new Uint8Array(20_000),
});

const textOf = (state: unknown): string =>
  inspect(state, { depth: null, maxArrayLength: null }).replace(/,?\s*\[byteLength\]: \d+/g, "");

function withFile(read: (descriptor: number) => unknown): void {
  const descriptor = openSync(fileURLToPath(import.meta.url), "r");
  try {
    read(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

const engine: any = globalThis;
const mapMethods: any = Map.prototype;
const upserts = "getOrInsert" in Map.prototype;
const transfers = "transfer" in ArrayBuffer.prototype;
const hasHalves = "Float16Array" in globalThis;
const decodes = "setFromHex" in Uint8Array.prototype;
const source = Buffer.from([1, 2, 3]);

const writes: [name: string, write: (state: any) => unknown, exists?: boolean, isRandom?: true][] = [
  ["getOrInsert", ({ map }) => map.getOrInsert("b", []).push(2), upserts],
  ["getOrInsertComputed", ({ map }) => map.getOrInsertComputed(-0, (key: number) => [key]), upserts],
  ["getOrInsert of a subclass", ({ carts }) => carts.getOrInsert("b", [2]), upserts],
  ["getOrInsertComputed of a subclass", ({ carts }) => carts.getOrInsertComputed("b", () => [2]), upserts],
  ["a borrowed getOrInsert", ({ map }) => (Map as any).prototype.getOrInsert.call(map, "b", 2), upserts],
  ["an applied one", ({ map }) => Reflect.apply(mapMethods.getOrInsertComputed, map, ["b", () => 2]), upserts],
  ["a callback that adds keys", ({ map }) => map.getOrInsertComputed("b", () => map.set("c", 3).size), upserts],
  [
    "a callback that sets its key",
    ({ map }) => map.getOrInsertComputed("b", () => map.set("b", 1).set("c", 3).size),
    upserts,
  ],
  ["a callback that clears the map", ({ map }) => map.getOrInsertComputed("b", () => map.clear()), upserts],
  ["getOrInsert after delete", ({ map }) => map.delete("a") && map.set("b", 1).getOrInsert("a", 2), upserts],
  ["transfer", (state) => void (state.bytes = new Uint8Array(state.bytes.buffer.transfer(40))), transfers],
  [
    "transferToFixedLength",
    (state) => void (state.bytes = new Uint8Array(state.bytes.buffer.transferToFixedLength(4))),
    transfers,
  ],
  [
    "structuredClone with transfer",
    (state) => void (state.bytes = structuredClone(state.bytes, { transfer: [state.bytes.buffer] }).subarray(1)),
  ],
  ["Buffer's copy", ({ bytes }) => source.copy(bytes)],
  ["Buffer's copy across pages", ({ large }) => source.copy(large.subarray(10), 8181)],
  ["Buffer's copy into a Buffer", ({ bytes }) => source.copy(Buffer.from(bytes.buffer), 2, 1)],
  ["Buffer's write, borrowed", ({ bytes }) => Buffer.prototype.writeUInt16BE.call(bytes, 258, 1)],
  ["Buffer's utf8Write", ({ bytes }) => (Buffer.from(bytes.buffer) as any).utf8Write("tea")],
  ["crypto.getRandomValues", ({ bytes }) => crypto.getRandomValues(bytes), true, true],
  ["getRandomValues of node:crypto", ({ bytes }) => getRandomValues(bytes), true, true],
  ["randomFillSync under another name", ({ bytes }) => fillRandomly(bytes), true, true],
  ["randomFillSync of a buffer", ({ bytes }) => nodeCrypto.randomFillSync(bytes.buffer), true, true],
  ["readSync", ({ bytes }) => withFile((file) => readSync(file, bytes))],
  ["readvSync", ({ bytes, large }) => withFile((file) => readvSync(file, [bytes, large.subarray(0, 9)]))],
  ["encodeInto", ({ bytes }) => new TextEncoder().encodeInto("tea", bytes)],
  ["setFromHex", ({ bytes }) => bytes.setFromHex("0102"), decodes],
  ["setFromBase64", ({ bytes }) => bytes.setFromBase64("dGVh"), decodes],
  ["setFloat16", ({ bytes }) => (new DataView(bytes.buffer) as any).setFloat16(0, 1.5), hasHalves],
  ["a Float16Array over the buffer", ({ bytes }) => void (new engine.Float16Array(bytes.buffer)[1] = 1.5), hasHalves],
  ["Atomics", ({ large }) => Atomics.add(large, 9_000, 1)],
  ["an offset of NaN", ({ bytes }) => new DataView(bytes.buffer).setUint8(NaN, 1)],
  ["an index of NaN", ({ bytes }) => Atomics.store(bytes, NaN, 1)],
];

describe("a write is stored, undone, and refused where nothing may be written", () => {
  for (const [name, write, exists = true, isRandom] of writes)
    it(name, { skip: !exists }, () => {
      const harness = HeapHarness.planted(makeState());
      const before = textOf(harness.root);
      harness.undone(write);
      assert.equal(textOf(harness.root), before);
      assert.throws(() => write(harness.root), { code: "MK_WRITE_OUTSIDE_TURN" });
      assert.throws(() => harness.turn((state) => whileReading("show", () => write(state))), { code: "MK_READ_ONLY" });
      assert.equal(textOf(harness.root), before);
      const recovered = harness.recovered();
      for (const each of [harness, recovered]) {
        each.turn(write);
        assert.notEqual(textOf(each.root), before);
        assert.equal(textOf(each.recovered().root), textOf(each.root));
      }
      if (isRandom) return;
      const plain = makeState();
      write(plain);
      assert.equal(textOf(harness.root), textOf(plain));
    });
});

describe("getOrInsert", { skip: !upserts }, () => {
  it("only reads if the key is there, or if the callback throws", () => {
    const { map } = HeapHarness.planted(makeState()).root as any;
    assert.deepEqual(map.getOrInsert("a", []), [1]);
    assert.deepEqual(map.getOrInsertComputed("a", assert.fail), [1]);
    assert.throws(() => map.getOrInsertComputed("b", () => assert.fail("no")), /no/);
    assert.throws(() => map.getOrInsertComputed("a", 1), TypeError);
  });

  it("is tracked on a WeakMap that keeps the state of a class", () => {
    for (const insert of [
      (noted: Noted) => notes.getOrInsert(noted, "new"),
      (noted: Noted) => notes.getOrInsertComputed(noted, () => "new"),
    ]) {
      const harness = HeapHarness.planted({ noted: new Noted() });
      const noted = harness.root["noted"] as Noted;
      harness.undone(() => insert(noted));
      assert.equal(notes.has(noted), false);
      harness.turn(() => insert(noted));
      assert.equal(notes.get(harness.recovered().root["noted"]), "new");
      assert.equal(insert(noted), "new", "with an entry, it only reads");
    }
  });
});

function post(buffer: ArrayBuffer, transfer: unknown): void {
  const { port1 } = new MessageChannel();
  port1.postMessage(buffer, transfer as never);
  port1.close();
}

describe("a transfer copies a stored buffer, and detaches any other", () => {
  const ways: [name: string, transfer: (buffer: any) => unknown, exists?: boolean][] = [
    ["transfer", (buffer) => buffer.transfer(), transfers],
    ["a borrowed transfer", (buffer) => (ArrayBuffer.prototype as any).transfer.call(buffer, 1), transfers],
    ["structuredClone", (buffer) => structuredClone(buffer, { transfer: [buffer] })],
    ["postMessage with a list", (buffer) => post(buffer, [buffer])],
    ["postMessage with options", (buffer) => post(buffer, { transfer: new Set([buffer]) })],
  ];
  for (const [name, transfer, exists = true] of ways)
    it(name, { skip: !exists }, () => {
      const harness = HeapHarness.planted({ bytes: new Uint8Array([1, 2, 3]) });
      harness.turn(({ bytes }: any) => {
        bytes[0] = 9;
        transfer(bytes.buffer);
      });
      assert.deepEqual(harness.root, { bytes: new Uint8Array([9, 2, 3]) });
      assert.deepEqual(harness.recoveredFromSnapshot(100, () => {}).root, harness.root);
      const other = new ArrayBuffer(3);
      transfer(other);
      assert.equal(other.byteLength, 0);
    });
});

it("Node goes on using its pool of Buffers when the state has a view of it", () => {
  let pooled = Buffer.allocUnsafe(3);
  while (pooled.byteOffset > 1_000) pooled = Buffer.allocUnsafe(3);
  const next = Buffer.allocUnsafe(3);
  assert.equal(next.buffer, pooled.buffer);
  HeapHarness.planted({ bytes: new Uint8Array(pooled.buffer, pooled.byteOffset, 3) });
  source.copy(next);
  assert.deepEqual(next, source);
});

describe("refused in the turn", () => {
  function detached<T extends ArrayBuffer | ArrayBufferView>(value: T): T {
    structuredClone(0, { transfer: [ArrayBuffer.isView(value) ? (value.buffer as ArrayBuffer) : value] });
    return value;
  }
  const values: [name: string, make: () => unknown, message: RegExp, exists?: boolean][] = [
    ["a detached buffer", () => detached(new ArrayBuffer(1)), /kept is an ArrayBuffer that was transferred away/],
    ["a typed array over one", () => detached(new Uint8Array(1)), /kept is a view of an ArrayBuffer that was/],
    ["a DataView over one", () => detached(new DataView(new ArrayBuffer(1))), /kept is a view of an ArrayBuffer/],
    ["JSON.rawJSON", () => engine.JSON.rawJSON("1"), /kept is a result of JSON\.rawJSON/, "rawJSON" in JSON],
    ["a Float16Array", () => new engine.Float16Array(1), /kept is an instance of Float16Array/, hasHalves],
  ];
  for (const [name, make, message, exists = true] of values)
    it(name, { skip: !exists }, () => {
      // The object in `like` has the shape that a result of JSON.rawJSON seems to have.
      const harness = HeapHarness.planted({
        like: Object.freeze(Object.assign(Object.create(null), { rawJSON: "1" })),
        kept: 0,
      });
      assert.throws(() => harness.turn((state) => void (state["kept"] = make())), {
        code: "MK_VALUE_NOT_PERSISTENT",
        message,
      });
      assert.equal(harness.root["kept"], 0);
    });
});

it("a SuppressedError is stored like other errors", { skip: !("SuppressedError" in globalThis) }, () => {
  const error = new engine.SuppressedError(new Error("dispose"), new Error("body"), "both");
  const loaded: any = HeapHarness.planted({ error }).recovered().root["error"];
  assert.ok(loaded instanceof engine.SuppressedError);
  assert.deepEqual([loaded.message, loaded.error.message, loaded.suppressed.message], ["both", "dispose", "body"]);
});

it("a closed typed array comes back closed, with its properties, and its elements can still be written", () => {
  const labelled = Object.assign(new Uint8Array([1, 2]), { label: "a" });
  Object.defineProperty(labelled, "label", { configurable: false });
  for (const view of [new Uint8Array([1, 2]), labelled]) {
    const harness = HeapHarness.planted({ view: Object.preventExtensions(view) });
    for (const copy of [harness.recovered(), harness.recoveredFromSnapshot(100, () => {})]) {
      const loaded = copy.root["view"] as Uint8Array;
      assert.equal(Object.isExtensible(loaded), false);
      assert.deepEqual(
        Object.getOwnPropertyDescriptor(loaded, "label"),
        Object.getOwnPropertyDescriptor(view, "label"),
      );
      copy.undone(() => loaded.fill(7));
      copy.turn(() => void (loaded[1] = 9));
      assert.deepEqual([...(copy.recovered().root["view"] as Uint8Array)], [1, 9]);
    }
  }
});
