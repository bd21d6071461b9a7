/**
 * The lists of a node, which are secondary indexes of its keys. Decides which rows a reader gets, and keeps the rows of a key equal to the
 * functions of its kind: they are written in the key's own turn, so both are in one record (K1).
 */
import { MaceKenError } from "../base/error.ts";
import { Rejection } from "../base/rejection.ts";
import { formatName } from "../base/service-key.ts";
import { hasUnstoredObjects } from "../heap/images/unstored-image.ts";
import { type DeclaredList, type Kinds, prefixBelow } from "../service/kinds.ts";
import type { ListDefinition } from "../service/list.ts";
import type { ActiveTurn } from "../turn/running/active-turn.ts";
import { waitFor } from "../turn/running/needs.ts";
import type { EnteredKey } from "../turn/current/entered-keys.ts";
import type { PageQuery, PageSources, RowSource, TurnLists } from "../turn/current/turn-keys.ts";
import type { AllKeyNames } from "../turn/sorted/all-key-names.ts";
import type { Sleeper } from "../turn/sorted/sleeper-format.ts";
import type { Sleepers } from "../turn/sorted/sleepers.ts";
import type { NumberedRows, StoredList, StoredRows } from "../turn/state/key-tables.ts";
import type { NodeState } from "../turn/state/node-state.ts";
import type { TableWatcher } from "../turn/state/table-watcher.ts";
import { computedRows } from "./rebuild/computed-rows.ts";
import { listTopic, sampleTopic } from "./rows/batches.ts";
import { enteredGroups } from "./rows/duplicates.ts";
import { ComputedPage } from "./rebuild/computed-pages.ts";
import { FreshRows } from "./rebuild/fresh-rows.ts";
import { isExpected, type RebuiltRows } from "./rebuild/moved-rows.ts";
import { incompleteParts } from "./rows/global-rows.ts";
import { IndexUpkeep } from "./index/index-upkeep.ts";
import { TurnIndexes } from "./index/turn-indexes.ts";
import { findKeysInOneGroup } from "./list-audit.ts";
import { ListGroup, ListUnion } from "./list-group.ts";
import { countRows } from "./list-pages.ts";
import { ListScans, type ScanSources } from "./list-scans.ts";
import { SelectedRows } from "./list-selection.ts";
import { chooseList, listRefused } from "./list-access.ts";
import { StaleReads } from "./rebuild/stale-reads.ts";
import { Corrections } from "./rebuild/corrections.ts";
import { ListPasses } from "./rebuild/list-passes.ts";
import { ListReview } from "./rebuild/list-review.ts";
import { findMissing, listIncomplete, noteMissing, notePresent } from "./rows/missing-keys.ts";
import { areSameRows, computeRows, encodeGroup, type ListedKey, rowsIn } from "./rows/row-format.ts";
import { type KeyRowsInTurn, rowsInGroupsOf, StagedRows } from "./staged-rows.ts";
import {
  awaitsRebuild,
  reportLeftOut,
  storedList,
  StoredLists,
  tryComputeRows,
  awaitsPass,
  hasPass,
  isAheadOf,
} from "./rows/stored-lists.ts";
import { noteListsRead } from "./rows/live-rows.ts";
import { rowsOfSleeper } from "./rows/sleeper-rows.ts";
import { awaitsUpgrade } from "../turn/sorted/code-tags.ts";

const maxGroups = 1_000;

export interface SleeperCopy extends Pick<Sleeper, "name" | "rows"> {
  readonly service: object;
}

export class Lists implements TurnLists<ActiveTurn> {
  readonly stored: StoredLists;
  readonly passes: ListPasses;
  readonly review: ListReview;
  readonly corrections: Corrections;
  readonly staleReads: StaleReads;
  readonly scans: ListScans;
  readonly indexes = new TurnIndexes();
  readonly indexUpkeep: IndexUpkeep;
  readonly #kinds: Kinds;
  /** False on a standby, which has the stored rows but no indexes. */
  readonly #isIndexed: boolean;
  /** The rows that a turn which cannot wait has computed for its readers, by list and owner. */
  readonly #computed = new WeakMap<ActiveTurn, Map<string, RowSource>>();
  /** The rows of the running turn's callees whose direct calls have returned. */
  #staged: Map<DeclaredList, StagedRows> | undefined;
  /** Only for turns that meet a key which a rebuild has yet to reach. */
  readonly #fresh = new WeakMap<ActiveTurn, FreshRows>();
  /** The rows that the rebuilds of unique lists would have given an entered key, where its stored groups may be wrong. */
  readonly #uniqueAtEntry = new WeakMap<EnteredKey, ReadonlyMap<DeclaredList, StoredRows>>();

