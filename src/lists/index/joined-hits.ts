/** Joins the hits of a search's terms in one segment. */
import type { Ranking } from "../scan/ranking.ts";
import { rowBits, rowMask } from "./term-hits.ts";
import { withRoom } from "./typed-arrays.ts";

export class JoinedHits {
  count = 0;
  /** The first `count` of these match. They are in no order. */
  rows = new Uint16Array(0);
  /** For each match, the weight of each term. */
  weights = new Uint32Array(0);
  #ranks = new Float64Array(0);
  /** For each row, its index in `rows` plus 1, or 0. */
  #slots = new Uint16Array(0);
  #terms = 0;

  /** The index of the row in `rows`, or -1. */
  slotOf(row: number): number {
    return this.count === 0 ? -1 : this.#slots[row]! - 1;
  }

  weightOf(row: number, term: number): number {
    const slot = this.slotOf(row);
    return slot < 0 ? 0 : this.weights[this.#terms * slot + term]!;
  }

  /** Returns the rank of each match. The next call overwrites them. */
  rank(ranking: Ranking, lengths: Uint32Array): Float64Array {
    const { rows, count } = this;
    this.#ranks = withRoom(this.#ranks, count);
    const ranks = this.#ranks;
    for (let at = 0; at < count; at++) ranks[at] = lengths[rows[at]!]! - 1;
    if (count > 0) ranking.rankAll(this.weights, ranks, count);
    return ranks;
  }

  /** `lengths` is 0 for the rows that do not count. */
  fill(hitsByTerm: readonly Uint32Array[], lengths: Uint32Array, needsAll: boolean): void {
    if (this.count > 0) this.#slots.fill(0);
    this.count = 0;
    const terms = hitsByTerm.length;
    this.#terms = terms;
    if (terms === 0) return;
    const seeds = needsAll ? [hitsByTerm.reduce((a, b) => (a.length <= b.length ? a : b))] : hitsByTerm;
    for (const hits of seeds) this.#addRows(hits, lengths);
    if (this.count === 0) return;
    this.weights = withRoom(this.weights, terms * this.count).fill(0, 0, terms * this.count);
    for (const [term, hits] of hitsByTerm.entries()) this.#addWeights(hits, term, terms);
    if (needsAll && terms > 1) this.#keepComplete(terms);
  }

  #addRows(hits: Uint32Array, lengths: Uint32Array): void {
    if (hits.length === 0) return;
    this.rows = withRoom(this.rows, this.count + hits.length);
    this.#slots = withRoom(this.#slots, lengths.length);
    const { rows } = this;
    const slots = this.#slots;
    let { count } = this;
    for (let at = 0; at < hits.length; at++) {
      const row = hits[at]! & rowMask;
      if (lengths[row] === 0 || slots[row] !== 0) continue;
      rows[count++] = row;
      slots[row] = count;
    }
    this.count = count;
  }

  #addWeights(hits: Uint32Array, term: number, terms: number): void {
    const { weights } = this;
    const slots = this.#slots;
    for (let at = 0; at < hits.length; at++) {
      const slot = slots[hits[at]! & rowMask]!;
      if (slot !== 0) weights[terms * (slot - 1) + term] = hits[at]! >>> rowBits;
    }
  }

  #keepComplete(terms: number): void {
    const { rows, weights, count } = this;
    const slots = this.#slots;
    let kept = 0;
    for (let at = 0; at < count; at++) {
      let term = 0;
      for (; term < terms && weights[terms * at + term] !== 0; term++)
        weights[terms * kept + term] = weights[terms * at + term]!;
      slots[rows[at]!] = term === terms ? kept + 1 : 0;
      if (term === terms) rows[kept++] = rows[at]!;
    }
    this.count = kept;
  }
}

export function countHits(hits: Uint32Array, lengths: Uint32Array): number {
  let count = 0;
  for (let at = 0; at < hits.length; at++) if (lengths[hits[at]! & rowMask] !== 0) count++;
  return count;
}
