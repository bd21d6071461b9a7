/**
 * Global lists in a node in parts. Each part stores the rows of its own keys, and replicates them to part 0, where the named
 * services read them. Rows travel as messages of the turn that changed them, so they arrive once and in order (K3, K4).
 *
 * A turn sends one message for each key and list, so its rows have no limit. All but the last
 * say that more follow. Part 0 holds them back until it has the last, so no reader sees half of a turn.
 *
 * A part that rebuilds a list sends `begin`, all its rows, and `end`. Part 0 asks for that whenever it starts without a
 * copy that fits its own function. So no order of deployments, rollbacks and restores leaves a copy wrong for good.
 */
import { MethodAddress } from "../../base/address.ts";
import { isDamage } from "../../base/sorted-files.ts";
import { nameOfPart } from "../../base/part.ts";
import { upkeepService } from "../../base/service-key.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import type { ListCopy, StoredList, StoredRows } from "../../turn/state/key-tables.ts";
import { topics } from "../../turn/state/live-reads.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { takeCopiedRows } from "./copies-on-disk.ts";
import { forgetMovedGroupsIfEmpty, noteMovesOfPart } from "./generations.ts";
import { newTable } from "./row-entries.ts";
import type { StoredLists } from "./stored-lists.ts";
import { listTopic } from "./batches.ts";

/** What another part says to part 0 about the list `id`. */
export type CopyMessage =
  | readonly [method: "begin", id: string, part: number, source: string, keepsRows?: boolean]
  | readonly [method: "rows", id: string, part: number, name: string, rows: StoredRows | undefined, hasMore?: true]
  // A message that 0.4.0 has left in an outbox lacks `hasMoved`, and one of 0.5.0 the source and the groups.
  | readonly [
      method: "end",
      id: string,
      part: number,
      hasMoved?: boolean,
      source?: string,
      groups?: readonly number[] | undefined,
      lacksKeys?: boolean,
    ];

type BeginMessage = Extract<CopyMessage, { 0: "begin" }>;
type RowsMessage = Extract<CopyMessage, { 0: "rows" }>;

/** The messages that each turn sends when it commits. Only then is it known which rows are the last. */
const unsent = new WeakMap<ActiveTurn, CopyMessage[]>();

/** Whether this part sends the rows of the list to part 0. */
export function isReplicated({ part }: NodeState, { isGlobal }: StoredList): boolean {
  return isGlobal && part !== undefined && part.index > 0;
}

/** The message is kept until `flushToFirstPart`. */
export function sendToFirstPart(turn: ActiveTurn, message: CopyMessage): void {
  unsent.getOrInsert(turn, []).push(message);
}

/** Call it just before the turn commits. A rebuild must not end while part 0 holds back some of its rows, so `end` goes last. */
export function flushToFirstPart(turn: ActiveTurn): void {
  const messages = unsent.get(turn);
  if (messages === undefined) return;
  const lastRows = messages.findLast(([method]) => method === "rows");
  for (const message of messages) if (message[0] === "begin") send(turn, message);
  for (const message of messages)
    if (message[0] === "rows") send(turn, message === lastRows ? message : withMore(message));
  for (const message of messages) {
    if (message[0] !== "end") continue;
    const [method, id, part, hasMoved, source, groups] = message;
    send(turn, [method, id, part, hasMoved!, source!, groups, turn.state.lists?.get(id)?.hasFailed === true]);
  }
}

function withMore([method, id, part, name, rows]: RowsMessage): RowsMessage {
  return [method, id, part, name, rows, true];
}

function send(turn: ActiveTurn, [method, ...args]: CopyMessage): void {
  void turn.send(new MethodAddress(`${turn.ownNode}/${upkeepService}`, method), args);
}

/** Tells part 0 the rows of a key, if it collects those of this list. */
export function replicateRows(turn: ActiveTurn, id: string, list: StoredList, name: string, rows?: StoredRows): void {
  if (isReplicated(turn.state, list)) sendToFirstPart(turn, ["rows", id, turn.state.part!.index, name, rows]);
}

/** In part 0. A message about a list that it does not have is dropped, because it asks again when it gets the list. */
export function receiveCopy(turn: ActiveTurn, stored: StoredLists, message: CopyMessage): void {
  const { state, outputs } = turn;
  if (message[0] === "rows") return receiveRows(turn, stored, message);
  const [method, id, part] = message;
  const list = state.lists?.get(id);
  const copies = list?.copies;
  if (method === "end" && message[3] === true && copies !== undefined) noteMovesOfPart(state, list!, message[5]);
  if (method === "begin") return beginCopy(turn, message);
  const copy = copies?.get(part);
  if (copy === undefined) return;
  touch(copy).isComplete = true;
  if (message[6] === true) touch(copy).lacksKeys = true;
  else delete touch(copy).lacksKeys;
  if (message[4] === list!.source) touch(copy).source = list!.source;
  outputs.signal("list", listTopic(id));
  turn.liveReads.publish(topics.lists);
}

