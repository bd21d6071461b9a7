/**
 * Describes the progress and the result of a search of the model checker in words and a table. Prints nothing itself.
 */
import { styleText } from "node:util";
import { visibleLine, visibleText } from "../../base/visible-text.ts";
import type { CheckOptions, CheckResult, CheckProgress, FailedMessage, Verdict } from "../../check/check.ts";
import { traceTable } from "../../check/trace/trace-table.ts";
import { readableBytes } from "../../observe/format/readable-bytes.ts";
import { everythingEnds, type WorldDefinition, noHandlerThrows } from "../../sim/world/world-definition.ts";
import { countText } from "../command/output.ts";

export interface ReportFacts {
  readonly definition: Pick<WorldDefinition, "properties" | "constraint" | "symmetric" | "mayWaitForever">;
  readonly options: CheckOptions;
}

/** Below this number, bytes per state mean nothing, because the checker's tables have a minimum size. */
const fewStates = 10_000;
const maxLocations = 6;

/**
 * The chance that two of this many states have the same 64-bit fingerprint, so that one of them was skipped: n squared
 * divided by 2^65.
 */
export function chanceHidden(states: number): number {
  return states ** 2 / 2 ** 65;
}

const headings: Readonly<Record<Verdict, string>> = {
  holds: "holds",
  "holds with gaps": "holds as far as explored",
  incomplete: "no violation found",
  violated: "violated",
};

export function reportOf(result: CheckResult, facts: ReportFacts): string {
  const { violation } = result;
  const pieces = [figures(result, facts) + formatDeployment(result.deployment)];
  if (violation === undefined) {
    const heading = isOnlyConstrained(result) ? headings.holds : headings[result.verdict];
    pieces.push(
      `${styleText(result.verdict === "holds" ? "green" : "bold", heading)}: ${formatEnding(result, facts)}\n${propertyList(facts)}${formatGaps(result)}${formatGrowth(result)}${formatUnreached(result.unreached, result)}`,
    );
  } else {
    const { property, what, trace, ...marks } = violation;
    pieces.push(
      formatBlock(`${styleText("red", "violated")}: ${styleText("bold", property)}`, visibleText(what).split("\n")),
    );
    if (trace.length === 0)
      return [
        ...pieces,
        formatGaps(result) + formatUnreached(result.unreached.slice(1), result),
        ...(marks.advice ?? []),
      ].join("\n");
    pieces.push(traceTable({ steps: trace, ...marks }));
    const isShortest = result.states > 0 && violation.circleFrom === undefined && violation.criticalAt === undefined;
    pieces.push(
      `${countText(trace.length - 1, "turn")}${isShortest ? ": no shorter trace leads to a violation" : ""}\n`,
    );
  }
  return pieces.join("\n");
}

/** Says which nodes were deployed, and why starts were refused. */
export function formatDeployment(deployment: CheckResult["deployment"]): string {
  if (deployment === undefined || deployment.nodes.length === 0) return "";
  const { release, nodes, refusals } = deployment;
  const lines = [`deployed over ${release}, at any moment: ${nodes.join(", ")}`];
  if (refusals.length > 0) lines.push("these starts changed nothing, and were tried again later:");
  for (const refusal of refusals) lines.push(...refusal.split("\n").map((line) => `  ${line}`));
  return `${visibleText(lines.join("\n"))}\n`;
}

/** Whether the properties hold, and the search has left out nothing but what the world's constraint excludes. */
function isOnlyConstrained({ verdict, gaps }: CheckResult): boolean {
  return verdict === "holds with gaps" && gaps.every(({ kind }) => kind === "constraint");
}

function formatEnding(result: CheckResult, { definition, options }: ReportFacts): string {
  const { end, verdict, gaps, waiting, states, transitions, seconds, stoppedIn, isSymmetric } = result;
  const open = `${whole(waiting)} states were found but not explored${stoppedIn === undefined ? "" : `; ${stoppedIn} was running`}`;
  switch (end) {
    case "complete": {
      const unused = definition.symmetric.length === 0 || verdict === "incomplete" ? "" : "; `symmetric` was not used";
      const alike = isSymmetric
        ? "; states that differ only by swapping identical nodes or clients count as one"
        : unused;
      const { faults = [], crashes = 1 } = options;
      const lost = faults.length === 0 ? "" : `; with up to ${crashes} ${faults.join(" or ")}`;
      const within = gaps.some(({ kind }) => kind === "constraint") ? " within the constraint" : "";
      if (verdict === "holds" || isOnlyConstrained(result))
        return `every reachable state${within} was visited${alike}${lost}`;
      return `${whole(states)} states${within}, ${verdict === "incomplete" ? "which prove nothing about the world as it is declared" : "without what is listed below"}${alike}${lost}`;
    }
    case "states":
      return `stopped after ${whole(states)} states because of --max-states; ${open}`;
    case "depth":
      return `stopped ${whole(options.maxDepth ?? 0)} turns from the initial state because of --max-depth; ${open}`;
    case "walked":
      return `${whole(transitions)} steps of random walks, seed ${options.walk?.seed}; random walks do not visit every state`;
    default:
      if (typeof options.maxSeconds === "number" && seconds >= options.maxSeconds)
        return `stopped after ${whole(seconds)} s because of --max-seconds${options.walk === undefined ? `; ${open}` : ""}`;
      return options.walk === undefined ? `stopped; ${open}` : `stopped, seed ${options.walk.seed}`;
  }
}

