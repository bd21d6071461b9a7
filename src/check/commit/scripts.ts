/**
 * Finds the scripts with which a commit is deployed, by a coverage-guided search in each release. The *features* of a turn are
 * the waits that it ends and begins, each field that it changes, and each effect that it starts, all with the turn's handler.
 * There are finitely many, and the possible turns and calls are tried after each new one.
 *
 * A turn with a new feature, or a call with a new argument, gives an *essential* script: the way there, and then on until
 * the work ends. A known turn among other waits or after other calls gives a *further* script, such as a pair of calls.
 */
import { formatName } from "../../base/service-key.ts";
import { entryOf } from "../../service/message-table.ts";
import type { ClientCall } from "../../sim/world/world-definition.ts";
import { differingColumns, formatFact, leavesOf, withoutNumbers } from "../generate/facts.ts";
import type { ModelOperation, Operations } from "../generate/operations.ts";
import { formatClientCall } from "../generate/serializability.ts";
import { isTargetOf, keyOfCall, mustBeCreated, servicesToCall } from "../generate/targets.ts";
import { Trials } from "../generate/trials.ts";
import { answerRoot, noHints, type SeenValue } from "../generate/values.ts";
import { callKey } from "../generate/workbench.ts";
import { findService } from "../../turn/state/service-table.ts";
import type { ChangedCode } from "./changed-code.ts";
import type { RealCall } from "./real-calls.ts";
import { callStepsOf, type DeployedRun, isUpkeepTurn, type Runner, type RunStep } from "./runs-with-starts.ts";
import { without } from "../node/state-difference.ts";

export interface Script {
  readonly steps: readonly RunStep[];
  /** Whether the work has not ended by the last step. */
  readonly isCut: boolean;
  readonly isEssential: boolean;
}

/** What the search knows of one release. */
interface Release {
  readonly operations: Operations;
  readonly features: Set<string>;
  /** The calls that need not be made again, each with the state of its service. */
  readonly tried: Set<string>;
}

interface Branch {
  readonly run: DeployedRun;
  readonly release: Release;
  /** The features of the run's calls that have changed something. */
  readonly calls: readonly string[];
}

/** The work of a script gets this many turns to end. A loop gets `long` once, and then counts as endless. */
const maxTurns = { usual: 40, long: 300 } as const;
/** A call with a new feature is repeated this often, in search of a limit such as three wrong passwords. */
const maxRepeats = 5;
/** How many generated calls of a message are tried in one state, once one has been accepted. */
const maxKnownCalls = 10;

export class Scripts {
  /** By the name of the message, the calls that were accepted, and what a call that was not has led to. */
  readonly accepted = new Map<string, Map<string, ClientCall>>();
  readonly refusals = new Map<string, string>();
  /** The effects that the earlier release has requested. */
  readonly requested = new Set<string>();
  /** The waits of loops that were cut. */
  readonly endless = new Set<string>();
  readonly #runner: Runner;
  readonly #code: ChangedCode;
  readonly #realCalls: readonly RealCall[];
  readonly #trials: Trials;
  /** The features, arguments and contexts that have a script. */
  readonly #known = new Set<string>();
  /** The essential branches that are still to be expanded, and to be finished. */
  readonly #toExpand: Branch[] = [];
  readonly #toFinish: Branch[] = [];
  /** The further branches by their rank. The lowest rank is the most promising. */
  readonly #further: Branch[][] = [];

  constructor(runner: Runner, code: ChangedCode, realCalls: readonly RealCall[], operations: Operations) {
    this.#runner = runner;
    this.#code = code;
    this.#realCalls = realCalls;
    this.#trials = new Trials(runner.bench, operations);
  }

  get hasFurther(): boolean {
    return this.#further.some((branches) => branches.length > 0);
  }

