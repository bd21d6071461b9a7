/**
 * The rows of a segment that have one term, with its weight in each. For plain words, their numbers decide. Wherever a mixed word takes
 * part (dictionary.ts), the index only narrows, and the term's own expression decides.
 */
import { addWeights, prefixWeight, type SearchTerm, type TermRun, wholeWeight } from "../scan/search-term.ts";
import { type Dictionary, maxWords } from "./dictionary.ts";
import type { Segment } from "./segment.ts";
import { RowWeights, type SegmentWords } from "./segment-words.ts";
import { extended } from "./typed-arrays.ts";

/** A hit is one number: its weight above the bits of its row. */
export const rowBits = 15;
export const rowMask = (1 << rowBits) - 1;
/** Each anchor of a sequence has one bit in `marks`. */
const maxAnchors = 24;
/** So few new rows are searched by the term's expression, which makes a repeated search of 16 letters seven times as fast. */
const maxScannedRows = 16;
const noHits = new Uint32Array(0);

/** They are allocated at the first search, and empty between two. */
let found: RowWeights;
let candidates: RowWeights;
let withMixed: RowWeights;
let marks: Uint32Array;

/** The words of which each match of a sequence has one. */
interface Anchor {
  readonly plain: readonly number[];
  readonly mixed: readonly number[];
}

export class TermHits {
  /** In the order of their rows, and with dead ones. */
  hits = noHits;
  /** Rows never change, so only those from here on have yet to be searched. */
  upTo = 0;
  /** How many of the hits are among the first `#deadUpTo` dead rows. */
  #deadHits = 0;
  #deadUpTo = 0;

  get memoryBytes(): number {
    return this.hits.buffer.byteLength + 200;
  }

  update(words: SegmentWords, term: SearchTerm): void {
    found ??= new RowWeights();
    candidates ??= new RowWeights();
    withMixed ??= new RowWeights();
    marks ??= new Uint32Array(maxWords + 1);
    if (this.upTo > 0 && words.rowCount - this.upTo <= maxScannedRows) addScanned(words, term, this.upTo);
    else addIndexed(words, term, this.upTo);
    const { rows, byRow, count } = found;
    if (count > 0) {
      found.sort(this.upTo, words.rowCount);
      const known = this.hits.length;
      const hits = extended(this.hits, count);
      for (let at = 0; at < count; at++) hits[known + at] = (byRow[rows[at]!]! << rowBits) | rows[at]!;
      found.clear();
      this.hits = hits;
    }
    this.upTo = words.rowCount;
  }

  /** 0 if the row does not have the term. */
  weightOf(row: number): number {
    const hit = this.hits[seek(this.hits, 0, row)] ?? 0;
    return (hit & rowMask) === row ? hit >>> rowBits : 0;
  }

