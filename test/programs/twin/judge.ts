/** Compares what a twin has observed with the twin that is awake, and with the reference model. Imports nothing of MaceKen. */
import type { Violation } from "../judge.ts";
import { allowedDifferences, type Observation } from "./differences.ts";
import { textSign } from "./interpreter.ts";

const withoutText = (line: string): string => line.split(textSign)[0]!;
const nameOf = ({ tick, what }: Observation): string => `tick ${tick}, ${what}`;

/** Only the first difference is reported, because the later ones may follow from it. */
export function findDifference(
  observations: readonly Observation[],
  awake: readonly Observation[],
): Violation | undefined {
  const twins = new Map(awake.map((observation) => [nameOf(observation), observation.lines]));
  for (const observation of observations) {
    const { lines, expected } = observation;
    const isExcused = Object.values(allowedDifferences).some((excuses) => excuses(observation));
    const twin = isExcused ? undefined : twins.get(nameOf(observation));
    const difference =
      compare(observation, "the twin that is awake", twin, (line) => line) ??
      compare(
        observation,
        "the model",
        expected?.map((line, at) => asParked(line, lines[at])),
        withoutText,
      );
    if (difference !== undefined) return difference;
  }
  return undefined;
}

/** A service gets MK_PARKED where a client gets the code of the bug. */
function asParked(expected: string, line: string | undefined): string {
  const isBug = /^error MK_(HANDLER|LIST|UPGRADE)_FAILED|^error MK_LIST_REFUSED/.test(expected);
  return isBug && line?.startsWith("error MK_PARKED") === true ? line : expected;
}

function compare(
  observation: Observation,
  source: string,
  wanted: readonly string[] | undefined,
  essenceOf: (line: string) => string,
): Violation | undefined {
  const { lines } = observation;
  for (let at = 0; wanted !== undefined && at < Math.max(lines.length, wanted.length); at++) {
    const got = lines[at] ?? "nothing";
    const want = essenceOf(wanted[at] ?? "nothing");
    if (essenceOf(got) === want) continue;
    const before = lines.slice(Math.max(0, at - 3), at).map((line) => `    after    ${line}`);
    return {
      rule: `${subjectOf(got)}, where ${source} has ${subjectOf(got) === subjectOf(want) ? "another" : subjectOf(want)}`,
      detail: [nameOf(observation), ...before, `    got      ${got}`, `    expected ${want}`].join("\n"),
    };
  }
  return undefined;
}

/** Sorts differences, so that a campaign reports one of each sort, and shrinking stays with one fault. */
function subjectOf(line: string): string {
  return /^(error \w+|\w\w+)/.exec(line)?.[0] ?? "row";
}
