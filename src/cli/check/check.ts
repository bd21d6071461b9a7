/**
 * `maceken check`: visits every state that a world (a model with nodes, clients and properties) can reach, or takes
 * random walks through them. If a property is violated, writes the trace to a file, and also in any other format that
 * was requested.
 */
import type { DeploymentPlan } from "../../check/verdict/deployment-plan.ts";
import { randomInt } from "node:crypto";
import { constants } from "node:os";
import { basename } from "node:path";
import type { CheckOptions, CheckResult, PropertyViolation } from "../../check/check.ts";
import { type RealCall, realCallsIn } from "../../check/commit/real-calls.ts";
import type { Counterexample } from "../../check/trace/counterexample.ts";
import { membersOf } from "../../sim/world/members.ts";
import type { WorldDefinition } from "../../sim/world/world-definition.ts";
import { logDirectories } from "../data/parts-files.ts";
import { chanceHidden, reportOf, inOneLine } from "./check-report.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { exitCode } from "../command/exit-codes.ts";
import { loadApps, loadDeployment, loadWorld } from "../command/load-world.ts";
import { printJson, printStyled } from "../command/output.ts";
import { usage } from "../command/parse.ts";
import { ProgressLine } from "../command/progress-line.ts";
import { exportOptions, requireWritable, writeFinding } from "./trace-output.ts";
import { readState } from "../command/beside-node.ts";
import type { DirectoryState } from "../../observe/log/read-directory.ts";

export const command: CommandSpec = {
  name: "check",
  summary: "check every state that a world can reach",
  description: [
    "Tries every order of turns and checks the world's properties in each state. If a property is violated, prints a shortest",
    "trace that leads there and writes it to NAME.trace.json in the current folder, for `maceken replay`. Ctrl-C stops the",
    "search and prints the results so far.",
    "",
    "Exit code 0: no property is violated. Behaviour that the search left out is listed under `not fully explored`.",
    `Exit code ${exitCode.violated}: a property is violated.`,
    `Exit code ${exitCode.incomplete}: no violation was found, but the search was stopped, \`symmetric\` does not hold, the world's \`constraint\``,
    "has cut runs short and left a liveness property undecided, or every call to a message failed for a cause that the app does",
    "not declare. A message whose calls were all refused, for example by its guard or its schemas, is only listed.",
    "",
    "Given apps instead of a world, the command first prepares some states with a few calls. In each state, two clients make",
    "one call each, in every order of turns; timers fire, and effects succeed or fail. A single call that throws is reported",
    "too, if the schemas accept its arguments. Arguments follow the schemas, or else the TypeScript types, and effects return",
    "values of their return types. The report lists the values and the messages that were left out. The search stops after 20",
    `seconds by default, with exit code ${exitCode.incomplete}, which is also the result if no calls could be made.`,
    "",
    "For apps, overlapping calls are compared with the same calls made one at a time. These differences are not reported, so a",
    "race that shows only in them is missed: the order of lists and ids; a refusal because of a call that later gives up; ids",
    "and log entries that refused calls leave behind; intermediate states that a reading call sees; fields named like",
    "statistics (`hits`, `lastSeen`); gaps in a `cache`; and repeated effects named like reads (`fetchPrice`).",
    "",
    "With --deployed, each node begins with the code of that release, and is deployed at any moment: the new code starts on its",
    "state, as in production. A world's properties are judged while all nodes run the new code.",
    "",
    "For apps, --deployed first drives each message through each of its waits, and deploys there. Pairs of calls follow, up to a",
    "hundredth of --max-states (default 100000), so the verdict is the same on every machine. The calls must end as they can end if no",
    "work is under way at the deployment, in every field, answer and argument of an effect that the app's `mayDiffer` does not name.",
    "Exit code 0: the code is the same, or each message that can start waiting work has run with accepted arguments, and the commit",
    `was deployed without harm at each wait that it can reach. Exit code ${exitCode.violated}: a run ends wrongly, or the start is refused at a wait.`,
    `Exit code ${exitCode.incomplete}: a message or a wait was not reached, and the report says what to add.`,
    "",
    "--print-world prints a world with the calls that caused the violation, or with a typical pair of calls. That world does",
    "not compare overlapping calls with calls made one at a time: write a property for that.",
  ].join("\n"),
  arguments: [
    {
      name: "FILE",
      help: "a module with world(…) as its default export; or apps, named as for `maceken dev`, to generate a world from",
      multiple: true,
    },
  ],
  options: {
    "max-states": { type: "number", min: 0, value: "N", help: "stop after this many states" },
    "max-depth": {
      type: "number",
      min: 0,
      value: "N",
      help: "go no further than this many turns from the initial state",
    },
    "max-seconds": {
      type: "number",
      min: 0,
      unit: "s",
      value: "TIME",
      help: "stop after this time, such as 90 or 5min",
    },
    walk: {
      type: "number",
      min: 0,
      value: "STEPS",
      help: "for worlds that are too large: take random walks instead, this many steps in total",
    },
    seed: { type: "number", min: 0, value: "N", help: "seed for the random walks (default: random, printed)" },
    from: {
      type: "string",
      value: "DIR",
      multiple: true,
      help: "start with the state in this data directory; for apps with --deployed, take calls from its histories",
    },
    deployed: {
      type: "string",
      value: "REV",
      help: "check the deployment over the release that is running: a git revision, or a folder with that release",
    },
    rollback: { type: "boolean", help: "with --deployed: each deployed node may also go back once" },
    "deploy-order": {
      type: "string",
      value: "NODE",
      multiple: true,
      isList: true,
      help: "with --deployed: deploy these nodes in this order, and roll back in reverse; default: all orders",
    },
    closely: {
      type: "boolean",
      help: "also explore iteration order, restarted(), time and more random numbers: many more states",
    },
    strict: { type: "boolean", help: `exit code ${exitCode.incomplete} also if anything is not fully explored` },
    firings: {
      type: "number",
      min: 0,
      value: "N",
      help: "how often a periodic timer fires if it would make the world endless; default 2",
    },
    "without-durability": {
      type: "boolean",
      help: "nodes can crash and then lose everything; for comparison only",
    },
    faults: {
      type: "string",
      value: "KIND",
      multiple: true,
      isList: true,
      help: "also try this fault at any time: lost disk, or restored backup",
    },
    crashes: {
      type: "number",
      min: 0,
      value: "N",
      help: "maximum number of faults on all nodes together, and of restarts of each node; default 1",
    },
    explore: {
      type: "boolean",
      help: "do not search: show the possible next turns, and let you choose one at each step",
    },
    "print-world": { type: "boolean", help: "for apps without a world: print a world to save and add properties to" },
    trace: { type: "string", value: "OUT.json", help: "write the trace to this file instead of NAME.trace.json" },
    "no-trace": { type: "boolean", help: "do not write the trace to a file" },
    ...exportOptions,
    json: { type: "boolean", help: "print JSON that includes the trace; only --trace writes a file then" },
  },
  example: "maceken check two-phase-commit.ts --html trace.html",
  run,
};

