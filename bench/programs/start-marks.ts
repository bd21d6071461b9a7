/**
 * What `markStarts` costs a workflow of three effects, with real syncs: `node scripts/run.mjs bench/programs/start-marks.ts`. Two nodes in
 * this process take turns, so that a change in the machine's load hits both. Each figure is the median of the rounds, for one workflow.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { app, effect, type Messages, Service, startNode } from "maceken";

const rounds = 15;
const effectsWith = (markStarts: boolean) => ({ step: effect(async (_, order: number) => order, { markStarts }) });

class Orders extends Service<ReturnType<typeof effectsWith>> {
  static readonly messages: Messages<Orders> = { place: true };
  done = 0;

  async place(order: number): Promise<void> {
    for (let step = 0; step < 3; step++) await this.turn.outside("step", order);
    this.done++;
  }
}

const root = mkdtempSync(join(tmpdir(), "maceken-marks-"));

function start(markStarts: boolean) {
  const shop = app({ version: 1, defaults: "0.6" })
    .service("orders", () => new Orders())
    .outside(effectsWith(markStarts));
  return startNode({ app: shop, name: "shop", data: join(root, `${markStarts}`), onNote() {} });
}

type Node = Awaited<ReturnType<typeof start>>;
type Costs = Record<string, number>;

async function totalsOf(node: Node): Promise<Costs> {
  const metrics = await (await node.admin(new Request("http://localhost/metrics"))).text();
  const read = (name: string): number =>
    Number(new RegExp(`^maceken_log_${name}_total.* (\\d+)$`, "m").exec(metrics)![1]);
  const { user, system } = process.cpuUsage();
  return {
    syncs: read("syncs"),
    bytes: read("bytes"),
    processorUs: user + system,
    elapsedUs: performance.now() * 1_000,
  };
}

async function measure(node: Node, callers: number, count: number): Promise<Costs> {
  const orders = node.client("orders");
  const before = await totalsOf(node);
  let placed = 0;
  const call = async (): Promise<void> => {
    while (placed < count) await orders.place(placed++);
  };
  await Promise.all(Array.from({ length: callers }, call));
  const after = await totalsOf(node);
  return Object.fromEntries(Object.keys(after).map((name) => [name, (after[name]! - before[name]!) / count]));
}

function mediansOf(all: readonly Costs[]): Costs {
  const median = (name: string): number => all.map((costs) => costs[name]!).sort((a, b) => a - b)[all.length >> 1]!;
  return Object.fromEntries(Object.keys(all[0]!).map((name) => [name, Number(median(name).toPrecision(3))]));
}

const [plain, marked] = [await start(false), await start(true)];
for (const [callers, count] of [
  [64, 800],
  [16, 500],
  [1, 60],
] as const) {
  const [without, withMarks]: [Costs[], Costs[]] = [[], []];
  for (let round = 0; round < rounds; round++) {
    without.push(await measure(plain, callers, count));
    withMarks.push(await measure(marked, callers, count));
  }
  console.table({ [`${callers} at once`]: mediansOf(without), "with markStarts": mediansOf(withMarks) });
}
await Promise.all([plain.stop(), marked.stop()]);
rmSync(root, { recursive: true });