/** The copy of a list that stays open is corrected row by row, as in a comparison. Any other begins empty. */
function beginCopy({ state, liveReads }: ActiveTurn, [, id, part, source, keepsRows]: BeginMessage): void {
  const copies = state.lists?.get(id)?.copies;
  const copy = copies?.get(part);
  if (keepsRows === true && hasAllKeys(copy) && copy!.pending === undefined) {
    Object.assign(touch(copy!), { source, isComplete: false, hasOldRows: true });
    liveReads.publish(topics.lists);
  } else copies?.set(part, { source, isComplete: false, ...newTable(state) });
}

/** Whether the copy has rows, old or new, for all keys of its part. */
export function hasAllKeys(copy: ListCopy | undefined): boolean {
  return copy?.isComplete === true || copy?.hasOldRows === true;
}

function receiveRows(turn: ActiveTurn, stored: StoredLists, [, id, part, name, rows, hasMore]: RowsMessage): void {
  const lists = turn.state.lists ?? new Map<string, StoredList>();
  if (hasMore === true) {
    const copy = lists.get(id)?.copies?.get(part);
    if (copy === undefined) return;
    if (copy.pending === undefined) touch(copy).pending = [];
    touch(copy.pending!).push([name, rows]);
    return;
  }
  for (const [heldId, { copies }] of lists) {
    const copy = copies?.get(part);
    if (copy?.pending === undefined) continue;
    for (const held of copy.pending) applyRows(turn, stored, ["rows", heldId, part, ...held]);
    delete touch(copy).pending;
  }
  applyRows(turn, stored, ["rows", id, part, name, rows]);
}

function applyRows(turn: ActiveTurn, stored: StoredLists, [, id, part, name, rows]: RowsMessage): void {
  const { state, outputs } = turn;
  const copies = state.lists?.get(id)?.copies;
  const copy = copies?.get(part);
  if (copy === undefined) return;
  try {
    takeCopiedRows(turn, stored.sleepers.store, copy, name);
  } catch (error) {
    if (!isDamage(error)) throw error;
    const why = `the rows of part ${part} in the list ${id} are requested again, because ${error.message}`;
    outputs.note("error", why);
    copies!.delete(part);
    requestRows(turn, id, part);
    return;
  }
  stored.noteChange(turn, id, copy.rows.get(name), rows);
  if (rows === undefined) copy.rows.delete(name);
  else copy.rows.set(name, rows);
  if (rows === undefined) forgetMovedGroupsIfEmpty(state.lists!.get(id)!);
}

/** The numbers of the parts whose rows of the list this part collects. */
function otherParts({ part }: NodeState, { isGlobal }: StoredList): number[] {
  if (!isGlobal || part?.index !== 0) return [];
  return Array.from({ length: part.count - 1 }, (_, at) => at + 1);
}

/** At birth no part has keys, so every copy is complete. */
export function startWithEmptyCopies(state: NodeState, list: StoredList): void {
  const parts = otherParts(state, list);
  const emptyCopy = (): ListCopy => ({ source: list.source, isComplete: true, ...newTable(state) });
  if (parts.length > 0) list.copies = new Map(parts.map((part) => [part, emptyCopy()]));
}

/** In the first turn of a process: the list's function has another text, but returns the same rows. So its copies stay valid. */
export function adoptSource(turn: ActiveTurn, id: string, list: StoredList, source: string): void {
  for (const copy of list.copies?.values() ?? []) if (copy.source === list.source) touch(copy).source = source;
  touch(list).source = source;
  // Part 0 may have got a `begin` with the former source after its own start. A rebuild that goes on sends the new one at its end.
  if (isReplicated(turn.state, list) && list.rebuild === undefined)
    sendToFirstPart(turn, ["end", id, turn.state.part!.index, false, source]);
}

/**
 * In the first turn of a process: notes the parts whose copy is missing, or was made by another function. A copy counts as such if a
 * release up to 0.9.0 has stored it with rows that are held back, because it has marked the source.
 */
export function planRequests(state: NodeState, list: StoredList): void {
  const parts = otherParts(state, list).filter((part) => list.copies?.get(part)?.source !== list.source);
  if (parts.length === 0) return;
  const written = touch(list);
  written.copies ??= new Map();
  written.partsToAsk = parts;
}

export function sendRequests(turn: ActiveTurn, id: string, list: StoredList): void {
  for (const part of list.partsToAsk ?? []) requestRows(turn, id, part);
  delete touch(list).partsToAsk;
}

function requestRows(turn: ActiveTurn, id: string, part: number): void {
  void turn.send(new MethodAddress(`${nameOfPart(turn.ownNode, part)}/${upkeepService}`, "resend"), [id]);
}

/** The parts whose rows have not all arrived. */
export function incompleteParts(state: NodeState, list: StoredList): number[] {
  return otherParts(state, list).filter((part) => {
    const copy = list.copies?.get(part);
    return copy?.isComplete !== true || copy.source !== list.source;
  });
}
