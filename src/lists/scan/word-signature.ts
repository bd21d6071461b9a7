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
const joint = 39;
const zero = 48;
const filter = new Uint8Array(signatureBytes);

type CharacterClass = "separator" | "digit" | "letter";

/** The signature of the words from the index `start` on. A term can begin with each run of letters or of digits. */
export function signatureOfWords(words: string, start: number): string {
  filter.fill(0);
  let previous: CharacterClass = "separator";
  for (let at = start; at < words.length; at++) {
    const current = classOf(words.charCodeAt(at));
    if (current !== previous && current !== "separator") addPrefixes(words, at, current);
    previous = current;
  }
  return readNarrow(filter);
}

/** Skips joints and leading zeros, as terms do. */
function addPrefixes(words: string, start: number, runClass: CharacterClass): void {
  let hash = 0;
  let length = 0;
  for (let at = start; at < words.length && length < maxPrefixLength; at++) {
    const code = words.charCodeAt(at);
    if (length === 0 ? code === zero : code === joint) continue;
    if (classOf(code) !== runClass) return;
    length++;
    hash = Math.imul(hash ^ code, 0x9e3779b1);
    const bit = hash >>> 23;
    if (length >= minPrefixLength) filter[bit >> 3]! |= 1 << (bit & 7);
  }
}

function classOf(code: number): CharacterClass {
  if (code < zero) return "separator";
  return code < zero + 10 ? "digit" : "letter";
}

/** The numbers of the bits that are set for every row with this term. */
export function bitsOfTerm(term: string): number[] {
  // A row may have a space or nothing in the place of a joint, so the rest of that word tells nothing.
  const signature = signatureOfWords(term.replace(/'[^ ]*/g, ""), 0);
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
