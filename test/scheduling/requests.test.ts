/**
 * Goal: a small tenant's request or live query waits for about one scan of a large tenant, and not for all that are queued.
 * Method: real nodes whose handlers note the order of their turns. The tests count scans, and measure no time.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type Messages, Service } from "#maceken/index.js";
import { TokenBucketQueue } from "#maceken/node/live/token-bucket-queue.js";
import { LiveRead } from "#maceken/turn/state/live-reads.js";
import { events, hears, run } from "../browser/live-harness.ts";
import { until } from "../lib/until.ts";
import { KernelOnFiles, shown } from "../lib/kernel-on-files.ts";
import { org, range, seat } from "./tenants.ts";

let ran: string[] = [];

class Scanned extends Service {
  static readonly messages: Messages<Scanned> = { write: true, scan: { readOnly: true } };
  writes = 0;
  write(label: string): number {
    ran.push(label);
    return ++this.writes;
  }
  scan(label: string, ms = 0): string {
    ran.push(label);
    if (ms > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
    return label;
  }
}
class ScannedOrg extends Scanned {
  constructor(_org: string) {
    super();
  }
}
class ScannedSeat extends Scanned {
  constructor(_org: string, _id: string) {
    super();
  }
}

function scanned(wasUnnamed?: true) {
  ran = [];
  return app({ version: 1 })
    .service("reports", () => new Scanned())
    .keyed("orgs/:org", ScannedOrg, { wasUnnamed })
    .keyed("orgs/:org/seats/:id", ScannedSeat, { needsOwner: false });
}

/** Queues a request without a step of the kernel. */
function enqueue(node: KernelOnFiles, service: string, label: string, mustRead?: LiveRead): void {
  const request = 1_000 + node.kernel.waitingRequests;
  node.kernel.addRequest({ kind: "request", request, service, method: "scan", args: [label], via: "http", mustRead });
}

for (const [title, make, expected] of [
  ["owners take turns", () => scanned(), "a1 b1 live named a2 b2 a3"],
  ["an owner with `wasUnnamed` keeps one order with its keys", () => scanned(true), "a1 b1 live named a2 b2 a3"],
] as const)
  test(title, () => {
    const node = new KernelOnFiles(make(), { audit: "off" });
    enqueue(node, org("a"), "a1");
    enqueue(node, seat("a", 1), "a2");
    enqueue(node, "seats.--a.--2", "a3");
    enqueue(node, org("b"), "b1");
    enqueue(node, org("b"), "b2");
    enqueue(node, org("c"), "live", new LiveRead());
    node.call("reports.write", ["named"]);
    assert.equal(ran.join(" "), expected);
  });

test("the limit of waiting requests refuses only the owner that has filled it, and a repetition runs once", () => {
  const node = new KernelOnFiles(scanned(), {
    audit: "off",
    limits: { maxWaitingRequests: 200, turnsPerStep: 1 },
  });
  const answers = ["big", "small", "small"].map((tenant) => {
    for (const _ of range(200)) enqueue(node, org("big"), "scan");
    assert.equal(node.kernel.waitingRequests, 200);
    return node.ask(`${org(tenant)}.write`, [tenant], { key: tenant });
  });
  node.settle();
  assert.deepEqual(
    answers.map((answer) => shown(answer())),
    ["MK_HELD_BACK", 1, 1],
  );
});

test("the answer to a small tenant leaves before the next scan begins", async () => {
  const { node } = await run(scanned());
  const orgs = node.client("orgs");
  const scans = range(8).map(() => orgs("big").scan("big", 15));
  await scans[1];
  const before = ran.length;
  await orgs("small").scan("small");
  assert.deepEqual(ran.slice(before), ["small"]);
  await Promise.all(scans);
});

test("a tenant's first live answer waits for none of another tenant's slow queries", async (t) => {
  const { url } = await run(scanned());
  const listen = (tenant: string, id: number, ms: number) =>
    events(t, `${url}/orgs/${tenant}/seats/${id}/scan?args=["${tenant}",${ms}]`);
  await hears(await listen("big", 0, 500), "big");
  for (const id of [1, 2, 3]) await listen("big", id, 500);
  await hears(await listen("small", 0, 0), "small");
  assert.deepEqual(ran, ["big", "small"]);
});

test("owners take turns with the jobs of live queries, however many pages one of them has", async () => {
  const queue = new TokenBucketQueue(1, 1_000);
  const order: string[] = [];
  for (const owner of "aaaabbc") queue.add(owner, () => order.push(owner), owner === "a");
  await until("all have run", () => order.length === 7);
  assert.equal(order.join(""), "abcabaa");
});
