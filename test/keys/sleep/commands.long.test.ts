/**
 * Goal: each command for operators gives the same answer whether keys sleep or not, and wakes nobody. Method: one node is asked while its
 * keys are awake, and again after a restart in development mode has put them to sleep; running and stopped, in parts and in a database.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { callControl } from "#maceken/node/operators/control-socket.js";
import { call, Folder, type Started } from "../../lib/harness.ts";
import { freePorts } from "../../lib/free-ports.ts";
import { moduleText } from "../../lib/module-text.ts";
import { findPostgres, PostgresServer } from "../../lib/postgres.ts";
import { until } from "../../lib/until.ts";

const folder = new Folder();
folder.write("shop.ts", moduleText(new URL("./operated-app.ts", import.meta.url)));
const orderCount = 12;
const keyCount = orderCount + 1;

class Shop {
  /** The arguments that name the node in a command. */
  readonly place: readonly string[];
  readonly #options: readonly string[];
  #node: Started | undefined;
  #url = "";

  constructor(place: readonly string[], parts: number, ...options: string[]) {
    const location = place.length === 1 ? ["--data", ...place] : place.slice(1);
    this.place = place;
    this.#options = [...location, "--parts", String(parts), ...options];
  }

  async up(sleeps: boolean, module = "shop.ts"): Promise<void> {
    const [admin] = await freePorts(1);
    const ports = ["--http", "0", "--admin", `127.0.0.1:${admin}`];
    const env = { NODE_ENV: sleeps ? "development" : "production" };
    this.#node = folder.start(["run", module, "--name", "shop", "--audit", "off", ...ports, ...this.#options], env);
    this.#url = await this.#node.url();
    folder.write("nodes.txt", `shop 127.0.0.1:${admin}\n`);
  }

  async down(): Promise<void> {
    const { code, stderr } = await this.#node!.kill("SIGTERM");
    assert.equal(code, 0, stderr);
  }

  async post(path: string, ...args: unknown[]): Promise<any> {
    const { status, body } = await call(this.#url, path, ...args);
    assert.equal(status, 200, JSON.stringify(body));
    return body;
  }

  /** `command` may have two words. */
  async text(command: string, ...args: string[]): Promise<string> {
    const place = command === "find" ? ["--nodes", "nodes.txt"] : this.place;
    const all = [...command.split(" "), ...place, ...args];
    // A query switches the write barrier off for its process.
    const { code, stdout, stderr } = await (/cancel|retry/.test(command)
      ? folder.start(all).ended
      : folder.ask(...all));
    assert.equal(code, 0, `${command}: ${stdout}${stderr}`);
    return stdout;
  }

  async json(command: string, ...args: string[]): Promise<any> {
    return JSON.parse(await this.text(command, ...args, "--json"));
  }

  untilAsleep(count = keyCount): Promise<unknown> {
    return until("all keys sleep", async () => (await this.json("status")).sleep?.asleep === count);
  }
}

