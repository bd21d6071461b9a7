/**
 * Pages of the stored names of keys, with keyset pagination. A running node reads the awake keys of kinds from its ordered index. The keys
 * without a kind and the state of a stopped node have no index, so their table is scanned. Sleepers are in order in the sorted files.
 */
import { compareTexts, FirstItems, type Scan } from "../../base/first-items.ts";
import type { Kinds } from "../../service/kinds.ts";
import { spacesOf } from "../../turn/sorted/all-key-names.ts";
import type { KeyNames } from "../../turn/state/key-names.ts";
import type { KeySource } from "../life/key-indexes.ts";

export async function firstNames(
  { state, sleepers }: KeySource,
  index: KeyNames | undefined,
  kinds: Kinds,
  query: NameQuery,
  scan: Scan,
): Promise<ViewPage<string>> {
  const { keyed = new Map<string, object>() } = state;
  const { name: single, hasUnnamed = false, after = "", limit } = query;
  const ranges = query.ranges.map(({ kind, prefix }) => ({ kind: kinds.all.get(kind)!, prefix }));
  const found = new FirstItems<string>(limit + 1, compareTexts);
  if (single !== undefined && single > after && (keyed.has(single) || sleepers.find(single))) found.add(single);
  const addSleepers = (space: string, prefix: string): void => {
    let count = 0;
    for (const name of sleepers.names(space, prefix, after)) {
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
  if (index !== undefined)
    for (const { kind, prefix } of ranges) {
      for (const name of index.page(kind, limit + 1, prefix, after)) found.add(name);
      indexed += index.count(kind);
    }
  const isScanned = (name: string): boolean => {
    const kind = kinds.keyOf(name)?.kind;
    if (kind === undefined) return hasUnnamed;
    return index === undefined && ranges.some((range) => range.kind === kind && name.startsWith(range.prefix));
  };
  if (index === undefined || (hasUnnamed && keyed.size > indexed))
    await scan(keyed.keys(), (name) => {
      if (name > after && found.accepts(name) && isScanned(name)) found.add(name);
    });
  // A key may have fallen asleep before the scan came to it.
  if (hasUnnamedSleepers && state.sorted?.files !== files) addSleepers("", "");
  // The scan sees a key twice if it has ended and was made again, or has woken, in the meantime.
  const names = [...new Set(found.first)];
  return { items: names.slice(0, limit), more: found.count > limit };
}

export interface NameQuery {
  /** The keys of the kinds with these names whose stored names begin with `prefix`. */
  readonly ranges: readonly { readonly kind: string; readonly prefix: string }[];
  /** Adds the stored keys that have no kind. */
  readonly hasUnnamed?: boolean;
  /** Adds the key with this name, if it exists. */
  readonly name?: string;
  /** The last name of the previous page. */
  readonly after?: string;
  readonly limit: number;
}

export interface ViewPage<T> {
  readonly items: readonly T[];
  readonly more: boolean;
}
