/**
 * Pages of a node's keys in the order of their stored names, with keyset pagination. A running node reads the keys of kinds from its ordered
 * index. The keys of `keyed(make)` and the state of a stopped node have no index, so their table is scanned. Sleeping keys are in order in the sorted files.
 */
import { MaceKenError } from "../../base/error.ts";
import { nearestName } from "../../base/near-names.ts";
import { keyOfName, pathOfName } from "../../base/service-key.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { type KindDefinition, type Kinds, prefixBelow } from "../../service/kinds.ts";
import { erasureOf } from "../../turn/state/erasures.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { typedSegments, storedNamesOf } from "../format/typed-keys.ts";
import { compareTexts, FirstItems, type Scan } from "../../base/first-items.ts";
import { indexesOf, storedKinds } from "./key-figures.ts";
import { spacesOf } from "../../turn/sorted/all-key-names.ts";
import { sleeperNamed } from "./sleeper-copies.ts";

export interface KeyReport {
  /** The stored name, which is also the cursor for the next page. */
  readonly service: string;
  /** Null for a key of `keyed(make)`. */
  readonly kind: string | null;
  /** The parameters of the path as the caller wrote them, or the one key of `keyed(make)`. */
  readonly params: readonly string[];
  /** Its owner was erased, and the key is about to be removed. */
  readonly erasing?: true;
}

export interface KeyPage {
  readonly keys: readonly KeyReport[];
  readonly more: boolean;
}

export interface KeyQuery {
  /** A kind, a key with the keys below it, or the keys of one kind below an owner: `tickets`, `orgs/acme`, `orgs/acme/tickets`. */
  readonly path?: string | undefined;
  readonly after?: string | undefined;
  readonly limit: number;
}

/** The keys that a path selects: one name, and ranges of the index. */
interface Selection {
  readonly name?: string;
  readonly ranges: readonly { readonly kind: KindDefinition; readonly prefix: string }[];
  readonly hasUnnamed?: boolean;
}

/** Errors: MK_USAGE for a path of no kind, MK_ADDRESS_INVALID. */
export async function keyPage(kernel: KernelView, query: KeyQuery, scan: Scan): Promise<KeyPage> {
  const { state } = kernel;
  const { keyed = new Map<string, object>() } = state;
  const { limit } = query;
  const indexes = indexesOf(kernel);
  const kinds = indexes?.kinds ?? storedKinds(state);
  const { name: single, ranges, hasUnnamed = false } = select(kinds, query.path);
  const after = query.after === undefined ? "" : (storedNamesOf(query.after, kinds)[0] ?? query.after);
  const found = new FirstItems<string>(limit + 1, compareTexts);
  if (single !== undefined && single > after && (keyed.has(single) || sleeperNamed(kernel, single))) found.add(single);
  const addSleepers = (space: string, prefix: string): void => {
    if (state.sleep === undefined) return;
    let count = 0;
    for (const name of kernel.executor.sleepers.names(space, prefix, after)) {
      count++;
      if (count > limit + 1 || !found.accepts(name)) return;
      found.add(name);
    }
  };
  for (const { kind, prefix } of ranges) for (const space of spacesOf(kind)) addSleepers(space, prefix);
  const hasUnnamedSleepers = hasUnnamed && kinds.unnamed === undefined;
  if (hasUnnamedSleepers) addSleepers("", "");
  const files = state.sorted?.files;
  let indexed = 0;
  if (indexes !== undefined)
    for (const { kind, prefix } of ranges) {
      for (const name of indexes.names.page(kind, limit + 1, prefix, after)) found.add(name);
      indexed += indexes.names.count(kind);
    }
  const isScanned = (name: string): boolean => {
    const kind = kinds.keyOf(name)?.kind;
    if (kind === undefined) return hasUnnamed;
    return indexes === undefined && ranges.some((range) => range.kind === kind && name.startsWith(range.prefix));
  };
  if (indexes === undefined || (hasUnnamed && keyed.size > indexed))
    await scan(keyed.keys(), (name) => {
      if (name > after && found.accepts(name) && isScanned(name)) found.add(name);
    });
  // A key may have fallen asleep before the scan came to it.
  if (hasUnnamedSleepers && state.sorted?.files !== files) addSleepers("", "");
  // The scan sees a key twice if it has ended and was made again, or has woken, in the meantime.
  const names = [...new Set(found.first)];
  return { keys: names.slice(0, limit).map((name) => keyReport(state, kinds, name)), more: found.count > limit };
}

function select(kinds: Kinds, path: string | undefined): Selection {
  const whole = (kind: KindDefinition): Selection["ranges"][number] => ({ kind, prefix: "" });
  if (path === undefined) return { ranges: Array.from(kinds.all.values(), whole), hasUnnamed: true };
  const [first = "", owner, second, id, ...rest] = pathOfName(path) ?? typedSegments(path.replace(/\/$/, ""));
  const kind = kindNamed(kinds, first);
  if (owner === undefined) return { ranges: [whole(kind)] };
  const inner = second === undefined ? undefined : kindNamed(kinds, second);
  const last = inner ?? kind;
  if (last.owner !== (inner && kind) || rest.length > 0)
    throw new MaceKenError("MK_USAGE", `${JSON.stringify(path)} does not fit the path ${last.path}`, {
      remedy: `Write a parameter that contains a slash in quotes, as in '${kind.owner?.name ?? first}/"a/b"'.`,
    });
  const below = (each: KindDefinition): Selection["ranges"][number] => ({
    kind: each,
    prefix: prefixBelow(each, owner),
  });
  if (inner === undefined)
    return { name: kinds.nameOf({ kind, params: [owner] }), ranges: kinds.below(kind).map(below) };
  if (id === undefined) return { ranges: [below(inner)] };
  return { name: kinds.nameOf({ kind: inner, params: [owner, id] }), ranges: [] };
}

function kindNamed({ all }: Kinds, name: string): KindDefinition {
  const kind = all.get(name);
  if (kind !== undefined) return kind;
  const near = nearestName(name, all.keys());
  const paths = Array.from(all.values(), ({ path }) => path).join(", ");
  const hint = near === undefined ? "" : `; did you mean ${near}?`;
  throw new MaceKenError("MK_USAGE", `the app has no kind ${JSON.stringify(name)}${hint}`, {
    remedy: all.size === 0 ? "Leave the path out: the app has no kinds." : `Its kinds are ${paths}.`,
  });
}

function keyReport(state: NodeState, kinds: Kinds, service: string): KeyReport {
  const key = kinds.keyOf(service);
  if (key === undefined) return { service, kind: null, params: [keyOfName(service) ?? service] };
  const isErasing = erasureOf(state, kinds, service) !== undefined;
  return { service, kind: key.kind.name, params: key.params, ...(isErasing && { erasing: true }) };
}
