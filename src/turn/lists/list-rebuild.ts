/**
 * Backfills lists that are new or may have changed. The first turn of a process decides which, and later turns compute the rows of a
 * batch of keys each, in the order of their names. The progress is stored, so a crash is only a delay. An owner whose list
 * somebody wants to read goes first.
 */
import { MaceKenError, stackOf } from "../../base/error.ts";
import { hash53 } from "../../base/hash.ts";
import { upkeepService } from "../../base/service-key.ts";
import { Writer } from "../../codec/writer.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { type DeclaredList, prefixBelow } from "../../service/kinds.ts";
import type { ListDefinition } from "../../service/list.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import { mustWait } from "../running/postponing.ts";
import type { Rebuild, StoredList } from "../state/key-tables.ts";
import type { NodeState } from "../state/node-state.ts";
import { afterAll } from "../state/sorted-texts.ts";
import { isReplicated, planRequests, sendRequests, sendToFirstPart, startWithEmptyCopies } from "./global-rows.ts";
import { batchCost, costOfKey } from "./batches.ts";
import { newTable, tablesOf } from "./row-entries.ts";
import { areSameRows, computeRows, type ListedKey, rowsIn } from "./row-format.ts";
import { storedList, type StoredLists } from "./stored-lists.ts";

/** At each start, the rows of this many keys of each list are compared with the function, whose helpers may have changed. */
const sampleSize = 1_000;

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
    // The first data of format 5 have no numbers.
    for (const rows of tablesOf(state)) if (rows.table === undefined) touch(rows).table = newTable(state).table;
    for (const list of declared.values()) {
      const source = hashOfFunction(list.definition);
      const stored = lists.get(list.id);
      // The groups of a global list could be taken for those of an owner, so its rows never stay when that changes.
      if (stored?.isGlobal !== list.isGlobal) {
        const made: StoredList = { source, isGlobal: list.isGlobal, ...newTable(state) };
        lists.set(list.id, made);
        if (isBirth) startWithEmptyCopies(state, made);
        else this.#beginEdited(turn, list, "it is new");
      } else if (stored.source !== source) {
        touch(stored).source = source;
        this.#beginEdited(turn, list, "its function has changed");
      } else if (stored.hasFailed === true) this.begin(turn, list, "its function threw during the last rebuild");
      planRequests(state, lists.get(list.id)!);
    }
  }

  #beginEdited(turn: ActiveTurn, list: DeclaredList, reason: string): void {
    this.#edited.add(list);
    this.begin(turn, list, reason);
  }

  /** At the end of that turn. Errors: MK_LIST_FAILED if a function that is new in this process throws. */
  checkSamples(turn: ActiveTurn): void {
    for (const list of this.#lists.kinds.lists.values())
      if (this.#sampleDiffers(turn, list)) this.begin(turn, list, "its function returns other rows than are stored");
  }

  /** During a rebuild only the keys count that it has already done, because it will not come back to them. */
  #sampleDiffers(turn: ActiveTurn, list: DeclaredList): boolean {
    const { rows, rebuild } = storedList(turn.state, list.id);
    const names = this.#lists.names.awake;
    const stride = Math.ceil(names.count(list.kind) / sampleSize);
    let differs = false;
    let at = 0;
    for (const name of names.all(list.kind)) {
      const key = at++ % stride === 0 ? this.#lists.keyOf(turn.state, name) : undefined;
      if (key === undefined) continue;
      const isDone = rebuild === undefined || name <= rebuild.after || isDoneAhead(list, rebuild, key);
      try {
        const computed = computeRows(turn, list, key);
        differs ||= isDone && !areSameRows(computed, rows.get(name));
      } catch (error) {
        if (!(error instanceof MaceKenError) || this.#edited.has(list)) throw error;
        // The rebuild reports the key. A function that has been running before must not keep the node from starting.
        differs ||= isDone;
      }
    }
    return differs;
  }

  /** Starts the rebuild of a list, or starts it again. The caller makes sure that `step` is called. */
  begin(turn: ActiveTurn, list: DeclaredList, reason: string): void {
    const stored = storedList(turn.state, list.id);
    const keys = this.#lists.names.count(list.kind);
    if (stored.hasFailed === true) delete touch(stored).hasFailed;
    if (keys === 0 && !isReplicated(turn.state, stored)) return;
    touch(stored).rebuild = { reason, after: "", ahead: new Map() };
    const message = `the list ${list.id} is rebuilt from ${keys === 1 ? "1 key" : `${keys} keys`}, because ${reason}`;
    if (keys > 0) turn.outputs.note({ level: "info", message, fields: undefined });
  }

  // ---- later turns

  /** Whether the rows of these keys are complete. If not, their owner moves to the front. `prefix`: empty for all keys. */
  requireDone(state: NodeState, list: DeclaredList, prefix: string): boolean {
    const { rebuild } = storedList(state, list.id);
    if (rebuild === undefined) return true;
    if (prefix === "") return false;
    const [next] = this.#keysLeft(list, rebuild, prefix);
    if (next === undefined) return true;
    this.#wanted.set(list, (this.#wanted.get(list) ?? new Set<string>()).add(prefix));
    return false;
  }

  #keysLeft(list: DeclaredList, { after, ahead }: Rebuild, prefix: string): Iterable<string> {
    const afterOfOwner = ahead.get(prefix) ?? "";
    return this.#lists.names.withPrefix(list.kind, prefix, afterOfOwner > after ? afterOfOwner : after);
  }

  hasWork({ lists }: NodeState): boolean {
    return [...(lists?.values() ?? [])].some(
      ({ rebuild, partsToAsk }) => rebuild !== undefined || partsToAsk !== undefined,
    );
  }

  /** Does one turn's share of the work. */
  step(turn: ActiveTurn): void {
    const { state } = turn;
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
  }

  #stepOfOwner(turn: ActiveTurn, list: DeclaredList, rebuild: Rebuild, prefix: string): void {
    const last = this.#rebuildBatch(turn, list, this.#keysLeft(list, rebuild, prefix));
    rebuild.ahead.set(prefix, last ?? afterAll);
    // An owner that is not done goes to the end, so that a large one does not hold up the small ones.
    const prefixes = this.#wanted.get(list)!;
    prefixes.delete(prefix);
    if (last === undefined) turn.outputs.endsPostponement = true;
    else prefixes.add(prefix);
  }

  #stepInOrder(turn: ActiveTurn, list: DeclaredList, rebuild: Rebuild): void {
    const { state } = turn;
    const stored = storedList(state, list.id);
    const part = isReplicated(state, stored) ? state.part!.index : undefined;
    if (part !== undefined && rebuild.after === "") sendToFirstPart(turn, ["begin", list.id, part, stored.source]);
    const last = this.#rebuildBatch(turn, list, this.#keysLeft(list, rebuild, ""));
    if (last !== undefined) {
      touch(rebuild).after = last;
      return;
    }
    delete touch(stored).rebuild;
    turn.outputs.endsPostponement = true;
    if (part !== undefined) sendToFirstPart(turn, ["end", list.id, part]);
  }

  /** Writes the rows of the first of these keys. Returns the name of the last one that it has done, or undefined if none is left. */
  #rebuildBatch(turn: ActiveTurn, list: DeclaredList, names: Iterable<string>): string | undefined {
    turn.ports.watch?.begins(upkeepService, `rebuild ${list.id}`);
    const failures: MaceKenError[] = [];
    let cost = 0;
    let last: string | undefined;
    for (const name of names) {
      turn.ports.rebuilds?.({ list: list.id, name });
      cost += costOfKey(this.#rebuildKey(turn, list, name, failures));
      if (cost < batchCost) continue;
      last = name;
      break;
    }
    turn.ports.rebuilds?.(undefined);
    if (failures.length > 0) noteFailures(turn, list, failures);
    return last;
  }

  /** Returns the number of rows. A key for which the function fails gets none, so that one key does not keep the whole list from its readers. */
  #rebuildKey(turn: ActiveTurn, list: DeclaredList, name: string, failures: MaceKenError[]): number {
    try {
      const key = this.#lists.keyOf(turn.state, name);
      const rows = key && computeRows(turn, list, key);
      this.#lists.write(turn, list, name, rows, true);
      return rowsIn(rows).length;
    } catch (error) {
      if (!(error instanceof MaceKenError) || mustWait(error)) throw error;
      failures.push(error);
      this.#lists.write(turn, list, name, undefined);
      return 0;
    }
  }
}

/** Whether a reader has moved the key's owner to the front, and the rebuild has come past the key there. */
function isDoneAhead({ kind, isGlobal }: DeclaredList, { ahead }: Rebuild, { name, params }: ListedKey): boolean {
  return !isGlobal && name <= (ahead.get(prefixBelow(kind, params[0]!)) ?? "");
}

function noteFailures({ state, outputs }: ActiveTurn, list: DeclaredList, failures: readonly MaceKenError[]): void {
  touch(storedList(state, list.id)).hasFailed = true;
  const missing = failures.length === 1 ? "This key is" : `This key and ${failures.length - 1} more are`;
  outputs.note({
    level: "error",
    message: `${String(failures[0])}. ${missing} missing from the list until the function is repaired`,
    fields: { stack: stackOf(failures[0]) },
  });
}

/** A hash of the text of a list's function. White space does not count, so that a formatter starts no rebuild. */
export function hashOfFunction({ entry }: ListDefinition): string {
  const writer = new Writer();
  writer.string(Function.prototype.toString.call(entry).replace(/\s+/g, ""));
  return hash53(writer.view()).toString(36);
}
