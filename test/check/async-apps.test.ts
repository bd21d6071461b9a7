/**
 * Goal: apps with async handlers are searched as any others: every order of the turns in which their calls go on. Method: two-phase commit
 * with `await`, which is right; seats that are sold with a check, a wait and an act, which are not; the same with `exclusive`, which are.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, ref, Service, type Exclusive, type Messages, type Ref } from "#maceken/index.js";
import { always, call, check, world } from "#maceken/check/check.js";
import { commitWorld } from "../../examples/two-phase-commit/world.ts";
import { AsyncCoordinator } from "../../examples/two-phase-commit/async-coordinator.ts";
import { appOf, Recorder } from "../lib/services.ts";

test("two-phase commit with await is right in every order of its turns", async (t) => {
  for (const participants of [2, 3]) {
    const result = await check(commitWorld(participants, AsyncCoordinator));
    assert.equal(result.violation, undefined, JSON.stringify(result.violation));
    assert.equal(result.end, "complete");
    t.diagnostic(`${participants} participants: ${result.states} states in ${result.seconds.toFixed(2)} s`);
  }
});

/** One seat is free. Who pays for it in between? */
class Seats extends Service {
  static readonly messages: Messages<Seats> = { take: true };
  free = 1;
  readonly bank: Ref<Recorder> = ref<Recorder>("bank/bank");

  async take(who: string): Promise<boolean> {
    if (this.free === 0) return false;
    await this.bank.put(who);
    this.free--;
    return true;
  }
}

class ExclusiveSeats extends Seats {
  static override readonly messages: Messages<ExclusiveSeats> = { take: true };
  static readonly exclusive: Exclusive<ExclusiveSeats> = ["take"];
}

const seatsWorld = (Kind: typeof Seats) => {
  const take = call<Seats>("hall/seats").take;
  return world({
    nodes: {
      hall: app({ version: 1 }).service("seats", () => new Kind()),
      bank: appOf({ bank: Recorder }),
    },
    clients: { ann: [take("ann")], bob: [take("bob")] },
    properties: [always("no seat is sold twice", (view) => view.service<Seats>("hall/seats")!.free >= 0)],
  });
};

test("a check before an await does not hold after it: the search shows how", async () => {
  const { violation } = await check(seatsWorld(Seats));
  assert.equal(violation!.property, "no seat is sold twice");
  assert.ok(violation!.trace.length <= 7, `${violation!.trace.length} states`);
});

test("exclusive keeps others away meanwhile", async () => {
  const result = await check(seatsWorld(ExclusiveSeats));
  assert.equal(result.violation, undefined, JSON.stringify(result.violation));
  assert.equal(result.end, "complete");
});
