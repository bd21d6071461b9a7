/** Goal: the order and the pace in which effects start. Method: their queues and their runner, on the test's clock. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { effect, type EffectContext, Throttled } from "#maceken/index.js";
import { nameOfPath } from "#maceken/base/service-key.js";
import { DueHeap } from "#maceken/base/collections/due-heap.js";
import { shareOfRate } from "#maceken/kernel/rates/rate-shares.js";
import { effectWarnings } from "#maceken/node/effects/effect-notes.js";
import type { NodePart } from "#maceken/base/part.js";
import { Random } from "../lib/random.ts";
import { runnerOf } from "./runner.ts";

const ownerOf = (org: string): string => nameOfPath(["orgs", org]);

/** One effect whose tries take 10 ms. `ask("aab")` has keys of the owners a, a and b ask for it. */
function queueOf(options: object, work: (org: string, context: EffectContext) => unknown = () => {}, part?: NodePart) {
  const starts: string[] = [];
  const job = effect(async (context, org: string) => {
    starts.push(`${org}@${made.now()}`);
    await made.sleep(10);
    await work(org, context);
  }, options);
  const made: ReturnType<typeof runnerOf> = runnerOf(
    { job },
    { pitfall: effectWarnings(({ message }) => made.notes.push(message)).pitfall!, ...(part && { part }) },
  );
  let count = 0;
  const ask = (orgs: string, callers?: string): void => {
    for (const org of orgs) {
      const key = `${count++}`;
      const service = nameOfPath(["orgs", org, "users", key]);
      made.runner.run({ key, name: "job", args: [org], service, ...(callers === undefined ? {} : { callers }) });
    }
  };
  return { ...made, ask, starts: () => starts.join(" ") };
}

const byOrg = { key: (org: string) => org };

for (const [what, options, orgs, expected] of [
  ["owners take turns", { concurrency: 1 }, "aaaabcb", "a@0 a@10 b@20 c@30 a@40 b@50 a@60"],
  ["one owner may use all slots", { concurrency: 3 }, "aaaa", "a@0 a@0 a@0 a@10"],
  [
    "a rate limits the starts in any period",
    { rate: { count: 2, per: "1 s" } },
    "aaaab",
    "a@0 a@0 a@1000 b@1000 a@2000",
  ],
  ["each key has its own rate", { perKey: { ...byOrg, rate: { count: 1, per: 50 } } }, "aabb", "a@0 b@0 a@50 b@50"],
] as const)
  test(what, async () => {
    const { ask, advance, starts, outcomes, pending } = queueOf(options);
    ask(orgs);
    await advance(10_000);
    assert.equal(starts(), expected);
    assert.equal(outcomes.length, orgs.length);
    assert.equal(pending.size, 0);
  });

test("a key's rate also holds after a time in which it had no calls", async () => {
  const { ask, advance, starts } = queueOf({ perKey: { ...byOrg, rate: { count: 1, per: 50 } } });
  ask("a");
  await advance(20);
  ask("a");
  await advance(100);
  assert.equal(starts(), "a@0 a@50");
});

test("the shares of the parts add up to the rate", () => {
  for (const count of [4, 5, 103]) {
    const shares = [0, 1, 2, 3].map((index) => shareOfRate({ count, perMs: 3_000 }, { node: "n", index, count: 4 }));
    const sum = shares.reduce((all, share) => all + (share.count * 3_000) / share.perMs, 0);
    assert.equal(sum, count);
  }
});

const onePerSecond = { count: 1, per: 1_000 };

test("every rate counts from the moment at which a try really starts", async () => {
  for (const options of [{ rate: onePerSecond }, { perKey: { ...byOrg, rate: onePerSecond } }]) {
    const { ask, advance, starts, slowStepsMs } = queueOf(options);
    slowStepsMs.push(0, 600);
    ask("aaa");
    await advance(5_000);
    assert.equal(starts(), "a@0 a@1600 a@2600");
  }
});

test("parts with less than one start per period keep the rate together, also with slow steps", async () => {
  const random = new Random(1);
  for (const [count, parts] of [
    [1, 2],
    [3, 4],
    [2, 8],
    [7, 8],
  ] as const) {
    const times: number[] = [];
    for (let index = 0; index < parts; index++) {
      const queue = queueOf({ rate: { count, per: 1_000 } }, undefined, { node: "n", index, count: parts });
      for (let step = 0; step < 12; step++) queue.slowStepsMs.push(step % 3 === 2 ? 0 : random.below(300));
      await queue.advance(random.below(2_000));
      queue.ask("abcdef");
      await queue.advance(100_000);
      times.push(...queue.starts().match(/\d+/g)!.map(Number));
    }
    times.sort((a, b) => a - b);
    assert.equal(times.length, 6 * parts);
    assert.ok(
      times.slice(count).every((ms, at) => ms - times[at]! >= 1_000),
      `${count} in ${parts} parts: ${times}`,
    );
  }
});

