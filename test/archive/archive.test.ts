/**
 * Goal: an archive has every turn of a node, and each can be restored, whenever the node or the archive's writer is ended; incarnations and gaps are told
 * apart; what is damaged is named; what is too old goes, and nothing else. Method: a real node in this process, and a writer that is driven step by
 * step, with a store in memory that fails before and after its operations.
 */
import assert from "node:assert/strict";
import { appendFileSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { ArchiveWriter } from "#maceken/archive/archive-writer.js";
import { checkArchive } from "#maceken/archive/check-archive.js";
import { DirectoryStore } from "#maceken/archive/directory-store.js";
import { fetchAnswers, fetchMoment, fetchSorted } from "#maceken/archive/fetch-moment.js";
import { superfluousObjects } from "#maceken/archive/retention.js";
import { gapsBetween, stretchesIn, stretchWith, type Wanted } from "#maceken/archive/stretches.js";
import { MaceKenError } from "#maceken/base/error.js";
import type { SortedFileId } from "#maceken/base/sorted-files.js";
import { type MaceNode, startNode } from "#maceken/index.js";
import type { Kernel } from "#maceken/kernel/kernel.js";
import { readManifest, writeManifest } from "#maceken/log/disk/data-directory.js";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { sortedName } from "#maceken/log/disk/file-names.js";
import { writeSortedFile } from "#maceken/log/sorted/whole-file.js";
import { coreOf } from "#maceken/kernel/kernel-core.js";
import { nodeInternals } from "#maceken/node/node.js";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import { identityName } from "#maceken/transport/identity-node.js";
import { releases } from "../fixtures/releases.ts";
import { effort, generator, testSeed } from "../log/harness.ts";
import { entriesOf } from "../log/sorted-harness.ts";
import { MemoryStore } from "./memory-store.ts";
import { appOf, Counter, Echo, Talker } from "../lib/services.ts";
import { until } from "../lib/until.ts";

const root = mkdtempSync(join(tmpdir(), "maceken-archive-"));
after(() => rmSync(root, { recursive: true, force: true }));
const disk = new NodeDisk();
const day = 86_400_000;

const counterApp = appOf({ counter: Counter, echo: Echo, talker: Talker });

/** A node whose turns are archived when the test says so. */
class Archived {
  readonly store = new MemoryStore();
  readonly directory = mkdtempSync(join(root, "node-"));
  readonly #options: { readonly keepMs?: number; readonly batchBytes?: number };
  node!: MaceNode<{ counter: Counter; echo: Echo; talker: Talker }>;
  writer!: ArchiveWriter;
  gaps = 0;
  waitingSinceMs: number | null = null;
  uncleaned: string | null | undefined;
  /** How much later it is for the writer. */
  laterMs = 0;
  /** The count after each turn. */
  readonly values = new Map<number, number>();

  constructor(options: { readonly keepMs?: number; readonly batchBytes?: number } = {}) {
    this.#options = options;
  }

  async start(directory = this.directory): Promise<this> {
    const peers = { away: null };
    this.node = await startNode({
      app: counterApp,
      name: "counter",
      data: directory,
      audit: "off",
      peers,
      onNote() {},
    });
    this.newWriter(directory);
    return this;
  }

  newWriter(directory = this.directory): void {
    const { kernel, snapshot } = nodeInternals(this.node);
    this.writer = new ArchiveWriter({
      name: "counter",
      incarnation: kernel.view.incarnation,
      directory,
      also: [identityName],
      disk,
      store: this.store,
      keepMs: this.#options.keepMs,
      batchMs: 0,
      batchBytes: this.#options.batchBytes ?? 400,
      nowMs: () => Date.now() + this.laterMs,
      takeSnapshot: snapshot,
      onProgress: ({ waitingSinceMs }) => void (this.waitingSinceMs = waitingSinceMs),
      onCleaned: ({ trouble }) => void (this.uncleaned = trouble),
      onLine: (hasGap) => void (this.gaps += Number(hasGap)),
    });
  }

  async add(times = 1): Promise<void> {
    for (let i = 0; i < times; i++) {
      const value = await this.node.client("counter").add();
      this.values.set(this.node.turn, value);
    }
  }

  /** Until the archive has all that is durable. The mark behind the last group comes after some milliseconds. */
  async archive(): Promise<void> {
    for (;;) {
      while (await this.writer.step().catch(unlessReplaced));
      const last = (await stretchesIn(this.store)).at(-1);
      if (last !== undefined && last.to.turn >= this.node.turn) return;
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }

  /** Restores this moment, as the command does. */
  async restore(wanted: Wanted): Promise<{ readonly directory: string; readonly kernel: Kernel }> {
    const directory = mkdtempSync(join(root, "restored-"));
    const stretch = stretchWith(await stretchesIn(this.store), wanted, "memory");
    const fetched = await fetchMoment(this.store, stretch, wanted, disk, directory);
    const { kernel } = readDirectory(directory);
    await fetchAnswers(this.store, stretch, fetched, kernel.view.state.answers?.files.keys() ?? [], disk, directory);
    assert.equal(kernel.view.executed, fetched.turn);
    return { directory, kernel };
  }

  async valueAt(wanted: Wanted): Promise<{ readonly turn: number; readonly value: number }> {
    const { kernel } = await this.restore(wanted);
    return {
      turn: kernel.view.executed,
      value: (kernel.view.state.services.get("counter") as unknown as Counter).count,
    };
  }

  /** Goes on from there, as a new incarnation. */
  async startRestored(wanted: Wanted): Promise<void> {
    const { directory } = await this.restore(wanted);
    const { backup: _, ...manifest } = readManifest(disk, directory)!;
    writeManifest(disk, directory, { ...manifest, restoredAs: "feedfeedfeedfeed" });
    await this.start(directory);
  }
}

/** Nothing keeps segments for the writer here, as a node with an archive does. After a large snapshot it has to begin anew. */
function unlessReplaced(error: unknown): boolean {
  const isGone = (error as NodeJS.ErrnoException).code === "ENOENT";
  assert.ok(isGone || isCode("MK_LOG_READ_FAILED")(error), String(error));
  return true;
}

const isCode = (code: string) => (error: unknown) => error instanceof MaceKenError && error.code === code;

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
  assert.deepEqual(await checkArchive(archived.store, [stretch!]), []);
});

