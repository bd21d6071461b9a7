/** Answers one call of a selection from the index of one group. It keeps what it computes for a segment, so a turn that is undone loses little. */
import type { ExactSum } from "../scan/exact-sum.ts";
import { Ranking, TopItems } from "../scan/ranking.ts";
import type { RowCallbacks, RowOutcome } from "../scan/row-callbacks.ts";
import type { RowCursor } from "../scan/row-cursors.ts";
import type { SpanBounds } from "../scan/row-spans.ts";
import type { SelectedRow } from "../scan/scanned-row.ts";
import type { TextSearch } from "../scan/text-search.ts";
import { KeptValues } from "./decoded-values.ts";
import type { GroupIndex, IndexWork, SegmentPiece } from "./group-index.ts";
import { countHits, JoinedHits } from "./joined-hits.ts";
import { RowOutcomes } from "./row-outcomes.ts";
import type { Segment } from "./segment.ts";
import { TermHits } from "./term-hits.ts";
import { withRoom } from "./typed-arrays.ts";

export interface RowConditions {
  readonly search: TextSearch | undefined;
  readonly callbacks: RowCallbacks | undefined;
}

interface RankedRow {
  readonly rank: number;
  readonly segment: Segment;
  readonly row: number;
}

const valuesKey = "values";
/** Callbacks cannot read a list, so two queries never use these at once. */
const sharedMatches = new JoinedHits();
let lengthsInRange = new Uint32Array(0);

export class IndexQuery {
  /** Whether it has met a row of its range. */
  hasRows = false;
  readonly #index: GroupIndex;
  readonly #work: IndexWork;
  /** In ascending order. */
  readonly #spans: readonly SpanBounds[];
  readonly #search: TextSearch | undefined;
  readonly #callbacks: RowCallbacks | undefined;
  readonly #termKeys: readonly string[];
  /** Undefined unless the results of the callbacks can be kept. */
  readonly #outcomesKey: string | undefined;
  /** Less work than for so many rows is no step, because the writes between two tries of a turn may cause as much. */
  readonly #stepRows: number;
  readonly #keepsValues: boolean;
  #decoded: { readonly segment: Segment; readonly values: KeptValues | undefined } | undefined;
  #evaluated = 0;

