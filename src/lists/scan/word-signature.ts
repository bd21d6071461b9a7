/**
 * The *signature* of a row is a Bloom filter of 512 bits over the prefixes of its words. It rules out most rows for a search term without
 * reading their words, which halves the time of a search.
 * It exists only in memory, as a string with a character for each byte, which is far smaller than a typed array.
 */
import { readNarrow } from "../../codec/narrow-text.ts";

export const signatureBytes = 64;
/** Nearly every row has the shorter prefixes, and the longer ones would only fill the filter. */
const minPrefixLength = 3;
const maxPrefixLength = 6;
const space = 32;
const filter = new Uint8Array(signatureBytes);

/** The signature of the words from the index `start` on. */
export function signatureOfWords(words: string, start: number): string {
  filter.fill(0);
  let hash = 0;
  let length = 0;
  for (let at = start; at < words.length; at++) {
    const code = words.charCodeAt(at);
    length++;
    if (code === space) {
      hash = 0;
      length = 0;
    } else if (length <= maxPrefixLength) {
      hash = Math.imul(hash ^ code, 0x9e3779b1);
      const bit = hash >>> 23;
      if (length >= minPrefixLength) filter[bit >> 3]! |= 1 << (bit & 7);
    }
  }
  return readNarrow(filter);
}

/** The numbers of the bits that are set for every row with this term. */
export function bitsOfTerm(term: string): number[] {
  const signature = signatureOfWords(term, 0);
  const bits: number[] = [];
  for (let bit = 0; bit < 8 * signatureBytes; bit++) if (hasBit(signature, bit)) bits.push(bit);
  return bits;
}

export function hasAllBits(signature: string, bits: readonly number[]): boolean {
  for (let at = 0; at < bits.length; at++) if (!hasBit(signature, bits[at]!)) return false;
  return true;
}

function hasBit(signature: string, bit: number): boolean {
  return (signature.charCodeAt(bit >> 3) & (1 << (bit & 7))) !== 0;
}
