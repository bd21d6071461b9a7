/**
 * Goal: a simulation is the same for the same seed, does everything to a world that it says it does, and finds nothing wrong with Ken.
 * Method: small worlds (worlds.ts) over many seeds; handlers that look behind the world's back.
 */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { describe, test } from "node:test";
import { app, ref } from "#maceken/index.js";
import { check } from "#maceken/check/check.js";
import { SeededChoices, type ChoiceSource } from "#maceken/sim/time/choices.js";
import { drawPlan } from "#maceken/sim/faults/fault-plan.js";
import {
  always,
  call,
  eventually,
  everyStep,
  leadsTo,
  linearizable,
  maskedFaults,
  simulate,
  unmaskedFaults,
  world,
  type FaultKind,
  type Property,
  type TraceLine,
  type WorldOptions,
  type WorldView,
} from "#maceken/sim/sim.js";
import { World } from "#maceken/sim/world.js";
import { drawSettings } from "#maceken/sim/machines/world-settings.js";
import { startSystem } from "#maceken/testing/testing.js";
import { shops } from "./worlds.ts";
import { appOf, Clock, Counter, EffectUser, Relay, script, Scripted } from "../lib/services.ts";
import { RecordedChoices, ReplayedChoices } from "./recorded-choices.ts";

const campaignSeeds = 40;

test("a seed that is run twice does the same", async () => {
  for (const seed of [1, 2, 3, 4]) {
    const first = await simulate(shops(), { seed, seeds: 1 });
    const again = await simulate(shops(), { seed, seeds: 1 });
    assert.equal(first.traceHash, again.traceHash, `seed ${seed}`);
    assert.equal(first.figures.events, again.figures.events);
    const { traceHash } = await simulate(shops(), { seed: seed + 100, seeds: 1 });
    assert.notEqual(first.traceHash, traceHash);
  }
});

test(`Ken keeps its promises over ${campaignSeeds} seeds, in which every kind of fault happens`, async (t) => {
  const { violation, figures } = await simulate(shops(), { seeds: campaignSeeds, shrink: false });
  assert.equal(
    violation,
    undefined,
    violation === undefined ? "" : `seed ${violation.seed}: ${violation.property}: ${violation.what}`,
  );
  for (const kind of maskedFaults.filter((each) => each !== "move"))
    assert.ok((figures.faults[kind] ?? 0) > 0, `${kind} never happened`);
  assert.ok(figures.crashes > 50 && figures.powerLosses > 20 && figures.crashesInRecovery > 10);
  assert.ok(figures.turnsUndone > 0, "no crash has undone a turn");
  const { turns, events, realMs, simulatedMs } = figures;
  t.diagnostic(
    `${turns} turns, ${events} events, ${Math.round((turns / realMs) * 1000)} turns/s, ${Math.round(simulatedMs / realMs)} simulated seconds a second`,
  );
  t.diagnostic(JSON.stringify(figures));
});

test("a world of one node, and one without clients", async () => {
  const { violation } = await simulate(world({ nodes: { only: appOf({ counter: Counter }) } }), { seeds: 10 });
  assert.equal(violation, undefined);
});

test("a property sees what the last call was answered, though no turn comes after it", async () => {
  const { violation, figures } = await simulate(
    world({
      nodes: { only: appOf({ counter: Counter }) },
      clients: { x: [call<Counter>("only/counter").add(), call<Counter>("only/counter").add()] },
      properties: [eventually("x is answered", (view) => view.answers("x").length === 2)],
    }),
    { seeds: 10, faults: [] },
  );
  assert.equal(violation, undefined, violation && `seed ${violation.seed}: ${violation.property}`);
  assert.ok(figures.simulatedMs < 10 * 100_000, "no run has waited for it to its last moment");
});

