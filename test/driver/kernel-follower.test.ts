/**
 * Goal: a kernel that follows the log of a running node has its state after each turn, answers messages that only read from it, needs no more
 * memory than the node, and goes on as the node when that has ended. Method: the node and its follower in this process, on one directory.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextRound } from "node:timers/promises";
import { KernelFollower } from "#maceken/driver/kernel-follower.js";
import { findLog } from "#maceken/driver/node-log.js";
import { app, Service, volatile, type Messages } from "#maceken/index.js";
import { Kernel } from "#maceken/kernel/kernel.js";
import { noPeers } from "#maceken/kernel/contract/kernel-options.js";
import { StandbyReads } from "#maceken/kernel/standby-reads.js";
import { readManifest } from "#maceken/log/disk/data-directory.js";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { FollowerMemory } from "#maceken/driver/follower-memory.js";
import { memoryLimits } from "#maceken/node/process/memory-limits.js";
import { collectGarbage, engineHeap } from "#maceken/node/process/engine-heap.js";
import { nodeInternals } from "#maceken/node/node.js";
import { started } from "../lib/started-node.ts";

class Item {
  name: string;
  tags = new Set<string>();
  since = new Date(0);
  constructor(name: string) {
    this.name = name;
  }
}

class Shop extends Service {
  static readonly messages: Messages<Shop> = {
    put: true,
    fill: true,
    keep: true,
    names: { readOnly: true },
    found: { readOnly: true },
    spoil: { readOnly: true },
    size: { readOnly: true, from: "program" },
  };
  items = new Map<string, Item>();
  index = volatile(() => new Set(this.items.keys()));
  put(name: string): void {
    const item = this.items.get(name) ?? new Item(name);
    item.tags.add(`${item.tags.size}`);
    item.since.setTime(item.tags.size);
    this.items.set(name, item);
    this.index.add(name);
  }
  fill(round: number): void {
    for (let i = 0; i < 50; i++) this.put(`${round} ${i}`);
  }
  keep(most: number): void {
    for (const name of this.items.keys()) if (this.items.size > most) this.items.delete(name);
  }
  size(): number {
    return this.items.size;
  }
  names(): string[] {
    return Array.from(this.items.values(), ({ name, tags, since }) => `${name} ${tags.size} ${since.getTime()}`);
  }
  found(name: string): boolean {
    return this.index.has(name);
  }
  spoil(name: string): void {
    this.items.get(name)!.tags.clear();
  }
}

const shop = app({ version: 1 }).service("shop", () => new Shop());

async function begin(name: string) {
  const { node, data: directory } = await started(shop, { name, audit: "off" });
  const disk = new NodeDisk();
  const kernel = new Kernel({
    name,
    app: shop as never,
    peering: { ...noPeers, key: node.key },
    random: () => 0,
    newIncarnation: () => "x",
    durable: true,
    // Finds objects that are not part of the heap.
    audit: "full",
  });
  const { salt } = readManifest(disk, directory)!;
  const follower = new KernelFollower(kernel, disk, directory, salt);
  const found = () =>
    findLog(disk, { path: directory, name, salt: () => 0 }, { onDurable() {}, onFailed() {} } as never);
  return { node, client: node.client("shop"), kernel, follower, found };
}

function assertSame(kernel: Kernel, node: object): void {
  const itemsOf = ({ view: { state } }: Kernel): unknown => (state.services.get("shop") as Shop).items;
  assert.deepEqual(itemsOf(kernel), itemsOf(nodeInternals(node).kernel));
}

const time = { monotonicMs: 0, wallMs: Date.now() };

test("reads see each turn, with volatile fields, and change nothing", async () => {
  const { node, client, kernel, follower, found } = await begin("reads");
  await client.put("apples");
  follower.catchUp();
  follower.prepare();
  assert.ok(follower.loader.heap.show());
  const reads = new StandbyReads(kernel, follower.loader);
  const ask = (method: string, ...args: unknown[]) =>
    reads.answer({ service: "shop", method, args, via: "http" }, Date.now());
  assert.deepEqual(ask("names"), { ok: true, value: ["apples 1 1"] });
  await client.put("apples");
  await client.put("pears");
  follower.catchUp();
  follower.prepare();
  assert.deepEqual(ask("names"), { ok: true, value: ["apples 2 2", "pears 1 1"] });
  assert.deepEqual(ask("found", "pears"), { ok: true, value: true });
  const reserved = { service: "shop", method: "size", args: [], via: "client" } as const;
  assert.equal(reads.answer(reserved, Date.now())?.value, 2);
  const overHttp = reads.answer({ ...reserved, session: { id: "a", number: 1, acknowledged: 0 } }, Date.now());
  assert.equal(overHttp?.error?.code, "MK_ORIGIN_REFUSED");
  const spoilt = ask("spoil", "apples");
  assert.equal(spoilt?.ok === false && (spoilt.error as { code?: string }).code, "MK_READ_ONLY");
  assert.equal(ask("put", "plums"), undefined, "that is for the node alone");
  const repetition = { mustBeKnown: true, reportWaiting: false };
  const ofOtherUser = { service: "shop", method: "names", args: [], via: "http", key: "a", repetition } as const;
  assert.equal(reads.answer(ofOtherUser, Date.now()), undefined);
  assert.deepEqual(ask("names"), { ok: true, value: ["apples 2 2", "pears 1 1"] });

  await client.put("plums");
  await node.stop();
  follower.finish(found(), time);
  assertSame(kernel, node);
});

test("objects that the state has lost leave the memory, and others keep theirs", async () => {
  const { node, client, kernel, follower, found } = await begin("prune");
  const snapshot = (): Promise<void> => nodeInternals(node).snapshot();
  let most = 0;
  for (let round = 0; round < 12; round++) {
    await client.fill(round);
    await client.keep(10);
    if (round % 3 === 2) await snapshot();
    follower.catchUp();
    if (follower.isBloated()) await follower.prune(() => nextRound(), collectGarbage);
    follower.prepare();
    most = Math.max(most, follower.loader.heap.objectCount);
  }
  assert.ok(most < 900, `${most} objects in memory, of 1,800 that there have been`);
  await node.stop();
  follower.finish(found(), time);
  assertSame(kernel, node);
});

test("a follower whose heap is full gives up, but only if a new one could begin with a later snapshot", async () => {
  const { node, client, follower } = await begin("full");
  const engine = { ...engineHeap, usedBytes: () => 120 * 2 ** 20, collectAll() {} };
  const full = new FollowerMemory(engine, memoryLimits(128 * 2 ** 20));
  await client.put("a".repeat(100_000));
  follower.catchUp(full);
  await nodeInternals(node).snapshot();
  await client.fill(1);
  follower.catchUp(full);
  assert.equal(follower.isBloated(full), false, "a pruning needs memory too");
  await client.put("b".repeat(100_000));
  assert.throws(() => follower.catchUp(full), { code: "MK_LOG_READ_FAILED", message: /no memory/ });
});

test("a follower that missed a part of the log says so", async () => {
  const { node, client, follower } = await begin("missed");
  // Longer than a segment, which the snapshot then replaces.
  for (const letter of ["a", "b"]) await client.put(letter.repeat(5_000_000));
  await client.keep(0);
  await nodeInternals(node).snapshot();
  assert.throws(
    () => {
      follower.catchUp();
      void follower.isBloated();
    },
    { code: "MK_LOG_READ_FAILED" },
  );
});
