/**
 * Counts the keys of each kind and the rows of each list, for `status`, the dashboard and the metrics. A running node reads the sizes of its
 * indexes. A state that was loaded from its log has no indexes, and is scanned.
 */
import type { KernelView, KeyIndexesView } from "../../kernel/kernel-view.ts";
import { Kinds } from "../../service/kinds.ts";
import { incompleteParts } from "../../turn/lists/global-rows.ts";
import { rowsIn } from "../../turn/lists/row-format.ts";
import type { RowTable } from "../../turn/state/key-tables.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import type { ListState } from "../format/list-state.ts";
import { joinedBy } from "./merged.ts";
import type { SleepFigures } from "../format/sleep-lines.ts";
import { hasSleepFigures, mergeSleepFigures, sleepFigures } from "./sleep-figures.ts";
import { countTags } from "../../turn/keys/sleeper-work.ts";
import { spacesOf } from "../../turn/sorted/all-key-names.ts";
import { sleeperTag } from "../../turn/sorted/sleeper-format.ts";

export interface KindFigures {
  readonly name: string;
  readonly path: string;
  /** Awake and asleep. */
  readonly keys: number;
  /** Absent if none of them sleeps. */
  readonly asleep?: number;
}

export interface ListFigures extends ListState {
  /** Such as `tickets.byStatus`. */
  readonly name: string;
  readonly global: boolean;
  /** The rows of this part's own keys, without the copies that part 0 has of a global list. */
  readonly rows: number;
}

/** The first three fields are absent if the app has no kinds. */
export interface KeyFigures {
  readonly kinds?: readonly KindFigures[];
  readonly lists?: readonly ListFigures[];
  /** The stored names of erased keys below which keys are still being removed. */
  readonly erasing?: readonly string[];
  /** Absent until the node has tried to move data into sorted files. */
  readonly sleep?: SleepFigures;
}

/** How the figures of parts are merged. Only part 0 has `waitsForPart`. */
export const keyFigureRules = {
  kinds: joinedBy<KindFigures>(({ name }) => name),
  lists: joinedBy<ListFigures>(({ name }) => name),
  sleep: mergeSleepFigures,
};

/** Undefined unless the kernel runs turns on its state. */
export function indexesOf({ executor: { keyIndexes } }: KernelView): KeyIndexesView | undefined {
  return keyIndexes?.isLive === true ? keyIndexes : undefined;
}

class UnknownClass {}

/** The kinds that the app declared at its last start. They translate names, and have neither classes nor lists. */
export function storedKinds({ kinds, services }: Pick<NodeState, "kinds" | "services">): Kinds {
  let all = new Kinds([], services.keys());
  for (const { path, wasUnnamed } of kinds?.values() ?? [])
    all = all.with(path, UnknownClass, wasUnnamed ? { wasUnnamed } : {});
  return all;
}

export function keyFigures(kernel: KernelView): KeyFigures {
  if (!kernel.hasState) return {};
  const sleep = hasSleepFigures(kernel) ? { sleep: sleepFigures(kernel) } : {};
  const { kinds, lists, erasing = new Set<string>() } = kernel.state;
  // Without kinds, an erasure takes time only if it has to delete idempotency keys from the sorted files.
  if (kinds === undefined) return erasing.size === 0 ? sleep : { ...sleep, erasing: [...erasing] };
  return {
    kinds: kindFigures(kernel),
    lists: Array.from(lists?.keys() ?? [], (name) => listFigures(kernel, name)),
    erasing: [...erasing],
    ...sleep,
  };
}

function kindFigures(kernel: KernelView): KindFigures[] {
  const indexes = indexesOf(kernel);
  const kinds = indexes?.kinds ?? storedKinds(kernel.state);
  const counts = new Map(Array.from(kinds.all.values(), (kind) => [kind, indexes?.names.count(kind) ?? 0]));
  if (indexes === undefined && counts.size > 0)
    for (const name of kernel.state.keyed?.keys() ?? []) {
      const kind = kinds.keyOf(name)?.kind;
      if (kind !== undefined) counts.set(kind, counts.get(kind)! + 1);
    }
  return Array.from(counts, ([kind, awake]) => {
    const asleep = countTags(kernel.state, ...spacesOf(kind).map(sleeperTag.space));
    return { name: kind.name, path: kind.path, keys: awake + asleep, ...(asleep > 0 && { asleep }) };
  });
}

export function listFigures(kernel: KernelView, name: string): ListFigures {
  const list = kernel.state.lists!.get(name)!;
  const waitsForPart = incompleteParts(kernel.state, list)[0];
  return {
    name,
    global: list.isGlobal,
    rows: (indexesOf(kernel)?.lists.stored.indexOf(list.rows).size ?? countRows(list.rows)) + (list.rowsOnDisk ?? 0),
    ...(list.rebuild !== undefined && { rebuilding: list.rebuild.reason }),
    ...(waitsForPart !== undefined && { waitsForPart }),
    ...(list.hasFailed === true && { failed: true }),
  };
}

function countRows(table: RowTable): number {
  let count = 0;
  for (const rows of table.values()) count += rowsIn(rows).length;
  return count;
}
