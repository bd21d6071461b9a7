/**
 * F28, a peer that never acknowledges: what may wait for it is bounded. Method: simulated nodes with small quotas, one of them away.
 * Requests from outside that send to it are refused at half the quota, all others go on, and work that the node has taken on has the other
 * half; sends throw at the whole of it, answers and peers' messages are exempt, two full nodes do not wait for each other, and everything
 * goes on by itself when the peer is back.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { app, ref, Service, type Messages, type Outcome, type Ref } from "#maceken/index.js";
import { codeOf, TestWorld, type TestNode } from "../lib/test-world.ts";
import { upTo } from "../lib/services.ts";

class Talker extends Service {
  static readonly messages: Messages<Talker> = {
    tell: true,
    tellMany: true,
    hear: true,
    echo: true,
    ask: true,
    heardCount: true,
    startTelling: true,
    tellLater: true,
    tellAfter: true,
  };
  heard: number[] = [];
  refused: string[] = [];
  answers = 0;
  told = 0;
  other: Ref<Talker>;

  constructor(other: string) {
    super();
    this.other = ref<Talker>(`${other}/talker`);
  }
  tell(bytes: number) {
    this.other.hear(++this.told, "x".repeat(bytes));
    return this.told;
  }
  async tellLater(bytes: number) {
    await this.other.hear(++this.told, "x".repeat(bytes));
  }
  async tellAfter(ms: number, bytes: number) {
    await this.turn.sleep(ms);
    return this.tell(bytes);
  }
  /** As many as fit: the handler decides what a full outbox means to it. */
  tellMany(count: number, bytes: number) {
    for (let i = 0; i < count; i++) {
      try {
        this.other.hear(this.told + 1, "x".repeat(bytes));
        this.told++;
      } catch (error) {
        this.refused.push((error as { code: string }).code);
        return i;
      }
    }
    return count;
  }
  hear(number: number, _text: string) {
    this.heard.push(number);
  }
  echo(text: string) {
    return text;
  }
  ask(bytes: number) {
    this.turn.when(this.other.echo("x".repeat(bytes)), this.onAnswer);
  }
  private onAnswer(outcome: Outcome<unknown>) {
    if (outcome.ok) this.answers++;
  }
  private tellOne(bytes: number) {
    this.tell(bytes);
  }
  heardCount() {
    return this.heard.length;
  }
  /** Work that comes from the node itself, every 10 ms. */
  startTelling(bytes: number) {
    this.turn.every(this.tellOne, 10, bytes);
  }
}

const limits = { outboxQuotaBytes: 20_000, retryDelaysMs: [1] };
const softBytes = 10_000;
const talker = (other: string) => app({ version: 1 }).service("talker", () => new Talker(other));