test("a part that is always too late for its slice still starts its tries", async () => {
  const { ask, advance, starts, slowStepsMs } = queueOf({ rate: onePerSecond }, undefined, {
    node: "n",
    index: 0,
    count: 2,
  });
  slowStepsMs.push(...Array<number>(9).fill(200));
  ask("a");
  await advance(10_000);
  assert.equal(starts(), "a@6800");
});

test("a part warns once if a single owner waits for its share of the rate", () => {
  const notesFor = (orgs: string): string[] => {
    const { ask, notes } = queueOf({ rate: { count: 4, per: 1_000 } }, undefined, { node: "n", index: 0, count: 2 });
    ask(orgs.repeat(20));
    return notes;
  };
  assert.match(notesFor("a").join("\n"), /^effect job has a `rate` of 4 .* a single owner gets only 2 .*$/);
  assert.deepEqual(notesFor("ab"), []);
});

for (const [concurrency, only] of [[1], [16], [16, "key"]] as const)
  test(`a call that is always throttled backs off and is reported (${concurrency} slots, ${only ?? "effect"})`, async () => {
    const { ask, advance, outcomes, notes } = queueOf({ concurrency }, (_, { idempotencyKey }) => {
      if (idempotencyKey === "0") throw new Throttled(1_000, { only });
    });
    ask(only === "key" ? "b" : "a");
    ask("b".repeat(200));
    for (let round = 0; round < 10; round++) {
      ask("b".repeat(10));
      await advance(900);
    }
    assert.equal(outcomes.length, 300);
    assert.match(
      notes.join("\n"),
      /^call 1 of effect job was throttled 3 times in a row while other calls have passed.*$/,
    );
  });

test("calls under an ordinary limit get no backoff of their own", async () => {
  let lastAt = -Infinity;
  const { ask, advance, outcomes, now } = queueOf({}, () => {
    if (now() - lastAt < 1_000) throw new Throttled(1_000);
    lastAt = now();
  });
  ask("abcd".repeat(5));
  await advance(20_000);
  assert.equal(outcomes.length, 20);
});

test("`certainlyDidNotRun` speaks only for its own try, and without it the reader of `mayHaveRun` is warned", async () => {
  const refused = new Throttled(1, { certainlyDidNotRun: true });
  for (const [errors, expected, warnings] of [
    [[refused, refused], [false, false, false], 0],
    [[new Error("lost"), refused], [false, true, true], 0],
    [[refused, new Error("lost")], [false, false, true], 0],
    [[new Throttled(1), refused], [false, true, true], 1],
  ] as const) {
    const seen: unknown[] = [];
    const { ask, advance, notes } = queueOf({}, (_, { mayHaveRun }) => {
      if (seen.push(mayHaveRun) < 3) throw errors[seen.length - 1];
    });
    ask("a");
    await advance(2_000);
    assert.deepEqual([seen, notes.length], [expected, warnings]);
  }
});

test("a function that outlives its try is reported after a timeout, or if the program has limited the concurrency", async () => {
  for (const [options, heedsSignal, warnings] of [
    [{ concurrency: 1, timeoutMs: 20 }, false, 1],
    [{ perKey: { ...byOrg, concurrency: 1 } }, false, 1],
    [{ concurrency: 1, timeoutMs: 20 }, true, 0],
    [{ timeoutMs: 20 }, false, 1],
    [{ timeoutMs: 20 }, true, 0],
    [{}, false, 0],
  ] as const) {
    const { ask, advance, notes, runner } = queueOf(
      options,
      (_, { signal }) => new Promise((end) => heedsSignal && signal.addEventListener("abort", end)),
    );
    ask("a");
    await advance(500);
    runner.abandon("0");
    await advance(500);
    assert.equal(notes.filter((note) => note.includes("is still running")).length, warnings);
  }
});

test("Throttled stops the whole effect and costs no try, and one probe comes before the others", async () => {
  const { ask, advance, starts, outcomes, now, runner } = queueOf({ concurrency: 2, tries: 1 }, () => {
    if (now() < 200) throw new Throttled(100);
  });
  ask("abcd");
  await advance(50);
  assert.deepEqual([runner.progressOf("0")?.tries, runner.progressOf("3")?.nextTryAt], [0, 110]);
  await advance(1_000);
  assert.equal(starts(), "a@0 b@0 c@110 d@220 a@230 b@230 c@240");
  assert.equal(outcomes.filter(({ ok }) => ok).length, 4);
});

test("a probe that runs for long does not keep the others waiting", async () => {
  const { ask, advance, starts, now } = queueOf({}, () => {
    if (now() < 100) throw new Throttled(100);
    return new Promise(() => {});
  });
  ask("ab");
  await advance(5_000);
  assert.equal(starts(), "a@0 b@0 a@110 b@1110");
});

