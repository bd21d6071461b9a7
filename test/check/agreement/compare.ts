/** Runs generated programs in the model checker, in real kernels and in the simulator, and compares the orders of their turns. */
import assert from "node:assert/strict";
import { always, check, type WorldView } from "#maceken/check/check.js";
import { Successors } from "#maceken/check/tables/model.js";
import type { Action } from "#maceken/check/world/actions.js";
import { AppModel } from "#maceken/check/world/app-model.js";
import { AppView } from "#maceken/check/world/app-view.js";
import { type PlannedFault, simulate } from "#maceken/sim/sim.js";
import { installTraps } from "#maceken/sim/time/turn-traps.js";
import { Random } from "../../lib/random.ts";
import { followFreely, followInRounds, type PathStep, runByChance } from "./kernel-runs.ts";
import { type Actor, orderIn, outcomes, type Program, programInWords, stepsOf, worldOf } from "./programs.ts";

export interface Effort {
  /** Programs with more states are left out. */
  readonly mostStates: number;
  readonly kernelRuns: number;
  readonly simulations: number;
}

export class Tally {
  programs = 0;
  tooLarge = 0;
  /** Orders of `check`, and those of them that kernels have shown as they are. */
  orders = 0;
  ofKernels = 0;
  /** The exception: kernels have shown them only when their lanes were served in another order than round robin. */
  ofOtherRounds = 0;
  /** Orders that the simulator has come across. */
  simulated = 0;
  /** Orders that a search passes while it does not count far timers down, and does not report. */
  refuted = 0;
  readonly used = new Set<string>();

  toString(): string {
    return JSON.stringify({ ...this, used: undefined });
  }
}

export async function compare(program: Program, seed: number, effort: Effort, tally: Tally): Promise<void> {
  const about = (order: string, what: string): string => `seed ${seed}: ${programInWords(program)}\n${order}: ${what}`;
  const paths = pathsOf(program, effort.mostStates);
  if (paths === undefined) return void tally.tooLarge++;
  const random = new Random(seed);

  const ofKernels = new Set(Array.from({ length: effort.kernelRuns }, () => runByChance(program, random)));
  for (const order of ofKernels) assert.ok(paths.has(order), about(order, "a kernel has it, and check does not"));
  const simulated = await simulatedOrders(program, random, effort.simulations);
  for (const order of simulated) assert.ok(paths.has(order), about(order, "simulate has it, and check does not"));

  for (const [order, path] of paths) {
    if (ofKernels.has(order) || simulated.has(order)) continue;
    const followed = followFreely(program, path);
    assert.equal(followed?.order, order, about(order, "check has it, and no kernel does"));
    if (followInRounds(program, followed.turns) !== order) tally.ofOtherRounds++;
    else ofKernels.add(order);
  }

  // The paths are from an exact model. What `check` itself reports must be the same.
  const passed = new Set<string>();
  await verdictOn(program, (order) => Boolean(passed.add(order)));
  for (const order of paths.keys()) assert.ok(passed.has(order), about(order, "check misses it"));
  const some = random.from([...paths.keys()]);
  if (seed % 3 === 1)
    assert.equal(await verdictOn(program, (order) => order !== some), "violated", about(some, "is not reported"));
  for (const order of passed) {
    if (paths.has(order)) continue;
    assert.notEqual(await verdictOn(program, (each) => each !== order), "violated", about(order, "a false alarm"));
    tally.refuted++;
  }

  tally.programs++;
  tally.orders += paths.size;
  tally.ofKernels += new Set([...ofKernels, ...simulated]).size;
  tally.simulated += simulated.size;
  for (const { script } of program.clients) for (const { kind } of stepsOf(script)) tally.used.add(kind);
  tally.used.add(program.notices).add(program.isKeyed ? "keyed" : `${program.services.length} nodes`);
}

function orderOf(program: Program, view: WorldView): string {
  return orderIn(program, (address) => view.service(address));
}

