/**
 * Goal: damage in an archive is named and costs only the turns that need the object; the writer notices it and repairs what
 * it can; retention keeps older turns until their successor is whole. Method: as in archive.test.ts. The sorted files are made
 * by the test, and no state lists them. drawn-damage.test.ts has real ones.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { surveyArchive } from "#maceken/archive/stretches.js";
import { nodeInternals } from "#maceken/node/node.js";
import {
  Archived,
  day,
  expiredIn,
  fetchedSorted,
  isCode,
  problemsIn,
  sortedContent,
  sortedPath,
  stretchesIn,
} from "./archived-node.ts";

const keysOf = ({ store }: Archived, sort: string): string[] =>
  [...store.objects.keys()].filter((key) => key.includes(`/${sort}-`)).sort();
const flipped = (bytes: Uint8Array, at: number): Uint8Array =>
  Uint8Array.from(bytes, (byte, index) => (index === (at + bytes.length) % bytes.length ? byte ^ 1 : byte));
const file = { number: 1, salt: 11 };

/** Archives four more turns, as if it were some days later. */
async function work(archived: Archived, days = 0): Promise<void> {
  archived.laterMs += days * day;
  await archived.add(4);
  await archived.archive();
}

test("a damaged, shortened or missing object is named, and other turns can still be restored", async () => {
  const archived = await new Archived({ batchBytes: 1_000 }).start();
  await archived.archive();
  for (let i = 0; i < 4; i++) await work(archived);
  await archived.node.stop();
  const { objects } = archived.store;
  // The first piece has only the group before the snapshot.
  const pieces = keysOf(archived, "log").slice(1);
  for (const key of [...pieces, ...keysOf(archived, "part"), ...keysOf(archived, "snapshot")]) {
    const bytes = objects.get(key)!;
    for (const damaged of [flipped(bytes, 40), bytes.subarray(0, Math.min(20, bytes.length - 1))]) {
      objects.set(key, damaged);
      const [problem, ...others] = await problemsIn(archived.store);
      assert.deepEqual([problem?.includes(key), others], [true, []], key);
      await assert.rejects(archived.valueAt(undefined), isCode("MK_ARCHIVE_DAMAGED"));
    }
    objects.set(key, bytes);
  }
  objects.delete(pieces.at(-2)!);
  const turns = [...archived.values.keys()];
  assert.match(
    (await problemsIn(archived.store)).join(),
    new RegExp(`log of groups .* is missing .* to ${turns.at(-1)} of counter`),
  );
  assert.equal((await archived.valueAt({ turn: turns[0]! })).value, 1);
  await assert.rejects(archived.valueAt({ turn: turns.at(-1)! }), isCode("MK_ARCHIVE_DAMAGED"));
});

test("a hole is damage also before a later snapshot, and a retention that ends after any object leaves none", async () => {
  const archived = await new Archived({ keepMs: 80 * day, batchBytes: 1e6 }).start();
  await work(archived);
  await archived.node.stop();
  await archived.startRestored(undefined);
  for (const days of [0, 0, 0, 11, 0]) await work(archived, days);
  await archived.node.stop();
  const { store } = archived;
  const { folder, pieces } = (await stretchesIn(store)).at(-1)!;
  const key = `${folder}/${pieces[1]!.name}`;
  const bytes = store.objects.get(key)!;
  store.objects.delete(key);
  assert.deepEqual([(await stretchesIn(store)).length, (await problemsIn(store)).length], [3, 1]);
  store.objects.set(key, bytes);
  const superfluous = await expiredIn(store, Date.now() + day);
  assert.equal(new Set(superfluous.map((each) => each.folder)).size, 2);
  for (const { folder, name } of superfluous) {
    await store.remove(folder, name);
    assert.deepEqual(await problemsIn(store), [], name);
  }
});

for (const [where, at] of [
  ["header", 5],
  ["data", 300],
  ["footer", -8],
] as const)
  test(`a sorted file with a damaged ${where} is archived and reported, and replaced after a repair`, async () => {
    const archived = await new Archived().start();
    archived.listed.push(file);
    writeFileSync(sortedPath(archived, file), flipped(sortedContent(file), at));
    await work(archived);
    assert.match(archived.damage!, /^sorted-0+1 is damaged .* archived like that$/);
    assert.deepEqual(new Uint8Array(await fetchedSorted(archived, file)), flipped(sortedContent(file), at));
    writeFileSync(sortedPath(archived, file), sortedContent(file));
    archived.newWriter();
    // The file of an earlier process is checked slowly.
    for (let i = 0; i < 40; i++) await archived.writer.step();
    await archived.node.stop();
    assert.deepEqual([archived.damage, await fetchedSorted(archived, file)], [null, sortedContent(file)]);
  });

