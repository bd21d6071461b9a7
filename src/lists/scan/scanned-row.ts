/** A row as a selection sees it, and the one that a scan makes of a stored text (rows/row-format.ts). */
import { encodedValueBehind, startOfWords, valueBehind } from "../rows/row-format.ts";
import { endOfSequence } from "../rows/sortable.ts";
import type { RowCallbacks, RowOutcome } from "./row-callbacks.ts";
import type { SearchTerm } from "./search-term.ts";

export interface SelectedRow {
  readonly group: string;
  /** Without its terminator. */
  readonly position: string;
  readonly encodedValue: string;
  /** The stored words. They are empty only in a row without the field `text`. */
  readonly words: string;
  readonly wordsLength: number;
  /** How much the row counts towards the limit of bytes for one scan. */
  readonly length: number;
  /** Returns a new copy. */
  value(): unknown;
  /** `at` is the number of the term in its search. */
  weightOf(term: SearchTerm, at: number): number;
  outcomeOf(callbacks: RowCallbacks): RowOutcome | undefined;
}

export class ScannedRow implements SelectedRow {
  readonly group: string;
  readonly #encoded: string;
  /** The index behind the position's terminator. */
  readonly #positionEnd: number;
  readonly #wordsStart: number;

  constructor(encoded: string, group: string) {
    this.group = group;
    this.#encoded = encoded;
    this.#positionEnd = endOfSequence(encoded, group.length);
    this.#wordsStart = startOfWords(encoded, this.#positionEnd);
  }

  get position(): string {
    return this.#encoded.slice(this.group.length, this.#positionEnd - 1);
  }

  get encodedValue(): string {
    return encodedValueBehind(this.#encoded, this.#positionEnd);
  }

  get words(): string {
    return this.#encoded.slice(this.#wordsStart);
  }

  get wordsLength(): number {
    return this.#encoded.length - this.#wordsStart;
  }

  get length(): number {
    return this.#encoded.length;
  }

  value(): unknown {
    return valueBehind(this.#encoded, this.#positionEnd);
  }

  weightOf(term: SearchTerm): number {
    return term.weightIn(this.#encoded, this.#wordsStart);
  }

  outcomeOf(callbacks: RowCallbacks): RowOutcome | undefined {
    return callbacks.evaluate(this.value());
  }
}