  constructor(kinds: Kinds, names: AllKeyNames, watcher: TableWatcher, sleepers: Sleepers, isIndexed: boolean) {
    this.#kinds = kinds;
    this.#isIndexed = isIndexed;
    this.stored = new StoredLists(kinds, names, watcher, sleepers, this.indexes);
    this.scans = new ListScans(this.stored, this.indexes, (turn, id, owner) => this.#rowsToScan(turn, id, owner));
    this.indexUpkeep = new IndexUpkeep(this.indexes.all, this.stored);
    this.passes = new ListPasses(this.stored);
    this.review = new ListReview(this.stored, this.passes);
    this.corrections = new Corrections(this.stored, this.passes);
    this.staleReads = new StaleReads(this.passes);
  }

  /** Call it when a turn is over, however it has ended. */
  forgetTurn(isUndone: boolean): void {
    this.#staged = undefined;
    this.corrections.forgetTurn();
    this.staleReads.forgetTurn();
    this.scans.warnings.forgetTurn();
    this.indexes.endTurn(isUndone);
  }

  // ---- writing

  /**
   * Call it before code of a key runs. A turn that comes before the pass does the pass's work for its key. At the turn's end
   * nobody could tell any more whether the handler has moved a row, or the deployment.
   */
  enter(turn: ActiveTurn, entered: EnteredKey): void {
    if (!this.#isIndexed || !hasPass(turn.state) || entered.name === undefined) return;
    const { lists, key } = this.#listsOf(turn, entered);
    const unique = new Map<DeclaredList, StoredRows>();
    for (const list of lists) {
      const stored = storedList(turn.state, list.id);
      if (!awaitsPass(list, stored, key)) continue;
      const isRebuilt = awaitsRebuild(list, stored, key);
      const { isUnique } = list.definition;
      const before = this.#rowsBeforeTurn(turn, list, entered);
      // A key without rows has none that could move, and it may be a new one, whose fields have no values yet.
      const needsRows = before !== undefined || (isUnique && isRebuilt && !keepsGroups(stored));
      const after = needsRows ? tryComputeRows(turn, list, key) : undefined;
      const rebuilt = after instanceof MaceKenError ? undefined : { before, after };
      this.#freshRows(turn).enter(list, entered, rebuilt);
      const isUnexpected = isRebuilt && (rebuilt === undefined || !isExpected(stored.rebuild!, rebuilt));
      if (isUnique && (isUnexpected || isHeldFor(list, stored, key))) unique.set(list, rebuilt?.after ?? []);
    }
    this.#uniqueAtEntry.set(entered, unique);
  }

  #freshRows(turn: ActiveTurn): FreshRows {
    return this.#fresh.getOrInsertComputed(turn, () => new FreshRows(turn, this.stored));
  }

  /** At the end of the key's turn. Errors: MK_LIST_FAILED. */
  update(turn: ActiveTurn, list: DeclaredList, key: ListedKey): void {
    const entered = turn.entered.find(key.service)!;
    const rebuilt = this.#fresh.get(turn)?.atEntry(list, entered);
    if (rebuilt !== undefined) this.corrections.note(turn, list, key, rebuilt, entered.copy?.sleeper);
    const { computedRows: known } = entered;
    this.#write(turn, list, entered, known?.has(list) === true ? known.get(list) : computeRows(turn, list, key));
    notePresent(turn, list.id, key.name);
  }

  /** The rows of a key that sleeps on after a visit stay on disk. */
  #write(turn: ActiveTurn, list: DeclaredList, { name, copy, visit }: EnteredKey, rows: StoredRows | undefined): void {
    if (visit === undefined) return this.stored.write(turn, list, name!, rows);
    this.stored.writeAsleep(turn, list, copy!.sleeper, rows);
    if (rows !== undefined) visit.rows.set(storedList(turn.state, list.id).table, rows);
  }