/**
 * Lists what the verdict does not cover. `closer` is a second search, which distinguishes more states (`--closely`).
 */
function formatGaps({ gaps, closer }: CheckResult): string {
  if (gaps.length === 0) return "";
  const lines = gaps.map(({ what, places, remedy }) => {
    const more = places.length > maxLocations ? ` and ${places.length - maxLocations} more` : "";
    const where = places.length === 0 ? "" : ` (${places.slice(0, maxLocations).join(", ")}${more})`;
    return `  ${what}${where}\n    ${remedy}\n`;
  });
  const looked =
    closer?.isComplete === false
      ? `  a closer search of the nearest ${whole(closer.states)} states found nothing either\n`
      : "";
  return `not fully explored:\n${lines.join("")}${looked}`;
}

function formatGrowth({ grows = [], repeats = [] }: CheckResult): string {
  return (
    formatBlock("what goes on for ever:", repeats) +
    formatBlock("what grows from state to state, and may have no end:", grows)
  );
}

/** The lines, indented below their title. Empty if there are none. */
export function formatBlock(title: string, lines: readonly string[]): string {
  return lines.length === 0 ? "" : `${title}\n${lines.map((line) => `  ${line}\n`).join("")}`;
}

/** Lists the `sometimes` properties that never held, and the handlers that never ran or always failed. */
export function formatUnreached(
  unreached: readonly string[],
  { neverRan, alwaysFailed }: Pick<CheckResult, "neverRan" | "alwaysFailed">,
): string {
  return [
    ...(unreached.length === 0 ? [] : [`not reached: ${unreached.join(", ")}\n`]),
    ...(neverRan.length === 0 ? [] : [`handlers that never ran: ${neverRan.join(", ")}\n`]),
    formatAlwaysFailed(alwaysFailed),
  ].join("");
}

export function formatAlwaysFailed(failed: readonly FailedMessage[]): string {
  return failed
    .map(({ handler, code, error }) => `${visibleLine(`every call to ${handler} failed: ${code}: ${error}`)}\n`)
    .join("");
}

function propertyList({ definition: { properties, mayWaitForever } }: ReportFacts): string {
  const kinds: Record<string, string> = {
    step: "every step",
    leadsTo: "leads to",
    eventuallyAlways: "eventually always",
  };
  const always = [noHandlerThrows, ...(mayWaitForever ? [] : [everythingEnds])];
  return [
    ...properties.map(({ kind, name }) => `  ${kinds[kind] ?? kind}: ${name}\n`),
    ...always.map((name) => `  always: ${name}\n`),
  ].join("");
}

function figures(result: CheckResult, { options }: ReportFacts): string {
  const { states, transitions, depth, seconds, bytesPerState, turnsExecuted, nodeStates } = result;
  const isWalk = options.walk !== undefined;
  const perSecond = (count: number): string => `${whole(count / seconds)} a second`;
  const rows: [name: string, value: string, remark: string][] = isWalk
    ? [["steps", whole(transitions), perSecond(transitions)]]
    : [
        ["states", whole(states), perSecond(states)],
        ["transitions", whole(transitions), ""],
      ];
  const memory = readableBytes(process.memoryUsage.rss());
  rows.push(
    ["depth", whole(depth), isWalk ? "turns in the longest walk" : "turns from the initial state"],
    ["turns executed", whole(turnsExecuted), `${sharePercent(result)} of all turns were taken from a cache`],
    ["node states", whole(nodeStates), "distinct states of single nodes"],
    ["seconds", seconds.toFixed(2), ""],
    ["memory", memory, states < fewStates ? "" : `${bytesPerState.toFixed(1)} B for each visited state`],
  );
  const hidden = "chance that a state was skipped because it has the same fingerprint as another";
  if (!isWalk) rows.push(["hidden", formatChance(chanceHidden(states)), hidden]);
  const widths = [0, 1].map((column) => Math.max(...rows.map((row) => row[column]!.length)));
  return rows
    .map(
      ([name, value, remark]) =>
        `${name.padEnd(widths[0]!)}  ${value.padStart(widths[1]!)}  ${remark}`.trimEnd() + "\n",
    )
    .join("");
}

function formatChance(chance: number): string {
  return chance.toExponential(0).replace("e-", "·10^-").replace("e+", "·10^");
}

export function inOneLine(progress: CheckProgress, memoryBytes: number): string {
  const { states, transitions, seconds, depth, waiting, bytesPerState } = progress;
  const memory = `${readableBytes(memoryBytes)}${states < fewStates ? "" : `, ${bytesPerState.toFixed(1)} B a state`}`;
  const looked = `${sharePercent(progress)} cached`;
  if (states === 0)
    return `${whole(transitions)} steps  ${whole(transitions / seconds)}/s  longest ${depth}  ${looked}  ${memory}`;
  return `${whole(states)} states  ${whole(states / seconds)}/s  depth ${depth}  ${whole(waiting)} waiting  ${looked}  ${memory}`;
}

export function whole(value: number): string {
  return Math.round(Number.isFinite(value) ? value : 0).toLocaleString("en");
}

/** The share of turns that did not have to be executed. */
function sharePercent({ turnsExecuted, turnsLookedUp }: CheckProgress): string {
  const share = turnsLookedUp === 0 ? 0 : Math.max(0, 1 - turnsExecuted / turnsLookedUp);
  return `${(Math.floor(share * 1000) / 10).toFixed(1)} %`;
}
