/** A real node in this process, and a writer of its archive that a test drives step by step. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ArchiveWriter } from "#maceken/archive/archive-writer.js";
import { checkArchive } from "#maceken/archive/check-archive.js";
import { fetchFiles, fetchMoment } from "#maceken/archive/fetch-moment.js";
import { type Stretch, stretchWith, surveyArchive, type Wanted } from "#maceken/archive/stretches.js";
import { type Superfluous, superfluousObjects } from "#maceken/archive/retention.js";
import { linesIn, sortedLabel } from "#maceken/archive/archive-names.js";
import type { ObjectStore } from "#maceken/archive/object-store.js";
import { loadTurns, namedByState } from "#maceken/cli/data/named-files.js";
import { MaceKenError } from "#maceken/base/error.js";
import type { SortedFileId } from "#maceken/base/sorted-files.js";
import type { MaceNode } from "#maceken/index.js";
import type { Kernel } from "#maceken/kernel/kernel.js";
import { readManifest, writeManifest } from "#maceken/log/disk/data-directory.js";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { sortedName } from "#maceken/log/disk/file-names.js";
import { writeSortedFile } from "#maceken/log/sorted/whole-file.js";
import { nodeInternals } from "#maceken/node/node.js";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import { identityName } from "#maceken/transport/identity-node.js";
import { scratchDirectory } from "../lib/scratch.ts";
import { started } from "../lib/started-node.ts";
import { entriesOf } from "../log/sorted-harness.ts";
import { MemoryStore } from "./memory-store.ts";
import { appOf, Counter, Echo, Talker } from "../lib/services.ts";

export const root = scratchDirectory("archive");
export const disk = new NodeDisk();
export const day = 86_400_000;

export const counterApp = appOf({ counter: Counter, echo: Echo, talker: Talker });

/** A node whose turns are archived when the test says so. */
export class Archived {
  readonly store: MemoryStore;
  directory = mkdtempSync(join(root, "node-"));
  readonly #options: { readonly keepMs?: number; readonly batchBytes?: number };
  node!: MaceNode<{ counter: Counter; echo: Echo; talker: Talker }>;
  writer!: ArchiveWriter;
  gaps = 0;
  waitingSinceMs: number | null = null;
  uncleaned: string | null | undefined;
  damage: string | null = null;
  firstDamage: string | null = null;
  readonly lost: string[] = [];
  readonly namesakes: string[] = [];
  /** The sorted files that the writer takes for listed. */
  readonly listed: SortedFileId[] = [];
  /** How much later it is for the writer. */
  laterMs = 0;
  /** The count after each turn. */
  readonly values = new Map<number, number>();

  constructor(options: { readonly keepMs?: number; readonly batchBytes?: number } = {}, store = new MemoryStore()) {
    this.store = store;
    this.#options = options;
  }

  async start(directory = this.directory): Promise<this> {
    this.directory = directory;
    const peers = { away: null };
    this.node = (await started(counterApp, { name: "counter", data: directory, audit: "off", peers })).node;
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
      listedSorted: () => this.listed,
      onProgress: ({ waitingSinceMs, damage }) =>
        void Object.assign(this, { waitingSinceMs, damage, firstDamage: this.firstDamage ?? damage }),
      onLost: (names) => void this.lost.push(...names),
      onNamesakes: (folders) => void this.namesakes.push(...folders),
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
      const { incarnation } = nodeInternals(this.node).kernel.view;
      const last = (await stretchesIn(this.store)).findLast((each) => incarnation.startsWith(each.incarnation));
      if (last !== undefined && last.to.turn >= this.node.turn) return;
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }

  /** Restores this moment, as the command does. */
  async restore(wanted: Wanted): Promise<{ readonly directory: string; readonly kernel: Kernel }> {
    const directory = mkdtempSync(join(root, "restored-"));
    const { stretches, stranded } = await surveyArchive(this.store);
    const stretch = stretchWith(stretches, wanted, "memory", stranded);
    const fetched = await fetchMoment(this.store, stretch, wanted, disk, directory);
    const { kernel } = readDirectory(directory);
    await fetchFiles(this.store, stretch.folder, namedByState(kernel.view.state), disk, directory);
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
  async startRestored(wanted: Wanted, restoredAs = "feedfeedfeedfeed"): Promise<void> {
    const { directory } = await this.restore(wanted);
    const { backup: _, ...manifest } = readManifest(disk, directory)!;
    writeManifest(disk, directory, { ...manifest, restoredAs });
    await this.start(directory);
  }
}

/** Nothing keeps segments for the writer here, as a node with an archive does. After a large snapshot it has to begin anew. */
function unlessReplaced(error: unknown): boolean {
  const isGone = (error as NodeJS.ErrnoException).code === "ENOENT";
  assert.ok(isGone || isCode("MK_LOG_READ_FAILED")(error), String(error));
  return true;
}

export const isCode = (code: string) => (error: unknown) => error instanceof MaceKenError && error.code === code;

/** The content of a sorted file of about 2 KB, which is five chunks. */
export function sortedContent(id: SortedFileId): Buffer {
  const directory = mkdtempSync(join(root, "sorted-"));
  writeSortedFile(disk, directory, id, entriesOf(0, 20, 90));
  return readFileSync(join(directory, sortedName(id.number)));
}

/** The archive treats the files in the node's directory alike, whether or not a state lists them. */
export const sortedPath = ({ directory }: Archived, { number }: SortedFileId): string =>
  join(directory, sortedName(number));
export const sortedObjects = ({ store }: Archived): string[] =>
  [...store.objects.keys()].filter((key) => key.includes("/sorted-"));

export async function fetchedSorted({ store }: Archived, id: SortedFileId): Promise<Buffer> {
  const directory = mkdtempSync(join(root, "fetched-"));
  const { folder } = (await stretchesIn(store)).at(-1)!;
  await fetchFiles(store, folder, { answers: [], sorted: [sortedLabel(id)] }, disk, directory);
  return readFileSync(join(directory, sortedName(id.number)));
}

export async function stretchesIn(store: ObjectStore): Promise<readonly Stretch[]> {
  return (await surveyArchive(store)).stretches;
}

/** What retention would remove, if each name in the store were a part that writes to its last line. */
export async function expiredIn(store: ObjectStore, sinceMs: number): Promise<Superfluous[]> {
  const open = new Map(linesIn(await store.folders()).map((line) => [line.node, line]));
  return superfluousObjects(store, [...open.values()], sinceMs);
}

/** What `maceken archive --verify` finds. */
export async function problemsIn(store: ObjectStore): Promise<string[]> {
  const problems = await checkArchive(store, await surveyArchive(store), { temporary: root, loadTurns });
  return problems.map(({ message }) => message);
}
