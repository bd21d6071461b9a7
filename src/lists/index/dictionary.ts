/**
 * Numbers the different words of one segment. A word is whatever a row stores between two spaces. A *plain* word has only letters, so a term
 * can only begin at its start. In a *mixed* one, which has digits or joints, a term can begin at each run of letters or of digits.
 */
import { readNarrow } from "../../codec/narrow-text.ts";
import { bytesOfArrays, withRoom } from "./typed-arrays.ts";

/** Numbers of words have 16 bits. */
export const maxWords = 65_535;
const space = 32;
const joint = 39;
const zero = 48;
const golden = 0x9e3779b1;
/** The first bytes of a word or run are its *head*, which fits into one number. */
const headBytes = 4;

let scratch = new Uint8Array(0);

export class Dictionary {
  /** Word 0 is the empty one between two texts. */
  count = 1;
  /** All words, with a space on both sides of each. */
  #bytes = Uint8Array.of(space, space);
  /** The index of the space before each word. */
  #starts = Uint32Array.of(0, 1);
  /** A hash table of the words, with open addressing. */
  #slots = new Uint16Array(256);
  /** Of the plain words, and 0 for the others. */
  #heads = new Uint32Array(0);
  /** A hash table of the plain words by their heads, with chaining. */
  #chains = new Uint16Array(64);
  #nextInChain = new Uint16Array(0);
  /** For each run of a mixed word: its head, its word, and its index in `#bytes`. */
  #runHeads = new Uint32Array(0);
  #runWords = new Uint16Array(0);
  #runStarts = new Uint32Array(0);
  #runCount = 0;