describe("what Ken does not mask", () => {
  const kinds: readonly FaultKind[] = unmaskedFaults;
  for (const kind of kinds) {
    test(`${kind} happens when it is asked for`, async () => {
      const { figures } = await simulate(shops(), {
        seeds: 10,
        faults: [kind],
        shrink: false,
        faultyMs: 2_000,
        settleMs: 60_000,
      });
      assert.ok((figures.faults[kind] ?? 0) > 0);
    });
  }
});

test("faults of a schedule happen then: a crash is waited out, a lost disk is not, and answers say when they came", async () => {
  const calls = Array.from({ length: 40 }, () => call<Counter>("only/counter").add());
  const counting = world({
    nodes: { only: appOf({ counter: Counter }) },
    clients: { x: calls },
  });
  const options = { seeds: 1, seed: 3, faults: [], faultyMs: 10_000, reference: false } as const;
  const counts = async (kind: "crash" | "lost disk") => {
    const { answers, figures, violation } = await simulate(counting, {
      ...options,
      schedule: [{ kind, node: "only", atMs: 5_000, downMs: 3_000 }],
    });
    assert.equal(violation, undefined, violation && `${violation.property}: ${violation.what}`);
    assert.equal(figures.faults[kind], 1);
    const all = answers.get("x")!;
    assert.ok(
      all.every(
        ({ askedAtMs, answeredAtMs }) => answeredAtMs > askedAtMs && !(answeredAtMs > 5_200 && answeredAtMs < 8_000),
      ),
      "it is down for three seconds",
    );
    return all.map(({ outcome }) => outcome.value);
  };
  assert.deepEqual(
    await counts("crash"),
    calls.map((_, at) => at + 1),
  );
  const forgotten = await counts("lost disk");
  const again = forgotten.indexOf(1, 1);
  assert.ok(again > 0 && forgotten.at(-1) === calls.length - again, `${forgotten.join()}`);
  const schedule = [{ kind: "crash", node: "only", atMs: 5_000, downMs: 1 }] as const;
  const late = await simulate(counting, { ...options, faultyMs: 300, schedule });
  assert.equal(late.figures.crashes, 1, "also after the time of the other faults");
});

test("a node that is restored from a backup has forgotten what came after it, and its peers go on with it", async () => {
  const counting = world({
    nodes: {
      asker: appOf({ asker: Relay }),
      counter: appOf({ counter: Counter }),
    },
    clients: { x: Array.from({ length: 40 }, () => call<Relay>("asker/asker").forward("counter/counter.add")) },
  });
  const { answers, violation } = await simulate(counting, {
    seeds: 1,
    seed: 3,
    faults: [],
    faultyMs: 10_000,
    schedule: [{ kind: "restored backup", node: "counter", atMs: 3_000, ageMs: 3_000 }],
  });
  assert.equal(violation, undefined, violation && `${violation.property}: ${violation.what}`);
  const counts = answers.get("x")!.flatMap(({ outcome }) => (outcome.ok ? [outcome.value as number] : []));
  const forgotten = counts.findIndex((count, at) => at > 0 && count <= counts[at - 1]!);
  assert.ok(forgotten > 0 && counts[forgotten]! > 1, `it goes on from the backup: ${counts.join()}`);
  assert.ok(counts.length >= 39 && counts.at(-1)! > counts[forgotten]!, `it is not refused: ${counts.join()}`);
});

test("two nodes that meet for the first time, and dial each other at the same time, refuse nothing", async () => {
  const talker = (other: string) =>
    app({ version: 1 }).service("talker", () => {
      ref<Counter>(`${other}/talker`).add();
      return new Counter();
    });
  const both = world({
    nodes: { a: talker("b"), b: talker("a") },
    properties: [
      eventually("both have heard", (view) => view.services<Counter>("talker").every(({ count }) => count === 1)),
    ],
  });
  const refusals: string[] = [];
  const { violation } = await simulate(both, {
    seeds: 150,
    faults: [],
    reference: false,
    audit: "off",
    onTrace: ({ what }) => void (/^(warn|error): MK_/.test(what) && refusals.push(what)),
  });
  assert.equal(violation, undefined);
  assert.deepEqual(refusals, []);
});

