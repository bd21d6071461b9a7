/**
 * Checks the deployment of apps that have no world. It finds scripts of calls and turns (scripts.ts), deploys the commit
 * after each step of each script, and judges how these runs end (run-ends.ts). The essential scripts come first, and all of them
 * are needed for a verdict. Further ones follow as far as a budget goes, which counts turns, so that it is the same on every machine.
 *
 * The verdict also needs the search to have *looked*: at each message that can start work, and at each wait that the
 * commit can reach.
 */
import { watchResumedFrames, type CallFrame, type FunctionFacts } from "../../async/call-frame.ts";
import { listsAreRight } from "../../sim/judges/list-rules.ts";
import { installTraps } from "../../sim/time/turn-traps.ts";
import { noHandlerThrows } from "../../sim/world/world-definition.ts";
import { isMismatch } from "../../turn/state/mismatches.ts";
import { formatOrder, ordersOf } from "../deploy/advice.ts";
import type { Deployment, GivenApp } from "../deploy/deployment.ts";
import type { RaceSearch } from "../generate/find-races.ts";
import { type LeftOut, Operations, refusedArguments, type ModelMessage } from "../generate/operations.ts";
import { deployedIn, type Finding } from "../generate/scenario.ts";
import { formatClientCall } from "../generate/serializability.ts";
import { clientNames, Workbench } from "../generate/workbench.ts";
import { SearchWatch, type WatchOptions } from "../search/search-watch.ts";
import {
  asIfDeployedAtRest,
  otherParameters,
  parametersAreKept,
  startIsAcceptedAtOnce,
} from "../verdict/deployment-plan.ts";
import { ChangedCode, type WaitSite } from "./changed-code.ts";
import type { RealCall } from "./real-calls.ts";
import { RunEnds } from "./run-ends.ts";
import { callStepsOf, type DeployedRun, Runner } from "./runs-with-starts.ts";
import { type Script, Scripts } from "./scripts.ts";
import { fileURLToPath } from "node:url";
import { rejected } from "../../async/durable-promise.ts";
import { fileOf } from "../../async/passages.ts";
import { MaceKenError } from "../../base/error.ts";
import { Rejection } from "../../base/rejection.ts";
import { entryOf } from "../../service/message-table.ts";
import { changeOfParameters, parametersOfEffect } from "../../service/parameters.ts";
import type { SourceLocation } from "../verdict/source-location.ts";

export interface CommitOptions extends WatchOptions {
  /** The search stops at this many states. Further scripts get a hundredth of them. */
  readonly maxStates?: number | undefined;
  /** Calls that clients have really made. */
  readonly realCalls?: readonly RealCall[] | undefined;
}

/** A start of a node after this many steps of a script. */
type PlannedStart = readonly [steps: number, node: string];

const defaultMaxStates = 100_000;
/** The report names this many scripts in which the new code fails by itself. */
const maxUnjudged = 3;
/** So many steps that are only looked up count as one new state. */
const stepsPerState = 30;
/** The turns that a run gets after its script, because the other release may need more. */
const maxFurtherTurns = 40;

/** Errors: MK_START_FAILED, MK_NONDETERMINISTIC. */
export async function judgeCommit(
  apps: readonly GivenApp[],
  deployment: Deployment,
  { maxStates = defaultMaxStates, realCalls = [], ...options }: CommitOptions,
): Promise<RaceSearch> {
  using _traps = installTraps();
  const search = new CommitSearch(apps, deployment, realCalls);
  using _model = search.bench.model;
  try {
    watchResumedFrames(search.passed.note);
    const steps = search.steps(maxStates / 100);
    return search.result(await new SearchWatch(options).firstFinding(steps, () => search.work >= maxStates));
  } finally {
    watchResumedFrames(undefined);
  }
}

class CommitSearch {
  readonly bench: Workbench;
  readonly passed = new PassedAwaits();
  readonly #apps: readonly GivenApp[];
  readonly #deployment: Deployment;
  readonly #old: Operations;
  readonly #present: Operations;
  readonly #mayDiffer: readonly string[];
  readonly #code: ChangedCode;
  readonly #runner: Runner;
  readonly #scripts: Scripts;
  readonly #ends: RunEnds;
  /** The reasons why runs could not be judged, by their calls. */
  readonly #unjudged = new Map<string, string>();
  /** The same for further scripts, which the verdict does not need. */
  readonly #skipped = new Map<string, string>();
  readonly #counts = { scripts: 0, runs: 0 };

