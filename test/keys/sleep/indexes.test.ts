/** Goal: the indexes in memory hold nothing for work and keys that are gone, however often keys wake. Method: simulated nodes, whose kernels are read. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type Messages, Service, type Timer } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { watchKernels } from "./watched-kernels.ts";

class Page extends Service {
  static readonly messages: Messages<Page> = { edit: true, nextEdit: true, remind: true, end: true, erase: true };
  edited = this.turn.event<number>();
  edits = 0;
  reminder: Timer | undefined;

  constructor(_id: string) {
    super();
  }
  async nextEdit() {
    return await this.edited;
  }
  edit() {
    this.edited.resolve(++this.edits);
    this.edited = this.turn.event<number>();
  }
  remind() {
    this.reminder?.cancel();
    this.reminder = this.turn.schedule(this.edit, "30 d");
  }
  end() {
    this.turn.end();
  }
  erase() {
    this.turn.erase();
  }
}

const wiki = app({ version: 1 }).keyed("pages/:id", Page);

test("waking and restarting leave no events in the index of replies, and an event still resumes its waiter", async (t) => {
  const kernels = watchKernels(t);
  await using system = await startSystem({ wiki });
  const page = system.client("wiki/pages")("home");
  for (let i = 0; i < 5; i++) await page.edit();
  assert.equal(kernels.get("wiki")!.executor.replies.size, 0);
  const waiting = page.nextEdit();
  await system.advance("1 s");
  system.crash("wiki", { downMs: 0 });
  await page.edit();
  assert.equal(await waiting, 6);
  assert.equal(kernels.get("wiki")!.executor.replies.size, 0);
});

test("cancelled timers leave the queue long before they are due, and the last one fires once", async (t) => {
  const kernels = watchKernels(t);
  await using system = await startSystem({
    wiki: app({ version: 1 }).keyed("pages/:id", Page, { sleep: false }),
  });
  const page = system.client("wiki/pages")("home");
  for (let i = 0; i < 20; i++) await page.remind();
  assert.ok(kernels.get("wiki")!.queue.timers.length <= 2);
  await system.advance("31 d");
  assert.equal(system.read("wiki/pages")("home")!.edits, 1);
});

for (const removal of ["end", "erase"] as const)
  test(`after ${removal}(), the key and its timer are in no index`, async (t) => {
    const kernels = watchKernels(t);
    await using system = await startSystem({ wiki });
    const page = system.client("wiki/pages")("home");
    await page.remind();
    // A sweep would also forget the key.
    t.mock.method(kernels.get("wiki")!.sleep!.sweeper, "considerSweep", () => {});
    await page[removal]();
    const { executor, queue } = kernels.get("wiki")!;
    assert.deepEqual([executor.keyIndexes!.recent.size, executor.replies.size, queue.timers.length], [0, 0, 0]);
  });
