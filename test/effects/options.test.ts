/** Goal: `perKey`, `retryAfterMs`, `mayHaveRun` and the report of abandoned effects. Method: the queues and the runner alone, on the test's clock. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { effect, type EffectContext } from "#maceken/index.js";
import { effectWarnings } from "#maceken/node/effects/effect-notes.js";
import { runnerOf } from "./runner.ts";

test("keys take turns, and each has its own limit", async () => {
  const starts: string[] = [];
  const work = effect(
    async (_, org: string): Promise<void> => {
      starts.push(`${org}@${now()}`);
      await sleep(10);
    },
    { concurrency: 3, perKey: { key: (org) => org, concurrency: 2 } },
  );
  const { runner, advance, sleep, now, outcomes } = runnerOf({ work });
  [..."aaaaaaabcb"].forEach((org, at) => runner.run({ key: `${at}`, name: "work", args: [org] }));
  runner.abandon("3");
  await advance(100);
  assert.equal(starts.join(" "), "a@0 a@0 b@0 c@10 b@10 a@10 a@20 a@20 a@30");
  assert.equal(outcomes.length, 9);
});

test("a call that waits for its next try leaves its key's slot to others", async () => {
  const starts: string[] = [];
  const work = effect(
    ({ mayHaveRun }, name: string) => {
      starts.push(name);
      if (name === "flaky" && !mayHaveRun) throw new Error("lost");
    },
    { perKey: { key: () => "all", concurrency: 1 } },
  );
  const { runner, advance } = runnerOf({ work });
  for (const name of ["flaky", "other"]) runner.run({ key: name, name: "work", args: [name] });
  await advance(100);
  assert.deepEqual(starts, ["flaky", "other", "flaky"]);
});

test("a call that needs its own key's only slot is reported as a deadlock", async () => {
  const work = effect(() => new Promise(() => {}), { perKey: { key: () => "all", concurrency: 1 } });
  const { runner, notes } = runnerOf({ work });
  runner.run({ key: "outer", name: "work", args: [] });
  runner.run({ key: "inner", name: "work", args: [], callers: "outer" });
  assert.equal(notes.length, 1);
  assert.match(notes[0]!, /^effect work waits for itself: its only place is taken .* \(work → work\)$/);
  runner.stop();
});

test("a key that throws or is no string fails only its own call", async () => {
  const work = effect((_, _org: { id: string }) => "done", { perKey: { key: (org) => org.id, concurrency: 1 } });
  const { runner, advance, outcomes } = runnerOf({ work });
  [null, { id: 7 }, { id: "a" }].forEach((org, at) => runner.run({ key: `${at}`, name: "work", args: [org] }));
  await advance();
  assert.match(String(outcomes[0]!.error), /`perKey.key` has thrown/);
  assert.match(String(outcomes[1]!.error), /`perKey.key` has returned number, not a string/);
  assert.deepEqual(outcomes[2], { ok: true, value: "done" });
});

test("a `perKey` that makes no sense is refused where the effect is made", () => {
  const key = (): string => "";
  for (const perKey of [{ concurrency: 1 }, { key }, { key: "org", concurrency: 1 }, { key, concurrency: 0 }])
    assert.throws(() => effect(() => 1, { perKey } as object), { code: "MK_USAGE" });
});

for (const [retryAfterMs, pauseMs] of [
  [20_000, 20_000],
  ["1 min", 60_000],
  [5, 100],
  [Number.NaN, 100],
  ["soon", 100],
  [{}, 100],
  [1e15, 2 ** 31 - 1],
] as const)
  test(`an error with retryAfterMs ${retryAfterMs} gives a pause of ${pauseMs} ms`, async () => {
    const limited = effect(() => Promise.reject(Object.assign(new Error("429"), { retryAfterMs })));
    const { runner, advance } = runnerOf({ limited });
    runner.run({ key: "key", name: "limited", args: [] });
    await advance();
    assert.equal(runner.progressOf("key")?.nextTryAt, pauseMs);
  });

test("a `retryAfterMs` beyond the program's own maximum is obeyed, and causes one warning for each effect", async () => {
  const fail = () => Promise.reject(Object.assign(new Error("429"), { retryAfterMs: 60_000 }));
  const effects = {
    short: effect(fail, { maxRetryDelayMs: 100 }),
    other: effect(fail, { maxRetryDelayMs: "1 s" }),
    equal: effect(fail, { maxRetryDelayMs: "1 min" }),
    usual: effect(fail),
  };
  const notes: string[] = [];
  const { runner, advance } = runnerOf(effects, {
    longBackoff: effectWarnings(({ message }) => notes.push(message)).longBackoff!,
  });
  for (const name of Object.keys(effects)) runner.run({ key: name, name, args: [] });
  await advance(60_000);
  assert.equal(runner.progressOf("short")?.nextTryAt, 120_000);
  assert.equal(notes.length, 2);
  assert.match(notes[0]!, /^effect short waits .* `retryAfterMs`, although its `maxRetryDelayMs` is 100 ms$/);
  assert.match(notes[1]!, /^effect other /);
});

test("`mayHaveRun` is false only at the first try, also in a plain effect and after an operator's retry", async () => {
  const seen: unknown[] = [];
  const plain = (_: [], { mayHaveRun }: EffectContext): void => {
    if (seen.push(mayHaveRun) === 1) throw new Error("lost");
  };
  const { runner, advance } = runnerOf({ plain });
  runner.run({ key: "key", name: "plain", args: [] });
  await advance();
  runner.operate((queues) => queues.hurry("key"));
  await advance();
  runner.run({ key: "found", name: "plain", args: [], wasTried: true });
  assert.deepEqual(seen, [false, true, true]);
});

test("an effect is reported if it runs, or has just ended, when it is abandoned", async () => {
  const { runner, advance, abandoned } = runnerOf(
    {
      hangs: effect(() => new Promise(() => {}), { concurrency: 1 }),
      ends: effect(() => 1),
    },
    { keepsOutcomes: true },
  );
  runner.run({ key: "runs", name: "hangs", args: [], givenKey: "order 17" });
  runner.run({ key: "queued", name: "hangs", args: [] });
  for (const key of ["consumed", "dropped"]) runner.run({ key, name: "ends", args: [] });
  await advance();
  for (const key of ["queued", "runs", "dropped", "dropped"]) runner.abandon(key);
  runner.abandon("consumed", true);
  assert.deepEqual(abandoned, ["hangs order 17 call", "ends dropped call"]);
});
