/**
 * `maceken simulate`: runs a world (a model with nodes, clients and properties) with injected faults, seed after seed,
 * until a property or a guarantee is violated or all seeds are done. The simulation itself is in sim/.
 */
import { visibleLine } from "../../base/visible-text.ts";
import { maskedFaults, unmaskedFaults, type FaultKind, type TraceLine } from "../../sim/sim.ts";
import { simulate, type InternalOptions, type SimulationResult, type SimulationViolation } from "../../sim/simulate.ts";
import { membersOf } from "../../sim/world/members.ts";
import type { WorldDefinition } from "../../sim/world/world-definition.ts";
import { repeatingTest } from "../../testing/repeating-test.ts";
import { formatUnreached, whole } from "./check-report.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { exitCode } from "../command/exit-codes.ts";
import { loadWorld } from "../command/load-world.ts";
import { print, printJson, printNow } from "../command/output.ts";
import { usage } from "../command/parse.ts";
import { ProgressLine } from "../command/progress-line.ts";
import { formatTarget } from "../../sim/world/format-values.ts";

const kinds: readonly FaultKind[] = [...maskedFaults, ...unmaskedFaults];

export const command: CommandSpec = {
  name: "simulate",
  summary: "run a world in the simulator, with crashes and other faults",
  description:
    "The default export of FILE is a world: export default world({ nodes, clients, properties }), from maceken/sim.\n" +
    "Each seed gives a different, repeatable run. The simulation stops with exit code 1 at the first run that\n" +
    "violates a property or a guarantee of MaceKen; it then looks for a smaller run that fails and prints its events.\n" +
    "After the last seed, it lists the `sometimes` properties that held in no run, the handlers that never ran, and the\n" +
    "messages to which every call failed.\n" +
    `Exit code ${exitCode.incomplete}: nothing was violated, but a \`sometimes\` property was never reached, or every call to a message failed\n` +
    "for a cause that the app does not declare.",
  arguments: [{ name: "FILE", help: "the world's module, TypeScript or JavaScript" }],
  options: {
    seed: { type: "number", min: 0, anyNotation: true, value: "N", help: "first seed; default 1" },
    seeds: {
      type: "number",
      min: 0,
      anyNotation: true,
      value: "M",
      help: "number of seeds to run; default 100, or 1 with --verbose",
    },
    faults: {
      type: "string",
      value: "KIND",
      multiple: true,
      isList: true,
      help: "only this kind of fault, or none; default: every kind that an app cannot notice",
    },
    "faulty-ms": {
      type: "number",
      unit: "ms",
      min: 0,
      anyNotation: true,
      value: "TIME",
      help: "how long faults occur, in simulated time; default: depends on the seed",
    },
    "settle-ms": {
      type: "number",
      unit: "ms",
      min: 0,
      anyNotation: true,
      value: "TIME",
      help: "time allowed afterwards to finish all pending work; default 130s; a bare number is milliseconds",
    },
    "no-shrink": { type: "boolean", help: "show the failing run as it was found, without looking for a smaller one" },
    verbose: { type: "boolean", help: "print every event of every run" },
    json: { type: "boolean", help: "print JSON" },
  },
  example: "maceken simulate world.ts --seeds 1000",
  run,
};

