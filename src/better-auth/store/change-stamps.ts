/**
 * Striped version stamps, which show that records are unchanged without loading them. Each record belongs to a stripe by its
 * ID, and each change renews the stamp of that stripe. So a check costs the same whether the records are awake or asleep.
 */
import { contentDigest, type LoginChange, type LoginRecord } from "../steps/steps.ts";

const stripeCount = 256;
/** In characters of six bits. */
const stampLength = 10;

/** By stripe. A stripe that was never written has no entry. */
export type ChangeStamps = Map<number, string>;

/** A stamp is a hash chain, because a counter would repeat its values after a restore. */
export function renewStamp(stamps: ChangeStamps, change: LoginChange): void {
  const stripe = stripeOf((change.after ?? change.before)!.id);
  stamps.set(stripe, contentDigest([stamps.get(stripe), change]).slice(0, stampLength));
}

/** Returns a text that differs after any change of these records, and after some changes of others. */
export function stampOfRecords(stamps: ChangeStamps, ids: readonly LoginRecord["id"][]): string {
  return ids.map((id) => stamps.get(stripeOf(id))).join();
}

function stripeOf(id: LoginRecord["id"]): number {
  const text = String(id);
  let stripe = 0;
  for (let at = 0; at < text.length; at++) stripe = (stripe * 31 + text.charCodeAt(at)) % stripeCount;
  return stripe;
}