test("a time means the last turn until then", async () => {
  const archived = await new Archived({ batchBytes: 1e6 }).start();
  await archived.archive();
  const times: [ms: number, turn: number][] = [];
  for (let i = 0; i < 4; i++) {
    await archived.add(2);
    await new Promise((resolve) => setTimeout(resolve, 4));
    times.push([coreOf(nodeInternals(archived.node).kernel).recorded.now + 1, archived.node.turn]);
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
  await archived.node.stop();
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

test("a damaged, shortened or missing object is named, and other turns can still be restored", async () => {
  const archived = await new Archived().start();
  await archived.archive();
  for (let i = 0; i < 6; i++) {
    await archived.add(4);
    await archived.archive();
  }
  await archived.node.stop();
  const { objects } = archived.store;
  const stretches = await stretchesIn(archived.store);
  const [first] = archived.values.keys();
  let refused = 0;
  for (const [key, bytes] of [...objects]) {
    for (const damaged of [bytes.map((byte, at) => (at === 40 ? byte ^ 4 : byte)), bytes.subarray(0, 20), undefined]) {
      if (damaged === undefined) objects.delete(key);
      else objects.set(key, damaged);
      const problems = await checkArchive(archived.store, stretches);
      assert.equal(problems.length, 1, key);
      assert.match(problems[0]!.message, new RegExp(key));
      const isLogPiece = key.includes("/log-");
      if (damaged !== undefined)
        await archived.valueAt(undefined).then(
          // The state does not need it.
          ({ value }) => assert.equal(value, 24),
          (error) => assert.ok(++refused && isCode("MK_ARCHIVE_DAMAGED")(error), String(error)),
        );
      else if (isLogPiece)
        assert.notEqual((await stretchesIn(archived.store)).at(-1)?.pieces.length, stretches[0]!.pieces.length);
      objects.set(key, bytes);
    }
  }
  assert.ok(refused > 5);
  objects.delete(
    [...objects.keys()]
      .filter((key) => key.includes("/log-"))
      .sort()
      .at(-2)!,
  );
  assert.equal((await archived.valueAt({ turn: first! })).value, 1);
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
  await archived.node.stop();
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
  await archived.node.stop();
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
  await archived.node.stop();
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
  assert.deepEqual(await checkArchive(archived.store, await stretchesIn(archived.store)), []);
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
  await archived.node.stop();
});

/** The content of a sorted file of about 2 KB, which is five chunks. */
function sortedContent(id: SortedFileId): Buffer {
  const directory = mkdtempSync(join(root, "sorted-"));
  writeSortedFile(disk, directory, id, entriesOf(0, 20, 90));
  return readFileSync(join(directory, sortedName(id.number)));
}

/** The archive treats the files in the node's directory alike, whether or not a state lists them. */
const sortedPath = ({ directory }: Archived, { number }: SortedFileId): string => join(directory, sortedName(number));
const sortedObjects = ({ store }: Archived): string[] =>
  [...store.objects.keys()].filter((key) => key.includes("/sorted-"));

async function fetchedSorted({ store }: Archived, id: SortedFileId): Promise<Buffer> {
  const directory = mkdtempSync(join(root, "fetched-"));
  await fetchSorted(store, (await stretchesIn(store)).at(-1)!, [id], disk, directory);
  return readFileSync(join(directory, sortedName(id.number)));
}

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
  assert.deepEqual([stretches.length, archived.gaps, await checkArchive(archived.store, stretches)], [1, 0, []]);

  const [firstChunk] = sortedObjects(archived);
  archived.store.objects.get(firstChunk!)![20]! ^= 1;
  archived.store.objects.delete(sortedObjects(archived).at(-2)!);
  const problems = (await checkArchive(archived.store, stretches)).map(({ message }) => message).join("\n");
  assert.match(problems, /^.*sorted-0+2-0+33-.* is missing .*\n.*sorted-0+1-0+11-.* is damaged.*$/);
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
  const superfluous = await superfluousObjects(archived.store, "counter", Date.now() + day);
  await archived.node.stop();
  for (const { folder, name } of superfluous) await archived.store.remove(folder, name);
  await assert.rejects(fetchedSorted(archived, replaced), isCode("MK_ARCHIVE_DAMAGED"));
  for (const id of [lasting, later]) assert.deepEqual(await fetchedSorted(archived, id), sortedContent(id));
  assert.deepEqual(await checkArchive(archived.store, await stretchesIn(archived.store)), []);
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
    assert.deepEqual(await checkArchive(store, stretches), []);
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
