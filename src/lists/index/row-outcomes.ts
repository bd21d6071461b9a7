/** What the callbacks with one key (scan/row-callbacks.ts) have returned for the rows of a segment, and the sums of that. */
import { ExactSum } from "../scan/exact-sum.ts";
import type { RowOutcome } from "../scan/row-callbacks.ts";
import type { Segment } from "./segment.ts";
import { withRoom } from "./typed-arrays.ts";

/** The codes of rows. The higher ones are those of the labels. */
const [unknown, rejected, firstLabel] = [0, 1, 2];

export class RowOutcomes {
  /** All live rows before this one are known. */
  knownUpTo = 0;
  #codes = new Uint16Array(0);
  /** It stays empty while all are 0. */
  #summands = new Float64Array(0);
  readonly #labels: unknown[] = [];
  readonly #codeByLabel = new Map<unknown, number>();
  /** For each label, over the known rows, with those that have died since `#deadUpTo`. */
  readonly #sums: ExactSum[] = [];
  #deadUpTo = 0;

  get memoryBytes(): number {
    return this.#codes.byteLength + this.#summands.byteLength + 250 * (this.#labels.length + 4);
  }

  isKnown(row: number): boolean {
    return row < this.#codes.length && this.#codes[row] !== unknown;
  }

  /** The row must be known. */
  isAccepted(row: number): boolean {
    return this.#codes[row] !== rejected;
  }

  /** The row must be known. */
  get(row: number): RowOutcome | undefined {
    const code = this.#codes[row]!;
    return code === rejected ? undefined : { label: this.#labels[code - firstLabel], summand: this.#summandOf(row) };
  }

  #summandOf(row: number): number {
    return row < this.#summands.length ? this.#summands[row]! : 0;
  }

  set({ count }: Segment, row: number, outcome: RowOutcome | undefined): void {
    this.#codes = withRoom(this.#codes, count);
    this.#codes[row] = outcome === undefined ? rejected : this.#codeOf(outcome.label);
    if (outcome === undefined) return;
    this.#sums[this.#codes[row]! - firstLabel]!.add(outcome.summand);
    if (outcome.summand === 0) return;
    this.#summands = withRoom(this.#summands, count);
    this.#summands[row] = outcome.summand;
  }

  #codeOf(label: unknown): number {
    const known = this.#codeByLabel.get(label);
    if (known !== undefined) return known;
    this.#sums.push(new ExactSum());
    return this.#codeByLabel.getOrInsert(label, firstLabel + this.#labels.push(label) - 1);
  }

  /** Adds all live rows, which must be known. An exact sum can lose a summand, so this takes no time for the rows that have stayed. */
  addAll({ dead }: Segment, sumOf: (label: unknown) => ExactSum): void {
    for (; this.#deadUpTo < dead.length; this.#deadUpTo++) {
      const row = dead[this.#deadUpTo]!;
      if (this.isKnown(row) && this.isAccepted(row))
        this.#sums[this.#codes[row]! - firstLabel]!.remove(this.#summandOf(row));
    }
    for (const [at, sum] of this.#sums.entries()) if (sum.count > 0) sumOf(this.#labels[at]).addSum(sum);
  }

  /** The rows must be known. */
  addRows(rows: Uint16Array, sumOf: (label: unknown) => ExactSum): void {
    const sums = new Array<ExactSum | undefined>(this.#labels.length);
    for (let at = 0; at < rows.length; at++) {
      const label = this.#codes[rows[at]!]! - firstLabel;
      if (label < 0) continue;
      sums[label] ??= sumOf(this.#labels[label]);
      sums[label].add(this.#summandOf(rows[at]!));
    }
  }
}
