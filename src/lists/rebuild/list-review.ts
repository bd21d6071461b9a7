/**
 * Decides in the first turn of a process what becomes of each list. A list whose rows are known or likely to be outdated is *rebuilt*, and
 * its readers get no old rows unless it has `staleReads`. A list whose rows only may have changed is *compared* with
 * its keys, and is read meanwhile, though not by turns that write if its function can run the changed code.
 */
import { touch } from "../../heap/changes/barrier.ts";
import type { DeclaredList, KindDefinition } from "../../service/kinds.ts";
import type { Slice } from "../../service/list.ts";
import { searchFrom } from "../rows/duplicates.ts";
import { nextGeneration, noteMoveOfAll } from "../rows/generations.ts";
import { adoptSource, planRequests, startWithEmptyCopies } from "../rows/global-rows.ts";
import { newTable, tablesOf } from "../rows/row-entries.ts";
import { storedList, type StoredLists } from "../rows/stored-lists.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import type { StoredList } from "../../turn/state/key-tables.ts";
import {
  firstSliceNaming,
  firstSliceReading,
  type KeyChanges,
  noKeyChanges,
  runsOtherCode,
  seemsSelfContained,
} from "./changed-fields.ts";
import { compareFunction, type FunctionChange, hashOfFunction, hasOtherWords, stampToStore } from "./list-identity.ts";
import { firstOf, hasBegun, type ListPasses, pendingSlice, type Doubt, upgradedChangesRows } from "./list-passes.ts";
import { checkSample } from "./list-samples.ts";

const otherWords = "the words of its `text` were folded by earlier rules";

export class ListReview {
  readonly #lists: StoredLists;
  readonly #passes: ListPasses;
  /** The lists whose function is new in this process. */
  readonly #edited = new Set<DeclaredList>();
  /** The lists whose words, if they have any, were folded by other rules. */
  readonly #refolded = new Set<DeclaredList>();
  /** What the first turn does to the keys of each kind with stored lists, at once or when they wake. */
  readonly #changes = new Map<KindDefinition, KeyChanges>();
  readonly #doubts = new Map<DeclaredList, Doubt>();

  constructor(lists: StoredLists, passes: ListPasses) {
    this.#lists = lists;
    this.#passes = passes;
  }

