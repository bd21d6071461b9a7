/**
 * Keeps one owner from using up a table whose size is limited for the whole node. Below the limit, everybody may add entries. Above it there
 * is a *reserve* of a quarter of the limit, for the owners that have less in the table than is left of the reserve (a dynamic threshold). So
 * an owner that has filled the table gets none of it, and each other owner leaves at least half of the rest to those that come later.
 */
import { topOfName } from "../../base/service-key.ts";

export interface TableUse {
  entries: number;
  bytes: number;
}

/** The name of the service that an entry belongs to, and its size. */
export type DescribeEntry<T> = (entry: T) => readonly [service: string, bytes: number];

interface Census {
  readonly total: TableUse;
  readonly owners: ReadonlyMap<string, TableUse>;
  /** The most bytes that one owner has. */
  readonly maxOwnerBytes: number;
  usesLeft: number;
}

const reserveShare = 1 / 4;
/** A table is counted again when it has changed by this share, or has been asked once for each hundred of its entries. */
const staleShare = 1 / 100;

/** Only tables that have reached their limit are counted. */
const censuses = new WeakMap<object, Census>();

/** Whether the owner of `service` may add an entry to the table, which has `bytes`. The last entry may exceed the limit of bytes. */
export function hasShare<T>(
  table: ReadonlyMap<unknown, T>,
  bytes: number,
  limit: Readonly<TableUse>,
  service: string,
  describe: DescribeEntry<T>,
): boolean {
  const entries = table.size;
  if (entries < limit.entries && bytes < limit.bytes) return true;
  const { owners, maxOwnerBytes } = censusOf(table, { entries, bytes }, describe);
  const own = owners.get(topOfName(service)) ?? { entries: 0, bytes: 0 };
  const freeEntries = limit.entries + Math.floor(limit.entries * reserveShare) - entries;
  // One large entry must not take the reserve.
  const freeBytes = Math.max(limit.bytes, maxOwnerBytes) + limit.bytes * reserveShare - bytes;
  return (entries < limit.entries || own.entries < freeEntries) && (bytes < limit.bytes || own.bytes < freeBytes);
}

function censusOf<T>(table: ReadonlyMap<unknown, T>, total: TableUse, describe: DescribeEntry<T>): Census {
  const known = censuses.get(table);
  const isNear = (sort: keyof TableUse): boolean =>
    Math.abs(total[sort] - known!.total[sort]) <= total[sort] * staleShare;
  if (known !== undefined && known.usesLeft-- > 0 && isNear("entries") && isNear("bytes")) return known;
  const owners = new Map<string, TableUse>();
  let maxOwnerBytes = 0;
  for (const entry of table.values()) {
    const [service, bytes] = describe(entry);
    const own = owners.getOrInsert(topOfName(service), { entries: 0, bytes: 0 });
    own.entries++;
    own.bytes += bytes;
    maxOwnerBytes = Math.max(maxOwnerBytes, own.bytes);
  }
  const census = { total, owners, maxOwnerBytes, usesLeft: Math.floor(total.entries * staleShare) };
  censuses.set(table, census);
  return census;
}
