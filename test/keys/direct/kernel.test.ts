/** Goal: what direct calls and unique lists do to sleepers, records and upgrades. Method: one kernel with real sorted files. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, direct, list, type Messages, Service } from "#maceken/index.js";
import type { KernelLimits } from "#maceken/kernel/contract/kernel-options.js";
import { listFigures } from "#maceken/observe/state/key-figures.js";
import { KernelOnFiles } from "../../lib/kernel-on-files.ts";

const seen = { runs: 0 };
const range = (count: number) => Array.from({ length: count }, (_, at) => `${at}`);

class User extends Service {
  static readonly messages: Messages<User> = { set: { creates: true }, get: { readOnly: true }, leave: true };
  static lists: any;
  name = "";
  constructor(_id: string) {
    super();
  }
  upgraded() {
    this.name = this.name.replace(/^old /, "");
  }
  set(name: string) {
    this.name = name;
  }
  get() {
    return this.name.slice(0, 10);
  }
  leave() {
    this.turn.erase();
  }
}

class Site extends Service {
  static readonly messages: Messages<Site> = { set: true, get: { readOnly: true }, raffle: true };
  set(ids: string[], name: string) {
    seen.runs++;
    for (const id of ids.splice(0)) direct(User, id).set(name.replace("#", id));
  }
  get(ids: string[]) {
    return ids.map((id) => direct(User, id).get()).join();
  }
  raffle(count: number) {
    seen.runs++;
    for (const _ of range(5)) direct(User, this.turn.choose(range(count))).set("winner");
  }
}

const plain = list((user: User) => ({ group: [user.name.slice(0, 10)], row: null }));
const unique = list((user: User) => ({ group: [user.name.slice(0, 10)], row: null }), { unique: true });

function siteOf(version: number, byName = plain) {
  User.lists = { byName };
  return app({ version, parts: false })
    .keyed("users/:id", User)
    .service("site", () => new Site());
}

function start(count: number, name: string, limits: Partial<KernelLimits> = {}) {
  const control = { sleeps: true, drawn: 0 };
  const random = () => (++control.drawn * 0.618_033_988) % 1;
  const node = new KernelOnFiles(siteOf(1), { sleepsNow: () => control.sleeps, limits, audit: "off", random });
  for (let from = 0; from < count; from += 100) node.call("site.set", [range(count).slice(from, from + 100), name]);
  assert.equal(node.kernel.state.keyed!.size, 0);
  control.sleeps = false;
  seen.runs = 0;
  return Object.assign(node, { control });
}

test("a join wakes nothing and writes no record", () => {
  const node = start(30, "n#");
  const { executed } = node.kernel;
  assert.equal(node.call("site.get", [["3", "17", "3"]]), "n3,n17,n3");
  assert.deepEqual([node.kernel.executed, node.kernel.state.keyed!.size], [executed, 0]);
});

test("a turn that writes to sleepers runs once, and leaves them asleep", () => {
  const node = start(100, "n#");
  node.call("site.set", [range(50), "m#"]);
  assert.deepEqual([seen.runs, node.kernel.state.keyed!.size], [1, 0]);
  node.restart();
  assert.equal(node.call("site.get", [["0", "49", "50"]]), "m0,m49,n50");
});

/** The sleepers are too large for a visit, so a write wakes them. */
function startLarge(count: number) {
  return start(count, "n#".padEnd(17_000));
}

test("large sleepers wake in the turn, and a try after a slow read gets its arguments unchanged", () => {
  const node = startLarge(100);
  node.call("site.set", [range(50), "m#"]);
  assert.deepEqual([seen.runs, node.kernel.state.keyed!.size], [1, 50]);
  node.files.isSlow = true;
  node.call("site.set", [range(100), "k#"]);
  assert.equal(node.call("site.get", [["0", "99"]]), "k0,k99");
});

test("a turn that chooses sleepers at random runs once", () => {
  const node = startLarge(200);
  node.call("site.raffle", [200]);
  assert.deepEqual([seen.runs, node.kernel.state.keyed!.size], [1, 5]);
});

test("a turn loads at most a quarter of the memory for awake keys, and always one key", () => {
  const node = start(4, "x".repeat(30_000), { awakeBytes: 280_000 });
  assert.equal(node.call("site.get", [range(2)]), "xxxxxxxxxx,xxxxxxxxxx");
  assert.equal(node.call("site.get", [range(3)]), "MK_DIRECT_REFUSED");
  assert.equal(node.call("site.set", [range(4), "y"]), "MK_DIRECT_REFUSED");
  assert.equal(node.call("site.get", [["0"]]), "xxxxxxxxxx");
  assert.equal(start(1, "x".repeat(30_000), { awakeBytes: 1_000 }).call("site.get", [["0"]]), "xxxxxxxxxx");
});

test("callees that are due for an upgrade wake first, even for a read", () => {
  const node = start(300, "old #");
  node.restart(siteOf(2), { settles: false });
  const answer = node.ask("site.get", [["299", "298"]]);
  node.settleUntil(() => answer() !== undefined);
  assert.deepEqual(answer(), { ok: true, value: "299,298" });
});

test("a list that becomes unique keeps its duplicates and reports them until they are gone, and nobody can join them", () => {
  const node = start(1_200, "n#");
  const hasDuplicates = () => listFigures(node.kernel.view, "users.byName").hasDuplicates === true;
  node.control.sleeps = true;
  node.call("site.set", [["1", "2", "3"], "a"]);
  node.call("site.set", [["4", "5"], "z"]);
  node.restart(siteOf(1, unique));
  assert.ok(hasDuplicates());
  assert.match(String(node.call("site.set", [["6"], "z"])), /already has this value/);
  for (const [id, stays] of [
    ["1", true],
    ["2", true],
    ["4", false],
  ] as const) {
    assert.equal(node.call("site.set", [["3"], "a"]), undefined);
    node.call(`users.--${id}.leave`);
    assert.equal(hasDuplicates(), stays);
    node.restart();
    assert.equal(hasDuplicates(), stays);
  }
  assert.equal(node.kernel.state.lists!.get("users.byName")!.duplicates, undefined);
});

test("an upgrade that makes a duplicate is reported, and not rejected", () => {
  const node = start(3, "n#");
  node.restart(siteOf(1, unique));
  node.call("site.set", [["0"], "old n1"]);
  node.restart(siteOf(2, unique));
  assert.equal(node.call("site.get", [range(2)]), "n1,n1");
  assert.equal(listFigures(node.kernel.view, "users.byName").hasDuplicates, true);
});
