/** The measurements of `npm run bench -- backlog`, each on a new node of the campaign's subscription product. */
import { mkdtempSync, rmSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { BillingNode, forEachAtOnce } from "../../test/backlog/billing-node.ts";
import { Provider } from "../../test/backlog/provider.ts";
import { beginVisits, type Visits } from "../../test/backlog/small-tenant.ts";
import { freePort } from "../../test/lib/free-ports.ts";

export interface RenewalSetup {
  readonly heapMebibytes: number;
  /** More options of `maceken run`. */
  readonly options: readonly string[];
  /** The root of another version of the product, with a copy of the program. */
  readonly tree?: URL;
}

const tenants = 100;
const stallMs = 120_000;
const dayMs = 24 * 3_600_000;

async function withNode<T>(
  setup: RenewalSetup,
  use: (node: BillingNode, provider: Provider) => Promise<T>,
): Promise<T> {
  // The system's temporary directory may be in memory.
  const root = mkdtempSync(fileURLToPath(new URL("../../.maceken-backlog-", import.meta.url)));
  const remove = (): void => rmSync(root, { recursive: true, force: true, maxRetries: 5 });
  const provider = await Provider.start();
  const node = new BillingNode({ ...setup, root, port: await freePort(), providerPort: provider.port });
  try {
    await node.start();
    process.on("exit", remove);
    return await use(node, provider);
  } finally {
    await node.end("SIGKILL");
    provider.close();
    process.off("exit", remove);
    remove();
  }
}

function subscribeAll(node: BillingNode, count: number, firstAt: number): Promise<void> {
  const sizes = Array.from({ length: tenants }, (_, rank) => Math.floor((count + rank) / tenants));
  return forEachAtOnce(sizes.entries(), ([rank, size]) =>
    node.subscribe(`t${rank}`, size, { firstAt, monthMs: 0, months: 1 }),
  );
}

async function untilCount(node: BillingNode, goal: number, count: () => Promise<number> | number): Promise<void> {
  let last = { count: -1, atMs: 0 };
  for (let now = await count(); now < goal; now = await count()) {
    if (node.failure !== undefined) throw new Error(node.failure);
    if (now > last.count) last = { count: now, atMs: Date.now() };
    else if (Date.now() - last.atMs > stallMs)
      throw new Error(`the node stands still at ${now} of ${goal}\n${node.notes}`);
    await delay(100);
  }
}

/** The value of the first metric whose name and labels match. */
async function readMetric({ url }: BillingNode, pattern: string): Promise<number> {
  const metrics = await (await fetch(`${url}/metrics`)).text();
  return Number(new RegExp(`^${pattern}.* (\\d+)$`, "m").exec(metrics)?.[1] ?? 0);
}

/** How many renewals have run to their end. */
async function countSettled(node: BillingNode): Promise<number> {
  let count = 0;
  for (let rank = 0; rank < tenants; rank++) count += await node.call<number>(`orgs/t${rank}/count`, true);
  return count;
}

/** How long it takes to make one of so many subscriptions. */
export function measureSubscribing(setup: RenewalSetup, count: number): Promise<number> {
  return withNode(setup, async (node) => {
    const beganAt = Date.now();
    await subscribeAll(node, count, beganAt + dayMs);
    return (Date.now() - beganAt) / count;
  });
}

export interface Renewals {
  readonly perSecond: number;
  readonly visits: Visits;
  /** How often a key has woken, for each renewal. */
  readonly wakings: number;
  /** How many charges have reached the provider again, with the same idempotency key. */
  readonly repeatedCharges: number;
  /** How long it took to make one subscription. */
  readonly subscribeMs: number;
}

/**
 * All renewals are due in the same millisecond, which has to be chosen before the first subscription is made. If `subscribeMs`, the guess
 * for one of them, turns out too low, the measurement begins again.
 */
export async function measureRenewals(setup: RenewalSetup, count: number, subscribeMs: number): Promise<Renewals> {
  const measured = await withNode(setup, async (node, provider) => {
    const beganAt = Date.now();
    const dueAt = Math.round(beganAt + 2_000 + 1.5 * count * subscribeMs);
    provider.dueAt = () => dueAt;
    await subscribeAll(node, count, dueAt);
    const tookMs = (Date.now() - beganAt) / count;
    if (Date.now() > dueAt) return tookMs;
    await delay(Math.max(0, dueAt - Date.now() - 500));
    const endVisits = await beginVisits(node);
    await untilCount(node, count, () => provider.charges.size).catch(async (error: unknown) => {
      await endVisits();
      throw error;
    });
    const perSecond = (1_000 * count) / (Date.now() - dueAt);
    const visits = await endVisits();
    const wakings = (await readMetric(node, "maceken_key_wakings_total")) / count;
    await untilCount(node, count, () => countSettled(node));
    if (provider.violations.length > 0) throw new Error(provider.violations[0]);
    return { perSecond, visits, wakings, repeatedCharges: provider.counts.repeated, subscribeMs: tookMs };
  });
  return typeof measured === "number" ? measureRenewals(setup, count, measured) : measured;
}

/** The memory of a node in which each of these many keys waits for an effect that is paused, after a garbage collection. */
export function measurePaused(setup: RenewalSetup, count: number): Promise<NodeJS.MemoryUsage> {
  return withNode(setup, async (node) => {
    await node.command("effects", "pause", ...node.place, "charge");
    await subscribeAll(node, count, 0);
    await untilCount(node, count, () => readMetric(node, 'maceken_backlog[{].*queue="effect:charge"'));
    return node.call("gauge/memory");
  });
}
