/**
 * Knows which keys a list lacks because its function has failed for them, or they could not be read or upgraded. A result that depends on
 * all rows is refused to the owners of these keys, until each is repaired or erased, or the list is rebuilt.
 */
import { MaceKenError } from "../../base/error.ts";
import { formatName, pathSeparator } from "../../base/service-key.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import type { StoredList } from "../../turn/state/key-tables.ts";
import { topics } from "../../turn/state/live-reads.ts";
import { afterAll } from "../../turn/state/sorted-texts.ts";
import { isReplicated, sendToFirstPart } from "./global-rows.ts";

/** Beyond this many entries, one stands for all keys of an owner, and beyond twice as many for all keys. */
const maxNames = 10_000;

/** Notes that the keys with the names from `first` to `last` may be missing. */
export function noteMissing(turn: ActiveTurn, id: string, first: string, last = first): void {
  const list = turn.state.lists!.get(id)!;
  if (list.hasFailed !== true || list.missing === undefined) {
    Object.assign(touch(list), { hasFailed: true, missing: new Map() });
    tellFirstPart(turn, id, list);
  }
  const missing = list.missing!;
  const hasOwner = !list.isGlobal && missing.size < 2 * maxNames;
  const prefix = hasOwner ? first.slice(0, first.lastIndexOf(pathSeparator) + pathSeparator.length) : "";
  if (missing.size < maxNames || missing.has(first) || first !== last) missing.set(first, last);
  else missing.set(prefix, prefix + afterAll);
  turn.liveReads.publish(topics.lists);
}

/** Call it when the key has got its right rows, or is gone. */
export function notePresent(turn: ActiveTurn, id: string, name: string): void {
  const list = turn.state.lists!.get(id)!;
  if (list.missing?.get(name) !== name) return;
  list.missing.delete(name);
  turn.liveReads.publish(topics.lists);
  if (list.missing.size > 0) return;
  forgetMissing(list);
  tellFirstPart(turn, id, list);
}

export function forgetMissing(list: StoredList): void {
  if (list.hasFailed === true) delete touch(list).hasFailed;
  if (list.missing !== undefined) delete touch(list).missing;
}

/** Each `end` says whether the list lacks keys, and a rebuild sends its own. */
function tellFirstPart(turn: ActiveTurn, id: string, list: StoredList): void {
  if (isReplicated(turn.state, list) && list.rebuild === undefined)
    sendToFirstPart(turn, ["end", id, turn.state.part!.index, false, list.source]);
}

/** For people: a key with this prefix that the list lacks. `isSettled`: whether the running turn has repaired or removed that key. */
export function findMissing(
  { hasFailed, missing, copies }: StoredList,
  prefix: string,
  isSettled: (name: string) => boolean,
): string | undefined {
  for (const [first, last] of hasFailed === true ? (missing ?? []) : []) {
    if (last < prefix || first >= prefix + afterAll) continue;
    if (first !== last) return "some keys";
    if (!isSettled(first)) return `the key ${formatName(first)}`;
  }
  for (const [part, { lacksKeys }] of copies ?? []) if (lacksKeys === true) return `some keys of part ${part}`;
  return undefined;
}

export function listIncomplete(id: string, missing: string): MaceKenError {
  return new MaceKenError(
    "MK_LIST_FAILED",
    `the list ${id} is incomplete, because it has had to leave out ${missing}`,
    {
      remedy: "The node's log says why. Repair or erase such keys, or deploy code that can list them.",
    },
  );
}