function world() {
  const test = new TestWorld();
  const a = test.node("a", talker("b"), ["b"], limits);
  const b = test.node("b", talker("a"), ["a"], limits);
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
    while (taken < 100 && codeOf(a.call("talker.tell", [900])) === "ok") taken++;
    assert.ok(taken >= 9 && taken <= 12, `${taken} requests were taken`);
    const refusal = a.call("talker.tell", [900]) as Extract<Outcome<unknown>, { ok: false }>;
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
    assert.equal(codeOf(a.call("talker.tellLater", [900])), "MK_OUTBOX_FULL", "an async handler's too");
    assert.equal(codeOf(a.call("talker.tell", [900], { key: "kept" })), "MK_OUTBOX_FULL");
    assert.equal(codeOf(a.call("talker.heardCount")), "ok");
    assert.equal(a.kernel.heldBack, undefined);
    // A restart does not open the gate.
    a.restart();
    assert.equal(codeOf(a.call("talker.tell", [900])), "MK_OUTBOX_FULL");
    assert.equal(codeOf(a.call("talker.heardCount")), "ok");
    back(test, b);
    test.pass(5_000);
    assert.equal(a.call("talker.tell", [900], { key: "kept" }).value, taken + 1);
    test.pass(5_000);
    assert.deepEqual(b.service<Talker>("talker").heard, upTo(taken + 1));
    assert.match(a.node.notes.at(-1)!.message, /accepted again/);
  });

  it("F28: makes a send throw at the whole quota, inside the turn, and what one turn sends counts together", () => {
    const { test, a, b } = world();
    away(test, b);
    const fitted = a.value("talker.tellMany", 1000, 900) as number;
    assert.ok(fitted >= 18 && fitted <= 22, `${fitted} messages fitted`);
    assert.deepEqual(a.service<Talker>("talker").refused, ["MK_OUTBOX_FULL"]);
    back(test, b);
    test.pass(10_000);
    assert.deepEqual(b.service<Talker>("talker").heard, upTo(fitted));
  });

  it("F28: leaves what the node has taken on the other half: a call that waited sends, and is answered", () => {
    const { test, a, b } = world();
    away(test, b);
    const waiting = a.ask("talker.tellAfter", [100, 900]);
    test.pass(50);
    while (codeOf(a.call("talker.tell", [900])) === "ok");
    test.pass(100);
    assert.equal(codeOf(a.answerOf(waiting)!), "ok");
    const { length } = a.kernel.channels.get("b")!.outbox;
    back(test, b);
    test.pass(5_000);
    assert.deepEqual(b.service<Talker>("talker").heard, upTo(length));
  });

  it("F28: lets a call that waited stay where it was while the whole quota is used, and go on when there is room", () => {
    const { test, a, b } = world();
    const waiting = a.ask("talker.tellAfter", [100, 900]);
    test.pass(50);
    away(test, b);
    const fitted = a.value("talker.tellMany", 1000, 900) as number;
    test.pass(5_000);
    assert.equal(a.answerOf(waiting), undefined);
    back(test, b);
    test.pass(5_000);
    assert.deepEqual(a.answerOf(waiting), { ok: true, value: fitted + 1 });
    assert.deepEqual(b.service<Talker>("talker").heard, upTo(fitted + 1));
  });

  it("lets requests wait at the peer that sends them while a node has no memory for them; answers are heard", () => {
    const { test, a, b } = world();
    b.ask("talker.ask", [10]);
    test.world.lackMemory(b.node, "it is full");
    test.pass(50);
    assert.equal(b.service<Talker>("talker").answers, 1);
    for (let i = 0; i < 5; i++) assert.equal(codeOf(a.call("talker.tell", [900])), "ok");
    const refused = b.call("talker.heardCount") as Extract<Outcome<unknown>, { ok: false }>;
    assert.deepEqual([codeOf(refused), refused.error.message], ["MK_HELD_BACK", "it is full"]);
    assert.deepEqual(b.service<Talker>("talker").heard, []);
    test.world.lackMemory(b.node, undefined);
    test.pass(50);
    assert.deepEqual(b.service<Talker>("talker").heard, upTo(5));
    assert.equal(b.value("talker.heardCount"), 5);
  });

  it("F28: never grows beyond the quota, whatever the node does by itself, and loses nothing that it took", () => {
    const { test, a, b } = world();
    a.call("talker.startTelling", [900]);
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

  it("F28: is heard all the same: two nodes that are full for each other drain each other, answers are exempt", () => {
    const { test, a, b } = world();
    away(test, b);
    a.call("talker.tellMany", [1000, 900]);
    a.restart();
    away(test, a);
    back(test, b);
    b.call("talker.ask", [5_000]);
    b.call("talker.tellMany", [1000, 900]);
    assert.equal(codeOf(b.call("talker.tell", [900])), "MK_OUTBOX_FULL");
    back(test, a);
    test.pass(20_000);
    for (const node of [a, b]) {
      const { heard } = node.service<Talker>("talker");
      assert.ok(heard.length > 10);
      assert.deepEqual(heard, upTo(heard.length));
      assert.equal(node.kernel.outboxes.crowded.size, 0);
    }
    assert.equal(b.service<Talker>("talker").answers, 1);
  });
});
