/**
 * The rows of a segment that match a whole search, and their ranks. Each write changes the statistics, and so all ranks, but only a little.
 * The kept ranks therefore show the few rows that can be among the best, and only those are ranked again.
 */
import type { Ranking } from "../scan/ranking.ts";
import type { Segment } from "./segment.ts";
import { maxRows } from "./segment-words.ts";
import { rowBits, rowMask, seek, type TermHits } from "./term-hits.ts";
import { extended, withRoom } from "./typed-arrays.ts";

const noRows = new Uint16Array(0);
const noRanks = new Float64Array(0);
let joined = noRows;
let weights = new Uint32Array(0);
/** All are 0 between two joins. */
let isFound: Uint8Array;

export class SearchMatches {
  /** In ascending order, and with dead rows. */
  rows = noRows;
  /** Only the rows from here on have yet to be joined. */
  upTo = 0;
  /** Of `rows`, by `ranking`. */
  ranks = noRanks;
  ranking: Ranking | undefined;

  get memoryBytes(): number {
    return this.rows.buffer.byteLength + this.ranks.buffer.byteLength + 600;
  }

  /** The hits must be up to date. */
  update({ count }: Segment, terms: readonly TermHits[], needsAll: boolean): void {
    const { upTo, rows } = this;
    const newHits = terms.map(({ hits }) => hits.subarray(seek(hits, 0, upTo)));
    joined = withRoom(joined, count);
    const added = needsAll ? intersect(newHits) : unite(newHits, upTo, count);
    this.upTo = count;
    if (added === 0) return;
    this.rows = extended(rows, added);
    this.rows.set(joined.subarray(0, added), rows.length);
  }

  /** Ranks the new rows as the others were, or with `ranking` if they are the first. Returns how many they were. */
  rankNewRows(segment: Segment, terms: readonly TermHits[], ranking: Ranking): number {
    const { rows, ranks } = this;
    if (ranks.length === rows.length) return 0;
    this.ranking ??= ranking;
    this.ranks = extended(ranks, rows.length - ranks.length);
    rankRows(segment, terms, this.ranking, rows.subarray(ranks.length), this.ranks.subarray(ranks.length));
    return rows.length - ranks.length;
  }

  rankAgain(segment: Segment, terms: readonly TermHits[], ranking: Ranking): void {
    this.ranking = ranking;
    rankRows(segment, terms, ranking, this.rows, this.ranks);
  }

  /** The rank of one of `rows` by other statistics. */
  rankAt(at: number, segment: Segment, terms: readonly TermHits[], ranking: Ranking): number {
    const ranks = new Float64Array(1);
    rankRows(segment, terms, ranking, this.rows.subarray(at, at + 1), ranks);
    return ranks[0]!;
  }
}

/** Writes the rows that have all terms into `joined`, and returns their number. */
function intersect(hitsByTerm: Uint32Array[]): number {
  const [rarest, ...others] = hitsByTerm.sort((one, other) => one.length - other.length);
  let count = rarest!.length;
  for (let at = 0; at < count; at++) joined[at] = rarest![at]! & rowMask;
  for (const hits of others) {
    let kept = 0;
    for (let at = 0, hit = 0; at < count; at++) {
      const row = joined[at]!;
      hit = seek(hits, hit, row);
      if (hit < hits.length && (hits[hit]! & rowMask) === row) joined[kept++] = row;
    }
    count = kept;
  }
  return count;
}

/** The same for the rows with any term, which all lie between these two. */
function unite(hitsByTerm: readonly Uint32Array[], low: number, high: number): number {
  isFound ??= new Uint8Array(maxRows);
  for (const hits of hitsByTerm) for (let at = 0; at < hits.length; at++) isFound[hits[at]! & rowMask] = 1;
  let count = 0;
  for (let row = low; row < high; row++) if (isFound[row] === 1) joined[count++] = row;
  isFound.fill(0, low, high);
  return count;
}

function rankRows(
  { lengths }: Segment,
  terms: readonly TermHits[],
  ranking: Ranking,
  rows: Uint16Array,
  ranks: Float64Array,
): void {
  weights = withRoom(weights, terms.length * rows.length);
  for (const [term, { hits }] of terms.entries())
    for (let at = 0, hit = 0; at < rows.length; at++) {
      const row = rows[at]!;
      hit = seek(hits, hit, row);
      const hasTerm = hit < hits.length && (hits[hit]! & rowMask) === row;
      weights[terms.length * at + term] = hasTerm ? hits[hit++]! >>> rowBits : 0;
    }
  for (let at = 0; at < rows.length; at++) ranks[at] = lengths[rows[at]!]! - 1;
  ranking.rankAll(weights, ranks, rows.length);
}
