/**
 * Goal: a live query is notified when what it has read changes, and not otherwise: in one node, in parts, on a standby, and with
 * sleeping keys. Method: runs are submitted as the edge submits them, so that no periodic refresh can hide a missed notification.
 */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { KernelFollower } from "#maceken/driver/kernel-follower.js";
import { type MaceNode, partOf } from "#maceken/index.js";
import { noPeers } from "#maceken/kernel/contract/kernel-options.js";
import { coreOf } from "#maceken/kernel/kernel-core.js";
import { Kernel } from "#maceken/kernel/kernel.js";
import { StandbyReads } from "#maceken/kernel/standby-reads.js";
import { readManifest } from "#maceken/log/disk/data-directory.js";
import { NodeDisk } from "#maceken/log/disk/disk-node.js";
import { SortedFiles } from "#maceken/log/sorted/sorted-files.js";
import { nodeInternals } from "#maceken/node/node.js";
import { LiveRead } from "#maceken/turn/state/live-reads.js";
import { deskApp } from "../keys/desk.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

type Query = readonly [service: string, method: string, ...args: unknown[]];
type Ask = (request: { service: string; method: string; args: unknown[]; via: "http"; mustRead: LiveRead }) => unknown;

const org = (name: string): string => `orgs.--${name}`;
const ticket = (id: number, owner = "acme"): string => `${org(owner)}.--tickets.--${id}`;

/** A page of two rows also reads the third, to know whether more follow. Each query of a list also reads its count. */
const queries = {
  ticket1: [ticket(1), "get"],
  ticket6: [ticket(6), "get"],
  unborn: [ticket(7), "get"],
  head: [org("acme"), "tickets", "open", { limit: 2 }],
  tail: [org("acme"), "tickets", "open", { limit: 2, reverse: true }],
  closed: [org("acme"), "tickets", "closed"],
  tagged: [org("acme"), "tagged", "red"],
  otherOrg: [org("other"), "tickets", "open"],
  global: ["reports", "tickets", "open", { limit: 2 }],
} satisfies Record<string, Query>;
type Name = keyof typeof queries;

async function startDesk(t: TestContext, { sleeps = false } = {}) {
  const before = process.env["NODE_ENV"];
  process.env["NODE_ENV"] = sleeps ? "development" : "test";
  t.after(() => void Object.assign(process.env, { NODE_ENV: before ?? "" }));
  const { node, data } = await started(deskApp(), { name: "desk" });
  const [orgs, tickets] = [node.client("orgs"), node.client("tickets")];
  for (const name of ["acme", "other"]) await orgs(name).signUp();
  for (let rank = 1; rank <= 6; rank++) await orgs("acme").open(`ticket ${rank}`, rank);
  const { view } = nodeInternals(node).kernel;
  const settled = (): Promise<void> =>
    until("the node is idle", () => view.durable === view.executed && (!sleeps || view.state.keyed!.size === 0));
  await settled();
  return { node, data, view, orgs, tickets, settled };
}
type Desk = Awaited<ReturnType<typeof startDesk>>;

const askerOf =
  (node: MaceNode<unknown>): Ask =>
  (request) =>
    new Promise((resolve) => nodeInternals(node).driver.submit(request, resolve));

const isWatched = (node: object): boolean => coreOf(nodeInternals(node).kernel).executor.liveReads.isActive;

async function watch(ask: Ask, [service, method, ...args]: Query): Promise<LiveRead> {
  const mustRead = new LiveRead(() => {});
  await ask({ service, method, args, via: "http", mustRead });
  assert.ok(mustRead.isWatching);
  return mustRead;
}

/** Runs the queries, then the change, and returns the names of those that were notified. */
async function notifiedBy(ask: Ask, names: readonly Name[], change: () => Promise<unknown>): Promise<Name[]> {
  const reads = new Map<Name, LiveRead>();
  for (const name of names) reads.set(name, await watch(ask, queries[name]));
  await change();
  const notified = names.filter((name) => !reads.get(name)!.isWatching);
  for (const read of reads.values()) read.cancel();
  return notified;
}

const ofAcme: Name[] = ["head", "tail", "closed", "tagged"];
const changes: [what: string, change: (desk: Desk) => Promise<unknown>, notified: Name[]][] = [
  ["a read", ({ tickets }) => tickets("acme", "1").get(), []],
  ["a write that moves no row", ({ tickets }) => tickets("acme", "1").set("open"), ["ticket1"]],
  ["a row at the head", ({ tickets }) => tickets("acme", "1").create("new", 1), ["ticket1", "head"]],
  ["a row at the tail", ({ tickets }) => tickets("acme", "6").create("new", 6), ["ticket6", "tail"]],
  ["a row that moves into a page", ({ tickets }) => tickets("acme", "5").create("", 0), ["head", "tail", "global"]],
  ["a row in an empty group", ({ tickets }) => tickets("acme", "4").tag("red"), ["tagged"]],
  ["a row in a group that nobody reads", ({ tickets }) => tickets("acme", "3").tag("blue"), []],
  ["another count", ({ tickets }) => tickets("acme", "2").set("closed"), ["head", "tail", "closed", "global"]],
  ["a birth", ({ tickets }) => tickets("acme", "7").create("", 9), ["unborn", "head", "tail", "global"]],
  ["an end", ({ tickets }) => tickets("acme", "6").end(), ["ticket6", "head", "tail", "global"]],
  ["a write to the owner", ({ orgs }) => orgs("acme").note("hello"), ofAcme],
  ["an erasure", ({ orgs }) => orgs("acme").leave(), ["ticket1", "ticket6", "unborn", ...ofAcme, "global"]],
];

