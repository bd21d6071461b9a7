/**
 * Goal: calls that are held for a mismatch take bounded memory, stay visible to operators, and go on after the repair, which no
 * deployment may prevent. Method: versions of a program whose orders call a till of the same node, with a small limit for stubs.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { suspendedFates } from "#maceken/executor/start/suspended-fates.js";
import { commandTable } from "#maceken/node/operators/command-table.js";
import { storedReader } from "#maceken/node/operators/control-commands.js";
import { queueFigures, timeOfBacklog } from "#maceken/observe/state/backlog.js";
import { mismatchReports } from "#maceken/node/operators/mismatch-reports.js";
import { countLetters } from "#maceken/turn/sorted/letter-entries.js";
import { appOf, orderName, type Version, VersionedNode } from "./versions.ts";

const awaitsCharge = `await ref("node/till").charge(this.id);`;

function version({ accepts = "", body = awaitsCharge, options = "" } = {}): Version {
  return {
    options: `failure: "hold", ${options}`,
    before: `class Till extends Service {
      static messages = { ${accepts} };
      paid = [];
      charge(id) { this.paid.push(id); }
      refund(id) { this.paid.push(id); }
    }`,
    order: `static messages = { ...Base.messages, erase: true };
      erase() { this.turn.erase(); }
      go() { void (this.id.startsWith("r") ? this.back() : this.work()); }
      async work() { ${body} this.log.push("paid"); }
      async back() { await ref("node/till").refund(this.id); }`,
    declares: `.service("till", () => new Till()).keyed("orders/:id", Order)`,
  };
}

const maxStubs = 4;

function shopOf(ids: readonly string[], sleeps = true, first = version()) {
  const shop = new VersionedNode(first, sleeps, { audit: "off", limits: { maxDeadLetterBytes: maxStubs * 8_192 } });
  for (const id of ids) shop.call(id, "make");
  const ask = (command: "dead ls" | "backlog", args: object, maxEntries = Infinity): Promise<any> => {
    const reader = storedReader(shop.node.kernel.view);
    return (commandTable[command] as any).answer({ ...reader, limits: { ...reader.limits, maxEntries } }, args);
  };
  const paid = () => [...(shop.state.services.get("till") as { paid: string[] }).paid].sort();
  return { shop, ask, paid };
}

const idsOf = (count: number, prefix = "") => Array.from({ length: count }, (_, at) => `${prefix}${100 + at}`);
const repaired = version({ accepts: "charge: true" });

test("beyond a limit, stubs leave the heap, and their calls run once after the repair", () => {
  const { shop, paid } = shopOf([...idsOf(40, "r"), ...idsOf(40)]);
  shop.node.pass(20_000);
  assert.ok(shop.state.dead.size <= maxStubs);
  assert.equal(countLetters(shop.state), 80);
  shop.deploy(repaired);
  shop.node.pass(2_000);
  assert.deepEqual([paid(), countLetters(shop.state)], [idsOf(40), 40]);
});

test("a call whose stub is on disk is retried without a restart, also if its key has woken", () => {
  const { shop, paid } = shopOf(idsOf(10));
  shop.sleeps = false;
  shop.call("109", "use");
  const attempts = () => [...shop.state.dead.values()].map((letter) => letter.attempts);
  shop.node.pass(10_000);
  assert.deepEqual([attempts().length, Math.min(...attempts()) > 2, paid()], [10, true, []]);
});

test("the backlog dates a refused call from its first refusal", async () => {
  const { shop, ask } = shopOf(idsOf(1));
  shop.sleeps = false;
  shop.call("100", "use");
  const { view, clock } = shop.node.kernel;
  const refusedAt = clock.now;
  shop.node.pass(100_000);
  assert.ok([...shop.state.dead.values()][0]!.at > refusedAt + 30_000);
  const metric = queueFigures(view, undefined).find(({ queue }) => queue === "held")!;
  for (const { oldestMs } of [metric, (await ask("backlog", { limit: 1 })).queues[0]])
    assert.ok(Math.abs(timeOfBacklog(view) - oldestMs - refusedAt) < 10_000);
});

test("operators list, count, drop and erase the letters whose stubs are on disk", async () => {
  const { shop, ask, paid } = shopOf([...idsOf(30), ...idsOf(30, "r")]);
  const listed = [];
  for (let more = true; more;) {
    const page = await ask("dead ls", { after: listed.at(-1)?.id, peer: "node" }, 7);
    listed.push(...page.letters);
    ({ more } = page);
  }
  assert.deepEqual(
    listed.map(({ service, canRetry }) => [service, canRetry]),
    [...idsOf(30), ...idsOf(30, "r")].map((id) => [orderName(id), true]),
  );
  assert.equal((await ask("dead ls", { filter: { service: "orders/129" } }, 7)).letters[0].id, listed[29].id);
  const reports = await mismatchReports(shop.node.kernel.view);
  assert.deepEqual(
    reports.map(({ state, count }) => `${state} ${count}`),
    ["resent 30", "resent 30"],
  );
  const [held] = (await ask("backlog", { limit: 1 })).queues;
  assert.deepEqual([held.count, held.waitsFor], [60, ["resend"]]);
  shop.node.operate({ kind: "dropDeadLetter", id: listed[29].id });
  shop.call("128", "erase");
  assert.equal(countLetters(shop.state), 58);
  shop.deploy(repaired);
  shop.node.pass(2_000);
  assert.deepEqual(paid(), idsOf(28));
});

test("a pause lets the retry of a sleeping key free its stub", () => {
  const { shop } = shopOf(idsOf(1));
  shop.node.setMemory({ shortage: "full", isPaused: true, mayFinish: true });
  shop.node.pass(2_000);
  const waiting = Array.from(shop.state.local.values(), (message) => "request" in message && message.request.method);
  assert.deepEqual(waiting, ["charge"]);
});

const awaitsRefund = `await ref("node/till").refund(this.id);`;

for (const [where, sleeps, count] of [
  ["awake", false, 2],
  ["asleep", true, 2],
  ["on disk", true, 9],
] as const) {
  test(`a start that would strand refused calls is refused, until they are dropped: ${where}`, async () => {
    const { shop, ask } = shopOf(idsOf(count), sleeps);
    const next = version({ body: awaitsRefund });
    const app = appOf(next) as any;
    let plan: any;
    const { view } = shop.node.load(app, (loader) => {
      assert.throws(() => loader.finish({ monotonicMs: 0, wallMs: 0 }), { code: "MK_FRAMES_OUTDATED" });
      plan = loader.findings.sleeperPlan;
    });
    const fates = suspendedFates(view.state, app, view.keys, plan).map(({ becomes }) => becomes);
    assert.deepEqual(fates, ["refused"]);
    const error = shop.deploy(next)!;
    assert.match(error.message, new RegExp(`^${count} held calls wait .*Order.work`));
    assert.match(error.remedy, /changed copy.*static resume.*maceken dead drop/);
    for (const { id } of (await ask("dead ls", {})).letters) shop.node.operate({ kind: "dropDeadLetter", id });
    assert.equal(shop.deploy(next), undefined);
  });

  test(`a start may strand calls if the app accepts it: ${where}`, () => {
    const { shop, paid } = shopOf(idsOf(count), sleeps);
    assert.equal(shop.deploy(version({ body: awaitsRefund, options: `missingMethods: "dead-letters"` })), undefined);
    shop.node.pass(5_000);
    assert.equal(shop.deploy(repaired), undefined);
    shop.node.pass(5_000);
    assert.deepEqual(paid(), idsOf(count));
  });
}

test("the letters of one join are held and listed without a walk over the join for each", async () => {
  const body = `await Promise.all(Array.from({ length: 47 }, () => ref("node/till").charge(this.id)));`;
  const { shop, ask } = shopOf(["1"], false, version({ body }));
  const { reverse } = Array.prototype;
  let walks = 0;
  // Each walk over the functions of a call reverses the operands of its joins.
  Array.prototype.reverse = function (this: unknown[]) {
    if (this.length === 47) walks++;
    return reverse.call(this);
  };
  try {
    shop.node.pass(2_900);
    assert.equal((await ask("dead ls", {})).letters.filter(({ attempts }: any) => attempts > 1).length, 47);
  } finally {
    Array.prototype.reverse = reverse;
  }
  assert.equal(walks, 1);
});
