/**
 * Makes single runs of a generated model whose nodes are deployed: takes a turn, makes a call, starts the other release,
 * or follows a *script*, which is the path of an earlier run. This file does not choose the runs, and does not judge them.
 *
 * A run is *disturbed* once a turn has used a service whose work was under way at one of its starts.
 */
import { framesBelow, titleOfFrame } from "../../async/suspended-calls.ts";
import type { Outcome } from "../../base/rejection.ts";
import { upkeepService } from "../../base/service-key.ts";
import type { ClientCall } from "../../sim/world/world-definition.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { nameOfService } from "../../turn/state/service-table.ts";
import { TimedPromise } from "../../turn/state/timed-promises.ts";
import { waitingCalls } from "../../turn/state/waiting-calls.ts";
import { clientNames, type Move, type OpenTurn, type Workbench } from "../generate/workbench.ts";

export interface RunStep extends Move {
  readonly call?: ClientCall;
  /** The turn is a call that has changed nothing. */
  readonly isReading?: boolean;
}

export interface DeployedRun {
  readonly state: Int32Array;
  readonly path: readonly RunStep[];
  /** For each call of the path, its answer if it has come. */
  readonly answers: readonly (Outcome<unknown> | undefined)[];
  /** The services whose work was under way at a start. */
  readonly met: readonly string[];
  readonly isDisturbed: boolean;
  /** Why a start was refused, which has ended the run. */
  readonly refusal?: string | undefined;
}

/** Something that waits in a node, such as `Invoice.collect 3` for a function at its third await. */
interface Wait {
  readonly name: string;
  /** As `node/service`. Undefined for a periodic timer and for an effect, which need no service to stay as it is. */
  readonly service: string | undefined;
}

/** Stands for a service that is not known. */
const anyService = "*";
/** A step of a script may come this many turns later in the other release. */
const maxInsertedTurns = 4;
/** After this many equal outcomes of an effect, a run goes on with another one. */
const maxSameChoices = 10;

type Turn = Move | OpenTurn;

export const addressOfTurn = ({ node, service }: Turn): string => `${node}/${service}`;
/** The same for the turns that differ only in an outcome, and also after a method was renamed. */
const sourceOf = (turn: Turn): string => `${addressOfTurn(turn)} ${turn.kind} ${turn.isPeriodic} ${turn.endedEffect}`;
export const labelOfTurn = (turn: Turn): string => `${sourceOf(turn)} ${turn.method} ${turn.outcome}`;
export const isUpkeepTurn = ({ service }: Turn): boolean => service === upkeepService;
export const callStepsOf = ({ path }: Pick<DeployedRun, "path">): RunStep[] =>
  path.filter(({ call }) => call !== undefined);

export class Runner {
  readonly bench: Workbench;
  readonly first: DeployedRun;
  /** How many steps all runs have taken, most of which are only looked up. */
  steps = 0;
  readonly #waits = new Map<string, readonly Wait[]>();

  constructor(bench: Workbench) {
    this.bench = bench;
    this.first = { state: bench.first, path: [], answers: [], met: [], isDisturbed: false };
  }

  failureOf(run: DeployedRun): string | undefined {
    return run.refusal ?? this.bench.model.failureIn(run.state);
  }

  /** The turns that the nodes can take by themselves. */
  turns(run: DeployedRun): readonly OpenTurn[] {
    return this.failureOf(run) === undefined ? this.bench.turns(run.state) : [];
  }

  /** Like `turns`, without periodic timers, unless another timer has to wait for one. */
  dueTurns(run: DeployedRun): readonly OpenTurn[] {
    const isNeeded = ({ node }: OpenTurn): boolean =>
      this.bench.model.nodes.some(
        (each) => each.name === node && each.agenda(run.state[each.number]!).waitsForPeriodic,
      );
    return this.turns(run).filter((turn) => !turn.isPeriodic || isNeeded(turn));
  }

  hasMessages(run: DeployedRun): boolean {
    return this.turns(run).some(({ kind }) => kind !== "timer" && kind !== "effect");
  }

  after(run: DeployedRun, step: RunStep): DeployedRun {
    this.steps++;
    const path = [...run.path, step];
    const answers = step.call === undefined ? [...run.answers] : [...run.answers, undefined];
    let state = step.to;
    for (const [client, name] of clientNames.entries()) {
      const answer = this.bench.answer(state, client);
      if (answer === undefined) continue;
      answers[callStepsOf({ path }).findLastIndex((each) => each.client === name)] = answer;
      state = this.bench.withCall(state, client, undefined);
    }
    const usesMet = step.hasReachedOut || run.met.includes(anyService) || run.met.includes(addressOfTurn(step));
    const disturbs = run.met.length > 0 && usesMet && step.kind !== "start" && !isUpkeepTurn(step);
    return { state, path, answers, met: run.met, isDisturbed: run.isDisturbed || disturbs };
  }

  /** The ways in which a call can begin. There are none if it has to wait, or if all clients do. */
  call(run: DeployedRun, call: ClientCall): DeployedRun[] {
    const waiting = this.bench.waitingClients(run.state);
    const client = clientNames.findIndex((_, each) => !waiting.includes(each));
    if (client < 0 || this.failureOf(run) !== undefined) return [];
    const turn = this.bench.turns(this.bench.withCall(run.state, client, call)).find(({ kind }) => kind === "call");
    return (turn?.moves() ?? []).map((move) => {
      const isReading = this.bench.withCall(move.to, client, undefined).join() === run.state.join();
      return this.after(run, { ...move, call, isReading });
    });
  }

