/**
 * Follows all runs of a few calls to their ends, while the nodes are deployed. A run is *disturbed* if one of its starts
 * came while work was under way. The other runs show how the calls may end. This file does not compare the ends.
 */
import { listsAreRight } from "../../sim/judges/list-rules.ts";
import { type ClientCall, everythingEnds, noHandlerThrows } from "../../sim/world/world-definition.ts";
import { startIsAccepted } from "../world/model-deployments.ts";
import { lookAhead, refusedAhead } from "../world/look-ahead.ts";
import { isWorkInProgress, type Reached } from "./runs.ts";
import { type Move, setupClient, type Workbench } from "./workbench.ts";

/** The calls of `setup` are made one after the other. Those of `calls` overlap with each other, and with the last of `setup`. */
export interface CallScript {
  readonly from: Int32Array;
  readonly setup: readonly ClientCall[];
  readonly calls: readonly ClientCall[];
}

export interface BrokenRun extends Reached {
  readonly property: string;
  readonly what: string;
}

export interface DeployedRuns {
  readonly undisturbed: Reached[];
  readonly disturbed: Reached[];
  /** The runs that violate a built-in property. */
  readonly broken: BrokenRun[];
  /** Whether there were too many states, so that some ends are missing. */
  isCut: boolean;
}

const maxStates = 10_000;
/** How often timers fire in a disturbed run. The others get twice as many, because the new code may need more of them. */
export const maxTimers = { oneShot: 5, periodic: 1 } as const;

interface SearchNode extends Reached {
  /** How often the clients were given their next calls. */
  readonly given: number;
  readonly oneShot: number;
  readonly periodic: number;
}

/** `order` has all deployed nodes, or none if any order will do. Without it, each node keeps the code that it has in `script.from`. */
export function deployedRuns(bench: Workbench, script: CallScript, order: readonly string[] | undefined): DeployedRuns {
  const deploys = order !== undefined;
  const { model } = bench;
  const deployments = model.deployments!;
  const runs: DeployedRuns = { undisturbed: [], disturbed: [], broken: [], isCut: false };
  const visited = new Set<string>();
  const calm: SearchNode[] = [{ state: script.from, path: [], effects: [], given: 0, oneShot: 0, periodic: 0 }];
  const disturbed: SearchNode[] = [];
  for (const queue of [calm, disturbed])
    for (const found of queue) {
      const failure = model.failureIn(found.state);
      const at = failure === undefined ? withNextCalls(bench, script, found) : found;
      const { state } = at;
      const key = `${state.join()} ${at.given} ${at.periodic} ${at.effects.map(({ key }) => key).sort()}`;
      if (visited.has(key)) continue;
      if (visited.size >= maxStates) return { ...runs, isCut: true };
      visited.add(key);
      const broke = (property: string, what: string | undefined): void => {
        if (what !== undefined) runs.broken.push({ ...at, property, what });
      };
      broke(noHandlerThrows, failure);
      if (failure !== undefined) continue;

      const moves = bench.moves(state);
      const isOver =
        moves.every(({ isPeriodic }) => isPeriodic) &&
        !model.nodes.some((node) => node.agenda(state[node.number]!).waitsForPeriodic);
      if (isOver && !(deploys && deployments.isDue(state))) {
        (queue === calm ? runs.undisturbed : runs.disturbed).push(at);
        const waiting = [...bench.waitingClients(state).map(() => "a client"), ...deployments.heldIn(state)];
        if (waiting.length > 0)
          broke(everythingEnds, `these still wait: ${model.waiting(state) ?? waiting.join(", ")}`);
        broke(listsAreRight, model.lists.violation(state));
      }
      // A job that waits for a further call may end later, but one that only timers keep going does not.
      const isEndless =
        moves.some(({ kind, isPeriodic }) => kind === "timer" && !isPeriodic) &&
        !moves.some(({ kind }) => kind === "call");
      const isAtRest = deployments.isAtRest(state);
      const isStuck = isOver && (isAtRest || deployments.heldIn(state).length > 0);
      if (deploys && runs.broken.length === 0 && (isStuck || (isEndless && goesOnForEver(bench, state))))
        broke(startIsAccepted, refusedAhead(model, state));

      const factor = queue === calm ? 2 : 1;
      for (const move of deploys
        ? [...moves, ...bench.starts(state).filter((start) => isInOrder(start, at.path, order))]
        : moves) {
        const next = after(at, move);
        if (next.oneShot > factor * maxTimers.oneShot || next.periodic > factor * maxTimers.periodic) continue;
        // Work that nothing ends, and that of the birth, is under way at every moment.
        const disturbs = move.kind === "start" && !isAtRest && !isOver && at.path.some(({ kind }) => kind !== "start");
        (disturbs ? disturbed : queue).push(next);
      }
    }
  return runs;
}

function isInOrder({ node, isRollback }: Move, path: readonly Move[], order: readonly string[]): boolean {
  const starts = path.filter(({ kind }) => kind === "start");
  const rollbacks = starts.filter((start) => start.isRollback).length;
  if (order.length === 0) return true;
  return isRollback
    ? node === order[starts.length - 2 * rollbacks - 1]
    : rollbacks === 0 && node === order[starts.length];
}

/** Whether a start is refused in this state, and the work that is under way seems never to end. */
function goesOnForEver({ model }: Workbench, state: Int32Array): boolean {
  const isOver = (later: Int32Array): boolean => model.isQuiet(later);
  return model.deployments!.stalled(state) !== undefined && lookAhead(model, state, isOver) === "never";
}

function after(at: SearchNode, move: Move): SearchNode {
  const fired = move.kind === "timer" ? 1 : 0;
  return {
    state: move.to,
    path: [...at.path, move],
    effects: move.effects.length === 0 ? at.effects : [...at.effects, ...move.effects],
    given: at.given,
    oneShot: at.oneShot + (move.isPeriodic ? 0 : fired),
    periodic: at.periodic + (move.isPeriodic ? fired : 0),
  };
}

/** Gives the clients their next calls, if the last call of the setup is answered and only timers are left of its work. */
function withNextCalls(bench: Workbench, { setup, calls }: CallScript, at: SearchNode): SearchNode {
  const { state, given } = at;
  if (given >= Math.max(1, setup.length)) return at;
  if (given > 0 && (bench.answer(state, setupClient) === undefined || bench.moves(state).some(isWorkInProgress)))
    return at;
  const next = bench.withCall(state, setupClient, setup[given]);
  const overlapping = given + 1 < setup.length ? [] : calls;
  return {
    ...at,
    given: given + 1,
    state: overlapping.reduce((each, call, client) => bench.withCall(each, client, call), next),
  };
}
