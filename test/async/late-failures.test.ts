/**
 * Goal: when a turn fails after the handler's code has run, the `catch` blocks around the await run, or a dead letter says that they
 * could not. Method: orders reserve an item before an await, and spoil the next turn in every way that is noticed only at its end.
 * Simulated nodes.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { app, type Exclusive, list, type Messages, Service, watch } from "#maceken/index.js";
import { idOf } from "#maceken/heap/objects/mark.js";
import { codeOf, TestWorld } from "../lib/test-world.ts";

const codes = {
  row: "MK_LIST_FAILED",
  value: "MK_VALUE_NOT_PERSISTENT",
  answer: "MK_VALUE_NOT_SENDABLE",
  aspect: "MK_HANDLER_FAILED",
  background: "MK_HANDLER_FAILED",
} as const;

type Flaw = keyof typeof codes;

class Reservation {
  readonly order: Order;

  constructor(order: Order) {
    this.order = order;
    order.reserved++;
  }
  [Symbol.dispose](): void {
    this.order.reserved--;
  }
}

class Order extends Service {
  static readonly messages: Messages<Order> = {
    catches: true,
    swallows: true,
    awaitsInCatch: true,
    catchesInCaller: true,
    catchesAboveAllSettled: true,
    catchesInLoop: true,
    uses: true,
    spoilsInCatch: true,
    spoilsWhenCancelled: true,
    spoilsWhenDropped: { failure: "hold" },
    spoilsAtLimit: true,
    throwsWhenCancelled: true,
    throwsBeside: true,
    throwsAboveAllSettled: true,
    leaves: true,
    beginsCycle: true,
  };
  static readonly exclusive: Exclusive<Order> = { messages: ["spoilsAtLimit"], maxMs: 10 };
  static readonly lists = { all: list((order: Order) => ({ row: order.note })) };
  static readonly aspects = [
    watch(
      (order: Order) => order.isOdd,
      () => assert.fail("a bug"),
    ),
  ];
  reserved = 0;
  starts = 0;
  isPlaced = false;
  isOdd = false;
  note = "";
  kept: unknown;
  job: Promise<void> | undefined;

  constructor(_id: string) {
    super();
  }
  restarted(): void {
    this.starts++;
  }
  private async failInBackground(): Promise<void> {
    throw new Error("a bug");
  }
  private place(flaw: Flaw): unknown {
    this.isPlaced = true;
    if (flaw === "row") this.note = "x".repeat(5_000);
    if (flaw === "value") this.kept = new WeakMap();
    if (flaw === "aspect") this.isOdd = true;
    if (flaw === "background") void this.failInBackground();
    return flaw === "answer" ? () => {} : undefined;
  }
  private async placeLater(flaw: Flaw): Promise<unknown> {
    await this.turn.sleep(1);
    return this.place(flaw);
  }

  async catches(flaw: Flaw, ms = 1): Promise<unknown> {
    this.reserved++;
    try {
      await this.turn.sleep(ms);
      return this.place(flaw);
    } catch (error) {
      this.reserved--;
      throw error;
    }
  }
  async swallows(flaw: Flaw): Promise<unknown> {
    this.reserved++;
    try {
      await this.turn.within(100, this.turn.sleep(1));
      return this.place(flaw);
    } catch {
      this.reserved--;
    }
    this.isPlaced = true;
    return undefined;
  }
  async awaitsInCatch(flaw: Flaw): Promise<unknown> {
    this.reserved++;
    try {
      return await this.placeLater(flaw);
    } catch (error) {
      await this.turn.sleep(1);
      this.reserved--;
      throw error;
    }
  }
  async catchesInCaller(flaw: Flaw): Promise<unknown> {
    this.reserved++;
    try {
      return await this.catches(flaw);
    } catch (error) {
      this.reserved--;
      throw error;
    }
  }
  async catchesAboveAllSettled(flaw: Flaw): Promise<unknown> {
    this.reserved++;
    try {
      await Promise.allSettled([this.placeLater(flaw)]);
      return this.place(flaw);
    } catch (error) {
      this.reserved--;
      throw error;
    }
  }
  async catchesInLoop(flaw: Flaw): Promise<unknown> {
    this.reserved++;
    try {
      for await (const _ of [this.turn.sleep(1)]) return this.place(flaw);
      return undefined;
    } catch (error) {
      this.reserved--;
      throw error;
    }
  }
  async uses(flaw: Flaw): Promise<unknown> {
    using _ = new Reservation(this);
    await this.turn.sleep(1);
    return this.place(flaw);
  }

  async spoilsInCatch(flaw: Flaw): Promise<void> {
    this.reserved++;
    try {
      await this.turn.within(1, this.turn.sleep(10));
    } catch {
      this.reserved--;
      this.place(flaw);
    }
  }
  async spoilsWhenCancelled(flaw: Flaw, ms = 1e9): Promise<void> {
    this.reserved++;
    try {
      await this.turn.sleep(ms);
    } finally {
      this.reserved--;
      this.place(flaw);
    }
  }
  async spoilsWhenDropped(flaw: Flaw): Promise<void> {
    await this.spoilsWhenCancelled(flaw, 1);
  }
  async spoilsAtLimit(flaw: Flaw): Promise<void> {
    await this.spoilsWhenCancelled(flaw);
  }
  async throwsWhenCancelled(): Promise<void> {
    try {
      await this.turn.sleep(1e9);
    } catch {
      this.note = "cancelled";
      throw new Error("a bug");
    }
  }
  /** The second function is still inside its `try` when the first one throws. */
  async throwsBeside(): Promise<void> {
    const fail = async (): Promise<void> => {
      await this.turn.sleep(0);
      throw new Error("a bug");
    };
    await Promise.all([fail(), this.catches("row")]);
  }
  async throwsAboveAllSettled(): Promise<void> {
    const wait = async (): Promise<void> => {
      await this.turn.sleep(1);
    };
    await Promise.allSettled([wait()]);
    this.isPlaced = true;
    throw new Error("a bug");
  }
  beginsCycle(flaw: Flaw): void {
    this.job = this.awaitsItself(flaw);
  }
  private async awaitsItself(flaw: Flaw): Promise<void> {
    await this.turn.sleep(1);
    try {
      await this.turn.within(100, Promise.race([this.turn.sleep(1), this.job]));
    } catch {}
    this.place(flaw);
  }
  /** The function fails after the handler has stopped waiting for it. */
  async leaves(flaw: Flaw, how: "limit" | "race" | "all", spoilsCleanUp: boolean): Promise<void> {
    const left = spoilsCleanUp ? this.spoilsWhenCancelled(flaw, 20) : this.catches(flaw, 20);
    try {
      if (how === "limit") await this.turn.within(1, left);
      else if (how === "race") await Promise.race([left, this.turn.sleep(1)]);
      else await Promise.all([left, this.turn.within(1, this.turn.sleep(10))]);
    } catch {}
  }
}

