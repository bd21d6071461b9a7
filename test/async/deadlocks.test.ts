/**
 * Goal: a message for which the call of its own `exclusive` group waits fails with MK_DEADLOCK, unless something else can end that wait.
 * Method: keys in a simulated system, where they sleep whenever it is idle.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type Messages, ref, Service } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";

class Desk extends Service {
  static readonly messages: Messages<Desk> = { outer: true, inner: true, relay: true, passOn: true, cancel: true };
  static readonly exclusive: object = ["outer", "inner"];
  readonly id: string;
  runs = 0;
  job: Promise<unknown> | undefined;

  constructor(id: string) {
    super();
    this.id = id;
  }
  async outer(how: string): Promise<unknown> {
    const self = ref(Desk, this.id);
    const other = ref(Desk, this.id === "a" ? "b" : "a");
    if (how === "plain") return await self.inner();
    if (how === "through a method") return await this.ask();
    if (how === "with send") return await this.turn.send(() => this.inner());
    if (how === "through another key") return await other.relay(this.id);
    if (how === "through a forwarded reply") return await other.passOn(this.id);
    if (how === "in all") return await Promise.all([self.inner(), other.inner()]);
    if (how === "in allSettled") return (await Promise.allSettled([self.inner()]))[0].status;
    if (how === "in race") return await Promise.race([self.inner(), this.turn.sleep("1 h")]);
    if (how === "in any") return await Promise.any([self.inner(), this.turn.sleep("1 h")]);
    if (how === "in within") return await this.turn.within("1 h", self.inner());
    if (how === "in a kept call") {
      this.job = this.ask();
      return await this.job;
    }
    if (how === "each other") {
      await this.turn.sleep("1 s");
      return await other.inner();
    }
    const reply = self.inner();
    await this.turn.sleep("1 s");
    return how === "later" ? await reply : "not awaited";
  }
  inner(): number {
    return ++this.runs;
  }
  async relay(id: string): Promise<number> {
    return await ref(Desk, id).inner();
  }
  passOn(id: string): unknown {
    return ref(Desk, id).inner();
  }
  cancel(): void {
    if (this.job !== undefined) this.turn.cancel(this.job);
  }
  private async ask(): Promise<number> {
    return await ref(Desk, this.id).inner();
  }
}

const office = app({ version: 1 }).keyed("desks/:id", Desk);
const outcomeOf = (call: PromiseLike<unknown>): PromiseLike<unknown> =>
  call.then(undefined, ({ code }: { code: string }) => code);

for (const how of [
  "plain",
  "through a method",
  "with send",
  "through another key",
  "through a forwarded reply",
  "in all",
  "later",
])
  test(`an await of the own group fails, and the group goes on: ${how}`, async () => {
    await using system = await startSystem({ office });
    const desk = system.client("office/desks")("a");
    const failed = assert.rejects(desk.outer(how), { code: "MK_DEADLOCK", message: /a\.inner .*a\.outer / });
    await system.advance("1 min");
    await failed;
    assert.equal(await desk.inner(), 1);
  });

for (const [how, outcome, runs] of [
  ["in allSettled", "rejected", 1],
  ["in race", undefined, 2],
  ["in any", undefined, 2],
  ["in within", "MK_TIMED_OUT", 2],
  ["in a kept call", "MK_CANCELLED", 2],
  ["never", "not awaited", 2],
] as const)
  test(`the outcome of an await ${how}`, async () => {
    await using system = await startSystem({ office });
    const desk = system.client("office/desks")("a");
    const got = outcomeOf(desk.outer(how));
    await system.advance("2 h");
    await desk.cancel();
    assert.equal(await got, outcome);
    assert.equal(await desk.inner(), runs);
  });

test("of two keys that await each other's group, one fails", async () => {
  await using system = await startSystem({ office });
  const calls = ["a", "b"].map((id) => outcomeOf(system.client("office/desks")(id).outer("each other")));
  await system.advance("1 min");
  assert.deepEqual((await Promise.all(calls)).sort(), [1, "MK_DEADLOCK"]);
});