test("a property that does not hold ends the run, with what led there", async () => {
  const definition = world({
    nodes: { only: appOf({ counter: Counter }) },
    clients: { ann: [1, 2, 3, 4].map(() => call<Counter>("only/counter").add()) },
    properties: [
      always("it stays small", (view) => (view.service<Counter>("only/counter")?.count ?? 0) < 3 || "it is 3"),
    ],
  });
  const lines: TraceLine[] = [];
  const { violation, figures } = await simulate(definition, {
    seed: 7,
    seeds: 3,
    onTrace: (line) => void lines.push(line),
  });
  assert.equal(violation?.property, "it stays small");
  assert.equal(violation.what, "it is 3");
  assert.equal(violation.seed, 7);
  assert.equal(figures.runs, 1);
  assert.deepEqual(violation.faults, []);
  assert.equal(violation.calls["ann"]?.length, 3, "one of the calls is not needed");
  assert.ok(violation.trace.some(({ node }) => node === "only") && lines.length > 0);
});

test("a property that asks for what is not there is refused", async () => {
  const asks: readonly [RegExp, (view: WorldView) => unknown][] = [
    [/no node "onyl"/, (view) => view.service("onyl/counter")],
    [/no service "conuter"/, (view) => view.service("only/conuter")],
    [/services "conuter"/, (view) => view.services("conuter")],
    [/client "nan"/, (view) => view.answers("nan")],
  ];
  for (const [message, ask] of asks) {
    const definition = world({
      nodes: { only: appOf({ counter: Counter }) },
      properties: [always("it is there", (view) => ask(view) === undefined)],
    });
    await assert.rejects(
      simulate(definition, { seeds: 1 }),
      (error: Error) => (error as { code?: string }).code === "MK_WORLD_INVALID" && message.test(error.message),
    );
  }
});

describe("a function of the world that throws is named, wherever the world runs", () => {
  const hall = appOf({ hall: EffectUser }).outside({ print: async () => "" });
  const there = call<EffectUser>("hall/hall");
  const broken = (): never => {
    throw new TypeError("broken");
  };
  const worlds: Readonly<Record<string, Partial<WorldOptions>>> = {
    'the property "seats"': { properties: [always("seats", broken)] },
    'the property "steps"': { properties: [everyStep("steps", broken, () => true)] },
    'the property "leads"': { properties: [leadsTo("leads", () => true, broken)] },
    'the property "order"': { properties: [linearizable("order", { start: broken, calls: { call: () => "" } })] },
    "the effect print": { effects: { print: broken } },
    "the client ann": { clients: { ann: broken } },
  };
  for (const [what, options] of Object.entries(worlds))
    test(what, async () => {
      const definition = world({ nodes: { hall }, clients: { ann: [there.call("print")] }, ...options });
      const error = { code: "MK_WORLD_INVALID", message: `the world is invalid: ${what} threw TypeError: broken` };
      await assert.rejects(simulate(definition, { seeds: 1, faults: [] }), error);
      await assert.rejects(check(definition), error);
    });

  test("in a test with startSystem", async () => {
    const definition = world({ nodes: { hall }, effects: { print: broken } });
    const system = await startSystem<{ hall: typeof hall }>(definition);
    await assert.rejects(system.client("hall/hall").call("print"), {
      message: /the effect print threw TypeError: broken/,
    });
    await system.stop();
  });

  test("what is no call, and no list of outcomes", async () => {
    const wrong = { effects: { print: () => "paper" as never }, clients: { ann: [there.call("print")] } };
    for (const run of [simulate, check])
      await assert.rejects(run(world({ nodes: { hall }, ...wrong })), {
        message: /the effect print does not return a list of possible outcomes/,
      });
    assert.throws(() => world({ nodes: { hall }, clients: { ann: [undefined as never] } }), /client ann has something/);
  });
});

