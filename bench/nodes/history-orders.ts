/** The node of bench/history.ts. An order has three steps: an effect, a call and an event. */
import { setTimeout as delay } from "node:timers/promises";
import { app, type Deferred, effect, ref, Service, startNode } from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import { obey } from "../lib/obey.ts";

const [data, mode] = process.argv.slice(2);
const underWay = 100;
const effects = { reserve: effect(async (_, _item: string) => "north", { concurrency: underWay }) };

class Order extends Service<typeof effects> {
  static readonly messages = { place: true, deliver: true, draft: true } as const;
  readonly id: string;
  status = "new";
  receipt = "";
  parcel = { item: "", place: "" };
  delivered = this.turn.event<string>();

  constructor(id: string) {
    super();
    this.id = id;
  }
  draft(item: string) {
    this.parcel.item = item;
  }
  place(item: string) {
    this.parcel.item = item;
    void this.work();
  }
  async work() {
    this.parcel.place = await this.turn.outside("reserve", this.parcel.item);
    this.status = "charging";
    this.receipt = await ref<Billing>("shop/billing").charge(this.id, 5300);
    this.status = "waiting";
    this.parcel.place = await this.delivered;
    this.status = "delivered";
  }
  deliver(place: string) {
    this.delivered.resolve(place);
  }
}

/** It answers only when it is told to, so that the orders can fall asleep meanwhile. */
class Billing extends Service {
  static readonly messages = { charge: true, settle: true, count: { readOnly: true } } as const;
  open: Deferred<string>[] = [];

  charge(_order: string, _cents: number) {
    const reply = this.turn.deferReply<string>();
    this.open.push(reply);
    return reply;
  }
  count() {
    return this.open.length;
  }
  settle() {
    for (const reply of this.open.splice(0)) reply.resolve("receipt-5300");
  }
}

const shop = app({ version: 1, defaults: "0.7" })
  .service("billing", () => new Billing())
  .keyed("orders/:id", Order, mode === "history" ? { history: "30 d" } : {})
  .outside(effects);
const node = await startNode({ app: shop, name: "shop", data, awakeMemoryBytes: "256 MiB", onNote() {} });
const order = node.client("orders");
const { state, options } = nodeInternals(node).kernel.view;
const command = await nodeInternals(node).commands();
let orderCount = 0;

async function forNext(count: number, send: (id: string) => Promise<unknown>): Promise<void> {
  let next = orderCount;
  const client = async (): Promise<void> => {
    while (next < orderCount + count) await send(String(next++));
  };
  await Promise.all(Array.from({ length: underWay }, client));
}

async function rest(sleeps: boolean): Promise<void> {
  while (state.effects.size + state.local.size > 0) await delay(10);
  if (!sleeps) return;
  Object.assign(options, { sleepsNow: () => true });
  // The node asks whether to sleep only at the end of a step, which this read causes.
  await node.client("billing").count();
  for (let polls = 0; state.keyed!.size > 0; polls++) {
    if (polls === 3_000) throw new Error(`${state.keyed!.size} orders do not fall asleep`);
    await delay(10);
  }
  Object.assign(options, { sleepsNow: undefined });
}

obey({
  /** Returns the processor time of one order, in ms. */
  async orders({ count, sleeps }: { count: number; sleeps: boolean }) {
    const before = process.cpuUsage();
    await forNext(count, (id) => order(id).place("boots"));
    await rest(sleeps);
    await node.client("billing").settle();
    await rest(sleeps);
    await forNext(count, (id) => order(id).deliver("front door"));
    await rest(sleeps);
    orderCount += count;
    const { user, system } = process.cpuUsage(before);
    return (user + system) / 1000 / count;
  },
  async fileBytes() {
    let job: string | undefined;
    do ({ job } = (await command({ command: "compact", job })) as { job?: string });
    while (job !== undefined);
    return state.sorted!.files[0]!.bytes / orderCount;
  },
  async drafts(count: number) {
    await forNext(count, (id) => order(id).draft("boots"));
    orderCount += count;
  },
  /** Returns the time of the read, in ms. */
  async read(id: number) {
    const startMs = performance.now();
    const { entries } = (await command({ command: "history", key: `orders/${id}` })) as { entries: unknown[] };
    if (entries.length === 0) throw new Error(`order ${id} has no history`);
    return performance.now() - startMs;
  },
});
