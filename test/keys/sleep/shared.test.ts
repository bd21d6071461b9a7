/**
 * Goal: keys sleep although they share data, which keep their identity. Method: in `startSystem`, two keys take the same object before their
 * node is idle. Each test has its own objects, because only one node of a process can store an object.
 */
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { type TestContext, test } from "node:test";
import { z } from "zod";
import { app, type Messages, Service } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { watchKernels } from "./watched-kernels.ts";

const { DateTime, Duration } = createRequire(import.meta.url)("luxon");

class Plan {
  static readonly free = new Plan();
  readonly features = ["mail"];
}

const Status = { open: { label: "open" } } as const;
const defaults = { tags: ["new"] };
const epoch = new Date(0);
const steps = ["pack", "ship"];
const schema = z.object({ filter: z.object({ sizes: z.array(z.number()) }).default({ sizes: [1] }) });
let common: any;

/** What ordinary programs keep in a field without thinking of sharing. */
const values: Readonly<Record<string, () => any>> = {
  "a constant that is not frozen": () => Status.open,
  "a shallow copy of defaults": () => ({ ...defaults }),
  "a Date of a module": () => epoch,
  "a static instance with a list": () => Plan.free,
  "the default of a schema": () => schema.parse({}),
  "a date and a duration of luxon": () => [DateTime.utc(2026, 1, 1), Duration.fromObject({ hours: 3 })],
};

class Holder extends Service {
  static readonly messages: Messages<Holder> = {
    take: true,
    takeCommon: true,
    takeItself: true,
    work: true,
    add: true,
    failLater: true,
    drop: true,
    erase: true,
    show: { readOnly: true },
  };
  value: { count: number } | undefined;

  constructor(_id: string) {
    super();
  }
  take(what: string): string {
    this.value = values[what]!();
    return this.show();
  }
  takeCommon(): void {
    this.value = common;
  }
  takeItself(): void {
    common ??= this;
    this.value = common;
  }
  async work(): Promise<string[]> {
    const done: string[] = [];
    for (const step of steps) {
      await this.turn.sleep("1 h");
      done.push(step);
    }
    return done;
  }
  add(): number {
    return ++this.value!.count;
  }
  failLater(): void {
    this.value = { count: 0 };
    this.turn.schedule(this.fail, 1_000, this.value);
  }
  private fail(_value: object): void {
    throw new Error("a bug");
  }
  drop(): void {
    this.value = undefined;
  }
  erase(): void {
    this.turn.erase();
  }
  show(): string {
    return JSON.stringify(this.value);
  }
}

async function start(t: TestContext) {
  const kernels = watchKernels(t);
  const system = await startSystem({
    shop: app({ version: 1 }).keyed("holders/:id", Holder),
  });
  t.after(() => system.stop());
  const holder = system.client("shop/holders");
  return {
    system,
    a: holder("a"),
    b: holder("b"),
    kernel: () => kernels.get("shop")!,
    /** How many keys are awake when the node is idle, and how many objects the sleeping ones share. */
    async counts(): Promise<[awake: number, shared: number]> {
      await system.advance(0);
      const { keyed, sleep } = kernels.get("shop")!.state;
      return [keyed!.size, sleep?.shared?.objects.size ?? 0];
    },
  };
}

test("keys sleep with the objects of modules and libraries in their fields", async (t) => {
  const { a, b, counts } = await start(t);
  for (const what of Object.keys(values)) {
    const shown = await Promise.all([a.take(what), b.take(what)]);
    const [awake, shared] = await counts();
    assert.deepEqual([awake, shared > 0], [0, true], what);
    assert.deepEqual([await a.show(), await b.show()], shown, what);
  }
});

test("keys sleep in a loop over the array of a module", async (t) => {
  const { system, a, b, counts } = await start(t);
  const done = Promise.all([a.work(), b.work()]);
  assert.deepEqual(await counts(), [0, 1]);
  await system.advance("2 h");
  assert.deepEqual(await done, [steps, steps]);
  assert.deepEqual(await counts(), [0, 0]);
});

test("a sleeper sees the changes of a shared object, which leaves the heap with its last holder", async (t) => {
  const { system, a, b, counts } = await start(t);
  common = { count: 0 };
  await Promise.all([a.takeCommon(), b.takeCommon()]);
  assert.deepEqual([await b.show(), await a.add(), await b.show()], ['{"count":0}', 1, '{"count":1}']);
  system.crash("shop", { downMs: 0 });
  assert.deepEqual([await b.add(), await a.add(), await counts()], [2, 3, [0, 1]]);
  await a.drop();
  assert.deepEqual([await b.show(), await counts()], ['{"count":3}', [0, 1]]);
  await b.erase();
  assert.deepEqual(await counts(), [0, 0]);
});

test("a key sleeps although its dead letter has one of its objects", async (t) => {
  const { system, a, counts } = await start(t);
  await a.failLater();
  await system.advance("1 min");
  assert.equal(system.deadLetters("shop").length, 1);
  assert.deepEqual([await counts(), await a.add()], [[0, 0], 1]);
});

test("keys that share a service or a buffer stay awake", async (t) => {
  const { a, b, counts, kernel } = await start(t);
  common = undefined;
  await Promise.all([a.takeItself(), b.takeItself()]);
  assert.deepEqual(await counts(), [2, 0]);
  common = new ArrayBuffer(8);
  await Promise.all([a.takeCommon(), b.takeCommon()]);
  assert.deepEqual(await counts(), [2, 0]);
  const { sleep } = kernel();
  assert.equal(sleep!.sweeper.pathOfShared(sleep!.sweeper.stuck.get("shared")!), "this.value");
});
