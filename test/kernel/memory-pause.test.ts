/** Goal: while work is paused for lack of memory, only operators' commands run, and afterwards nothing is missing. Method: simulated nodes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { appOf, Clock, Counter, EffectUser, script, Scripted, Talker, upTo } from "../lib/services.ts";
import { codeOf, TestWorld } from "../lib/test-world.ts";

const program = appOf({ counter: Counter, clock: Clock, effects: EffectUser, talker: Talker }).outside({
  fetch: async () => null,
});

test("timers, peers' messages, answers and results of effects wait, and then run in order", () => {
  const world = new TestWorld();
  const a = world.node("a", program, ["b"]);
  const b = world.node("b", program, ["a"]);
  world.world.perform = () => undefined;
  world.pass(50);
  a.value("clock.schedule", "1 s");
  for (let i = 0; i < 3; i++) a.ask("effects.attempt", ["fetch"]);
  world.pass(50);
  world.world.lackMemory(b.node, "b is full");
  a.value("talker.ask", "b", 2);
  world.world.lackMemory(a.node, "a is full", true);
  world.world.lackMemory(b.node, undefined);
  const results = [new Map([[1n, { at: new Date(5) }]]), "x".repeat(100_000), undefined];
  for (const [i, { key }] of a.node.outside.entries())
    world.world.finishEffect(a.node, key, { ok: true, value: results[i] });
  b.value("talker.tell", "a", 3);
  const { executed } = a.kernel;
  world.pass(60_000);
  assert.equal(a.kernel.executed, executed);
  assert.equal(codeOf(a.call("counter.add")), "MK_HELD_BACK");

  const command = world.world.operate(a.node, { kind: "pauseEffect", name: "other" });
  world.pass(50);
  assert.deepEqual([a.answerOf(command)?.ok, a.kernel.executed], [true, executed + 1]);

  world.world.lackMemory(a.node, undefined);
  world.pass(50);
  assert.equal(a.service<Clock>("clock").fired.length, 1);
  assert.deepEqual(a.service<EffectUser>("effects").answers, results);
  assert.deepEqual(a.service<Talker>("talker").heard, upTo(3));
  assert.deepEqual(a.service<Talker>("talker").answers, upTo(2));
});

test("a request waits during a pause without a shortage, and is refused if a shortage begins", () => {
  const world = new TestWorld();
  const a = world.node("a", program);
  world.pass(50);
  for (const [shortage, code] of [
    [undefined, "ok"],
    ["it is full", "MK_HELD_BACK"],
  ] as const) {
    world.world.lackMemory(a.node, undefined, true);
    const request = a.ask("counter.add");
    world.pass(5_000);
    assert.equal(a.answerOf(request), undefined);
    world.world.lackMemory(a.node, shortage, shortage !== undefined);
    world.pass(50);
    assert.equal(codeOf(a.answerOf(request)!), code);
  }
  assert.equal(a.service<Counter>("counter").count, 1);
});

test("a start runs all of many effects again, each once and in order", () => {
  const world = new TestWorld();
  const a = world.node(
    "a",
    program.service("scripts", () => new Scripted()),
    [],
    { limitsEffects: false },
  );
  world.world.perform = () => undefined;
  world.pass(50);
  const many = script(({ turn }) => {
    for (let i = 0; i < 2_500; i++) turn.outside("fetch", i + 1);
  });
  a.value("scripts.run", many);
  a.restart();
  assert.deepEqual(
    a.node.outside.map(({ args }) => args[0]),
    [...upTo(2_500), ...upTo(2_500)],
  );
});
