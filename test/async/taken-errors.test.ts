/**
 * Goal: a failure that `allSettled` or `any` has taken reaches code or becomes a dead letter, once. And a failing clean-up costs the same
 * in a join of any size. Method: an operand fails after a second, the node restarts, and the join then ends in each way.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { app, effect, MaceKenError, Rejection, Service } from "#maceken/index.js";
import { listenToWrites } from "#maceken/heap/changes/barrier.js";
import { TestWorld } from "../lib/test-world.ts";
import type { Unchecked } from "../lib/unchecked.ts";

const effects = { send: effect(async () => {}) };
type Fault = "bug" | "effect" | "rejection" | "limit";
let writeCount = 0;

class Batch extends Service<typeof effects> {
  static readonly messages: any = { start: true, stop: true, fail: true };
  job: Promise<unknown> | undefined;
  readonly failing = this.turn.event();

  start(form: Unchecked<"cancelled">, fault: Unchecked<Fault>): void {
    this.job = this.run(form, fault);
  }
  stop(): void {
    this.turn.cancel(this.job!);
  }
  fail(): void {
    this.failing.resolve();
  }
  async run(form: Unchecked<"cancelled">, fault: Fault): Promise<void> {
    try {
      await this[form](fault);
    } catch {
      // The call's own error leaves no letter.
    }
  }
  async failsSoon(fault: Fault): Promise<void> {
    await this.turn.sleep("1 s");
    if (fault === "effect") await this.turn.outside("send");
    if (fault === "limit") await this.turn.within(1, this.turn.sleep(10));
    throw fault === "bug" ? new TypeError("the bug") : new Rejection("no");
  }
  async slow(error?: "refuses"): Promise<void> {
    await this.turn.sleep("1 h");
    if (error !== undefined) throw new Rejection("late");
  }

  async cancelled(fault: Fault): Promise<void> {
    await Promise.allSettled([this.failsSoon(fault), this.slow()]);
  }
  async cancelledAny(fault: Fault): Promise<void> {
    await Promise.any([this.failsSoon(fault), this.turn.event()]);
  }
  async cancelledAbove(fault: Fault): Promise<void> {
    await Promise.all([Promise.allSettled([this.failsSoon(fault)]), this.slow()]);
  }
  async expires(fault: Fault): Promise<void> {
    await this.turn.within("10 min", Promise.allSettled([this.failsSoon(fault), this.slow()]));
  }
  async expiresAbove(fault: Fault): Promise<void> {
    await this.turn.within("10 min", Promise.all([Promise.any([this.failsSoon(fault), this.turn.event()])]));
  }
  async losesRace(fault: Fault): Promise<void> {
    await Promise.race([Promise.allSettled([this.failsSoon(fault), this.turn.event()]), this.slow()]);
  }
  async siblingFails(fault: Fault): Promise<void> {
    await Promise.all([Promise.allSettled([this.failsSoon(fault)]), this.slow("refuses")]);
  }
  async discarded(fault: Fault): Promise<void> {
    void Promise.allSettled([this.failsSoon(fault), this.slow()]);
  }
  async neverAwaited(fault: Fault): Promise<void> {
    const join = Promise.allSettled([this.failsSoon(fault)]);
    await this.slow("refuses");
    await join;
  }
  async endsBeforeJoin(fault: Fault): Promise<void> {
    const join = Promise.allSettled([this.failsSoon(fault), this.slow()]);
    await this.turn.sleep("10 s");
    if (this.job !== undefined) return;
    await this.turn.within("1 h", join);
  }
  async cancelledBeforeJoin(fault: Fault): Promise<void> {
    const join = Promise.allSettled([this.failsSoon(fault)]);
    await this.slow();
    await join;
  }
  async succeeds(fault: Fault): Promise<void> {
    await Promise.any([this.failsSoon(fault), this.slow()]);
  }

  async delivers(fault: Fault): Promise<void> {
    await this.turn.within("1 d", Promise.all([Promise.allSettled([this.failsSoon(fault)]), this.slow()]));
  }
  async deliversAny(fault: Fault): Promise<void> {
    await Promise.allSettled([Promise.any([this.failsSoon(fault), this.slow("refuses")])]);
  }
  async deliversLater(fault: Fault): Promise<void> {
    const join = Promise.allSettled([this.failsSoon(fault)]);
    await this.slow();
    await join;
  }
  async deliversInLoop(fault: Fault): Promise<void> {
    for (let round = 0; round < 3; round++) {
      const join = Promise.allSettled([this.failsSoon(fault)]);
      await this.turn.sleep("1 min");
      await Promise.all([join]);
    }
  }
  async deliversToOther(fault: Fault): Promise<void> {
    const join = Promise.allSettled([this.failsSoon(fault)]);
    void this.awaitLater(join);
    await this.turn.sleep("10 s");
  }
  async awaitLater(join: Promise<unknown>): Promise<void> {
    await this.slow();
    await join;
  }
  async deliversReturned(fault: Fault): Promise<unknown> {
    return Promise.allSettled([this.failsSoon(fault), this.slow()]);
  }

  async cleansUp(count: number): Promise<void> {
    await Promise.all(Array.from({ length: count }, (_, at) => this.cleanUp(at)));
  }
  async cleanUp(at: number): Promise<void> {
    try {
      await this.turn.event();
    } finally {
      await (at === 0 ? this.failing : this.turn.event());
      listenToWrites(() => writeCount++);
      this.breaks();
    }
  }
  breaks(): void {
    throw new TypeError("a bug in the clean-up");
  }
}

function start(form: string, argument: unknown) {
  const test = new TestWorld();
  test.world.perform = () => ({ ok: false, error: new MaceKenError("MK_OUTSIDE_FAILED", "the provider is down") });
  const a = test.node(
    "a",
    app({ version: 1, failure: "hold" })
      .service("batch", () => new Batch())
      .outside(effects),
  );
  a.ask("batch.start", [form, argument]);
  test.pass(60_000);
  return { a, test };
}

function lettersOf(form: string, fault: Fault): string[] {
  const { a, test } = start(form, fault);
  assert.equal(a.kernel.state.dead.size, 0);
  a.restart();
  if (form.startsWith("cancelled")) a.value("batch.stop");
  test.pass(7_200_000);
  return Array.from(
    a.kernel.state.dead.values(),
    ({ error }) => /the bug|the provider is down/.exec(error)?.[0] ?? error,
  );
}

describe("a join that never delivers its errors", () => {
  for (const form of [
    "cancelled",
    "cancelledAny",
    "cancelledAbove",
    "expires",
    "expiresAbove",
    "losesRace",
    "siblingFails",
    "discarded",
    "neverAwaited",
    "endsBeforeJoin",
    "cancelledBeforeJoin",
  ])
    it(`leaves a letter for a bug and for a failed effect: ${form}`, () => {
      assert.deepEqual(lettersOf(form, "bug"), ["the bug"]);
      assert.deepEqual(lettersOf(form, "effect"), ["the provider is down"]);
      assert.deepEqual([...lettersOf(form, "rejection"), ...lettersOf(form, "limit")], []);
    });

  it("leaves a letter only for a bug if `any` succeeds", () => {
    assert.deepEqual(lettersOf("succeeds", "bug"), ["the bug"]);
    assert.deepEqual(lettersOf("succeeds", "effect"), []);
  });
});

for (const form of [
  "delivers",
  "deliversAny",
  "deliversLater",
  "deliversInLoop",
  "deliversToOther",
  "deliversReturned",
])
  it(`an error that code gets leaves no letter: ${form}`, () => assert.deepEqual(lettersOf(form, "bug"), []));

it("a clean-up that is held writes no more in a large join than in a small one", () => {
  const [small, large] = [5, 500].map((count) => {
    const { a, test } = start("cleansUp", count);
    a.value("batch.stop");
    writeCount = 0;
    a.value("batch.fail");
    test.pass(60_000);
    assert.equal(a.kernel.state.dead.size, 1);
    return writeCount;
  });
  assert.ok(small! > 0);
  assert.equal(large, small);
});
