/**
 * Goal: a call that the node has accepted runs once, although its client has given up and the acknowledgement has overtaken it. But it
 * never runs after a later call of that client to the same owner. Method: one kernel, whose requests are queued without a step.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type Messages, Rejection, Service } from "#maceken/index.js";
import type { ExternalRequest } from "#maceken/kernel/contract/kernel-input.js";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";
import { org, range, seat } from "./tenants.ts";

let ran: string[] = [];

class Till extends Service {
  static readonly messages: Messages<Till> = {
    book: true,
    refuse: true,
    wipe: true,
    later: true,
    count: { readOnly: true },
    guarded: { guard: (till) => till.bookings > 1, otherwise: "defer" },
  };
  bookings = 0;
  constructor(_org: string) {
    super();
  }
  book(label: string): number {
    ran.push(label);
    return ++this.bookings;
  }
  refuse(label: string): void {
    ran.push(label);
    throw new Rejection("no");
  }
  async later(label: string): Promise<void> {
    await this.turn.sleep(10);
    this.book(label);
  }
  count(): number {
    return this.bookings;
  }
  guarded(label: string): void {
    this.book(label);
  }
  wipe(): void {
    this.turn.erase();
  }
}
class Drawer extends Till {
  constructor(org: string, _id: string) {
    super(org);
  }
}

class Tills extends KernelOnFiles {
  #requests = 10_000;

  constructor(turnsPerStep = 250) {
    const tills = app({ version: 1 }).keyed("orgs/:org", Till);
    super(tills.keyed("orgs/:org/seats/:id", Drawer, { needsOwner: false }), {
      audit: "off",
      limits: { turnsPerStep },
    });
    ran = [];
  }

  enqueue(service: string, label: string, more: Partial<ExternalRequest> = {}): void {
    const request = this.#requests++;
    this.kernel.addRequest({
      kind: "request",
      request,
      service,
      method: "book",
      args: [label],
      via: "client",
      ...more,
    });
  }

  /** Requests that keep the next one to this owner waiting. */
  crowd(owner: string): void {
    for (const _ of range(5)) this.enqueue(org(owner), "");
  }

  /** Makes the call `number`, which acknowledges all before it, and runs whatever waits. */
  acknowledge(number: number, more: Partial<ExternalRequest> = {}): void {
    this.call(`${org("other")}.book`, [`ack${number}`], { ...numbered(number), ...more });
  }

  get labels(): string {
    return ran.filter((label) => label !== "").join(" ");
  }
}

const numbered = (number: number) => ({ session: { id: "c", number, acknowledged: number - 1 } });
const caller = { id: "ann", user: "ann" };

for (const isKnown of [false, true])
  test(`overtaken calls of a ${isKnown ? "known" : "new"} session run once, and leave no answers behind`, () => {
    const node = new Tills();
    if (isKnown) node.acknowledge(1);
    ran = [];
    node.crowd("a");
    for (const number of [2, 2, 3, 2]) node.enqueue(org("a"), `late${number}`, numbered(number));
    node.enqueue(org("a"), "refused", { ...numbered(4), method: "refuse" });
    node.enqueue(org("a"), "refused", { ...numbered(4), method: "refuse" });
    node.enqueue(org("a"), "slow", { ...numbered(5), method: "later" });
    node.acknowledge(6);
    node.pass(100);
    assert.equal(node.labels, "ack6 late2 late3 refused slow");
    assert.deepEqual([...node.kernel.state.keys.keys()], ["s c 6"]);
    for (const _ of range(2)) {
      assert.equal(node.call(`${org("a")}.book`, ["late2"], numbered(2)), "MK_KEY_REUSED");
      node.restart();
    }
  });

test("a repetition that waits does not run when its answer has been acknowledged", () => {
  const node = new Tills();
  node.call(`${org("a")}.book`, ["answered"], numbered(1));
  node.crowd("a");
  node.enqueue(org("a"), "answered", numbered(1));
  node.acknowledge(2);
  assert.equal(node.labels, "answered ack2");
});

test("the acknowledgement may come between two tries that wait", () => {
  const node = new Tills();
  node.enqueue(org("a"), "first", numbered(1));
  node.crowd("a");
  node.enqueue(org("a"), "first", numbered(1));
  node.acknowledge(2);
  assert.equal(node.labels, "first ack2");
});

