/** The scenarios of disk-threads.test.ts. Arguments: the name of one, and a folder with the named pipe `pipe`. */
import assert from "node:assert/strict";
import { closeSync, openSync, readdirSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import type { Messages } from "#maceken/index.js";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import type { DiskError, DiskFile } from "#maceken/log/disk/disk.js";
import { DiskThreads } from "#maceken/log/disk/disk-threads-node.js";
import { threadFailures } from "#maceken/system/threads.js";
import { runInDiskThreads } from "../../bench/lib/disk-threads.ts";
import { until } from "../lib/until.ts";

const [scenario, folder] = process.argv.slice(2) as [string, string];
const disk = new NodeDisk();
const file = disk.create(join(folder, "file"));
const shared = new Int32Array(new SharedArrayBuffer(3 * Int32Array.BYTES_PER_ELEMENT));
disk.write(file, 0, Buffer.from("abcdef"), 0, 6);

async function whilePoolIsBusy(action: () => Promise<void>): Promise<void> {
  const reader = open(join(folder, "pipe"), "r");
  try {
    await action();
  } finally {
    closeSync(openSync(join(folder, "pipe"), "w"));
    await (await reader).close();
  }
}

const sync = (synced: DiskFile, isCommit: boolean): Promise<DiskError | null> =>
  new Promise((resolve) => disk.sync(synced, resolve, isCommit ? "commit" : "background"));

/** Returns the text from the third byte on, or the code of the error. */
function read(from: DiskFile): Promise<string> {
  const into = Buffer.alloc(10);
  return new Promise((resolve) =>
    disk.readLater(from, 2, into, (error, count) => resolve(error?.code ?? into.toString("utf8", 0, count))),
  );
}

async function checkCalls(): Promise<void> {
  const closed = { path: "closed", fd: 1_000_000 };
  const directory = new Promise((resolve) => disk.syncDirectory(folder, resolve));
  const results = await Promise.all([sync(file, true), sync(file, false), directory, read(file), read(closed)]);
  assert.deepEqual(results, [null, null, null, "cdef", "EBADF"]);
  for (const isCommit of [true, false]) assert.equal((await sync(closed, isCommit))?.code, "EBADF");
}

const scenarios: Record<string, () => Promise<void>> = {
  async node() {
    const { app, Service, startNode } = await import("#maceken/index.js");
    class Page extends Service {
      static readonly messages: Messages<Page> = { append: true };
      text = "";
      constructor(_id: string) {
        super();
      }
      append(text: string): number {
        this.text += text;
        return this.text.length;
      }
    }
    const data = join(folder, "data");
    const book = app({ version: 1 }).keyed("pages/:id", Page);
    const node = await startNode({ app: book, name: "book", data, awakeMemoryBytes: 2_000_000, onNote() {} });
    const hasSortedFile = (): boolean => readdirSync(data).some((name) => name.startsWith("sorted-"));
    await whilePoolIsBusy(async () => {
      for (let id = 0; id < 60 || !hasSortedFile(); id++)
        await node.client("pages")(`${id}`).append("x".repeat(100_000));
      assert.equal(await node.client("pages")("0").append("y"), 100_001);
    });
    await node.stop();
  },
  async calls() {
    const countCalls = `["fdatasyncSync", "fsyncSync", "readSync"].forEach((name, at) => {
      const real = fs[name];
      fs[name] = (...args) => { Atomics.add(shared, at, 1); return real(...args); };
    });`;
    runInDiskThreads(countCalls, shared);
    await whilePoolIsBusy(async () => {
      while (shared.some((count) => count < 20)) await checkCalls();
    });
  },
  async slow() {
    runInDiskThreads("fs.fsyncSync = () => { Atomics.store(shared, 0, 1); Atomics.wait(shared, 1, 0); };", shared);
    while (Atomics.load(shared, 0) === 0) {
      disk.syncDirectory(folder, assert.ifError);
      await sync(file, true);
    }
    assert.equal(await sync(file, true), null);
    Atomics.store(shared, 1, 1);
    Atomics.notify(shared, 1);
  },
  async idle() {
    runInDiskThreads("fs.fsyncSync = () => { Atomics.wait(shared, 1, 0, 30); Atomics.add(shared, 0, 1); };", shared);
    const threads = new DiskThreads(1, { waitsForStart: true, idleTimeoutMs: 10 });
    const fsync = (): Promise<Error | null> => new Promise((done) => threads.run({ name: "fsync", fd: 0, done }));
    let running = 0;
    process.on("worker", (worker) => {
      running++;
      worker.on("exit", () => running--);
    });
    for (let round = 1; round <= 3; round++) {
      // The timeout expires during the second call.
      assert.deepEqual([await fsync(), await fsync(), Atomics.load(shared, 0)], [null, null, 2 * round]);
      await until("the thread has ended", () => running === 0);
    }
    assert.deepEqual(threadFailures(), []);
  },
  async broken() {
    runInDiskThreads('fs.fsyncSync = fs.fdatasyncSync = () => { throw Object.assign(new Error(), { code: "EIO" }); };');
    let error: DiskError | null = null;
    while (error === null) error = await sync(file, false);
    const ofDirectory = await new Promise<DiskError | null>((resolve) => disk.syncDirectory(folder, resolve));
    assert.deepEqual([error.code, ofDirectory?.code, ofDirectory?.operation], ["EIO", "EIO", "sync-directory"]);
  },
  async dies() {
    runInDiskThreads("fs.fdatasyncSync = () => process.exit(1);");
    let error: DiskError | null = null;
    while (error === null) error = await sync(file, true);
    assert.deepEqual([error.code, await sync(file, true)], ["EIO", null]);
  },
  async unborn() {
    runInDiskThreads('throw new Error("no room");');
    const ended: number[] = [];
    process.on("worker", (worker) => worker.on("exit", (code) => ended.push(code)));
    while (ended.length < 3) await checkCalls();
    await checkCalls();
  },
};

await scenarios[scenario]!();
console.log("done");
