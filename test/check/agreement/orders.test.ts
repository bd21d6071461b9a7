/**
 * Goal: `check`, `simulate` and the kernel allow the same orders of turns. Method: small programs run in all three (compare.ts). Every
 * order of a kernel or a simulation must be one of `check`, and kernels are driven along every order of `check`. The one exception is
 * counted: a kernel serves its lanes round robin, which nothing promises, so `check` serves them in any order.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { compare, Tally } from "./compare.ts";
import { drawFairProgram, drawProgram, type Program, type Script, type Step, type StepKind } from "./programs.ts";

const effort = { mostStates: 150, kernelRuns: 3, simulations: 1 };

test("programs from the first 38 seeds", async (context) => {
  const tally = new Tally();
  for (let seed = 0; seed < 38; seed++) await compare(drawProgram(seed), seed, effort, tally);
  context.diagnostic(String(tally));
  assert.ok(tally.programs >= 20 && tally.ofOtherRounds < tally.orders / 4, String(tally));
});

test("programs with several owners from the first 6 seeds", async (context) => {
  const tally = new Tally();
  for (let seed = 0; seed < 6; seed++) await compare(drawFairProgram(seed), seed, effort, tally);
  context.diagnostic(String(tally));
  assert.ok(tally.programs >= 4 && tally.orders > tally.programs, String(tally));
});

const script = (name: string, ...steps: Step[]): Script => ({ name, steps });
const step = (kind: StepKind, ms = 0, inner?: Script): Step => ({ kind, ms, to: "a/it", script: inner });

async function tallyOf(...scripts: Script[]): Promise<Tally> {
  const clients = scripts.map((each) => ({ to: "a/it" as const, script: each }));
  const program: Program = { services: ["a/it"], isKeyed: false, notices: "not", clients };
  const tally = new Tally();
  await compare(program, 1, { ...effort, mostStates: Infinity }, tally);
  return tally;
}

test("an order of far timers that cannot happen is not reported", async () => {
  const [first, second] = [step("schedule", 1_000, script("B")), step("schedule", 970, script("C"))];
  const { orders, refuted } = await tallyOf(script("A", first, step("sleep", 20), step("sleep", 20), second));
  assert.deepEqual({ orders, refuted }, { orders: 2, refuted: 1 });
});

test("cancelling a timer that has fired cancels no other", async () => {
  const waits = [step("sleep", 40), step("every", 20), step("cancel")];
  const { orders, ofKernels } = await tallyOf(script("A", step("schedule", 20, script("B")), ...waits));
  assert.deepEqual({ orders, ofKernels }, { orders: 1, ofKernels: 1 });
});

test("the answer to a message that nobody waits for goes to no other call", async () => {
  const { orders, ofKernels } = await tallyOf(script("A", step("send", 0, script("B", step("when", 0, script("C"))))));
  assert.deepEqual({ orders, ofKernels }, { orders: 1, ofKernels: 1 });
});

test("nor does the outcome of an effect that nobody waits for", async () => {
  await tallyOf(script("A", step("effect unheard"), step("sleep", 20), step("call", 0, script("B")), step("wait")));
  await tallyOf(script("A", step("effect within", 20), step("call", 0, script("B")), step("wait")));
});

test("effects that are awaited together succeed and fail in any order", async () => {
  const { orders, ofKernels } = await tallyOf(script("A", step("effects")));
  assert.deepEqual({ orders, ofKernels }, { orders: 2, ofKernels: 2 });
});

test("the exception: in a kernel, no call comes between a call and its first message to the node itself", async () => {
  const { orders, ofOtherRounds } = await tallyOf(script("A", step("send", 0, script("B"))), script("C"));
  assert.deepEqual({ orders, ofOtherRounds }, { orders: 3, ofOtherRounds: 1 });
});
