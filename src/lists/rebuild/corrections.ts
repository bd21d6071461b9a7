/**
 * Notes what follows when a key gets the rows of new code, whether from the pass or from a turn that has come before it: cursors end,
 * part 0 is told, and a comparison that `upgraded` has proved wrong becomes a rebuild.
 */
import { MaceKenError } from "../../base/error.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { DeclaredList } from "../../service/kinds.ts";
import { nextGeneration, noteCorrectedMove, raiseGeneration, takeMovedGroups } from "../rows/generations.ts";
import { isReplicated, sendToFirstPart } from "../rows/global-rows.ts";
import { areSameRows, type ListedKey } from "../rows/row-format.ts";
import {
  awaitsRebuild,
  isAheadOf,
  staysOpen,
  storedList,
  type StoredLists,
  tryComputeRows,
} from "../rows/stored-lists.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { awaitsUpgrade } from "../../turn/sorted/code-tags.ts";
import { isSharedTag } from "../../turn/sorted/shared-objects.ts";
import type { Sleeper, StoredRows } from "../../turn/state/key-tables.ts";
import { type ListPasses, firstOf } from "./list-passes.ts";
import { groupsOfMove, noteRebuilt, type RebuiltRows, sliceOfChange } from "./moved-rows.ts";
import type { Slice } from "../../service/list.ts";

export class Corrections {
  readonly #lists: StoredLists;
  readonly #passes: ListPasses;
  /** That of the moves which the running turn makes in lists that are read meanwhile. */
  #generation: number | undefined;
  /** The compared lists in which `upgraded` has changed a row in the running turn, with the first slice that differs. */
  #upgraded: Map<DeclaredList, Slice> | undefined;

  constructor(lists: StoredLists, passes: ListPasses) {
    this.#lists = lists;
    this.#passes = passes;
  }

  /** Call it outside of all savepoints, before the key gets the rows. `sleeper`: what the key was before the turn, if it slept. */
  note(turn: ActiveTurn, list: DeclaredList, key: ListedKey, rows: RebuiltRows, sleeper: Sleeper | undefined): void {
    if (areSameRows(rows.before, rows.after)) return;
    const stored = storedList(turn.state, list.id);
    if (awaitsRebuild(list, stored, key)) {
      if (staysOpen(list, stored) && groupsOfMove(rows).length > 0)
        raiseGeneration(stored.rebuild!, this.#generationOf(turn));
      return noteRebuiltRows(turn, list, key, rows);
    }
    if (!isAheadOf(stored.comparison, list, key)) return;
    this.#noteMove(turn, list, key, groupsOfMove(rows));
    if (stored.comparison!.holds === "writers" && this.hasUpgradeChanged(turn, list, sleeper, rows.after)) {
      this.#upgraded ??= new Map();
      this.#upgraded.set(list, firstOf([this.#upgraded.get(list), sliceOfChange(rows)])!);
    } else reportFirstCorrection(turn, list);
  }

  /** Whether the sleeper was due, and would not have these rows without its upgrade. */
  hasUpgradeChanged(
    turn: ActiveTurn,
    list: DeclaredList,
    sleeper: Sleeper | undefined,
    rows: StoredRows | undefined,
  ): boolean {
    if (sleeper === undefined || !awaitsUpgrade(turn.state, sleeper)) return false;
    // The earlier image of a key that shares objects cannot be read once the key has woken.
    if (sleeper.tags.some(isSharedTag)) return true;
    const copy = this.#lists.copyOf(turn, sleeper);
    const without = copy instanceof MaceKenError ? copy : tryComputeRows(turn, list, copy);
    return without instanceof MaceKenError || !areSameRows(without, rows);
  }

  #noteMove(turn: ActiveTurn, list: DeclaredList, key: ListedKey, groups: readonly string[]): void {
    if (groups.length === 0) return;
    const { state } = turn;
    const stored = storedList(state, list.id);
    noteCorrectedMove(stored, list.isGlobal ? null : key.params[0]!, groups, this.#generationOf(turn));
    if (!isReplicated(state, stored)) return;
    // The cursors of a global list are in part 0, which learns of moves at the end of a rebuild.
    if (stored.rebuild !== undefined) touch(stored.rebuild).hasMoved = true;
    else sendToFirstPart(turn, ["end", list.id, state.part!.index, true, stored.source, takeMovedGroups(stored)]);
  }

  #generationOf({ state }: ActiveTurn): number {
    this.#generation ??= nextGeneration(state);
    return this.#generation;
  }

  /** When the turn has written all its rows. Returns whether a rebuild may have begun, which the caller then schedules. */
  settle(turn: ActiveTurn): boolean {
    if (this.#upgraded === undefined) return false;
    for (const [list, slice] of this.#upgraded)
      if (storedList(turn.state, list.id).comparison !== undefined) this.#passes.rebuildRest(turn, list, slice);
    return true;
  }

  forgetTurn(): void {
    this.#generation = undefined;
    this.#upgraded = undefined;
  }
}

function noteRebuiltRows(turn: ActiveTurn, list: DeclaredList, key: ListedKey, rows: RebuiltRows): void {
  const { state } = turn;
  const stored = storedList(state, list.id);
  const { after, hasMoved } = stored.rebuild!;
  noteRebuilt(state, stored, key, rows);
  // The readers in part 0 must wait from the first moved row on, and the rebuild may not have told them yet.
  if (isReplicated(state, stored) && after === "" && stored.rebuild!.hasMoved !== hasMoved)
    sendToFirstPart(turn, ["begin", list.id, state.part!.index, stored.source, staysOpen(list, stored)]);
}

function reportFirstCorrection({ state, outputs }: ActiveTurn, { id }: DeclaredList): void {
  const comparison = storedList(state, id).comparison!;
  if (comparison.hasCorrected === true) return;
  touch(comparison).hasCorrected = true;
  const message = `the comparison of the list ${id} has found outdated rows, and corrects them`;
  outputs.note("info", message);
}
