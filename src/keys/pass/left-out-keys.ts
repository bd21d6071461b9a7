/** Collects what has failed in one batch of a pass, and reports it once for each list. The next start tries those keys again. */
import type { MaceKenError } from "../../base/error.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { DeclaredList } from "../../service/kinds.ts";
import { noteMissing } from "../../lists/rows/missing-keys.ts";
import { reportLeftOut, storedList } from "../../lists/rows/stored-lists.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";

interface MissingKeys {
  readonly names: Set<string>;
  /** The error of the first key, and what has caused it. */
  readonly error: MaceKenError;
  readonly toRepair: "key" | "function";
}

export class LeftOutKeys {
  readonly #missing = new Map<DeclaredList, MissingKeys>();
  readonly #damage: [list: DeclaredList, error: MaceKenError, first: string, last: string][] = [];
  readonly #uncompared = new Map<DeclaredList, MaceKenError>();

  /** The key gets no rows in the list. */
  add(list: DeclaredList, name: string, error: MaceKenError, toRepair: MissingKeys["toRepair"]): void {
    this.#missing.getOrInsert(list, { names: new Set(), error, toRepair }).names.add(name);
  }

  hasFailed(list: DeclaredList, name: string): boolean {
    return this.#missing.get(list)?.names.has(name) === true;
  }

  /** The keys with the names from `first` to `last` may be in a damaged block, and keep the rows that they have. */
  addDamage(list: DeclaredList, error: MaceKenError, first: string, last: string): void {
    this.#damage.push([list, error, first, last]);
  }

  addUncompared(list: DeclaredList, error: MaceKenError): void {
    if (!this.#uncompared.has(list)) this.#uncompared.set(list, error);
  }

  report(turn: ActiveTurn): void {
    const { state, outputs } = turn;
    for (const [{ id }, { names, error, toRepair }] of this.#missing) {
      const keys = names.size === 1 ? "This key is" : `This key and ${names.size - 1} more are`;
      for (const name of names) noteMissing(turn, id, name);
      reportLeftOut(turn, error, `${keys} missing from the list ${id} until the ${toRepair} is repaired`);
    }
    const reported = new Set<DeclaredList>();
    for (const [list, error, first, last] of this.#damage) {
      if (storedList(state, list.id).rebuild === undefined) {
        this.addUncompared(list, error);
        continue;
      }
      noteMissing(turn, list.id, first, last);
      if (!reported.has(list))
        reportLeftOut(turn, error, `The rebuild of the list ${list.id} has left out the keys that sleep there`);
      reported.add(list);
    }
    for (const [{ id }, error] of this.#uncompared) {
      const stored = storedList(state, id);
      if (stored.hasUncomparedKeys === true) continue;
      touch(stored).hasUncomparedKeys = true;
      const message = `${String(error)}. Such keys keep their rows in the list ${id}, and the next start compares it again`;
      outputs.note("warn", message);
    }
  }
}
