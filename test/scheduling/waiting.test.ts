/** Goal: waiting costs no turns, and holds up nothing that need not wait. Method: one kernel, whose tries the handlers report. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { Conditions, type ConditionWait } from "#maceken/kernel/waiting/conditions.js";
import { activeTurn } from "#maceken/turn/running/active-turn.js";
import { shown } from "../lib/kernel-on-files.ts";
import { shownWaits } from "./shown-waits.ts";
import { org, range, Tenants } from "./tenants.ts";

function duringRebuild(seats: number): Tenants {
  const node = new Tenants({ turnsPerStep: 1 });
  node.call(`${org("a")}.send`, [range(seats).map((id) => ["a", String(id), ""])]);
  node.events.length = 0;
  node.kernel.queue.addSystem({ kind: "system", what: "a rebuild begins", run: () => beginRebuild(node) });
  return node;
}

function beginRebuild({ kernel }: Tenants): void {
  const message = { service: "#keys", method: "resend", args: ["seats.all"], sender: { kind: "self" } } as const;
  activeTurn("a test").addLocal({ request: { ...message, origin: { kind: "local", call: kernel.lastId } } });
}

test("a message that waits for a list is tried at most twice, however long the rebuild takes", () => {
  const node = duringRebuild(3_000);
  node.call(`${org("a")}.count`, [200]);
  assert.ok(node.events.length > 200 && node.events.length <= 400, `${node.events.length} tries`);
  assert.equal(node.kernel.state.local.size, 0);
});

test("a request passes one that only reads and waits for a list", () => {
  const node = duringRebuild(3_000);
  node.ask(`${org("b")}.ping`);
  node.settleUntil(() => node.kernel.state.lists!.get("seats.all")!.rebuild !== undefined);
  const seats = node.ask(`${org("a")}.seats`);
  const ping = node.ask(`${org("a")}.ping`);
  node.settleUntil(() => ping() !== undefined);
  assert.deepEqual([shown(ping()), shown(seats())], [1, "no answer"]);
  assert.match(shownWaits(node.kernel), /\b1 requests: list/);
  node.settle();
  assert.equal(shown(seats()), 3_000);
  assert.equal(node.kernel.waitingRequests, 0);
});

describe("conditions", () => {
  interface Waiter {
    readonly name: number;
    wait: ConditionWait<Waiter> | undefined;
  }
  const outbox = { kind: "outbox", topic: "b" } as const;

  function waiting(count: number) {
    const woken: number[] = [];
    const conditions = new Conditions<Waiter>(({ name }) => woken.push(name));
    const waiters = range(count).map((name): Waiter => ({ name, wait: undefined }));
    for (const waiter of waiters) conditions.add(waiter, outbox, 0);
    return { woken, conditions, waiters };
  }

  test("a signal wakes waiters in their order, until one has to go on waiting", () => {
    const { woken, conditions, waiters } = waiting(1_000);
    conditions.signal("outbox", "another peer");
    conditions.signal("outbox", "b");
    conditions.remove(waiters[0]!);
    conditions.add(waiters[1]!, outbox, 0);
    assert.deepEqual(woken, [0, 1]);
    conditions.signal("outbox", "b");
    assert.deepEqual(woken, [0, 1, 1]);
  });

  test("one waiter a second is probed, and its success wakes the others from the first on", () => {
    const { woken, conditions, waiters } = waiting(1_000);
    for (const second of [1, 2, 3]) {
      assert.equal(conditions.nextProbeAt, second * 1_000);
      conditions.advance(second * 1_000);
      if (second < 3) conditions.add(waiters[second - 1]!, outbox, second * 1_000);
    }
    conditions.remove(waiters[2]!);
    assert.deepEqual(woken, [0, 1, 2, 0]);
  });

  test("a first waiter that is stuck does not slow the others down to one a second", () => {
    const { woken, conditions, waiters } = waiting(100);
    conditions.advance(1_000);
    conditions.add(waiters[0]!, outbox, 1_000);
    for (const waiter of waiters.slice(1)) {
      conditions.advance(2_000);
      assert.equal(woken.at(-1), waiter.name);
      conditions.remove(waiter);
      conditions.add(waiters[0]!, outbox, 2_000);
    }
  });
});