const lossKinds: readonly NonNullable<CheckOptions["faults"]>[number][] = ["lost disk", "restored backup"];
const isLoss = (kind: string): kind is (typeof lossKinds)[number] => (lossKinds as readonly string[]).includes(kind);

async function run(input: CommandInput): Promise<number | void> {
  const files = input.lists["FILE"]!;
  const file = files[0]!;
  const json = input.flags["json"] === true;
  const options = optionsOf(input);
  const plan = planOf(input);
  const sources = (): string[] => input.lists["from"]!.flatMap((directory) => logDirectories(directory));
  requireWritable(input.values);
  // Import our own modules first: once the loader's hooks are installed, each import takes longer.
  const { explore } = await import("../../check/explore.ts");
  const { checkApps } = await import("./check-apps.ts");
  const deploying = plan && (await import("../../check/check-deployment.ts"));
  const apps = await loadApps(command, files);
  if (apps !== undefined) {
    const realCalls: RealCall[] = [];
    for (const directory of plan === undefined ? [] : sources())
      realCalls.push(...realCallsIn((await readState(directory)).kernel.view));
    return checkApps(command, input, apps, { ...options, signal: interruptSignal() }, plan, realCalls);
  }
  if (input.flags["print-world"] === true) throw usage(command, `--print-world is for apps, and ${file} exports none`);
  const present = await loadWorld(file);
  // The copy of the earlier release is only removed if a signal lets the process exit by itself.
  const signal = plan === undefined || input.flags["explore"] === true ? undefined : interruptSignal();
  const deployment = plan && (await loadDeployment(plan, file, present));
  let definition = deployment?.worldOf(present) ?? present;
  const directories = new Map<string, string>();
  const from = new Map<string, DirectoryState>();
  for (const directory of sources()) {
    const stored = await readState(directory);
    const { name } = stored.kernel.view.options;
    if (from.has(name)) throw usage(command, `--from: two of the directories belong to node ${name}`);
    from.set(name, stored);
    directories.set(name, directory);
  }
  const exploring: CheckOptions = { ...options, from };
  if (input.flags["explore"] === true)
    return exploreByHand(definition, {
      ...exploring,
      refined: { restarts: true, ...(options.closely === true ? { order: true, time: true, chance: true } : {}) },
    });
  const progress = new ProgressLine();
  const onProgress: CheckOptions["onProgress"] = (figures) =>
    progress.show(() => inOneLine(figures, process.memoryUsage.rss()), figures.seconds);
  const watched = { ...exploring, signal: signal ?? interruptSignal(), heedsInterrupt: true, onProgress };
  const found = await (deployment
    ? deploying!.checkDeployment(present, deployment, watched)
    : explore(present, watched));
  progress.clear();
  if (found.deployment?.cause === "new code") definition = present;
  let result = found;
  if (found.violation !== undefined && found.violation.trace.length > 0) {
    const { walkedAgain } = await import("../../check/trace/replay.ts");
    result = { ...found, violation: walkedAgain(definition, exploring, found.violation) };
  }

  if (json)
    await printJson({
      ...result,
      violation: result.violation ?? null,
      complete: result.verdict.startsWith("holds"),
      chanceHidden: chanceHidden(result.states),
      seed: options.walk?.seed ?? null,
    });
  else await printStyled(reportOf(result, { definition, options }));
  if ((result.violation?.trace.length ?? 0) > 0) {
    await writeFinding(input, counterexampleOf(definition, result.violation!), basename(file).replace(/\.\w+$/, ""), {
      world: file,
      deployment: definition === present ? undefined : deployment,
      directories,
      ...(options.persistence === undefined ? {} : { persistence: "none" }),
      ...(options.faults === undefined ? {} : { faults: options.faults }),
      ...((options.persistence ?? options.faults ?? options.crashes) === undefined
        ? {}
        : { crashes: options.crashes ?? 1 }),
    });
  }
  return exitOf(result, input.flags["strict"] === true);
}

