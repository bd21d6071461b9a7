/**
 * Decides which formats a node may write, so that it can go back to the release that created it for as long as possible. Only this file
 * reads or writes `minFormat`, `hasComparedCalls` and `usesFormatsOf` of the state. docs/internals/releases.md lists the formats.
 */
import { touch } from "../../heap/changes/barrier.ts";

/** The fields of `NodeState` that decide. */
interface FormatFields {
  minFormat?: "kinds" | "histories";
  hasComparedCalls?: true;
  usesFormatsOf?: "0.4.0";
}

/** Call it in the turn of a node's birth. */
export function markNewNode(state: FormatFields): void {
  touch(state).usesFormatsOf = "0.4.0";
}

/** Whether the node was born in 0.4.0 or later. Nobody then needs to go back to 0.3.0, so it may use the formats of 0.4.0. */
export function mayUseNewFormats(state: FormatFields): boolean {
  return state.usesFormatsOf !== undefined;
}

/** Whether the data have something that releases before 0.4.0 would misread: a list, a sorted file, a long name or a value of Temporal. */
export function isFormatRaised(state: FormatFields): boolean {
  return state.minFormat !== undefined;
}

/** Closes the data to releases before 0.4.0. Call it in a turn. Returns false if they are closed already. */
export function raiseFormat(state: FormatFields): boolean {
  if (isFormatRaised(state)) return false;
  touch(state).minFormat = "kinds";
  return true;
}

/** Whether a key has ever had a history. Releases before 0.8.0 would keep it when they erase the key. */
export function hasHadHistories(state: FormatFields): boolean {
  return state.minFormat === "histories";
}

/** Closes the data to releases before 0.8.0. Call it in a turn. */
export function raiseFormatForHistories(state: FormatFields): void {
  if (!hasHadHistories(state)) touch(state).minFormat = "histories";
}

/** Whether calls may have outlasted a restore. Releases before 0.9.0 would neither answer nor fail them. */
export function mayHaveKeptCalls(state: FormatFields): boolean {
  return state.hasComparedCalls === true;
}

/** Closes the data to releases before 0.9.0. Call it in a turn. */
export function raiseFormatForKeptCalls(state: FormatFields): void {
  touch(state).hasComparedCalls = true;
}
