/**
 * Interns long strings: finds those that have occurred before. Many objects may share one string in memory, but the log
 * has it once for each of them. The loader uses this table so that they share it again, and a snapshot uses it to know
 * which strings the loader will share. Both see the same strings in the same order, so both find the same ones.
 */

/** A copy of a shorter string takes little memory, and looking it up would slow every start down. */
const minLength = 32;
/** A small state needs no table. The strings are looked up once they have this length together. */
export const minTotalLength = 256 * 1024;
const slotCount = 64 * 1024;
const samples = 8;

export class RepeatedStrings {
  /** A new string replaces the one in its slot. */
  #strings: (string | undefined)[] | undefined;
  #hashes: Int32Array | undefined;
  /** The length of all long strings that were new, since the table was last empty. */
  #totalLength = 0;

  get totalLength(): number {
    return this.#totalLength;
  }

  /** Returns an equal string that was passed before. If none is known, returns undefined and remembers this one. */
  earlier(text: string): string | undefined {
    if (text.length < minLength) return undefined;
    const found = this.#totalLength < minTotalLength ? undefined : this.#findOrAdd(text);
    if (found === undefined) this.#totalLength += text.length;
    return found;
  }

  /** Releases all strings. */
  clear(): void {
    this.#strings?.fill(undefined);
    this.#totalLength = minTotalLength;
  }

  /**
   * Strings that differ only in characters that the quick hash skips, such as the texts of one template, get the full
   * hash.
   */
  #findOrAdd(text: string): string | undefined {
    this.#strings ??= new Array<string | undefined>(slotCount).fill(undefined);
    this.#hashes ??= new Int32Array(slotCount);
    const strings = this.#strings;
    const hashes = this.#hashes;
    let hash = quickHash(text);
    let slot = hash & (slotCount - 1);
    if (hashes[slot] === hash && strings[slot] !== undefined) {
      if (strings[slot] === text) return strings[slot];
      hash = fullHash(text);
      slot = hash & (slotCount - 1);
      if (hashes[slot] === hash && strings[slot] === text) return strings[slot];
    }
    strings[slot] = text;
    hashes[slot] = hash;
    return undefined;
  }
}

/** Takes the same time for any length: it reads the first and the last characters, and a few between them. */
function quickHash(text: string): number {
  const { length } = text;
  const stride = Math.floor(length / samples);
  let hash = length;
  for (let i = 0; i < samples; i++) {
    const ends = text.charCodeAt(i) ^ (text.charCodeAt(length - 1 - i) << 8);
    hash = Math.imul(hash ^ ends ^ (text.charCodeAt(i * stride + (stride >> 1)) << 16), 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return hash;
}

function fullHash(text: string): number {
  let hash = 0;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return hash ^ (hash >>> 16);
}
