/**
 * Follows all runs from a state of the workbench, in which clients are about to call, to their ends. Either the calls
 * overlap in every way, or they come one at a time: a call or a timer then begins only when all that the one before has
 * set off is over. Judges nothing.
 */
import { clientNames, type Move, type StartedEffect, type Workbench } from "./workbench.ts";

/** A state, and a shortest way to it. */
export interface Reached {
  readonly state: Int32Array;
  readonly path: readonly Move[];
  /** The effects that were started on the way. */
  readonly effects: readonly StartedEffect[];
}

export interface Runs {
  /** Nothing is under way and nobody waits. Timers may be left, and calls that were not made yet. */
  readonly settled: Reached[];
  /** All calls were made, somebody waits, and nothing can happen any more that would end the wait. */
  readonly stuck: Reached[];
  /** A handler has thrown. */
  readonly failed: Reached[];
  /** There were too many states to follow all runs. */
  isCut: boolean;
}

/** In one run. Calls that come one at a time get more, so that they can do whatever overlapping calls do. */
export const mostTimers = 4;
const spareTimers = 1;
const mostStates = 3_000;
const patientTurns = 100;

interface Open extends Reached {
  readonly timers: number;
  /** One at a time: the timers that were there before the present call began, and so are no part of it. */
  readonly older: readonly string[];
}

const timerKey = ({ node, words }: Move): string => `${node} ${words}`;

export function runsFrom(bench: Workbench, start: Int32Array, order: "overlapping" | "one at a time"): Runs {
  const runs: Runs = { settled: [], stuck: [], failed: [], isCut: false };
  const isSerial = order === "one at a time";
  const open: Open[] = [{ state: start, path: [], effects: [], timers: 0, older: [] }];
  const seen = new Set<string>();
  for (const at of open) {
    if (bench.model.failureIn(at.state) !== undefined) {
      runs.failed.push(at);
      continue;
    }
    const all = bench.moves(at.state);
    const timers = all.filter(({ kind }) => kind === "timer");
    const work = all.filter(({ kind }) => kind !== "timer" && kind !== "call");
    const waits = clientNames.some((_, client) => bench.isWaiting(at.state, client));
    if (work.length === 0 && !waits) runs.settled.push(at);
    const isStuck = waits && (all.length === 0 || (bench.model.isQuiet(at.state) && staysWaiting(bench, at.state)));
    if (isStuck) {
      runs.stuck.push(at);
      continue;
    }
    const own = timers.filter((move) => !at.older.includes(timerKey(move)));
    const goesOn = isSerial && (work.length > 0 || (waits && own.length > 0));
    const older = isSerial && !goesOn ? timers.map(timerKey) : at.older;
    for (const move of goesOn ? [...work, ...own] : all) {
      const fired = at.timers + (move.kind === "timer" ? 1 : 0);
      if (fired > mostTimers + (isSerial ? spareTimers : 0)) continue;
      const effects = move.effects.length === 0 ? at.effects : [...at.effects, ...move.effects];
      const key = `${move.to.join()} ${fired} ${older.join()} ${effects
        .map(({ name }) => name)
        .sort()
        .join()}`;
      if (seen.has(key)) continue;
      if (seen.size >= mostStates) return { ...runs, isCut: true };
      seen.add(key);
      open.push({ state: move.to, path: [...at.path, move], effects, timers: fired, older });
    }
  }
  return runs;
}

/** Whether periodic timers answer nobody in many turns. If the program reads the clock, they may do so later. */
function staysWaiting(bench: Workbench, from: Int32Array): boolean {
  const waiting = [...clientNames.keys()].filter((client) => bench.isWaiting(from, client));
  let state = from;
  for (let turn = 0; turn < patientTurns && !bench.model.notes.has("clock"); turn++) {
    const moves = bench.moves(state);
    const move = moves.find(({ kind }) => kind !== "timer") ?? moves[turn % moves.length];
    if (move === undefined || bench.model.failureIn(move.to) !== undefined) return false;
    state = move.to;
    if (waiting.some((client) => !bench.isWaiting(state, client))) return false;
  }
  return !bench.model.notes.has("clock");
}
