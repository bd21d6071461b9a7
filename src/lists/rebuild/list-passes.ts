/**
 * Knows what the pass over the keys (keys/pass/list-pass.ts) has yet to do for each list, and what comes first. Rebuilds and comparisons are
 * stored, so a crash is only a delay. The wishes of readers are not: after a restart, they ask again.
 */
import { touch } from "../../heap/changes/barrier.ts";
import type { DeclaredList, KindDefinition } from "../../service/kinds.ts";
import { type Slice, slices } from "../../service/list.ts";
import { sampleTopic } from "../rows/batches.ts";
import { nextGeneration, orderOf } from "../rows/generations.ts";
import { isReplicated } from "../rows/global-rows.ts";
import { forgetMissing } from "../rows/missing-keys.ts";
import { doneUpTo, storedList, type StoredLists, wasComplete } from "../rows/stored-lists.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import type { Comparison, PassCursor, StoredList } from "../../turn/state/key-tables.ts";
import { WantedGroups } from "./wanted-groups.ts";

/** Why the rows of a list may have changed, beyond what a rebuild expects. */
export interface Doubt {
  readonly reason: string;
  readonly holds?: Comparison["holds"];
  /** A change of the rows is unlikely, so the start takes no larger sample. */
  readonly isSlight?: boolean;
  /** Given if `upgraded` is the reason: the first slice that it might change. */
  readonly suspected?: Slice;
}

export const upgradedChangesRows = "`upgraded` changes its rows";

export class ListPasses {
  /** The prefixes of the owners for which readers wait, in the order of their next batches. The empty prefix stands for all keys. */
  readonly wantedOwners = new Map<KindDefinition, Set<string>>();
  readonly wantedGroups = new WantedGroups();
  readonly #lists: StoredLists;

  constructor(lists: StoredLists) {
    this.#lists = lists;
  }

  /** Starts the rebuild of a list, or starts it again. `slice`: the first that may have changed. The caller schedules the pass. */
  rebuild(turn: ActiveTurn, list: DeclaredList, reason: string, slice: Slice = "group", isForUpgrade = false): void {
    const stored = storedList(turn.state, list.id);
    const keys = this.#lists.names.count(list.kind);
    const hasRightRows = isForUpgrade && (stored.rebuild === undefined || stored.rebuild.isForUpgrade === true);
    const outdated = firstOf([slice, pendingSlice(stored)])!;
    forgetMissing(stored);
    if (keys === 0 && !isReplicated(turn.state, stored)) return;
    touch(stored).rebuild = {
      reason,
      after: "",
      ahead: new Map(),
      ...(outdated !== "group" && { outdated }),
      groupGeneration: nextGeneration(turn.state),
      ...(slice === "row" && outdated === "order" && { continuesOrder: orderOf(stored.rebuild)! }),
      ...(wasComplete(stored) && { hasOldRows: true }),
      ...(hasRightRows && { isForUpgrade: true }),
      ...(stored.rebuild?.hasMoved === true && { hasMoved: true }),
    };
    if (outdated === "group") endComparison(turn, list);
    this.#announce(turn, list, "rebuilt from", reason);
  }

  /** Rebuilds the keys that the list's comparison has yet to reach. `changed`: the first slice that `upgraded` has changed so far. */
  rebuildRest(turn: ActiveTurn, list: DeclaredList, changed: Slice): void {
    const stored = storedList(turn.state, list.id);
    const { after, ahead, doneCount = 0, suspected = "group" } = stored.comparison!;
    const hasLeftOut = stored.hasFailed === true || stored.hasUncomparedKeys === true;
    // Part 0 needs all rows again, and an earlier rebuild may be further behind.
    const continues = !hasLeftOut && stored.rebuild === undefined && !isReplicated(turn.state, stored);
    this.rebuild(turn, list, upgradedChangesRows, firstOf([suspected, changed]), true);
    const { rebuild } = stored;
    if (!continues || rebuild === undefined) return;
    Object.assign(rebuild, { after, doneCount, ahead: new Map([...rebuild.ahead, ...ahead]) });
  }

  /** Starts the comparison of a list, or starts it again, unless a rebuild that has yet to begin makes it needless. */
  compare(turn: ActiveTurn, list: DeclaredList, doubt: Doubt): void {
    const { reason, holds: newHolds, suspected: newSlice } = doubt;
    const stored = storedList(turn.state, list.id);
    const { rebuild, comparison: earlier } = stored;
    const holds = earlier?.holds === "writers" ? "writers" : (newHolds ?? earlier?.holds);
    // Starting again would make those owners wait once more that the earlier comparison has done.
    if (doubt.isSlight === true && newHolds === undefined && earlier?.holds !== undefined && hasBegun(earlier)) {
      touch(earlier).nextReason = reason;
      return;
    }
    if (stored.hasUncomparedKeys === true) delete touch(stored).hasUncomparedKeys;
    if (rebuild !== undefined && !hasBegun(rebuild) && (rebuild.outdated === undefined || holds === undefined)) return;
    const awaitsSample = newHolds === "writers" || earlier?.awaitsSample === true;
    const suspected = firstOf([newSlice, earlier?.holds === "writers" ? (earlier.suspected ?? "group") : undefined]);
    touch(stored).comparison = {
      reason,
      after: "",
      ahead: new Map(),
      ...(holds !== undefined && { holds }),
      ...(suspected !== undefined && suspected !== "group" && { suspected }),
      ...(awaitsSample && { awaitsSample }),
    };
    if (rebuild === undefined) this.#announce(turn, list, "compared with", reason);
  }

  #announce({ outputs }: ActiveTurn, { id, kind }: DeclaredList, action: string, reason: string): void {
    const keys = this.#lists.names.count(kind);
    const message = `the list ${id} is ${action} ${keys === 1 ? "1 key" : `${keys} keys`}, because ${reason}`;
    if (keys > 0) outputs.note("info", message);
  }

  /** Whether the cursor has passed these keys. If not, their owner moves to the front. `prefix`: empty for all keys. */
  requireDone(cursor: PassCursor | undefined, { kind }: DeclaredList, prefix: string): boolean {
    if (cursor === undefined) return true;
    if (prefix !== "") {
      const [next] = this.#lists.names.withPrefix(kind, prefix, doneUpTo(cursor, prefix), () => {});
      if (next === undefined) return true;
    }
    this.wantedOwners.getOrInsert(kind, new Set()).add(prefix);
    return false;
  }
}

export function endComparison({ state, outputs }: ActiveTurn, { id }: DeclaredList): void {
  const stored = storedList(state, id);
  if (stored.comparison === undefined) return;
  const { nextReason } = stored.comparison;
  if (nextReason === undefined) delete touch(stored).comparison;
  else touch(stored).comparison = { reason: nextReason, after: "", ahead: new Map() };
  outputs.signal("list", sampleTopic(id));
}

export function hasBegun({ after, ahead }: PassCursor): boolean {
  return after !== "" || [...ahead.values()].some((name) => name !== "");
}

export function firstOf(candidates: readonly (Slice | undefined)[]): Slice | undefined {
  return slices.find((slice) => candidates.includes(slice));
}

/** The first slice that an unfinished rebuild has yet to correct. */
export function pendingSlice({ rebuild, hasFailed }: StoredList): Slice | undefined {
  return hasFailed === true ? "group" : rebuild && (rebuild.outdated ?? "group");
}
