/** Waits until something is so, however slow the machine is. */
import assert from "node:assert/strict";
import { performance } from "node:perf_hooks";
import { setTimeout as delay } from "node:timers/promises";

/** What never comes fails the test. It says nothing about how fast something has to be. */
export const patienceMs = 120_000;

/** `more`: what else somebody wants to know who sees that it did not come. */
export async function until(what: string, holds: () => unknown, more: () => string = () => ""): Promise<void> {
  for (const endMs = performance.now() + patienceMs; !(await holds()); await delay(10))
    assert.ok(performance.now() < endMs, `this does not come: ${what}\n${more()}`);
}
