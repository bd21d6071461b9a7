/**
 * Notices that a rebuild has moved rows under a cursor or a loop, whose position then means nothing. Each rebuild gets the next
 * *generation* of its node. A list stores the last generation that has moved its rows for each owner, and as far as there is room, for each
 * group. Cursors and loops carry the generation at which they were read. Rows that move in the turns of their own keys do not count.
 */
import { touch } from "../../heap/changes/barrier.ts";
import type { Kinds } from "../../service/kinds.ts";
import type { MovedGroups, Rebuild, StoredList } from "../../turn/state/key-tables.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { tablesOfList } from "./row-entries.ts";
import { hashOfText } from "./row-format.ts";

/** A list remembers this many owners. The generation of an owner that it forgets then counts for all owners. */
const maxMovedOwners = 10_000;
/** A list remembers this many groups. For the generation of a group that it forgets, the owners decide. */
const maxMovedGroups = 20_000;

/** When a position was read. Both fields are absent if there is no position, or if 0.4.0 has made it. */
export interface PositionAge {
  readonly generation?: number;
  /**
   * The position is *provisional*: it is in this order (`orderOf`), which a rebuild had yet to store. If that rebuild is abandoned,
   * no stored row may ever move, so the position holds only while the rebuild goes on, and once it is complete.
   */
  readonly computedIn?: number | undefined;
}

/** It is older than any list. Provisional positions have it too. */
const outdatedGeneration = -1;

export function currentGeneration(state: NodeState): number {
  return state.listGeneration ?? 0;
}

export function nextGeneration(state: NodeState): number {
  const generation = currentGeneration(state) + 1;
  touch(state).listGeneration = generation;
  return generation;
}

export function generationOf(rebuild: Rebuild | undefined): number | undefined {
  return rebuild?.generation ?? rebuild?.groupGeneration;
}

// ---- positions

export function provisionalAge(computedIn: number): PositionAge {
  return { generation: outdatedGeneration, computedIn };
}

/** The age of a range between two positions, which is outdated as soon as one of them is. */
export function olderAge(a: PositionAge, b: PositionAge): PositionAge {
  const computedIn = a.computedIn ?? b.computedIn;
  if (computedIn === undefined) return { generation: Math.min(a.generation ?? Infinity, b.generation ?? Infinity) };
  const agree = [a, b].every((age) => age.computedIn === computedIn || (age.generation ?? Infinity) >= computedIn);
  return { generation: outdatedGeneration, computedIn: agree ? computedIn : undefined };
}

/** Names the order that a rebuild stores: by the generation of the first rebuild that has set out to store it. */
export function orderOf(rebuild: Rebuild | undefined): number | undefined {
  return rebuild?.continuesOrder ?? generationOf(rebuild);
}

/** The moves of later generations outdate the position. */
export function generationOfPosition(
  { rebuild, lastSort }: StoredList,
  { generation, computedIn }: PositionAge,
): number {
  if (computedIn === undefined) return generation ?? Infinity;
  if (computedIn === orderOf(rebuild)) return generationOf(rebuild)!;
  return computedIn === lastSort?.order ? lastSort.generation : outdatedGeneration;
}

/** Whether the stored moves outdate a position in these groups. `owner` is null for a global list. */
export function isPositionOutdated(
  list: StoredList,
  owner: string | null,
  groups: readonly string[],
  age: PositionAge,
): boolean {
  const generation = generationOfPosition(list, age);
  const lastMove = lastMoveOf(list, owner);
  if (generation >= lastMove) return false;
  const known = list.movedGroups;
  if (known === undefined || generation < known.after || lastMove > known.upTo) return true;
  return groups.some((group) => generation < (known.generations.get(hashOfGroup(group)) ?? 0));
}

function lastMoveOf({ movedIn = 0, movedOwners }: StoredList, owner: string | null): number {
  return owner === null ? movedIn : Math.max(movedIn, movedOwners?.get(owner) ?? 0);
}

/** A group may have personal data, and its hash stays until a purge, so the hash is short. A collision only ends a cursor without need. */
function hashOfGroup(group: string): number {
  return hashOfText(group) % 2 ** 30;
}

// ---- moves

/** Call it when the list's rebuild moves a row out of, into or within these groups. `owner` is null for a global list. */
export function noteMove(state: NodeState, list: StoredList, owner: string | null, groups: readonly string[]): void {
  const rebuild = touch(list.rebuild!);
  rebuild.hasMoved = true;
  // A rebuild that 0.4.0 or a stopped node has begun has no generation yet.
  if (generationOf(rebuild) === undefined) rebuild.groupGeneration = nextGeneration(state);
  const generation = generationOf(rebuild)!;
  if (rebuild.generation === undefined) noteMoveOfGroups(list, groups.map(hashOfGroup), generation);
  else forgetMovedGroups(list);
  noteMoveOfOwner(list, owner, generation);
}