async function run(input: CommandInput): Promise<number> {
  const file = input.arguments["FILE"]!;
  const json = input.flags["json"] === true;
  const isVerbose = input.flags["verbose"] === true && !json;
  const faults = input.lists["faults"]!;
  const unknown = faults.find((kind) => kind !== "none" && !(kinds as readonly string[]).includes(kind));
  if (unknown !== undefined)
    throw usage(command, `--faults must be none or one of ${kinds.join(", ")}, not ${JSON.stringify(unknown)}`);
  const seed = input.numbers["seed"] ?? 1;
  const definition = await loadWorld(file);
  const progress = new ProgressLine();
  const seeds = input.numbers["seeds"] ?? (isVerbose ? 1 : 100);
  const options = {
    ...(faults.length === 0 ? {} : { faults: kinds.filter((kind) => faults.includes(kind)) }),
    faultyMs: input.numbers["faulty-ms"],
    settleMs: input.numbers["settle-ms"],
  };
  const result = await simulate(definition, {
    seed,
    seeds,
    ...options,
    shrink: input.flags["no-shrink"] !== true,
    ...(isVerbose ? { onTrace: (line: TraceLine) => printNow(`${lineOf(line, widthOf(definition))}\n`) } : {}),
    ...(json || isVerbose ? {} : seedsShown(progress, seed, seeds)),
  });
  progress.clear();
  const test = result.violation && (await repeatingTest(definition, result.violation, file, options));
  const flags = [
    ...faults.map((kind) => `--faults ${kind.includes(" ") ? JSON.stringify(kind) : kind}`),
    ...["faulty-ms", "settle-ms"].flatMap((name) =>
      input.numbers[name] === undefined ? [] : [`--${name} ${input.numbers[name]}`],
    ),
  ];
  const again = ["maceken simulate", file, ...flags].join(" ");
  const { answers, unanswered, ...reported } = result;
  if (json) await printJson({ ...reported, violation: result.violation ?? null, test });
  else await print(`${asText(result, definition, again, seed)}${test === undefined ? "" : `or as a test:\n\n${test}`}`);
  if (result.violation !== undefined) return exitCode.failure;
  const isComplete = result.unreached.length === 0 && result.alwaysFailed.every(({ isDeclared }) => isDeclared);
  return isComplete ? exitCode.ok : exitCode.incomplete;
}

/** Returns the callbacks that show on the progress line which seed is running. */
function seedsShown(line: ProgressLine, first: number, seeds: number): Pick<InternalOptions, "atWork" | "onProgress"> {
  let done = 0;
  let totals = "";
  return {
    onProgress({ runs, turns, crashes }) {
      done = runs;
      totals = `, ${whole(turns)} turns, ${whole(crashes)} crashes`;
    },
    atWork(seed) {
      const what = seed < first + done ? "has failed and runs again" : "is running";
      line.show(() => `seed ${seed} ${what}; ${done} of ${seeds} done${totals}`);
    },
  };
}

function asText(
  { figures, traceHash, violation, unreached, ...handlers }: SimulationResult,
  definition: WorldDefinition,
  command: string,
  seed: number,
): string {
  const { runs, turns, turnsUndone, crashes, powerLosses, crashesInRecovery, simulatedMs, realMs, events } = figures;
  const faults = Object.entries(figures.faults)
    .map(([kind, count]) => `${kind} ${count}`)
    .join(", ");
  const summary = [
    `seeds ${seed} to ${seed + runs - 1}: ${whole(turns)} turns (${whole(turnsUndone)} undone by crashes), ${whole(events)} events, ${whole(simulatedMs / 1000)} s simulated in ${(realMs / 1000).toFixed(1)} s`,
    `crashes: ${whole(crashes)}, of which ${whole(powerLosses)} with loss of power and ${whole(crashesInRecovery)} during recovery`,
    `faults: ${faults === "" ? "none" : faults}`,
    `trace hash of the last run: ${traceHash}`,
    "",
  ].join("\n");
  return violation === undefined
    ? `${summary}nothing was violated\n${formatUnreached(unreached, handlers)}`
    : `${summary}${violationText(violation, definition, command)}`;
}

function violationText(
  { property, what, seed, faults, calls, trace }: SimulationViolation,
  definition: WorldDefinition,
  command: string,
): string {
  const width = widthOf(definition);
  const made = Object.entries(calls).map(
    ([client, list]) =>
      `  ${client}: ${list.map(({ node, service, method, args }) => `${formatTarget(`${node}/${service}.${method}`)}(${args.map((arg) => JSON.stringify(arg)).join(", ")})`).join(", ")}`,
  );
  return [
    "",
    `VIOLATION with seed ${seed}: ${property}`,
    `  ${what}`,
    "",
    `faults needed: ${faults.length === 0 ? "none" : faults.join("; ")}`,
    ...(made.length === 0 ? [] : ["calls needed:", ...made]),
    "",
    ...trace.map((line) => lineOf(line, width)),
    "",
    `to repeat it: ${command} --seed ${seed} --seeds 1`,
    "",
  ].join("\n");
}

function lineOf({ atMs, node, what }: TraceLine, width: number): string {
  return `${atMs.toFixed(3).padStart(14)}  ${node.padEnd(width)}  ${visibleLine(what.split("\n")[0]!)}`;
}

function widthOf(definition: WorldDefinition): number {
  return Math.max(...Array.from(membersOf(definition.nodes).keys(), (name) => name.length));
}
