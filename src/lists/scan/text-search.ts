/** Splits what a user has typed into terms, and finds them among the words of rows (service/words.ts). No row is decoded for that. */
import { MaceKenError } from "../../base/error.ts";
import { Rejection } from "../../base/rejection.ts";
import { foldedWords } from "../../service/words.ts";
import type { SelectedRow } from "./scanned-row.ts";
import { SearchTerm } from "./search-term.ts";

const maxTerms = 32;
const maxSearchLength = 1_000;
/**
 * Matches a text in quotes, or else one without spaces and quotes. So a quote that is never closed is skipped. A quote behind a digit
 * opens nothing, because it stands for inches.
 */
const typedTerm = /(?<!\p{N})["“”„](?<quoted>[^"“”„]*)["“”„]|[^\s"“”„]+/gu;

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
  matches(row: SelectedRow): boolean {
    this.requireWords(row.wordsLength);
    const { terms } = this;
    let missing = this.minTerms;
    for (let at = 0; missing > 0 && missing <= terms.length - at; at++) if (row.weightOf(terms[at]!, at) > 0) missing--;
    return missing === 0;
  }

  requireWords(wordsLength: number): void {
    if (wordsLength > 0) return;
    const remedy = "Let the list's function return `text` beside `row`, for every row. It may be null.";
    throw new MaceKenError(
      "MK_USAGE",
      `the list ${this.#list} cannot be searched, because a row has no field \`text\``,
      { remedy },
    );
  }
}

/** Undefined for a blank text, which selects all rows. The text comes from callers, so one beyond the limits throws a Rejection. */
export function parseSearch(list: string, typed: string, anyTerm: boolean): TextSearch | undefined {
  if (typed.length > maxSearchLength) throw searchTooLong();
  if (typed.trim() === "") return undefined;
  const distinct = new Map<string, boolean>();
  for (const match of typed.matchAll(typedTerm)) {
    const words = foldedWords(match[0]);
    const term = match.groups!["quoted"] === undefined ? words : `${words} `;
    if (words !== "") distinct.set(term, distinct.get(term) || hasDecimal(match[0]));
  }
  if (distinct.size > maxTerms) throw searchTooLong();
  const terms = Array.from(distinct, ([words, isDecimal]) => new SearchTerm(words, isDecimal));
  return new TextSearch(list, terms, anyTerm);
}

/** Folding removes the decimal mark, so only the typed text shows it. Several points make a date, as in 5.1.2027. */
function hasDecimal(typed: string): boolean {
  return /\p{Nd}[.,\u066b]\p{Nd}/u.test(typed.normalize("NFKC").replace(/(?:\.\p{Nd}+){2,}/gu, ""));
}

function searchTooLong(): Rejection {
  const message = `a search can have at most ${maxTerms} terms and ${maxSearchLength} characters`;
  return new Rejection(message, { code: "MK_ARGUMENTS_INVALID" });
}