/** Sizes in bytes depend on the IDs of objects, and the IDs of calls on whether their key sleeps. */
function comparable(answer: unknown, ...ignored: string[]): any {
  const json = JSON.stringify(answer, (field, value) => (["bytes", ...ignored].includes(field) ? undefined : value));
  return JSON.parse(json.replace(/"(\d+\/)?(\d+|[\w/]+@[\w-]+) {2}/g, '"ID  '));
}

function inAnyOrder(items: readonly unknown[]): string[] {
  return items.map((item) => JSON.stringify(item)).sort();
}

async function answersOf(shop: Shop, isRunning: boolean): Promise<Record<string, any>> {
  const { keyedServices, kinds, lists, timers, waitingCalls, suspendedCalls, deadLetters } = await shop.json("status");
  const { view, pending } = comparable(await shop.json("inspect"));
  const query = (expression: string): Promise<any> => shop.json("query", expression);
  const hitsOf = async (word: string): Promise<string[]> => {
    const [{ hits }] = (await shop.json("find", word)).nodes;
    return inAnyOrder(
      comparable(
        hits.filter(({ kind }: any) => kind !== "turn"),
        "id",
        "callId",
      ).map(withoutLines),
    );
  };
  return {
    status: {
      keyedServices,
      kinds: comparable(kinds, "asleep"),
      lists,
      timers,
      waitingCalls,
      suspendedCalls,
      deadLetters,
    },
    services: [view.size, inAnyOrder(view.fields)],
    pending: { ...pending, suspended: inAnyOrder(pending.suspended.first), waiting: inAnyOrder(pending.waiting.first) },
    key: comparable(await shop.json("inspect", "orders/3"), "asleep"),
    keyCalls: (await shop.text("inspect", "orders/3")).match(/orders\/3@[\w-]+/g)!.sort(),
    field: comparable(await shop.json("inspect", 'orders/7.lines["bolt"]'), "asleep"),
    note: comparable(await shop.json("inspect", "ann@example.org.text"), "asleep"),
    mistyped: (await folder.ask("inspect", ...shop.place, "orders/3.titel")).stderr,
    keys: await shop.text("keys"),
    keyPage: await shop.json("keys", "orders", "--after", "orders/2", "--limit", "3"),
    rows: await shop.text("list", "orders.byRank"),
    rowPage: await shop.json("list", "orders.byRank", "--reverse", "--limit", "5"),
    timers: await shop.text("timers ls"),
    calls: inAnyOrder(comparable(await shop.json("calls ls"), "id")),
    dead: await shop.json("dead ls"),
    size: await query("[services.size, services.has('orders.--3'), services.get('orders.--3').#secret]"),
    sum: await query("services.values().map((each) => each.rank ?? 0).reduce((sum, rank) => sum + rank)"),
    csv: (await shop.text("query", "services.values().filter((each) => each.id)", "--csv")).split("\n").sort(),
    found: isRunning ? [await hitsOf("bolt 3"), await hitsOf("twin"), await hitsOf("context")] : [],
  };
}

/** The thread that searches sleeping keys does not have the program. */
function withoutLines(hit: { readonly about: readonly string[] }): object {
  return { ...hit, about: hit.about.map((line) => line.replace(/ \(\S+:\d+\)$/, "")) };
}

const hasNoDatabase = findPostgres() === undefined && process.env["CI"] === undefined;

for (const [where, parts] of [
  ["a directory", 1],
  ["a directory", 2],
  ["a database", 2],
] as const)
  test(`${parts} part(s) in ${where}`, { skip: where === "a database" && hasNoDatabase }, async (t) => {
    let place = [`shop-${parts}`];
    if (where === "a database") {
      const server = await PostgresServer.create({ fsync: "off" });
      t.after(() => server.remove());
      place = ["shop", "--log", `${server.url}?copies=1`];
    }
    const shop = new Shop(place, parts);
    await shop.up(false);
    await shop.post("/gate/fill", 1, orderCount, "bolt");
    await shop.post("/ann%40example.org/write", "hello");
    for (const id of [3, 4]) await shop.post(`/orders/${id}/busy`);
    for (const id of [5, 6]) await shop.post(`/orders/${id}/breakTimer`);
    await until("two dead letters", async () => (await shop.json("dead ls")).length === 2);
    for (const id of [5, 6]) await shop.post(`/orders/${id}/repair`);
    const awake = await answersOf(shop, true);
    assert.deepEqual([awake["status"].keyedServices, awake["calls"].length, awake["sum"]], [keyCount, 6, 78]);
    assert.ok(awake["found"].every((hits: string[]) => hits.length > 1));
    await shop.down();
    const awakeStopped = await answersOf(shop, false);

    await shop.up(true);
    await shop.untilAsleep();
    assert.deepEqual(await answersOf(shop, true), awake);
    const { sleep } = await shop.json("status");
    assert.deepEqual([sleep.awake, sleep.asleep, sleep.wakings], [0, keyCount, 0]);
    assert.match(
      await shop.text("status"),
      /^kind orders +12 keys, 12 asleep$.*^keys asleep +13\nsorted files +\d+ with /ms,
    );
    assert.match(await shop.text("inspect", "orders/3"), /^\/\/ asleep\n.*^timers \(1\)$.*^suspended calls \(3\)$/ms);
    await shop.down();
    assert.deepEqual(await answersOf(shop, false), awakeStopped);

    // One call and one letter are handled while the node is stopped, and the others while it runs.
    const idsOf = async (command: string, pattern: RegExp): Promise<string[]> =>
      (await shop.text(command)).match(pattern)!;
    const calls = await idsOf("calls ls", /^(\d\/)?orders\/3@[\w-]+/gm);
    const letters = await idsOf("dead ls", /^ *(\d\/)?\d+(?= )/gm);
    assert.equal(new Set(calls).size, 3);
    assert.match(await shop.text("calls ls", calls[0]!), /^\S+ {2}(orders\/3\.wait|a call that nobody awaits)/);
    await shop.text("calls cancel", calls[0]!);
    await shop.text("dead retry", letters[0]!.trim());
    assert.equal((await shop.json("dead ls")).length, 1);
    await shop.up(true);
    await shop.text("calls cancel", ...calls.slice(1));
    await shop.text("dead retry", letters[1]!.trim());
    const eventsOf = async (id: number): Promise<string[]> => (await shop.post(`/orders/${id}/read`)).events.sort();
    await until("the work is done", async () => (await Promise.all([3, 5, 6].map(eventsOf))).flat().length === 5);
    assert.deepEqual(await eventsOf(3), ["cancelled loop", "cancelled twin", "cancelled twin"]);
    assert.deepEqual([await eventsOf(4), await eventsOf(5)], [[], ["rung bolt 5 hidden"]]);
    assert.match((await folder.ask("calls", "cancel", ...place, calls[0]!)).stderr, /^MK_USAGE: .*no suspended call/);

    await shop.untilAsleep();
    await shop.post("/orders/4/rename", "nut");
    await shop.untilAsleep();
    await shop.down();
    const history = await shop.text("log", "--service", "orders/4");
    assert.match(
      history,
      /orders\/4 born.*orders\/4 falls asleep.*service orders\/4 wakes\n\S[^\n]*rename[^\n]*\n +orders\/4\.title: "bolt 4" -> "nut".*falls asleep/s,
    );
    assert.doesNotMatch(await shop.text("log"), /\(node\)|\(object\)|\(Map\)|\(Set\)| ended|rows of .* removed/);
    assert.match(await shop.text("log", "--service", "orders/9", "--last", "1"), /^no/m);
  });

test("the log shows the erasure of a sleeping key with timers and calls", async () => {
  folder.write(
    "owners.ts",
    `import { app, Service } from "maceken";
    import { Gate, Order } from "./shop.ts";
    export class Org extends Service {
      static messages = { leave: true };
      leave() { this.turn.erase(); }
    }
    export class Item extends Order {
      busy() {
        this.remind(1);
        void this.ask();
      }
    }
    export default app({ version: 1 })
      .service("gate", () => new Gate())
      .keyed("orgs/:org", Org)
      .keyed("orgs/:org/items/:id", Item, { needsOwner: false });`,
  );
  const shop = new Shop(["owners"], 1);
  await shop.up(true, "owners.ts");
  await shop.post("/orgs/acme/items/1/place", "bolt", 1);
  await shop.post("/orgs/acme/items/1/busy");
  await shop.untilAsleep(1);
  await shop.post("/orgs/acme/leave");
  await until("the item is erased", async () => (await shop.json("status")).keyedServices === 0);
  await shop.down();
  const history = await shop.text("log");
  assert.match(history, /items\/1 falls asleep.*service orgs\/acme\/items\/1 ended/s);
  assert.doesNotMatch(history, /outcome of/);
});

test("listings and queries go through more keys than the heap of the command holds", async () => {
  // `compact` takes a snapshot, and the turns before it are larger than the default history.
  const shop = new Shop(["large"], 1, "--history-quota", "1000");
  const count = 2_500;
  await shop.up(true);
  for (let from = 1; from <= count; from += 250) await shop.post("/gate/fill", from, from + 249, "t".repeat(40_000));
  for (const id of [1, 999, 2_500]) await shop.post(`/orders/${id}/rename`, "short");
  for (const id of [1, 999, 2_500]) await shop.post(`/orders/${id}/remind`, 700);
  await shop.untilAsleep(count);
  const timers = await shop.text("timers ls");
  assert.equal(new Set(timers.split("\n").slice(1, -1)).size, 2_100);
  const { executed } = await shop.json("status");
  await shop.text("compact");
  const at = ["--at", String(executed)];
  const gone = await folder.ask("query", "large", "services.keys()", ...at);
  assert.match(gone.stderr, /^MK_USAGE: the log no longer has the sleeping keys of turn/);
  assert.equal(await shop.json("query", "gate.held.length", ...at), 0);
  // The command replays the log since the last snapshot, which may have had all keys in it.
  const snapshot = (): Promise<any> => callControl(join(folder.path, "large"), { command: "snapshot" });
  await until("a snapshot is taken", async () => (await snapshot()).done);
  await shop.down();
  assert.equal(await shop.text("timers ls"), timers);
  const expression =
    "services.values().filter((each) => each.id).map((each) => ({ rank: each.rank, title: each.title }))";
  const env = { NODE_OPTIONS: "--max-old-space-size=64" };
  const { code, stdout, stderr } = await folder.start(["query", "large", expression, "--limit", "1"], env).ended;
  assert.equal(code, 0, stderr);
  assert.match(stdout, /^1 of 2,500 items/m);
});
