/**
 * The entries that histories have in the sorted files. Stored data depend on this format.
 *
 *   h SPACE " " NAME " " TIME TURN   one turn of a key, as history/history-rows.ts encodes it
 *   h SPACE " " NAME " "             an empty *gap mark*, which says that turns of the key were deleted, or not recorded
 */
import type { KeyRange } from "../../base/sorted-files.ts";
import { afterAll } from "../state/sorted-texts.ts";
import { spaceOf } from "./sleeper-format.ts";
import type { NodeState } from "../state/node-state.ts";
import type { SortedStore } from "./sorted-store.ts";

const timeWidth = 9;
/** Many turns have the same time, and converting so large a number is slow. */
let lastTime = { at: -1, digits: "" };

/** The histories of the keys in one space whose names begin with `prefix`. */
export function historiesIn(space: string, prefix = ""): KeyRange {
  const from = `h${space} ${prefix}`;
  return { from, below: from + afterAll };
}

/** The history of one key. The range begins with the key of its gap mark. */
export function historyRange(name: string): KeyRange {
  return historiesIn(spaceOf(name), `${name} `);
}

/** The end of the key of a turn's entry. The time comes first, because a restore numbers turns anew. */
export function positionOfTurn(at: number, turn: number): string {
  const digits = turn.toString(36);
  if (at !== lastTime.at) lastTime = { at, digits: Math.floor(at).toString(36).padStart(timeWidth, "0") };
  return lastTime.digits + digits.length.toString(36) + digits;
}

export function nameInHistoryKey(key: string): string {
  return key.slice(key.indexOf(" ") + 1, key.lastIndexOf(" "));
}

/** Both numbers are 0 for a gap mark. */
export function turnInHistoryKey(key: string): { readonly at: number; readonly turn: number } {
  const position = key.slice(key.lastIndexOf(" ") + 1);
  if (position === "") return { at: 0, turn: 0 };
  const at = Number.parseInt(position.slice(0, timeWidth), 36);
  return { at, turn: Number.parseInt(position.slice(timeWidth + 1), 36) };
}

/** Call it when a deployment continues or gives up work of a key, because that is not recorded. */
export function markHistoryGap({ keyHistories }: NodeState, store: SortedStore, name: string | undefined): void {
  if (name === undefined || keyHistories?.get(spaceOf(name))?.trimmedAt === undefined) return;
  const { from } = historyRange(name);
  if (store.getUnlessDamaged(from) === undefined) store.put(from, "");
}
