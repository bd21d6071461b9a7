/** Policies of outside effects. Method: the part that runs them, with effects that hang, fail or take long. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, effect, Service, type EffectContext, type Messages } from "#maceken/index.js";
import { idOf } from "#maceken/heap/objects/mark.js";
import { nodeInternals } from "#maceken/node/node.js";
import { waitingCalls } from "#maceken/turn/state/waiting-calls.js";
import { type EffectOptions, hookEffect, policyOf } from "#maceken/service/effect.js";
import { runnerOf } from "../effects/runner.ts";
import { appOf } from "../lib/services.ts";
import { anyPort, started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

test("effects that hang hold up no other effect", async () => {
  const { runner: outside, outcomes, advance } = runnerOf({ hang: () => new Promise(() => {}), quick: () => "done" });
  for (let i = 0; i < 100; i++) outside.run({ key: `hang ${i}`, name: "hang", args: [] });
  outside.run({ key: "quick", name: "quick", args: [] });
  await advance();
  assert.deepEqual(outcomes, [{ ok: true, value: "done" }]);
  outside.stop();
});

test("an effect has its own number of tries, pauses and places, and a limit for each try", async () => {
  let inside = 0;
  let most = 0;
  const aborted: unknown[] = [];
  const slow = effect(
    async ({ signal }: EffectContext, _what: string) => {
      most = Math.max(most, ++inside);
      signal.addEventListener("abort", () => {
        inside--;
        aborted.push((signal.reason as { code: string }).code);
      });
      await new Promise(() => {});
    },
    { tries: 2, retryDelayMs: 5, timeoutMs: "20 ms", concurrency: 3 },
  );
  const { runner: outside, outcomes, failures: tries, advance } = runnerOf({ slow });
  for (let i = 0; i < 6; i++) outside.run({ key: `${i}`, name: "slow", args: ["x"] });
  await advance(5_000);
  assert.equal(outcomes.length, 6);
  assert.equal(tries.length, 12);
  assert.deepEqual(new Set(aborted), new Set(["MK_TIMED_OUT"]));
  const [outcome] = outcomes.values();
  assert.match(
    String(!outcome!.ok && outcome!.error),
    /MK_OUTSIDE_FAILED: the effect slow failed 2 times: the effect slow took longer than 20 ms/,
  );
  assert.equal(most, 3);
});

test("the tries of an effect with a spacing start one after the other, those that failed too", async () => {
  const started: number[] = [];
  const spaced = effect(
    (_: EffectContext, what: string): string => {
      started.push(now());
      if (started.length === 2) throw new Error("busy");
      return what;
    },
    { rate: { count: 1, per: 20 }, retryDelayMs: 1 },
  );
  const { runner: outside, outcomes, advance, now } = runnerOf({ spaced });
  for (let i = 0; i < 5; i++) outside.run({ key: `${i}`, name: "spaced", args: [`${i}`] });
  outside.abandon("3");
  await advance(5_000);
  assert.equal(outcomes.length, 4);
  assert.deepEqual(started, [0, 20, 40, 60, 80]);
  outside.stop();
});

test("pauses grow up to their limit", () => {
  const pauses = (options: EffectOptions): number[] =>
    [1, 2, 3, 4, 5, 6].map((tries) => policyOf(effect(() => 1, options)).pauseAfter(tries));
  assert.deepEqual(pauses({}), [100, 500, 2_000, 10_000, 20_000, 40_000]);
  assert.deepEqual(pauses({ tries: 7 }), [100, 500, 2_000, 10_000, 10_000, 10_000]);
  assert.deepEqual(pauses({ maxRetryDelayMs: "30 s" }), [100, 500, 2_000, 10_000, 20_000, 30_000]);
  assert.deepEqual(pauses({ retryDelayMs: "20 s" }), [20_000, 40_000, 80_000, 160_000, 300_000, 300_000]);
});

test("options that make no sense are refused where the effect is made", () => {
  for (const options of [
    { tries: 0 },
    { concurrency: 1.5 },
    { timeoutMs: "soon" },
    { retryDelayMs: -1 },
    { rate: { count: 1, per: "often" } },
    { rate: { count: 5 } },
    { rate: { count: 0, per: 5 } },
    { rate: { count: 5, per: 0 } },
    { perKey: { key: String, rate: { per: 5 } } },
  ])
    assert.throws(() => effect(() => 1, options as object), { code: "MK_USAGE" });
});

const effects = {
  greet: effect((_: EffectContext, who: string, word = "Hello") => `${word}, ${who}`, { tries: 1 }),
  plain: ([who]: [who: string]) => `plain ${who}`,
};

class Greeter extends Service<typeof effects> {
  static readonly messages: Messages<Greeter> = { greet: true };
  async greet(who: string): Promise<string[]> {
    const said: string = await this.turn.outside("greet", who);
    // @ts-expect-error the effect takes texts
    const wrong = () => this.turn.outside("greet", 1);
    void wrong;
    return [said, await this.turn.outside("greet", who, "Bye"), await this.turn.outside("plain", who)];
  }
}

test("both forms of effects stand in one object, with the types of their own parameters", async () => {
  const { node } = await started(appOf({ greeter: Greeter }).outside(effects));
  assert.deepEqual(await node.client("greeter").greet("ann"), ["Hello, ann", "Bye, ann", "plain ann"]);
});

test("an effect ends when its call is cancelled or has waited long enough, and a plain one too", async () => {
  const ended: string[] = [];
  const keys: string[] = [];
  const hang = async (what: string, { signal, idempotencyKey }: EffectContext): Promise<void> => {
    keys.push(idempotencyKey);
    signal.addEventListener("abort", () => void ended.push(`${what} ${(signal.reason as { code?: string }).code}`));
    await new Promise(() => {});
  };
  const hanging = {
    // One place: the second waits until the first is free.
    hang: effect((context: EffectContext, what: string) => hang(what, context), { concurrency: 1 }),
    plain: ([what]: [what: string], context: EffectContext) => hang(what, context),
  };
  class Waiter extends Service<typeof hanging> {
    static readonly messages: Messages<Waiter> = { limited: true, cancelled: true, returned: true };
    async limited(effect: "hang" | "plain"): Promise<string> {
      const reply = this.turn.outside({ effect, idempotencyKey: "order 17" }, `limited ${effect}`);
      try {
        await this.turn.within("2 s", reply);
        return "done";
      } catch (error) {
        return (error as { code: string }).code;
      }
    }
    async cancelled(): Promise<void> {
      await Promise.all([this.turn.outside("hang", "cancelled"), this.turn.sleep("1 h")]);
    }
    async returned(): Promise<void> {
      return this.turn.outside("hang", "returned");
    }
  }
  const waiting = app({ version: 1 }).service("waiter", () => new Waiter());
  const { node } = await started(waiting.outside(hanging), { http: anyPort });
  const waiter = node.client("waiter");
  // Long enough for the disk, which has to have the call before its effect begins.
  const limited = await Promise.all([waiter.limited("hang"), waiter.limited("plain")]);
  assert.deepEqual(limited, ["MK_TIMED_OUT", "MK_TIMED_OUT"]);
  const timedOut = ["limited hang MK_CANCELLED", "limited plain MK_CANCELLED"];
  await until("the first effects end", () => ended.length >= timedOut.length);
  assert.deepEqual([ended, keys], [timedOut, ["order 17", "order 17"]]);
  const { kernel, driver } = nodeInternals(node);
  for (const method of ["cancelled", "returned"] as const) {
    const begun = keys.length;
    const cancelled = assert.rejects(async () => waiter[method](), { code: "MK_CANCELLED" });
    await until("the effect begins", () => keys.length >= begun + 1);
    const [{ promise }] = waitingCalls(kernel.view.state) as unknown as [{ promise: object }];
    await new Promise((resolve) => driver.operate({ kind: "cancelCall", id: idOf(promise) }, resolve));
    await cancelled;
    await until("the effect ends", () => ended.length > begun);
    assert.equal(ended.at(-1), `${method} MK_CANCELLED`);
  }
  assert.equal(ended.length, 4);
  assert.equal(kernel.view.state.effects.size, 0);
});

test("an effect that has got past an outage does not count as failing, however long it runs", async () => {
  let tries = 0;
  const read = hookEffect(
    effect(() => (++tries === 1 ? Promise.reject(new Error("away")) : new Promise(() => {}))),
    { judge: () => "outage" },
  );
  const { runner: effects, advance } = runnerOf({ read });
  effects.run({ key: "key", name: "read", args: [] });
  await advance(100);
  assert.equal(tries, 2);
  assert.equal(effects.progressOf("key")?.error, "away");
  await advance(60_000);
  assert.deepEqual(effects.progressOf("key"), { isRunning: true, tries: 1 });
  effects.stop();
});
