/**
 * For the trial of an upgrade, which runs no rebuild: counts the keys in the groups of lists. That shows which unique lists would have
 * duplicates, and who would wait for a rebuild. It keeps only hashes of groups and names.
 */
import { MaceKenError } from "../base/error.ts";
import { formatName } from "../base/service-key.ts";
import type { DeclaredList } from "../service/kinds.ts";
import type { Sortable } from "../service/list.ts";
import { maxSorted } from "./rebuild/computed-pages.ts";
import { groupOfRow, hashOfText, rowsIn, areSameRows } from "./rows/row-format.ts";
import { decodeSequence } from "./rows/sortable.ts";
import { staysOpen, storedList, type StoredLists, tryComputeRows } from "./rows/stored-lists.ts";
import { activeTurn } from "../turn/running/active-turn.ts";
import type { NodeState } from "../turn/state/node-state.ts";
import type { Comparison, Sleeper } from "../turn/state/key-tables.ts";
import type { Corrections } from "./rebuild/corrections.ts";
import { isExpected } from "./rebuild/moved-rows.ts";

export const maxDuplicateExamples = 3;

export interface ListDuplicates {
  readonly list: string;
  /** How many keys are too many. */
  readonly keys: number;
  /** The first such groups, each with two of its keys. */
  readonly examples: readonly { readonly group: readonly Sortable[]; readonly keys: readonly string[] }[];
}

export interface ListWait<Cause = "groups" | "parts" | "largeGroups"> {
  readonly list: string;
  /** The groups may change, or the list is global in a node in parts, or some groups are too large to be sorted for each reader. */
  readonly cause: Cause;
  /** Whether turns that enter a group wait too, because the list is unique. */
  readonly includesWriters: boolean;
  /** The list has `staleReads`, so `readOnly` messages do not wait. */
  readonly staysOpen?: true;
  /** The keys of the largest owner whose readers wait. Absent for a global list, whose readers wait for all keys. */
  readonly keysOfOwner?: number;
  /** An estimate of that wait, from the time that the trial has taken for each key. Absent below half a second. */
  readonly seconds?: number;
}

/** The turns that a comparison holds, or "groups" if it will become a rebuild, because `upgraded` changes rows. */
export type ComparisonWait = ListWait<NonNullable<Comparison["holds"]> | "groups">;

interface UniqueGroups {
  /** The first key of each group. */
  readonly holders: Map<number, number>;
  /** The name of the second key, by the group. */
  readonly examples: Map<string, string>;
  duplicates: number;
}

interface GroupSizes {
  readonly sizes: Map<number, { keys: number; rows: number }>;
  /** The first parameters of keys in groups that are too large. */
  readonly largeOwners: Set<string>;
}

export class GroupCensus {
  readonly #state: NodeState;
  readonly #lists: StoredLists;
  readonly #corrections: Corrections;
  /** The compared lists whose rows the upgrade of a sleeper changes. */
  readonly #upgraded = new Set<DeclaredList>();
  readonly #unique = new Map<DeclaredList, UniqueGroups>();
  readonly #reordered = new Map<DeclaredList, GroupSizes>();

  /** Counts the keys that are awake. Call it in a turn. */
  constructor(state: NodeState, lists: StoredLists, corrections: Corrections) {
    this.#state = state;
    this.#corrections = corrections;
    this.#lists = lists;
    for (const list of lists.kinds.lists.values()) {
      if (list.definition.isUnique) this.#unique.set(list, { holders: new Map(), examples: new Map(), duplicates: 0 });
      else if (storedList(state, list.id).rebuild?.outdated === "order")
        this.#reordered.set(list, { sizes: new Map(), largeOwners: new Set() });
    }
    for (const name of state.keyed!.keys()) this.add(name);
  }