const shop = app({ version: 1, failure: "answer" }).keyed("orders/:id", Order);

function order(
  method: string,
  ...args: unknown[]
): { code: string; reserved: number; isPlaced: boolean; letters: number } {
  const a = new TestWorld().node("a", shop);
  const request = a.test.world.request(a.node, { service: "orders.--7", method, args });
  a.test.pass(200);
  const code = codeOf(a.answerOf(request)!);
  const { keyed, dead, suspended } = a.kernel.state;
  const [{ reserved, isPlaced }] = [...keyed!.values()] as [Order];
  assert.equal(suspended!.size, 0);
  return { code, reserved, isPlaced, letters: dead.size };
}

const cleanUps = [
  "catches",
  "swallows",
  "awaitsInCatch",
  "catchesInCaller",
  "catchesAboveAllSettled",
  "catchesInLoop",
  "uses",
];

describe("a turn that fails at its end", () => {
  for (const method of cleanUps)
    it(`is undone, and the call cleans up: ${method}`, () => {
      for (const [flaw, code] of Object.entries(codes))
        assert.deepEqual(order(method, flaw as Flaw), { code, reserved: 0, isPlaced: false, letters: 0 }, flaw);
    });

  it("leaves a dead letter if the catch block cannot be committed", () => {
    for (const flaw of ["row", "value", "aspect"] as const)
      assert.deepEqual(order("spoilsInCatch", flaw), { code: codes[flaw], reserved: 1, isPlaced: false, letters: 1 });
  });
});

for (const how of ["limit", "race", "all"])
  it(`a function that nobody waits for any more ends with a dead letter if its turn fails at the end: ${how}`, () => {
    for (const flaw of ["row", "value"])
      for (const spoilsCleanUp of [false, true]) {
        const { code, ...left } = order("leaves", flaw, how, spoilsCleanUp);
        assert.deepEqual(
          left,
          { reserved: spoilsCleanUp ? 1 : 0, isPlaced: false, letters: 1 },
          `${flaw} ${spoilsCleanUp}`,
        );
      }
  });

