/**
 * Keys are changed and ended at random on top of one large file, so that merges leave that file out. The files of a simulated world are
 * so small that each merge takes all of them.
 */
import assert from "node:assert/strict";
import { app, type Messages, Service } from "#maceken/index.js";
import { KernelOnFiles } from "../../lib/kernel-on-files.ts";

class Counter extends Service {
  static readonly messages: Messages<Counter> = { add: true, end: true };
  count = 0;
  note = "";
  constructor(_id: string) {
    super();
  }
  add(note = "") {
    this.note = note;
    return ++this.count;
  }
  end() {
    this.turn.end();
  }
}

const counters = app({ version: 1 }).keyed("counters/:id", Counter);
const keyCount = 12;

/** Throws if a counter differs from its model. */
export function churn(seed: number): void {
  const node = new KernelOnFiles(counters, { sleepsNow: () => true });
  const model = Array.from({ length: keyCount }, () => 1);
  for (const id of model.keys()) node.ask(`counters.--${id}.add`, ["large ".repeat(4_000)]);
  node.settle();
  const oldest = node.kernel.state.sorted!.files.at(-1)!.number;
  let random = seed;
  for (let step = 0; step < 80; step++) {
    random = (Math.imul(random, 1_103_515_245) + 12_345) >>> 0;
    const id = (random >>> 16) % keyCount;
    const ends = random >>> 30 === 0;
    model[id] = ends ? 0 : model[id]! + 1;
    assert.equal(node.call(`counters.--${id}.${ends ? "end" : "add"}`), ends ? undefined : model[id], `step ${step}`);
  }
  const { files } = node.kernel.state.sorted!;
  assert.ok(files.at(-1)!.number === oldest && files.length < 20, "merges have run, and have left the oldest file out");
}
