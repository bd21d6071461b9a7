/**
 * Counts the long names that this process has encoded: addresses whose service has more than 128 characters, as the
 * name of a long key may. Releases before 0.4.0 cannot read them. A caller compares the count before and after it
 * encodes something, and so learns whether a message needs a fallback, or a record a newer format.
 */
import type { Address } from "../base/address.ts";

/** The limit of releases before 0.4.0 for the name of a service. */
export const maxShortNameLength = 128;

let count = 0;

export function longNameCount(): number {
  return count;
}

/** Call it for each address that is encoded. Returns whether its name is long. */
export function noteAddress(address: Address): boolean {
  if (address.length <= maxShortNameLength) return false;
  const isLong = address.length - address.indexOf("/") - 1 > maxShortNameLength;
  if (isLong) count++;
  return isLong;
}