  /** Before code of the program runs: gives the state the lists of the app. `changesOf` is undefined at birth. */
  declare(turn: ActiveTurn, changesOf: ((kind: KindDefinition) => KeyChanges) | undefined): void {
    const { state, ports } = turn;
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
      const stamp = stampToStore(list.definition, ports.programHash, ports.helpersHash);
      if (stamp !== lists.get(list.id)!.stamp) touch(lists.get(list.id)!).stamp = stamp;
      planRequests(state, lists.get(list.id)!);
      reviewDuplicates(list, lists.get(list.id)!);
    }
  }

  /** A cursor or loop from before the list existed has its position from another list, even if that had the same name. */
  #beginNew(turn: ActiveTurn, list: DeclaredList, stored: StoredList): void {
    noteMoveOfAll(stored, nextGeneration(turn.state));
    this.#edited.add(list);
    this.#passes.rebuild(turn, list, "it is new");
    delete stored.rebuild?.hasOldRows;
  }

  #review(turn: ActiveTurn, list: DeclaredList, stored: StoredList, changes: KeyChanges): void {
    const change = compareFunction(list.definition, stored, changes.renames);
    const isEdited = change.slice !== undefined && !change.isSameText;
    if (isEdited) this.#edited.add(list);
    this.#changes.set(list.kind, changes);
    this.#rebuildIfOutdated(turn, list, change, changes);
    if (hasOtherWords(stored)) this.#refolded.add(list);
    const doubt = findDoubt(turn, list, change, changes);
    if (this.#refolded.has(list) && !isSerious(doubt))
      this.#doubts.set(list, { reason: otherWords, holds: doubt?.holds });
    else if (doubt !== undefined) this.#doubts.set(list, doubt);

    const source = hashOfFunction(list.definition);
    if (isEdited) touch(stored).source = source;
    else if (source !== stored.source) adoptSource(turn, list.id, stored, source);
    // A rebuild starts the search when it ends.
    if (list.definition.isUnique && !change.wasUnique && stored.rebuild === undefined) searchFrom(stored, "");
  }

  #rebuildIfOutdated(turn: ActiveTurn, list: DeclaredList, change: FunctionChange, changes: KeyChanges): void {
    const stored = storedList(turn.state, list.id);
    const { slice } = change;
    const ofUpgraded = firstSliceNaming(list, changes.namedByUpgraded);
    const ofCode = firstOf([slice, firstSliceNaming(list, unfollowedFields(change, changes))]);
    const rebuild = (reason: string, isForUpgrade = false): void =>
      this.#passes.rebuild(turn, list, reason, firstOf([ofUpgraded, ofCode]), isForUpgrade);

    if (this.#edited.has(list)) rebuild("its function has changed");
    else if (stored.hasFailed === true) this.#passes.rebuild(turn, list, "its last rebuild failed for some keys");
    else if (needsRebuildForUpgrade(stored, ofUpgraded, changes.isNewVersion))
      rebuild("its class has `upgraded`", slice === undefined);
    else if (ofCode !== undefined && stored.rebuild !== undefined)
      rebuild("it may use a field or helper that is new or has changed");
  }

  /** Whether the list's function is new in this process. */
  isEdited(list: DeclaredList): boolean {
    return this.#edited.has(list);
  }

  /** During the first turn: whether stored rows may be outdated, although the list is not rebuilt for that. */
  suspectsRows(list: DeclaredList): boolean {
    return this.#doubts.get(list)?.holds !== undefined;
  }

  /** Like `suspectsRows`, but only for new code other than `upgraded`, which also affects the keys that sleep. */
  suspectsCode(list: DeclaredList): boolean {
    return this.#doubts.get(list)?.holds === "entrants";
  }

  /** At the end of that turn. Errors: MK_LIST_FAILED if a function that is new in this process throws. */
  finish(turn: ActiveTurn): void {
    for (const kind of this.#lists.kinds.all.values()) if (kind.lists.length > 0) this.#finishKind(turn, kind);
    this.#changes.clear();
    this.#doubts.clear();
    this.#refolded.clear();
  }

  #finishKind(turn: ActiveTurn, kind: KindDefinition): void {
    const { isNewVersion, usesKey } = this.#changes.get(kind) ?? noKeyChanges;
    const isInDoubt = kind.lists.some((list) => this.#edited.has(list) || isSerious(this.#doubts.get(list)));
    const { changed, changedAsleep, hasAllKeys } = checkSample(turn, this.#lists, kind, {
      edited: this.#edited,
      takesAllAwake: isNewVersion && usesKey,
      isRoutine: !isInDoubt && turn.ports.programHash !== undefined,
    });
    for (const list of kind.lists.filter((each) => changed.has(each))) {
      const suspected = changedAsleep.has(list) ? undefined : this.#doubts.get(list)?.suspected;
      if (this.#refolded.has(list) && changed.get(list) === "row") this.#passes.rebuild(turn, list, otherWords, "row");
      else if (suspected === undefined)
        this.#passes.rebuild(turn, list, "its function returns other rows than are stored");
      else this.#passes.rebuild(turn, list, upgradedChangesRows, firstOf([suspected, changed.get(list)]), true);
    }
    const hasSleepers = this.#lists.names.count(kind) > this.#lists.names.awake.count(kind);
    for (const list of kind.lists) {
      const doubt = this.#doubts.get(list);
      if (doubt === undefined) continue;
      // The sample has seen the sleepers only as they were before their upgrade.
      const isSettled = hasAllKeys && !(doubt.holds === "writers" && hasSleepers);
      if (!isSettled) this.#passes.compare(turn, list, doubt);
    }
  }
}