for (const sleeps of [false, true])
  test(`each change notifies the queries that have read it, and no others${sleeps ? ", while all keys sleep" : ""}`, async (t) => {
    const desk = await startDesk(t, { sleeps });
    for (const [what, change, expected] of changes) {
      const notified = await notifiedBy(askerOf(desk.node), Object.keys(queries) as Name[], async () => {
        await change(desk);
        await desk.settled();
      });
      assert.deepEqual(notified, expected, what);
    }
    assert.ok(!isWatched(desk.node));
  });

test("listening to sleeping keys wakes none, and writes nothing", async (t) => {
  const { node, view } = await startDesk(t, { sleeps: true });
  const { turn } = node;
  for (const query of Object.values(queries)) {
    await watch(askerOf(node), query);
    assert.equal(view.state.keyed!.size, 0);
  }
  assert.equal(node.turn, turn);
});

for (const sleeps of [false, true])
  test(`a standby notifies the queries of the keys that the log changes${sleeps ? ", while all keys sleep" : ""}`, async (t) => {
    const desk = await startDesk(t, { sleeps });
    const disk = new NodeDisk();
    const sorted = new SortedFiles(disk, desk.data);
    t.after(() => sorted.close());
    const peering = { ...noPeers, key: desk.node.key };
    const options = { name: "desk", peering, random: () => 0, newIncarnation: () => "x", durable: true, sorted };
    const kernel = new Kernel({ ...options, app: deskApp() as never });
    const follower = new KernelFollower(kernel, disk, desk.data, readManifest(disk, desk.data)!.salt);
    const follow = (): void => {
      follower.catchUp();
      follower.prepare();
      assert.ok(follower.loader.heap.show());
    };
    follow();
    const reads = new StandbyReads(kernel, follower.loader);
    const ofKeys: typeof changes = [
      ["a field", ({ tickets }) => tickets("acme", "1").create("new", 1), ["ticket1"]],
      ["a new object", ({ tickets }) => tickets("acme", "6").tag("red"), ["ticket6"]],
      ["another key", ({ tickets }) => tickets("acme", "2").set("closed"), []],
      ["a birth", ({ tickets }) => tickets("acme", "7").create("", 9), ["unborn"]],
      ["an end", ({ tickets }) => tickets("acme", "6").end(), ["ticket6"]],
    ];
    const ask: Ask = (request) => reads.answer(request, Date.now());
    const notifiedOnStandby = (names: Name[], change: (desk: Desk) => Promise<unknown>): Promise<Name[]> =>
      notifiedBy(ask, names, async () => {
        await change(desk);
        await desk.settled();
        follow();
      });
    for (const [what, change, expected] of ofKeys)
      assert.deepEqual(await notifiedOnStandby(["ticket1", "ticket6", "unborn"], change), expected, what);

    const inner = await watch(ask, [org("acme"), "name"]);
    await notifiedOnStandby([], ({ orgs }) => orgs("acme").note("only an array changes"));
    assert.ok(!inner.isWatching);
    assert.deepEqual(await notifiedOnStandby(["ticket1"], ({ orgs }) => orgs("acme").leave()), ["ticket1"]);
  });

test("a part hears of the changes that its queries have read in another part, and is forgotten when it stops listening", async () => {
  const data = scratchDirectory("parts");
  const app = deskApp();
  const start = async (index: number) => (await started(app, { name: "desk", part: `${index}/2`, data })).node;
  const [front, back] = [await start(0), await start(1)];
  const names = Array.from({ length: 20 }, (_, number) => `org${number}`);
  const [busy, quiet] = names.filter((name) => partOf(name, 2) === 1) as [string, string];
  for (const name of [busy, quiet]) await front.client("orgs")(name).signUp();
  await until("part 0 has the list", async () => (await front.client("reports").orgs()).length === 2);
  const ask = askerOf(front);
  const ofQuiet = await watch(ask, [org(quiet), "tickets", "open"]);
  const ofBusy = await watch(ask, [org(busy), "tickets", "open"]);
  const ofGlobal = await watch(ask, ["reports", "tickets", "open"]);
  await back.client("tickets")(busy, "1").create("printer");
  await until("both are notified", () => !ofBusy.isWatching && !ofGlobal.isWatching);
  assert.ok(ofQuiet.isWatching);

  assert.ok(isWatched(back));
  ofQuiet.cancel();
  await until("part 1 watches nothing", () => !isWatched(back));

  // A new process of the part knows nothing of the query.
  const overRestart = await watch(ask, [org(quiet), "name"]);
  await back.stop();
  await start(1);
  await until("the query is notified", () => !overRestart.isWatching);
});