  /** Yields the essential scripts that begin with this run, and undefined between them, so that the search can be stopped. */
  *from(run: DeployedRun, operations: Operations): Iterable<Script | undefined> {
    const branch = { run, release: { operations, features: new Set<string>(), tried: new Set<string>() }, calls: [] };
    this.#toFinish.push(branch);
    this.#toExpand.push(branch);
    yield* this.#essential();
  }

  /** Yields the next further script, and the essential ones that it leads to. */
  *nextFurther(): Iterable<Script | undefined> {
    const branch = this.#further.find((branches) => branches?.length > 0)!.shift()!;
    yield { ...this.#finish(branch), isEssential: false };
    // Calls cost the most, so they are only tried where a call has just changed something.
    if (branch.run.path.at(-1)!.isReading === false) this.#toExpand.push(branch);
    yield* this.#essential();
  }

  *#essential(): Iterable<Script | undefined> {
    while (this.#toFinish.length + this.#toExpand.length > 0)
      yield this.#toFinish.length > 0 ? this.#finish(this.#toFinish.shift()!) : this.#expand(this.#toExpand.shift()!);
  }

  #finish(branch: Branch): Script {
    const runner = this.#runner;
    const waitsAfter = (runs: DeployedRun[]): string[] =>
      runner.dueTurns(runs.at(-1)!).length === 0 ? [] : runner.waits(runs.at(-1)!).map(({ name }) => name);
    let runs = runner.finish(branch.run, maxTurns.usual);
    if (waitsAfter(runs).some((name) => !this.endless.has(name))) {
      const longer = runner.finish(branch.run, maxTurns.long);
      for (const name of waitsAfter(longer).length === 0 ? [] : waitsAfter(runs)) this.endless.add(name);
      if (waitsAfter(longer).length === 0) runs = longer;
    }
    for (const [at, run] of runs.slice(1).entries()) this.#see({ ...branch, run: runs[at]! }, run, true);
    const end = runs.at(-1)!;
    const steps = end.path.filter((step) => step.kind !== "start" && !isUpkeepTurn(step));
    return { steps, isCut: runner.dueTurns(end).length > 0, isEssential: true };
  }

  #expand(branch: Branch): undefined {
    const runner = this.#runner;
    for (const move of runner.turns(branch.run).flatMap((turn) => turn.moves()))
      this.#see(branch, runner.after(branch.run, move));
    for (const operation of branch.release.operations.all)
      for (const run of this.#newCallsAfter(branch, operation)) {
        const known = this.#toExpand.length;
        const next = this.#see(branch, run);
        if (this.#toExpand.length === known) continue;
        this.#repeat(next, operation);
        if (runner.dueTurns(run).length > 0) this.#prepare(branch, run.path.at(-1)!);
      }
  }

