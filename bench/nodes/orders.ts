/**
 * The node of `npm run bench -- sleep`, as a process. Its arguments are the data directory or the URL of a database, the HTTP port, and
 * the memory for awake keys in MiB, where 0 sets none.
 */
import { monitorEventLoopDelay } from "node:perf_hooks";
import { startNode } from "maceken";
import { obey } from "../lib/obey.ts";
import { shop } from "../programs/orders.ts";

export interface OrdersUsage {
  readonly processorMs: number;
  readonly peakBytes: number;
  /** The longest time without a round of the event loop since the last call. */
  readonly maxStallMs: number;
}

const [location, port, awake] = process.argv.slice(2) as [string, string, string];
const memory = awake === "0" ? {} : { awakeMemoryBytes: Number(awake) * 1024 * 1024 };
const storage = location.startsWith("postgres:") ? { log: location } : { data: location };
const node = await startNode({
  app: shop,
  name: "shop",
  ...storage,
  ...memory,
  http: `127.0.0.1:${port}`,
  slowTurnMs: 0,
});
const delays = monitorEventLoopDelay({ resolution: 5 });
delays.enable();

obey({
  usage(): OrdersUsage {
    const { userCPUTime, systemCPUTime, maxRSS } = process.resourceUsage();
    const maxStallMs = delays.max / 1e6;
    delays.reset();
    return { processorMs: (userCPUTime + systemCPUTime) / 1_000, peakBytes: maxRSS * 1024, maxStallMs };
  },
  /** Returns the mean time of a page at a random place, in ms, and the number of orders in the list. */
  async pages({ count, keys }: { count: number; keys: number }): Promise<{ ms: number; total: number }> {
    const reports = node.client("reports");
    const began = performance.now();
    for (let i = 0; i < count; i++) await reports.page(Math.floor(Math.random() * keys));
    const ms = (performance.now() - began) / count;
    return { ms, total: await reports.orders() };
  },
  exit: () => node.stop(),
});
