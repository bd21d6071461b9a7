/**
 * What waiting costs, each without disk or wire: an await of a value in a turn beside a native one; three calls to another node, one after the other, with `await` and
 * with `this.turn.when`, two kernels in this process; and a node with many calls that wait.
 */
// Not `view`, because `--against` runs this file with older builds.
import type { KernelCore } from "#maceken/kernel/kernel-core.js";
import { runJobs } from "#maceken/async/ready-jobs.js";
import { Heap } from "#maceken/heap/heap.js";
import { app, ref, Service, startNode, type Messages, type Outcome, type Ref } from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import { KernelWorld } from "../../test/lib/kernel-world/world.ts";
import { Writer } from "#maceken/codec/writer.js";
import { obey } from "../lib/obey.ts";

class Bank extends Service {
  static readonly messages: Messages<Bank> = { add: true };
  total = 0;
  add(amount: number): number {
    return (this.total += amount);
  }
}

class Shop extends Service {
  static readonly messages: Messages<Shop> = { awaits: true, whens: true, waits: true };
  readonly bank: Ref<Bank> = ref<Bank>("b/bank");
  done = 0;

  async awaits(who: string): Promise<void> {
    const one = await this.bank.add(1);
    const two = await this.bank.add(2);
    const three = await this.bank.add(3);
    if (one + two + three > 0 && who !== "") this.done++;
  }
  whens(who: string): void {
    this.turn.when(this.bank.add(1), this.second, who);
  }
  private second({ value: one = 0 }: Outcome<number>, who: string): void {
    this.turn.when(this.bank.add(2), this.third, who, one);
  }
  private third({ value: two = 0 }: Outcome<number>, who: string, one: number): void {
    this.turn.when(this.bank.add(3), this.last, who, one, two);
  }
  private last({ value: three = 0 }: Outcome<number>, who: string, one: number, two: number): void {
    if (one + two + three > 0 && who !== "") this.done++;
  }
  async waits(who: string, amount: number): Promise<string> {
    await this.turn.sleep(1e10);
    return `${who} ${amount}`;
  }
}

class Loops {
  sum = 0;
  async run(count: number): Promise<void> {
    let sum = 0;
    for (let i = 0; i < count; i++) sum += await i;
    this.sum = sum;
  }
}

const shopApp = app({ version: 1 }).service("shop", () => new Shop());
const bankApp = app({ version: 1 }).service("bank", () => new Bank());
let world: KernelWorld | undefined;
let startNodeMs = 0;
let node: Awaited<ReturnType<typeof startNode>> | undefined;

const heap = new Heap(() => []);
heap.begin();
heap.plant({ loops: new Loops() });
heap.commit(new Writer());

obey({
  /** Nanoseconds. */
  async native(count: number): Promise<number> {
    const from = performance.now();
    await new Loops().run(count);
    return ((performance.now() - from) / count) * 1e6;
  },
  durable(count: number): number {
    heap.begin();
    const from = performance.now();
    void (heap.root as { loops: Loops }).loops.run(count);
    while (runJobs(1_000_000) > 0);
    const ns = ((performance.now() - from) / count) * 1e6;
    heap.undo();
    return ns;
  },
  /** Microseconds of the processor for three calls with their answers, both nodes together. */
  calls({ style, count }: { style: "awaits" | "whens"; count: number }): number {
    if (world === undefined) {
      world = new KernelWorld(() => 0);
      world.add("b", { app: bankApp as never, dials: [] });
      world.add("a", { app: shopApp as never, dials: ["b"] });
      world.run(100);
    }
    const a = world.nodes.get("a")!;
    const shop = a.kernel!.state.services.get("shop") as Shop;
    const before = shop.done;
    const from = process.cpuUsage();
    for (let i = 0; i < count; i += 100) {
      for (let j = 0; j < 100; j++) world.request(a, { service: "shop", method: style, args: ["ann"] });
      world.run(100);
    }
    const { user, system } = process.cpuUsage(from);
    if (shop.done !== before + count) throw new Error(`${shop.done - before} of ${count} came to their end`);
    for (const each of world.nodes.values()) {
      each.durable.length = 0;
      each.answers.clear();
    }
    return (user + system) / count;
  },
  async start(data: string): Promise<void> {
    const from = performance.now();
    node = await startNode({ app: shopApp, name: "a", data });
    startNodeMs = performance.now() - from;
  },
  startNodeMs: () => startNodeMs,
  /** Calls that wait, and the bytes of the log that each took. */
  async suspend(count: number): Promise<number> {
    const { submit, kernel, log } = nodeInternals(node!);
    const before = log!.counters.bytesWritten;
    for (let i = 0; i < count; i += 1000) {
      for (let j = 0; j < 1000; j++)
        void submit({ service: "shop", method: "waits", args: ["ann", i + j], via: "client" });
      while (
        kernel.view.durable < kernel.view.executed ||
        kernel.view.state.suspended === undefined ||
        kernel.view.state.suspended.size < i + 1000
      )
        await new Promise((resolve) => setTimeout(resolve, 1));
    }
    return (log!.counters.bytesWritten - before) / count;
  },
  suspended: () => (nodeInternals(node!).kernel as KernelCore).state.suspended?.size ?? 0,
});