  /** Deploys a node, or rolls it back if it has been deployed. Its lists are then brought up to date. */
  start(run: DeployedRun, node: string): DeployedRun {
    if (this.failureOf(run) !== undefined) return run;
    const deployments = this.bench.model.deployments!;
    const start = deployments.starts(run.state).find(({ name }) => name === node)!;
    const move = this.bench.start(run.state, start);
    if (move === undefined) return { ...run, refusal: deployments.refusalOf(start, run.state) };
    const isBirth = run.path.every((step) => step.kind === "start" || isUpkeepTurn(step));
    const met = this.hasMessages(run) ? [anyService] : this.waits(run).flatMap(({ service }) => service ?? []);
    let started = this.after({ ...run, met: isBirth ? [] : [...run.met, ...met] }, move);
    const upkeep = (): Move | undefined => this.turns(started).find(isUpkeepTurn)?.moves()[0];
    for (let next = upkeep(); next !== undefined; next = upkeep()) started = this.after(started, next);
    return started;
  }

  /** Takes a step of a script, after the turns that this release has before it. Skips a step that this release lacks. */
  follow(run: DeployedRun, step: RunStep): DeployedRun {
    let ahead = run;
    for (let inserted = 0; inserted <= maxInsertedTurns; inserted++) {
      if (step.call !== undefined) {
        const ways = this.call(ahead, step.call);
        if (ways.length > 0) return ways.find(({ path }) => path.at(-1)!.drawn === step.drawn) ?? ways[0]!;
      }
      const alike = this.turns(ahead).filter((turn) => sourceOf(turn) === sourceOf(step));
      const turn =
        alike.find((each) => labelOfTurn(each) === labelOfTurn(step)) ??
        alike.find(({ outcome }) => outcome === step.outcome) ??
        alike.find(({ hasFailed }) => hasFailed === step.hasFailed);
      const move = turn?.moves().find(({ drawn }) => drawn === step.drawn) ?? turn?.moves()[0];
      if (move !== undefined) return this.after(ahead, move);
      const due = this.dueTurns(ahead);
      const other = (
        due.find((each) => addressOfTurn(each) === addressOfTurn(step)) ?? due.find(({ kind }) => kind !== "timer")
      )?.moves()[0];
      if (other === undefined) break;
      ahead = this.after(ahead, other);
      if (this.failureOf(ahead) !== undefined) return ahead;
    }
    return run;
  }

  /**
   * Lets the work that is under way go on, and returns the run after each turn. It repeats the latest choice of each
   * source, so that a loop of retries runs out, unless that leads back to an earlier state or goes on too long.
   */
  finish(from: DeployedRun, maxTurns: number): DeployedRun[] {
    const runs = [from];
    const visited = new Set([from.state.join()]);
    for (const run of runs) {
      const due = this.dueTurns(run);
      const next = due.find(({ kind }) => kind !== "timer") ?? due[0];
      // A run is cut before a timer, where releases are most likely to have done the same.
      if (next === undefined || runs.length > (next.kind === "timer" ? maxTurns : 2 * maxTurns + 50)) break;
      const earlier = run.path.filter((step) => sourceOf(step) === sourceOf(next)).map(labelOfTurn);
      const rankOf = (turn: Turn): number => {
        const count = earlier.filter((label) => label === labelOfTurn(turn)).length;
        return count >= maxSameChoices ? count : -Number(labelOfTurn(turn) === earlier.at(-1));
      };
      const isPlausible = (turn: Turn): boolean => !turn.hasFailed || earlier.at(-1) === labelOfTurn(turn);
      const ways = due
        .filter((turn) => sourceOf(turn) === sourceOf(next) && isPlausible(turn))
        .sort((a, b) => rankOf(a) - rankOf(b));
      const move = [...ways, ...due]
        .values()
        .flatMap((turn) => turn.moves())
        .find(({ to }) => !visited.has(to.join()));
      if (move === undefined) break;
      runs.push(this.after(run, move));
      visited.add(runs.at(-1)!.state.join());
    }
    return runs;
  }

  waits({ state }: DeployedRun): Wait[] {
    return this.bench.model.nodes.flatMap(({ name, number, states }) =>
      this.#waits.getOrInsertComputed(`${name} ${state[number]}`, () => [
        ...waitsIn(name, states.view(state[number]!).state),
      ]),
    );
  }
}

function* waitsIn(node: string, state: NodeState): Iterable<Wait> {
  const named = (object: unknown): string => {
    const name = nameOfService(state, Object(object));
    return name === undefined ? anyService : `${node}/${name}`;
  };
  for (const { promise } of waitingCalls(state)) {
    const frames = [...framesBelow(promise)];
    yield { name: frames.map((each) => `${titleOfFrame(each)} ${each.$at}`).join(), service: named(frames[0]?.$this) };
  }
  for (const { service, method, periodMs } of state.timers.values())
    if (!(service instanceof TimedPromise))
      yield { name: `timer ${method}`, service: periodMs === 0 ? named(service) : undefined };
  for (const { service, method } of state.calls.values())
    if (service !== null) yield { name: `callback ${method}`, service: named(service) };
  for (const { service, method } of state.deferred.values())
    yield { name: `deferred ${method}`, service: `${node}/${service}` };
  for (const { name } of state.effects.values()) yield { name: `effect ${name}`, service: undefined };
}
