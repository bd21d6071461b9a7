/**
 * Goal: a turn may change all 2,000 keys that it may call, and its time grows linearly with its calls. Method: one kernel with real sorted
 * files; the processor time of a call in a turn of 2,000 is compared with that in a turn of 250, which a quadratic cost would exceed eightfold.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, direct, list, type Messages, Rejection, Service } from "#maceken/index.js";
import { KernelOnFiles } from "../../lib/kernel-on-files.ts";

class Task extends Service {
  static readonly messages: Messages<Task, Omit<Task, "wait">> = { create: { creates: true }, work: true };
  static readonly lists = { open: list(({ id, isOpen }: Task) => (isOpen ? { row: id } : undefined)) };
  readonly id: string;
  isOpen = true;
  history: object[] = [];
  constructor(_org: string, id: string) {
    super();
    this.id = id;
  }
  create(waits: boolean, fails: boolean) {
    if (waits) void this.wait();
    if (fails) throw new Rejection("no");
  }
  async wait() {
    await this.turn.sleep("1 d");
  }
  work(how: string, fails: boolean) {
    this.isOpen = false;
    this.history.push({ how });
    if (how === "schedule") this.turn.schedule(this.work, "1 d", "", false);
    if (how === "call back") direct(Org, "a").note(this.id);
    if (how === "end" || how === "erase") this.turn[how]();
    if (fails) throw new Rejection("no");
  }
}

const work = (id: string, how: string, fails: boolean) => direct(Task, "a", id).work(how, fails);
const steps: Record<string, (id: string, fails: boolean) => void> = {
  "write each": (id, fails) => work(id, "", fails),
  "write one": (_, fails) => work("0", "", fails),
  "write each that waits": (id, fails) => work(id, "", fails),
  "take the first row": (_, fails) => work(Task.lists.open().page({ limit: 1 }).rows[0]!, "", fails),
  make: (id, fails) => direct(Task, "a", `new ${id}`).create(false, fails),
  ...Object.fromEntries(
    ["schedule", "call back", "end", "erase"].map((how) => [how, (id: string, fails: boolean) => work(id, how, fails)]),
  ),
};

class Org extends Service {
  static readonly messages: Messages<Org> = { fill: { creates: true }, run: true, note: true };
  notes = new Map<string, object>();
  done: object[] = [];
  constructor(_org: string) {
    super();
  }
  fill(count: number, waits: boolean) {
    for (let id = 0; id < count; id++) direct(Task, "a", `${id}`).create(waits, false);
  }
  note(id: string) {
    this.notes.set(id, { id });
  }
  run(step: string, count: number, fails: boolean) {
    let failures = 0;
    for (let id = 0; id < count; id++) {
      try {
        steps[step]!(`${id}`, fails);
      } catch (error) {
        if (!(error instanceof Rejection)) throw error;
        failures++;
      }
      // Rolling back these costs as much as the objects that their caller has made (docs/internals/heap.md).
      if (!fails || (step !== "call back" && step !== "make")) this.done.push({ id });
    }
    return failures;
  }
}

const tasks = app({ version: 1 }).keyed("orgs/:org", Org).keyed("orgs/:org/tasks/:id", Task);

function microsecondsPerCall(step: string, count: number, fails: boolean, isAsleep: boolean): number {
  let sleeps = isAsleep;
  const node = new KernelOnFiles(tasks, { sleepsNow: () => sleeps, audit: "off" });
  node.call("orgs.--a.fill", [count, step.includes("waits")]);
  assert.equal(node.kernel.state.keyed!.size, isAsleep ? 0 : count + 1);
  sleeps = false;
  const before = process.cpuUsage();
  assert.equal(node.call("orgs.--a.run", [step, count, fails]), fails ? count : 0);
  return process.cpuUsage(before).user / count;
}

for (const step of Object.keys(steps))
  test(`${step}: the time of a call does not grow with their number`, (context) => {
    // The engine compiles in other threads, whose time would count for the first figure.
    for (const fails of [false, true]) microsecondsPerCall(step, 2_000, fails, false);
    for (const isAsleep of [false, true])
      for (const fails of [false, true]) {
        const best = (count: number) =>
          Math.min(...[1, 2].map(() => microsecondsPerCall(step, count, fails, isAsleep)));
        const [many, few] = [best(2_000), best(250)];
        const figures = `${isAsleep ? "asleep" : "awake"}, ${fails ? "rolled back" : "kept"}: ${Math.round(few)} and ${Math.round(many)} µs`;
        context.diagnostic(figures);
        assert.ok(many < 3.5 * Math.max(few, 30), figures);
      }
  });