async function exploreByHand(
  definition: WorldDefinition,
  options: CheckOptions & Pick<PropertyViolation, "refined">,
): Promise<void> {
  if (!process.stdin.isTTY || !process.stdout.isTTY) throw usage(command, "--explore needs a terminal");
  const { Explorer } = await import("../../check/trace/replay.ts");
  const { stepThrough } = await import("./step-through.ts");
  const explorer = Explorer.after(definition, options);
  const nodes = [...membersOf(definition.nodes).keys()];
  await stepThrough({ nodes, steps: explorer.steps, property: "", what: "" }, explorer);
}

function exitOf({ verdict }: CheckResult, isStrict: boolean): number {
  if (verdict === "violated") return exitCode.violated;
  return verdict === "holds" || (verdict === "holds with gaps" && !isStrict) ? exitCode.ok : exitCode.incomplete;
}

function planOf({ values, flags, lists }: CommandInput): DeploymentPlan | undefined {
  const release = values["deployed"];
  const plan = { rollback: flags["rollback"] === true, order: lists["deploy-order"]! };
  if (release === "") throw usage(command, "--deployed needs a git revision or a folder");
  if (release === undefined && (plan.rollback || plan.order.length > 0))
    throw usage(command, "--rollback and --deploy-order need --deployed REV");
  if (release && flags["print-world"]) throw usage(command, "--deployed cannot be combined with --print-world");
  return release === undefined ? undefined : { release, ...plan };
}

function optionsOf(input: CommandInput): CheckOptions {
  const { "max-states": maxStates, "max-depth": maxDepth, walk: steps, seed } = input.numbers;
  if (seed !== undefined && steps === undefined) throw usage(command, "--seed needs --walk STEPS");
  if (steps !== undefined && (maxStates ?? maxDepth) !== undefined)
    throw usage(command, "--walk cannot be combined with --max-states or --max-depth");
  const faults = input.lists["faults"]!;
  const unknown = faults.find((kind) => !isLoss(kind));
  if (unknown !== undefined)
    throw usage(command, `--faults must be one of ${lossKinds.join(", ")}, not ${JSON.stringify(unknown)}`);
  if (input.flags["no-trace"] === true && input.values["trace"] !== undefined)
    throw usage(command, "--no-trace cannot be combined with --trace");
  return {
    maxStates,
    maxSeconds: input.numbers["max-seconds"],
    maxDepth,
    closely: input.flags["closely"],
    walk: steps === undefined ? undefined : { steps, seed: seed ?? randomInt(2 ** 31) },
    persistence: input.flags["without-durability"] === true ? "none" : undefined,
    faults: faults.length === 0 ? undefined : faults.filter(isLoss),
    crashes: input.numbers["crashes"],
    firings: input.numbers["firings"],
  };
}

/** The first Ctrl-C stops the search and prints the results so far. The second one ends the process. */
function interruptSignal(): AbortSignal {
  const controller = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"] as const)
    process.on(signal, () => {
      if (controller.signal.aborted) process.exit(128 + constants.signals[signal]);
      controller.abort();
    });
  return controller.signal;
}

function counterexampleOf(definition: WorldDefinition, { trace, ...violation }: PropertyViolation): Counterexample {
  return {
    nodes: [...membersOf(definition.nodes).keys()],
    clients: [...definition.clients.keys()],
    ...violation,
    steps: trace,
  };
}
