/**
 * Goal: a busy key does not get slower with use. V8 keeps the deleted entries of a Map or Set in their bucket, so no large index may delete
 * the same key again and again. Method: count such deletions while one key of many is busy.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, direct, list, type Messages, Service } from "#maceken/index.js";
import { KeyRecord } from "#maceken/turn/state/service-table.js";
import { noteDelete } from "#maceken/heap/changes/hash-tables.js";
import { LinkedMap } from "#maceken/base/collections/linked-map.js";
import { MessageQueue } from "#maceken/kernel/waiting/message-queue.js";
import { LiveRead, LiveReads } from "#maceken/turn/state/live-reads.js";
import { RecentKeys } from "#maceken/keys/sleep/recent-keys.js";
import { ChurnMap } from "#maceken/base/collections/churn-map.js";
import { Random } from "../lib/random.ts";
import { seed } from "../lib/seed.ts";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";

class Device extends Service {
  static readonly messages: Messages<Device> = { beat: { creates: true }, expire: true };
  static readonly lists = { byId: list(({ id, beats }: Device) => ({ group: [id], row: beats })) };
  readonly id: string;
  beats = 0;
  timer: { cancel(): void } | undefined;
  constructor(_org: string, id: string) {
    super();
    this.id = id;
  }
  beat() {
    this.beats++;
    this.timer?.cancel();
    this.timer = this.turn.schedule(this.expire, "1 d");
  }
  expire() {}
}

class Org extends Service {
  static readonly messages: Messages<Org> = { beat: { creates: true } };
  constructor(_org: string) {
    super();
  }
  beat(count: number) {
    for (let id = 0; id < count; id++) direct(Device, "a", `${id}`).beat();
    return count;
  }
}

/** The places that have deleted one key ten times from a table with at least this many entries. */
function repeatedDeletions(minSize: number, run: () => void): string[] {
  const counts = new Map<object, Map<unknown, number>>();
  const places: string[] = [];
  const count = (table: Set<unknown>, key: unknown): void => {
    if (table.size < minSize || !table.has(key)) return;
    const ofTable = counts.get(table) ?? new Map<unknown, number>();
    counts.set(table, ofTable.set(key, (ofTable.get(key) ?? 0) + 1));
    if (ofTable.get(key) === 10) places.push(new Error().stack!.split("\n")[3]!);
  };
  watchDeletions(count, run);
  return places;
}

function watchDeletions(count: (table: Set<unknown>, key: unknown) => void, run: () => void): void {
  const originals = [Map.prototype, Set.prototype].map((prototype) => ({ prototype, remove: prototype.delete }));
  // As text, because compiled code would announce the call to the write barrier.
  const counting = new Function(
    "count",
    "remove",
    "return function (key) { count(this, key); return remove.call(this, key); }",
  );
  for (const { prototype, remove } of originals) prototype.delete = counting(count, remove);
  try {
    run();
  } finally {
    for (const { prototype, remove } of originals) prototype.delete = remove;
  }
}

test("no large index deletes a busy key, its owner or its group again and again", () => {
  const devices = app({ version: 1 }).keyed("orgs/:org", Org).keyed("orgs/:org/devices/:id", Device);
  const node = new KernelOnFiles(devices, { audit: "off" });
  assert.equal(node.call("orgs.--a.beat", [200]), 200);
  const control = new Set(Array(200).keys());
  const places = repeatedDeletions(100, () => {
    for (let i = 0; i < 20; i++) {
      assert.equal(node.call("orgs.--a.beat", [1]), 1);
      control.add(0).delete(0);
    }
  });
  assert.equal(places.length, 1, places.join("\n"));
  assert.match(places[0]!, /busy-key\.test/);
});

test("ChurnMap and RecentKeys agree with a Map", () => {
  const random = new Random(seed);
  const model = new Map<string, number>();
  const map = new ChurnMap<string, number>();
  const recent = new RecentKeys();
  const records = Array.from({ length: 300 }, (_, number) => new KeyRecord(`${number}`));
  for (let step = 0; step < 20_000; step++) {
    const record = records[random.below(records.length)]!;
    const key = record.name;
    assert.deepEqual(
      [map.get(key), map.has(key), recent.has(record)],
      [model.get(key), model.has(key), model.has(key)],
    );
    model.delete(key);
    if (random.chance(50)) {
      map.delete(key);
      recent.forget(record);
    } else {
      model.set(key, step);
      map.set(key, step);
      recent.use(record);
    }
  }
  assert.equal(recent.size, model.size);
  assert.deepEqual(recent.beginSweep(), [...model.keys()].reverse());
});

test("neither the rotation of owners nor the topics of live queries delete a busy entry again and again", () => {
  const queue = new MessageQueue({
    admits: (id) => id >= 200,
    hasBackpressure: () => true,
    limitsUrgent: () => false,
    isAnswer: () => false,
    mustNotWait: () => false,
  });
  const reads = new LiveReads();
  const add = (id: number, name: string): void => {
    queue.add(id, { sender: name, receiver: name });
    reads.subscribe(new LiveRead(() => {}), name);
  };
  for (let id = 0; id < 200; id++) add(id, `idle ${id}`);
  const places = repeatedDeletions(100, () => {
    for (let id = 200; id < 220; id++) {
      add(id, "busy");
      assert.equal(queue.peek(), id);
      queue.shift();
      reads.publish("busy");
    }
  });
  assert.deepEqual(places, []);
});

test("LinkedMap has the entries of a Map, in the same order", () => {
  const random = new Random(seed);
  const model = new Map<number, number>();
  const map = new LinkedMap<number, number>();
  for (let step = 0; step < 5_000; step++) {
    const key = random.below(100);
    const deletes = random.chance(50);
    for (const each of [model, map]) {
      if (deletes) each.delete(key);
      else each.set(key, step);
    }
    assert.deepEqual([map.size, map.get(key), map.first?.key], [model.size, model.get(key), model.keys().next().value]);
  }
  assert.deepEqual([...map], [...model]);
});

test("a stored table uses up its free slots only for a busy key, and keeps its entries and iterators", () => {
  const keys = Array.from({ length: 5_000 }, (_, at) => -1 - at);
  const table = new Set(keys);
  const iterator = table.values();
  const countFilled = (keyAt: (round: number) => number): number => {
    let deletions = 0;
    const renew = (): void => {
      for (let round = 0; round < 2_000; round++) {
        table.add(keyAt(round));
        noteDelete(table, keyAt(round));
        table.delete(keyAt(round));
      }
    };
    watchDeletions((from) => (deletions += Number(from === table)), renew);
    return deletions - 2_000;
  };
  assert.equal(
    countFilled((round) => round),
    0,
  );
  assert.ok(countFilled(() => 1) > keys.length);
  assert.deepEqual([...iterator], keys);
});
