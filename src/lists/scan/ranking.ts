/** Ranks the rows that match a search by BM25. The statistics come from the scan itself, so none are stored. */
import { firstItems } from "../../base/first-items.ts";
import type { ScannedRow } from "./scanned-row.ts";
import type { TextSearch } from "./text-search.ts";

/** BM25's usual parameters, for the saturation of a term's frequency and for the influence of a text's length. */
const k1 = 1.2;
const b = 0.75;

interface Candidate {
  readonly row: Pick<ScannedRow, "value">;
  readonly frequencies: readonly number[];
  /** The length of its words, in bytes. */
  readonly length: number;
}

export class Ranking {
  readonly #search: TextSearch;
  /** For each term, the number of rows that have it. */
  readonly #rowsWithTerm: number[];
  readonly #candidates: Candidate[] = [];
  #rowCount = 0;
  #totalLength = 0;

  constructor(search: TextSearch) {
    this.#search = search;
    this.#rowsWithTerm = search.terms.map(() => 0);
  }

  /** Adds a row to the statistics, and returns whether it matches the search. Errors: MK_USAGE. */
  observe(row: ScannedRow): boolean {
    this.#search.requireWords(row);
    const { terms, minTerms } = this.#search;
    const signature = row.signatureForSearch();
    let foundTerms = 0;
    for (let at = 0; at < terms.length; at++) {
      if (!terms[at]!.isIn(row, signature)) continue;
      this.#rowsWithTerm[at]!++;
      foundTerms++;
    }
    this.#rowCount++;
    this.#totalLength += row.length - row.wordsStart;
    return foundTerms >= minTerms;
  }

  addCandidate(row: ScannedRow): void {
    const frequencies = this.#search.terms.map((term) => term.frequencyIn(row));
    this.#candidates.push({ row: row.withoutWords(), frequencies, length: row.length - row.wordsStart });
  }

  /** The values of the best candidates. Those with the same score keep their order. */
  best(limit: number): unknown[] {
    const rarities = this.#rowsWithTerm.map((count) => Math.log((this.#rowCount + 1) / (count + 0.5)));
    const scores = this.#candidates.map((candidate) => this.#score(candidate, rarities));
    const { first } = firstItems(scores.keys(), limit, (one, other) => scores[other]! - scores[one]! || one - other);
    return first.map((at) => this.#candidates[at]!.row.value());
  }

  /** `rarities`: the inverse document frequency of each term. */
  #score({ frequencies, length }: Candidate, rarities: readonly number[]): number {
    const saturation = k1 * (1 - b + (b * length * this.#rowCount) / this.#totalLength);
    return frequencies.reduce((sum, frequency, at) => sum + (rarities[at]! * frequency) / (frequency + saturation), 0);
  }
}
