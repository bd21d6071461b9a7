/**
 * Goal: after a restore, a call goes on exactly if both nodes still have it. It never gets the answer of another, and its request never runs
 * twice. Method: systems under test in which the shop's orders wait for the depot's parcels.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { idsOf, open } from "./pair.ts";
import { ways } from "./trade.ts";
import { partOf } from "maceken";
import { WaitingReplies } from "#maceken/turn/running/waiting-replies.js";

for (const parts of [1, 2])
  for (const restored of [["shop"], ["depot"], ["shop", "depot"]] as const)
    test(`calls of every kind go on after a restore of ${restored.join(" and ")}, in ${parts} part(s)`, async () => {
      await using pair = await open({ parts });
      for (const way of ways) await pair.place(idsOf(way, 2), way);
      const backups = restored.map((name) => pair.system.backup(name));
      await pair.place(idsOf("lost", 8));
      for (const [at, name] of restored.entries()) await pair.restore(name, backups[at]);
      // A restored shop gives the numbers of the lost calls to these.
      await pair.place(idsOf("new", 8));
      await pair.deliver(idsOf("lost", 8));
      pair.expect(idsOf("new", 8), "waiting");
      const kept = [...ways.flatMap((way) => idsOf(way, 2)), ...idsOf("new", 8)];
      await pair.deliver(kept);
      pair.expect(kept, "delivered");
      if (restored.length === 1 && restored[0] === "depot") pair.expect(idsOf("lost", 8), "MK_PEER_LOST");
    });

test("an answer from the outage is sent again, one that was acknowledged in lost turns fails its call, and one note counts them", async () => {
  await using pair = await open();
  await pair.place(["open", "outage", "acknowledged"]);
  const backup = pair.system.backup("shop");
  await pair.deliver(["acknowledged"]);
  pair.system.crash("shop", { downMs: "1 d" });
  await pair.deliver(["outage"]);
  await pair.restore("shop", backup);
  pair.expect(["open"], "waiting");
  pair.expect(["outage"], "delivered");
  pair.expect(["acknowledged"], "MK_PEER_LOST");
  assert.deepEqual(pair.letters("depot"), []);
  assert.deepEqual(
    pair.notes.filter((note) => /^shop: .*MK_PEER_LOST/.test(note)),
    [
      "shop: the open calls to depot are compared: 2 go on, 1 get MK_PEER_LOST; depot has sent 1 of their answers again",
    ],
  );
});

test("the error names the node that was restored", async () => {
  await using pair = await open();
  const depot = pair.system.backup("depot");
  await pair.place(["first"]);
  const shop = pair.system.backup("shop");
  await pair.deliver(["first"]);
  await pair.restore("shop", shop);
  assert.match(pair.order("first").error.message, /^shop was restored from a backup before it got an answer to depot/);
  await pair.place(["second"]);
  await pair.restore("depot", depot);
  assert.match(pair.order("second").error.message, /^depot restarted with other data/);
});

test("a restored callee keeps the answers that it gives before the first contact, as far as dead letters have room", async () => {
  await using pair = await open({ limits: { maxDeadLetters: 4 } });
  await pair.place(idsOf("o", 8));
  const backup = pair.system.backup("depot");
  const heal = pair.system.partition("shop", "depot");
  await pair.restore("depot", backup);
  for (const id of idsOf("o", 8)) await pair.deliver([id]);
  assert.equal(pair.letters("depot").length, 4);
  heal();
  await pair.system.advance("1 min");
  pair.expect(idsOf("o", 4), "delivered");
  pair.expect(idsOf("o", 8).slice(4), "MK_PEER_LOST");
  assert.deepEqual(pair.letters("depot"), []);
});

test("a request that has arrived leaves no dead letter, and one that has not is never sent again", async () => {
  await using pair = await open();
  let heal = pair.system.partition("shop", "depot");
  await pair.place(["arrived"]);
  const backup = pair.system.backup("shop");
  heal();
  await pair.system.advance("1 min");
  await pair.restore("shop", backup);
  assert.deepEqual(pair.letters("shop"), []);
  heal = pair.system.partition("shop", "depot");
  await pair.place(["unsent"]);
  await pair.restore("shop", pair.system.backup("shop"));
  pair.expect(["unsent"], "waiting");
  heal();
  await pair.system.advance("1 min");
  await pair.deliver(["arrived"]);
  pair.expect(["arrived"], "delivered");
  pair.expect(["unsent"], "MK_PEER_LOST");
  assert.deepEqual([pair.letters("shop").length, pair.system.read("depot/parcels")("unsent")], [1, undefined]);
});

test("a backup from another line of restores gets no answer of a call with the same number", async () => {
  await using pair = await open();
  await pair.place(["common"]);
  const first = pair.system.backup("shop");
  await pair.place(idsOf("left", 10));
  const left = pair.system.backup("shop");
  await pair.restore("shop", first);
  await pair.place(idsOf("right", 10));
  await pair.restore("shop", left);
  await pair.deliver(idsOf("right", 10));
  pair.expect(idsOf("left", 10), "waiting");
  await pair.deliver(["common", ...idsOf("left", 10)]);
  pair.expect(["common", ...idsOf("left", 10)], "delivered");
});

test("a request that a guard has dropped fails, and one that is held goes on waiting", async () => {
  await using pair = await open();
  await pair.place(["dropped"], "dropped");
  await pair.place(["held"], "buggy");
  await pair.restore("shop", pair.system.backup("shop"));
  pair.expect(["dropped"], "MK_PEER_LOST");
  pair.expect(["held"], "waiting");
  assert.equal(pair.letters("depot").length, 1);
});

test("the error of a call that has outlasted a restore never says that it did not run", async () => {
  await using pair = await open();
  await pair.place(["usual"], "unknown");
  assert.equal(pair.order("usual").error.certainlyDidNotRun, true);
  const heal = pair.system.partition("shop", "depot");
  await pair.place(["old"], "unknown");
  const shop = pair.system.backup("shop");
  heal();
  await pair.system.waitUntil(() => pair.order("old").status !== "waiting");
  await pair.restore("shop", shop);
  pair.expect(["old"], pair.order("usual").status);
  assert.equal(pair.order("old").error.certainlyDidNotRun, false);
});

test("a request that was on its way through part 0 in the backup is not sent again", async () => {
  await using pair = await open({ parts: 2 });
  const ids = idsOf("o", 6);
  const [inFirst, inSecond] = [0, 1].map((part) => ids.filter((id) => partOf(id, 2) === part));
  pair.system.crash("shop", { key: inFirst![0], downMs: "5 s" });
  await pair.place(inSecond!);
  const backup = pair.system.backup("shop");
  await pair.system.advance("1 min");
  await pair.restore("shop", backup);
  pair.expect(inSecond!, "MK_PEER_LOST");
  assert.equal(pair.letters("shop").length, inSecond!.length);
  const later = idsOf("later", 6);
  await pair.place(later);
  await pair.deliver(later);
  pair.expect(later, "delivered");
});

for (const [failures, status] of [
  [1, "waiting"],
  [Infinity, "MK_PEER_LOST"],
] as const)
  test(`if the turn of a reply fails ${failures === 1 ? "once, the calls go on" : "at each try, the calls fail"}`, async (t) => {
    await using pair = await open();
    await pair.place(["o"]);
    const { nextOf } = WaitingReplies.prototype;
    const tries = t.mock.fn();
    WaitingReplies.prototype.nextOf = function (this: WaitingReplies, ...args) {
      if (args[0] !== "depot") return nextOf.apply(this, args);
      tries();
      // The last argument tells a question from the batch that fails the calls.
      if (args[3] === 250 && tries.mock.callCount() <= failures) throw new Error("a planted failure");
      return nextOf.apply(this, args);
    };
    t.after(() => void (WaitingReplies.prototype.nextOf = nextOf));
    await pair.restore("shop", pair.system.backup("shop"));
    assert.ok(tries.mock.callCount() > 1);
    assert.equal(pair.question(), undefined);
    pair.expect(["o"], status);
    const parked = pair.system.deadLetters("shop").filter(({ error }: { error: string }) => error.includes("planted"));
    assert.equal(parked.length, failures === 1 ? 0 : 1);
  });
