/** The words of a segment's rows by their numbers, and the *postings* that lead back from each word to its rows. */
import { putNarrow } from "../../codec/narrow-text.ts";
import { addWeights } from "../scan/search-term.ts";
import { Dictionary } from "./dictionary.ts";
import { bytesOfArrays, withRoom } from "./typed-arrays.ts";

/** Numbers of rows have 15 bits. */
export const maxRows = 32_768;
const space = 32;

let text = new Uint8Array(0);

/** Adds up the weights of rows. */
export class RowWeights {
  readonly byRow = new Uint32Array(maxRows);
  /** The first `count` of these have a weight. */
  readonly rows = new Uint16Array(maxRows);
  count = 0;

  add(row: number, weight: number): void {
    const before = this.byRow[row]!;
    if (before === 0) this.rows[this.count++] = row;
    this.byRow[row] = before === 0 ? weight : addWeights(before, weight);
  }

  /** Puts `rows` into ascending order. They all lie between these two. */
  sort(low: number, high: number): void {
    const { rows, byRow, count } = this;
    if (32 * count < high - low) rows.subarray(0, count).sort();
    else for (let row = low, at = 0; at < count; row++) if (byRow[row] !== 0) rows[at++] = row;
  }

  clear(): void {
    const { rows, byRow, count } = this;
    for (let at = 0; at < count; at++) byRow[rows[at]!] = 0;
    this.count = 0;
  }
}

export class SegmentWords {
  readonly dictionary = new Dictionary();
  rowCount = 0;
  /** The words of all rows, one row after the other. */
  tokens = new Uint16Array(0);
  /** Where each row begins in `tokens`, and where the last one ends. */
  starts = new Uint32Array(1);
  /** For each word, the rows among the first `#packedRows` that have it, in ascending order, once for each occurrence. */
  #postings = new Uint16Array(0);
  #postingStarts = new Uint32Array(0);
  #packedRows = 0;
  /** The occurrences in further rows, as pairs of a row and the index of the word's previous pair. */
  #links = new Uint32Array(0);
  #lastLinks = new Uint32Array(0);
  #linkedRows = 0;

  get tokenCount(): number {
    return this.starts[this.rowCount]!;
  }

  /** It includes the postings that the next search will make. */
  get memoryBytes(): number {
    const arrays = bytesOfArrays(this.tokens, this.starts, this.#links, this.#lastLinks);
    return arrays + 2 * this.tokenCount + 4 * this.dictionary.count + this.dictionary.memoryBytes;
  }

  /** `words` is empty, or begins and ends with a space. */
  append(words: string): void {
    const { dictionary } = this;
    text = withRoom(text, words.length);
    putNarrow(text, 0, words);
    let end = this.tokenCount;
    this.tokens = withRoom(this.tokens, end + words.length);
    const { tokens } = this;
    for (let at = 1; at < words.length; at++) if (text[at - 1] === space) tokens[end++] = dictionary.intern(text, at);
    this.#endRow(end);
  }

  /** `numbers` remembers the number that each word of the other dictionary has got here. */
  appendFrom(other: SegmentWords, row: number, numbers: Uint16Array): void {
    const last = other.starts[row + 1]!;
    let end = this.tokenCount;
    this.tokens = withRoom(this.tokens, end + last - other.starts[row]!);
    for (let at = other.starts[row]!; at < last; at++) {
      const word = other.tokens[at]!;
      numbers[word] ||= this.dictionary.internFrom(other.dictionary, word);
      this.tokens[end++] = numbers[word]!;
    }
    this.#endRow(end);
  }

  #endRow(end: number): void {
    this.starts = withRoom(this.starts, this.rowCount + 2);
    this.starts[++this.rowCount] = end;
  }

  textOf(row: number): string {
    const [from, to] = [this.starts[row]!, this.starts[row + 1]!];
    return from === to ? "" : this.dictionary.textOf(this.tokens, from, to);
  }

  /** Makes the postings of the new rows. Linking is quick, but takes four times the memory. Returns whether there were any. */
  updatePostings(): boolean {
    if (this.#linkedRows === this.rowCount) return false;
    if (this.rowCount > 1.125 * this.#packedRows) this.#pack();
    else this.#link();
    this.#linkedRows = this.rowCount;
    return true;
  }

  /** A counting sort of all occurrences by their words. */
  #pack(): void {
    const { tokens, starts, tokenCount } = this;
    const postingStarts = new Uint32Array(this.dictionary.count + 1);
    for (let at = 0; at < tokenCount; at++) postingStarts[tokens[at]!]!++;
    for (let word = 1; word < postingStarts.length; word++) postingStarts[word]! += postingStarts[word - 1]!;
    const postings = new Uint16Array(tokenCount);
    for (let row = this.rowCount - 1, at = tokenCount - 1; row >= 0; row--)
      for (const first = starts[row]!; at >= first; at--) postings[--postingStarts[tokens[at]!]!] = row;
    this.#postings = postings;
    this.#postingStarts = postingStarts;
    this.#packedRows = this.rowCount;
    this.#links = this.#lastLinks = new Uint32Array(0);
  }

  #link(): void {
    const { tokens, starts } = this;
    // No pair has the index 0, which ends a chain.
    const offset = starts[this.#packedRows]! - 1;
    this.#links = withRoom(this.#links, 2 * (this.tokenCount - offset));
    this.#lastLinks = withRoom(this.#lastLinks, this.dictionary.count);
    for (let row = this.#linkedRows; row < this.rowCount; row++)
      for (let at = starts[row]!; at < starts[row + 1]!; at++) {
        const link = 2 * (at - offset);
        this.#links[link] = row;
        this.#links[link + 1] = this.#lastLinks[tokens[at]!]!;
        this.#lastLinks[tokens[at]!] = link;
      }
  }

  /** About how often the word occurs. */
  frequencyOf(word: number): number {
    const starts = this.#postingStarts;
    return word + 1 < starts.length ? starts[word + 1]! - starts[word]! : 1;
  }

  /** Adds the weight for each occurrence of the word in the rows from `firstRow` on, dead or not. */
  addOccurrences(word: number, firstRow: number, weight: number, weights: RowWeights): void {
    const links = this.#links;
    const lastLink = word < this.#lastLinks.length ? this.#lastLinks[word]! : 0;
    for (let at = lastLink; at !== 0 && links[at]! >= firstRow; at = links[at + 1]!) weights.add(links[at]!, weight);
    const postings = this.#postings;
    const starts = this.#postingStarts;
    if (word + 1 >= starts.length) return;
    for (let at = starts[word + 1]! - 1, first = starts[word]!; at >= first && postings[at]! >= firstRow; at--)
      weights.add(postings[at]!, weight);
  }
}
