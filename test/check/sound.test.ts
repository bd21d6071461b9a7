/**
 * Goal: "every reachable state was visited" is true, and the verdict names what a search explores only in part. Method: small worlds that
 * go wrong only by chance, after some time, because of the order of keys, or by standing still.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  always,
  call,
  check,
  eventually,
  world,
  type ClientCall,
  type Property,
  type WorldView,
} from "#maceken/check/check.js";
import { app, type Messages, Service } from "#maceken/index.js";
import { appOf, Gate, Relay, script, Scripted } from "../lib/services.ts";

/** A world of nodes with one service each, called `it`. */
function worldOf(
  make: () => Service,
  { nodes = ["a"], calls = [], properties = [] }: { nodes?: string[]; calls?: ClientCall[]; properties?: Property[] },
) {
  const one = app({ version: 1 }).service("it", make);
  return world({
    nodes: Object.fromEntries(nodes.map((name) => [name, one])),
    clients: Object.fromEntries(calls.map((each, at) => [`client${at}`, [each]])),
    properties,
  });
}

const toss = script(({ kept, turn }) => {
  kept.side = turn.random() < 0.5 ? "heads" : "tails";
});

test("what nodes draw at birth is explored in every combination", async () => {
  const found = new Set<string>();
  const sides = (view: WorldView): unknown[] => view.services<Scripted<any>>("it").map(({ kept }) => kept.side);
  const { end, violation } = await check(
    worldOf(() => new Scripted({}, toss), {
      nodes: ["a", "b"],
      properties: [
        always("noted", (view) => found.add(sides(view).join()).size > 0),
        always("not both are tails", (view) => sides(view).includes("heads")),
      ],
    }),
  );
  assert.equal(end, "violated");
  assert.deepEqual([...found].sort(), ["heads,heads", "heads,tails", "tails,heads", "tails,tails"]);
  assert.equal(violation!.trace[0]!.drawn, "a: random 0.75; b: random 0.75");
});

test("each value that `choose` can return is tried, and the trace says which it was", async () => {
  const draw = script(({ kept, turn }) => {
    kept.suit = turn.choose(["clubs", "diamonds", "hearts", "spades", "no trump"]);
  });
  const { violation, coarse } = await check(
    worldOf(() => new Scripted({}, toss), {
      calls: [call<Scripted>("a/it").run(draw)],
      properties: [always("spades never", (view) => view.service<Scripted<any>>("a/it")!.kept.suit !== "spades")],
    }),
  );
  assert.equal(violation!.trace.at(-1)!.drawn, "choice 4 of 5");
  assert.deepEqual(coarse.random, []);
});

/** The search reads the lines that draw a number, so they are written as in a program. */
class Dice extends Service {
  static readonly messages: Messages<Dice> = { roll: true, toss: true };
  last = 0;
  roll(): void {
    this.last = 1 + Math.floor(this.turn.random() * 6);
  }
  toss(): void {
    this.last = this.turn.random() < 0.5 ? 1 : 2;
  }
}

test("a coin and a die are explored whole", async () => {
  const dice = await check(worldOf(() => new Dice(), { calls: [call<Dice>("a/it").roll()] }));
  assert.deepEqual([dice.verdict, dice.states], ["holds", 7]);
  const coin = await check(worldOf(() => new Dice(), { calls: [call<Dice>("a/it").toss()] }));
  assert.deepEqual(coin.coarse, { clock: [], random: [], order: false });
  assert.equal(coin.closer, undefined);
});

test("time that passes is explored where handlers read the clock", async () => {
  const look = script(({ kept, turn }) => void (kept.barked ||= turn.now() - kept.last >= 3_000));
  const watch = script(({ kept, turn, run }) => {
    kept.last = turn.now();
    turn.every(run, "1 s", look);
  });
  const watchdog = () => new Scripted({ last: 0, barked: false }, watch);
  const isSilent = always("it never barks", (view) => !view.service<Scripted<any>>("a/it")!.kept.barked);
  const { violation, coarse } = await check(worldOf(watchdog, { properties: [isSilent] }));
  assert.equal(violation!.trace.length, 4, "three times a second");
  assert.equal(violation!.closely, true);
  assert.equal(coarse.clock.length, 2);
  const endless = await check(worldOf(watchdog, { properties: [always("true", () => true)] }), { maxStates: 100 });
  assert.equal(endless.end, "complete");
  assert.equal(endless.closer!.isComplete, false);
});

test("the order of keys is explored where it differs", async () => {
  const picker = () => new Scripted({ names: new Set<string>(), first: "" });
  const add = script(({ kept }, name) => void kept.names.add(name));
  const pick = script(({ kept }) => {
    if (kept.names.size === 2) [kept.first] = kept.names;
  });
  const { run } = call<Scripted>("a/it");
  for (const never of ["x", "y"]) {
    const { violation } = await check(
      worldOf(picker, {
        calls: [run(add, "x"), run(add, "y"), run(pick)],
        properties: [
          always(`${never} is never first`, (view) => view.service<Scripted<any>>("a/it")!.kept.first !== never),
        ],
      }),
    );
    assert.equal(violation?.property, `${never} is never first`);
  }
});

test("a state in which somebody waits and nothing can happen is a violation", async () => {
  const one = appOf({ relay: Relay, gate: Gate });
  // Each opens its own gate after it has passed the other's.
  const client = (own: string, other: string) => [
    call<Relay>(`${own}/relay`).call(`${other}/gate.left`, own),
    call<Gate>(`${own}/gate`).open(true, true),
  ];
  const { violation } = await check(
    world({ nodes: { a: one, b: one }, clients: { ann: client("a", "b"), ben: client("b", "a") }, properties: [] }),
  );
  assert.equal(violation!.property, "everything pending finishes");
  assert.match(violation!.what, /client ann for a\/relay\.call, client ben for b\/relay\.call/);
});

/** Counts once a second, until chance ends it. */
const counter = () => new Scripted({ count: 0 }, goOn);
const goOn = script(({ turn, run }) => void turn.schedule(run, "1 s", step));
const step: number = script(({ kept, turn, run }) => {
  if (turn.random() < 0.5) return;
  kept.count++;
  turn.schedule(run, "1 s", step);
});

test("a liveness property is violated as soon as that is known, though the world grows for ever", async () => {
  const { violation, states } = await check(worldOf(counter, { properties: [eventually("it is done", () => false)] }));
  assert.equal(violation!.trace.length, 2);
  assert.ok(states < 1_000);
});

test("a search ends in time, and walks end where nothing can happen", async () => {
  const endless = worldOf(counter, {});
  const { end, seconds } = await check(endless, { maxSeconds: 0.3 });
  assert.equal(end, "stopped");
  assert.ok(seconds >= 0.3);
  const { end: walked } = await check(
    worldOf(() => new Dice(), {}),
    { walk: { steps: 1_000, seed: 1 } },
  );
  assert.equal(walked, "walked");
});

test("a search that is stopped says what has grown", async () => {
  const { grows } = await check(worldOf(counter, {}), { maxStates: 300 });
  assert.match(grows!.join(), /^a\/it\.kept\.count: \d+ -> \d+$/);
});
