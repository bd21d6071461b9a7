/** Goal: a publication continues after an interruption, and counts no run of a busy machine. Method: the runs and the load are made up. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { Publication, type PublicationPorts } from "../../bench/publish/publication.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const runs = { a: { args: "a" }, b: { args: "b" }, c: { args: "c" } };
const all = Object.keys(runs);

function opener() {
  const folder = scratchDirectory("publication");
  const recordFile = join(folder, "finished.json");
  return (ports: Partial<PublicationPorts> = {}) =>
    new Publication({
      runs,
      version: "1",
      recordFile,
      busyCores: async () => 0,
      measure: () => true,
      keep() {},
      ...ports,
    });
}

test("runs stay due if they were interrupted or have failed, and become due with a new version or new arguments", async () => {
  const open = opener();
  await open().repeat(all);
  await assert.rejects(open({ measure: (name) => name === "a" || assert.fail("interrupted") }).repeat(all));
  assert.deepEqual(open().due, ["b", "c"]);
  const result = await open({ measure: (name) => name !== "b" }).repeat(["b", "c"]);
  assert.deepEqual([result.failed, open().due], [["b"], ["b"]]);
  assert.deepEqual(open({ runs: { ...runs, a: { args: "a --long" } } }).due, ["a", "b"]);
  assert.deepEqual(open({ version: "2" }).due, all);
});

test("a busy machine is refused, and so is a run at whose end it is busy", async () => {
  const open = opener();
  const measured: string[] = [];
  const kept: string[] = [];
  const keep = (name: string) => kept.push(name);
  const measure = (name: string) => measured.push(name) > 0;
  assert.ok((await open({ measure, keep, busyCores: async () => 1 }).repeat(all)).wasBusy);
  assert.equal(measured.length, 0);
  assert.ok(
    (await open({ measure, keep, busyCores: async () => (measured.includes("b") ? 1 : 0) }).repeat(all)).wasBusy,
  );
  assert.deepEqual(measured, ["a", "b"]);
  assert.deepEqual(kept, ["a"]);
  assert.deepEqual(open().due, ["b", "c"]);
});
