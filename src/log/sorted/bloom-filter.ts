/**
 * A Bloom filter over the hashes of keys, with double hashing. About 3 in 1,000 absent keys pass it, so a lookup of a new key
 * in 25 files seldom reads a block.
 */
import { mix } from "../../base/hash.ts";

const bitsPerKey = 12;
const probes = 8;

export function buildFilter(hashes: readonly number[]): Uint8Array {
  const filter = new Uint8Array(Math.max(8, Math.ceil((hashes.length * bitsPerKey) / 8)));
  const bits = filter.length * 8;
  for (const hash of hashes) {
    let probe = mix(hash);
    const step = mix(probe) | 1;
    for (let count = 0; count < probes; count++) {
      const bit = (probe >>> 1) % bits;
      filter[bit >>> 3]! |= 1 << (bit & 7);
      probe = (probe + step) | 0;
    }
  }
  return filter;
}

export function mayContain(filter: Uint8Array, hash: number): boolean {
  const bits = filter.length * 8;
  let probe = mix(hash);
  const step = mix(probe) | 1;
  for (let count = 0; count < probes; count++) {
    const bit = (probe >>> 1) % bits;
    if ((filter[bit >>> 3]! & (1 << (bit & 7))) === 0) return false;
    probe = (probe + step) | 0;
  }
  return true;
}