it("a function that has waited for itself leaves nothing of a turn that fails at the end", () => {
  for (const flaw of ["row", "value"]) {
    const a = new TestWorld().node("a", shop);
    a.test.world.request(a.node, { service: "orders.--7", method: "beginsCycle", args: [flaw] });
    // This is long enough for all retries, after which the input would be parked.
    a.test.pass(5_000);
    const { keyed, suspended } = a.kernel.state;
    const [{ isPlaced }] = [...keyed!.values()] as [Order];
    assert.deepEqual([isPlaced, suspended?.size ?? 0], [false, 0], flaw);
  }
});

for (const method of ["throwsBeside", "throwsAboveAllSettled"])
  it(`a thrown error leaves nothing half done: ${method}`, () => {
    assert.deepEqual(order(method), { code: "MK_HANDLER_FAILED", reserved: 0, isPlaced: false, letters: 0 });
  });

for (const method of ["spoilsWhenCancelled", "spoilsWhenDropped", "spoilsAtLimit"])
  it(`a cancelled call whose clean-up cannot be committed ends, and leaves a dead letter: ${method}`, () => {
    for (const flaw of ["row", "value"] as const) {
      const a = new TestWorld().node("a", shop);
      const { world } = a.test;
      const ask = (): number => world.request(a.node, { service: "orders.--7", method, args: [flaw], key: "1" });
      ask();
      a.test.pass(5_000);
      const { dead, suspended, holds } = a.kernel.state;
      for (const { promise } of [...suspended!]) {
        const [id] = dead.keys();
        world.operate(
          a.node,
          id === undefined ? { kind: "cancelCall", id: idOf(promise) } : { kind: "dropDeadLetter", id },
        );
      }
      a.test.pass(100);
      const request = ask();
      a.test.pass(100);
      assert.deepEqual(
        [codeOf(a.answerOf(request)!), suspended!.size, holds?.size ?? 0, dead.size],
        [codes[flaw], 0, 0, 1],
      );
    }
  });

let brokenPart: string | undefined;
const failIf = (part: string): string => (part === brokenPart ? assert.fail("a bug") : "");

class Locked extends Service {
  static readonly messages: Messages<Locked> = { wait: true };
  static readonly exclusive: Exclusive<Locked> = { messages: true, maxMs: 1_000 };
  static readonly lists = { all: list((_: Locked) => ({ row: failIf("list") })) };

  constructor(_id: string) {
    super();
  }
  restarted(): void {
    failIf("restarted");
  }
  async wait(): Promise<void> {
    await this.turn.sleep(1e9);
  }
}

for (const broken of ["list", "restarted"])
  it(`the time limit of a lock ends its call although every turn of the key fails: ${broken}`, () => {
    brokenPart = undefined;
    const a = new TestWorld().node("a", app({ version: 1 }).keyed("locked/:id", Locked));
    const ask = (): number =>
      a.test.world.request(a.node, { service: "locked.--7", method: "wait", args: [], key: "1" });
    ask();
    a.test.pass(100);
    a.restart();
    a.test.pass(100);
    brokenPart = broken;
    a.test.pass(20_000);
    const request = ask();
    a.test.pass(100);
    const { dead, suspended, holds } = a.kernel.state;
    assert.deepEqual([codeOf(a.answerOf(request)!), suspended!.size, holds!.size, dead.size], ["MK_PARKED", 0, 0, 1]);
  });

it("a block that throws when an operator cancels its call runs in its key, after one restarted()", () => {
  const a = new TestWorld().node("a", shop);
  a.test.world.request(a.node, { service: "orders.--7", method: "throwsWhenCancelled", args: [] });
  a.test.pass(100);
  a.restart();
  const { suspended, keyed } = a.kernel.state;
  for (const { promise } of [...suspended!]) a.test.world.operate(a.node, { kind: "cancelCall", id: idOf(promise) });
  a.test.pass(100);
  const [{ note, starts }] = [...keyed!.values()] as [Order];
  assert.deepEqual({ note, starts }, { note: "cancelled", starts: 1 });
  const clock = { now: 0, turnNumber: 0, lastId: 0 };
  assert.equal(a.kernel.executor.findListDrift(clock, []), undefined);
});
