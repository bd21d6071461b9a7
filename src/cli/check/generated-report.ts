/**
 * Describes a model that `check` has generated, and what was found in it, in words or as JSON. Prints nothing itself.
 *
 * The model is searched in *scenarios*. Each begins in a *seed state*, which a few calls have prepared, and lets the
 * calls of two clients overlap (check/generate/scenario.ts).
 */
import { formatName } from "../../base/service-key.ts";
import { visibleText } from "../../base/visible-text.ts";
import { asIfDeployedAtRest, parametersAreKept, startIsAcceptedAtOnce } from "../../check/verdict/deployment-plan.ts";
import type { RaceSearch } from "../../check/generate/find-races.ts";
import { asIfOneAtATime, formatClientCall } from "../../check/generate/serializability.ts";
import type { Counterexample } from "../../check/trace/counterexample.ts";
import { traceTable } from "../../check/trace/trace-table.ts";
import { formatValues } from "../../sim/world/format-values.ts";
import { everythingEnds, noHandlerThrows } from "../../sim/world/world-definition.ts";
import { formatAlwaysFailed, formatDeployment, formatBlock } from "./check-report.ts";
import type { LoadedApp } from "../command/load-world.ts";
import { listsAreRight } from "../../sim/judges/list-rules.ts";

/** How many values of one argument are shown. */
const maxShown = 6;

function propertiesOf(apps: readonly LoadedApp[], { deployment }: RaceSearch): string[] {
  const hasLists = apps.some(({ app }) => app.kinds.lists.size > 0);
  const compared =
    deployment === undefined
      ? [everythingEnds, asIfOneAtATime]
      : [asIfDeployedAtRest, parametersAreKept, startIsAcceptedAtOnce];
  return [noHandlerThrows, ...compared, ...(hasLists ? [listsAreRight] : [])];
}

function choices(values: readonly unknown[]): string {
  const all = [...new Set(values.map((each) => formatValues([each])))];
  return [...all.slice(0, maxShown), ...(all.length > maxShown ? [`${all.length - maxShown} more`] : [])].join(" | ");
}

/** A line for each message, with the values that each argument had. */
export function formatCalls({ calls }: RaceSearch): string[] {
  return Array.from(calls, ([name, made]) => {
    const { args, user } = made[0]!;
    const values = args.map((_, at) => choices(made.map((call) => call.args[at])));
    const keys = name.includes("/*.") ? ` for the keys ${choices(made.map(({ service }) => formatName(service)))}` : "";
    return `${name}(${values.join(", ")})${keys}${user === undefined ? "" : ` as ${choices(made.map((call) => call.user))}`}`;
  });
}

export function allLeftOut({ leftOut, missingValues }: RaceSearch): RaceSearch["leftOut"] {
  return [...leftOut, ...missingValues];
}

export function reportOfSearch(
  apps: readonly LoadedApp[],
  search: RaceSearch,
  found: Counterexample | undefined,
  seconds: number,
): string {
  const { operations, scenarios, seedStates, states, finding, commit } = search;
  const effects = Array.from(
    operations.results,
    ([name, results]) => `the effect ${name} returns ${choices(results)}, or fails`,
  );
  const gaps = search.gaps.map(({ what, places }) => (places.length === 0 ? what : `${what} (${places.join(", ")})`));
  if (search.deployment?.nodes.length === 0)
    return `no violation found: the code is the same as in ${search.deployment.release}, so there is nothing to deploy\n${formatBlock("not fully explored:", gaps)}`;
  const searches =
    commit === undefined
      ? `small searches from ${seedStates} prepared ${seedStates === 1 ? "state" : "states"}`
      : `runs with a deployment, in ${seedStates} ${seedStates === 1 ? "sequence" : "sequences"} of calls`;
  const made = [
    formatBlock(
      `made a world of ${apps.map(({ name }) => name).join(", ")}, in which ${commit ? "clients make calls" : "ann and ben make one call each,"} from these:`,
      [...(search.calls.size === 0 ? ["no calls"] : formatCalls(search)), ...effects],
    ),
    formatBlock(
      "left out:",
      allLeftOut(search).map(({ what, why }) => `${what}: ${why}`),
    ),
    `${scenarios.toLocaleString("en")} ${searches}, ${states.toLocaleString("en")} states in all, ${seconds.toFixed(1)} s\n`,
    formatDeployment(search.deployment),
    formatBlock("not compared, because `mayDiffer` names them:", commit?.mayDiffer ?? []),
  ].join("");
  if (found === undefined)
    return `${made}\n${formatVerdict(apps, search)}${formatBlock("not fully explored:", gaps)}${formatAlwaysFailed(search.alwaysFailed)}${search.bounds}\n${search.deployment === undefined ? "--print-world writes a world to which you can add your own calls and properties\n" : ""}`;
  const { setup } = finding!.scenario;
  const before =
    setup.length > maxShown
      ? [...setup.slice(0, 3).map(formatClientCall), `and ${setup.length - 3} more calls`]
      : setup.map(formatClientCall);
  return [
    made,
    formatBlock(`violated: ${found.property}`, [
      ...(setup.length === 0 ? [] : [`after ${before.join(", ")}:`]),
      ...visibleText(found.what).split("\n"),
    ]),
    traceTable(found),
  ].join("\n");
}