  /**
   * Work may get further after calls to other services, as a reminder needs an address. So this makes one call of each
   * operation to each service before the one that starts the work, and keeps those that the work needs to do something new.
   */
  #prepare(branch: Branch, call: RunStep): void {
    const runner = this.#runner;
    const { release } = branch;
    const runAfter = (steps: readonly RunStep[]): DeployedRun =>
      [...steps, call].reduce((run, step) => runner.follow(run, step), branch.run);
    const featuresAfter = (steps: readonly RunStep[]): Set<string> => {
      const runs = runner.finish(runAfter(steps), maxTurns.usual);
      return new Set(runs.slice(1).flatMap((run, at) => this.#featuresOf(release, runs[at]!, run)));
    };
    let run = branch.run;
    const isQuiet = (next: DeployedRun): boolean =>
      !next.path.at(-1)!.isReading &&
      next.answers.at(-1)?.ok === true &&
      runner.waits(next).length === runner.waits(run).length;
    for (const operation of release.operations.all)
      for (const [service, calls] of Map.groupBy(this.#callsIn(run, operation), ({ service }) => service)) {
        const ways = calls
          .values()
          .take(maxKnownCalls)
          .flatMap((each) => runner.call(run, each));
        if (service !== call.service) run = ways.find(isQuiet) ?? run;
      }
    let steps = run.path.slice(branch.run.path.length);
    const gained = featuresAfter(steps).difference(featuresAfter([])).difference(release.features);
    if (gained.size === 0) return;
    for (const step of steps.toReversed())
      if (featuresAfter(without(steps, [step])).isSupersetOf(gained)) steps = without(steps, [step]);
    this.#toFinish.push({ ...branch, run: runAfter(steps) });
  }

  /** Makes further calls of an operation to the same service while they change something. */
  #repeat(first: Branch, operation: ModelOperation): void {
    let branch = first;
    for (let count = 0; count < maxRepeats; count++) {
      const rested = this.#runner.finish(branch.run, 0).at(-1)!;
      const calls = this.#callsIn(rested, operation).filter((call) => call.service === first.run.path.at(-1)!.service);
      const run = calls
        .values()
        .flatMap((call) => this.#runner.call(rested, call))
        .find(({ path }) => !path.at(-1)!.isReading);
      if (run === undefined) return;
      branch = this.#see({ ...branch, run: rested }, run);
    }
  }

  /** Makes each call once in each state of its service. The first two are always made, for the pairs. */
  *#newCallsAfter({ run, release }: Branch, operation: ModelOperation): Iterable<DeployedRun> {
    const runner = this.#runner;
    const facts = [...runner.bench.facts(run.state)];
    const calls = this.#callsIn(run, operation).slice(
      0,
      this.accepted.has(operation.name) && this.#realCalls.length === 0 ? maxKnownCalls : Infinity,
    );
    for (const [at, call] of calls.entries()) {
      const prefix = `${call.node}/${withoutNumbers(formatName(call.service))}.`;
      const fields = facts.flatMap(([column, values]) =>
        column.startsWith(prefix) ? [column.slice(prefix.length), values.map(formatFact)] : [],
      );
      const waits = runner.waits(run).filter(({ service }) => service === `${call.node}/${call.service}`);
      const key = JSON.stringify([
        operation.name,
        callKey({ ...call, service: "" }),
        fields,
        waits.map(({ name }) => name),
      ]);
      if (release.tried.has(key) && at >= 2) continue;
      for (const next of runner.call(run, call)) {
        const refusal = runner.failureOf(next)?.split("\n", 1)[0] ?? next.answers.at(-1)?.error?.message;
        const isAccepted = refusal === undefined;
        if (isAccepted) this.accepted.getOrInsertComputed(operation.name, () => new Map()).set(callKey(call), call);
        else this.refusals.set(operation.name, `${formatClientCall(call)} gets "${refusal}"`);
        if (isAccepted || !next.path.at(-1)!.hasReachedOut) release.tried.add(key);
        yield next;
      }
    }
  }

