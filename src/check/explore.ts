/** Runs a search from its start to its result. Meanwhile it reports progress, and stops when it is asked to. */
import { seededChance } from "../sim/time/choices.ts";
import { installTraps } from "../sim/time/turn-traps.ts";
import { type WorldDefinition, unreachedOf } from "../sim/world/world-definition.ts";
import { AppModel } from "./world/app-model.ts";
import type { CheckOptions, CheckProgress, CheckResult } from "./check.ts";
import { EveryState } from "./search/every-state.ts";
import { Walks } from "./search/walks.ts";
import type { Found } from "./search/trace-walk.ts";
import { stateDifference } from "./node/state-difference.ts";
import { traceOf } from "./trace/trace.ts";

const progressEveryMs = 200;
/** How many states are looked at closely when nothing was found. */
const mostCloserStates = 10_000;

/** Errors: those of `check`. */
export async function explore(definition: WorldDefinition, options: CheckOptions): Promise<CheckResult> {
  const remove = installTraps();
  try {
    const watch = new Watch(options);
    const result = await searched(definition, options, watch);
    return withUnreached(await lookedAtClosely(result, definition, options, watch));
  } finally {
    remove();
  }
}

/**
 * If the search has found nothing, although the app may depend on what it did not explore: looks at the nearest states
 * again in which that makes a difference.
 */
async function lookedAtClosely(
  result: CheckResult,
  definition: WorldDefinition,
  options: CheckOptions,
  watch: Watch,
): Promise<CheckResult> {
  const { end, coarse } = result;
  if (end !== "complete" || options.closely === true || (coarse.clock.length === 0 && !coarse.order)) return result;
  const closer = await searched(
    definition,
    { ...options, closely: true, maxStates: Math.min(options.maxStates ?? Infinity, mostCloserStates) },
    watch,
  );
  if (closer.violation !== undefined) return closer;
  const inBoth = (one: readonly string[], other: readonly string[]): string[] =>
    one.filter((each) => other.includes(each));
  return {
    ...result,
    closer: { states: closer.states, isComplete: closer.end === "complete" },
    unreached: inBoth(result.unreached, closer.unreached),
    neverRan: inBoth(result.neverRan, closer.neverRan),
  };
}

/** After a complete search, a `sometimes` property that held in no state is violated. */
function withUnreached(result: CheckResult): CheckResult {
  const [property] = result.unreached;
  if (result.end !== "complete" || property === undefined) return result;
  return {
    ...result,
    end: "violated",
    violation: { property, what: "nothing leads to it: no state that can be reached has what it is about", trace: [] },
  };
}

/** Measures how long the search takes, reports its progress and notices when it is to stop. */
class Watch {
  readonly #options: CheckOptions;
  readonly #begun = performance.now();
  #toldAt = this.#begun;

  constructor(options: CheckOptions) {
    this.#options = options;
  }

  get seconds(): number {
    return (performance.now() - this.#begun) / 1000;
  }

  /** Reports progress if the last report is long enough ago. Returns true if the search is to stop. */
  async look(progress: () => CheckProgress): Promise<boolean> {
    if (performance.now() - this.#toldAt < progressEveryMs) return false;
    this.#toldAt = performance.now();
    this.#options.onProgress?.(progress());
    await new Promise((resolve) => setImmediate(resolve));
    return this.#options.signal?.aborted === true || this.seconds >= (this.#options.maxSeconds ?? Infinity);
  }
}

async function searched(definition: WorldDefinition, options: CheckOptions, watch: Watch): Promise<CheckResult> {
  const model = new AppModel(definition, options);
  const { walk, maxStates = Infinity, maxDepth = Infinity } = options;
  const search =
    walk === undefined
      ? new EveryState(model, { maxStates, maxDepth })
      : new Walks(model, { ...walk, maxSteps: walk.maxSteps ?? 1000, choose: seededChance(walk.seed) });
  const progress = (): CheckProgress => ({
    ...search.figures(),
    seconds: watch.seconds,
    ...model.turnCounts(),
    nodeStates: model.nodes.reduce((sum, { states }) => sum + states.count, 0),
    cores: 1,
  });
  let end: CheckResult["end"] | undefined;
  while (end === undefined) {
    end = search.run();
    if (await watch.look(progress)) end ??= "stopped";
  }
  return resultOf(end, progress(), search.found(), model, options);
}

/** Below this number of states of one node, nothing has grown. */
const manyNodeStates = 100;
const mostGrowing = 3;

/** What differs between earlier and later states of the node that has the most: a counter that never ends, for instance. */
function whatGrows({ nodes }: AppModel): string[] {
  const { name, states } = nodes.reduce((one, other) => (other.states.count > one.states.count ? other : one));
  const { count } = states;
  if (count < manyNodeStates) return [];
  const lines = stateDifference(states.view(count >> 1).state, states.view(count - 1).state);
  const isMore = (line: string): boolean => {
    const [, before, after] = /: (-?[\d.]+) -> (-?[\d.]+)$/.exec(line) ?? [];
    return before === undefined ? line.endsWith(", new") : Number(after) > Number(before);
  };
  return lines
    .filter(isMore)
    .slice(0, mostGrowing)
    .map((line) => `${name}/${line}`);
}

function resultOf(
  end: CheckResult["end"],
  progress: CheckProgress,
  found: Found | undefined,
  model: AppModel,
  { closely }: CheckOptions,
): CheckResult {
  const noted = {
    coarse: model.notes.coarse,
    unreached: unreachedOf(model.definition.properties, model.notes.noted("reached")),
    neverRan: model.neverRan(),
  };
  if (found === undefined)
    return {
      end,
      ...progress,
      violation: undefined,
      ...noted,
      ...(end === "complete" || end === "walked" ? {} : { grows: whatGrows(model) }),
    };
  const { property, what, steps, circleFrom, criticalAt } = found;
  const violation = {
    property,
    what,
    trace: traceOf(model, steps),
    ...(circleFrom === undefined ? {} : { circleFrom }),
    ...(criticalAt === undefined ? {} : { criticalAt }),
    ...(closely === true ? ({ closely } as const) : {}),
  };
  return { end: "violated", ...progress, violation, ...noted };
}
