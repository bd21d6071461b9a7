/**
 * Goal: loading a typed array costs no more than its bytes. Method: the engine makes a string of each index when it lists the property names of
 * one, so the tests watch which objects are listed during a load.
 */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { Reader } from "#maceken/codec/reader.js";
import { persistent } from "#maceken/heap/classes/persistent.js";
import { HeapLoader } from "#maceken/heap/heap-loader.js";
import { HeapHarness } from "../lib/heap-harness.ts";

class Picture {
  readonly pixels: Uint8Array;
  constructor(pixels: Uint8Array) {
    this.pixels = pixels;
  }
}
persistent(Picture, { encode: ({ pixels }) => pixels, decode: (pixels) => new Picture(pixels) });

/** Returns the lengths of the typed arrays whose names `load` lists. */
function listedBy(t: TestContext, load: () => void): number[] {
  const { mock } = t.mock.method(Object, "getOwnPropertyNames");
  load();
  const objects = mock.calls.map((call): unknown => call.arguments[0]);
  mock.restore();
  return [...new Set(objects.filter((each) => each instanceof Uint8Array).map(({ length }) => length))];
}

test("decoding lists only the typed arrays that have other properties", (t) => {
  const picture = new Picture(new Uint8Array(20).fill(7));
  const labelled = Object.assign(new Uint8Array(3), { picture });
  const harness = HeapHarness.planted({ file: new Uint8Array(30), picture, labelled });
  let { root } = harness;
  assert.deepEqual(
    listedBy(t, () => ({ root } = harness.recovered())),
    [3],
  );
  assert.deepEqual(root["picture"], picture);
  assert.equal((root["labelled"] as typeof labelled).picture, root["picture"]);
});

test("a search for reachable objects lists only the typed arrays that have other properties", (t) => {
  const labelled = Object.assign(new Uint8Array(3), { label: { text: "kept" } });
  const harness = HeapHarness.planted({ file: new Uint8Array(30), labelled, dropped: { text: "dropped" } });
  harness.turn((root) => void delete root["dropped"]);
  const loader = new HeapLoader(new HeapHarness().heap);
  harness.patches.forEach((patch, turn) => loader.patch(new Reader(patch), turn + 1));
  const loaded: object[] = [];
  loader.finish((object) => void loaded.push(object));
  let kept: object[] = [];
  assert.deepEqual(
    listedBy(t, () => (kept = loader.keptAmong(loaded))),
    [3],
  );
  assert.deepEqual(
    kept.filter((each) => "text" in each),
    [{ text: "kept" }],
  );
  assert.equal(kept.filter((each) => each instanceof ArrayBuffer).length, 2);
});
