/** How the answers of a node's parts to `inspect` and `peers ls` become one answer. */
import { indexOfPart } from "../../base/part.ts";
import type { Inspection } from "../../observe/state/inspect.ts";
import { merged } from "../../observe/state/merged.ts";
import { isInTrouble, type PeerReport } from "../../observe/state/peers.ts";
import type { FirstOf, PendingReport } from "../../observe/state/pending.ts";
import { type ContainerView, defaultBounds } from "../../observe/format/view.ts";
import type { MergedNode, PartAnswer } from "./command-row.ts";
import { mergeSleepFigures } from "../../observe/state/sleep-figures.ts";

/** Joins the lists of all services, which are the answers for the empty path. Any other path is in a single part. */
export function mergeInspections(
  answers: readonly PartAnswer<Inspection>[],
  maxItems: number = defaultBounds.items,
): Inspection {
  const firstOf = <T>(lists: FirstOf<T>[], order?: (a: T, b: T) => number): FirstOf<T> => {
    const first = lists.flatMap((list) => list.first);
    return { count: merged(lists).count, first: (order === undefined ? first : first.sort(order)).slice(0, maxItems) };
  };
  const pending = (reports: PendingReport[]): PendingReport =>
    merged(reports, {
      timers: (lists) => firstOf(lists, (a, b) => Date.parse(a.dueAt) - Date.parse(b.dueAt)),
      waiting: firstOf,
      suspended: firstOf,
      toItself: firstOf,
      deferred: firstOf,
      effects: firstOf,
    });
  const view = (views: unknown[]): ContainerView => {
    const { size = 0, fields: joined = [] } = merged(views as ContainerView[]);
    // Part 0 comes first, and shows all named services.
    const fields = joined.slice(0, Math.max(maxItems, (views[0] as ContainerView).fields!.length));
    return { $: "object", size, fields, ...(size > fields.length ? { more: size - fields.length } : {}) };
  };
  return merged(answers.map(withPartInCallIds), {
    view,
    pending,
    sleep: mergeSleepFigures,
    measured: (values) => !values.includes(false),
  });
}

/** The text of a suspended call begins with its ID, which becomes `3/17`. */
function withPartInCallIds({ part, answer }: PartAnswer<Inspection>): Inspection {
  const { pending } = answer;
  if (pending?.suspended === undefined) return answer;
  const suspended = { ...pending.suspended, first: pending.suspended.first.map((text) => `${part}/${text}`) };
  return { ...answer, pending: { ...pending, suspended } };
}

export interface PeerRow extends PeerReport {
  /** Only in the row for one of the node's own parts: the parts that have this trouble with it. */
  readonly parts?: readonly number[];
}

/** Lists other nodes first. The node's own parts are listed only while they are in trouble, once for each state. */
export function mergePeers(answers: readonly PartAnswer<PeerRow[]>[], { name, count }: MergedNode): PeerRow[] {
  const others: PeerRow[] = [];
  const own = new Map<string, PeerRow[]>();
  for (const { part, answer } of answers)
    for (const peer of answer) {
      const key = `${peer.name} ${peer.state}`;
      if (indexOfPart({ node: name, index: 0, count }, peer.name) === undefined) others.push(peer);
      else if (isInTrouble(peer.state)) own.set(key, [...(own.get(key) ?? []), { ...peer, parts: [part] }]);
    }
  return [...others, ...Array.from(own.values(), (rows) => merged(rows))];
}
