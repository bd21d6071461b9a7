/**
 * Counts what this process has encoded that releases before 0.4.0 cannot read: addresses whose service has more than
 * 128 characters, as the name of a long key may, and values of Temporal in messages. A caller compares the count before
 * and after it encodes something, and so learns whether a message needs a fallback, or a record a newer format.
 */
import type { Address } from "../base/address.ts";

/** The limit of releases before 0.4.0 for the name of a service. */
export const maxShortNameLength = 128;

let count = 0;

export function newerContentCount(): number {
  return count;
}

/** Call it for each value in a message that has a built-in codec (value-codec.ts). */
export function noteBuiltInValue(): void {
  count++;
}

/** Call it for each address that is encoded. Returns whether its name is long. */
export function noteAddress(address: Address): boolean {
  if (address.length <= maxShortNameLength) return false;
  const isLong = address.length - address.indexOf("/") - 1 > maxShortNameLength;
  if (isLong) count++;
  return isLong;
}
