/**
 * Goal: the dashboard answers only those who may ask, names what is wrong with a node, and reads the past beside it. Method: a real
 * node is asked over HTTP as the page asks it; headers that only browsers can send are made up.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, ref, Rejection, Service, type Messages, type Ref } from "#maceken/index.js";
import { accessOn, refusalOf } from "#maceken/node/http/admin-access.js";
import { KeptForArchive } from "#maceken/log/disk/kept-for-archive.js";
import { attentionOf, lateArchive, shortDisk } from "#maceken/node/operators/attention.js";
import { FailingHandlers } from "#maceken/node/watching/turn-stopwatch.js";
import { nodeInternals } from "#maceken/node/node.js";
import { postAndRead, type HttpAnswer } from "../lib/post.ts";
import { appOf } from "../lib/services.ts";
import { anyPort, started } from "../lib/started-node.ts";
import { TestWorld } from "../lib/test-world.ts";
import { until } from "../lib/until.ts";

class Shop extends Service {
  static readonly messages: Messages<Shop> = {
    sell: true,
    order: true,
    pass: true,
    gather: true,
    wrong: true,
    think: true,
    refuse: true,
    break: true,
    breakLater: true,
    remind: true,
  };
  readonly sold = new Map<string, number>();
  readonly depot: Ref<Shop> = ref<Shop>("depot/shop");

  sell(item: string, count: number): number {
    this.sold.set(item, count);
    return this.sold.size;
  }
  async order(item: string): Promise<number> {
    const count = await this.depot.sell(item, 1);
    return count;
  }
  async pass(item: string): Promise<number> {
    return this.depot.sell(item, 1);
  }
  async gather(item: string): Promise<number> {
    return 1 + (await ref<Shop>("shop/shop").order(item));
  }
  wrong(): void {
    this.turn.schedule(this.fail, 0);
  }
  private fail(): void {
    throw new Error("<b>no</b>");
  }
  remind(times: number): void {
    for (let i = 1; i <= times; i++) this.turn.schedule(this.fail, 3_600_000 - i);
  }
  refuse(): void {
    throw new Rejection("sold out");
  }
  break(): void {
    throw new TypeError("price is undefined\nreally");
  }
  async breakLater(): Promise<void> {
    await this.turn.sleep(1);
    throw new Error("too late");
  }
  think(ms: number): void {
    for (const end = performance.now() + ms; performance.now() < end;);
  }
}

const token = "a token that nobody guesses".replaceAll(" ", "-");
const { node, data } = await started(appOf({ shop: Shop }, 1, "answer"), {
  name: "shop",
  admin: anyPort,
  peers: { depot: "127.0.0.1:1" },
  slowTurnMs: 20,
});
const url = `http://127.0.0.1:${node.address.admin!.port}/ask`;

const ask = (question: unknown, headers = {}): Promise<HttpAnswer> => postAndRead(url, question, headers);

async function answer<T = any>(question: unknown): Promise<T> {
  const { status, body } = await ask(question);
  assert.equal(status, 200, JSON.stringify(body));
  return body as T;
}

test("pages of other sites get no answer, whatever they do", async () => {
  const refused = async (headers: Record<string, string>): Promise<void> =>
    assert.deepEqual([(await ask({ command: "overview" }, headers)).body.code], ["MK_UNAUTHENTICATED"]);
  await refused({ "sec-fetch-site": "cross-site" });
  await refused({ "sec-fetch-site": "same-site" });
  await refused({ origin: "https://elsewhere.example" });
  await refused({ origin: "null" });
  // A form of any page can send this without asking.
  assert.equal((await ask({ command: "overview" }, { "content-type": "text/plain" })).status, 415);
  assert.equal((await ask({ command: "overview" }, { origin: new URL(url).origin })).status, 200);
  // A name that its owner has pointed at this machine.
  const renamed = { host: "elsewhere.example:9090", origin: "http://elsewhere.example:9090" };
  assert.match(refusalOf(renamed, "local")!.message, /only for this machine, and not for elsewhere\.example/);
  for (const host of ["localhost:9090", "127.0.0.1", "[::1]:80"]) assert.equal(refusalOf({ host }, "local"), undefined);
  assert.equal((await fetch(url)).headers.get("allow"), "POST");
});

test("a port that others can reach needs a token", () => {
  const open = { host: "0.0.0.0", port: 9090 };
  assert.match(refusalOf({ host: "10.0.0.5:9090" }, accessOn(open, undefined))!.message, /needs a token/);
  const access = accessOn(open, token);
  assert.equal(refusalOf({ authorization: `Bearer ${token}` }, access), undefined);
  for (const authorization of ["", token, `Bearer ${token}x`, `Basic ${token}`])
    assert.equal(refusalOf({ authorization }, access)?.code, "MK_UNAUTHENTICATED");
  assert.equal(
    refusalOf({ host: "localhost" }, accessOn({ host: "127.0.0.1", port: 1 }, token))?.code,
    "MK_UNAUTHENTICATED",
  );
  for (const weak of ["", "short", "with blanks in between"])
    assert.throws(() => accessOn(open, weak), { code: "MK_USAGE" });
  // The program that mounts the pages has a login of its own.
  assert.equal(refusalOf({ host: "shop.example" }, "open"), undefined);
  assert.equal(refusalOf({ "sec-fetch-site": "cross-site" }, "open")?.code, "MK_UNAUTHENTICATED");
});

test("bad questions are refused, and change nothing", async () => {
  for (const question of [
    ..."{ null 5 [] {} ".split(" ").filter((text) => text !== ""),
    { command: "format" },
    { command: "search" },
    { command: "search", text: "" },
    { command: "turns", upTo: -1 },
    { command: "peers find", skip: "all" },
    { command: "dead drop" },
    { command: "dead drop", ids: [1], turn: 1 },
    { command: "inspect", path: "shop", turn: 1e9 },
    { command: "inspect", path: "shop.nothing" },
  ]) {
    const { status, body } = await ask(question);
    assert.ok(status >= 400 && /^MK_/.test(body.code), `${JSON.stringify(question)}: ${JSON.stringify(body)}`);
  }
  assert.equal((await ask("x".repeat(100_000))).body.code, "MK_TOO_LARGE");
});

test("the first page names handlers that are slow or fail, a stuck call, a full disk and a peer that is away", async () => {
  const shop = node.client("shop");
  void shop.order("apples").catch(() => {});
  void shop.gather("pears").catch(() => {});
  void shop.pass("apples").catch(() => {});
  // Only the slowest are named, and on a busy machine all are slow.
  await shop.think(1_000);
  await shop.wrong();
  for (const call of [shop.refuse, shop.break, shop.break, shop.breakLater]) await assert.rejects(call());
  const { kernel } = nodeInternals(node);
  await until("a dead letter", () => kernel.view.state.dead.size > 0);
  await until("the peer is unreachable", () => kernel.view.peers.reachOf("depot").state === "unreachable");
  const { attention, executed, refuses } = await answer({ command: "overview" });
  assert.equal(refuses, null);
  assert.ok(executed > 3);
  const said = attention.map(({ what, why }: { what: string; why: string }) => `${what}: ${why}`).join("\n");
  assert.match(said, /^depot is away: it cannot be reached: connect ECONNREFUSED.*; 3 messages wait for it$/m);
  assert.match(said, /^shop\.think is slow: it ran for \S+ s /m);
  assert.match(said, /^1 dead letter: /m);
  assert.match(said, /^shop\.break fails: price is undefined; 2 times in \S+ m?s, last .* ago$/m);
  assert.match(said, /^shop\.breakLater fails: too late; once, last /m);
  assert.doesNotMatch(said, /refuse fails/);
  assert.match(attention[0].remedy, /^Start depot if it does not run/);
  const later = await attentionOf(
    {
      kernel: kernel.view,
      refuses: () => "the disk is full",
      watch: { lately: [], failing: new FailingHandlers() },
      figures: () => ({}),
      directory: data,
    },
    Date.now() + 31_000,
  );
  assert.deepEqual([later[0]!.what, later[0]!.why], ["Requests are refused", "the disk is full"]);
  const stuck = later.find(({ what }) => what === "shop.order waits")!;
  assert.match(
    stuck.why,
    /^for reply of depot\/shop\.sell \(Shop\.order, dashboard\.test\.ts:\d+\); 1 more of its calls waits too$/,
  );
  assert.match(stuck.remedy!, /^Look at the dashboard of depot next\./);
  assert.equal(stuck.next, "depot");
  assert.match(later.find(({ what }) => what === "shop.gather waits")!.remedy!, /^This node itself should answer/);
  assert.equal(later.find(({ what }) => what === "shop.pass waits")!.why, "for reply of depot/shop.sell");
});

test("a handler that has not failed for ten minutes counts as repaired", () => {
  const failures = new FailingHandlers();
  failures.add("shop.break", "old", 0);
  failures.add("shop.break", "new", 20 * 60_000);
  assert.deepEqual(
    failures.lately(21 * 60_000).map(({ count, error }) => [count, error]),
    [[1, "new"]],
  );
  assert.deepEqual(failures.lately(60 * 60_000), []);
});

test("a full disk is named before the log needs more of it", () => {
  const said = (free: number, snapshot: number): string[] =>
    shortDisk(free, snapshot, "/data").map(({ what, why }) => `${what}: ${why}`);
  assert.deepEqual(said(0, 0), ["The disk is full: 0 B are free for /data"]);
  assert.deepEqual(said(2 ** 30, 2 ** 30), ["The disk is almost full: 1.00 GiB are free for /data"]);
  assert.deepEqual(said(2 ** 30, 2 ** 29), []);
});

test("an archive that is behind is named after a minute, and one that fails at once", () => {
  const { progress } = new KeptForArchive();
  const said = (change: object): string[] =>
    lateArchive({ ...progress, turn: 7, ...change }, 100_000).map(({ why, sinceMs }) => `${why} since ${sinceMs}`);
  assert.deepEqual(said({}), []);
  assert.deepEqual(said({ waitingSinceMs: 90_000, trouble: "away" }), ["it has no turn after 7: away since 90000"]);
  assert.deepEqual(said({ waitingSinceMs: 90_000 }), []);
  assert.deepEqual(said({ uncleaned: "locked" }), ["locked since undefined"]);
  assert.deepEqual(said({ waitingSinceMs: 30_000, trouble: "away" }), ["it has no turn after 7: away since 30000"]);
  assert.deepEqual(said({ waitingSinceMs: 30_000 }), [
    "it has no turn after 7: it is slower than the log grows since 30000",
  ]);
  assert.deepEqual(lateArchive(undefined, 100_000), []);
});

test("the past is read from the log: turns, the state after one, and what is found in it", async () => {
  const shop = node.client("shop");
  await shop.sell("pears", 1);
  const { turn } = node;
  await shop.sell("pears", 2);
  const { turns } = await answer({ command: "turns" });
  const changes = turns.flatMap((each: any) => each.changes.map(({ text }: { text: string }) => text));
  assert.ok(changes.includes('shop.sold.set("pears", 2) (was 1)'), changes.join("\n"));
  assert.ok(turns[0].turn > turns[1].turn);
  const earlier = await answer({ command: "turns", upTo: turn });
  assert.equal(earlier.turns[0].turn, turn);
  const pears = async (more: object): Promise<unknown> =>
    (await answer({ command: "inspect", path: 'shop.sold["pears"]', ...more })).view;
  assert.deepEqual([await pears({ turn }), await pears({})], [1, 2]);
  const { found } = await answer({ command: "search", text: "PEAR" });
  assert.deepEqual(found, [{ path: 'shop.sold["pears"]', service: "shop", text: "2" }]);
});

test("long lists come in parts, in the order of their IDs", async () => {
  await node.client("shop").remind(60);
  const first = await answer({ command: "timers ls" });
  const ids = first.timers.map(({ id }: { id: number }) => id);
  assert.deepEqual([ids.length, first.more], [50, true]);
  const rest = await answer({ command: "timers ls", after: ids.at(-1) });
  assert.deepEqual([rest.timers.length, rest.more], [10, false]);
  assert.deepEqual(
    ids,
    [...ids].sort((a, b) => a - b),
  );
  assert.ok(rest.timers[0].id > ids.at(-1));
});

test("ten thousand peers come in parts, those in trouble first, and turns run meanwhile", async () => {
  const { kernel } = new TestWorld().node("hub", app({ version: 1 }));
  const { Dashboard } = await import("#maceken/node/operators/dashboard.js");
  for (let i = 0; i < 10_000; i++) kernel.channels.getOrCreate(`peer-${i}`);
  const dashboard = new Dashboard({
    kernel,
    refuses: () => undefined,
    watch: { lately: [], failing: new FailingHandlers() },
    figures: () => ({ unanswered: 0, hasBackpressure: false }),
    control: async () => null,
    directory: undefined,
  });
  const find = async (question: object): Promise<any> =>
    JSON.parse(await dashboard.answer({ command: "peers find", ...question }));
  const all = await find({ text: "peer-", skip: 9_990 });
  assert.deepEqual([all.count, all.peers.length], [10_000, 10]);
  assert.deepEqual(
    (await find({ text: "PEER-777" })).peers.map(({ name }: { name: string }) => name),
    ["peer-777", ...Array.from({ length: 10 }, (_, i) => `peer-777${i}`)],
  );
  await assert.rejects(dashboard.answer({ command: "turns" }), { code: "MK_USAGE", message: /keeps no log/ });
});

test("the overview counts the calls that `calls ls` lists, also those that no code awaits, and in a large state", async () => {
  class Jobs extends Service {
    static readonly messages: Messages<Jobs> = { start: true, wait: true };
    start(count: number): void {
      for (let i = 0; i < count; i++) void this.wait();
    }
    async wait(): Promise<void> {
      await this.turn.sleep("1 d");
    }
  }
  const { node: jobs } = await started(appOf({ jobs: Jobs }), { name: "jobs", admin: anyPort });
  const askJobs = async (command: string): Promise<any> =>
    (await postAndRead(`http://127.0.0.1:${jobs.address.admin!.port}/ask`, { command })).body;
  const counted = async (): Promise<number> => (await askJobs("overview")).waiting.calls;
  const { start, wait } = jobs.client("jobs");
  void wait().catch(() => {});
  await start(2);
  assert.deepEqual([await counted(), (await askJobs("frames ls")).calls.length], [3, 3]);
  await start(10_000);
  await until("the search in the background has ended", async () => (await counted()) === 10_003);
});
