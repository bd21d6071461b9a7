/**
 * Goal: owners take turns with their messages and timers, and the promised orders hold.
 * Method: one kernel with real sorted files, and drawn floods whose order the test knows.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import fc from "../lib/fast-check.ts";
import { forgetSenders, org, range, seat, Tenants } from "./tenants.ts";

const flood = (of: string, count: number) => range(count).map((id) => [of, String(id), "flood"]);

describe("messages", () => {
  test("a small tenant's message comes at once", () => {
    const node = new Tenants({ turnsPerStep: 1 });
    node.ask(`${org("big")}.send`, [flood("big", 500)]);
    node.call(`${org("small")}.send`, [[["small", "1", "hello"]]]);
    assert.equal(node.events.length, 501);
    const at = node.events.indexOf("small/1 hello");
    assert.ok(at <= 2, `it came after ${at}`);
  });

  test("owners still take turns after a restart, and stored messages without a sender keep their order", (t) => {
    for (const hasSenders of [true, false]) {
      const forgetting = hasSenders ? undefined : forgetSenders(t);
      const node = new Tenants({ turnsPerStep: 1 });
      node.ask(`${org("big")}.send`, [flood("big", 50)]);
      node.ask(`${org("small")}.send`, [[["small", "1", "hello"]]]);
      node.settleUntil(() => node.kernel.state.keyed!.has(org("small")));
      forgetting?.restore();
      node.restart();
      const at = node.events.indexOf("small/1 hello");
      assert.ok(hasSenders ? at <= 3 : at === 50, `it came after ${at}`);
    }
  });

  test("one owner's messages keep their order, and so do those to one key", async () => {
    const name = fc.constantFrom("a", "b", "c", "d");
    const sends = fc.array(fc.tuple(name, fc.array(fc.tuple(name, fc.constantFrom("1", "2")), { maxLength: 12 })));
    await fc.assert(
      fc.property(sends, fc.boolean(), (requests, sleeps) => {
        const node = new Tenants({ turnsPerStep: 1 });
        node.control.sleeps = () => sleeps;
        let count = 0;
        // Requests go round robin among owners. In this order they also run, so that the numbers rise as the messages are sent.
        const roundOf = (request: (typeof requests)[number]): number =>
          requests.filter(([from]) => from === request[0]).indexOf(request);
        const rankOf = ([owner]: (typeof requests)[number]): number => requests.findIndex(([from]) => from === owner);
        for (const [from, targets] of requests.toSorted((a, b) => roundOf(a) - roundOf(b) || rankOf(a) - rankOf(b)))
          node.ask(`${org(from)}.send`, [targets.map(([to, id]) => [to, id, `${from} ${count++}`])]);
        node.settle();
        const last = new Map<string, number>();
        for (const [receiver, sender, number] of node.events.map((event) => event.split(" ")))
          for (const group of [receiver!, sender!]) {
            assert.ok(Number(number) > (last.get(group) ?? -1), `${number} came late for ${group}`);
            last.set(group, Number(number));
          }
        assert.equal(node.events.length, count);
      }),
      { numRuns: 30 },
    );
  });

  test("an erasure does not wait behind the messages of a tenant that has begun another one", () => {
    const node = new Tenants({ turnsPerStep: 1 });
    for (const of of ["big", "small"]) node.call(`${org(of)}.send`, [flood(of, 300)]);
    node.events.length = 0;
    node.ask(`${org("big")}.floodAndErase`, [500]);
    node.ask(`${org("small")}.erase`);
    node.settleUntil(() => node.kernel.state.erasing?.has(org("small")) === true);
    node.settleUntil(() => node.kernel.state.erasing === undefined);
    assert.ok(node.events.length < 20, `it ended after ${node.events.length} messages`);
  });

  test("a failing message holds up only its owner's messages to that service", () => {
    const node = new Tenants();
    node.call(`${org("big")}.book`, [[null, 1]]);
    node.call(`${org("small")}.book`, [[2]]);
    assert.deepEqual(node.events, ["small booked 2"]);
    node.pass(2_000);
    assert.deepEqual(node.events, ["small booked 2", "big booked 1"]);
  });
});

describe("timers", () => {
  /** The windows of all owners together have room for four timers. */
  const tinyWindows = { awakeBytes: 4 * 4 * 160 };

  for (const limits of [{}, tinyWindows])
    test(`a sleeping tenant's timer passes those of another, with ${limits === tinyWindows ? "tiny" : "large"} windows`, () => {
      const node = new Tenants(limits);
      const due = node.now + 60_000;
      for (const id of range(200)) node.ask(`${seat("big", id)}.ring`, [[due]]);
      node.call(`${seat("small", 1)}.ring`, [[due]]);
      node.sweep();
      assert.equal(node.kernel.state.timers.size, 0);
      node.pass(60_000);
      assert.ok(node.events.indexOf(`small/1 ${due}`) <= 2);
      assert.deepEqual(
        node.events.filter((event) => event.startsWith("big")),
        range(200).map((id) => `big/${id} ${due}`),
      );
      assert.equal(node.kernel.queue.timers.length, 0);
    });

  test(`timers within one millisecond fire although their keys do not fit into memory together`, () => {
    const node = new Tenants({ turnsPerStep: 1, awakeBytes: 400_000 });
    const due = node.now + 60_000;
    for (const id of range(800)) node.ask(`${seat("big", id)}.ring`, [[due + 0.75, due + 0.5]]);
    node.settle();
    node.sweep();
    node.jump(70_000);
    node.settleUntil(() => node.events.length > 0);
    assert.ok(node.kernel.state.keyed!.size < 600, `${node.kernel.state.keyed!.size} keys are awake`);
    node.settle();
    for (const id of range(800))
      assert.deepEqual(
        node.events.filter((event) => event.startsWith(`big/${id} `)),
        [`big/${id} ${due + 0.5}`, `big/${id} ${due + 0.75}`],
      );
  });

  test(`sleeping timers within one millisecond fire by their fractions if their keys fit`, () => {
    const node = new Tenants();
    const times = range(256).map((id) => node.now + 60_000 + (256 - id) / 512);
    for (const [id, at] of times.entries()) node.ask(`${seat("big", id)}.ring`, [[at]]);
    node.settle();
    node.sweep();
    node.pass(70_000);
    assert.deepEqual(node.events, times.map((at, id) => `big/${id} ${at}`).reverse());
  });

  test("a refill reads about as many timers as it takes, and not the whole backlog", () => {
    const node = new Tenants({ awakeBytes: 4 * 150 * 160 });
    const due = node.now + 60_000;
    const sizes = { a: 400, b: 2_500, c: 400 };
    for (const [owner, size] of Object.entries(sizes)) {
      for (const id of range(size)) node.ask(`${seat(owner, id)}.ring`, [[due]]);
      node.settle();
    }
    node.sweep();
    node.files.scannedEntries = 0;
    node.jump(60_000);
    node.settleUntil(() => node.events.includes(`c/399 ${due}`) && node.events.includes(`a/399 ${due}`));
    for (const owner of Object.keys(sizes))
      assert.deepEqual(
        node.events.filter((event) => event.startsWith(owner)).slice(0, 300),
        range(300).map((id) => `${owner}/${id} ${due}`),
      );
    assert.ok(node.files.scannedEntries < 10_000, `${node.files.scannedEntries} entries were read`);
  });

  test("the owner that is dealt first does not keep the room of the others", () => {
    const node = new Tenants({ awakeBytes: 4 * 300 * 160 });
    const due = node.now + 60_000;
    for (const owner of ["a", "b", "c"]) for (const id of range(300)) node.ask(`${seat(owner, id)}.ring`, [[due]]);
    node.sweep();
    node.jump(60_000);
    const { timers } = node.kernel.queue;
    const windowOf = (owner: string): number =>
      [...timers.dueEntries(due)].filter((timer) => "name" in timer && `${timer.name}`.startsWith(org(owner))).length;
    node.settleUntil(() => node.events.length > 0);
    assert.ok(windowOf("a") <= 100, `it has ${windowOf("a")} timers in memory`);
    node.settle();
    assert.deepEqual(
      node.events.filter((event) => event.startsWith("a")),
      range(300).map((id) => `a/${id} ${due}`),
    );
  });

  test("sleeping timers do not outrun the effects that they start, but do not wait for effects that hang", () => {
    const node = new Tenants({ turnsPerStep: 50 });
    for (const id of range(500)) node.ask(`${seat("big", id)}.mailAt`, [node.now + 60_000]);
    node.settle();
    node.sweep();
    node.jump(60_000);
    const { effects } = node.kernel.state;
    node.settleUntil(() => effects.size >= 300);
    let before = effects.size;
    node.settleUntil(() => {
      assert.ok(effects.size - before <= 4, `a step has fired ${effects.size - before} timers`);
      before = effects.size;
      return false;
    });
    assert.equal(effects.size, 500);
  });

  test(`sleeping timers keep their share of a busy node while an effect hangs `, () => {
    const node = new Tenants();
    for (const id of range(40)) node.ask(`${seat("small", id)}.ring`, [[node.now + 60_000]]);
    node.settle();
    node.sweep();
    node.call("desk.mail", [300]);
    assert.ok(node.kernel.effects.isBehind);
    node.jump(60_000);
    node.call(`${org("big")}.send`, [range(200).map(() => ["big", "1", "flood"])]);
    assert.equal(node.events.length, 240);
    const last = node.events.findLastIndex((event) => event.startsWith("small"));
    assert.ok(last <= 120, `the last timer came after ${last} turns`);
  });

  test("the overdue timers of an owner that has to wait stay within its window, however often its keys are read", () => {
    const node = new Tenants({ ...tinyWindows, backlogBytes: 20_000 });
    const due = node.now + 60_000;
    for (const id of range(40)) node.ask(`${seat("big", id)}.ring`, [[due + id]]);
    node.call(`${seat("big", "mails")}.mail`, [20]);
    node.sweep();
    node.setMemory({ shortage: "memory is short", isPaused: false });
    node.jump(70_000);
    for (const at of range(80)) {
      node.call(`${seat("big", 39 - (at % 40))}.read`);
      node.sweep();
    }
    assert.ok(node.kernel.queue.timers.length < 20, `${node.kernel.queue.timers.length} entries are in memory`);
    node.setMemory({ shortage: undefined, isPaused: false });
    node.finishEffects();
    node.pass(10_000);
    assert.deepEqual(
      node.events,
      range(40).map((id) => `big/${id} ${due + id}`),
    );
  });

  test("each owner's timers fire once and by their due time, while keys fall asleep and the node restarts", async () => {
    const timers = fc.array(
      fc.tuple(
        fc.constantFrom("a", "a", "a", "b", "c"),
        fc.nat(15),
        fc.array(fc.nat(4), { minLength: 1, maxLength: 3 }),
      ),
      { maxLength: 40, size: "max" },
    );
    await fc.assert(
      fc.property(timers, fc.integer({ min: 1, max: 30 }), fc.nat(60), (set, period, restartAt) => {
        const node = new Tenants({ ...tinyWindows, turnsPerStep: 1 });
        const due = node.now + 60_000;
        for (const [of, id, delays] of set) node.ask(`${seat(of, id)}.ring`, [delays.map((ms) => due + ms)]);
        node.sweep();
        let asked = 0;
        node.control.sleeps = () => ++asked % period === 0;
        node.jump(70_000);
        node.settleUntil(() => node.events.length >= restartAt);
        node.restart();
        node.pass(1_000);
        for (const owner of ["a", "b", "c"]) {
          const expected = set
            .flatMap(([of, id, delays]) => delays.map((ms) => ({ ms, event: `${of}/${id} ${due + ms}` })))
            .filter(({ event }) => event.startsWith(owner))
            .sort((a, b) => a.ms - b.ms);
          assert.deepEqual(
            node.events.filter((event) => event.startsWith(owner)),
            expected.map(({ event }) => event),
          );
        }
      }),
      { numRuns: 25 },
    );
  });
});
