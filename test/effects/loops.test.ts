/**
 * Goal: a loop over an effect that yields gets each value once and in order, and ends the effect when it ends. Method:
 * simulated nodes with fakes, whose idle keys sleep, through crashes, upgrades and restores.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type EffectContext, Rejection } from "maceken";
import { startSystem } from "maceken/testing";
import { effects, Reader, readers, upTo } from "./reader.ts";

/** The fake counts, and is silent before the value `silentAt` until it is aborted. */
async function started({ silentAt = 0, parts = 1 } = {}) {
  const fake = { open: 0, begun: [] as number[] };
  async function* count(this: EffectContext<number>, to: number): AsyncGenerator<number> {
    const { last = 0, signal } = this;
    fake.open++;
    fake.begun.push(last);
    try {
      for (let value = last + 1; value <= to; value++) {
        if (value === silentAt) await new Promise((resolve) => signal.addEventListener("abort", resolve));
        yield value;
      }
    } finally {
      fake.open--;
    }
  }
  const system = await startSystem(
    { node: readers },
    { effects: { node: { count } }, ...(parts > 1 && { parts: { node: parts } }) },
  );
  const got = (): number[] => [...system.read("node/readers")("ann")!.got];
  return {
    system,
    reader: system.client("node/readers")("ann"),
    fake,
    got,
    [Symbol.asyncDispose]: () => system.stop(),
  };
}

test("a fake is an array, a function that returns one, or a generator", async () => {
  const fakes = [
    [1, 2, 3],
    (to: number) => upTo(to),
    async (to: number) => upTo(to),
    function* () {
      yield* [1, 2, 3];
    },
  ];
  for (const count of fakes) {
    await using system = await startSystem({ node: readers }, { effects: { node: { count } } });
    assert.deepEqual(await system.client("node/readers")("ann").all(3), [1, 2, 3]);
  }
});

test("a fake that does not read `last` goes on behind the values that the loop has got", async () => {
  await using system = await startSystem({ node: readers }, { effects: { node: { count: upTo(5) } } });
  const answer = system.client("node/readers")("ann").slow(5);
  await system.advance(100);
  system.crash("node");
  await system.advance("1 min");
  assert.deepEqual(await answer, upTo(5));
});

test("a missing fake, and one that has no values, are named", async () => {
  await using system = await startSystem({ node: readers }, { effects: { node: { count: (() => 1) as never } } });
  await assert.rejects(system.client("node/readers")("ann").all(1), /its fake must be an array or a generator/);
  await using other = await startSystem({ node: readers });
  await assert.rejects(other.client("node/readers")("ann").all(1), /the test has no fake for it/);
});

test("no values, many batches, and two effects that run side by side", async () => {
  await using run = await started();
  assert.deepEqual(await run.reader.all(0), []);
  assert.deepEqual(await run.reader.both(), [1, 2, 1, 2, 3]);
  assert.deepEqual((await run.reader.all(1_000)).slice(5), upTo(1_000));
});

test("an error comes after the values before it", async () => {
  function* count() {
    yield* [1, 2];
    throw new Rejection("no");
  }
  await using system = await startSystem({ node: readers }, { effects: { node: { count } } });
  await assert.rejects(system.client("node/readers")("ann").all(9), { message: "no" });
  assert.deepEqual(await system.client("node/readers")("ann").values(), [1, 2]);
});

for (const parts of [1, 2])
  test(`a slow loop goes on through crashes, an upgrade and sleep, in ${parts} parts`, async () => {
    await using run = await started({ parts });
    const { system, reader, fake } = run;
    const answer = reader.slow(4, "1 d");
    await system.advance("1 h");
    assert.equal(fake.open, 0);
    system.crash("node");
    await system.advance("1 h");
    assert.deepEqual(fake.begun, [0], "a start runs no effect whose loop is busy");
    await system.upgrade("node", app({ version: 2 }).keyed("readers/:id", Reader).outside(effects));
    await system.advance("4 d");
    assert.deepEqual(await answer, upTo(4));
    assert.deepEqual(fake.begun, [0, 1, 2, 3, 4]);
  });

test("a loop goes on from a backup", async () => {
  await using run = await started();
  const { system, reader, got } = run;
  await reader.start("slow", 3);
  await system.advance("1 min");
  const backup = system.backup("node");
  await system.advance("1 d");
  await system.restore("node", backup);
  await system.advance("1 d");
  assert.deepEqual(got(), upTo(3));
});

type Run = Awaited<ReturnType<typeof started>>;

const ends: Record<string, (run: Run) => Promise<unknown>> = {
  "leaving the loop": async ({ reader }) => assert.equal(await reader.until(1), 1),
  "a bug in the loop": async ({ reader }) => {
    Reader.bugAt = 1;
    await assert.rejects(reader.bug(9), /a bug/);
  },
  "a time limit on a value": async ({ reader, system }) => {
    const answer = assert.rejects(reader.impatient(), /no answer within/);
    await system.advance("6 s");
    await answer;
  },
  "taking no values": ({ reader }) => reader.ignore(),
};
for (const how of ["all", "slow"] as const)
  for (const end of ["stop", "erase"] as const)
    ends[`${end} while the loop waits ${how === "all" ? "for a value" : "in its body"}`] = async ({
      reader,
      system,
      fake,
    }) => {
      await reader.start(how, Number.MAX_SAFE_INTEGER);
      await system.advance(100);
      assert.equal(fake.open, 1);
      await reader[end]();
    };

for (const [what, end] of Object.entries(ends))
  test(`${what} closes the generator at once, and for good`, async () => {
    await using run = await started({ silentAt: /for a value|time limit/.test(what) ? 2 : 0 });
    await end(run);
    await run.system.advance(100);
    assert.equal(run.fake.open, 0);
    run.system.crash("node");
    await run.system.advance("1 d");
    assert.deepEqual(run.fake.begun, [0]);
  });

test("values that are stored without a loop end after a minute, and a later loop gets them all, once", async () => {
  await using run = await started();
  const { system, reader, fake } = run;
  await reader.keep(600);
  await system.advance("59 s");
  assert.equal(fake.open, 1);
  await system.advance("2 s");
  assert.equal(fake.open, 0);
  system.crash("node");
  await system.advance("1 min");
  assert.deepEqual(await reader.kept(), upTo(600));
  assert.deepEqual(await reader.kept(), upTo(600));
});

test("a second loop, `await` on values and a loop over a reply are refused with a remedy", async () => {
  await using run = await started({ silentAt: 2 });
  const { system, reader } = run;
  await assert.rejects(reader.misuse("await"), /yields its values, so it cannot be awaited/);
  await assert.rejects(reader.misuse("loop"), /the reply to outside once, which has one value/);
  await reader.keep(9);
  reader.kept().catch(() => {});
  await system.advance(100);
  await assert.rejects(reader.kept(), /another loop already waits/);
});

for (const last of [1, 3, 256, 257])
  test(`a loop that cancels its own call at the value ${last} takes no further one, and ends the effect at once`, async () => {
    await using run = await started();
    await run.reader.startAndStopAt(last);
    await run.system.advance(100);
    assert.deepEqual([run.got(), run.fake.open], [upTo(last), 0]);
  });
