/**
 * What it costs that an awaited message stays in the state: `node scripts/run.mjs bench/programs/kept-messages.ts`. Two pairs of
 * nodes in this process, with `defaults` "0.7" and "0.8", take turns, with real syncs. It prints the medians of the rounds.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { app, type Messages, ref, Service, startNode } from "maceken";
import { continueInInstallation } from "../lib/installation.ts";
import { quantile } from "../lib/statistics.ts";

await continueInInstallation(import.meta.url);

const rounds = 41;
const callers = 200;
const callsOfEach = 25;

class Till extends Service {
  static readonly messages: Messages<Till> = { charge: true };
  cents = 0;

  charge(charge: { order: string; cents: number; currency: string }): number {
    this.cents += charge.cents;
    return this.cents;
  }
}

class Orders extends Service {
  static readonly messages: Messages<Orders> = { place: true };

  async place(): Promise<void> {
    for (let call = 0; call < callsOfEach; call++)
      await ref<Till>("billing/till").charge({ order: `order-${call}`, cents: 5_300, currency: "EUR" });
  }
}

const root = mkdtempSync(join(tmpdir(), "maceken-kept-"));
const nodes: { stop(): Promise<void> }[] = [];

/** Returns a function that measures the processor time of one message, in microseconds. */
async function startPair(defaults: "0.7" | "0.8"): Promise<() => Promise<number>> {
  const base = app({ version: 1, defaults, failure: "hold" });
  const optionsOf = (name: string) => ({ name, data: join(root, defaults + name), onNote() {} });
  const till = base.service("till", () => new Till());
  const billing = await startNode({ ...optionsOf("billing"), app: till, listen: "127.0.0.1:0", accept: "any" });
  const peers = { billing: `127.0.0.1:${billing.address.listen!.port}` };
  const shop = await startNode({ ...optionsOf("shop"), app: base.service("orders", () => new Orders()), peers });
  nodes.push(shop, billing);
  const orders = shop.client("orders");
  return async () => {
    const before = process.cpuUsage();
    await Promise.all(Array.from({ length: callers }, () => orders.place()));
    const { user, system } = process.cpuUsage(before);
    return (user + system) / (callers * callsOfEach);
  };
}

const [plain, kept] = [await startPair("0.7"), await startPair("0.8")];
const results: { withoutUs: number; withUs: number }[] = [];
for (let round = 0; round < rounds; round++)
  results.push(
    round % 2 === 0
      ? { withoutUs: await plain(), withUs: await kept() }
      : { withUs: await kept(), withoutUs: await plain() },
  );
const median = (values: number[]): number => quantile(values, 0.5);
console.table({
  withoutUs: median(results.map(({ withoutUs }) => withoutUs)),
  withUs: median(results.map(({ withUs }) => withUs)),
  ratio: median(results.map(({ withoutUs, withUs }) => withUs / withoutUs)),
});
for (const node of nodes) await node.stop();
rmSync(root, { recursive: true });
