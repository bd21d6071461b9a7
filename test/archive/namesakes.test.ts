/**
 * Goal: nodes of one name that share an archive notice each other, and retention never costs one of them a turn that it should keep.
 * Method: as in archive.test.ts. A writer's clock is shifted, while the turns have the real time.
 */
import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { linesIn } from "#maceken/archive/archive-names.js";
import { withOwners } from "#maceken/archive/line-owners.js";
import { DirectoryStore } from "#maceken/archive/directory-store.js";
import { archiveUnavailable } from "#maceken/archive/object-store.js";
import { superfluousObjects } from "#maceken/archive/retention.js";
import { releases } from "../fixtures/releases.ts";
import { Archived, day, expiredIn, problemsIn, sortedContent, sortedPath, stretchesIn } from "./archived-node.ts";
import { MemoryStore } from "./memory-store.ts";

const keep = { keepMs: 8 * day };

async function work(archived: Archived, days = 0): Promise<void> {
  archived.laterMs += days * day;
  await archived.add(3);
  await archived.archive();
}

/** Runs another node of the same name for a moment, and returns its folder. A copy is restored from the archive. */
async function visit(store: MemoryStore, kind: "stranger" | "copy", laterMs = 0): Promise<string> {
  const before = await store.folders();
  const other = new Archived({}, store);
  other.laterMs = laterMs;
  await (kind === "copy" ? other.startRestored(undefined) : other.start());
  await work(other);
  await other.node.stop();
  return (await store.folders()).find((folder) => !before.includes(folder))!;
}

const objectsIn = ({ objects }: MemoryStore, folder: string): string[] =>
  [...objects.keys()].filter((key) => key.startsWith(folder));

for (const [kind, laterMs] of [
  ["stranger", 0],
  ["stranger", -30 * day],
  ["copy", 0],
  ["copy", -30 * day],
] as const)
  test(`a node keeps its turns and those of a ${kind} whose clock is off by ${laterMs} ms, and reports it once`, async () => {
    const archived = await new Archived(keep).start();
    const { store } = archived;
    await work(archived);
    const folder = await visit(store, kind, laterMs);
    const theirs = objectsIn(store, folder);
    for (const days of [2, 9, 9]) await work(archived, days);
    await archived.node.stop();
    assert.deepEqual([archived.namesakes, archived.uncleaned, objectsIn(store, folder)], [[folder], null, theirs]);
    const own = (await stretchesIn(store)).find((each) => each.folder !== folder)!;
    const turns = [...archived.values.keys()];
    assert.ok(own.from.turn > turns[2]! && own.to.turn >= turns.at(-1)!, JSON.stringify([own.from, own.to, turns]));
    assert.deepEqual(await problemsIn(store), []);
  });

test("a node reports an earlier stranger before it writes, even after an outage, and removes only its own old line", async () => {
  const store = new MemoryStore();
  const folder = await visit(store, "stranger");
  const theirs = objectsIn(store, folder);
  const archived = await new Archived(keep, store).start();
  store.fault = () => assert.fail("the network is down");
  await assert.rejects(archived.writer.step(), /MK_ARCHIVE_UNAVAILABLE/);
  const { puts } = store;
  store.fault = () => assert.ok(store.puts === puts || archived.namesakes.length > 0);
  await work(archived);
  await archived.node.stop();
  await archived.startRestored(undefined);
  await work(archived);
  assert.equal((await store.folders()).length, 3);
  await work(archived, 9);
  await archived.node.stop();
  assert.deepEqual([(await store.folders()).length, objectsIn(store, folder)], [2, theirs]);
  assert.deepEqual(archived.namesakes, [folder, folder]);
});

for (const name of ["SlowDown", "InvalidObjectState"])
  test(`a node does not take its own earlier line for a stranger's after ${name}, and removes it once it can read it`, async () => {
    const archived = await new Archived(keep).start();
    const { store } = archived;
    await work(archived);
    await archived.node.stop();
    const [old] = await store.folders();
    await archived.startRestored(undefined);
    const get = store.get.bind(store);
    let failures = name === "SlowDown" ? 1 : Infinity;
    store.get = async (folder, object) => {
      if (folder === old && failures-- > 0) throw archiveUnavailable("memory", Object.assign(new Error(), { name }));
      return get(folder, object);
    };
    if (name === "SlowDown") await assert.rejects(work(archived), /SlowDown/);
    await work(archived);
    await work(archived, 2);
    assert.match(`${archived.uncleaned}`, name === "SlowDown" ? /^null$/ : /storage class/);
    failures = 0;
    for (const days of [9, 9]) await work(archived, days);
    await archived.node.stop();
    assert.deepEqual([archived.namesakes, archived.uncleaned, objectsIn(store, old!)], [[], null, []]);
  });

test("a copy leaves the line of its original alone while that has young turns", async () => {
  const original = await new Archived().start();
  const { store } = original;
  await work(original);
  await visit(store, "copy");
  await delay(5);
  const sinceMs = Date.now();
  await delay(20);
  await work(original);
  await original.node.stop();
  const [first, copy] = linesIn(await store.folders());
  const foldersAt = async (ms: number) => (await superfluousObjects(store, [copy!], ms)).map(({ folder }) => folder);
  assert.ok(!(await foldersAt(sinceMs)).includes(first!.folder));
  assert.ok((await foldersAt(Date.now() + day)).includes(first!.folder));
});

test("the removal of an old line can be finished after it was interrupted at any object", async () => {
  const archived = await new Archived().start();
  const { store } = archived;
  const file = { number: 1, salt: 11 };
  writeFileSync(sortedPath(archived, file), sortedContent(file));
  await work(archived);
  await archived.node.stop();
  const [folder] = await store.folders();
  await visit(store, "copy");
  while (objectsIn(store, folder!).length > 0) {
    const [next] = await expiredIn(store, Date.now() + day);
    assert.equal(next?.folder, folder);
    await store.remove(folder!, next!.name);
  }
});

test("the check fails for a node of which nothing can be restored, although a namesake is whole", async () => {
  const store = new MemoryStore();
  assert.match((await problemsIn(store)).join(), /nothing can be restored/);
  const folder = await visit(store, "stranger");
  await visit(store, "stranger");
  assert.deepEqual(await problemsIn(store), []);
  for (const key of objectsIn(store, `${folder}/snapshot-`)) store.objects.delete(key);
  assert.deepEqual(await problemsIn(store), [`nothing of counter can be restored: ${folder}/snapshot-… is missing`]);
});

test("the lines of all releases say whose they are", async () => {
  const paths = releases()
    .map((release) => release.path("archive"))
    .filter((path) => existsSync(path));
  const keys = new Set<string>();
  for (const store of paths.map((path) => new DirectoryStore(path)))
    for (const { key } of await withOwners(store, linesIn(await store.folders()))) keys.add(key!);
  assert.deepEqual(
    [...keys].map(({ length }) => length),
    paths.map(() => 43),
  );
});