function findDoubt(
  turn: ActiveTurn,
  list: DeclaredList,
  change: FunctionChange,
  changes: KeyChanges,
): Doubt | undefined {
  const stored = storedList(turn.state, list.id);
  const { byUpgraded, mutated, isNewVersion } = changes;
  // An object that `upgraded` changes in place may also be in a field that the list reads.
  const suspected = mutated.length > 0 ? "group" : firstSliceReading(list, byUpgraded ?? []);
  if (suspected !== undefined && !isGuarded(stored, suspected, isNewVersion))
    return { reason: "`upgraded` may change its rows", holds: "writers", suspected };
  const ownChange = findOwnChange(list, change, changes);
  const doubt = ownChange === undefined ? findChangeOfProgram(turn, list, change, changes) : { reason: ownChange };
  const isHelperEdited = change.isSameText && change.slice !== undefined;
  const hasOtherCode = isNewVersion || changes.isTakeBack || hasOtherProgram(turn, change);
  const mayRunIt = !change.hasStamps || runsOtherCode(list, turn.host.heap.shapes.all);
  return isHelperEdited || (hasOtherCode && mayRunIt) ? { ...doubt!, holds: "entrants" } : doubt;
}

function hasOtherProgram(
  { ports: { programHash, helpersHash } }: ActiveTurn,
  { program, helpers }: FunctionChange,
): boolean {
  return (
    (programHash !== undefined && programHash !== program) || (helpersHash !== undefined && helpersHash !== helpers)
  );
}

/** Whether a pass that the list has already keeps its readers from the rows whose slice `upgraded` might change. */
function isGuarded(stored: StoredList, suspected: Slice, isNewVersion: boolean): boolean {
  const pending = pendingSlice(stored);
  const isRebuilt = firstOf([suspected, pending]) === pending;
  // The keys that a pass has done already must run `upgraded` again for a new version.
  if (isNewVersion) return isRebuilt && stored.rebuild !== undefined && !hasBegun(stored.rebuild);
  return isRebuilt || stored.comparison?.holds === "writers";
}

/** For people: a change of something that the list's function is known to use. */
function findOwnChange(list: DeclaredList, change: FunctionChange, changes: KeyChanges): string | undefined {
  if (change.isSameText && change.slice !== undefined) return "a helper or a constant of its function has changed";
  const hasOtherFields = firstSliceReading(list, unfollowedFields(change, changes)) !== undefined;
  return hasOtherFields ? "its keys have other fields" : undefined;
}

/** No analysis sees all code that a function can run, so any change of the program starts a comparison. */
function findChangeOfProgram(
  { state, ports, host }: ActiveTurn,
  list: DeclaredList,
  change: FunctionChange,
  { isNewVersion, isTakeBack }: KeyChanges,
): Doubt | undefined {
  const isOtherVersion = isNewVersion || isTakeBack;
  if (isOtherVersion || (ports.programHash !== undefined && ports.programHash !== change.program)) {
    const reason = isOtherVersion ? "the app has another version" : "code that it may call has changed";
    return { reason, isSlight: change.hasStamps && seemsSelfContained(list, host.heap.shapes.all) };
  }
  if (ports.helpersHash !== undefined && ports.helpersHash !== change.helpers)
    return { reason: "a package may have changed", isSlight: true };
  const hasUncomparedKeys = storedList(state, list.id).hasUncomparedKeys === true;
  return hasUncomparedKeys ? { reason: "its last comparison could not read some keys", isSlight: true } : undefined;
}

function isSerious(doubt: Doubt | undefined): boolean {
  return doubt !== undefined && doubt.isSlight !== true;
}

/** The fields that are added, renamed or deleted, without those whose new names the list's function has followed. */
function unfollowedFields({ followed }: FunctionChange, { byClasses }: KeyChanges): string[] {
  return byClasses.filter((field) => !followed.includes(field));
}

/** At a start. A restore may have given the group with duplicates to another part, so it is looked at again. */
function reviewDuplicates({ definition }: DeclaredList, stored: StoredList): void {
  if (stored.duplicates === undefined) return;
  if (definition.isUnique) searchFrom(stored, stored.duplicates.from);
  else delete touch(stored).duplicates;
}

/** `slice`: the first that `upgraded` may change. At a restart of the same version, an unfinished rebuild may cover it already. */
function needsRebuildForUpgrade(stored: StoredList, slice: Slice | undefined, isNewVersion: boolean): boolean {
  const pending = pendingSlice(stored);
  return slice !== undefined && (isNewVersion || firstOf([pending, slice]) !== pending);
}
