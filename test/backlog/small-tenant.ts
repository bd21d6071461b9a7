/** A tenant with one subscription, who asks all the time while the others have their backlogs, and times each answer. */
import { setTimeout as delay } from "node:timers/promises";
import type { BillingNode } from "./billing-node.ts";

const pauseMs = 50;
const timeoutMs = 60_000;

export interface Visits {
  readonly count: number;
  readonly medianMs: number;
  readonly p99Ms: number;
  readonly maxMs: number;
  /** The requests that a node which was ready has not answered with 200. */
  readonly refusals: readonly string[];
}

/** Returns the function that ends the visits. */
export async function beginVisits(node: BillingNode): Promise<() => Promise<Visits>> {
  await node.subscribe("small", 1, { firstAt: 0, monthMs: 0, months: 0 });
  const times: number[] = [];
  const refusals: string[] = [];
  let isOver = false;
  const visitAgain = async (): Promise<void> => {
    do {
      const { phase } = node;
      const beganMs = performance.now();
      const refusal = phase % 2 === 1 ? await visit(node) : undefined;
      // A request counts only if the node was not killed or stopped meanwhile.
      if (phase % 2 === 1 && node.phase === phase) {
        times.push(performance.now() - beganMs);
        if (refusal !== undefined) refusals.push(refusal);
      }
      await delay(pauseMs);
    } while (!isOver);
  };
  const visiting = visitAgain();
  return async () => {
    isOver = true;
    await visiting;
    times.sort((a, b) => a - b);
    const at = (share: number): number => Math.round(times[Math.ceil(share * times.length) - 1] ?? Number.NaN);
    return { count: times.length, medianMs: at(0.5), p99Ms: at(0.99), maxMs: at(1), refusals };
  };
}

async function visit({ url }: BillingNode): Promise<string | undefined> {
  const request = { method: "POST", headers: { "content-type": "application/json" }, body: "[]" };
  try {
    const response = await fetch(`${url}/orgs/small/visit`, { ...request, signal: AbortSignal.timeout(timeoutMs) });
    const body = await response.text();
    return response.status === 200 ? undefined : `the small tenant got ${response.status} ${body.slice(0, 300)}`;
  } catch (error) {
    return `the small tenant got no answer: ${error}`;
  }
}

export function formatVisits({ count, medianMs, p99Ms, maxMs, refusals }: Visits): string {
  const times = `median ${medianMs} ms, 99th percentile ${p99Ms} ms, longest ${maxMs} ms`;
  return `${count} requests of a small tenant, ${refusals.length} refused; ${times}`;
}
