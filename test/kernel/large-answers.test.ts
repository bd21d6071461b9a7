/**
 * Goal: a large answer is never confused with another one, and a burst of requests does not put all their answers into the heap at once.
 * Method: a simulated node with a small limit, whose steps are watched.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type Messages, ref, Service } from "#maceken/index.js";
import type { Outcome } from "#maceken/base/rejection.js";
import { answerMessage } from "#maceken/node/handover/conversation.js";
import { jsonBytes } from "#maceken/node/http/json-bytes.js";
import { decodeAnswer } from "#maceken/turn/state/kept-answers.js";
import { script, Scripted } from "../lib/services.ts";
import { type TestNode, TestWorld } from "../lib/test-world.ts";

const write = script((self, bytes) => `${++self.kept} ${"x".repeat(bytes)}`);
const read = script((self, bytes) => `${self.kept} ${"x".repeat(bytes)}`);
const huge = 2_000_000;

function start(limits = {}): TestNode {
  const world = new TestWorld();
  const node = world.node(
    "a",
    app({ version: 1 }).service("maker", () => new Scripted(0)),
    [],
    limits,
  );
  world.pass(50);
  return node;
}

/** The number of the run, and the length of the text behind it. */
function summary(outcome: Outcome<unknown> | undefined): [run: number, bytes: number] {
  assert.ok(outcome?.ok, outcome?.error?.message);
  const [run, text] = String(outcome.value).split(" ");
  return [Number(run), text!.length];
}

test("a repeated request gets its own text of megabytes, and not the answer before it", () => {
  const node = start();
  node.call("maker.run", [write, 1_000], { key: "other" });
  const ask = () => summary(node.call("maker.run", [write, huge], { key: "mine" }));
  assert.deepEqual(ask(), [2, huge]);
  assert.deepEqual(ask(), [2, huge]);
  node.restart();
  assert.deepEqual(ask(), [2, huge]);
});

test("a hand-over passes on a text of megabytes, and not the answer before it", () => {
  answerMessage(1, { ok: true, value: "1 other" });
  const { outcome } = answerMessage(2, { ok: true, value: `2 ${"x".repeat(huge)}` }) as { outcome: string };
  assert.deepEqual(summary(decodeAnswer(Buffer.from(outcome, "base64"))), [2, huge]);
});

test("JSON that is encoded in chunks has the same bytes", () => {
  const small = [
    undefined,
    null,
    -0,
    1e300,
    true,
    "",
    [],
    {},
    [undefined],
    new Array(2),
    new Date(5),
    ref<object>("a/maker"),
  ];
  const texts = ["😀", 'é"\n', "\ud800"].flatMap((text) => [text.repeat(40_000), `x${text.repeat(40_000)}`]);
  const record = { first: undefined, ...small, 'a"b': texts, toJSON: 1, bare: Object.create(null), last: undefined };
  for (const value of [...small, ...texts, record, new Array(2_000).fill(small)])
    assert.ok(jsonBytes(value).equals(Buffer.from(JSON.stringify(value) ?? "null")));
});

test("a request is refused at its turn if its sender has no room for the answer", () => {
  const node = start();
  const refused = node.call("maker.run", [write, 1], { backpressure: () => "the clients do not read" });
  assert.match(String(refused?.error?.message), /the clients do not read/);
  assert.deepEqual(summary(node.call("maker.run", [write, 1], { backpressure: () => undefined })), [1, 1]);
});

const bytes = 10_000;
const burst = 30;

/** Returns a function that tells how many answers one step has had at most. */
function watchSteps({ kernel }: TestNode): () => number {
  const step = kernel.step.bind(kernel);
  let maxAnswers = 0;
  kernel.step = (...args) => {
    const effects = step(...args);
    maxAnswers = Math.max(maxAnswers, effects.filter(({ kind }) => kind === "answer").length);
    return effects;
  };
  return () => maxAnswers;
}

for (const { what, method, key, limits, runOf } of [
  { what: "writes", method: write, runOf: (at: number) => at + 2 },
  { what: "reads", method: read, runOf: () => 1 },
  { what: "repetitions", method: write, key: "same", runOf: () => 1 },
  { what: "repetitions from a file", method: write, key: "same", limits: { answerMemoryBytes: 100 }, runOf: () => 1 },
])
  test(`a burst of ${what} is answered in order, with few large answers in each step`, () => {
    const node = start({ unsentAnswerBytes: 2.5 * bytes, ...limits });
    const extra = key === undefined ? {} : { key };
    node.call("maker.run", [write, bytes], extra);
    const { kernel } = node;
    const maxAnswers = watchSteps(node);
    // The driver also adds the requests that have arrived together without a step between them.
    const first = 1_000;
    for (let at = 0; at < burst - 1; at++)
      kernel.addRequest({
        kind: "request",
        request: first + at,
        service: "maker",
        method: "run",
        args: [method, bytes],
        via: "http",
        ...extra,
      });
    const last = node.ask("maker.run", [method, bytes], extra);
    node.test.pass(500);
    const numbers = [...Array.from({ length: burst - 1 }, (_, at) => first + at), last];
    assert.deepEqual(
      numbers.map((number) => summary(node.answerOf(number))),
      numbers.map((_, at) => [runOf(at), bytes]),
    );
    assert.equal(maxAnswers(), 3);
  });

class SlowMaker extends Service {
  static readonly messages: Messages<SlowMaker> = { make: true };
  runs = 0;
  async make(): Promise<string> {
    await this.turn.sleep("1 min");
    return `${++this.runs} ${"x".repeat(bytes)}`;
  }
}

test("the repetitions that have joined a suspended call get its large answer a few at a time", () => {
  const world = new TestWorld();
  const slow = app({ version: 1 }).service("maker", () => new SlowMaker());
  const node = world.node("a", slow, [], { unsentAnswerBytes: 2.5 * bytes });
  world.pass(50);
  const maxAnswers = watchSteps(node);
  const numbers = Array.from({ length: burst }, () => node.ask("maker.make", [], { key: "same" }));
  world.pass(61_000);
  for (const number of numbers) assert.deepEqual(summary(node.answerOf(number)), [1, bytes]);
  assert.equal(maxAnswers(), 3);
});