  /** The hits must be up to date. */
  countLive({ dead }: Segment): number {
    for (; this.#deadUpTo < dead.length; this.#deadUpTo++)
      if (this.weightOf(dead[this.#deadUpTo]!) !== 0) this.#deadHits++;
    return this.hits.length - this.#deadHits;
  }
}

/** The index of the first hit from `from` on whose row is not below this one. The search gallops, so a near one is found at once. */
export function seek(hits: Uint32Array, from: number, row: number): number {
  let low = from;
  let high = from;
  for (let step = 1; high < hits.length && (hits[high]! & rowMask) < row; step *= 2) {
    low = high + 1;
    high = Math.min(high + step, hits.length);
  }
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((hits[middle]! & rowMask) < row) low = middle + 1;
    else high = middle;
  }
  return low;
}

function addScanned(words: SegmentWords, term: SearchTerm, firstRow: number): void {
  for (let row = firstRow; row < words.rowCount; row++) {
    const weight = term.weightIn(words.textOf(row), 0);
    if (weight !== 0) found.add(row, weight);
  }
}

function addIndexed(words: SegmentWords, term: SearchTerm, firstRow: number): void {
  words.updatePostings();
  if (term.runs.length === 1) addWord(words, term, firstRow);
  else addSequence(words, term, firstRow);
  if (term.variant !== undefined) addVariant(words, term.variant, firstRow);
}

function addWord(words: SegmentWords, term: SearchTerm, firstRow: number): void {
  const { dictionary } = words;
  const { plain, mixed } = anchorOf(dictionary, term, 0);
  const whole = dictionary.find(term.runs[0]!.text);
  for (const word of plain) words.addOccurrences(word, firstRow, word === whole ? wholeWeight : prefixWeight, found);
  for (const word of mixed) {
    const weight = term.weightWithoutVariant(dictionary.textOf([word]), 0);
    if (weight !== 0) words.addOccurrences(word, firstRow, weight, found);
  }
}

function addSequence(words: SegmentWords, term: SearchTerm, firstRow: number): void {
  const { dictionary, tokens, starts } = words;
  const { runs } = term;
  const anchored = [...runs.keys()].filter((at) => !isJoined(runs, at)).slice(0, maxAnchors);
  const anchors = anchored.map((at) => anchorOf(dictionary, term, at));
  const isPlain = anchors.length === runs.length && !runs.some(({ isNumber }) => isNumber);
  if (anchors.some(({ plain, mixed }) => plain.length + mixed.length === 0)) return;
  // No token is -1, whereas 0 stands between two texts.
  const sequence = runs.map(({ text }) => dictionary.find(text) || -1);
  const lastBit = 1 << (anchors.length - 1);
  const allWords = anchors.map(({ plain, mixed }) => [...plain, ...mixed]);
  for (const [at, anchor] of allWords.entries()) for (const word of anchor) marks[word]! |= 1 << at;
  for (const { mixed } of isPlain ? anchors : [])
    for (const word of mixed) words.addOccurrences(word, firstRow, prefixWeight, withMixed);
  const weighLast = (word: number): number =>
    word === sequence.at(-1) ? wholeWeight : (marks[word]! & lastBit) === 0 ? 0 : prefixWeight;
  addCandidates(words, allWords, firstRow, (row) => {
    if (isPlain && withMixed.byRow[row] === 0) return weighSequence(words, row, sequence, weighLast);
    let seen = 0;
    for (let at = starts[row]!, end = starts[row + 1]!; at < end; at++) seen |= marks[tokens[at]!]!;
    return seen === 2 * lastBit - 1 ? term.weightWithoutVariant(words.textOf(row), 0) : 0;
  });
  withMixed.clear();
  for (const word of allWords.flat()) marks[word] = 0;
}

function addVariant(words: SegmentWords, variant: string, firstRow: number): void {
  const sequence = variant
    .trim()
    .split(" ")
    .map((word) => words.dictionary.find(word));
  if (sequence.includes(0)) return;
  const weighLast = (word: number): number => (word === sequence.at(-1) ? prefixWeight : 0);
  const anchors = sequence.map((word) => [word]);
  addCandidates(words, anchors, firstRow, (row) => weighSequence(words, row, sequence, weighLast));
}

/** Weighs the rows that have a word of the rarest anchor. */
function addCandidates(
  words: SegmentWords,
  anchors: readonly (readonly number[])[],
  firstRow: number,
  weigh: (row: number) => number,
): void {
  const frequencies = anchors.map((anchor) => anchor.reduce((sum, word) => sum + words.frequencyOf(word), 0));
  for (const word of anchors[frequencies.indexOf(Math.min(...frequencies))]!)
    words.addOccurrences(word, firstRow, prefixWeight, candidates);
  for (let at = 0; at < candidates.count; at++) {
    const weight = weigh(candidates.rows[at]!);
    if (weight !== 0) found.add(candidates.rows[at]!, weight);
  }
  candidates.clear();
}

/** All words of the sequence but the last must be equal. Two occurrences do not overlap. */
function weighSequence(
  { tokens, starts }: SegmentWords,
  row: number,
  sequence: readonly number[],
  weighLast: (word: number) => number,
): number {
  const last = sequence.length - 1;
  const first = sequence[0]!;
  let sum = 0;
  for (let at = starts[row]!, end = starts[row + 1]! - last; at < end; at++) {
    if (tokens[at] !== first && last > 0) continue;
    let equal = 0;
    while (equal < last && tokens[at + equal] === sequence[equal]) equal++;
    const weight = equal === last ? weighLast(tokens[at + last]!) : 0;
    if (weight === 0) continue;
    sum = addWeights(sum, weight);
    at += last;
  }
  return sum;
}

function anchorOf(dictionary: Dictionary, { runs, isWhole }: SearchTerm, at: number): Anchor {
  const { text, isNumber } = runs[at]!;
  if (isNumber) return { plain: [], mixed: dictionary.mixedWordsWith(text.replace(/^0+/, ""), false) };
  const isPrefix = at === runs.length - 1 && !isWhole;
  const mixed = dictionary.mixedWordsWith(text, !isPrefix && !isJoined(runs, at + 1));
  if (isPrefix) return { plain: dictionary.plainWordsWith(text), mixed };
  const whole = dictionary.find(text);
  const joined = isJoined(runs, at + 1) ? dictionary.plainWordsWith(text + runs[at + 1]!.text) : [];
  return { plain: whole === 0 ? joined : [whole, ...joined], mixed };
}

/** Letters behind a joint, as in O'Brien, may stand in the middle of a row's run, and so are no anchor. */
function isJoined(runs: readonly TermRun[], at: number): boolean {
  return at > 0 && runs[at]?.separator === "'" && !runs[at]!.isNumber && !runs[at - 1]!.isNumber;
}