  get memoryBytes(): number {
    const ofRuns = bytesOfArrays(this.#runHeads, this.#runWords, this.#runStarts);
    return ofRuns + bytesOfArrays(this.#bytes, this.#starts, this.#slots, this.#heads, this.#chains, this.#nextInChain);
  }

  // ---- adding

  /** The number of the word that begins at `start`, and ends before the next space. */
  intern(text: Uint8Array, start: number): number {
    if (text[start] === space) return 0;
    const slot = this.#slotOf(text, start);
    return this.#slots[slot] || this.#add(text, start, slot);
  }

  internFrom(other: Dictionary, word: number): number {
    return this.intern(other.#bytes, other.#starts[word]! + 1);
  }

  /** The slot that has the word, or else the free one that it would get. */
  #slotOf(text: Uint8Array, start: number): number {
    const slots = this.#slots;
    const bytes = this.#bytes;
    let hash = 0;
    let end = start;
    for (let code = text[end]!; code !== space; code = text[++end]!) hash = Math.imul(hash ^ code, golden);
    for (let slot = hash >>> (Math.clz32(slots.length) + 1); ; slot = (slot + 1) & (slots.length - 1)) {
      const word = slots[slot]!;
      if (word === 0) return slot;
      let own = this.#starts[word]! + 1;
      let other = start;
      while (other <= end && bytes[own++] === text[other]) other++;
      if (other > end) return slot;
    }
  }

  #add(text: Uint8Array, start: number, slot: number): number {
    const word = this.count++;
    const first = this.#starts[word]! + 1;
    const end = first + text.indexOf(space, start) - start;
    this.#bytes = withRoom(this.#bytes, end + 1);
    this.#starts = withRoom(this.#starts, word + 2);
    this.#heads = withRoom(this.#heads, word + 1);
    this.#nextInChain = withRoom(this.#nextInChain, word + 1);
    const bytes = this.#bytes;
    let isPlain = true;
    for (let at = first; at <= end; at++) {
      bytes[at] = text[start + at - first]!;
      if (at < end && !isLetter(bytes[at]!)) isPlain = false;
    }
    this.#starts[word + 1] = end;
    if (isPlain) this.#heads[word] = headOfRun(bytes, first);
    else for (let at = first; at < end; at++) if (beginsRun(bytes[at - 1]!, bytes[at]!)) this.#addRun(word, at);
    if (2 * this.count > this.#slots.length) this.#rehash();
    else this.#enter(word, slot);
    return word;
  }

  /** Leading zeros do not count in a search. */
  #addRun(word: number, first: number): void {
    let start = first;
    while (this.#bytes[start] === zero) start++;
    const run = this.#runCount++;
    this.#runHeads = withRoom(this.#runHeads, run + 1);
    this.#runWords = withRoom(this.#runWords, run + 1);
    this.#runStarts = withRoom(this.#runStarts, run + 1);
    this.#runHeads[run] = headOfRun(this.#bytes, start);
    this.#runWords[run] = word;
    this.#runStarts[run] = start;
  }

  #enter(word: number, slot: number): void {
    this.#slots[slot] = word;
    if (this.#heads[word] === 0) return;
    const chain = this.#chainOf(this.#heads[word]!);
    this.#nextInChain[word] = this.#chains[chain]!;
    this.#chains[chain] = word;
  }

  #rehash(): void {
    this.#slots = new Uint16Array(2 * this.#slots.length);
    this.#chains = new Uint16Array(2 * this.#chains.length);
    for (let word = 1; word < this.count; word++) this.#enter(word, this.#slotOf(this.#bytes, this.#starts[word]! + 1));
  }

  #chainOf(head: number): number {
    return Math.imul(head, golden) >>> (Math.clz32(this.#chains.length) + 1);
  }

  // ---- finding

  /** Returns 0 if no row has had the word. */
  find(word: string): number {
    return this.#slots[this.#slotOf(encoded(word), 0)]!;
  }

  plainWordsWith(prefix: string): number[] {
    if (prefix.length < headBytes) return findHeads(this.#heads, this.count, prefix);
    const found: number[] = [];
    const head = headOfRun(encoded(prefix), 0) >>> 0;
    for (let word = this.#chains[this.#chainOf(head)]!; word !== 0; word = this.#nextInChain[word]!)
      if (this.#heads[word] === head && this.#codeBehind(this.#starts[word]! + 1, prefix) > 0) found.push(word);
    return found;
  }

  /** The mixed words with a run that begins with the prefix, apart from their joints. `isWhole`: no letter may follow. */
  mixedWordsWith(prefix: string, isWhole: boolean): number[] {
    const found: number[] = [];
    for (const run of findHeads(this.#runHeads, this.#runCount, prefix)) {
      const next = this.#codeBehind(this.#runStarts[run]!, prefix);
      if (next > 0 && !(isWhole && isLetter(next)) && found.at(-1) !== this.#runWords[run])
        found.push(this.#runWords[run]!);
    }
    return found;
  }

  /** Returns 0 unless the prefix stands at `start`. */
  #codeBehind(start: number, prefix: string): number {
    const bytes = this.#bytes;
    let at = start;
    for (let matched = 0; matched < prefix.length; at++) {
      if (bytes[at] === prefix.charCodeAt(matched)) matched++;
      else if (bytes[at] !== joint) return 0;
    }
    return bytes[at]!;
  }

  /** The words as a row stores them, with a space on both sides of each. */
  textOf(words: ArrayLike<number>, from = 0, to = words.length): string {
    const bytes = this.#bytes;
    let length = 0;
    for (let at = from; at < to; at++) {
      const end = this.#starts[words[at]! + 1]!;
      let byte = this.#starts[words[at]!]!;
      scratch = withRoom(scratch, length + end - byte + 1);
      while (byte < end) scratch[length++] = bytes[byte++]!;
    }
    scratch[length++] = space;
    return readNarrow(scratch, 0, length);
  }
}

function encoded(word: string): Uint8Array {
  scratch = withRoom(scratch, word.length + 1);
  for (let at = 0; at < word.length; at++) scratch[at] = word.charCodeAt(at);
  scratch[word.length] = space;
  return scratch;
}

/** It skips joints, and may reach into the next run. */
function headOfRun(bytes: Uint8Array, start: number): number {
  let head = 0;
  for (let at = start, length = 0; length < headBytes && bytes[at] !== space; at++)
    if (bytes[at] !== joint) head |= bytes[at]! << (8 * length++);
  return head;
}

/** The indexes of the heads that agree with the prefix. */
function findHeads(heads: Uint32Array, count: number, prefix: string): number[] {
  const found: number[] = [];
  const head = headOfRun(encoded(prefix), 0);
  const mask = prefix.length < headBytes ? (1 << (8 * prefix.length)) - 1 : -1;
  for (let at = 0, end = Math.min(count, heads.length); at < end; at++)
    if ((heads[at]! & mask) === head) found.push(at);
  return found;
}

/** Spaces, joints and digits have lower codes than all letters. */
function isLetter(code: number): boolean {
  return code >= zero + 10;
}

function beginsRun(previous: number, code: number): boolean {
  return code !== joint && (previous < zero || isLetter(previous) !== isLetter(code));
}
