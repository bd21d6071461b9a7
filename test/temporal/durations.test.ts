/**
 * Goal: a Temporal.Duration is a length of time wherever one is taken, unless it has years or months. Method: the
 * engine's Duration, or else that of a polyfill, is given to timers and options.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Temporal } from "temporal-polyfill";
import { client, effect, milliseconds } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { appOf, script, Scripted } from "../lib/services.ts";

const length = (text: string): Temporal.Duration => Temporal.Duration.from(text);
const remedy = /a Temporal\.Duration without years or months/;

test("its fields add up, with 24 hours to a day", () => {
  const texts = ["PT0S", "PT1.5S", "PT0.0005S", "P1W1DT1H1M1S", "-PT1M"];
  const lengthsMs = texts.map((text) => milliseconds(length(text)));
  assert.deepEqual(lengthsMs, [0, 1_500, 0.5, 694_861_000, -60_000]);
});

test("options take it, and refuse years and months with a remedy", () => {
  const uses = [
    milliseconds,
    (timeoutMs: Temporal.Duration) => effect(async () => {}, { timeoutMs }),
    (deadlineMs: Temporal.Duration) => client("http://127.0.0.1:1/it", { deadlineMs }),
  ];
  for (const use of uses) {
    use(length("PT1S"));
    for (const text of ["P1M", "P1Y1D"]) assert.throws(() => use(length(text)), { code: "MK_USAGE", remedy });
  }
});

const note = script(({ kept }, what: string) => void kept.push(what));
const setTimers = script(({ turn, run }) => {
  turn.schedule(run, length("PT50M"), note, "once");
  turn.every(run, length("PT40M"), note, "every");
  turn.every(run, { periodMs: length("PT70M"), name: "named" }, note, "named");
});
const waitTooLong = script(({ turn }) => turn.within(length("PT1M"), turn.sleep(length("PT2M"))));
const refusalsOf = script(({ turn, run }, text: string) =>
  [() => turn.sleep(length(text)), () => turn.every(run, length(text), note, "never")].map((use) => {
    try {
      return String(use());
    } catch (error: any) {
      return `${error.code} ${error.message} ${error.remedy}`;
    }
  }),
);

test("timers take it, and refuse months with a remedy", async () => {
  await using system = await startSystem({ a: appOf({}).service("it", () => new Scripted<string[]>([])) });
  const it = system.client("a/it");
  await it.run(setTimers);
  await system.advance(length("PT90M"));
  assert.deepEqual(system.read("a/it").kept, ["every", "once", "named", "every"]);
  await assert.rejects(it.runAfter(0, waitTooLong), /MK_TIMED_OUT|60000 ms|1 min/);
  for (const refusal of await it.run(refusalsOf, "P1M")) {
    assert.match(refusal, /^MK_TIMER_PERIOD "P1M" is not a/);
    assert.match(refusal, remedy);
  }
});