  constructor(index: GroupIndex, work: IndexWork, spans: readonly SpanBounds[], { search, callbacks }: RowConditions) {
    this.#index = index;
    this.#work = work;
    this.#spans = spans;
    this.#search = search;
    this.#callbacks = callbacks;
    this.#termKeys = search?.terms.map(({ key }) => index.useMemos(key)) ?? [];
    const key = callbacks?.key;
    if (callbacks !== undefined && (key === undefined || !index.hasMemos(key))) index.newCallbacks++;
    // The few plain sums of a program need no values in the heap.
    this.#keepsValues = callbacks !== undefined && search === undefined && index.newCallbacks > 3;
    if (this.#keepsValues) index.useMemos(valuesKey);
    this.#outcomesKey = key && index.useMemos(key);
    for (const used of [...this.#termKeys, this.#outcomesKey]) if (used !== undefined) work.usesMemos?.(used);
    this.#stepRows = Math.ceil(index.segmentRows / 32);
    index.applyPending(work);
  }

  // ---- the whole range at once

  /** Returns false, and adds nothing, if the callbacks have no key. */
  addUp(sumOf: (label: unknown) => ExactSum): boolean {
    if (this.#callbacks !== undefined && this.#outcomesKey === undefined) return false;
    for (const [piece, hits] of this.#searchAll()) {
      const { segment, low, high } = piece;
      const matches = this.#search && this.#matchesIn(piece, hits);
      const rows = matches?.rows.subarray(0, matches.count) ?? segment.order.subarray(low, high);
      if (rows.length === 0) continue;
      if (this.#callbacks === undefined) sumOf(null).count += rows.length;
      else if (rows.length < segment.liveCount) this.#evaluateRows(segment, rows).addRows(rows, sumOf);
      else this.#evaluateAll(segment).addAll(segment, sumOf);
    }
    return true;
  }

  /** `accepts` runs only for the rows that are among the best so far. */
  best(limit: number, accepts: (row: SelectedRow) => boolean): unknown[] {
    const searched = this.#searchAll();
    const ranking = new Ranking(this.#search!);
    for (const [piece, hits] of searched) addStatistics(ranking, piece, hits);
    const top = new TopItems<RankedRow>(limit, (one, other) => {
      if (one.segment === other.segment) return one.segment.compareRows(one.row, other.row);
      return one.segment.from < other.segment.from ? -1 : 1;
    });
    for (const [piece, hits] of searched) {
      const { segment } = piece;
      const matches = this.#matchesIn(piece, hits);
      const ranks = matches.rank(ranking, segment.lengths);
      // The segments come in order, so a row loses a tie with one of an earlier segment.
      const next = (from: number): number =>
        nextAbove(ranks, from, matches.count, top.last?.rank ?? 0, top.last?.segment === segment);
      for (let at = next(0); at < matches.count; at = next(at + 1)) {
        const ranked = { rank: ranks[at]!, segment, row: matches.rows[at]! };
        if (top.last !== undefined && top.compare(ranked, top.last) > 0) continue;
        if (accepts(new IndexedRow(this, segment, ranked.row))) top.add(ranked);
      }
    }
    return top.sorted().map(({ segment, row }) => segment.valueOf(row));
  }

  /** All pieces of the range, each with the hits of each term. */
  #searchAll(): (readonly [SegmentPiece, readonly Uint32Array[]])[] {
    for (const span of this.#spans) this.#index.fill(span, this.#work);
    return Array.from(this.#pieces(false), (piece) => {
      const { segment, low, high } = piece;
      if (this.#search !== undefined && segment.rowsWithoutText > 0)
        for (const row of segment.order.subarray(low, high)) this.#search.requireWords(segment.lengths[row]! - 1);
      return [piece, this.#hitsIn(segment)] as const;
    });
  }

  #matchesIn(piece: SegmentPiece, hits: readonly Uint32Array[]): JoinedHits {
    sharedMatches.fill(hits, lengthsIn(piece), this.#search!.minTerms > 1);
    return sharedMatches;
  }

  // ---- row by row

  /** `skips`: the cursor leaves out rows that the search does not find, and with "rejected" also those that the callbacks reject. */
  cursor(reverse: boolean, skips: "none" | "unfound" | "rejected"): RowCursor {
    const rows = this.#rows(reverse, skips !== "none", skips === "rejected" && this.#outcomesKey !== undefined);
    return { next: () => rows.next().value };
  }

  *#rows(reverse: boolean, skipsUnfound: boolean, skipsRejected: boolean): Generator<SelectedRow, undefined> {
    const search = this.#search;
    for (const { segment, low, high } of this.#pieces(reverse)) {
      const matches = search && new JoinedHits();
      matches?.fill(this.#hitsIn(segment), segment.lengths, skipsUnfound && search!.minTerms > 1);
      const narrows = skipsUnfound && matches !== undefined;
      if (narrows && matches.count === 0 && segment.rowsWithoutText === 0) continue;
      const outcomes = skipsRejected ? this.#outcomesIn(segment) : undefined;
      for (let at = low; at < high; at++) {
        const row = segment.order[reverse ? low + high - 1 - at : at]!;
        // A row without text is passed on, because it is an error.
        const isSearchable = matches === undefined || segment.lengths[row]! > 1;
        if (narrows && isSearchable && matches.slotOf(row) < 0) continue;
        if (outcomes !== undefined && isSearchable && !this.#know(outcomes, segment, row).isAccepted(row)) continue;
        yield new IndexedRow(this, segment, row, matches);
      }
    }
  }

  *#pieces(reverse: boolean): Generator<SegmentPiece, void> {
    for (const span of reverse ? this.#spans.toReversed() : this.#spans)
      for (const piece of this.#index.pieces(span, reverse, this.#work)) {
        this.hasRows = true;
        yield piece;
      }
  }

  get group(): string {
    return this.#index.group;
  }

  outcomeOf(segment: Segment, row: number): RowOutcome | undefined {
    if (this.#outcomesKey === undefined) return this.#evaluate(segment, row);
    return this.#know(this.#outcomesIn(segment), segment, row).get(row);
  }

  #evaluate(segment: Segment, row: number): RowOutcome | undefined {
    if (this.#keepsValues && this.#decoded?.segment !== segment) {
      const mayKeep = segment.memos.has(valuesKey) || this.#work.hasFreeHeap?.() === true;
      this.#decoded = { segment, values: mayKeep ? segment.memoOf(valuesKey, KeptValues) : undefined };
    }
    const values = this.#decoded?.values;
    return this.#callbacks!.evaluate(values === undefined ? segment.valueOf(row) : values.valueOf(segment, row));
  }

  // ---- memos

  #hitsIn(segment: Segment): Uint32Array[] {
    return this.#termKeys.map((key, at) => {
      const memo = segment.memoOf(key, TermHits);
      const newRows = segment.count - memo.upTo;
      if (newRows > 0) memo.update(segment.words!, this.#search!.terms[at]!);
      if (newRows >= this.#stepRows) this.#work.afterStep(key);
      return memo.hits;
    });
  }

  #outcomesIn(segment: Segment): RowOutcomes {
    return segment.memoOf(this.#outcomesKey!, RowOutcomes);
  }

  #evaluateAll(segment: Segment): RowOutcomes {
    const outcomes = this.#outcomesIn(segment);
    for (; outcomes.knownUpTo < segment.count; outcomes.knownUpTo++)
      if (segment.lengths[outcomes.knownUpTo] !== 0) this.#know(outcomes, segment, outcomes.knownUpTo);
    return outcomes;
  }

  #evaluateRows(segment: Segment, rows: Uint16Array): RowOutcomes {
    const outcomes = this.#outcomesIn(segment);
    for (let at = 0; at < rows.length; at++) this.#know(outcomes, segment, rows[at]!);
    return outcomes;
  }

  #know(outcomes: RowOutcomes, segment: Segment, row: number): RowOutcomes {
    if (outcomes.isKnown(row)) return outcomes;
    outcomes.set(segment, row, this.#evaluate(segment, row));
    if (++this.#evaluated % this.#stepRows === 0) this.#work.afterStep(this.#outcomesKey);
    return outcomes;
  }
}

function nextAbove(ranks: Float64Array, from: number, count: number, floor: number, takesTies: boolean): number {
  let at = from;
  while (at < count && ranks[at]! <= floor && !(takesTies && ranks[at] === floor)) at++;
  return at;
}

function addStatistics(ranking: Ranking, piece: SegmentPiece, hitsByTerm: readonly Uint32Array[]): void {
  const { segment, low, high } = piece;
  const lengths = lengthsIn(piece);
  ranking.rowCount += high - low;
  if (lengths === segment.lengths) ranking.totalLength += segment.totalLength;
  else for (let rank = low; rank < high; rank++) ranking.totalLength += lengths[segment.order[rank]!]! - 1;
  for (const [term, hits] of hitsByTerm.entries())
    ranking.rowsWithTerm[term]! += high - low === segment.count ? hits.length : countHits(hits, lengths);
}

/** Like the segment's `lengths`, with the rows outside of the piece as dead ones. The next call overwrites it. */
function lengthsIn({ segment: { lengths, order, count, liveCount }, low, high }: SegmentPiece): Uint32Array {
  if (high - low === liveCount) return lengths;
  lengthsInRange = withRoom(lengthsInRange, count).fill(0, 0, count);
  for (let rank = low; rank < high; rank++) lengthsInRange[order[rank]!] = lengths[order[rank]!]!;
  return lengthsInRange;
}

class IndexedRow implements SelectedRow {
  readonly #query: IndexQuery;
  readonly #segment: Segment;
  readonly #row: number;
  readonly #matches: JoinedHits | undefined;
  #position: string | undefined;

  constructor(query: IndexQuery, segment: Segment, row: number, matches?: JoinedHits) {
    this.#query = query;
    this.#segment = segment;
    this.#row = row;
    this.#matches = matches;
  }

  get group(): string {
    return this.#query.group;
  }

  get position(): string {
    this.#position ??= this.#segment.positionOf(this.#row);
    return this.#position;
  }

  get encodedValue(): string {
    return this.#segment.encodedValueOf(this.#row);
  }

  get words(): string {
    return this.#segment.words?.textOf(this.#row) ?? "";
  }

  get wordsLength(): number {
    return this.#segment.lengths[this.#row]! - 1;
  }

  /** Its words are not read. */
  get length(): number {
    return 0;
  }

  value(): unknown {
    return this.#segment.valueOf(this.#row);
  }

  weightOf(_term: unknown, at: number): number {
    return this.#matches!.weightOf(this.#row, at);
  }

  outcomeOf(): RowOutcome | undefined {
    return this.#query.outcomeOf(this.#segment, this.#row);
  }
}
