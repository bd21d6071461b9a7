/**
 * Notices that a rebuild has moved rows under a cursor or a loop, whose position then means nothing. Each rebuild gets the next
 * *generation* of its node, and a list stores the last generation that has moved its rows, for each owner. Cursors and loops carry the
 * generation at which they were read. Rows that move in the turns of their own keys do not count.
 */
import { touch } from "../../heap/changes/barrier.ts";
import type { DeclaredList, Kinds } from "../../service/kinds.ts";
import type { StoredList, StoredRows } from "../state/key-tables.ts";
import type { NodeState } from "../state/node-state.ts";
import { groupOfRow, type ListedKey, positionOfRow, rowsIn } from "./row-format.ts";

/** A list remembers this many owners. The generation of an owner that it forgets then counts for all owners. */
const maxMovedOwners = 10_000;

export function currentGeneration(state: NodeState): number {
  return state.listGeneration ?? 0;
}

export function nextGeneration(state: NodeState): number {
  const generation = currentGeneration(state) + 1;
  touch(state).listGeneration = generation;
  return generation;
}

/** Whether rows of the owner have moved since this generation. `owner` is null for a global list. */
export function hasMovedSince(list: StoredList, owner: string | null, generation: number): boolean {
  const ofOwner = owner === null ? undefined : list.movedOwners?.get(owner);
  return generation < Math.max(list.movedIn ?? 0, ofOwner ?? 0);
}

/** Whether a key has lost one position and gained another. Rows that only appear or vanish are like those of new and erased keys. */
export function isMove(before: StoredRows | undefined, after: StoredRows | undefined): boolean {
  if (before === undefined || after === undefined || before === after) return false;
  const oldPositions = new Set(rowsIn(before).map(groupAndPositionOf));
  const newPositions = rowsIn(after).map(groupAndPositionOf);
  const keptCount = newPositions.filter((position) => oldPositions.has(position)).length;
  return keptCount < oldPositions.size && keptCount < newPositions.length;
}

function groupAndPositionOf(row: string): string {
  const group = groupOfRow(row);
  return group + positionOfRow(row, group);
}

/** Call it when the list's rebuild moves a row of this key. */
export function noteMove(state: NodeState, { isGlobal }: DeclaredList, list: StoredList, key: ListedKey): void {
  const rebuild = touch(list.rebuild!);
  rebuild.hasMoved = true;
  // A rebuild that 0.4.0 has begun has no generation yet.
  rebuild.generation ??= nextGeneration(state);
  if (isGlobal) noteMoveOfAll(list, rebuild.generation);
  else noteMoveOfOwner(list, key.params[0]!, rebuild.generation);
}

export function noteMoveOfAll(list: StoredList, generation: number): void {
  if (generation > (list.movedIn ?? 0)) touch(list).movedIn = generation;
}

function noteMoveOfOwner(list: StoredList, owner: string, generation: number): void {
  if (hasMovedSince(list, owner, generation - 1)) return;
  if (list.movedOwners === undefined) touch(list).movedOwners = new Map();
  const owners = list.movedOwners!;
  owners.delete(owner);
  owners.set(owner, generation);
  if (owners.size <= maxMovedOwners) return;
  const [oldestOwner, oldestGeneration] = owners.entries().next().value!;
  owners.delete(oldestOwner);
  noteMoveOfAll(list, oldestGeneration);
}

/** Call it when a key is erased with all keys below it, so that its name does not stay in the state. */
export function forgetMovesBelow({ lists }: NodeState, kinds: Kinds, name: string): void {
  const key = kinds.keyOf(name);
  if (key === undefined) return;
  for (const { id } of kinds.below(key.kind).flatMap((kind) => kind.lists)) {
    const list = lists!.get(id)!;
    if (list.movedOwners?.delete(key.params[0]!) === true && list.movedOwners.size === 0)
      delete touch(list).movedOwners;
  }
}
