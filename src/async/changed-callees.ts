/**
 * Compares an async function whose text is unchanged, but whose helpers are not: a step may have moved from a method
 * that it calls before an await into one that it calls afterwards. Its stored frames then count as outdated.
 */
import { type AwaitDetails, awaitsInNotes, type FlowHints, type FunctionFlow } from "../base/frame-class.ts";
import { codeVersionOf } from "./matching/code-version.ts";
import { actionsAround, findMovedAction, type PlaceDoubt } from "./matching/moved-actions.ts";

/** Returns the moves by the resume points of their awaits. `inner`: the number of an inner function, or 0. */
export function findMovesInHelpers(
  notes: readonly string[],
  details: AwaitDetails | undefined,
  inner: number,
): ReadonlyMap<number, PlaceDoubt> {
  const moves = new Map<number, PlaceDoubt>();
  if (details?.flow === undefined || notes.includes(details.flow[0])) return moves;
  const stored = awaitsInNotes(notes).flow;
  const flow = JSON.parse(details.flow[0]) as FunctionFlow;
  if (stored?.actions === undefined || flow.actions === undefined) return moves;
  if (JSON.stringify(stored.actions.points) === JSON.stringify(flow.actions.points)) return moves;
  const { lines } = JSON.parse(details.flow[1]) as FlowHints;
  const old = codeVersionOf(stored);
  const current = codeVersionOf(flow);
  for (const from of old.awaits.filter((each) => each.inner === inner)) {
    const to = current.awaits.find((each) => each.inner === inner && each.at === from.at)!;
    const olds = actionsAround(from, old, stored.actions);
    const moved = findMovedAction(olds, actionsAround(to, current, flow.actions), lines);
    if (moved !== undefined) moves.set(from.at, moved);
  }
  return moves;
}