/** `isAllowed` is asked about the order of each run that is over. */
async function verdictOn(program: Program, isAllowed: (order: string) => boolean): Promise<string> {
  const isOver = (view: WorldView): boolean =>
    view.isQuiet && program.services.every((address) => view.service<Actor>(address)?.isTicking !== true);
  const property = always("the order is allowed", (view) => !isOver(view) || isAllowed(orderOf(program, view)));
  const { verdict, violation } = await check(worldOf(program, property));
  if (violation !== undefined) assert.equal(violation.property, property.name, violation.what);
  return verdict;
}

/** For each order of the model, one path that leads to it. Undefined if there are too many states. */
function pathsOf(program: Program, mostStates: number): Map<string, readonly PathStep[]> | undefined {
  using _ = installTraps();
  using model = new AppModel(worldOf(program), { refined: { exactTimers: true, restarts: true, order: true } });
  const paths = new Map<string, readonly PathStep[]>();
  const [first] = model.initial();
  const states = new Map([[first!.join(), { state: first!, path: [] as PathStep[] }]]);
  const successors = new Successors(model.width);
  for (const { state, path } of states.values()) {
    if (states.size > mostStates) return undefined;
    assert.equal(model.failureIn(state), undefined, programInWords(program));
    const order = model.isOver(state) ? orderOf(program, new AppView(model, state)) : undefined;
    if (order !== undefined && !paths.has(order)) paths.set(order, path);
    const steps = [...model.actions(state)].map((action) => stepOf(model, state, action));
    successors.begin(state, 0, 0);
    model.expand(state, successors);
    for (const [at, step] of steps.entries()) {
      const next = successors.row(at);
      if (!states.has(next.join())) states.set(next.join(), { state: next, path: [...path, step] });
    }
  }
  return paths;
}

const laneOf: Readonly<Record<string, string>> = { call: "external", timer: "timers", effect: "effects" };

function stepOf(model: AppModel, state: Int32Array, { node, event, from, client, words, identity }: Action): PathStep {
  const kind = event?.kind;
  const { states, number } = model.nodes.find(({ name }) => name === node)!;
  const place = Number(identity.split(" ")[1]);
  const ids = [...states.view(state[number]!).state.timers.keys()];
  return {
    node,
    lane: from ?? laneOf[kind!] ?? kind!,
    rank: kind === "timer" ? ids.filter((id) => id < ids[place]!).length : place,
    client,
    outcome: outcomes[words.includes("declined") ? 1 : 0],
  };
}

/** A program that notices restarts gets one at most for each node, as in a search. Others get faults of every kind. */
async function simulatedOrders(program: Program, random: Random, runs: number): Promise<Set<string>> {
  const orders = new Set<string>();
  let last = "";
  const definition = worldOf(
    program,
    always("the order is noted", (view) => Boolean((last = orderOf(program, view))) || true),
  );
  for (let run = 0; run < runs; run++) {
    const faultyMs = random.from([10, 100, 300]);
    const schedule = [...definition.nodes.keys()]
      .filter(() => random.chance(70))
      .map(
        (node): PlannedFault => ({ kind: "crash", node, atMs: 20 + random.below(faultyMs), downMs: random.below(60) }),
      );
    let hasExpired = false;
    const { violation } = await simulate(definition, {
      seed: random.below(1 << 30),
      seeds: 1,
      faultyMs,
      settleMs: 60_000,
      audit: "off",
      shrink: false,
      reference: false,
      onTrace: ({ what }) => void (hasExpired ||= what.endsWith("keys expire")),
      ...(program.notices === "not" ? {} : { faults: ["pause", "slow link", "slow disk"], schedule }),
    });
    assert.equal(violation, undefined, `${programInWords(program)}: ${violation?.property}: ${violation?.what}`);
    // If the clock is set on by days while a node is down, it forgets idempotency keys, and a call that is repeated runs twice.
    if (!hasExpired) orders.add(last);
  }
  return orders;
}