for (const options of [{}, { perKey: { ...byOrg, concurrency: 1 } }])
  test(`Throttled for one key stops only ${"perKey" in options ? "that key" : "its owner"}, until an operator retries`, async () => {
    const { ask, advance, starts, now, runner } = queueOf({ concurrency: 1, ...options }, (org) => {
      if (org === "a" && now() < 50) throw new Throttled("1 h", { only: "key" });
    });
    ask("aabb");
    await advance(100);
    runner.operate((queues) => queues.hurry("0"));
    await advance(100);
    assert.equal(starts(), "a@0 b@10 b@20 a@100 a@110");
  });

test("a throttled call may have run, and Throttled without a usable time waits for a second", async () => {
  const seen: unknown[] = [];
  const { ask, advance, starts } = queueOf({}, (_, { mayHaveRun }) => {
    if (seen.push(mayHaveRun) === 1) throw new Throttled(Number(undefined));
  });
  ask("a");
  await advance(2_000);
  assert.deepEqual([starts(), seen], ["a@0 a@1010", [false, true]]);
  assert.throws(() => new Throttled("30" as never), { code: "MK_USAGE" });
  assert.throws(() => new Throttled(1, { only: "owner" as never }), { code: "MK_USAGE" });
});

for (const options of [{}, { perKey: { key: () => "all", concurrency: 5 } }])
  test(`a paused owner holds up no other, ${"perKey" in options ? "also in a lane that they share" : "and goes on later"}`, async () => {
    const { ask, advance, starts, runner, queues } = queueOf({ concurrency: 1, ...options });
    runner.operate((_, state) => Object.assign(state, { pausedOwners: new Map([[ownerOf("a"), new Set([""])]]) }));
    ask("aab");
    await advance(100);
    assert.deepEqual(queues.backlog(), [{ name: "job", waiting: 2, running: 0, oldestAt: 0 }]);
    runner.operate((_, state) => {
      state.pausedOwners!.clear();
      queues.resumed();
    });
    await advance(100);
    assert.equal(starts(), "b@0 a@100 a@110");
    assert.deepEqual(queues.backlog(), [{ name: "job", waiting: 0, running: 0, oldestAt: undefined }]);
  });

test("short of memory, effects start one at a time or not at all", async () => {
  const { ask, advance, starts, runner, queues } = queueOf({});
  runner.operate(() => queues.limitReleases("none"));
  ask("aabbb");
  await advance(100);
  runner.operate(() => queues.limitReleases("one"));
  assert.deepEqual([queues.hasReleased("job", ownerOf("a")), queues.hasReleased("job", ownerOf("b"))], [true, false]);
  await advance(15);
  runner.operate(() => queues.limitReleases("all"));
  await advance(100);
  assert.equal(starts(), "a@100 b@110 a@115 b@115 b@115");
  assert.equal(queues.hasReleased("job", ownerOf("a")), false);
});

test("an effect with a long queue and no limit does not use up the starts of the others", () => {
  const hang = () => effect(() => new Promise(() => {}), { concurrency: Infinity });
  const { runner, queues } = runnerOf({ letter: hang(), password: hang() });
  runner.operate(() => queues.limitReleases("none"));
  for (let at = 0; at < 600; at++) runner.run({ key: `${at}`, name: "letter", args: [] });
  runner.run({ key: "urgent", name: "password", args: [] });
  runner.operate(() => queues.limitReleases("all"));
  runner.operate(() => {});
  assert.equal(runner.progressOf("urgent")?.isRunning, true);
});

test("only a run for which another one waits gets the slot that is lent", async () => {
  const { ask, advance, starts } = queueOf({}, (org) => org === "a" && new Promise(() => {}));
  ask(`${"a".repeat(16)}bb`);
  ask("cc", "3");
  await advance(100);
  assert.equal(starts().replaceAll("a@0 ", ""), "c@0 c@10");
});

test("two effects that wait for each other through their node lend their slots", async () => {
  const job = () => effect((_, waits: boolean) => waits && new Promise(() => {}));
  const { runner, advance, outcomes } = runnerOf({ x: job(), y: job() });
  for (const name of "xy") for (let at = 0; at < 16; at++) runner.run({ key: name + at, name, args: [true] });
  runner.run({ key: "for x", name: "y", args: [false], callers: "x0" });
  runner.run({ key: "for y", name: "x", args: [false], callers: "y0" });
  await advance();
  assert.notEqual(outcomes.length, 0);
});

test("the heap of due times gives its items in order, whichever are removed", () => {
  const random = new Random(1);
  const heap = new DueHeap();
  const items = Array.from({ length: 500 }, () => ({ dueAt: random.below(100), heapIndex: -1 }));
  for (const item of items) heap.add(item);
  for (const item of items.splice(0, 250)) heap.remove(item);
  const taken = items.map(() => heap.takeDue(100)!.dueAt);
  assert.deepEqual(
    taken,
    items.map(({ dueAt }) => dueAt).sort((a, b) => a - b),
  );
});