  /**
   * At the end of a turn that has only woken the key or read it. No message is to blame if the function fails, and a key that cannot wake
   * could never be corrected. So the key is only left out of the list, as in a rebuild.
   */
  refresh(turn: ActiveTurn, list: DeclaredList, key: ListedKey): void {
    const stored = storedList(turn.state, list.id);
    // This can be left to a rebuild only if nobody reads the stored rows until then.
    if (awaitsRebuild(list, stored, key) && stored.rebuild!.isForUpgrade !== true && !keepsGroups(stored)) return;
    const rows = tryComputeRows(turn, list, key);
    const hasFailed = rows instanceof MaceKenError;
    const entered = turn.entered.find(key.service)!;
    const before = this.#rowsBeforeTurn(turn, list, entered);
    if (hasFailed && (before !== undefined || stored.hasFailed !== true))
      reportLeftOut(turn, rows, `This key is missing from the list ${list.id} until the function is repaired`);
    if (hasFailed) noteMissing(turn, list.id, key.name);
    else {
      notePresent(turn, list.id, key.name);
      const rebuilt = this.#fresh.get(turn)?.atEntry(list, entered) ?? { before, after: rows };
      this.corrections.note(turn, list, key, rebuilt, entered.copy?.sleeper);
    }
    if (list.definition.isUnique && !hasFailed)
      for (const group of enteredGroups(before, rows)) this.stored.search(stored, group);
    this.#write(turn, list, entered, hasFailed ? undefined : rows);
  }

  /** When the outermost direct call of a key returns: shows its rows to the rest of the turn. Throws a Rejection for a duplicate. Errors: MK_LIST_FAILED. */
  stage(turn: ActiveTurn, entered: EnteredKey): void {
    const { lists, key, isKept } = this.#listsOf(turn, entered);
    if (lists.length === 0) return;
    const computed = new Map<DeclaredList, StoredRows | undefined>();
    const hasWritten = turn.savepoints.noticeWrites(() => {
      for (const list of lists) {
        const rows = isKept ? computeRows(turn, list, key) : undefined;
        const { isUnique } = list.definition;
        if (
          isUnique &&
          this.#entersOccupied(turn, list, key, { before: this.#keepChecked(turn, list, entered), after: rows })
        )
          throw notUnique(list);
        this.#setStaged(turn, list, entered, { rows, checked: rows });
        computed.set(list, rows);
      }
    });
    // A function that has written to new objects runs again at the end of the turn, and fails if it changes them then.
    if (isKept && !hasWritten) entered.rememberAllRows(computed);
    else entered.forgetRows();
  }

  /** Like `stage`, for a key whose code goes on. It may yet put its rows in order, so duplicates and errors count only at its end. */
  stageUnchecked(turn: ActiveTurn, entered: EnteredKey): void {
    const { lists, key, isKept } = this.#listsOf(turn, entered);
    for (const list of lists) {
      const rows = isKept ? tryComputeRows(turn, list, key) : undefined;
      if (rows instanceof MaceKenError) continue;
      const checked = rowsInGroupsOf(this.#rowsInTurn(turn, list, entered).checked, rows);
      this.#setStaged(turn, list, entered, { rows, checked });
    }
  }

  /** Like `stage`, after the upgrade of a callee. As in `refresh`, nothing is refused, and duplicates are only searched for. */
  stageUpgraded(turn: ActiveTurn, entered: EnteredKey): void {
    const { lists, key, isKept } = this.#listsOf(turn, entered);
    for (const list of lists) {
      const computed = isKept ? tryComputeRows(turn, list, key) : undefined;
      const rows = computed instanceof MaceKenError ? undefined : computed;
      const stored = storedList(turn.state, list.id);
      const before = isKept ? this.#rowsBeforeTurn(turn, list, entered) : undefined;
      const rebuilt = computed instanceof MaceKenError ? undefined : { before, after: rows };
      if (awaitsPass(list, stored, key)) this.#freshRows(turn).enter(list, entered, rebuilt);
      for (const group of list.definition.isUnique ? enteredGroups(before, rows) : [])
        this.stored.search(stored, group);
      this.#setStaged(turn, list, entered, { rows, checked: rows });
    }
  }

  #listsOf(turn: ActiveTurn, entered: EnteredKey): KeyInLists {
    const { name, service, fate } = entered;
    const { kind, params = [] } = entered.path(this.#kinds) ?? {};
    const isKept = fate === "kept" && !turn.entered.isErasing(name!, this.#kinds);
    return { lists: kind?.lists ?? [], key: { name: name!, params, service }, isKept };
  }

  #rowsInTurn(turn: ActiveTurn, list: DeclaredList, entered: EnteredKey): KeyRowsInTurn {
    const rows = this.#rowsBeforeTurn(turn, list, entered);
    return this.#staged?.get(list)?.get(entered.name!) ?? { rows, checked: rows };
  }

  #setStaged(turn: ActiveTurn, list: DeclaredList, entered: EnteredKey, next: KeyRowsInTurn): void {
    this.#fresh.get(turn)?.stage(list, entered, next.rows);
    const before = this.#rowsInTurn(turn, list, entered);
    if (areSameRows(before.rows, next.rows) && areSameRows(before.checked, next.checked)) return;
    this.#staged ??= new Map();
    const staged = this.#staged.getOrInsertComputed(list, () => new StagedRows());
    staged.replace(entered.name!, before, next);
    turn.savepoints.onRollback(() => staged.replace(entered.name!, next, before));
  }

