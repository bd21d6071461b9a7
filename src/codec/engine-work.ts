/**
 * Estimates work that takes the engine far longer than the length of a message suggests: compiling the patterns of
 * RegExps, and filling a Map or Set whose keys all collide in one bucket of its hash table (hash flooding). The
 * estimates are the same where a message is written and where it is read. Nothing here runs a pattern.
 */

/** The descriptions of the two cases in error messages. */
export const slowPatterns = "regular expressions that take very long to be made";
export const crowded = "a Map or Set whose numbers would all fall into one place of its hash table";

/** The approximate limit for the time that compiling all patterns of one message takes, in microseconds. */
export const maxPatternMicroseconds = 1_000_000;

/** Matches Unicode properties of strings. The engine expands each occurrence into a list of alternatives. */
const sequences = /\\p\{(?:RGI_|Basic_Emoji|Emoji_Keycap)/g;
const properties = /\\p/gi;

/** A rough upper limit for the time that `new RegExp(source, flags)` takes. Only Unicode mode can be slow in itself. */
export function patternMicroseconds(source: string, flags: string): number {
  if (!flags.includes("u") && !flags.includes("v")) return source.length / 4;
  const perCharacter = flags.includes("i") ? 10 : 1;
  return source.length * perCharacter + count(source, properties) * 200 + count(source, sequences) * 15_000;
}

function count(text: string, pattern: RegExp): number {
  return text.match(pattern)?.length ?? 0;
}

/** Collections with up to this many keys are not checked: even comparing every key with every other one is fast. */
const uncheckedKeys = 1000;
/** How many comparisons with earlier keys are allowed while a collection is filled: they take less than a second. */
const maxComparisons = 100_000_000;

/**
 * Whether the engine would take very long to put these keys into one Map or Set. The engine hashes strings and objects
 * with a secret, but numbers and bigints in a way that anybody can compute, and keys that have the same hash are
 * compared one by one.
 */
export function areCrowded(keys: Iterable<unknown>, size: number): boolean {
  if (size <= uncheckedKeys) return false;
  // The engine's table has one bucket for every two keys.
  const slots = new Int32Array(2 ** (Math.ceil(Math.log2(size)) - 1));
  const mask = slots.length - 1;
  let comparisons = 0;
  for (const key of keys) {
    if (typeof key !== "number" && typeof key !== "bigint") continue;
    comparisons += slots[hashOf(key) & mask]!++;
    if (comparisons > maxComparisons) return true;
  }
  return false;
}

/** Three views of the same eight bytes, to get the bits of a number or bigint. */
const double = new Float64Array(1);
const long = new BigUint64Array(double.buffer);
const halves = new Uint32Array(double.buffer);

/** The hash that V8 uses (ComputeUnseededHash and ComputeLongHash in its src/utils). */
function hashOf(key: number | bigint): number {
  if (typeof key === "number") {
    if ((key | 0) === key) return hashOfInteger(key);
    double[0] = key;
  } else long[0] = key < 0n ? -key : key;
  return hashOfLong(halves[0]!, halves[1]!);
}

function hashOfInteger(key: number): number {
  let hash = (~key + (key << 15)) | 0;
  hash ^= hash >>> 12;
  hash = (hash + (hash << 2)) | 0;
  hash ^= hash >>> 4;
  hash = Math.imul(hash, 2057);
  return hash ^ (hash >>> 16);
}

/** Hashes 64 bits in two halves; products and sums carry from the low half to the high one. */
function hashOfLong(low: number, high: number): number {
  // ~x + (x << 18)
  let l = (~low >>> 0) + ((low << 18) >>> 0);
  let h = (~high + ((high << 18) | (low >>> 14)) + (l > 0xffffffff ? 1 : 0)) >>> 0;
  l >>>= 0;
  // x ^ (x >>> 31)
  l = (l ^ ((h << 1) | (l >>> 31))) >>> 0;
  h = (h ^ (h >>> 31)) >>> 0;
  // x * 21
  let product = l * 21;
  h = (Math.imul(h, 21) + Math.floor(product / 0x100000000)) >>> 0;
  l = product >>> 0;
  // x ^ (x >>> 11)
  l = (l ^ ((h << 21) | (l >>> 11))) >>> 0;
  h = (h ^ (h >>> 11)) >>> 0;
  // x + (x << 6), which is x * 65
  product = l * 65;
  h = (Math.imul(h, 65) + Math.floor(product / 0x100000000)) >>> 0;
  l = product >>> 0;
  // x ^ (x >>> 22)
  return l ^ ((h << 10) | (l >>> 22));
}
