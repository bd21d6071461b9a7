/**
 * Goal: the keys that a release has stored, with their waiting work, go on in the newest build, can become a kind with
 * a list, and can be erased without a trace. Method: the kept data of a factory of carts, whose node was killed.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readDirectory } from "#maceken/observe/log/read-directory.js";
import { clockOfOlderData, olderData, writersOf } from "../fixtures/older-data.ts";
import { eventually, Installation, type RunningNode } from "../lib/installation.ts";
import { scratchDirectory } from "../lib/scratch.ts";

/** Version 1 had a factory, and `later` deferred its reply. This version names the kind, and adds a list and a field. The key `desk` calls the others. */
const program = `
import { app, effect, list, ref, Service } from "maceken";
const effects = { never: effect(() => new Promise(() => {})) };
const day = 86_400_000;

/** Its function refers to no service, so nothing in a release's data says whose it is. */
class Poller {
  secret;
  constructor(secret) { this.secret = secret; }
  async run(wait) { await wait; this.secret += "!"; }
}

export class Cart extends Service {
  static readonly messages = {
    fill: true, nap: true, approval: true, approve: true, ask: true, later: true, end: true, erase: true,
    call: true, outcomes: true, whenEmpty: { guard: (cart) => cart.secret === "", otherwise: "defer" },
  };
  static readonly lists = { all: list((cart) => ({ row: cart.key })) };
  key;
  secret = "";
  got = [];
  poller;
  event;
  answer;
  added = console.error("initialiser of " + this.key + ".");
  constructor(key) { super(); this.key = key; }
  fill(secret, hasCalls) {
    this.secret = secret;
    this.turn.schedule(this.remind, day, secret);
    if (!hasCalls) return;
    this.poller = new Poller(secret);
    void this.poller.run(this.turn.sleep(day));
    void this.charge(secret);
    this.turn.when(ref("absent/bank").pay(), this.remind);
  }
  remind() {}
  async charge(secret) { await this.turn.outside("never", secret); }
  async nap(secret) { await this.turn.sleep(day); return secret; }
  async approval() { this.event = this.turn.event(); return await this.event; }
  approve() { this.event.resolve("approved " + this.turn.self.service); }
  async ask(secret) { await ref("absent/bank").pay(); return secret; }
  later() { this.answer = this.turn.event(); return this.answer; }
  whenEmpty(_secret) {}
  end() { this.turn.end(); }
  erase() { this.turn.erase(); }
  call(key, method, ...args) { this.turn.when(ref("shop", key)[method](...args), this.note, key + " " + method); }
  note(outcome, what) { this.got.push(what + ": " + (outcome.ok ? outcome.value : outcome.error.code)); }
  outcomes() { return this.got.toSorted(); }
}

export class Reports extends Service {
  static readonly messages = { carts: true };
  carts() { return Cart.lists.all().page().rows; }
}

export default app({ version: 2 })
  .service("reports", () => new Reports())
  .keyed("carts/:customer", Cart, { wasUnnamed: true })
  .http({ exactPaths: false })
  .outside(effects);
`;

const [ann, bob] = ["ann@example.org", "bob"];
const waits = ["approval", "ask", "later", "nap", "whenEmpty"];
const newest = new Installation("newest", "0.2.0");
Object.assign(newest.env, clockOfOlderData());
writeFileSync(join(newest.directory, "shop.ts"), program);

async function call(node: RunningNode, key: string, method: string, ...args: unknown[]): Promise<any> {
  const { status, body } = await node.post(`${encodeURIComponent(key)}/${method}`, args);
  assert.equal(status, 200, JSON.stringify(body));
  return body;
}

/** How many entries the tables of waiting work have. */
function workIn(data: string): Record<string, number> {
  const { timers, calls, effects, deferred, suspended, dead } = readDirectory(data).kernel.view.state;
  const tables = Object.entries({ timers, calls, effects, deferred, suspended, dead });
  return Object.fromEntries(tables.map(([name, table]) => [name, table?.size ?? 0]));
}

for (const writer of writersOf("unnamed-keys"))
  test(`keys of ${writer} become a kind with a list, and erasing one leaves none of its work`, async () => {
    const data = olderData("unnamed-keys", writer, join(scratchDirectory("keys"), "data"));
    const start = (): Promise<RunningNode> => newest.node("shop.ts", "shop", data);
    const before = workIn(data);

    const node = await start();
    assert.deepEqual(await call(node, "reports", "carts"), [ann, bob, "desk"]);
    assert.deepEqual(node.process.stderr.match(/(?<=initialiser of ).*(?=\.$)/gm)?.sort(), [ann, bob, "desk"]);
    await call(node, ann, "erase");
    await eventually("the callers", async () => (await call(node, "desk", "outcomes")).length === waits.length);
    assert.deepEqual(
      await call(node, "desk", "outcomes"),
      waits.map((method) => `${ann} ${method}: MK_ERASED`),
    );
    assert.deepEqual(await call(node, "reports", "carts"), [bob, "desk"]);
    await node.kill();
    // The two carts had the same work, and the ended one a timer.
    const half = Object.entries(before).map(([table, size]) => [table, Math.floor(size / 2)]);
    assert.deepEqual(workIn(data), Object.fromEntries(half));

    const again = await start();
    // The backup of a running node begins with a new snapshot.
    const backup = `${data} backup`;
    assert.equal((await newest.start("backup", data, backup).ended).code, 0);
    const bytes = readdirSync(backup).map((name) => readFileSync(join(backup, name), "latin1"));
    const secrets = new Set(bytes.join().match(/secret of [a-z]{3}/g));
    assert.deepEqual([...secrets], ["secret of bob"]);

    await call(again, bob, "approve");
    await eventually("the approval", async () =>
      (await call(again, "desk", "outcomes")).includes("bob approval: approved bob"),
    );
    await again.kill();
  });
