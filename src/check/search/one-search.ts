/**
 * Runs one search of a world, at the precision that its refinements give. This is abstraction refinement: the search
 * starts again with other refinements when periodic timers make the world endless, when a symmetry does not hold, and
 * when a violation may only be due to time that stands still.
 *
 * A *refinement* makes a search tell more states apart, or bounds it (tables/refinements.ts).
 */
import { isLiveness, type WorldDefinition } from "../../sim/world/world-definition.ts";
import type { Refinements } from "../tables/refinements.ts";
import { AppModel, type ModelOptions } from "../world/app-model.ts";
import { WorldRules } from "../world/world-rules.ts";
import type { SearchEnd, SearchFigures } from "./breadth-first.ts";
import { EndlessWaits, mayGoInCircles } from "./endless-waits.ts";
import { EveryState } from "./every-state.ts";
import { endlessTimers, type WorldGrowth, growthAfter } from "./growth.ts";
import type { SearchWatch } from "./search-watch.ts";
import { type Found, walkAlike, actionsOn } from "./trace-walk.ts";
import { Walks } from "./walks.ts";
import type { WalkOptions } from "./walk-options.ts";

/**
 * After this many states, or this many visits to objects of nodes (`work`), the search first checks whether the world
 * is endless.
 */
const firstCheckAt = { states: 1_000, work: 50_000 } as const;

export interface SearchOptions extends ModelOptions {
  readonly maxStates?: number | undefined;
  readonly maxDepth?: number | undefined;
  /** The search ends after this much work on the objects of nodes. With this limit, periodic timers are not stopped. */
  readonly maxWork?: number | undefined;
  readonly closely?: boolean | undefined;
  readonly walk?: WalkOptions | undefined;
}

export interface SearchOutcome {
  readonly model: AppModel;
  readonly end: SearchEnd | "walked" | "stopped";
  readonly figures: SearchFigures;
  readonly found: Found | undefined;
  /** What grows in the world, if the search has not come to its end. */
  readonly growth: WorldGrowth | undefined;
  /** The handler that was running when the search was stopped. */
  readonly stoppedIn: string | undefined;
}

/** The caller must release the model. `onProgress` is called several times a second. */
export async function searchWorld(
  definition: WorldDefinition,
  options: SearchOptions,
  watch: SearchWatch,
  onProgress: (model: AppModel, figures: SearchFigures) => void,
): Promise<SearchOutcome> {
  let before: AppModel | undefined;
  for (let { refined = {} } = options; ;) {
    const model = new AppModel(definition, { ...options, refined });
    // This gap is carried over, because it is the only one that the next search would not record itself.
    if (before !== undefined) model.notes.take(before.notes, "symmetry");
    try {
      const result = await searchModel(model, options, watch, onProgress);
      const more = "end" in result ? doubtsAbout(result, options) : result;
      if (more === undefined) return result as SearchOutcome;
      refined = { ...refined, ...more };
    } catch (error) {
      model.release();
      throw error;
    }
    model.release();
    before = model;
  }
}

async function searchModel(
  model: AppModel,
  { walk, maxStates = Infinity, maxDepth = Infinity, maxWork, closely }: SearchOptions,
  watch: SearchWatch,
  onProgress: (model: AppModel, figures: SearchFigures) => void,
): Promise<SearchOutcome | Refinements> {
  const search = walk === undefined ? new EveryState(model, { maxStates, maxDepth }) : new Walks(model, walk);
  const { refined, notes, symmetry } = model;
  const isExpanded = (state: Int32Array): boolean => search.rules.isExpanded(state);
  let checks = 0;
  let found: Found | undefined;
  const step = (): SearchOutcome["end"] | Refinements | undefined => {
    const end = search.run();
    if (symmetry?.instead !== undefined) return symmetry.instead;
    if (closely === true && refined.time !== true && notes.has("clock")) return { time: true };
    if (end !== undefined) {
      found = search.found();
      return end;
    }
    if (!(search instanceof EveryState)) return undefined;
    const { work } = model;
    if (maxWork !== undefined) return work > maxWork ? "states" : undefined;
    const share = Math.max(search.states / firstCheckAt.states, work / firstCheckAt.work);
    if (share < 4 ** checks) return undefined;
    checks++;
    const endless = endlessTimers(model, search.last(), isExpanded, checks);
    const bounded = [...(refined.bounded ?? []), ...endless];
    return endless.length === 0 ? undefined : { bounded: symmetry?.withPartners(bounded) ?? bounded };
  };
  const reportProgress = (): void => onProgress(model, search.figures());
  let end = await watch.run(step, reportProgress);
  if (typeof end === "object") return end;
  const mayWait = (model.hasWaited && !model.definition.mayWaitForever) || model.deployments?.hasRefused === true;
  if (end === "complete" && mayWait && mayGoInCircles(model)) {
    const waits = new EndlessWaits(model, isExpanded);
    const check = (): true | undefined => {
      if (waits.run(16) === undefined) return undefined;
      found = waits.found();
      return true;
    };
    if ((await watch.run(check, reportProgress)) === "stopped") end = "stopped";
  }
  const stoppedIn = model.endTurns();
  let growth: WorldGrowth | undefined;
  if (found === undefined && end !== "complete" && end !== "walked" && maxWork === undefined) {
    growth = { grows: [], repeats: [] };
    const explain = (): void => {
      growth = growthAfter(model, search.last(), isExpanded);
    };
    if (end === "stopped") watch.briefly(explain);
    else explain();
    model.endTurns();
  }
  return { model, end: found === undefined ? end : "violated", figures: search.figures(), found, growth, stoppedIn };
}

/**
 * Checks whether a finding may be spurious. A finding is a violation, or a state that makes a `sometimes` property
 * true. Returns the refinements with which the search has to start again, or undefined if the finding is real.
 */
function doubtsAbout({ model, found }: SearchOutcome, options: SearchOptions): Refinements | undefined {
  const { definition, refined } = model;
  const isLoose = model.nodes.some(({ states }) => states.ports.orders.isLoose);
  if (found === undefined && !isLoose) return undefined;
  const paths = found === undefined ? model.witnesses.map((path) => path()) : [found.steps];
  const actions = paths.map((steps) => actionsOn(model, steps));
  const [taken = []] = actions;
  const readsAfterTimer =
    found !== undefined &&
    refined.time !== true &&
    taken.some(
      ({ effect, node }, at) =>
        effect.readsClock && taken.slice(0, at + 1).some((each) => each.event?.kind === "timer" && each.node === node),
    );
  if (readsAfterTimer && found.circleFrom !== undefined) return { time: true };
  if (paths.length === 0 || !(isLoose || readsAfterTimer)) return undefined;
  const more: Refinements = { ...(isLoose ? { exactTimers: true } : {}), ...(readsAfterTimer ? { time: true } : {}) };
  model.release();
  using exact = new AppModel(definition, { ...options, refined: { ...refined, ...more, asymmetric: true } });
  const again = paths.map((steps, at) => walkAlike(exact, steps[0]!.action, actions[at]!));
  if (again.some((steps, at) => steps.length < paths[at]!.length)) return more;
  if (!readsAfterTimer) return undefined;
  const rules = new WorldRules(exact);
  const steps = again[0]!;
  const property = definition.properties.find(({ name }) => name === found.property);
  if (property !== undefined && isLiveness(property)) return more;
  rules.violationAfter(steps.at(-2)?.state, steps.at(-1)!.state);
  return rules.broken === found.property ? undefined : more;
}