for (const sort of ["sorted", "part", "snapshot", "log"])
  test(`the writer repairs an archive that has lost its objects ${sort}-…`, async () => {
    const archived = await new Archived().start();
    writeFileSync(sortedPath(archived, file), sortedContent(file));
    await work(archived);
    for (const key of keysOf(archived, sort)) archived.store.objects.delete(key);
    await work(archived, 1);
    await archived.node.stop();
    assert.deepEqual([archived.damage, (await archived.valueAt(undefined)).value], [null, 8]);
    assert.deepEqual(await fetchedSorted(archived, file), sortedContent(file));
    assert.equal(archived.lost.length, sort === "sorted" ? 1 : 0);
  });

test("a snapshot that is damaged on the node's disk is not archived, and a damaged last piece begins a new line", async () => {
  const archived = await new Archived({ keepMs: 8 * day }).start();
  await work(archived);
  await work(archived);
  await nodeInternals(archived.node).snapshot();
  const name = readdirSync(archived.directory).findLast((each) => each.startsWith("snapshot-"))!;
  writeFileSync(join(archived.directory, name), flipped(readFileSync(join(archived.directory, name)), 150));
  await work(archived, 2);
  await work(archived);
  assert.match(archived.firstDamage!, /^snapshot-\d+ is damaged/);
  assert.deepEqual([archived.damage, await problemsIn(archived.store)], [null, []]);

  const last = keysOf(archived, "log").at(-1)!;
  archived.store.objects.set(last, flipped(archived.store.objects.get(last)!, 9));
  archived.newWriter();
  await work(archived);
  await archived.node.stop();
  assert.deepEqual([archived.gaps, (await archived.valueAt(undefined)).value], [1, 20]);
});

test("nothing expires, in any part, while an object of a successor is damaged or missing", async () => {
  const archived = await new Archived({ keepMs: 80 * day, batchBytes: 1_000 }).start();
  await work(archived);
  writeFileSync(sortedPath(archived, file), sortedContent(file));
  await work(archived, 11);
  await archived.node.stop();
  const { store } = archived;
  const { objects } = store;
  for (const [key, bytes] of [...objects]) objects.set(key.replace("counter-", "counter.1-"), bytes);
  const expire = () => expiredIn(store, Date.now() + day);
  const superfluous = new Set((await expire()).map(({ folder, name }) => `${folder}/${name}`));
  assert.ok(superfluous.size > 0);
  const needed = [...objects].filter(([key]) => /^counter\.1-.*\/(part|sorted)-/.test(key) && !superfluous.has(key));
  assert.ok(needed.length > 3);
  for (const [key, bytes] of needed) {
    objects.delete(key);
    await assert.rejects(expire(), isCode("MK_ARCHIVE_DAMAGED"), key);
    objects.set(key, flipped(bytes, 0));
    await assert.rejects(expire(), isCode("MK_ARCHIVE_DAMAGED"), key);
    objects.set(key, bytes);
  }
});

test("a file of answers that is lost is named, uploaded again, and reported if it is damaged on the node's disk", async () => {
  const archived = await new Archived({ batchBytes: 8 * 2 ** 20 }).start();
  await archived.archive();
  for (const letter of "abcdefghij") {
    await archived.node.client("echo", { idempotencyKey: letter }).repeat(letter, 1_000_000);
    await archived.archive();
  }
  while (keysOf(archived, "answers").length === 0) await work(archived);
  await work(archived);
  for (const key of keysOf(archived, "answers")) archived.store.objects.delete(key);
  assert.match((await problemsIn(archived.store)).join(), /answers-…-1 is missing/);
  const path = join(archived.directory, "answers-0000000001");
  const bytes = readFileSync(path);
  bytes[99]! ^= 1;
  writeFileSync(path, bytes);
  await work(archived, 1);
  await archived.node.stop();
  assert.match(archived.damage!, /^answers-0+1 is damaged/);
  assert.match((await problemsIn(archived.store)).join("\n"), /^.*answers-.* was damaged before its upload.*$/);
});

test("an earlier line stays until the later one is whole", async () => {
  const archived = await new Archived({ keepMs: 8 * day, batchBytes: 1_000 }).start();
  await work(archived);
  await archived.node.stop();
  await archived.startRestored(undefined);
  const path = sortedPath(archived, file);
  writeFileSync(path, flipped(sortedContent(file), 300));
  await work(archived);
  await work(archived, 9);
  assert.match(archived.uncleaned!, /stay until later turns can be restored: .*damaged before its upload/);
  assert.equal((await surveyArchive(archived.store)).lines.length, 2);
  rmSync(path);
  for (const days of [2, 1]) await work(archived, days);
  await archived.node.stop();
  assert.deepEqual([archived.uncleaned, (await surveyArchive(archived.store)).lines.length], [null, 1]);
});
