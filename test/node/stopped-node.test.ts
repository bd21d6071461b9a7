/**
 * Goal: operations on the log of a node that does not run are all done or not at all, wherever the process or the machine ends, and leave the node's books as
 * they were. Method: a directory of an earlier release on a disk in memory that ends at each operation; the log read again.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { installRuntime } from "#maceken/async/install.js";
import { findLog } from "#maceken/driver/node-log.js";
import type { Kernel } from "#maceken/kernel/kernel.js";
import { KernelLoader } from "#maceken/kernel/kernel-loader.js";
import { readManifest } from "#maceken/log/disk/data-directory.js";
import { StoppedNode } from "#maceken/node/stopped-node.js";
import { kernelWithoutApp } from "#maceken/observe/log/read-directory.js";
import { SimulatedCrash } from "#maceken/sim/machines/memory-disk.js";
import { TestDisk } from "../lib/test-disk.ts";
import { releases, unpackData } from "../fixtures/releases.ts";
import { sample } from "../lib/sample.ts";
import { scratchDirectory } from "../lib/scratch.ts";

installRuntime();
const folder = scratchDirectory("stopped");
const released = unpackData(releases()[0].path("data"), join(folder, "data"));
const directory = "/data";

function diskWithLog(): TestDisk {
  const disk = new TestDisk();
  disk.makeDirectory(directory);
  for (const name of readdirSync(released)) {
    const bytes = readFileSync(join(released, name));
    const file = disk.create(`${directory}/${name}`);
    disk.write(file, 0, bytes, 0, bytes.length);
    disk.syncNow(file);
    disk.close(file);
  }
  disk.syncDirectoryNow(directory);
  return running(disk);
}

/** `crashed`: the process has ended in the background. */
function running(disk: TestDisk, crashed: (error: unknown) => void = () => {}): TestDisk {
  disk.schedule = (complete) =>
    void setImmediate(() => {
      try {
        complete();
      } catch (error) {
        crashed(error);
      }
    });
  return disk;
}

const open = (disk: TestDisk): StoppedNode => new StoppedNode({ directory, disk, release: async () => {} });

function load(disk: TestDisk): { readonly kernel: Kernel; readonly recorded: object } {
  const manifest = readManifest(disk, directory)!;
  const kernel = kernelWithoutApp(manifest);
  const loader = new KernelLoader(kernel);
  findLog(disk, { path: directory, name: manifest.name, salt: () => 0 }, { onDurable() {}, onFailed() {} }).load(
    loader,
  );
  loader.finishForInspection();
  return { kernel, recorded: loader.recorded };
}

const shown = ({
  kernel: {
    view: { state, executed, lastId, channels },
  },
}: ReturnType<typeof load>): object => ({
  executed,
  lastId,
  tables: [state.effects, state.dead, state.local, state.calls, state.timers, state.keys, state.deferred].map(
    ({ size }) => size,
  ),
  waiting: Array.from(channels.all(), ({ peer, incarnation, consumed, outbox }) => [
    peer,
    incarnation,
    consumed,
    outbox.length,
  ]),
});

/** One of each kind. */
async function operate(node: StoppedNode): Promise<void> {
  const { effects } = (await node.answer({ command: "effects ls" })) as { effects: { id: number }[] };
  await node.answer({ command: "effects drop", ids: effects.map(({ id }) => id) });
  await node.answer({ command: "dead retry", all: true });
  const { calls } = (await node.answer({ command: "frames ls" })) as { calls: { id: number }[] };
  for (const { id } of calls) await node.answer({ command: "frames cancel", id });
  for (const peer of ["peer", "absent"]) await node.answer({ command: "peers forget", peer });
}

test("all operations are done or none, wherever the process or the machine ends", async () => {
  const before = shown(load(diskWithLog()));
  const whole = diskWithLog();
  const node = open(whole);
  const first = whole.operations;
  await operate(node);
  await node.commit();
  const done = shown(load(whole));
  assert.notDeepEqual(done, before);
  assert.equal((done as { tables: number[] }).tables[0], 0, "no effect is left");

  const seen = new Set<unknown>();
  const each = Array.from({ length: whole.operations - first }, (_, index) => first + index);
  for (const at of sample(each, 8)) {
    const disk = diskWithLog();
    const ending = open(disk);
    await operate(ending);
    disk.fault = (_, __, index) => (index === at ? "crash" : null);
    const end = new Promise((_, reject) => running(disk, reject));
    await Promise.race([ending.commit(), end]).catch((error: unknown) => assert.ok(error instanceof SimulatedCrash));
    for (const left of [disk.restart(), disk.crash(() => false), disk.crash(() => true)]) {
      const found = shown(load(running(left)));
      const isDone = (found as { executed: number }).executed !== (before as { executed: number }).executed;
      assert.deepEqual(found, isDone ? done : before, `operation ${at}`);
      seen.add(isDone);
    }
  }
  assert.ok(seen.has(true));
});
