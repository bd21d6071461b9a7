/**
 * F28, a peer that never acknowledges: what may wait for it is bounded. Method: simulated nodes with small quotas, one of them away.
 * Requests from outside that send to it are refused at half the quota, all others go on, and work that the node has taken on has the other
 * half; sends throw at the whole of it, answers and peers' messages are exempt, two full nodes do not wait for each other, and everything
 * goes on by itself when the peer is back.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { Outcome } from "#maceken/index.js";
import { codeOf, TestWorld, type TestNode } from "../lib/test-world.ts";
import { appOf, Echo, Relay, script, Scripted, Talker, upTo } from "../lib/services.ts";

/** The scripts keep the talker of their node. */
const tell = script(({ kept: talker }, node: string) => talker.tell(node, 1, 900));
/** Returns how many fitted, and the error that stopped it: the handler decides what a full outbox means to it. */
const tellMany = script((self, node: string) => {
  for (let i = 0; i < 1000; i++) {
    try {
      self.run(tell, node);
    } catch (error) {
      // The talker has counted the message that was refused.
      self.kept.told--;
      return [i, (error as { code: string }).code];
    }
  }
  return [1000];
});

const limits = { outboxQuotaBytes: 20_000, retryDelaysMs: [1] };
const softBytes = 10_000;
const talkers = appOf({ talker: Talker, relay: Relay, echo: Echo }).service(
  "scripts",
  ({ talker }) => new Scripted(talker),
);
/** The arguments of `Talker.tell` for one long message. */
const toA = ["a", 1, 900];
const toB = ["b", 1, 900];

function world() {
  const test = new TestWorld();
  const a = test.node("a", talkers, ["b"], limits);
  const b = test.node("b", talkers, ["a"], limits);
  test.pass(50);
  return { test, a, b };
}

function away({ world }: TestWorld, { node }: TestNode): void {
  node.staysDown = true;
  world.crash(node, "all");
}

function back({ world }: TestWorld, { node }: TestNode): void {
  node.staysDown = false;
  world.start(node);
}

