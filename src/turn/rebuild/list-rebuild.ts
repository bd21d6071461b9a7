/**
 * Backfills lists that are new or may have changed. The first turn of a process decides which, and later turns compute
 * the rows of a batch of keys each, in the order of their names. The progress is stored, so a crash is only a delay. An
 * *owner* (the key above the listed keys, such as an organisation above its tickets) goes first if somebody wants to
 * read its list.
 */
import { touch } from "../../heap/changes/barrier.ts";
import type { DeclaredList, KindDefinition } from "../../service/kinds.ts";
import { type Slice, slices } from "../../service/list.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { waitForDisk } from "../running/needs.ts";
import type { Rebuild, StoredList } from "../state/key-tables.ts";
import type { NodeState } from "../state/node-state.ts";
import { afterAll } from "../state/sorted-texts.ts";
import { isSearching, searchBatch, searchFrom } from "../rows/duplicates.ts";
import { generationOf, nextGeneration, noteMoveOfAll, orderOf, takeMovedGroups } from "../rows/generations.ts";
import {
  adoptSource,
  isReplicated,
  planRequests,
  sendRequests,
  sendToFirstPart,
  startWithEmptyCopies,
} from "../rows/global-rows.ts";
import { firstSliceReading, type KeyChanges, noKeyChanges } from "./changed-fields.ts";
import { compareFunction, hashOfFunction, stampToStore } from "./list-identity.ts";
import { findChangedLists, findSharingFields } from "./list-samples.ts";
import { listTopic } from "../rows/batches.ts";
import { RebuildBatch } from "./rebuild-batch.ts";
import { newTable, tablesOf } from "../rows/row-entries.ts";
import { storedList, type StoredLists } from "../rows/stored-lists.ts";

export class ListRebuild {
  readonly #lists: StoredLists;
  /** By list, the prefixes of the owners for which readers wait. A restart forgets them, and the readers ask again. */
  readonly #wanted = new Map<DeclaredList, Set<string>>();
  /** The lists whose function is new in this process. */
  readonly #edited = new Set<DeclaredList>();
  /** During the first turn: the kinds that have keys which run `upgraded`, at once or when they wake. */
  readonly #upgraded = new Map<KindDefinition, KeyChanges>();

  constructor(lists: StoredLists) {
    this.#lists = lists;
  }

  // ---- the first turn of a process

  /** Before code of the program runs: gives the state the lists of the app. `changesOf` is undefined at birth. */
  declare(turn: ActiveTurn, changesOf: ((kind: KindDefinition) => KeyChanges) | undefined): void {
    const { state } = turn;
    const declared = this.#lists.kinds.lists;
    if (declared.size === 0) {
      if (state.lists !== undefined) delete touch(state).lists;
      return;
    }
    if (state.lists === undefined) touch(state).lists = new Map();
    const lists = state.lists!;
    for (const id of [...lists.keys()]) if (!declared.has(id)) lists.delete(id);
    // The earliest data of record format 5 have tables of rows without a number.
    for (const rows of tablesOf(state)) if (rows.table === undefined) touch(rows).table = newTable(state).table;
    for (const list of declared.values()) {
      const stored = lists.get(list.id);
      // The groups of a global list could be taken for those of an owner, so its rows never stay when that changes.
      if (stored?.isGlobal !== list.isGlobal) {
        const made: StoredList = {
          source: hashOfFunction(list.definition),
          isGlobal: list.isGlobal,
          ...newTable(state),
        };
        lists.set(list.id, made);
        if (changesOf === undefined) startWithEmptyCopies(state, made);
        else this.#beginNew(turn, list, made);
      } else this.#review(turn, list, stored, changesOf!(list.kind));
      storeStamp(lists.get(list.id)!, stampToStore(list.definition));
      planRequests(state, lists.get(list.id)!);
      reviewDuplicates(list, lists.get(list.id)!);
    }
  }