test("a node that the world does not have is named by those who wait for it", async () => {
  const caller = appOf({ caller: Relay });
  const definition = world({
    nodes: { caller },
    clients: { ann: [call<Relay>("caller/caller").call("cards/cards.add")] },
  });
  const simulated = await simulate(definition, { seeds: 1, faults: [], shrink: false });
  for (const { violation } of [simulated, await check(definition)])
    assert.match(violation!.what, /caller waits for cards, which is not in this world/);
});

test("a world that waits for a timer after the time it is given names the option for more", async () => {
  const definition = (properties: readonly Property[] = []) =>
    world({
      nodes: { bed: appOf({ bed: Clock }) },
      clients: { ann: [call<Clock>("bed/bed").sleep("11 min")] },
      properties,
      mayWaitForever: properties.length > 0,
    });
  const options = { seeds: 1, faults: [], shrink: false };
  const { violation } = await simulate(definition(), options);
  const hint = /if it waits for a timer of bed, bed\.sleep, in 8\.\d min: --settle-ms (660000|720000) \(`settleMs`/;
  assert.match(violation!.what, hint);
  // The time counts from the end of the faults, which the seed decides.
  const settleMs = Number(hint.exec(violation!.what)![1]);
  const awake = eventually("ann is awake", (view) => view.answers("ann").length === 1);
  assert.match((await simulate(definition([awake]), options)).violation!.what, /^it has never held; if it .*settle-ms/);
  assert.equal((await simulate(definition([awake]), { ...options, settleMs })).violation, undefined);
});

describe("a handler that looks behind the world's back", () => {
  let outside = 0;
  const doings: Readonly<Record<string, () => unknown>> = {
    setTimeout: () => setTimeout(() => {}, 1),
    "performance.now": () => performance.now(),
    fetch: () => void fetch("http://localhost:1"),
    queueMicrotask: () => queueMicrotask(() => {}),
  };
  const randomIds: Readonly<Record<string, () => string>> = {
    "crypto.randomUUID": () => crypto.randomUUID(),
    "randomUUID of node:crypto": () => randomUUID(),
  };
  const look = script(
    ({ kept }) => void kept.push(Date.now(), new Date().getTime(), Math.random(), new Date(5).getTime()),
  );
  const count = script(() => ++outside);
  const worldOf = (script: number) =>
    world({
      nodes: { only: app({ version: 1 }).service("peeper", () => new Scripted([])) },
      clients: { ann: Array.from({ length: 5 }, () => call<Scripted>("only/peeper").run(script)) },
    });

  for (const [what, does] of Object.entries(doings))
    test(`is told that ${what} is not the world's, with its line`, async () => {
      const definition = worldOf(script(() => void does()));
      const { violation } = await simulate(definition, { seeds: 1, faults: [] });
      assert.equal(violation?.property, "MK_NONDETERMINISTIC");
      assert.match(violation.what, /only: peeper\.run: a handler used .*simulate\.long\.test\.ts:\d+/);
    });

  for (const [what, makeId] of Object.entries(randomIds))
    test(`gets the values of ${what} from the seed`, async () => {
      const ids: string[] = [];
      const definition = worldOf(script(() => void ids.push(makeId())));
      const idsOf = async (seed: number): Promise<string[]> => {
        const { violation } = await simulate(definition, { seed, seeds: 1, faults: [] });
        assert.equal(violation, undefined, violation?.what);
        return [...new Set(ids.splice(0))];
      };
      const first = await idsOf(3);
      assert.equal(first.length, 5);
      assert.deepEqual(await idsOf(3), first);
      assert.notDeepEqual(await idsOf(4), first);
    });

  test("gets the world's time and chance", async () => {
    const first = await simulate(worldOf(look), { seed: 3, seeds: 2 });
    assert.equal(first.violation, undefined, first.violation?.what);
    assert.equal(first.traceHash, (await simulate(worldOf(look), { seed: 3, seeds: 2 })).traceHash);
  });

  test("is found out when what it keeps outside of the heap changes what it answers", async () => {
    const { violation } = await simulate(worldOf(count), { seeds: 1, faults: [] });
    assert.equal(violation?.property, "a run with failures is like one without");
  });

  test("finds everything as it was afterwards", () => {
    assert.ok(new Date() instanceof Date && new Date().constructor === Date);
    assert.ok(Math.abs(Date.now() - new Date().getTime()) < 1_000);
    assert.equal(typeof randomUUID(), "string");
    assert.ok(performance.now() > 0);
  });
});

test("a run whose choices were recorded is replayed without its seed", async () => {
  const definition = shops();
  const seeded = new SeededChoices(11);
  const settings = drawSettings(seeded, 2_000);
  const plan = drawPlan(seeded, {
    nodes: [...definition.nodes.keys()],
    kinds: maskedFaults,
    horizonMs: 2_000,
    maxFaults: 10,
  });
  const run = async (choices: ChoiceSource): Promise<World> => {
    const run = new World(definition, { choices, settings, plan, settleMs: 60_000, checksReference: true });
    await run.run();
    return run;
  };
  const recorded = new RecordedChoices(new SeededChoices(12));
  const first = await run(recorded);
  assert.equal(first.violation, undefined);
  assert.ok(recorded.record.length > 1_000);
  const replayed = await run(new ReplayedChoices(recorded.record));
  assert.equal(replayed.timeline.hash.text, first.timeline.hash.text);
});

describe("choices", () => {
  test("each kind has a sequence of its own", () => {
    const [one, two] = [new SeededChoices(5), new SeededChoices(5)];
    const alone = Array.from({ length: 20 }, () => one.choose(1000, "a"));
    const mixed = Array.from({ length: 20 }, () => {
      two.choose(10, "b");
      return two.choose(1000, "a");
    });
    assert.deepEqual(mixed, alone);
  });

  test("are replayed, and what decides otherwise is found", () => {
    const recorded = new RecordedChoices(new SeededChoices(9));
    const asked: readonly (readonly [number, string])[] = [
      [6, "a"],
      [2, "b"],
      [6, "a"],
    ];
    const answers = asked.map(([options, what]) => recorded.choose(options, what));
    const replayed = new ReplayedChoices(recorded.record);
    assert.deepEqual(
      asked.map(([options, what]) => replayed.choose(options, what)),
      answers,
    );
    assert.throws(() => replayed.choose(2, "a"), { code: "MK_NONDETERMINISTIC" });
    assert.throws(() => new ReplayedChoices(recorded.record).choose(7, "a"), { code: "MK_NONDETERMINISTIC" });
  });
});

test("nodes that meet when needed come to the same, with connections for those alone that talk", async () => {
  const connections: number[] = [];
  for (const connects of ["at once", "when needed"] as const) {
    const { violation, figures } = await simulate(shops(["north", "south", "east", "west"], 2), { seeds: 6, connects });
    assert.equal(violation, undefined, violation && `${violation.property}: ${violation.what}, seed ${violation.seed}`);
    connections.push(figures.connections);
  }
  assert.ok(connections[1]! <= connections[0]!, connections.join(" "));
});

test("without disks a world keeps its properties, its networks fail as ever, and no process dies", async () => {
  const { violation, figures } = await simulate(shops(["north", "south"], 2), { seeds: 3, disks: "none" });
  assert.equal(violation, undefined, violation && `${violation.property}: ${violation.what}, seed ${violation.seed}`);
  assert.equal(figures.crashes, 0);
  assert.ok(Object.values(figures.faults).reduce((sum, count) => sum + count, 0) > 0);
});
