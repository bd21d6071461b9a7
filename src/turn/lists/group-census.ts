/** For the trial of an upgrade, which runs no rebuild: finds the unique lists that would have duplicates. It keeps a hash of each group. */
import { MaceKenError } from "../../base/error.ts";
import { hash53 } from "../../base/hash.ts";
import { Writer } from "../../codec/writer.ts";
import type { DeclaredList } from "../../service/kinds.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import type { StoredRows } from "../state/key-tables.ts";
import type { NodeState } from "../state/node-state.ts";
import { groupOfRow, rowsIn } from "../rows/row-format.ts";
import { storedList, type StoredLists, tryComputeRows } from "../rows/stored-lists.ts";

const scratch = new Writer();

export class GroupCensus {
  /** By the ID of a list: how many keys are in a group that another key has too. */
  readonly duplicates = new Map<string, number>();
  readonly #groups = new Map<DeclaredList, Set<number>>();

  /** Counts the keys that are awake, with the rows that a rebuild would give them. */
  constructor(turn: ActiveTurn, lists: StoredLists) {
    for (const list of lists.kinds.lists.values()) {
      if (!list.definition.isUnique) continue;
      this.#groups.set(list, new Set());
      for (const name of lists.names.awake.all(list.kind)) {
        const key = lists.keyOf(turn.state, name);
        const rows = key && tryComputeRows(turn, list, key);
        if (!(rows instanceof MaceKenError)) this.#add(list, rows);
      }
    }
  }

  /** Counts a key that has woken in the open turn. */
  addWoken(state: NodeState, name: string): void {
    for (const list of this.#groups.keys()) this.#add(list, storedList(state, list.id).rows.get(name));
  }

  #add(list: DeclaredList, rows: StoredRows | undefined): void {
    const seen = this.#groups.get(list)!;
    const hashes = rowsIn(rows).map((row) => hashOf(groupOfRow(row)));
    if (hashes.some((hash) => seen.has(hash))) this.duplicates.set(list.id, (this.duplicates.get(list.id) ?? 0) + 1);
    for (const hash of hashes) seen.add(hash);
  }
}

function hashOf(group: string): number {
  scratch.reset();
  scratch.string(group);
  return hash53(scratch.view());
}