  /** Counts a key that is awake in the open turn, with the rows that a rebuild would give it. */
  add(name: string): void {
    for (const list of this.#lists.kinds.keyOf(name)?.kind.lists ?? []) {
      if (!this.#unique.has(list) && !this.#reordered.has(list)) continue;
      const key = this.#lists.keyOf(this.#state, name);
      const rows = key && tryComputeRows(activeTurn("counting groups"), list, key);
      if (rows === undefined || rows instanceof MaceKenError) continue;
      const groups = rowsIn(rows).map(groupOfRow);
      if (this.#unique.has(list)) addHolder(this.#unique.get(list)!, name, groups);
      else addToSizes(this.#reordered.get(list)!, list.isGlobal ? "" : key!.params[0]!, groups);
    }
  }

  /** Like `add`, for a key that the open turn has woken. */
  addWoken(sleeper: Sleeper): void {
    const turn = activeTurn("counting groups");
    const { name } = sleeper;
    this.add(name);
    for (const list of this.#lists.kinds.keyOf(name)?.kind.lists ?? []) {
      const { comparison, rebuild, rows, table } = storedList(this.#state, list.id);
      if (comparison?.holds !== "writers" || this.#upgraded.has(list)) continue;
      const change = { before: sleeper.rows.get(table), after: rows.get(name) };
      if (rebuild === undefined ? areSameRows(change.before, change.after) : isExpected(rebuild, change)) continue;
      if (this.#corrections.hasUpgradeChanged(turn, list, sleeper, change.after)) this.#upgraded.add(list);
    }
  }

  duplicates(): ListDuplicates[] {
    return [...this.#unique].flatMap(([list, found]) =>
      found.duplicates === 0
        ? []
        : [{ list: list.id, keys: found.duplicates, examples: this.#examplesOf(list, found) }],
    );
  }

  #examplesOf(list: DeclaredList, { holders, examples }: UniqueGroups): ListDuplicates["examples"] {
    const holderOf = (group: string): number => holders.get(hashOfText(group))!;
    const names = new Map(Array.from(examples.keys(), (group): [number, string[]] => [holderOf(group), []]));
    for (const name of this.#namesOf(list)) names.get(hashOfText(name))?.push(name);
    return Array.from(examples, ([group, second]) => ({
      group: decodeSequence(group).slice(list.isGlobal ? 0 : 1),
      keys: [...names.get(holderOf(group))!, second].sort().map((name) => formatName(name)),
    }));
  }

  /** `msPerKey`: about how long the pass will take for one key. */
  waits(msPerKey: number): ListWait[] {
    return this.#waitsBy((list) => this.#causeOfWait(list), msPerKey);
  }

  /** A selection waits for every rebuild. Leaves out the lists for which `waits` names all readers. */
  selectionWaits(msPerKey: number): ListWait<"selection">[] {
    return this.#waitsBy((list) => {
      if (storedList(this.#state, list.id).rebuild === undefined) return undefined;
      const cause = this.#causeOfWait(list);
      return cause === undefined || cause === "largeGroups" ? "selection" : undefined;
    }, msPerKey).map((wait) => ({ ...wait, includesWriters: false }));
  }

  /** Leaves out the lists whose readers wait for a rebuild anyway. */
  comparisonWaits(msPerKey: number): ComparisonWait[] {
    return this.#waitsBy((list) => {
      if (this.#causeOfWait(list) === "groups") return undefined;
      return this.#upgraded.has(list) ? "groups" : storedList(this.#state, list.id).comparison?.holds;
    }, msPerKey);
  }

  #waitsBy<Cause>(causeOf: (list: DeclaredList) => Cause | undefined, msPerKey: number): ListWait<Cause>[] {
    return [...this.#lists.kinds.lists.values()].flatMap((list) => {
      const cause = causeOf(list);
      const keysOfKind = this.#lists.names.count(list.kind);
      if (cause === undefined || keysOfKind === 0) return [];
      const owners = cause === "largeGroups" ? this.#reordered.get(list)!.largeOwners : undefined;
      const keys = list.isGlobal ? keysOfKind : this.#keysOfLargestOwner(list, owners);
      const seconds = Math.round((keys * msPerKey) / 1_000);
      const wait: ListWait<Cause> = {
        list: list.id,
        cause,
        includesWriters: list.definition.isUnique,
        ...(staysOpen(list, storedList(this.#state, list.id)) && { staysOpen: true }),
        ...(seconds > 0 && { seconds }),
      };
      return [list.isGlobal ? wait : { ...wait, keysOfOwner: keys }];
    });
  }

  #causeOfWait(list: DeclaredList): ListWait["cause"] | undefined {
    const { rebuild } = storedList(this.#state, list.id);
    if (rebuild === undefined) return undefined;
    if (rebuild.outdated === undefined || this.#upgraded.has(list)) return "groups";
    if (list.isGlobal && (this.#state.part?.count ?? 1) > 1) return "parts";
    return (this.#reordered.get(list)?.largeOwners.size ?? 0) > 0 ? "largeGroups" : undefined;
  }

  /** The names are in order, so the keys of one owner follow each other. */
  #keysOfLargestOwner(list: DeclaredList, waiting: ReadonlySet<string> | undefined): number {
    let lastOwner: string | undefined;
    let count = 0;
    let maxCount = 0;
    for (const name of this.#namesOf(list)) {
      const owner = this.#lists.kinds.keyOf(name)!.params[0]!;
      count = owner === lastOwner ? count + 1 : 1;
      lastOwner = owner;
      if (waiting?.has(owner) !== false) maxCount = Math.max(maxCount, count);
    }
    return maxCount;
  }

  /** The trial of the sleepers reports damage. */
  #namesOf({ kind }: DeclaredList): Iterable<string> {
    return this.#lists.names.withPrefix(kind, "", "", () => {});
  }
}

function addHolder(found: UniqueGroups, name: string, groups: readonly string[]): void {
  const { holders, examples } = found;
  const taken = groups.find((group) => holders.has(hashOfText(group)));
  for (const hash of groups.map(hashOfText)) if (!holders.has(hash)) holders.set(hash, hashOfText(name));
  if (taken === undefined) return;
  found.duplicates++;
  if (examples.size < maxDuplicateExamples && !examples.has(taken)) examples.set(taken, name);
}

/** `groups` has an entry for each row of one key. */
function addToSizes({ sizes, largeOwners }: GroupSizes, owner: string, groups: readonly string[]): void {
  const counted = new Set<number>();
  for (const hash of groups.map(hashOfText)) {
    const size = sizes.getOrInsert(hash, { keys: 0, rows: 0 });
    size.rows++;
    if (!counted.has(hash)) size.keys++;
    counted.add(hash);
    if (size.keys > maxSorted.keys || size.rows > maxSorted.rows) largeOwners.add(owner);
  }
}