/** A search without calls has checked no property, so it must not read like a success. */
function formatVerdict(apps: readonly LoadedApp[], search: RaceSearch): string {
  if (search.commit !== undefined) return formatVerdictOnCommit(apps, search);
  if (search.scenarios === 0 || search.calls.size === 0) return `inconclusive: ${formatEnding(search)}\n`;
  return formatBlock(`no violation found: ${formatEnding(search)}`, propertiesOf(apps, search));
}

function formatVerdictOnCommit(apps: readonly LoadedApp[], search: RaceSearch): string {
  if (search.end === "stopped")
    return `inconclusive: the search was stopped before its end${search.stoppedIn ? `, in ${search.stoppedIn}` : ""}; --max-states and --max-seconds are its limits\n`;
  if (search.isWhole)
    return formatBlock(
      "no violation found: each message that can start waiting work has run with accepted arguments, and the commit was deployed at each wait that it can reach",
      propertiesOf(apps, search),
    );
  const lines = search.commit!.unreached.map(({ what, why }) => visibleText(`${what}: ${why}`));
  return `${formatBlock("inconclusive: the search could not look at these", lines)}To get further, give a schema values with .meta({ examples: […] }), declare the return types of effects, add the apps of other nodes, or take real calls with --from DIR.
The clock moves only once in a run. If a wait needs more time, or a call that cannot be generated, check a world instead.\n`;
}

function formatEnding({ end, isWhole, scenarios, stoppedIn }: RaceSearch): string {
  if (stoppedIn !== undefined)
    return `the search was stopped before its end, in ${stoppedIn}; --max-seconds gives it more time`;
  if (end === "stopped") return "the search was stopped before its end; --max-seconds gives it more time";
  if (scenarios === 0) return "no calls could be made to overlap, so next to nothing was checked";
  return isWhole
    ? "in every order of turns, for the calls that were tried"
    : "but only a part of the world was searched";
}

export function jsonOfSearch(
  apps: readonly LoadedApp[],
  search: RaceSearch,
  found: Counterexample | undefined,
  seconds: number,
): object {
  const { end, isWhole, calls, operations, seedStates, scenarios, states, finding } = search;
  return {
    end,
    verdict: found !== undefined ? "violated" : isWhole ? "no violation found" : "incomplete",
    complete: isWhole,
    gaps: search.gaps,
    alwaysFailed: search.alwaysFailed,
    states,
    seconds,
    violation:
      found === undefined
        ? null
        : { property: found.property, what: found.what, trace: found.steps, advice: found.advice },
    deployment: search.deployment,
    ...search.commit,
    madeWorld: {
      nodes: apps.map(({ name }) => name),
      properties: propertiesOf(apps, search),
      calls: [...calls.values()].flat().map(formatClientCall),
      effects: Object.fromEntries(
        Array.from(operations.results, ([name, results]) => [name, results.map((each) => formatValues([each]))]),
      ),
      leftOut: allLeftOut(search),
      bounds: search.bounds,
      situations: seedStates,
      scenarios,
      setup: finding?.scenario.setup.map(formatClientCall) ?? null,
      overlapping: finding?.scenario.calls.map(formatClientCall) ?? null,
    },
  };
}