  /** A cursor or loop from before the list existed has its position from another list, even if that had the same name. */
  #beginNew(turn: ActiveTurn, list: DeclaredList, stored: StoredList): void {
    noteMoveOfAll(stored, nextGeneration(turn.state));
    this.#edited.add(list);
    this.begin(turn, list, "it is new");
  }

  /** Starts a rebuild if the new program may outdate the rows of a stored list. */
  #review(turn: ActiveTurn, list: DeclaredList, stored: StoredList, changes: KeyChanges): void {
    const { byUpgraded, byClasses, renames } = changes;
    const { slice, isSameText, wasUnique, followed } = compareFunction(list.definition, stored, renames);
    const isEdited = slice !== undefined && !isSameText;
    const ofUpgraded = firstSliceReading(list, byUpgraded ?? []);
    const otherFields = byClasses.filter((field) => !followed.includes(field));
    const ofCode = firstOf([slice, firstSliceReading(list, otherFields)]);
    const outdated = firstOf([ofUpgraded, ofCode]);
    const pending = pendingSlice(stored);
    // An `upgraded` that leaves its key alone gives no new field a value.
    const isUpgrade = byUpgraded !== undefined && (changes.usesKey || slice !== undefined);
    if (isEdited) this.#edited.add(list);
    if (byUpgraded !== undefined) this.#upgraded.set(list.kind, changes);

    if (isEdited) this.begin(turn, list, "its function has changed", outdated);
    else if (stored.hasFailed === true) this.begin(turn, list, "its last rebuild failed for some keys");
    else if (needsRebuildForUpgrade(stored, ofUpgraded, changes.isNewVersion))
      this.begin(turn, list, "its class has `upgraded`", outdated, slice === undefined);
    // Outside of upgrades and rebuilds, it is left to the sample whether new fields and changed helpers matter.
    else if (ofCode !== undefined && (isUpgrade || pending !== undefined))
      this.begin(turn, list, "it may use a field or helper that is new or has changed", outdated);

    const source = hashOfFunction(list.definition);
    if (isEdited) touch(stored).source = source;
    else if (source !== stored.source) adoptSource(turn, list.id, stored, source);
    // A rebuild starts the search when it ends.
    if (list.definition.isUnique && !wasUnique && stored.rebuild === undefined) searchFrom(stored, "");
  }

  /** Whether the list's function is new in this process. */
  isEdited(list: DeclaredList): boolean {
    return this.#edited.has(list);
  }

  /** At the end of that turn. Errors: MK_LIST_FAILED if a function that is new in this process throws. */
  checkSamples(turn: ActiveTurn): void {
    for (const kind of this.#lists.kinds.all.values()) {
      if (kind.lists.length === 0) continue;
      const { mutated, isNewVersion, usesKey } = this.#upgraded.get(kind) ?? noKeyChanges;
      const sharing = findSharingFields(turn, this.#lists, kind, mutated);
      for (const list of kind.lists) {
        const slice = firstSliceReading(list, sharing);
        if (needsRebuildForUpgrade(storedList(turn.state, list.id), slice, isNewVersion))
          this.begin(turn, list, "`upgraded` may change an object that it reads through another field", slice, true);
      }
      for (const list of findChangedLists(turn, this.#lists, kind, this.#edited, isNewVersion && usesKey))
        this.begin(turn, list, "its function returns other rows than are stored");
    }
    this.#upgraded.clear();
  }

  /** Starts the rebuild of a list, or starts it again. `slice`: the first that may have changed. The caller makes sure that `step` is called. */
  begin(turn: ActiveTurn, list: DeclaredList, reason: string, slice: Slice = "group", isForUpgrade = false): void {
    const stored = storedList(turn.state, list.id);
    const keys = this.#lists.names.count(list.kind);
    const hasRightRows = isForUpgrade && (stored.rebuild === undefined || stored.rebuild.isForUpgrade === true);
    const outdated = firstOf([slice, pendingSlice(stored)])!;
    if (stored.hasFailed === true) delete touch(stored).hasFailed;
    if (keys === 0 && !isReplicated(turn.state, stored)) return;
    touch(stored).rebuild = {
      reason,
      after: "",
      // For an upgrade, 0.5.0 keeps a rebuild that has made no progress. This entry makes it start a new one, without `outdated`.
      ahead: new Map(outdated === "group" ? [] : [["", ""]]),
      ...(outdated !== "group" && { outdated }),
      groupGeneration: nextGeneration(turn.state),
      ...(slice === "row" && outdated === "order" && { continuesOrder: orderOf(stored.rebuild)! }),
      ...(hasRightRows && { isForUpgrade: true }),
      ...(stored.rebuild?.hasMoved === true && { hasMoved: true }),
    };
    const message = `the list ${list.id} is rebuilt from ${keys === 1 ? "1 key" : `${keys} keys`}, because ${reason}`;
    if (keys > 0) turn.outputs.note({ level: "info", message, fields: undefined });
  }

  // ---- later turns

  /** Whether the rows of these keys are complete. If not, their owner moves to the front. `prefix`: empty for all keys. */
  requireDone(state: NodeState, list: DeclaredList, prefix: string): boolean {
    const { rebuild } = storedList(state, list.id);
    if (rebuild === undefined) return true;
    if (prefix === "") return false;
    const [next] = this.#lists.names.withPrefix(list.kind, prefix, doneUpTo(rebuild, prefix), () => {});
    if (next === undefined) return true;
    this.#wanted.set(list, (this.#wanted.get(list) ?? new Set<string>()).add(prefix));
    return false;
  }

  hasWork({ lists }: NodeState): boolean {
    if (lists === undefined) return false;
    for (const list of lists.values())
      if (list.rebuild !== undefined || list.partsToAsk !== undefined || isSearching(list)) return true;
    return false;
  }

  /** Does one turn's share of the work. */
  step(turn: ActiveTurn): void {
    const { state } = turn;
    if (turn.ports.isCrowded?.() === true) throw waitForDisk(turn, { kind: "room" });
    for (const [id, stored] of state.lists ?? []) if (stored.partsToAsk !== undefined) sendRequests(turn, id, stored);
    for (const [list, prefixes] of this.#wanted) {
      const { rebuild } = storedList(state, list.id);
      const [prefix] = prefixes;
      if (rebuild !== undefined && prefix !== undefined) return this.#stepOfOwner(turn, list, rebuild, prefix);
      this.#wanted.delete(list);
    }
    for (const list of this.#lists.kinds.lists.values()) {
      const { rebuild } = storedList(state, list.id);
      if (rebuild !== undefined) return this.#stepInOrder(turn, list, rebuild);
    }
    for (const list of this.#lists.kinds.lists.values()) {
      const stored = storedList(state, list.id);
      if (isSearching(stored))
        return searchBatch(turn, list, stored, this.#lists.indexOf(stored.rows), this.#lists.sleepers.store);
    }
  }

  #stepOfOwner(turn: ActiveTurn, list: DeclaredList, rebuild: Rebuild, prefix: string): void {
    const last = new RebuildBatch(turn, this.#lists, list).run(prefix, doneUpTo(rebuild, prefix));
    rebuild.ahead.set(prefix, last ?? afterAll);
    // An owner that is not done goes to the end, so that a large one does not hold up the small ones.
    const prefixes = this.#wanted.get(list)!;
    prefixes.delete(prefix);
    if (last === undefined) turn.outputs.signal("list", listTopic(list.id, prefix));
    else prefixes.add(prefix);
  }

  #stepInOrder(turn: ActiveTurn, list: DeclaredList, rebuild: Rebuild): void {
    const { state } = turn;
    const stored = storedList(state, list.id);
    const part = isReplicated(state, stored) ? state.part!.index : undefined;
    if (part !== undefined && rebuild.after === "") sendToFirstPart(turn, ["begin", list.id, part, stored.source]);
    const last = new RebuildBatch(turn, this.#lists, list).run("", rebuild.after);
    if (last !== undefined) {
      touch(rebuild).after = last;
      return;
    }
    delete touch(stored).rebuild;
    if (rebuild.outdated === "order")
      touch(stored).lastSort = { order: orderOf(rebuild)!, generation: generationOf(rebuild)! };
    if (list.definition.isUnique) searchFrom(stored, "");
    turn.outputs.signal("list", listTopic(list.id));
    if (part !== undefined)
      sendToFirstPart(turn, ["end", list.id, part, rebuild.hasMoved === true, stored.source, takeMovedGroups(stored)]);
  }
}

/** At a start. A restore may have given the group with duplicates to another part, so it is looked at again. */
function reviewDuplicates({ definition }: DeclaredList, stored: StoredList): void {
  if (stored.duplicates === undefined) return;
  if (definition.isUnique) searchFrom(stored, stored.duplicates.from);
  else delete touch(stored).duplicates;
}

/** The name up to which the keys with this prefix are done. */
function doneUpTo({ after, ahead }: Rebuild, prefix: string): string {
  const afterOfOwner = ahead.get(prefix) ?? "";
  return afterOfOwner > after ? afterOfOwner : after;
}

/** `slice`: the first that `upgraded` may change. At a restart of the same version, an unfinished rebuild may cover it already. */
function needsRebuildForUpgrade(stored: StoredList, slice: Slice | undefined, isNewVersion: boolean): boolean {
  const pending = pendingSlice(stored);
  return slice !== undefined && (isNewVersion || firstOf([pending, slice]) !== pending);
}

function firstOf(candidates: readonly (Slice | undefined)[]): Slice | undefined {
  return slices.find((slice) => candidates.includes(slice));
}

/** The first slice that an unfinished rebuild has yet to correct. */
function pendingSlice({ rebuild, hasFailed }: StoredList): Slice | undefined {
  return hasFailed === true ? "group" : rebuild && (rebuild.outdated ?? "group");
}

function storeStamp(stored: StoredList, stamp: string | undefined): void {
  if (stamp === stored.stamp) return;
  if (stamp === undefined) delete touch(stored).stamp;
  else touch(stored).stamp = stamp;
}