test("a call that is postponed for an erasure runs afterwards", () => {
  const node = new Tills(1);
  for (const id of range(600)) node.enqueue(seat("a", id), "");
  node.call(`${org("a")}.book`, [""]);
  node.enqueue(org("a"), "", { method: "wipe", args: [] });
  node.enqueue(org("a"), "postponed", numbered(1));
  node.enqueue(org("a"), "behind", numbered(2));
  node.ask(`${org("b")}.book`, [""]);
  node.settleUntil(() => node.kernel.queue.requests.postponedCount === 2);
  node.enqueue(org("b"), "ack3", numbered(3));
  node.settle();
  assert.equal(node.labels, "ack3 postponed behind");
});

test("a call that arrives after its acknowledgement runs only if it has waited in the node, and has had no turn", () => {
  const node = new Tills();
  const send = (number: number, more = {}) =>
    node.call(`${org("a")}.book`, [`c${number}`], { ...numbered(number), ...more });
  send(1, { caller });
  node.acknowledge(4, { caller });
  assert.deepEqual(
    [send(1, { caller }), send(2), send(3, { caller }), send(3, { caller })],
    ["MK_KEY_REUSED", "MK_KEY_REUSED", 2, "MK_KEY_REUSED"],
  );
  node.restart();
  assert.equal(send(3, { caller }), "MK_KEY_REUSED");
  assert.equal(node.labels, "c1 ack4 c3");
});

test("a late call does not run again when the kernel has forgotten its turn", () => {
  const node = new Tills();
  node.acknowledge(2, { caller });
  const send = () => node.call(`${org("a")}.book`, ["late"], { ...numbered(1), caller });
  assert.equal(send(), 1);
  for (const at of range(8_200)) node.enqueue(org("b"), "", { ...numbered(3 + at), caller });
  assert.deepEqual([send(), send()], ["MK_KEY_REUSED", "MK_KEY_REUSED"]);
  assert.equal(node.kernel.state.keys.size, 1);
});

// ---- stamps

/** A call of a process that has given up the calls with expiries up to `givenUp`. */
const stamped = (expiry: number, givenUp = 0, process = "p") => ({
  key: `${process}${expiry}`,
  stamp: { process, expiry, givenUp },
});

test("a late call does not run after a call to its owner that was made when it had been given up", () => {
  const node = new Tills();
  const inSession = (number: number) => ({ ...numbered(number), stamp: stamped(number, number - 1).stamp });
  node.enqueue(org("a"), "later", inSession(3));
  node.enqueue(org("a"), "late", inSession(1));
  node.call(`${org("b")}.book`, ["other"], inSession(2));
  assert.equal(node.labels, "later other");
});

for (const method of ["book", "count", "refuse", "later", "guarded"])
  test(`no given-up call to an owner runs after its later call ${method}, also after a restart`, () => {
    const node = new Tills();
    node.call(`${seat("a", 1)}.${method}`, method === "count" ? [] : [""], stamped(100, 20));
    node.restart();
    const send = (service: string, label: string, more: object) => node.call(`${service}.book`, [label], more);
    assert.equal(send(org("a"), "first", stamped(10)), "MK_HELD_BACK");
    assert.equal(send(seat("a", 2), "second", stamped(20, 10)), "MK_HELD_BACK");
    send(org("a"), "open", stamped(21));
    send(org("b"), "otherOwner", stamped(15));
    send(org("a"), "otherProcess", stamped(10, 0, "q"));
    send(org("a"), "repeated", { ...stamped(101, 20), key: stamped(10).key });
    assert.equal(node.labels, "open otherOwner otherProcess repeated");
  });

test("a given-up call that is ahead of the later one runs, and one that has had a turn goes on", () => {
  const node = new Tills();
  node.enqueue(org("a"), "suspended", { ...stamped(10), method: "later" });
  node.enqueue(org("a"), "deferred", { ...stamped(11), method: "guarded" });
  node.enqueue(org("a"), "ahead", stamped(12));
  node.call(`${org("a")}.book`, ["later"], stamped(100, 12));
  node.pass(100);
  assert.equal(node.labels, "ahead later deferred suspended");
  assert.equal(node.call(`${org("a")}.book`, ["ahead"], stamped(12)), 1);
});

test("the table of fences has a bound, and a fence that leaves it still holds", () => {
  const node = new Tills();
  for (const at of range(10_100)) {
    node.enqueue(org(`o${at}`), "", { stamp: stamped(100, 20).stamp, method: "count", args: [] });
    if (at % 100 === 99) node.call(`${org("other")}.count`);
  }
  assert.equal(node.kernel.state.fences!.size, 10_000);
  assert.equal(node.call(`${org("o0")}.book`, ["late"], stamped(10)), "MK_HELD_BACK");
  assert.equal(node.call(`${org("o0")}.book`, ["open"], stamped(21)), 1);
});
