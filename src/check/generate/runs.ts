/**
 * Follows all runs from a state of the workbench to their ends, by a bounded breadth-first search. Either the calls overlap
 * in every way, or they come one at a time: a call or a timer then begins only when all work of the previous one is over.
 * This file does not judge the ends.
 *
 * The workbench (workbench.ts) is the model of the apps and their generated clients. A *move* is one turn in it.
 */
import type { Move, StartedEffect, Workbench } from "./workbench.ts";

/** A state, and a shortest path to it. */
export interface Reached {
  readonly state: Int32Array;
  readonly path: readonly Move[];
  /** The effects that were started on the path. */
  readonly effects: readonly StartedEffect[];
}

export interface Runs {
  /** The states in which nothing is in progress and nobody waits. Timers and calls that were not made yet may be left. */
  readonly settled: Reached[];
  /** The states in which all calls were made, a client waits, and nothing can happen that would end the wait. */
  readonly stuck: Reached[];
  /** The states in which a handler has thrown. */
  readonly failed: Reached[];
  /** Whether there were too many states to follow all runs. */
  readonly isCut: boolean;
}

export const maxTimersPerRun = 4;
/** Serial runs may fire one more timer, so that they can do whatever overlapping runs do. */
const maxTimersPerSerialRun = maxTimersPerRun + 1;
const maxStates = 3_000;
/** For how many turns periodic timers get the chance to answer a waiting client. */
const maxPeriodicTurns = 100;

interface SearchNode extends Reached {
  readonly firedTimers: number;
  /** In a serial run, the timers that were set before the current call began, and so do not belong to its work. */
  readonly olderTimers: readonly string[];
}

export function runsFrom(bench: Workbench, start: Int32Array, order: "overlapping" | "one at a time"): Runs {
  const runs: Omit<Runs, "isCut"> = { settled: [], stuck: [], failed: [] };
  const isSerial = order !== "overlapping";
  const maxTimers = isSerial ? maxTimersPerSerialRun : maxTimersPerRun;
  const first: SearchNode = { state: start, path: [], effects: [], firedTimers: 0, olderTimers: [] };
  const keyOf = ({ state, firedTimers, olderTimers, effects }: SearchNode): string =>
    `${state.join()} ${firedTimers} ${olderTimers} ${effects.map(({ name }) => name).sort()}`;
  /** Looks at a run, and returns those that go on from it by one move. */
  const next = (at: SearchNode): SearchNode[] => {
    if (bench.model.failureIn(at.state) !== undefined) {
      runs.failed.push(at);
      return [];
    }
    const all = bench.moves(at.state);
    const isWaiting = bench.waitingClients(at.state).length > 0;
    if (!isWaiting && !all.some(isWorkInProgress)) runs.settled.push(at);
    if (isWaiting && (all.length === 0 || (bench.model.isQuiet(at.state) && staysWaiting(bench, at.state)))) {
      runs.stuck.push(at);
      return [];
    }
    const { moves, olderTimers } = isSerial ? serialMoves(all, at, isWaiting) : { moves: all, olderTimers: [] };
    const mayFire = at.firedTimers < maxTimers;
    return moves
      .filter(({ kind }) => kind !== "timer" || mayFire)
      .map((move) => ({
        state: move.to,
        path: [...at.path, move],
        effects: [...at.effects, ...move.effects],
        firedTimers: at.firedTimers + Number(move.kind === "timer"),
        olderTimers,
      }));
  };
  // Runs with the same key are followed only once. The loop also visits the runs that it adds.
  const found = new Map([[keyOf(first), first]]);
  for (const run of found.values().flatMap(next)) {
    found.getOrInsert(keyOf(run), run);
    if (found.size > maxStates + 1) return { ...runs, isCut: true };
  }
  return { ...runs, isCut: false };
}

export function isWorkInProgress({ kind }: Move): boolean {
  return kind !== "timer" && kind !== "call";
}

/** While a call is in progress, a serial run takes only the moves that belong to it. Between calls it may take any move. */
function serialMoves(
  all: readonly Move[],
  { olderTimers }: SearchNode,
  isWaiting: boolean,
): { readonly moves: readonly Move[]; readonly olderTimers: readonly string[] } {
  const timerKey = ({ node, handler }: Move): string => `${node} ${handler}`;
  const work = all.filter(isWorkInProgress);
  const timers = all.filter(({ kind }) => kind === "timer");
  const ownTimers = timers.filter((timer) => !olderTimers.includes(timerKey(timer)));
  const isInProgress = work.length > 0 || (isWaiting && ownTimers.length > 0);
  return isInProgress
    ? { moves: [...work, ...ownTimers], olderTimers }
    : { moves: all, olderTimers: timers.map(timerKey) };
}

/** Whether periodic timers answer no client in many turns. If the program reads the clock, they may still do so later. */
function staysWaiting(bench: Workbench, from: Int32Array): boolean {
  const waiting = bench.waitingClients(from);
  let state = from;
  for (let turn = 0; turn < maxPeriodicTurns && !bench.model.notes.has("clock"); turn++) {
    const moves = bench.moves(state);
    const move = moves.find(({ kind }) => kind !== "timer") ?? moves[turn % moves.length];
    if (move === undefined || bench.model.failureIn(move.to) !== undefined) return false;
    state = move.to;
    const stillWaiting = bench.waitingClients(state);
    if (waiting.some((client) => !stillWaiting.includes(client))) return false;
  }
  return !bench.model.notes.has("clock");
}
