/** The entries of sorted files that no longer count although nothing has deleted them. Merges and backups leave them out. */
import type { EntryExpiry } from "../../base/sorted-files.ts";
import { findsDroppedRows, rowTablesOf } from "../../lists/rows/row-entries.ts";
import { isExpiredEntry } from "../../turn/sorted/idempotency-format.ts";
import type { NodeState } from "../../turn/state/node-state.ts";

/** Returns a test for the rows of lists that are gone, and for expired idempotency keys. It keeps no reference to the state. */
export function findsExpired(state: NodeState): (key: string, value: Uint8Array) => boolean {
  return findsExpiredBy(entryExpiryOf(state));
}

export function entryExpiryOf(state: NodeState): EntryExpiry {
  return { rowTables: rowTablesOf(state), expiredUpTo: state.idempotency?.expiredUpTo };
}

export function findsExpiredBy({ rowTables, expiredUpTo }: EntryExpiry): (key: string, value: Uint8Array) => boolean {
  const isDroppedRow = findsDroppedRows(rowTables);
  return (key, value) => isExpiredEntry(key, value, expiredUpTo) || isDroppedRow(key);
}