  constructor(apps: readonly GivenApp[], deployment: Deployment, realCalls: readonly RealCall[]) {
    this.#apps = apps;
    this.#deployment = deployment;
    this.#old = new Operations(deployment.earlierApps, "commit");
    this.#present = new Operations(apps, "commit");
    this.#mayDiffer = apps.flatMap(({ app }) => app.mayDiffer);
    this.#code = new ChangedCode(deployment.earlierApps, apps);
    this.bench = new Workbench(apps, this.#present.effects(true), (world) => deployedIn(world, deployment, this.#old));
    this.#runner = new Runner(this.bench);
    this.#scripts = new Scripts(this.#runner, this.#code, realCalls, this.#present);
    this.#ends = new RunEnds(this.#runner, this.#present, this.#mayDiffer);
  }

  get work(): number {
    return this.bench.states + this.#runner.steps / stepsPerState;
  }

  /** Yields after each small piece of work, so that the caller can stop the search. */
  *steps(budget: number): Generator<Finding | undefined, undefined> {
    const { first } = this.#runner;
    if (this.#deployment.changed.size === 0) return;
    const deployed = this.#nodesIn(this.#deployment.order).reduce((run, node) => this.#runner.start(run, node), first);
    yield this.#findingOf(deployed);
    yield* this.#deployIn(this.#scripts.from(first, this.#old));
    yield* this.#deployIn(this.#scripts.from(deployed, this.#present));
    const essential = this.work;
    const isWithinBudget = (): boolean => this.work - essential < (this.#unreached().length > 0 ? 3 : 1) * budget;
    while (this.#scripts.hasFurther && isWithinBudget()) yield* this.#deployIn(this.#scripts.nextFurther());
  }

  *#deployIn(scripts: Iterable<Script | undefined>): Iterable<Finding | undefined> {
    for (const script of scripts) {
      this.#counts.scripts += Number(script !== undefined);
      const finding = script && this.#judge(script, this.#deployment.order);
      if (script === undefined || finding === undefined || this.#deployment.order.length > 0) yield finding;
      else {
        const order = ordersOf(this.#deployment.changed).find((each) => this.#judge(script, each) === undefined);
        const advice = order === undefined ? [] : [formatOrder(order, "avoids this for these calls")];
        yield { ...finding, advice: [...advice, ...(finding.advice ?? [])] };
      }
    }
  }

  /** The deployed nodes, with those of `order` first. */
  #nodesIn(order: readonly string[]): string[] {
    const { changed } = this.#deployment;
    return [...new Set([...order.filter((name) => changed.has(name)), ...changed.keys()])];
  }

  /** Deploys after each step of a script: all nodes together, and each node with the others before or after the script. */
  #judge(script: Script, order: readonly string[]): Finding | undefined {
    const nodes = this.#nodesIn(order);
    const { length } = script.steps;
    const all = (steps: number, names = nodes): PlannedStart[] => names.map((node) => [steps, node]);
    const back = (steps: number): PlannedStart[] => all(steps, nodes.toReversed());
    const isInOrder = (plan: readonly PlannedStart[]): boolean => {
      const ordered = (names: readonly string[]): string => names.filter((name) => order.includes(name)).join();
      return ordered(plan.map(([, node]) => node)) === ordered(nodes);
    };
    const plansAt = (steps: number): PlannedStart[][] =>
      nodes.flatMap((node, at) => {
        const others = nodes.toSpliced(at, 1);
        const plans = [
          [...all(0, nodes.slice(0, at)), ...all(steps, [node]), ...all(length, nodes.slice(at + 1))],
          [...all(0, others), ...all(steps, [node])],
          [...all(steps, [node]), ...all(length, others)],
        ];
        return nodes.length === 1 ? [] : plans.filter(isInOrder);
      });
    const positions = this.#positionsIn(script);
    const [earlier, later] = [all(0), all(length)];
    const deployments = positions.flatMap((steps) => [all(steps), ...plansAt(steps)]);
    const finding = this.#judgePlans(script, deployments, earlier, later);
    if (finding !== undefined || !this.#deployment.rollback) return finding;
    const rollbacks = positions.flatMap((steps) => [
      [...earlier, ...back(steps)],
      [...all(steps), ...back(steps)],
    ]);
    return this.#judgePlans(script, rollbacks, [...earlier, ...back(length)], []);
  }

  /** The numbers of steps after which a script is deployed. A loop is deployed in its first rounds and in its last one. */
  #positionsIn({ steps }: Script): number[] {
    const all = Array.from({ length: steps.length + 1 }, (_, at) => at);
    const turns = Map.groupBy(all, (at) => JSON.stringify([steps[at - 1]?.id, steps[at]?.id]));
    return [...turns.values()].flatMap((each) => each.filter((at, round) => round < 2 || at === each.at(-1)));
  }

  #judgePlans(script: Script, plans: readonly PlannedStart[][], ...references: PlannedStart[][]): Finding | undefined {
    const runner = this.#runner;
    const [earlier, later] = references.map((plan) => this.#runOf(script, plan)) as [DeployedRun, DeployedRun];
    const [ofNew, ofOld] = [earlier, later].map((run) => this.#findingOf(run));
    const calls = callStepsOf({ path: script.steps }).map(({ call }) => formatClientCall(call!));
    const title = calls.join(", then ") || "nobody calls";
    const firstLine = (finding: Finding | undefined): string | undefined => finding?.what.split("\n", 1)[0];
    // Only the old code's own failure comes before the start at the end of a script.
    if (ofOld !== undefined && later.path.some(({ kind }) => kind === "start") && firstLine(ofOld) !== firstLine(ofNew))
      return ofOld;
    const ofStart = [ofOld, ofNew].find((each) =>
      [startIsAcceptedAtOnce, parametersAreKept].includes(each?.property ?? ""),
    );
    if (ofStart !== undefined) return ofStart;
    if (ofNew !== undefined && ofOld === undefined && this.#unjudged.size < maxUnjudged)
      this.#unjudged.set(title, `the new code violates "${ofNew.property}" by itself: ${firstLine(ofNew)}`);
    for (const plan of plans) {
      const run = this.#runOf(script, plan);
      // Nobody makes a call of the new release while the old one refuses it.
      const isNewCall = (_: unknown, at: number): boolean =>
        isMismatch(run.answers[at]?.error) && !isMismatch(earlier.answers[at]?.error);
      if (run.answers.some(isNewCall)) continue;
      this.#counts.runs++;
      const finding = this.#findingOf(run);
      if (finding !== undefined && ![ofNew, ofOld].map(firstLine).includes(firstLine(finding))) return finding;
      if ([run, earlier, later].some((each) => runner.failureOf(each) !== undefined)) continue;
      const verdict = this.#ends.judge(run, earlier, later);
      if (verdict === "undecided") {
        const list = script.isEssential ? this.#unjudged : this.#skipped;
        list.set(title, "there are too many other orders to compare its end with");
        break;
      }
      if (verdict !== undefined) {
        const names = JSON.stringify([...this.#mayDiffer, ...verdict.names]).replaceAll(",", ", ");
        const advice = `If these values may differ without harm, say so in the options of the app: mayDiffer: ${names}`;
        const finding = findingOf(run, asIfDeployedAtRest, `${title}\n${verdict.what}`);
        return { ...finding, advice: verdict.names.length === 0 ? [] : [advice] };
      }
    }
    return undefined;
  }

  #runOf({ steps, isCut }: Script, plan: readonly PlannedStart[]): DeployedRun {
    const runner = this.#runner;
    const finished = (run: DeployedRun): DeployedRun => runner.finish(run, isCut ? 0 : maxFurtherTurns).at(-1)!;
    const started = (run: DeployedRun, at: number): DeployedRun =>
      plan.reduce((each, [position, node]) => (position === at ? runner.start(each, node) : each), run);
    const followed = steps.reduce((run, step, at) => runner.follow(started(run, at), step), runner.first);
    return finished(started(finished(followed), steps.length));
  }

  /** The violation of a built-in property with which a run ends. */
  #findingOf(run: DeployedRun): Finding | undefined {
    const failure = this.#runner.failureOf(run);
    if (run.refusal !== undefined) return findingOf(run, startIsAcceptedAtOnce, run.refusal);
    if (failure !== undefined)
      return findingOf(run, failure.startsWith(otherParameters) ? parametersAreKept : noHandlerThrows, failure);
    const drift = this.bench.model.lists.violation(run.state);
    return drift === undefined ? undefined : findingOf(run, listsAreRight, drift);
  }

  /** What the verdict needs and the search has not looked at: messages, waits, and effects with other parameters. */
  #unreached(): LeftOut[] {
    const { messages } = this.#old;
    const waits = this.#code.waitsToReach(messages.map(({ method }) => method));
    return [
      ...unreachedMessages(messages, this.#code, this.#scripts),
      ...unreachedWaits(waits, this.passed, this.bench.model.notes.waitLines, this.#deployment),
      ...unreachedEffects(this.#apps, this.#deployment, this.#scripts),
    ];
  }

  result(end: Finding | "complete" | "stopped"): RaceSearch {
    const { model } = this.bench;
    const stoppedIn = model.endTurns();
    const isDeployed = this.#deployment.changed.size > 0;
    const finding = typeof end === "object" ? end : undefined;
    const unjudged = Array.from(this.#unjudged, ([what, why]) => ({ what, why }));
    const unreached = end === "complete" && isDeployed ? [...this.#unreached(), ...unjudged] : [];
    const gaps = model.notes.gaps.filter(({ kind }) => kind !== "effect" && kind !== "failed");
    const { accepted, endless, hasFurther } = this.#scripts;
    const unaccepted =
      end === "complete" && isDeployed ? this.#present.all.filter(({ name }) => !accepted.has(name)) : [];
    return {
      end: typeof end === "object" ? "violated" : end,
      isWhole: end === "complete" && unreached.length === 0,
      stoppedIn,
      gaps,
      alwaysFailed: [],
      bounds: `not tried: other values and states${hasFurther ? ", and further pairs of calls, which a larger --max-states adds" : ""}`,
      finding,
      scenario: finding?.scenario,
      operations: this.#present,
      calls: new Map(Array.from(accepted, ([name, calls]) => [name, [...calls.values()]])),
      leftOut: [
        ...this.#present.leftOut,
        ...unaccepted.map(({ name }) => ({ what: name, why: "no call was accepted" })),
        ...Array.from(this.#skipped, ([what, why]) => ({ what, why })),
        ...Array.from(endless, (what) => ({ what: `the wait ${what}`, why: "its work did not end, and was cut" })),
      ],
      missingValues: [...this.#present.missingValues, ...unaccepted.flatMap(refusedArguments)],
      deployment: { ...this.#deployment.summary, refusals: [] },
      commit: { unreached, mayDiffer: this.#mayDiffer },
      seedStates: this.#counts.scripts,
      scenarios: this.#counts.runs,
      states: this.bench.states,
    };
  }
}

function findingOf(run: DeployedRun, property: string, what: string): Finding {
  const calls = callStepsOf(run);
  const clients = calls.map(({ client }) => (clientNames as readonly string[]).indexOf(client!));
  const scenario = { setup: [], calls: calls.map(({ call }) => call!), clients, effectsFail: true };
  return { property, what, scenario, path: run.path };
}

/** The lines of the awaits that functions have come past. */
class PassedAwaits {
  readonly #lines = new Map<FunctionFacts, Set<number>>();

  /** A function that passes an error on, or crashes on a generated value, has not shown what comes after its await. */
  readonly note = ({ $facts, $result: { state, value } }: CallFrame, at: number, ok: boolean): void => {
    if (state === rejected && !(ok && (value instanceof Rejection || value instanceof MaceKenError))) return;
    this.#lines.getOrInsertComputed($facts, () => new Set()).add($facts.lines[at]!);
  };

  *[Symbol.iterator](): Iterator<Omit<SourceLocation, "name">> {
    for (const [facts, lines] of this.#lines)
      for (const line of lines) yield { file: fileOf(facts).replace(/^file:.*/s, (url) => fileURLToPath(url)), line };
  }
}

function unreachedMessages(messages: readonly ModelMessage[], code: ChangedCode, scripts: Scripts): LeftOut[] {
  return messages.flatMap((message) => {
    const { name, target, method, isForPeers, parameterNames } = message;
    if (isForPeers || scripts.accepted.has(name) || entryOf(target.type, method)!.readOnly === true) return [];
    if (!code.mayStartWork(message) && !code.affects(message)) return [];
    const schemas = parameterNames.map((each) => `SCHEMA.meta({ examples: [${each.replace("?", "").toUpperCase()}] })`);
    const remedy = `. Give values that it accepts, in ${target.type.name}.messages: ${method}: { args: [${schemas.join(", ")}] }`;
    const refusal = scripts.refusals.has(name) ? `: ${scripts.refusals.get(name)}` : "";
    return { what: name, why: `no call was accepted${refusal}${schemas.length === 0 ? "" : remedy}` };
  });
}

function unreachedWaits(
  waits: readonly WaitSite[],
  awaits: PassedAwaits,
  others: Iterable<SourceLocation>,
  { copy }: Deployment,
): LeftOut[] {
  const isPassed = ({ isAwait, file, firstLine, lastLine }: WaitSite): boolean =>
    [...(isAwait ? awaits : others)].some(
      (each) => each.file === file && each.line >= firstLine && each.line <= lastLine,
    );
  const names = waits.flatMap((wait) =>
    isPassed(wait) ? [] : `the wait of ${wait.title} in ${copy.withoutFolder(wait.file)}:${wait.line}`,
  );
  return Array.from(new Set(names), (what) => ({ what, why: "no run has come past it" }));
}

function unreachedEffects(apps: readonly GivenApp[], { earlierApps }: Deployment, scripts: Scripts): LeftOut[] {
  return earlierApps.flatMap((old) => {
    const { effects, renamedParameters } = apps.find(({ name }) => name === old.name)!.app;
    return Object.entries(old.app.effects).flatMap(([name, effect]) => {
      if (!Object.hasOwn(effects, name) || scripts.requested.has(name)) return [];
      const [before, now] = [parametersOfEffect(effect), parametersOfEffect(effects[name]!)];
      if (changeOfParameters(before, now, renamedParameters[name]) === undefined) return [];
      return { what: `the effect ${name}`, why: "it has other parameters, and no run has requested it" };
    });
  });
}
