/** Goal: throttling, renaming and `forget` are right for effects that sleep with their keys. Method: one kernel with real sorted files. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nameOfPath } from "#maceken/base/service-key.js";
import { app, effect, type Messages, Service } from "#maceken/index.js";
import { countKept } from "#maceken/observe/kept-copies.js";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";

const fax = effect(async () => {}, { markStarts: true });

class Office extends Service<{ fax: typeof fax }> {
  static readonly messages: Messages<Office> = { send: true };
  readonly text: string;
  constructor(id: string) {
    super();
    this.text = `text of ${id};`.repeat(1_000);
  }
  send() {
    void this.turn.outside("fax");
  }
}

const withoutEffects = () => app({ version: 1 }).keyed("offices/:id", Office);
const office = (id: string): string => nameOfPath(["offices", id]);
const startPost = () => new KernelOnFiles(withoutEffects().outside({ fax }), { sleepsNow: () => true, audit: "off" });

test("a throttled call sleeps through its pause, also after a restart, and knows whether it has run", () => {
  for (const restarts of [false, true])
    for (const certainlyDidNotRun of [false, true]) {
      const node = startPost();
      node.call(`${office("a")}.send`);
      node.failEffect(60_000, { cause: "throttledKey", certainlyDidNotRun });
      node.call(`${office("b")}.send`);
      node.finishEffects();
      node.pass(30_000);
      assert.equal(node.kernel.state.effects.size, 0, "the call sleeps");
      if (restarts) node.restart();
      node.tries.length = 0;
      node.pass(29_000);
      assert.equal(node.tries.length, 0);
      node.pass(2_000);
      assert.deepEqual(
        node.tries.map(({ mayHaveRun = false }) => mayHaveRun),
        [!certainlyDidNotRun],
      );
    }
});

test("a purge lists the stored pause of a key while it lasts, and removes it afterwards", () => {
  const node = startPost();
  node.call(`${office("a")}.send`);
  node.failEffect(60_000, { cause: "throttledKey" });
  const purge = (): number[] => {
    node.operate({ kind: "notePurge" });
    return [countKept(node.kernel).throttled, node.kernel.state.throttled!.size];
  };
  assert.deepEqual(purge(), [1, 1]);
  node.pass(61_000);
  assert.deepEqual(purge(), [0, 0]);
});

test("the backlog does not count the effects of a forgotten key, and a start warns of those whose effect is gone", async () => {
  const node = startPost();
  node.operate({ kind: "pauseEffect", name: "fax" });
  for (const id of "abccde") node.call(`${office(id)}.send`);
  node.pass(30_000);
  node.damage("text of c");
  const { damage, kinds } = node.kernel.keys;
  const lost = await damage.entriesOfUnreadable(
    kinds,
    () => true,
    async (items, visit) => {
      for (const item of items) visit(item);
    },
  );
  assert.deepEqual([...lost.keys()], [office("c")]);
  node.operate({ kind: "forgetKey", name: office("c"), entries: lost.get(office("c"))! });
  const counts = () => [node.kernel.effects.backlog()[0]!.waiting, node.kernel.keys.totals().effects];
  const warnings = (): number => node.notes.filter(({ message }) => message.includes("has no effect fax")).length;
  assert.deepEqual([counts(), warnings()], [[4, 4], 0]);
  node.restart(withoutEffects());
  assert.deepEqual([counts(), warnings()], [[4, 4], 1]);
  node.restart(withoutEffects().outside({ fax }));
  node.operate({ kind: "resumeEffect", name: "fax" });
  node.finishEffects();
  node.restart(withoutEffects());
  assert.deepEqual([counts(), warnings(), node.tries.length], [[0, 0], 1, 4]);
});
