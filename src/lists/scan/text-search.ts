/** Splits what a user has typed into terms, and finds them among the words of rows (rows/words.ts). No row is decoded for that. */
import { MaceKenError } from "../../base/error.ts";
import { Rejection } from "../../base/rejection.ts";
import { foldedWords } from "../rows/words.ts";
import type { ScannedRow } from "./scanned-row.ts";
import { bitsOfTerm, hasAllBits } from "./word-signature.ts";

const maxTerms = 32;
const maxSearchLength = 1_000;
/** Matches a text in quotes, or else one without spaces and quotes. So a quote that is never closed is skipped. */
const typedTerm = /["“”„](?<quoted>[^"“”„]*)["“”„]|[^\s"“”„]+/g;
/** How much a word counts that only begins with the term. */
const prefixWeight = 0.5;
const space = 32;

/** One word, or a sequence of them. Unless the term ends with a space, its last word is a prefix. */
export class SearchTerm {
  readonly #words: string;
  readonly #wordsAfterSpace: string;
  readonly #isWhole: boolean;
  readonly #bits: readonly number[];

  constructor(words: string) {
    this.#words = words;
    this.#wordsAfterSpace = ` ${words}`;
    this.#isWhole = words.endsWith(" ");
    this.#bits = bitsOfTerm(words);
  }

  isIn(row: ScannedRow, signature: string | undefined): boolean {
    if (signature !== undefined && !hasAllBits(signature, this.#bits)) return false;
    return this.#find(row.encoded, row.wordsStart) >= 0;
  }

  frequencyIn({ encoded, wordsStart }: ScannedRow): number {
    const { length } = this.#words;
    let frequency = 0;
    for (let at = this.#find(encoded, wordsStart); at >= 0; at = this.#find(encoded, at + length))
      frequency += this.#isWhole || encoded.charCodeAt(at + length) === space ? 1 : prefixWeight;
    return frequency;
  }

  /** The engine stops at each occurrence of the first character, and spaces are frequent. So the first attempt leaves the space out. */
  #find(encoded: string, from: number): number {
    const at = encoded.indexOf(this.#words, from);
    if (at < 0 || encoded.charCodeAt(at - 1) === space) return at;
    const spaceAt = encoded.indexOf(this.#wordsAfterSpace, at);
    return spaceAt < 0 ? -1 : spaceAt + 1;
  }
}

export class TextSearch {
  readonly terms: readonly SearchTerm[];
  /** How many of them a row must have. A search without terms matches no row. */
  readonly minTerms: number;
  readonly #list: string;

  constructor(list: string, terms: readonly SearchTerm[], anyTerm: boolean) {
    this.#list = list;
    this.terms = terms;
    this.minTerms = anyTerm ? 1 : Math.max(1, terms.length);
  }

  /** Errors: MK_USAGE. */
  matches(row: ScannedRow): boolean {
    this.requireWords(row);
    const { terms } = this;
    const signature = row.signatureForSearch();
    let missing = this.minTerms;
    for (let at = 0; missing > 0 && missing <= terms.length - at; at++) if (terms[at]!.isIn(row, signature)) missing--;
    return missing === 0;
  }

  requireWords({ wordsStart, length }: ScannedRow): void {
    if (wordsStart < length) return;
    throw new MaceKenError(
      "MK_USAGE",
      `the list ${this.#list} cannot be searched, because a row has no field \`text\``,
      {
        remedy: "Let the list's function return `text` beside `row`, for every row. It may be null.",
      },
    );
  }
}

/** Undefined for a blank text, which selects all rows. The text comes from callers, so one beyond the limits throws a Rejection. */
export function parseSearch(list: string, typed: string, anyTerm: boolean): TextSearch | undefined {
  if (typed.length > maxSearchLength) throw searchTooLong();
  if (typed.trim() === "") return undefined;
  const distinct = new Set<string>();
  for (const match of typed.matchAll(typedTerm)) {
    const words = foldedWords(match[0]);
    if (words !== "") distinct.add(match.groups!["quoted"] === undefined ? words : `${words} `);
  }
  if (distinct.size > maxTerms) throw searchTooLong();
  const terms = Array.from(distinct, (words) => new SearchTerm(words));
  return new TextSearch(list, terms, anyTerm);
}

function searchTooLong(): Rejection {
  const message = `a search can have at most ${maxTerms} terms and ${maxSearchLength} characters`;
  return new Rejection(message, { code: "MK_ARGUMENTS_INVALID" });
}
