/**
 * Goal: the keys that an upgrade has to change are woken once, also over kills, and a key that cannot wake loses nothing and harms no other.
 * Method: versions of a program follow each other on one kernel, whose keys sleep at every chance.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { countDueKeys } from "#maceken/turn/sorted/code-tags.js";
import { shown } from "../../lib/kernel-on-files.ts";
import { at, back, day, Killed, logsFrom, orderName, type Version, VersionedNode } from "./versions.ts";

function shopWith(count: number, first: string | Version = "", limits = {}): { shop: VersionedNode; all: string[] } {
  const shop = new VersionedNode(first, true, { limits });
  const all = Array.from({ length: count }, (_, id) => `${id}`);
  for (const id of all) shop.node.ask(`${orderName(id)}.make`);
  shop.node.settle();
  return { shop, all };
}

describe("The background pass", () => {
  it("is not needed for constant fields, and reading such keys writes nothing", () => {
    const { shop } = shopWith(3);
    shop.deploy("plan = 1;");
    assert.match(shop.notes("info").join(), /Order: new plan \(in 3 sleeping keys\)/);
    const { executed } = shop.node.kernel;
    assert.deepEqual([shop.call("0", "show").plan, shop.node.kernel.executed], [1, executed]);
    assert.equal(shop.node.kernel.sleep!.wokenCount, 0);
    for (const id of ["0", "1", "2"]) shop.call(id, "use");
    shop.deploy("plan = 1;");
    assert.deepEqual([shop.state.sleep!.eras, shop.notes("info")], [undefined, []]);
  });

  it("survives kills and a second upgrade, and upgrades each key once for what it has missed", () => {
    const { shop, all } = shopWith(60, "", { turnsPerStep: 7 });
    shop.deployAndKill(at(2, logsFrom), 20);
    shop.deployAndKill(at(2, logsFrom), 20);
    assert.equal(shop.deploy(at(3, logsFrom)), undefined);
    const logs = new Set(all.map((id) => shop.call(id, "show").log.join()));
    assert.deepEqual([logs, shop.state.sleep!.pass], [new Set(["1,2", "1"]), undefined]);
    assert.equal(shop.notes("info").at(-1), "all sleeping keys are upgraded");
  });

  it("is not needed for keys that got new fields in bulk while they were awake", () => {
    const awake = new VersionedNode("", false, { audit: "off" });
    for (let id = 0; id < 1_000; id++) awake.node.ask(`${orderName(`${id}`)}.make`);
    awake.node.settle();
    awake.sleeps = true;
    awake.deploy("tags = []; meta = {}; use() { this.tags.push(1); }");
    assert.deepEqual([awake.state.grown!.length, awake.state.keyed!.size], [1, 0]);
    awake.call("7", "use");
    awake.deploy("tags = []; meta = {}; more = 1;");
    const tags = ["7", "8"].map((id) => awake.call(id, "show").tags);
    assert.deepEqual([tags, awake.state.sleep!.pass], [[[1], []], undefined]);
  });

  it("leaves room for the dead letters of failures", () => {
    const timer = "go() { this.turn.schedule(this.ring, 1e9); }";
    const { shop } = shopWith(9, `${timer} ring() {}`, { maxDeadLetters: 10 });
    shop.deploy(at(2, timer, { options: `missingMethods: "dead-letters"` }));
    assert.deepEqual([shop.state.dead.size, countDueKeys(shop.state)], [5, 4]);
  });
});

describe("A key whose upgrade throws", () => {
  const throws = `upgraded(from) { this.log.push(from); if (this.id === "1") throw new Error("bad data"); }`;
  const retryAll = ({ node, state }: VersionedNode): void => {
    for (const id of [...state.dead.keys()]) node.operate({ kind: "retryDeadLetter", id });
  };

  it("keeps its image, stops no other key, and is upgraded by the repaired code", () => {
    const { shop, all } = shopWith(30);
    assert.equal(shop.deploy(at(2, throws)), undefined);
    const cause = "the key orders/1 cannot wake: upgraded(1) threw Error: bad data";
    assert.deepEqual(shop.notes("error"), [
      `MK_UPGRADE_FAILED: ${cause}`,
      "1 sleeping key could not be upgraded. The next start tries again",
    ]);
    assert.deepEqual([shop.state.dead.size, countDueKeys(shop.state), shop.state.sleep!.pass!.woken], [0, 1, 29]);
    for (const method of ["use", "show"]) {
      const outcome = shop.node.ask(`${orderName("1")}.${method}`);
      shop.node.settle();
      assert.deepEqual([shown(outcome()), outcome()!.error!.message], ["MK_UPGRADE_FAILED", cause]);
    }
    assert.match(shop.deploy(at(3, ""))!.message, /Order\.upgraded\(1\) has yet to run in 1 sleeping key/);
    shop.deploy(at(2, logsFrom));
    assert.deepEqual(new Set(all.map((id) => shop.call(id, "show").log.join())), new Set(["1"]));
  });

  it("or ends the process, also for its timer, causes no crash loop", () => {
    const order = `go() { this.turn.schedule(this.ring, 1000); } ring() { this.log.push("rang"); }`;
    const { shop } = shopWith(4, order);
    shop.poisonKey = orderName("2");
    const survives = (): boolean => {
      try {
        // The key that only throws makes each start begin the pass again.
        shop.deploy(at(2, `${order} ${throws}`));
        shop.node.pass(2_000);
        return true;
      } catch (error) {
        assert.ok(error instanceof Killed, error as Error);
        return false;
      }
    };
    for (let starts = 1; !survives(); starts++) assert.ok(starts < 15, "the node stays up");
    assert.ok(survives());
    assert.deepEqual([shop.call("3", "show").log, countDueKeys(shop.state)], [[1, "rang"], 2]);
    shop.poisonKey = undefined;
    shop.deploy(at(2, `${order} ${logsFrom}`));
    retryAll(shop);
    shop.node.pass(day);
    assert.deepEqual([shop.call("2", "show").log, countDueKeys(shop.state)], [[1, "rang"], 0]);
  });

  it("is named also if a value cannot be decoded or stored", () => {
    const priced = (version: number, decode: string, order = ""): Version => ({
      version,
      before: `class Money { constructor(n) { this.n = n; } } persistent(Money, { encode: (m) => m.n, decode: ${decode} });`,
      order: `price = new Money(3); ${order}`,
    });
    const { shop } = shopWith(1, priced(1, "(n) => new Money(n)"));
    shop.deploy(priced(1, `() => { throw new Error("no"); }`));
    assert.equal(shop.call("0", "use"), "MK_CODEC_INVALID");
    assert.match(shop.notes("error").join(), /a value of orders\/0/);
    shop.deploy(priced(2, "(n) => new Money(n)", "upgraded() { this.price = new WeakMap(); }"));
    assert.match(shop.notes("error")[0]!, /the key orders\/0 cannot wake: .*price/);
  });

  it("is as it was after a take-back, and keeps a rename from being dropped", () => {
    const { shop } = shopWith(2, "a = 1;");
    shop.deploy(at(2, `static renamedFields = { a: "b" }; b = 0; ${throws}`));
    assert.match(
      shop.deploy(at(3, `b = 0; ${logsFrom}`))!.message,
      /Order\.a has yet to be renamed to b in 1 sleeping key/,
    );
    assert.equal(shop.deploy(back(1, `static renamedFields = { b: "a" }; a = 0;`)), undefined);
    assert.deepEqual(shop.call("0", "use"), { id: "0", log: [1], a: 1 });
    assert.deepEqual(shop.call("1", "use"), { id: "1", log: [], a: 1 });
  });

  it("loses no request, timer or outcome", () => {
    const work = `static messages = { ...Base.messages, note: true };
      async go() {
        this.turn.schedule(this.note, 1000, "timer");
        this.turn.when(ref(Clock, "c").wait(), this.called);
        this.note(await ref(Clock, "c").wait());
      }
      called(outcome) { this.note("callback " + outcome.value); }
      note(what) { this.log.push(what); }`;
    const clock = {
      before: `class Clock extends Service {
        static messages = { wait: true };
        async wait() { await this.turn.sleep(2000); void ref(Order, "1").note("request"); return "outcome"; }
      }`,
      declares: `.keyed("orders/:id", Order).keyed("clocks/:id", Clock)`,
    };
    const { shop } = shopWith(2, at(1, work, clock));
    shop.deploy(at(2, `${work} ${throws}`, clock));
    shop.node.pass(day);
    assert.deepEqual(shop.call("0", "show").log, [1, "timer", "callback outcome", "outcome"]);
    const letters = [...shop.state.dead.values()];
    assert.equal(letters.length, 7);
    for (const { error } of letters) assert.match(error, /orders\/1 cannot wake/);
    retryAll(shop);
    shop.node.pass(day);
    assert.equal(shop.state.dead.size, 7);
    shop.deploy(at(2, `${work} ${logsFrom}`, clock));
    retryAll(shop);
    const expected = [1, "callback outcome", "outcome", "request", "request", "request", "request", "timer"];
    assert.deepEqual([shop.call("1", "show").log.sort(), shop.state.dead.size], [expected, 0]);
  });

  it("is missing from its lists until it is repaired, and no other key has an old row", () => {
    const listed = (version: number, upgraded: string): Version => ({
      version,
      order: `n = 1; static lists = { all: list((order) => ({ row: order.id + order.n })) }; ${upgraded}`,
      before: `class Desk extends Service { static messages = { rows: { readOnly: true } }; rows() { return Order.lists.all().page().rows; } }`,
      declares: `.keyed("orders/:id", Order).service("desk", () => new Desk())`,
    });
    const { shop } = shopWith(3, listed(1, ""));
    shop.deploy(listed(2, `upgraded() { this.n++; if (this.id === "1") throw new Error("bad"); }`));
    assert.deepEqual(shop.node.call("desk.rows"), ["02", "22"]);
    shop.deploy(listed(2, "upgraded() { this.n++; }"));
    assert.deepEqual(shop.node.call("desk.rows"), ["02", "12", "22"]);
  });
});

describe("Dead letters of a key that has fallen asleep", () => {
  it("are retried, also those of timers", () => {
    const order = (ring: string): string => `go() { this.turn.schedule(this.ring, 1000); } ring() { ${ring} }`;
    const { shop } = shopWith(1, order(`throw new Error("no");`));
    shop.node.pass(day);
    shop.call("0", "use");
    shop.deploy(order(`this.log.push("rang");`));
    assert.deepEqual([shop.state.keyed!.size, shop.state.dead.size], [0, 1]);
    shop.node.operate({ kind: "retryDeadLetter", id: [...shop.state.dead.keys()][0]! });
    assert.deepEqual([shop.call("0", "show").log, shop.state.dead.size], [["rang"], 0]);
  });
});
