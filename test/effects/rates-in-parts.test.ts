/**
 * Goal: a rate with fewer starts than parts delays no call that it allows, and holds over all parts whatever happens to them.
 * Method: simulated nodes, and a judge that sees only the times at which tries start.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, effect, type Messages, partOf, Service } from "maceken";
import { startSystem } from "maceken/testing";
import { Random } from "../lib/random.ts";
import { seed } from "../lib/seed.ts";
import { assertRate } from "./rate-judge.ts";

const effectsWith = (options: object) => ({ print: effect(async () => {}, options) });

class Desk extends Service<ReturnType<typeof effectsWith>> {
  static readonly messages: Messages<Desk> = { print: true, queue: true };
  printed = 0;
  constructor(_id: string) {
    super();
  }
  async print() {
    await this.turn.outside("print");
    this.printed++;
  }
  queue(count: number) {
    for (let page = 0; page < count; page++) void this.print();
  }
}

async function officeOf(count: number, per: number, parts: number, options: object = {}, fails = () => false) {
  const effects = effectsWith({ rate: { count, per }, ...options });
  const office = app({ version: 1 }).keyed("desks/:id", Desk).outside(effects);
  const starts: number[] = [];
  const print = async (): Promise<void> => {
    starts.push(system.now());
    if (fails()) throw new Error("a paper jam");
  };
  const system = await startSystem({ office }, { parts: { office: parts }, effects: { office: { print } } });
  const names = Array.from({ length: 500 }, (_, id) => `d${id}`);
  const keys = Array.from({ length: parts }, (_, part) => names.find((name) => partOf(name, parts) === part)!);
  const deskIn = (part: number) => system.client("office/desks")(keys[part]!);
  const printed = (): number[] => keys.map((key) => system.read("office/desks")(key)?.printed ?? 0);
  return { system, starts, keys, deskIn, printed, [Symbol.asyncDispose]: () => system.stop() };
}

for (const [count, per, parts, markStarts] of [
  [1, 1_000, 2, false],
  [1, 5, 4, true],
  [3, 60_000, 4, true],
  [2, 30_000, 8, false],
] as const)
  test(`${count} calls in ${per} ms start while time stands still, in any of ${parts} parts and after restarts`, async () => {
    await using office = await officeOf(count, per, parts, { markStarts });
    const { system, starts, keys, deskIn } = office;
    for (let round = 0; round < 6; round++) {
      if (round === 2) await system.move("office", keys[0]!);
      if (round === 4) system.crash("office", { downMs: 0 });
      // Even rounds use the whole rate in one part.
      const desks = Array.from({ length: count }, (_, call) => deskIn((round + call * (round % 2)) % parts));
      await Promise.all(desks.map((desk) => desk.print()));
      assert.deepEqual(starts.slice(round * count), Array(count).fill(system.now()));
      await system.advance(per);
    }
  });

test("backlogs share the whole rate evenly", async () => {
  await using office = await officeOf(3, 1_000, 4);
  for (const part of [0, 2, 3]) await office.deskIn(part).queue(30);
  await office.system.advance(10_500);
  assertRate(office.starts, 3, 1_000);
  assert.deepEqual(office.printed(), [13, 0, 10, 10]);
});

test("a part that is down takes one start of each period from the others", async () => {
  await using office = await officeOf(3, 10_000, 4);
  office.system.crash("office", { key: office.keys[2]!, downMs: "1 min" });
  await office.deskIn(1).queue(3);
  await office.system.advance(1);
  assert.equal(office.starts.length, 2);
});

for (const down of [0, 1])
  test(`calls go on while part ${down} of 2 is down`, async () => {
    await using office = await officeOf(1, 500, 2);
    await office.deskIn(1 - down).queue(5);
    office.system.crash("office", { key: office.keys[down]!, downMs: "1 min" });
    await office.system.advance("9 s");
    assert.equal(office.starts.length, 5);
    assertRate(office.starts, 1, 500);
  });

for (const [count, per, parts] of [
  [1, 1_000, 2],
  [2, 300, 4],
  [3, 2_000, 4],
] as const)
  test(`${count} starts in ${per} ms hold over ${parts} parts, through retries, crashes and moves`, async () => {
    const random = new Random(seed + count);
    await using office = await officeOf(
      count,
      per,
      parts,
      { markStarts: count === 2, tries: 99 },
      () => random.below(5) === 0,
    );
    const { system, keys } = office;
    for (let round = 0; round < 12; round++) {
      for (let call = 0; call < 3; call++) await office.deskIn(random.below(parts)).queue(count);
      await system.advance(random.below(per));
      const key = keys[random.below(2) * random.below(parts)]!;
      const downMs = random.below(3) * random.below(3 * per);
      if (round % 4 === 0) await system.move("office", key);
      else system.crash("office", round % 4 === 1 ? { downMs } : { key, downMs });
      await system.advance(downMs + 1);
    }
    await system.advance(70 * per + 60_000);
    assertRate(office.starts, count, per);
    assert.equal(
      office.printed().reduce((sum, printed) => sum + printed),
      36 * count,
    );
  });

test("a part that cannot use a start leaves it to the others", async () => {
  const perKey = { key: () => "all", rate: { count: 1, per: "1 h" } };
  await using office = await officeOf(1, 1_000, 2, { perKey });
  await office.deskIn(0).queue(5);
  await office.system.advance(1_000);
  await office.deskIn(1).print();
  assert.deepEqual(office.printed(), [1, 1]);
});
