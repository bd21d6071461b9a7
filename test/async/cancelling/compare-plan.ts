/**
 * Runs a random plan in a key and in the model, with the same random inputs, and compares what its functions have noted after each input.
 * The program, an operator or a function of the plan cancels it, often more than once. In between the node restarts, or the key sleeps.
 */
import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { callsOfKey } from "#maceken/keys/sleep/sleeper-operations.js";
import { Random } from "../../lib/random.ts";
import { KernelOnFiles } from "../../lib/kernel-on-files.ts";
import type { Difference } from "../compare-program.ts";
import { randomPlan } from "./plan.ts";
import { PlanModel } from "./plan-model.ts";
import { planApp } from "./plan-runner.ts";

/** For each kind of join, the number of plans in which a cancellation has had to pass it. */
export const cancelledJoins = new Map<string, number>();

const key = "plans.--1";
const maxInputs = 60;

export function compareCancelledPlan(seed: number): Difference | undefined {
  const random = new Random(seed);
  const plan = randomPlan(random);
  const model = new PlanModel(plan);
  let sleeps = false;
  const node = new KernelOnFiles(planApp, { sleepsNow: () => sleeps });
  const history: string[] = [];
  const send = (method: string, ...args: unknown[]): void => {
    history.push(`${method} ${args.join(" ")}`);
    node.call(`${key}.${method}`, args);
  };
  node.call(`${key}.start`, [plan]);
  const token = random.chance(30) ? callsOfKey(node.kernel.state, key)[0]?.token : undefined;
  sleeps = random.chance(30);

  const giveInput = (isFirst: boolean): void => {
    const events = model.open("event");
    const calls = model.open("call");
    if (!model.hasEnded && random.chance(isFirst ? 50 : 12)) {
      model.cancel(0, token !== undefined);
      if (token === undefined) return send("cancel", 0);
      history.push("an operator cancels");
      node.operate({ kind: "cancelCallOfKey", name: key, token });
    } else if (calls.length > 0 && random.chance(6)) {
      const id = random.from(calls);
      model.cancel(id);
      send("cancel", id);
    } else if (events.length > 0 && (!model.hasTimers || random.chance(75))) {
      const input = [random.from(events), random.chance(85), token === undefined && random.chance(25)] as const;
      model.settle(...input);
      send("settle", ...input);
    } else if (model.hasTimers) {
      const before = model.now;
      model.fireNextTimer();
      history.push(`minute ${model.now}`);
      node.jump((model.now - before) * 60_000);
      node.settle();
    }
  };

  for (let inputs = 0; inputs < maxInputs; inputs++) {
    const expected = model.takeLines().sort();
    if (model.isUndecided) break;
    const found = (node.call(`${key}.takeLines`) as string[]).toSorted();
    history.push(`  ${found.join(", ")}`);
    if (!isDeepStrictEqual(found, expected))
      return {
        kind: "a cancelled plan does not follow the model",
        details: `${JSON.stringify(plan)}\n${history.join("\n")}\nexpected:\n  ${expected.join(", ")}`,
      };
    assert.equal(node.kernel.state.keyed!.has(key), !sleeps, "the key sleeps between the inputs if it may");
    if (model.open("event").length === 0 && !model.hasTimers) break;
    if (random.chance(10)) node.restart();
    giveInput(inputs === 0);
  }
  for (const kind of model.cancelledJoins) cancelledJoins.set(kind, (cancelledJoins.get(kind) ?? 0) + 1);
  return undefined;
}
