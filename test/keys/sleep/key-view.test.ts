/**
 * Goal: the view of keys gives the same answers wherever the keys are, and reading it wakes none. Method: one state with timers,
 * suspended calls and a list is read awake, asleep and mixed, each in the running kernel, in a standby, and without the app.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Scan } from "#maceken/base/first-items.js";
import { nameOfPath } from "#maceken/base/service-key.js";
import { app, list, type Messages, Service } from "#maceken/index.js";
import type { KernelView } from "#maceken/kernel/kernel-view.js";
import { firstKeys, type KeyView, type NameQuery, type RowQuery } from "#maceken/keys/view/key-view.js";
import { KernelOnFiles } from "../../lib/kernel-on-files.ts";

const dayMs = 86_400_000;

class Team extends Service {
  static readonly messages: Messages<Team> = { found: { creates: true } };
  constructor(_team: string) {
    super();
  }
  found() {}
}

class Task extends Service {
  static readonly messages: Messages<Task> = { rate: { creates: true }, remind: true, snooze: true };
  static readonly lists = {
    byRank: list((task: Task) => ({ group: [task.rank % 2], order: task.rank, row: `rank ${task.rank}` })),
  };
  rank = 0;
  constructor(_team: string, _id: string) {
    super();
  }
  rate(rank: number) {
    this.rank = rank;
  }
  remind() {
    this.turn.schedule(this.rate, dayMs, 0);
  }
  async snooze() {
    await this.turn.sleep(2 * dayMs);
  }
}

const planner = app({ version: 1 }).keyed("teams/:team", Team).keyed("teams/:team/tasks/:id", Task);

const team = (name: string): string => nameOfPath(["teams", name]);
const task = (owner: string, id: number): string => nameOfPath(["teams", owner, "tasks", `${id}`]);
const ids = [1, 2, 3, 4, 5];
const tasksOf = (owner: string): string[] => ids.map((id) => task(owner, id));
const allNames = [team("a"), team("b"), ...tasksOf("a"), ...tasksOf("b")].sort();

const asleepCounts = { awake: 0, asleep: 12, mixed: 11 } as const;
type Placement = keyof typeof asleepCounts;

function nodeWith(placement: Placement): KernelOnFiles {
  let sleeps = placement !== "awake";
  const node = new KernelOnFiles(planner, { sleepsNow: () => sleeps });
  for (const owner of ["a", "b"]) {
    node.call(`${team(owner)}.found`);
    for (const id of ids) node.call(`${task(owner, id)}.rate`, [10 - id]);
    node.call(`${task(owner, 1)}.remind`);
    node.ask(`${task(owner, 2)}.snooze`);
    node.settle();
  }
  if (placement !== "mixed") return node;
  sleeps = false;
  for (const id of [1, 2, 4]) node.call(`${task("a", id)}.rate`, [10 - id]);
  node.call(`${task("b", 3)}.rate`, [7]);
  return node;
}

const readers: Readonly<Record<string, (node: KernelOnFiles) => KernelView>> = {
  "the running kernel": (node) => node.kernel,
  "a standby": (node) => node.load(planner, (loader) => assert.ok(loader.heap.show())),
  "a kernel without the app": (node) => node.load(app({ version: 1 }), (loader) => loader.finishForInspection()),
};

const scan: Scan = async (items, visit) => {
  for (const item of items) visit(item);
};

/** Follows the pages, of two names each, to the end. */
async function namesOf(keys: KeyView, query: Omit<NameQuery, "limit">): Promise<string[]> {
  const { items, more } = await keys.names({ ...query, limit: 2 }, scan);
  assert.ok(items.length === 2 || !more);
  return [...items, ...(more ? await namesOf(keys, { ...query, after: items.at(-1)! }) : [])];
}

async function rowsOf(keys: KeyView, query: Omit<RowQuery, "list" | "limit">): Promise<unknown[]> {
  const { items, more } = await keys.rows({ ...query, list: "tasks.byRank", limit: 2 }, scan);
  const rows = items.map((row) => [row.service, row.value()]);
  return [...rows, ...(more ? await rowsOf(keys, { ...query, after: items.at(-1)!.cursor }) : [])];
}

for (const placement of Object.keys(asleepCounts) as Placement[])
  for (const [reader, open] of Object.entries(readers))
    describe(`keys that are ${placement}, read by ${reader}`, () => {
      const cached = placement === "mixed" && reader === "the running kernel" ? 3 : 0;
      const asleep = asleepCounts[placement] - cached;
      const check = (title: string, run: (keys: KeyView) => unknown): void =>
        void test(title, async () => {
          const kernel = open(nodeWith(placement));
          const { executed } = kernel;
          await run(kernel.keys);
          assert.deepEqual([kernel.keys.count(), kernel.executed], [{ awake: 12 - asleep, asleep }, executed]);
        });

      check("are found, counted and paged by name", async (keys) => {
        assert.ok(allNames.every((name) => keys.has(name)));
        assert.deepEqual([keys.has(task("a", 6)), keys.has(team("c")), keys.has("")], [false, false, false]);
        const counts = Array.from(keys.countByKind(), ([{ name }, count]) => [name, count.awake + count.asleep]);
        assert.deepEqual(Object.fromEntries(counts), { teams: 2, tasks: 10 });
        assert.deepEqual(keys.totals(), { keys: 12, timers: 4, calls: 0, suspended: 2, effects: 0 });
        assert.deepEqual(Array.from(keys.all(), ({ name }) => name).sort(), allNames);
        assert.equal([...firstKeys(keys.all(), 5)].length, 5);
        const ranges = ["teams", "tasks"].map((kind) => ({ kind, prefix: "" }));
        assert.deepEqual(await namesOf(keys, { ranges, hasUnnamed: true }), allNames);
        const below = { name: team("a"), ranges: [{ kind: "tasks", prefix: task("a", 1).slice(0, -1) }] };
        assert.deepEqual(await namesOf(keys, below), [team("a"), ...tasksOf("a")]);
        assert.deepEqual(await namesOf(keys, { name: team("c"), ranges: [] }), []);
      });

      check("have their fields, their work and their rows", async (keys) => {
        assert.equal(keys.read(task("a", 6)), undefined);
        for (const owner of ["a", "b"]) {
          const tasks = tasksOf(owner).map((name) => keys.read(name)!);
          assert.deepEqual(
            tasks.map((key) => [(key.service as Task).rank, keys.workOf(key).timers.size, key.calls().length]),
            ids.map((id) => [10 - id, Number(id <= 2), Number(id === 2)]),
          );
          const [call] = tasks[1]!.calls();
          assert.equal(keys.read(task(owner, 2))!.findCall(call!.token)?.call?.what, `${task(owner, 2)}.snooze`);
        }
        const rows = (owner: string, order: number[]) => order.map((id) => [task(owner, id), `rank ${10 - id}`]);
        const all = [...rows("a", [4, 2, 5, 3, 1]), ...rows("b", [4, 2, 5, 3, 1])];
        assert.equal(keys.countRows("tasks.byRank"), 10);
        assert.deepEqual(await rowsOf(keys, {}), all);
        assert.deepEqual(await rowsOf(keys, { reverse: true }), all.toReversed());
        assert.deepEqual(await rowsOf(keys, { owner: "b", group: [1] }), rows("b", [5, 3, 1]));
      });
    });
