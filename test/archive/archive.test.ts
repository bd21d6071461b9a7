/**
 * Goal: an archive has every turn of a node, and each can be restored, whenever the node or the archive's writer is ended; incarnations and gaps are told
 * apart; what is too old goes, and nothing else. Method: a real node in this process, and a writer that is driven step by
 * step, with a store in memory that fails before and after its operations.
 */
import assert from "node:assert/strict";
import { appendFileSync, existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { DirectoryStore } from "#maceken/archive/directory-store.js";
import { fetchMoment } from "#maceken/archive/fetch-moment.js";
import { gapsBetween } from "#maceken/archive/stretches.js";
import type { SortedFileId } from "#maceken/base/sorted-files.js";
import { startNode } from "#maceken/index.js";
import { coreOf } from "#maceken/kernel/kernel-core.js";
import { nodeInternals } from "#maceken/node/node.js";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import { releases } from "../fixtures/releases.ts";
import { effort, generator, testSeed } from "../log/harness.ts";
import {
  Archived,
  counterApp,
  day,
  disk,
  expiredIn,
  fetchedSorted,
  isCode,
  problemsIn,
  root,
  sortedContent,
  sortedObjects,
  sortedPath,
  stretchesIn,
} from "./archived-node.ts";
import { until } from "../lib/until.ts";

test("each turn can be restored, though node and writer end at any moment and the store fails", async () => {
  const random = generator(testSeed("archive"));
  const archived = await new Archived().start();
  let faults = 0;
  archived.store.fault = () => {
    if (random() > 0.15) return;
    faults++;
    throw new Error("the network is down");
  };
  for (let round = 0; round < 15 * effort; round++) {
    await archived.add(1 + Math.floor(random() * 6));
    if (random() < 0.2) {
      // Nothing keeps the segments of earlier runs here.
      const { fault } = archived.store;
      archived.store.fault = () => {};
      await archived.archive();
      archived.store.fault = fault;
      await nodeInternals(archived.node).snapshot();
    }
    if (random() < 0.15) {
      await archived.node.stop();
      await archived.start();
    } else if (random() < 0.2) archived.newWriter();
    for (let step = Math.floor(random() * 8); step > 0; step--)
      await archived.writer.step().catch((error) => assert.ok(isCode("MK_ARCHIVE_UNAVAILABLE")(error), String(error)));
  }
  archived.store.fault = () => {};
  await archived.archive();
  await archived.node.stop();
  assert.ok(faults > 3);
  const [stretch, ...others] = await stretchesIn(archived.store);
  assert.deepEqual([others.length, archived.gaps], [0, 0]);
  for (const [turn, value] of archived.values) {
    if (turn < stretch!.from.turn || random() < 0.6) continue;
    assert.deepEqual(await archived.valueAt({ turn }), { turn, value });
  }
  assert.deepEqual(await problemsIn(archived.store), []);
});

test("a time means the last turn until then", async () => {
  const archived = await new Archived({ batchBytes: 1e6 }).start();
  await archived.archive();
  const times: [ms: number, turn: number][] = [];
  for (let i = 0; i < 4; i++) {
    await archived.add(2);
    await new Promise((resolve) => setTimeout(resolve, 4));
    times.push([coreOf(nodeInternals(archived.node).kernel).recorder.recorded.now + 1, archived.node.turn]);
  }
  await archived.archive();
  await archived.node.stop();
  for (const [ms, turn] of times) assert.equal((await archived.valueAt({ ms })).turn, turn);
  await assert.rejects(archived.valueAt({ ms: 1 }), isCode("MK_USAGE"));
  await assert.rejects(archived.valueAt({ turn: 1e6 }), isCode("MK_USAGE"));
});

test("a node that stops at once leaves an archive from which it can be restored", async () => {
  const archived = await new Archived().start();
  await archived.writer.step();
  await archived.add(3);
  await archived.node.stop();
  while (await archived.writer.step(true));
  assert.equal((await archived.valueAt(undefined)).value, 3);
});

test("an idle node stores nothing", async () => {
  const archived = await new Archived().start();
  await archived.archive();
  const { puts } = archived.store;
  for (let i = 0; i < 20; i++) assert.equal(await archived.writer.step(), false);
  archived.newWriter();
  for (let i = 0; i < 20; i++) await archived.writer.step();
  assert.equal(archived.store.puts, puts);
});

test("turns that the node has given up are a gap, and what is before and behind it can be restored", async () => {
  const archived = await new Archived().start();
  await archived.add(3);
  await archived.archive();
  const before = archived.node.turn;
  await archived.add(3);
  await archived.node.stop();
  // A restart begins a new segment, and without an archive the snapshot frees the old one.
  await archived.start();
  await archived.add(3);
  await nodeInternals(archived.node).snapshot();
  await archived.add(1);
  const lost = archived.node.turn - 2;
  await archived.archive();
  await archived.node.stop();
  assert.equal(archived.gaps, 1);
  const stretches = await stretchesIn(archived.store);
  const [gap] = gapsBetween(stretches);
  assert.deepEqual([gap?.after.turn, stretches.length], [before, 2]);
  assert.equal((await archived.valueAt({ turn: before })).value, archived.values.get(before));
  assert.equal((await archived.valueAt(undefined)).value, 10);
  await assert.rejects(archived.valueAt({ turn: lost }), isCode("MK_USAGE"));
  await assert.rejects(archived.valueAt({ ms: gap!.after.ms + 1 }), isCode("MK_USAGE"));
});

test("a restored node has a line of its own, and the turn of the newer incarnation is meant", async () => {
  const archived = await new Archived({ keepMs: 8 * day }).start();
  await archived.archive();
  await archived.add(6);
  await archived.archive();
  await archived.node.stop();
  const turn = [...archived.values.keys()][2]!;
  const [stretch] = await stretchesIn(archived.store);
  await archived.startRestored({ turn });
  await archived.archive();
  await archived.add();
  const { turn: later } = archived.node;
  await archived.add(5);
  await archived.archive();
  const stretches = await stretchesIn(archived.store);
  assert.deepEqual(stretches.map(({ incarnation }) => incarnation).slice(1), ["feedfeedfeed"]);
  assert.deepEqual(gapsBetween(stretches), []);
  assert.deepEqual(await archived.valueAt({ turn: later }), { turn: later, value: 4 });
  assert.deepEqual(await archived.valueAt({ ms: stretch!.to.ms }), { turn: stretch!.to.turn, value: 6 });
  // When the older one has ended long ago, all of it goes.
  archived.laterMs += 9 * day;
  while (await archived.writer.step());
  assert.deepEqual(
    (await stretchesIn(archived.store)).map(({ folder }) => folder),
    [stretches[1]!.folder],
  );
  assert.equal((await archived.store.folders()).length, 1);
});

test("a store that refuses or hangs when it should delete still gets every turn, and loses none", async () => {
  const archived = await new Archived({ keepMs: 8 * day }).start();
  const { store } = archived;
  const remove = store.remove.bind(store);
  const work = async (days: number): Promise<void> => {
    archived.laterMs += days * day;
    await archived.add(4);
    await archived.archive();
  };
  await work(0);
  const first = archived.node.turn;
  store.remove = (folder, name) =>
    name.startsWith("snapshot-") ? Promise.reject(new Error("locked")) : remove(folder, name);
  for (const days of [2, 7]) await work(days);
  assert.equal(archived.uncleaned, "locked");
  assert.equal((await archived.valueAt({ turn: first })).value, 4);

  let goOn = (): void => {};
  const hanging = new Promise<void>((resolve) => (goOn = resolve));
  store.remove = (folder, name) => hanging.then(() => remove(folder, name));
  archived.laterMs += day / 2;
  await archived.writer.step();
  await archived.add();
  await until("the turn", async () => {
    await archived.writer.step();
    return (await stretchesIn(store)).at(-1)!.to.turn >= archived.node.turn;
  });
  goOn();
  await archived.archive();
  assert.equal(archived.uncleaned, null);
  await assert.rejects(archived.valueAt({ turn: first }), isCode("MK_USAGE"));
});

test("an archive that is slower than its log is behind, although pieces arrive", async () => {
  const archived = await new Archived().start();
  await archived.archive();
  await archived.add(60);
  await archived.writer.step();
  archived.laterMs += day;
  for (let i = 0; i < 2; i++) await archived.writer.step();
  assert.ok(archived.waitingSinceMs !== null && archived.waitingSinceMs <= Date.now());
  await archived.archive();
  assert.equal(archived.waitingSinceMs, null);
});

test("what only older moments need is removed, and never the newest", async () => {
  const archived = await new Archived({ keepMs: 8 * day }).start();
  // Node time is that of the machine, so the writer looks at the archive from later days.
  await archived.add(4);
  await archived.archive();
  const first = archived.node.turn;
  archived.laterMs += 2 * day;
  await archived.add(4);
  await archived.archive();
  const kept = archived.node.turn;
  assert.equal((await archived.valueAt({ turn: first })).value, 4);
  archived.laterMs += 7 * day;
  while (await archived.writer.step());
  await assert.rejects(archived.valueAt({ turn: first }), isCode("MK_USAGE"));
  assert.equal((await archived.valueAt({ turn: kept })).value, 8);
  archived.laterMs += 1_000 * day;
  for (let i = 0; i < 3; i++) while (await archived.writer.step());
  assert.equal((await archived.valueAt(undefined)).value, 8);
  assert.deepEqual(await problemsIn(archived.store), []);
  await archived.node.stop();
  assert.ok(readdirSync(archived.directory).length > 0);
});

test("long answers and messages that wait for a peer are in the archive too", async () => {
  const archived = await new Archived({ batchBytes: 8 * 2 ** 20 }).start();
  const ask = (letter: string): Promise<string> =>
    archived.node.client("echo", { idempotencyKey: letter }).repeat(letter, 1_000_000);
  await archived.node.client("talker").tell("away", 150, 65_000);
  await nodeInternals(archived.node).snapshot();
  for (const letter of "abcdefghij") await ask(letter);
  while (readdirSync(archived.directory).every((name) => !name.startsWith("answers-"))) await archived.add();
  await archived.archive();
  await archived.node.stop();
  await archived.startRestored(undefined);
  const names = readdirSync(archived.directory).filter((name) => /^(?:outbox|answers)-/.test(name));
  assert.ok(names.some((name) => name.startsWith("outbox-")));
  assert.equal(await ask("a"), "a".repeat(1_000_000));
  assert.equal(nodeInternals(archived.node).kernel.view.state.dead.size, 150);
});

test("a sorted file is uploaded once, also while it is written and by writers that end, and before the log", async () => {
  const archived = await new Archived().start();
  const first = { number: 1, salt: 11 };
  writeFileSync(sortedPath(archived, first), sortedContent(first));
  // The first upload is interrupted before the line has any log.
  archived.store.fault = () => assert.ok(sortedObjects(archived).length < 2);
  await assert.rejects(archived.archive(), /MK_ARCHIVE_UNAVAILABLE/);
  assert.equal(archived.store.objects.size, 2);
  archived.store.fault = () => {};
  archived.newWriter();
  await archived.archive();
  assert.deepEqual(await fetchedSorted(archived, first), sortedContent(first));
  const chunks = Math.ceil(sortedContent(first).length / 400);
  assert.equal(sortedObjects(archived).length, chunks);

  // A process dies during a merge, and the next one gives the number to another file.
  const lost = { number: 2, salt: 22 };
  writeFileSync(sortedPath(archived, lost), sortedContent(lost).subarray(0, 900));
  await archived.archive();
  assert.equal(sortedObjects(archived).length, chunks + 2);
  const second = { number: 2, salt: 33 };
  writeFileSync(sortedPath(archived, second), sortedContent(second).subarray(0, 1_200));
  await archived.archive();
  archived.newWriter();
  appendFileSync(sortedPath(archived, second), sortedContent(second).subarray(1_200));
  await archived.add();
  await archived.archive();
  await archived.node.stop();
  assert.deepEqual(await fetchedSorted(archived, second), sortedContent(second));
  await assert.rejects(fetchedSorted(archived, lost), /is missing in the archive from byte 800 on/);
  assert.equal(sortedObjects(archived).length, 2 * chunks + 2);
  assert.match([...archived.store.objects.keys()].at(-1)!, /\/log-/);
  const stretches = await stretchesIn(archived.store);
  assert.deepEqual([stretches.length, archived.gaps, await problemsIn(archived.store)], [1, 0, []]);
});

test("a sorted file stays in the archive as long as a turn that is kept may list it", async () => {
  const archived = await new Archived({ keepMs: 8 * day }).start();
  const [replaced, lasting, later] = [1, 2, 3].map((number) => ({ number, salt: number })) as [
    SortedFileId,
    SortedFileId,
    SortedFileId,
  ];
  const archiveWith = async (...ids: SortedFileId[]): Promise<void> => {
    for (const id of ids) writeFileSync(sortedPath(archived, id), sortedContent(id));
    await archived.add();
    await archived.archive();
  };
  await archiveWith(replaced, lasting);
  rmSync(sortedPath(archived, replaced));
  archived.laterMs += 2 * day;
  await archiveWith();
  assert.deepEqual(await fetchedSorted(archived, replaced), sortedContent(replaced));
  await archiveWith(later);
  rmSync(sortedPath(archived, later));
  const superfluous = await expiredIn(archived.store, Date.now() + day);
  await archived.node.stop();
  for (const { folder, name } of superfluous) await archived.store.remove(folder, name);
  await assert.rejects(fetchedSorted(archived, replaced), isCode("MK_ARCHIVE_DAMAGED"));
  for (const id of [lasting, later]) assert.deepEqual(await fetchedSorted(archived, id), sortedContent(id));
  assert.deepEqual(await problemsIn(archived.store), []);
});

test("options that make no sense are refused before the node starts", async () => {
  const directory = join(root, "never");
  for (const options of [
    { keepArchive: "30 d" },
    { archive: "kept", keepArchive: "a month" as "1 d" },
    { archive: "kept", keepArchive: "1 min" },
    { archive: "ftp://kept" },
    { archive: "kept", durable: false },
  ] as const)
    await assert.rejects(
      startNode({ app: counterApp, name: "counter", data: directory, ...options }),
      isCode("MK_USAGE"),
      JSON.stringify(options),
    );
  assert.ok(!existsSync(directory));
});

test("archives that releases have written can be restored", async () => {
  const archives = releases()
    .map((release) => release.path("archive"))
    .filter((path) => existsSync(path));
  assert.ok(archives.length > 0);
  for (const archive of archives) {
    const store = new DirectoryStore(archive);
    const stretches = await stretchesIn(store);
    assert.deepEqual(await problemsIn(store), []);
    for (const [turn, length] of [
      [8, 7],
      [27, 24],
    ] as const) {
      const directory = mkdtempSync(join(root, "fixture-"));
      await fetchMoment(store, stretches[0]!, { turn }, disk, directory);
      const { list } = readDirectory(directory).kernel.view.state.services.get("numbers") as unknown as {
        list: number[];
      };
      assert.deepEqual(
        list,
        Array.from({ length }, (_, i) => i + 1),
      );
    }
  }
});