/** Like `noteMove`, for a comparison. The list is read all the time, so each turn needs a new generation. */
export function noteCorrectedMove(
  list: StoredList,
  owner: string | null,
  groups: readonly string[],
  generation: number,
): void {
  noteMoveOfGroups(list, groups.map(hashOfGroup), generation);
  noteMoveOfOwner(list, owner, generation);
}

/** Lets the next moves of a rebuild outdate the cursors of stale pages. Its provisional positions stay valid. */
export function raiseGeneration(rebuild: Rebuild, generation: number): void {
  if ((generationOf(rebuild) ?? 0) >= generation) return;
  const written = touch(rebuild);
  written.continuesOrder = orderOf(rebuild) ?? generation;
  written.groupGeneration = generation;
  delete written.generation;
}

export function noteMoveOfAll(list: StoredList, generation: number): void {
  if (generation > (list.movedIn ?? 0)) touch(list).movedIn = generation;
}

function noteMoveOfOwner(list: StoredList, owner: string | null, generation: number): void {
  if (owner === null) return noteMoveOfAll(list, generation);
  if (lastMoveOf(list, owner) >= generation) return;
  if (list.movedOwners === undefined) touch(list).movedOwners = new Map();
  const forgotten = remember(list.movedOwners!, owner, generation, maxMovedOwners);
  if (forgotten !== undefined) noteMoveOfAll(list, forgotten);
}

/** Call it before the move is noted for its owner. */
function noteMoveOfGroups(list: StoredList, hashes: readonly number[], generation: number): void {
  const known = movedGroupsUpTo(list, generation);
  for (const hash of hashes) {
    if (Math.max(known.after, known.generations.get(hash) ?? 0) >= generation) continue;
    const forgotten = remember(known.generations, hash, generation, maxMovedGroups) ?? 0;
    if (forgotten > known.after) touch(known).after = forgotten;
    if (known.after >= known.upTo) known.generations.clear();
  }
}

/** Extends the table of groups to a generation. It begins anew behind any move whose groups it does not have. */
function movedGroupsUpTo(list: StoredList, upTo: number): MovedGroups {
  const known = list.movedGroups;
  if (known !== undefined && known.upTo >= upTo) return known;
  const lastMove = Math.max(list.movedIn ?? 0, ...(list.movedOwners?.values() ?? []));
  if (known !== undefined && lastMove <= known.upTo) touch(known).upTo = upTo;
  else touch(list).movedGroups = { after: lastMove, upTo, generations: new Map() };
  return list.movedGroups!;
}

/** Makes an entry the newest one. If the oldest has to make room for it, returns that entry's generation. */
function remember<K>(generations: Map<K, number>, key: K, generation: number, maxSize: number): number | undefined {
  generations.delete(key);
  generations.set(key, generation);
  if (generations.size <= maxSize) return undefined;
  const [oldestKey, oldestGeneration] = generations.entries().next().value!;
  generations.delete(oldestKey);
  return oldestGeneration;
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

/** The hashes of groups may come from erased keys, so a purge calls this. The moves of owners decide from then on. */
export function forgetMovedGroups(list: StoredList): void {
  if (list.movedGroups !== undefined) delete touch(list).movedGroups;
}

/** Call it when a key has left the list. */
export function forgetMovedGroupsIfEmpty(list: StoredList): void {
  if (list.movedGroups === undefined) return;
  const tables = tablesOfList(list);
  if (tables.every(({ rows, rowsOnDisk = 0 }) => rows.size + rowsOnDisk === 0)) forgetMovedGroups(list);
}

// ---- global lists in parts

/**
 * At the end of a rebuild in a part other than 0, where nobody reads the list: forgets its moves, and returns the hashes of their groups.
 * Returns undefined if they are not all known.
 */
export function takeMovedGroups(list: StoredList): number[] | undefined {
  const { movedGroups: known, movedIn = 0 } = list;
  delete touch(list).movedGroups;
  delete touch(list).movedIn;
  return known?.after === 0 && movedIn <= known.upTo ? [...known.generations.keys()] : undefined;
}

/** In part 0, with the result of `takeMovedGroups` in another part. */
export function noteMovesOfPart(state: NodeState, list: StoredList, hashes: readonly number[] | undefined): void {
  const generation = nextGeneration(state);
  if (hashes !== undefined) noteMoveOfGroups(list, hashes, generation);
  noteMoveOfAll(list, generation);
  forgetMovedGroupsIfEmpty(list);
}