describe("a peer that never acknowledges", () => {
  it("F28: has requests refused that send to it, from half the quota on, and no others; they are taken again when it is back", () => {
    const { test, a, b } = world();
    away(test, b);
    let taken = 0;
    while (taken < 100 && codeOf(a.call("talker.tell", toB)) === "ok") taken++;
    assert.ok(taken >= 9 && taken <= 12, `${taken} requests were taken`);
    const refusal = a.call("talker.tell", toB) as Extract<Outcome<unknown>, { ok: false }>;
    assert.equal(codeOf(refusal), "MK_OUTBOX_FULL");
    assert.match(refusal.error.message, /^b\/talker.hear: too many messages are waiting for b/);
    assert.equal((refusal.error as { retriable?: boolean }).retriable, true);
    assert.deepEqual(
      a.node.notes.filter(({ level }) => level !== "info").map(({ code }) => code),
      ["MK_OUTBOX_FULL"],
      "noted once",
    );
    const told = () => a.service<Talker>("talker").told;
    assert.equal(told(), taken, "the refused turn is undone");
    assert.equal(
      codeOf(a.call("relay.call", ["b/talker.hear", 0, "x".repeat(900)])),
      "MK_OUTBOX_FULL",
      "an async handler's too",
    );
    assert.equal(codeOf(a.call("talker.tell", toB, { key: "kept" })), "MK_OUTBOX_FULL");
    assert.equal(codeOf(a.call("talker.look")), "ok");
    assert.equal(a.kernel.heldBack, undefined);
    // A restart does not open the gate.
    a.restart();
    assert.equal(codeOf(a.call("talker.tell", toB)), "MK_OUTBOX_FULL");
    assert.equal(codeOf(a.call("talker.look")), "ok");
    back(test, b);
    test.pass(5_000);
    assert.equal(a.call("talker.tell", toB, { key: "kept" }).value, taken + 1);
    test.pass(5_000);
    assert.deepEqual(b.service<Talker>("talker").heard, upTo(taken + 1));
    assert.match(a.node.notes.at(-1)!.message, /accepted again/);
  });

  it("F28: makes a send throw at the whole quota, inside the turn, and what one turn sends counts together", () => {
    const { test, a, b } = world();
    away(test, b);
    const [fitted, code] = a.value("scripts.run", tellMany, "b") as [number, string];
    assert.ok(fitted >= 18 && fitted <= 22, `${fitted} messages fitted`);
    assert.equal(code, "MK_OUTBOX_FULL");
    back(test, b);
    test.pass(10_000);
    assert.deepEqual(b.service<Talker>("talker").heard, upTo(fitted));
  });

  it("F28: is not waited for by a turn that alone exceeds the quota", () => {
    const { test, a, b } = world();
    const tooMany = ["b", 30, 900];
    const refusal = a.call("talker.tell", tooMany) as Extract<Outcome<unknown>, { ok: false }>;
    assert.match(refusal.error.message, /this turn alone sends more to b than its outbox holds/);
    b.call("relay.ask", ["a/talker.tell", ...tooMany]);
    test.pass(5_000);
    assert.deepEqual([a.kernel.state.dead.size, a.service<Talker>("talker").told], [1, 0]);
  });

  it("F28: leaves what the node has taken on the other half: a call that waited sends, and is answered", () => {
    const { test, a, b } = world();
    away(test, b);
    const waiting = a.ask("scripts.runAfter", [100, tell, "b"]);
    test.pass(50);
    while (codeOf(a.call("talker.tell", toB)) === "ok");
    test.pass(100);
    assert.equal(codeOf(a.answerOf(waiting)!), "ok");
    const { length } = a.kernel.channels.get("b")!.outbox;
    back(test, b);
    test.pass(5_000);
    assert.deepEqual(b.service<Talker>("talker").heard, upTo(length));
  });

  it("F28: lets a call that waited stay where it was while the whole quota is used, and go on when there is room", () => {
    const { test, a, b } = world();
    const waiting = a.ask("scripts.runAfter", [100, tell, "b"]);
    test.pass(50);
    away(test, b);
    const [fitted] = a.value("scripts.run", tellMany, "b") as [number];
    test.pass(5_000);
    assert.equal(a.answerOf(waiting), undefined);
    back(test, b);
    test.pass(5_000);
    assert.deepEqual(a.answerOf(waiting), { ok: true, value: fitted + 1 });
    assert.deepEqual(b.service<Talker>("talker").heard, upTo(fitted + 1));
  });

  it("lets requests wait at the peer that sends them while a node has no memory for them; answers are heard", () => {
    const { test, a, b } = world();
    b.ask("relay.ask", ["a/echo.echo", "x"]);
    test.world.lackMemory(b.node, "it is full");
    test.pass(50);
    assert.deepEqual(b.service<Relay>("relay").outcomes.map(codeOf), ["ok"]);
    for (let i = 0; i < 5; i++) assert.equal(codeOf(a.call("talker.tell", toB)), "ok");
    const refused = b.call("talker.look") as Extract<Outcome<unknown>, { ok: false }>;
    assert.deepEqual([codeOf(refused), refused.error.message], ["MK_HELD_BACK", "it is full"]);
    assert.deepEqual(b.service<Talker>("talker").heard, []);
    test.world.lackMemory(b.node, undefined);
    test.pass(50);
    assert.deepEqual(b.service<Talker>("talker").heard, upTo(5));
    assert.equal((b.value("talker.look") as Talker).heard.length, 5);
  });

  it("F28: never grows beyond the quota, whatever the node does by itself, and loses nothing that it took", () => {
    const { test, a, b } = world();
    a.call("scripts.run", [script(({ turn, run }) => void turn.every(run, 10, tell, "b"))]);
    away(test, b);
    for (let i = 0; i < 10; i++) test.pass(500);
    const { weightBytes } = a.kernel.channels.get("b")!.outbox;
    assert.ok(weightBytes > softBytes && weightBytes <= limits.outboxQuotaBytes + 1_000, `${weightBytes} bytes`);
    const { told } = a.service<Talker>("talker");
    back(test, b);
    test.pass(5_000);
    const { heard } = b.service<Talker>("talker");
    assert.deepEqual(heard, upTo(heard.length));
    assert.ok(heard.length > told, "what could not be sent was tried again when there was room");
    assert.equal(a.kernel.state.dead.size, 0);
    assert.ok(a.kernel.channels.get("b")!.outbox.weightBytes <= softBytes);
  });

  it("F28: has its acknowledgements read, although they are behind its messages that wait for room in the outbox", () => {
    const test = new TestWorld();
    const a = test.node("a", talkers, ["b"]);
    const b = test.node("b", talkers, ["a"], { ...limits, inboxMemoryBytes: 2_000 });
    test.pass(50);
    away(test, b);
    for (let i = 0; i < 20; i++) a.call("relay.tell", ["b/talker.tell", ...toA, "x".repeat(900)]);
    away(test, a);
    back(test, b);
    const [fitted] = b.value("scripts.run", tellMany, "a") as [number];
    back(test, a);
    test.pass(20_000);
    assert.deepEqual(a.service<Talker>("talker").heard, upTo(fitted + 20));
  });

  it("F28: is heard all the same: two nodes that are full for each other drain each other, answers are exempt", () => {
    const { test, a, b } = world();
    away(test, b);
    a.call("scripts.run", [tellMany, "b"]);
    a.restart();
    away(test, a);
    back(test, b);
    b.call("relay.ask", ["a/echo.echo", "x".repeat(5_000)]);
    b.call("scripts.run", [tellMany, "a"]);
    assert.equal(codeOf(b.call("talker.tell", toA)), "MK_OUTBOX_FULL");
    back(test, a);
    test.pass(20_000);
    for (const node of [a, b]) {
      const { heard } = node.service<Talker>("talker");
      assert.ok(heard.length > 10);
      assert.deepEqual(heard, upTo(heard.length));
      assert.equal(node.kernel.outboxes.crowded.size, 0);
    }
    assert.deepEqual(b.service<Relay>("relay").outcomes.map(codeOf), ["ok"]);
  });
});