  /** Before a check of uniqueness: takes out the key's unchecked rows, so that it does not meet itself. Returns the others. */
  #keepChecked(turn: ActiveTurn, list: DeclaredList, entered: EnteredKey): StoredRows | undefined {
    const { rows, checked } = this.#rowsInTurn(turn, list, entered);
    if (rows !== checked) this.#setStaged(turn, list, entered, { rows: checked, checked });
    return checked;
  }

  /** At the end of the turn, for its own key. Errors: MK_LIST_FAILED. */
  findDuplicate(turn: ActiveTurn, entered: EnteredKey): Rejection | undefined {
    const { lists, key } = this.#listsOf(turn, entered);
    for (const list of lists) {
      if (!list.definition.isUnique) continue;
      const before = this.#keepChecked(turn, list, entered);
      const rows = computeRows(turn, list, key);
      if (this.#entersOccupied(turn, list, key, { before, after: rows })) return notUnique(list);
      // The barrier would not have refused a write to a new object, so keys/life/finishing.ts runs the function again and compares.
      if (!hasUnstoredObjects(key.service)) entered.rememberRows(list, rows);
    }
    return undefined;
  }

  /** After a `restarted()` that no message is to blame for. It does not wait for a rebuild of the groups, during which any may be occupied. */
  mayEnterOccupied(turn: ActiveTurn, entered: EnteredKey): boolean {
    const { lists, key, isKept } = this.#listsOf(turn, entered);
    return lists.some((list) => {
      if (!isKept || !list.definition.isUnique) return false;
      const rows = tryComputeRows(turn, list, key);
      const before = this.#keepChecked(turn, list, entered);
      const atEntry = this.#uniqueAtEntry.get(entered)?.get(list);
      if (rows instanceof MaceKenError || enteredGroups(atEntry ?? before, rows).length === 0) return false;
      const prefix = list.isGlobal ? "" : prefixBelow(list.kind, key.params[0]!);
      const stored = storedList(turn.state, list.id);
      const hasRightGroups = atEntry === undefined && keepsGroups(stored);
      if (!hasRightGroups && !this.passes.requireDone(stored.rebuild, list, prefix)) return true;
      if (stored.comparison?.holds !== undefined && !this.passes.requireDone(stored.comparison, list, prefix))
        return true;
      const owner = list.isGlobal ? undefined : key.params[0];
      return (
        this.#findMissing(turn, list, owner) !== undefined ||
        this.#entersOccupied(turn, list, key, { before, after: rows })
      );
    });
  }

  /**
   * During a rebuild of the groups, a key that enters one waits like a reader. `before` may then come from the former function, and have
   * a group that the key does not hold under the present one. So the rows at its entry are compared too.
   */
  #entersOccupied(turn: ActiveTurn, list: DeclaredList, key: ListedKey, { before, after }: RebuiltRows): boolean {
    const groups = areSameRows(before, after) ? [] : enteredGroups(before, after);
    const { rebuild, comparison } = storedList(turn.state, list.id);
    const isInPass = rebuild !== undefined || comparison !== undefined;
    const atEntry = isInPass ? this.#uniqueAtEntry.get(turn.entered.find(key.service)!)?.get(list) : undefined;
    if (atEntry !== undefined) groups.push(...enteredGroups(atEntry, after));
    if (groups.length === 0) return false;
    const owner = list.isGlobal ? undefined : key.params[0];
    const { sources, isComplete } = this.#storedRows(turn, list.id, owner);
    if (comparison?.holds !== undefined) this.#requireCompared(turn, list, owner);
    if (!isComplete && atEntry !== undefined) throw waitForRebuild(turn, list, owner);
    if (groups.some((group) => countRows(sources, group) > 0)) return true;
    // A key that is missing itself may come back. The others are checked against it when they do.
    if (!storedList(turn.state, list.id).missing?.has(key.name)) this.requireAllKeys(turn, list.id, owner);
    return false;
  }

  /** Before the turn ends or erases keys. An upgrade that removes its key has changed the key's rows too. */
  noteRemovals(turn: ActiveTurn): void {
    for (const entered of hasPass(turn.state) ? turn.entered.all : []) {
      if (entered.fate === "kept" || entered.changedBy !== "hooks" || entered.copy === undefined) continue;
      const { lists, key } = this.#listsOf(turn, entered);
      for (const list of awaitsUpgrade(turn.state, entered.copy.sleeper) ? lists : []) {
        const rows = { before: this.#rowsBeforeTurn(turn, list, entered), after: undefined };
        this.corrections.note(turn, list, key, rows, entered.copy.sleeper);
      }
    }
  }

  /** Returns how many rows the key had. */
  remove(turn: ActiveTurn, name: string): number {
    let count = 0;
    for (const list of this.#kinds.keyOf(name)?.kind.lists ?? []) {
      count += rowsIn(storedList(turn.state, list.id).rows.get(name)).length;
      this.stored.write(turn, list, name, undefined);
      notePresent(turn, list.id, name);
    }
    return count;
  }

  /** Like `remove`, for a sleeper. */
  removeAsleep(turn: ActiveTurn, sleeper: Sleeper): number {
    let count = 0;
    for (const list of this.#kinds.keyOf(sleeper.name)?.kind.lists ?? []) {
      count += rowsIn(this.stored.writeAsleep(turn, list, sleeper, undefined)).length;
      notePresent(turn, list.id, sleeper.name);
    }
    return count;
  }

  /**
   * Describes the first key whose stored rows are not what the function returns now, in lists that are not being rebuilt or compared, or the first
   * duplicate that a unique list does not know of. `asleep`: copies of
   * the sleeping keys. The simulator has them, and must not read the disk.
   */
  findDrift(turn: ActiveTurn, asleep: readonly SleeperCopy[]): string | undefined {
    for (const list of this.#kinds.lists.values()) {
      const { table, rows, rebuild, comparison, hasFailed, duplicates } = storedList(turn.state, list.id);
      if (rebuild !== undefined || comparison !== undefined || hasFailed === true) continue;
      const differs = (name: string, service: object | undefined, stored: StoredRows | undefined): boolean => {
        if (this.stored.isBeingErased(turn.state, name)) return false;
        return !areSameRows(service && computeRows(turn, list, this.stored.listedKey(name, service)), stored);
      };
      const awake = [...new Set([...this.stored.names.awake.all(list.kind), ...rows.keys()])];
      const ofKind = asleep.filter(({ name }) => this.#kinds.keyOf(name)?.kind === list.kind);
      const name =
        awake.find((each) => differs(each, turn.state.keyed!.get(each), rows.get(each))) ??
        ofKind.find((copy) => differs(copy.name, copy.service, copy.rows.get(table)))?.name;
      if (name !== undefined)
        return `the list ${list.id} has other rows for ${formatName(name)} than its function returns; the function may only read stored fields of its own key`;
      if (!list.definition.isUnique || duplicates !== undefined) continue;
      const pair = findKeysInOneGroup([...rows, ...ofKind.map((copy) => [copy.name, copy.rows.get(table)] as const)]);
      if (pair !== undefined)
        return `${pair.map(formatName).join(" and ")} are in one group of the unique list ${list.id}`;
    }
    return undefined;
  }

  // ---- reading

  open(turn: ActiveTurn, definition: ListDefinition, group: readonly unknown[]): ListGroup {
    const { id, owner } = chooseList(turn, definition);
    return new ListGroup(id, owner, groupText(id, owner, group));
  }

  openUnion(turn: ActiveTurn, definition: ListDefinition, groups: unknown): ListUnion {
    const { id, owner } = chooseList(turn, definition);
    const refuse = (what: string): Error =>
      new MaceKenError("MK_USAGE", `anyOf of the list ${id} was given ${what}`, {
        remedy: `Pass up to ${maxGroups} groups, each as an array: anyOf([["open"], ["waiting"]]).`,
      });
    if (!Array.isArray(groups)) throw refuse("no array of groups");
    if (groups.length > maxGroups) throw refuse(`${groups.length} groups`);
    const texts = Array.from(groups, (group: unknown) => {
      if (!Array.isArray(group)) throw refuse("a group that is not an array");
      return groupText(id, owner, group);
    });
    return new ListUnion(id, owner, [...new Set(texts)]);
  }

  select(rows: unknown, filter: unknown): SelectedRows {
    return new SelectedRows(this.scans, rows, filter);
  }

  /** Whether a global list cannot be read until more rows of this part have arrived. */
  awaitsRows(state: NodeState, part: number): boolean {
    return [...(state.lists?.values() ?? [])].some((list) => incompleteParts(state, list).includes(part));
  }

  isStale(turn: ActiveTurn, id: string, owner: string | undefined): boolean {
    const list = this.#kinds.lists.get(id);
    if (list === undefined || !this.#isIndexed) return false;
    return this.staleReads.admit(turn, list, owner) || this.#findMissing(turn, list, owner) !== undefined;
  }

  requireAllKeys(turn: ActiveTurn, id: string, owner: string | undefined): void {
    const missing = this.#findMissing(turn, this.#kinds.lists.get(id)!, owner);
    if (missing !== undefined) throw listIncomplete(id, missing);
  }

  /** Hooks are never refused, because the repair of a key may need the node to start and its owner to wake. */
  #findMissing(turn: ActiveTurn, list: DeclaredList, owner: string | undefined): string | undefined {
    const stored = storedList(turn.state, list.id);
    if (stored.hasFailed !== true && stored.copies === undefined) return undefined;
    if (turn.sender.kind === "birth" || turn.entered.isUpgrading || turn.entered.isRestarting) return undefined;
    if (owner !== undefined && this.#hasErasedOwner(turn, list, owner)) return undefined;
    noteListsRead(turn);
    return findMissing(stored, owner === undefined ? "" : prefixBelow(list.kind, owner), (name) => {
      const fate = turn.entered.findByName(name, turn.state.keyed!)?.fate ?? "kept";
      return fate !== "kept" || this.#staged?.get(list)?.get(name) !== undefined;
    });
  }

  /** Only a message that cannot act on them gets rows of a list that lacks keys. Returns whether it does. */
  #admitIncomplete(turn: ActiveTurn, id: string, owner: string | undefined): boolean {
    const missing = this.#findMissing(turn, this.#kinds.lists.get(id)!, owner);
    if (missing !== undefined && !turn.request.onlyReads) throw listIncomplete(id, missing);
    return missing !== undefined;
  }

  count(turn: ActiveTurn, id: string, owner: string | undefined, group: string): number {
    const { sources } = this.#storedRows(turn, id, owner);
    this.requireAllKeys(turn, id, owner);
    return countRows(sources, group);
  }

  sources(turn: ActiveTurn, id: string, query: PageQuery): PageSources {
    const sources = this.#sourcesOfPage(turn, id, query);
    return this.#admitIncomplete(turn, id, query.owner) ? { ...sources, isStale: true } : sources;
  }

  #sourcesOfPage(turn: ActiveTurn, id: string, query: PageQuery): PageSources {
    const rows = this.#storedRows(turn, id, query.owner);
    if (rows.isComplete || rows.isStale === true) return rows;
    const list = this.#kinds.lists.get(id)!;
    const page = new ComputedPage(turn, this.#freshRows(turn), this.passes.wantedGroups, list, query);
    const computed = page.sources(() => this.#withStaged(turn, list, [storedList(turn.state, id)]));
    if (computed === undefined) throw waitForRebuild(turn, list, query.owner);
    return computed;
  }

  /** A selection looks at the values of all rows in its range, so it also waits for a rebuild that keeps the groups. */
  #rowsToScan(turn: ActiveTurn, id: string, owner: string | undefined): ScanSources {
    const rows = this.#storedRows(turn, id, owner);
    if (!rows.isComplete && rows.isStale !== true) throw waitForRebuild(turn, this.#kinds.lists.get(id)!, owner);
    this.#admitIncomplete(turn, id, owner);
    return rows;
  }

  /** Postpones the turn unless at least the groups are right, or it may read stale rows. */
  #storedRows(turn: ActiveTurn, id: string, owner: string | undefined): ReadableRows {
    if (turn.code.pureCode !== undefined)
      throw listRefused(`${turn.code.pureCode} cannot read the list ${id}`, "Read the list in a handler.");
    const list = this.#kinds.lists.get(id);
    // A suspended call may still hold a group of an earlier version of the app.
    if (list === undefined || list.isGlobal !== (owner === undefined))
      throw listRefused(
        `the list ${id} no longer exists as it was when its group was chosen`,
        "Call the handler again.",
      );
    if (!this.#isIndexed) throw waitFor(turn, { kind: "list" }, `a standby cannot read the list ${id}`);
    const stored = storedList(turn.state, id);
    const copies = [...(stored.copies?.values() ?? [])];
    const prefix = owner === undefined ? "" : prefixBelow(list.kind, owner);
    const isDone = this.passes.requireDone(stored.rebuild, list, prefix);
    // The first turn of a process cannot wait, because the rebuild comes after it.
    if (turn.sender.kind === "birth") {
      const isRight = isDone && !this.review.suspectsRows(list);
      const own = isRight ? this.stored.sourcesOf(turn, [stored]) : this.#sourcesAtStart(turn, list, prefix);
      return complete([...own, ...this.stored.sourcesOf(turn, copies)]);
    }
    // The upgrade of a waking key cannot wait either, because the rebuild may be waiting for it.
    if (turn.entered.isUpgrading) {
      // This ends a batch of the pass, so the next upgrade that reads a list sees the new rows of this key.
      turn.keys!.adopt(turn, turn.entered.currentKey!);
      // Computing all rows for each of their own keys would take quadratic time.
      const ofCode =
        stored.comparison?.holds === "entrants" && turn.entered.currentPath(this.#kinds)?.kind !== list.kind;
      const isCompared = !ofCode || this.passes.requireDone(stored.comparison, list, prefix);
      if (isCompared && (isDone || stored.rebuild!.isForUpgrade === true))
        return complete(this.stored.sourcesOf(turn, [stored]));
      return complete([this.#computeNow(turn, list, prefix, () => this.stored.names.withPrefix(list.kind, prefix))]);
    }
    if (owner !== undefined && this.#hasErasedOwner(turn, list, owner)) return complete([]);
    const isStale = this.staleReads.admit(turn, list, owner);
    if (!isStale) this.#requireRightGroups(turn, list, owner, isDone);
    const sources = this.#withStaged(turn, list, [stored, ...copies]);
    return { sources, areStored: true, staged: this.#staged?.get(list), isComplete: isDone, isStale };
  }

  /** `isDone`: no rebuild has yet to reach a key of the owner. */
  #requireRightGroups(turn: ActiveTurn, list: DeclaredList, owner: string | undefined, isDone: boolean): void {
    const { id } = list;
    const stored = storedList(turn.state, id);
    // The keys of other parts are out of reach, and their rows are sent anew.
    if (!isDone && (!keepsGroups(stored) || stored.copies !== undefined)) throw waitForRebuild(turn, list, owner);
    if (stored.comparison?.awaitsSample === true) throw waitForComparison(turn, list, sampleTopic(id));
    // A turn that writes could decide on a row that `upgraded` or an edited helper has outdated.
    if (stored.comparison?.holds !== undefined && !turn.request.onlyReads) this.#requireCompared(turn, list, owner);
    const [part] = incompleteParts(turn.state, stored);
    if (part !== undefined)
      throw waitFor(turn, { kind: "list", topic: listTopic(id) }, `the list ${id} waits for the rows of part ${part}`);
  }

  /** Postpones the turn until the keys of the owner are compared. */
  #requireCompared(turn: ActiveTurn, list: DeclaredList, owner: string | undefined): void {
    const prefix = owner === undefined ? "" : prefixBelow(list.kind, owner);
    const { comparison } = storedList(turn.state, list.id);
    if (!this.passes.requireDone(comparison, list, prefix))
      throw waitForComparison(turn, list, listTopic(list.id, prefix));
  }

  #withStaged(turn: ActiveTurn, list: DeclaredList, tables: readonly NumberedRows[]): RowSource[] {
    const sources = this.stored.sourcesOf(turn, tables);
    const staged = this.#staged?.get(list);
    return staged === undefined ? sources : staged.over(sources);
  }

  /** Whether a direct call that has returned has erased the owner. A handler that has called `erase()` itself can still read its lists. */
  #hasErasedOwner({ entered, state }: ActiveTurn, { kind }: DeclaredList, owner: string): boolean {
    if (entered.erasedNames === undefined) return false;
    const name = this.#kinds.nameOf({ kind: kind.owner!, params: [owner] });
    return entered.findByName(name, state.keyed!)?.isErasedByCall === true;
  }

  #sourcesAtStart(turn: ActiveTurn, list: DeclaredList, prefix: string): RowSource[] {
    const { names } = this.stored;
    const stored = storedList(turn.state, list.id);
    if ((stored.rebuild !== undefined && stored.rebuild.isForUpgrade !== true) || this.review.suspectsCode(list))
      return [this.#computeNow(turn, list, prefix, () => names.withPrefix(list.kind, prefix))];
    const awake = this.#computeNow(turn, list, prefix, () => names.awake.withPrefix(list.kind, prefix));
    return [awake, ...this.stored.sourcesOnDisk(turn, [stored])];
  }

  #computeNow(turn: ActiveTurn, list: DeclaredList, prefix: string, names: () => Iterable<string>): RowSource {
    const compute = (): RowSource => computedRows(() => this.#rowsOfKeys(turn, list, names()));
    return this.#computed.getOrInsert(turn, new Map()).getOrInsertComputed(`${list.id} ${prefix}`, compute);
  }

  *#rowsOfKeys(turn: ActiveTurn, list: DeclaredList, names: Iterable<string>): Iterable<StoredRows> {
    const { stored } = this;
    for (const name of names) {
      if (stored.isBeingErased(turn.state, name)) continue;
      const sleeper = turn.state.keyed!.has(name) ? undefined : stored.sleepers.find(name);
      const key = sleeper === undefined ? stored.keyOf(turn.state, name) : stored.copyOf(turn, sleeper);
      if (key instanceof MaceKenError) throw key;
      const rows = key && tryComputeRows(turn, list, key);
      // The rebuild reports the key and leaves it out. Only a start with a new function is refused, as after its sample.
      if (!(rows instanceof MaceKenError)) yield rows ?? [];
      else if (turn.sender.kind === "birth" && this.review.isEdited(list)) throw rows;
    }
  }

  #rowsBeforeTurn(turn: ActiveTurn, { id }: DeclaredList, { name, state, copy }: EnteredKey): StoredRows | undefined {
    const stored = storedList(turn.state, id);
    if (state === "awake") return stored.rows.get(name!);
    return rowsOfSleeper(this.stored.sleepers.store, stored, copy!.sleeper.rows);
  }
}

interface ReadableRows extends ScanSources, PageSources {
  /** False if a rebuild has yet to give some of the rows their new values or their new order. */
  readonly isComplete: boolean;
}

function complete(sources: readonly RowSource[]): ReadableRows {
  return { sources, isComplete: true };
}

/** Whether the list is being rebuilt, and its stored rows are in the right groups all the same. */
function keepsGroups({ rebuild }: StoredList): boolean {
  return rebuild?.outdated !== undefined;
}

function waitForRebuild(turn: ActiveTurn, { id, kind }: DeclaredList, owner: string | undefined): MaceKenError {
  const topic = listTopic(id, owner === undefined ? "" : prefixBelow(kind, owner));
  const { reason } = storedList(turn.state, id).rebuild!;
  return waitFor(turn, { kind: "list", topic }, `the list ${id} is being rebuilt, because ${reason}`);
}

function waitForComparison(turn: ActiveTurn, { id }: DeclaredList, topic: string): MaceKenError {
  const { reason } = storedList(turn.state, id).comparison!;
  return waitFor(turn, { kind: "list", topic }, `the list ${id} is being compared with its keys, because ${reason}`);
}

/** Whether the key has to wait for the comparison of a unique list before it enters a group. */
function isHeldFor(list: DeclaredList, { comparison }: StoredList, key: ListedKey): boolean {
  return comparison?.holds !== undefined && isAheadOf(comparison, list, key);
}

interface KeyInLists {
  readonly lists: readonly DeclaredList[];
  readonly key: ListedKey;
  /** False if the turn ends or erases the key, which then has no rows. */
  readonly isKept: boolean;
}

function groupText(id: string, owner: string | undefined, group: readonly unknown[]): string {
  const refuse = (what: string): Error =>
    new MaceKenError("MK_USAGE", `the list ${id} was asked for ${what}`, {
      remedy: "Pass the values that the list's function returns as `group`.",
    });
  return encodeGroup(owner, group, refuse);
}

/** It says neither the value nor the key that has it. */
function notUnique({ id }: DeclaredList): Rejection {
  return new Rejection(`another key already has this value in the list ${id}`, { code: "MK_NOT_UNIQUE", list: id });
}
