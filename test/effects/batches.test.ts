/** Goal: the values of an effect leave in batches, with backpressure. Method: the runner alone, whose requests and clock are the test's. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { effect, type EffectContext, type EffectOptions, Rejection } from "#maceken/index.js";
import type { Batch } from "#maceken/turn/state/yielded-values.js";
import { runnerOf } from "./runner.ts";

type Sleep = (ms: number) => Promise<void>;

/** Starts the effect. `got` has the values of each batch, `end` after the last, and the message of an error. */
function streamOf(
  run: (context: EffectContext<any>, sleep: Sleep) => AsyncGenerator<unknown>,
  options?: EffectOptions,
) {
  const stream = effect(async function* (context) {
    yield* run(context, made.sleep);
  }, options);
  const made: ReturnType<typeof runnerOf> = runnerOf({ stream });
  const batches = (): Batch[] => made.outcomes.flatMap(({ ok, value }) => (ok ? [value as Batch] : []));
  const ask = async (): Promise<void> => {
    const values = batches().flatMap((batch) => batch.values);
    made.runner.run({ key: "key", name: "stream", args: [], position: { count: values.length, last: values.at(-1) } });
    await made.advance();
  };
  const got = (): unknown[] =>
    made.outcomes.map((outcome) => {
      if (!outcome.ok) return outcome.error.message;
      const { values, isLast } = outcome.value as Batch;
      return isLast ? [...values, "end"] : values;
    });
  return { ...made, ask, got, sizes: () => batches().map(({ values }) => values.length) };
}

test("the first value leaves at once, later ones every 50 ms, and the end at once", async () => {
  const { ask, advance, got, pending } = streamOf(async function* (_, sleep) {
    for (let value = 1; value <= 5; value++) {
      yield value;
      await sleep(value === 3 ? 100 : 20);
    }
  });
  await ask();
  await ask();
  await advance(49);
  assert.deepEqual(got(), [[1]]);
  await advance(1);
  await ask();
  await advance(90);
  assert.deepEqual(got(), [[1], [2, 3], [4]]);
  await ask();
  await advance(40);
  assert.deepEqual(got().at(-1), [5, "end"]);
  assert.equal(pending.size, 0);
});

for (const [what, value, size] of [
  ["256 values", 1, 256],
  ["256 KB of texts", "x".repeat(100_000), 3],
  ["256 KB of objects", { bytes: new Uint8Array(100_000) }, 3],
] as const)
  test(`the generator waits while a batch of ${what} is not asked for, beyond its time limit`, async () => {
    let made = 0;
    const run = async function* () {
      for (;;) {
        made++;
        yield value;
      }
    };
    const { ask, advance, sizes } = streamOf(run, { timeoutMs: 100, tries: 1 });
    await ask();
    await advance(10_000);
    assert.equal(made, 1 + size);
    await ask();
    await ask();
    assert.deepEqual(sizes(), [1, size, size]);
    assert.equal(made, 1 + 3 * size);
  });

test("a repeated request gets no second batch", async () => {
  const { ask, runner, advance, got } = streamOf(async function* () {
    yield* [1, 2];
  });
  await ask();
  runner.run({ key: "key", name: "stream", args: [], position: { count: 0, last: undefined } });
  await advance(100);
  assert.deepEqual(got(), [[1]]);
});

test("values are copied when they are yielded, and so is `last` for each try", async () => {
  const { ask, advance, got } = streamOf(async function* ({ last }) {
    const value = last ?? { count: 0 };
    for (const count of last === undefined ? [1, 2] : [3]) {
      value.count = count;
      yield value;
    }
    if (last === undefined) throw new Error("lost");
  });
  await ask();
  await advance(1_000);
  await ask();
  assert.deepEqual(got(), [[{ count: 1 }], [{ count: 2 }, { count: 3 }, "end"]]);
});

test("the time limit is for each value, late values are ignored, and progress gives no tries back", async () => {
  const run = async function* ({ last = 0 }: EffectContext<number>, sleep: Sleep) {
    for (let step = 1; step <= 4; step++) {
      await sleep(step === 4 ? 150 : 90);
      yield step === 4 ? -1 : last + step;
    }
  };
  const { ask, advance, got } = streamOf(run, { timeoutMs: 100, tries: 2 });
  await ask();
  await advance(5_000);
  await ask();
  await ask();
  assert.deepEqual(got().slice(0, 2), [[1], [2, 3, 4, 5, 6]]);
  assert.match(String(got()[2]), /failed 2 times: .* longer than 100 ms/);
});

for (const [what, second, message] of [
  ["a Rejection", () => Promise.reject(new Rejection("no")), /^no$/],
  ["undefined", () => undefined, /failed 1 time: it has yielded undefined/],
  ["a value that cannot be sent", () => () => 1, /failed 1 time: .*a value of stream/],
  ["a try that ignores `last`", () => Promise.reject(new Error("lost")), /failed 2 times: .*without reading `last`/],
] as const)
  test(`${what} ends the effect, after the values before it`, async () => {
    let open = 0;
    const { ask, advance, got } = streamOf(async function* () {
      open++;
      try {
        yield* [1, 2];
        yield second();
      } finally {
        open--;
      }
    });
    await ask();
    await advance(30_000);
    await ask();
    await ask();
    assert.deepEqual(got().slice(0, 2), [[1], [2]]);
    assert.match(String(got()[2]), message);
    assert.equal(open, 0);
  });

test("an effect whose loop asks for nothing for a minute ends, and goes on behind `last` when it is asked", async () => {
  const events: string[] = [];
  const run = async function* ({ last = 0, signal }: EffectContext<number>) {
    events.push(`begins behind ${last}`);
    try {
      for (let value = last + 1; ; value++) yield value;
    } finally {
      events.push(`closed, aborted: ${signal.aborted}`);
    }
  };
  const { ask, advance, got, abandoned, pending } = streamOf(run, { concurrency: 1 });
  await ask();
  await advance(59_000);
  assert.equal(events.length, 1);
  await advance(2_000);
  assert.equal(pending.size, 0);
  await ask();
  assert.deepEqual(events, ["begins behind 0", "closed, aborted: true", "begins behind 1"]);
  assert.deepEqual(got(), [[1], [2]]);
  assert.deepEqual(abandoned, ["stream key unread"]);
});

test("an effect without a time limit that is silent for long is not ended while its loop waits", async () => {
  const { ask, advance, got } = streamOf(
    async function* (_, sleep) {
      yield 1;
      await sleep(600_000);
      yield 2;
    },
    { timeoutMs: Infinity },
  );
  await ask();
  await advance(30_000);
  await ask();
  await advance(600_000);
  assert.deepEqual(got(), [[1], [2]]);
});

test("a function of the wrong kind fails at once, and says why", async () => {
  const count = async function* () {
    yield 1;
  };
  const { runner, advance, outcomes } = runnerOf({
    wraps: effect(() => count()),
    yields: effect(count),
    plain: async () => 1,
  });
  runner.run({ key: "1", name: "wraps", args: [] });
  await advance();
  runner.run({ key: "2", name: "yields", args: [] });
  await advance();
  runner.run({ key: "3", name: "plain", args: [], position: { count: 0, last: undefined } });
  await advance();
  assert.match(String(outcomes[0]!.error), /own function must be an `async function\*`/);
  assert.match(String(outcomes[1]!.error), /an earlier version of the program has asked for one result/);
  assert.match(String(outcomes[2]!.error), /no longer an async generator/);
});
