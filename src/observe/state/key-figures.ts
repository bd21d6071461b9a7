/** The numbers of the keys of each kind and of the rows of each list, for `status`, the dashboard and the metrics. */
import type { KernelView } from "../../kernel/kernel-view.ts";
import { incompleteParts } from "../../lists/rows/global-rows.ts";
import type { ListState } from "../format/list-state.ts";
import { joinedBy } from "./merged.ts";
import type { SleepFigures } from "../format/sleep-lines.ts";
import { hasSleepFigures, mergeSleepFigures, sleepFigures, mergeProgress, progressOf } from "./sleep-figures.ts";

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
  lists: joinedBy<ListFigures>(({ name }) => name, { progress: mergeProgress }),
  sleep: mergeSleepFigures,
};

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

function kindFigures({ keys }: KernelView): KindFigures[] {
  return Array.from(keys.countByKind(), ([{ name, path }, { awake, asleep }]) => ({
    name,
    path,
    keys: awake + asleep,
    ...(asleep > 0 && { asleep }),
  }));
}

export function listFigures(kernel: KernelView, name: string): ListFigures {
  const list = kernel.state.lists!.get(name)!;
  const waitsForPart = incompleteParts(kernel.state, list)[0];
  const spelled = kernel.keys.kinds.spellList(name, "name");
  const cursor = list.rebuild ?? list.comparison;
  const kind = cursor && kindFigures(kernel).find((each) => spelled.startsWith(`${each.name}.`));
  return {
    name: spelled,
    global: list.isGlobal,
    rows: kernel.keys.countRows(name),
    ...(list.rebuild !== undefined && { rebuilding: list.rebuild.reason }),
    ...(list.comparison !== undefined && { comparing: list.comparison.reason }),
    ...(cursor?.doneCount !== undefined && { progress: progressOf(kernel, cursor, cursor.doneCount, kind!.keys) }),
    ...(waitsForPart !== undefined && { waitsForPart }),
    ...(list.hasFailed === true && { failed: true }),
    ...(list.duplicates?.isFound === true && { hasDuplicates: true }),
  };
}
