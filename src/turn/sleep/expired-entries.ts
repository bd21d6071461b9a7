/** The entries of sorted files that no longer count although nothing has deleted them. Merges and backups leave them out. */
import { findsDroppedRows } from "../rows/row-entries.ts";
import { isExpiredEntry } from "../sorted/idempotency-format.ts";
import type { NodeState } from "../state/node-state.ts";

/** Returns a test for the rows of lists that are gone, and for expired idempotency keys. It keeps no reference to the state. */
export function findsExpired(state: NodeState): (key: string, value: Uint8Array) => boolean {
  const isDroppedRow = findsDroppedRows(state);
  const expiredUpTo = state.idempotency?.expiredUpTo;
  return (key, value) => isExpiredEntry(key, value, expiredUpTo) || isDroppedRow(key);
}
