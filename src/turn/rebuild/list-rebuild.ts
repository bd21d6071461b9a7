/**
 * Backfills lists that are new or may have changed. The first turn of a process decides which, and later turns compute
 * the rows of a batch of keys each, in the order of their names. The progress is stored, so a crash is only a delay. An
 * *owner* (the key above the listed keys, such as an organisation above its tickets) goes first if somebody wants to
 * read its list.
 */
import { hash53 } from "../../base/hash.ts";
import { Writer } from "../../codec/writer.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { DeclaredList } from "../../service/kinds.ts";
import type { ListDefinition } from "../../service/list.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { waitForDisk } from "../running/needs.ts";
import type { Rebuild, StoredList } from "../state/key-tables.ts";
import type { NodeState } from "../state/node-state.ts";
import { afterAll } from "../state/sorted-texts.ts";
import { isSearching, searchBatch, searchFrom } from "../rows/duplicates.ts";
import { nextGeneration, noteMoveOfAll } from "../rows/generations.ts";
import {
  isReplicated,
  planRequests,
  sendRequests,
  sendToFirstPart,
  startWithEmptyCopies,
} from "../rows/global-rows.ts";
import { findChangedLists } from "./list-samples.ts";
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

  constructor(lists: StoredLists) {
    this.#lists = lists;
  }

  // ---- the first turn of a process

  /** Before code of the program runs: gives the state the lists of the app. */
  declare(turn: ActiveTurn, isBirth: boolean): void {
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
      const source = hashOfFunction(list.definition);
      const stored = lists.get(list.id);
      // The groups of a global list could be taken for those of an owner, so its rows never stay when that changes.
      if (stored?.isGlobal !== list.isGlobal) {
        const made: StoredList = { source, isGlobal: list.isGlobal, ...newTable(state) };
        lists.set(list.id, made);
        if (isBirth) startWithEmptyCopies(state, made);
        else this.#beginNew(turn, list, made);
      } else if (stored.source !== source) {
        touch(stored).source = source;
        this.#beginEdited(turn, list, "its function has changed");
      } else if (stored.hasFailed === true) this.begin(turn, list, "its last rebuild failed for some keys");
      planRequests(state, lists.get(list.id)!);
      reviewDuplicates(list, lists.get(list.id)!);
    }
  }

  /** A cursor or loop from before the list existed has its position from another list, even if that had the same name. */
  #beginNew(turn: ActiveTurn, list: DeclaredList, stored: StoredList): void {
    noteMoveOfAll(stored, nextGeneration(turn.state));
    this.#beginEdited(turn, list, "it is new");
  }

  #beginEdited(turn: ActiveTurn, list: DeclaredList, reason: string): void {
    this.#edited.add(list);
    this.begin(turn, list, reason);
  }

  /** Whether the list's function is new in this process. */
  isEdited(list: DeclaredList): boolean {
    return this.#edited.has(list);
  }

  /** At the end of that turn. Errors: MK_LIST_FAILED if a function that is new in this process throws. */
  checkSamples(turn: ActiveTurn): void {
    for (const kind of this.#lists.kinds.all.values())
      for (const list of kind.lists.length === 0 ? [] : findChangedLists(turn, this.#lists, kind, this.#edited))
        this.begin(turn, list, "its function returns other rows than are stored");
  }

  /** Starts the rebuild of a list, or starts it again. The caller makes sure that `step` is called. */
  begin(turn: ActiveTurn, list: DeclaredList, reason: string, isForUpgrade = false): void {
    const stored = storedList(turn.state, list.id);
    const keys = this.#lists.names.count(list.kind);
    const hasRightRows = isForUpgrade && (stored.rebuild === undefined || stored.rebuild.isForUpgrade === true);
    if (stored.hasFailed === true) delete touch(stored).hasFailed;
    if (keys === 0 && !isReplicated(turn.state, stored)) return;
    touch(stored).rebuild = {
      reason,
      after: "",
      ahead: new Map(),
      generation: nextGeneration(turn.state),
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
    if (list.definition.isUnique) searchFrom(stored, "");
    turn.outputs.signal("list", listTopic(list.id));
    if (part !== undefined) sendToFirstPart(turn, ["end", list.id, part, rebuild.hasMoved === true]);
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

// The texts of compile/module/catch-guard.ts without white space. A bundler may choose other names, quotes and semicolons.
const catchGuardStart =
  /\{(?:const|let|var)[\w$]+=typeof__macekenBarrier===?["'`]object["'`]&&__macekenBarrier\.g;try\{/g;
const catchGuardEnd = /\}finally\{[\w$]+&&__macekenBarrier\.t\([\w$]+\);?\}\}/g;

/**
 * A hash of the text of a list's function, and of `unique`. White space and catch guards do not count, so that neither a formatter nor
 * the compiler starts a rebuild.
 */
export function hashOfFunction({ entry, isUnique }: ListDefinition): string {
  const writer = new Writer();
  const text = Function.prototype.toString.call(entry).replace(/\s+/g, "");
  writer.string(text.replace(catchGuardStart, "").replace(catchGuardEnd, ""));
  if (isUnique) writer.string("unique");
  return hash53(writer.view()).toString(36);
}