  #callsIn(run: DeployedRun, operation: ModelOperation): ClientCall[] {
    const { target, method } = operation;
    const real = this.#realCalls
      .filter((call) => call.method === method)
      .map((call) => ({ ...call, node: target.node }));
    const made = this.#trials.candidates(operation, { state: run.state, seen: this.#seenIn(run, operation) });
    const { state } = this.#runner.bench.nodeStates(run.state).find((node) => node.name === target.node)!;
    const needsKey = entryOf(target.type, method)?.creates !== true && mustBeCreated(target);
    const services = servicesToCall(target, noHints, state);
    const withRealArguments = real
      .filter((call) => isTargetOf(target, call))
      .flatMap((call) => [...services.map((service) => ({ ...made[0], ...call, service })), { ...made[0], ...call }]);
    return [...withRealArguments, ...made].filter(({ service }) => !needsKey || findService(state, service));
  }

  /** The answers, keys and arguments of a run's calls, the latest first. */
  #seenIn(run: DeployedRun, { target }: ModelOperation): SeenValue[] {
    const seen = callStepsOf(run).map(({ call }, at) => [
      ...leavesOf(answerRoot, run.answers[at]?.value).filter(({ value }) => !/\s/.test(String(value))),
      ...(isTargetOf(target, call!) && target.kind ? [keyOfCall(target, call!)!] : []),
      ...leavesOf("", call!.args).filter(({ value }) => typeof value === "string"),
    ]);
    return seen.reverse().flat();
  }

  /** `run` is one turn longer than `before`. Each feature begins with a description of that turn. */
  #featuresOf({ operations }: Release, before: DeployedRun, run: DeployedRun): string[] {
    const runner = this.#runner;
    const step = run.path.at(-1)!;
    const [ended, begun] = [
      without(this.#waitsIn(before), this.#waitsIn(run)),
      without(this.#waitsIn(run), this.#waitsIn(before)),
    ];
    const turn = step.call
      ? [operationOf(operations, step.call).name, run.answers.at(-1)?.ok]
      : [step.node, step.kind, step.method, step.endedEffect, step.outcome, ended];
    return [
      "",
      `waits ${ended} > ${begun} ${step.isReading}`,
      runner.hasMessages(run) && !runner.hasMessages(before) ? "sends" : "",
      // The name of a key is no feature, because there is no end of them.
      ...differingColumns(runner.bench.facts(before.state), runner.bench.facts(run.state)).map((column) =>
        column.split(/[^\p{ID_Continue}$]+/u).findLast((word) => this.#code.identifiers.has(word)),
      ),
      ...step.effects.map(({ name }) => name),
    ].map((feature) => `${turn} ${runner.failureOf(run) === undefined} ${feature}`);
  }

  #waitsIn(run: DeployedRun): string[] {
    return this.#runner
      .waits(run)
      .map(({ name }) => name)
      .sort();
  }

  /** Queues a run that is one turn longer than a branch, if that turn has anything new. */
  #see(before: Branch, run: DeployedRun, isFinished = false): Branch {
    const step = run.path.at(-1)!;
    const { call } = step;
    const { release } = before;
    const features = this.#featuresOf(release, before.run, run);
    if (run.path[0]!.kind !== "start") for (const { name } of step.effects) this.requested.add(name);
    const changes = call !== undefined && !step.isReading;
    const branch = { run, release, calls: changes ? [...before.calls, String(features)] : before.calls };
    // A value that the source names may decide what happens after a wait.
    const values = (changes ? leavesOf("", [call.args, call.user]) : [])
      .filter(
        ({ value }) =>
          this.#code.literals.has(value) || (typeof value === "number" && this.#code.literals.has(value - 1)),
      )
      .map(({ where, value }) => `${features[0]} ${where} ${String(value)}`);
    const isNew = addsTo(release.features, features);
    const hasNewContext = addsTo(this.#known, [`${features} ${this.#waitsIn(before.run)} ${before.calls.toSorted()}`]);
    if (addsTo(this.#known, [...features, ...values]) && !isFinished) this.#toFinish.push(branch);
    if (this.#runner.failureOf(run) !== undefined || (step.isReading && run.answers.at(-1)?.ok !== true)) return branch;
    if (isNew && !step.isReading) this.#toExpand.push(branch);
    else if (!isNew && hasNewContext && !isFinished) {
      const isAffected = call === undefined || this.#code.affects(operationOf(release.operations, call));
      const rank = 2 * before.calls.length + 3 * Number(!isAffected) + 2 * Number(step.isReading === true);
      this.#further[rank] ??= [];
      this.#further[rank].push(branch);
    }
    return branch;
  }
}

function operationOf({ all }: Operations, call: ClientCall): ModelOperation {
  return all.find(({ method, target }) => method === call.method && isTargetOf(target, call))!;
}

/** Adds the items to a set, and returns whether one of them was new. */
function addsTo(set: Set<string>, items: readonly string[]): boolean {
  const { size } = set;
  for (const item of items) set.add(item);
  return set.size > size;
}
