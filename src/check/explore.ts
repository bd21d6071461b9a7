/**
 * Takes a world from its declaration to a verdict. The first search tells apart only what most programs depend on. If
 * it finds nothing but has gaps, closer searches examine these, in the nearest states.
 *
 * A *gap* is something that the program uses and a search has not covered (verdict/gaps.ts). A *closer* search has more
 * refinements (tables/refinements.ts), so it tells more states apart.
 */
import type { DurationLike } from "../base/duration.ts";
import { moduleWrites } from "../heap/module-writes.ts";
import { classOfService } from "../service/service-class.ts";
import { installTraps } from "../sim/time/turn-traps.ts";
import { type WorldDefinition, unreachedOf } from "../sim/world/world-definition.ts";
import { allServices } from "../turn/state/service-table.ts";
import type { CheckOptions, CheckProgress, CheckResult } from "./check.ts";
import type { SearchFigures } from "./search/breadth-first.ts";
import { type SearchOutcome, type SearchOptions, searchWorld } from "./search/one-search.ts";
import { SearchWatch, type WatchOptions } from "./search/search-watch.ts";
import type { Refinements } from "./tables/refinements.ts";
import type { PropertyViolation } from "./trace/counterexample.ts";
import { traceOf } from "./trace/trace.ts";
import { type CheckGap, type GapKind, verdictOf, wantsCloser } from "./verdict/gaps.ts";
import { locationOfError } from "./verdict/source-location.ts";
import type { SearchNotes } from "./verdict/search-notes.ts";
import type { AppModel } from "./world/app-model.ts";
import { shortName } from "../heap/classes/class-record.ts";

/** The limits of a closer search: the states that it visits, and the objects of nodes that it visits in them. */
const closer = { maxStates: 10_000, maxWork: 1_500_000 } as const;

/** These refinements close their gaps if the search comes to its end. */
const covering: Refinements = { order: true, restarts: true };
/** These refinements also try more random numbers, which is no complete coverage. */
const sampling: Refinements = { ...covering, chance: true };

/** A search that is over. */
interface Pass {
  readonly result: Omit<CheckResult, "verdict" | "gaps" | "coarse" | "unreached" | "neverRan" | "alwaysFailed">;
  readonly notes: SearchNotes;
  readonly refined: Refinements;
  readonly handlers: readonly string[];
}

/** Throws the same errors as `check`. */
export async function explore(
  definition: WorldDefinition,
  options: CheckOptions<DurationLike> & WatchOptions,
): Promise<CheckResult> {
  using _ = installTraps();
  const watch = new SearchWatch(options);
  const pass = (more: SearchOptions): Promise<Pass> => passOf(definition, { ...options, ...more }, watch);
  const { closely, firings } = options;
  const first = await pass({
    refined: { ...(closely === true ? sampling : {}), ...(firings === undefined ? {} : { firings }) },
  });
  let { result, notes } = first;
  const bounds = { ...closer, maxStates: Math.min(options.maxStates ?? Infinity, closer.maxStates) };
  for (const kind of closely === true || result.end !== "complete" ? [] : (["covers", "samples"] as const)) {
    if (!wantsCloser(notes.gaps, kind) || watch.isOver) continue;
    const refined: Refinements =
      kind === "covers"
        ? { ...first.refined, ...covering }
        : { ...first.refined, ...sampling, bounded: [], ...(notes.has("clock") ? { time: true } : {}) };
    const next = await pass({ ...bounds, refined });
    const isComplete = next.result.end === "complete";
    // The gaps of earlier searches are dropped after a complete search, because it has seen all that they have seen.
    next.notes.add(notes, !isComplete);
    next.notes.take(notes, "symmetry");
    ({ notes } = next);
    if (next.result.violation !== undefined) {
      ({ result } = next);
      break;
    }
    result = { ...result, closer: { states: next.result.states, isComplete } };
  }
  return judged(definition, { ...first, result, notes });
}

async function passOf(
  definition: WorldDefinition,
  options: CheckOptions<DurationLike> & SearchOptions,
  watch: SearchWatch,
): Promise<Pass> {
  const known = new Set(moduleWrites.keys());
  const progressOf = (model: AppModel, figures: SearchFigures): CheckProgress => ({
    ...figures,
    seconds: watch.seconds,
    ...model.turnCounts(),
  });
  const searched = await searchWorld(definition, options, watch, (model, figures) =>
    options.onProgress?.(progressOf(model, figures)),
  );
  using model = searched.model;
  const { end, figures, growth, stoppedIn } = searched;
  noteModuleWrites(model, known);
  if (end === "complete") model.noteRest();
  const result = {
    end,
    ...progressOf(model, figures),
    violation: violationOf(searched),
    ...growth,
    ...(model.symmetry === undefined || options.walk !== undefined ? {} : ({ isSymmetric: true } as const)),
    ...(stoppedIn === undefined ? {} : { stoppedIn }),
  };
  return { result, notes: model.notes, refined: model.refined, handlers: model.handlers };
}

/**
 * Records the module variables that handlers write. Each is reported once in a process, so an earlier search may have
 * seen it. `known` has those from before this search.
 */
function noteModuleWrites({ nodes, notes }: AppModel, known: ReadonlySet<string>): void {
  if (moduleWrites.size === 0) return;
  const classes = nodes.flatMap(({ states }) =>
    [0, states.count - 1].flatMap((state) =>
      Array.from(allServices(states.view(state).state), ([, service]) => ` ${classOfService(service).name}.`),
    ),
  );
  for (const [name, error] of moduleWrites)
    if (!known.has(name) || classes.some((each) => error.stack?.includes(each) === true))
      notes.gap("module", shortName(name), locationOfError(error)?.name);
}

function violationOf({ found, model }: SearchOutcome): PropertyViolation | undefined {
  if (found === undefined) return undefined;
  const { property, what, steps, circleFrom, criticalAt } = found;
  const { refined } = model;
  return {
    property,
    what,
    trace: traceOf(model, steps),
    ...(circleFrom === undefined ? {} : { circleFrom }),
    ...(criticalAt === undefined ? {} : { criticalAt }),
    ...(refined.order === true ? ({ closely: true } as const) : {}),
    refined,
  };
}

/** Gives the verdict for the last result and the notes of all searches. */
function judged({ properties }: WorldDefinition, { result, notes, handlers }: Pass): CheckResult {
  const { gaps } = notes;
  const unreached = unreachedOf(properties, notes.reached);
  const [property] = result.end === "complete" ? unreached : [];
  const where = gaps.length === 0 ? "that can be reached" : "that was explored";
  // After a complete search, a `sometimes` property that held in no state is violated.
  const violation =
    property === undefined
      ? result.violation
      : { property, what: `nothing leads to it: no state ${where} has what it is about`, trace: [] };
  const end = violation === undefined ? result.end : "violated";
  const gapOf = (wanted: GapKind): CheckGap | undefined => gaps.find(({ kind }) => kind === wanted);
  return {
    verdict: verdictOf(violation !== undefined, end === "complete" && !notes.hasUndecidedProperty, gaps),
    ...result,
    end,
    violation,
    gaps,
    coarse: {
      clock: gapOf("clock")?.places ?? [],
      random: gapOf("chance")?.places ?? [],
      order: gapOf("order") !== undefined,
    },
    unreached,
    neverRan: handlers.filter((handler) => !notes.ran.has(handler)),
    alwaysFailed: notes.failedCalls.alwaysFailed,
  };
}
