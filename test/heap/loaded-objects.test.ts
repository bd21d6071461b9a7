/** Goal: the loader's table finds every object in a few steps, whichever IDs a state has kept. Method: the steps are counted. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LoadedObjects, noImage, notLoaded } from "#maceken/heap/loading/loaded-objects.js";

test("runs of IDs that have the same low bits are found as quickly as one run", () => {
  const loaded = new LoadedObjects();
  const ids = [1, 2 ** 20, 2 ** 33].flatMap((first) => Array.from({ length: 3_000 }, (_, i) => first + i));
  for (const id of ids) loaded.add(id, { id }, {} as never, noImage);
  let steps = 0;
  const at = loaded.ids.at.bind(loaded.ids);
  loaded.ids.at = (index) => {
    steps++;
    return at(index);
  };
  for (const id of ids) assert.deepEqual(loaded.object(id), { id });
  assert.equal(loaded.find(2 ** 21 + 5), notLoaded);
  assert.ok(steps < 4 * ids.length, `${steps} steps`);
});
