/**
 * Finds what makes a world endless, by long random walks: the periodic timers that a search should stop, and for people the
 * fields that grow and the turns that repeat. This is evidence and no proof: a counter may end beyond the walk.
 */
import { seededChance } from "../../sim/time/choices.ts";
import { canonicalForm } from "../node/canonical-form.ts";
import { stateDifference } from "../node/state-difference.ts";
import type { FreeStep, StepFilter } from "../world/actions.ts";
import type { AppModel } from "../world/app-model.ts";

const walkSteps = 400;
/** A timer is fired this many times in a row, to see whether the work that it starts piles up. */
const pumpSteps = 40;
/** A walk is divided into this many sections, and the size of the state is measured (`weightOf`) at the end of each. */
const samples = 8;
const maxNamed = 3;

/** Returns the periodic timers without which the world would end, or none if it seems to end anyway. */
export function endlessTimers(
  model: AppModel,
  from: Int32Array,
  isExpanded: (state: Int32Array) => boolean,
  seed: number,
): string[] {
  const bounded = model.refined.bounded ?? [];
  const walk = (steps: number, filter: StepFilter): FreeStep[] =>
    walkFrom(model, from, steps, filter, seed, isExpanded);
  const all = walk(walkSteps, { timers: (name) => !bounded.includes(name) });
  const names = [...new Set(all.flatMap(({ periodic }) => periodic ?? []))].filter((name) => !bounded.includes(name));
  const grows = (steps: readonly FreeStep[], length: number, weigh: typeof weightOf): boolean =>
    steps.length === length && isGrowing(steps, (state) => weigh(model, state));
  const pilingUp = names.filter((name) =>
    grows(walk(pumpSteps, { timers: (each) => each === name, onlyTimers: true }), pumpSteps, pendingOf),
  );
  if (!grows(all, walkSteps, weightOf)) return pilingUp;
  // If the world grows without periodic timers, stopping them would not help.
  if (grows(walk(walkSteps, { timers: () => false }), walkSteps, weightOf)) return pilingUp;
  const alone = names.filter((name) =>
    grows(walk(walkSteps, { timers: (each) => each === name }), walkSteps, weightOf),
  );
  return alone.length === 0 ? names : [...new Set([...pilingUp, ...alone])];
}

/** Takes up to `length` random steps, only through states for which `leadsOn` is true. */
function walkFrom(
  model: AppModel,
  from: Int32Array,
  length: number,
  filter: StepFilter,
  seed: number,
  leadsOn: (state: Int32Array) => boolean,
): FreeStep[] {
  const choose = seededChance(seed);
  const steps: FreeStep[] = [];
  // A step that would end the walk is drawn again a few times.
  for (let ends = 0; steps.length < length && ends < 8;) {
    const step = model.stepFreely(steps.at(-1)?.state ?? from, choose, filter);
    if (step === undefined) break;
    if (leadsOn(step.state) && !model.isOver(step.state)) {
      steps.push(step);
      ends = 0;
    } else ends++;
  }
  return steps;
}

/** Whether each section of the walk weighs more than the section before the last. */
function isGrowing(steps: readonly FreeStep[], weigh: (state: Int32Array) => number): boolean {
  const stride = steps.length / samples;
  const weights = Array.from({ length: samples }, (_, at) =>
    Math.max(...[1, 2, 3].map((back) => weigh(steps[Math.floor((at + 1) * stride) - back]!.state))),
  );
  return weights.every((weight, at) => at < 2 || weight > weights[at - 2]!) && weights.at(-1)! - weights[0]! >= samples;
}

/** Counts the pending messages, effects and timers. */
function pendingOf(model: AppModel, state: Int32Array): number {
  let count = 0;
  for (const { number, states } of model.nodes) {
    const { local, deferred, effects, timers } = states.view(state[number]!).state;
    count += local.size + deferred.size + effects.size + timers.size;
    for (const from of model.nodes)
      count += [...model.messages.inQueue(state[model.layout.queue(from.number, number)]!)].length;
  }
  return count;
}

/** Returns a weight that grows with the size of the state and with the numbers in it. */
function weightOf(model: AppModel, state: Int32Array): number {
  let weight = pendingOf(model, state);
  for (const { number, states } of model.nodes) {
    // Timers are not weighed, because their coming and going would hide the growth of a counter.
    const { services, keyed, clock, dead } = states.view(state[number]!).state;
    const text = canonicalForm({ services, keyed, clock, dead }).replaceAll(/ dueAt:\d+|@\d+/g, "");
    weight += text.length;
    for (const [digits] of text.matchAll(/\d+/g)) weight += Number(digits.slice(-15));
  }
  return weight;
}

export interface WorldGrowth {
  /** The fields that grow, such as `shop/reports.count: 3 -> 7`. */
  readonly grows: readonly string[];
  /** The turns that repeat, such as `shop: reports.write by its timer`. */
  readonly repeats: readonly string[];
}

/**
 * Describes what goes on for ever after this state. The lists are empty if a walk from there ends. `leadsOn` is also
 * false when time is up.
 */
export function growthAfter(model: AppModel, from: Int32Array, leadsOn: (state: Int32Array) => boolean): WorldGrowth {
  const bounded = model.refined.bounded ?? [];
  const steps = walkFrom(model, from, walkSteps / 2, { timers: (name) => !bounded.includes(name) }, 1, leadsOn);
  if (steps.length < walkSteps / 4 || !isGrowing(steps, (state) => weightOf(model, state)))
    return { grows: [], repeats: [] };
  const half = steps.length >> 1;
  const early = steps[half]!.state;
  const late = steps.at(-1)!.state;
  const isMore = (line: string): boolean => {
    const [, before, after] = /: (-?[\d.]+) -> (-?[\d.]+)$/.exec(line) ?? [];
    return before === undefined ? /, (?:new|inserted)$/.test(line) : Number(after) > Number(before) + 1;
  };
  const grows = model.nodes.flatMap(({ name, number, states }) => {
    const lines = stateDifference(states.copy(early[number]!), states.copy(late[number]!)).filter(isMore);
    // The report gets one line for each field.
    const byField = new Map(lines.toReversed().map((line) => [/^[^[(:]*/.exec(line)![0], `${name}/${line}`]));
    return [...byField.values()].reverse();
  });
  const turns = steps.slice(half).map((step, at) => model.formatStep(steps[half + at - 1]!.state, step));
  // If timers fire, only they are named, because they cause the other turns.
  const timers = turns.filter((_, at) => model.events.all[steps[half + at]!.event]!.kind === "timer");
  const repeats = new Set(
    (timers.length > 0 ? timers : turns).map((words) =>
      words.replace(/\(.*\)| gets .* from/, (match) => (match.startsWith("(") ? "" : " gets an answer from")),
    ),
  );
  return { grows: grows.slice(0, maxNamed), repeats: [...repeats].slice(0, maxNamed) };
}
