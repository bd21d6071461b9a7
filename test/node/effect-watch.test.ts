/**
 * Goal: the crash note names an effect exactly while its code runs. Method: an EffectWatch with a note in memory, which the effects read.
 * deadly-effects.long.test.ts has whole processes.
 */
import assert from "node:assert/strict";
import { AsyncResource } from "node:async_hooks";
import { test } from "node:test";
import { setImmediate as round, setTimeout as delay } from "node:timers/promises";
import type { Ending } from "#maceken/kernel/contract/crash-note.js";
import { EffectWatch } from "#maceken/node/effects/effect-watch.js";

function watched() {
  let running: Ending | undefined;
  const watch = new EffectWatch({ found: undefined, write: (now) => void (running = now) });
  watch.begin();
  const run = async (name: string, call: () => Promise<unknown>) => watch.call({ key: name, name }, call);
  return { watch, run, written: () => running?.handler };
}

test("an effect is written down in each stretch of its code, and not while it waits", async () => {
  const { watch, run, written } = watched();
  const seen: (string | undefined)[] = [];
  const effect = (name: string) => async () => {
    seen.push(written());
    await delay(10);
    seen.push(written());
    await null;
    seen.push(written());
    await new Promise<void>((next) => setTimeout(() => (seen.push(written()), next()), 10));
  };
  const done = Promise.all([run("mail", effect("mail")), run("print", effect("print"))]);
  await round();
  await round();
  assert.equal(written(), undefined);
  await done;
  assert.deepEqual(seen.toSorted(), [...Array(4).fill("the effect mail"), ...Array(4).fill("the effect print")]);
  await round();
  assert.equal(written(), undefined);
  watch.stop();
});

test("an effect that sets a turn of its own node going is written down again behind it", async () => {
  const { watch, run, written } = watched();
  const elsewhere = new AsyncResource("node");
  const seen: (string | undefined)[] = [];
  await run("mail", async () => {
    elsewhere.runInAsyncScope(() => {
      watch.write({ input: "timer 1", handler: "shop.tick" });
      seen.push(written());
      watch.write(undefined);
    });
    seen.push(written());
  });
  assert.deepEqual(seen, ["shop.tick", "the effect mail"]);
  watch.stop();
});
