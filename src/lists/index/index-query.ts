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
import { RowOutcomes } from "./row-outcomes.ts";
import { SearchMatches } from "./search-matches.ts";
import type { Segment } from "./segment.ts";
import { rowMask, TermHits } from "./term-hits.ts";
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

/** What a search finds in a segment. */
interface Searched {
  readonly terms: readonly TermHits[];
  readonly matches: SearchMatches;
}

const valuesKey = "values";
/** Callbacks cannot read a list, so two queries never use these at once. */
let liveRows = new Uint16Array(0);
let lengthsInRange = new Uint32Array(0);

/** Ranking a row alone takes about as long as ranking so many with the others of their segment. */
const rowsPerSingleRank = 32;
const noMatches = new SearchMatches();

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
  #matchesKey: string | undefined;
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
    this.#termKeys = search?.terms.map(({ key }) => this.#useMemos(key)) ?? [];
    const key = callbacks?.key;
    if (callbacks !== undefined && (key === undefined || !index.hasMemos(key))) index.newCallbacks++;
    // The few plain sums of a program need no values in the heap.
    this.#keepsValues = callbacks !== undefined && search === undefined && index.newCallbacks > 3;
    if (this.#keepsValues) index.useMemos(valuesKey);
    this.#outcomesKey = key && this.#useMemos(key);
    this.#stepRows = Math.ceil(index.segmentRows / 32);
    index.applyPending(work);
  }

  // ---- the whole range at once

  /** Returns false, and adds nothing, if the callbacks have no key. The index is complete then, so they run only once for a row. */
  addUp(sumOf: (label: unknown) => ExactSum): boolean {
    const pieces = this.#searchAll();
    if (this.#callbacks !== undefined && this.#outcomesKey === undefined) return false;
    for (const [piece, searched] of pieces) {
      const { segment, low, high } = piece;
      const rows = searched === undefined ? segment.order.subarray(low, high) : rowsIn(piece, searched.matches.rows);
      if (rows.length === 0) continue;
      if (this.#callbacks === undefined) sumOf(null).count += rows.length;
      else if (rows.length < segment.liveCount) this.#evaluateRows(segment, rows).addRows(rows, sumOf);
      else this.#evaluateAll(segment).addAll(segment, sumOf);
    }
    return true;
  }

  /** `accepts` runs only for the rows that are among the best so far. */
  best(limit: number, accepts: (row: SelectedRow) => boolean): unknown[] {
    // Another range has other statistics.
    const matchesKey = this.#useMatches(JSON.stringify(this.#spans));
    const pieces = this.#searchAll() as (readonly [SegmentPiece, Searched])[];
    const ranking = new Ranking(this.#search!);
    for (const [piece, { terms }] of pieces) addStatistics(ranking, piece, terms);
    for (const [{ segment }, { terms, matches }] of pieces)
      if (matches.rankNewRows(segment, terms, ranking) >= this.#stepRows) this.#work.afterStep(matchesKey);
    const top = new TopItems<RankedRow>(limit, (one, other) => {
      if (one.segment === other.segment) return one.segment.compareRows(one.row, other.row);
      return one.segment.from < other.segment.from ? -1 : 1;
    });
    for (const [piece, searched] of pieces)
      for (const ranked of contenders(piece, searched, ranking, top))
        if (accepts(new IndexedRow(this, ranked.segment, ranked.row))) top.add(ranked);
    return top.sorted().map(({ segment, row }) => segment.valueOf(row));
  }

  /** All pieces of the range, each with what the search finds in its segment. */
  #searchAll(): (readonly [SegmentPiece, Searched | undefined])[] {
    for (const span of this.#spans) this.#index.fill(span, this.#work);
    return Array.from(this.#pieces(false), (piece) => {
      const { segment, low, high } = piece;
      if (this.#search !== undefined && segment.rowsWithoutText > 0)
        for (const row of segment.order.subarray(low, high)) this.#search.requireWords(segment.lengths[row]! - 1);
      return [piece, this.#search && this.#searchIn(segment)] as const;
    });
  }

  // ---- row by row

  /** `skips`: the cursor leaves out rows that the search does not find, and with "rejected" also those that the callbacks reject. */
  cursor(reverse: boolean, skips: "none" | "unfound" | "rejected"): RowCursor {
    const rows = this.#rows(reverse, skips !== "none", skips === "rejected" && this.#outcomesKey !== undefined);
    return { next: () => rows.next().value };
  }

  *#rows(reverse: boolean, skipsUnfound: boolean, skipsRejected: boolean): Generator<SelectedRow, undefined> {
    for (const { segment, low, high } of this.#pieces(reverse)) {
      const searched = this.#search && this.#searchIn(segment);
      const found = skipsUnfound ? searched?.matches.rows : undefined;
      if (found?.length === 0 && segment.rowsWithoutText === 0) continue;
      const isFound = found && flagsOf(found, segment.count);
      const outcomes = skipsRejected ? this.#outcomesIn(segment) : undefined;
      for (let at = low; at < high; at++) {
        const row = segment.order[reverse ? low + high - 1 - at : at]!;
        // A row without text is passed on, because it is an error.
        const isSearchable = searched === undefined || segment.lengths[row]! > 1;
        if (isFound?.[row] === 0 && isSearchable) continue;
        if (outcomes !== undefined && isSearchable && !this.#know(outcomes, segment, row).isAccepted(row)) continue;
        yield new IndexedRow(this, segment, row, searched?.terms);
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

  #useMemos(key: string): string {
    this.#work.usesMemos?.(key);
    return this.#index.useMemos(key);
  }

  #useMatches(suffix: string): string {
    this.#matchesKey ??= this.#useMemos(`&${this.#search!.minTerms}${JSON.stringify(this.#termKeys)}${suffix}`);
    return this.#matchesKey;
  }

  #searchIn(segment: Segment): Searched {
    const search = this.#search!;
    const matchesKey = this.#useMatches("");
    const terms = this.#termKeys.map((key, at) => {
      const memo = segment.memoOf(key, TermHits);
      const newRows = segment.count - memo.upTo;
      if (newRows > 0) memo.update(segment.words!, search.terms[at]!);
      if (newRows >= this.#stepRows) this.#work.afterStep(key);
      return memo;
    });
    if (terms.filter(({ hits }) => hits.length > 0).length < search.minTerms) return { terms, matches: noMatches };
    const matches = segment.memoOf(matchesKey, SearchMatches);
    const newRows = segment.count - matches.upTo;
    if (newRows > 0) matches.update(segment, terms, search.minTerms === terms.length);
    if (newRows >= this.#stepRows) this.#work.afterStep(matchesKey);
    return { terms, matches };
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

/** The matches in a piece that are better than the last of `top`, at the time when each is reached. */
function* contenders(
  piece: SegmentPiece,
  { terms, matches }: Searched,
  ranking: Ranking,
  top: TopItems<RankedRow>,
): Generator<RankedRow, void> {
  const { segment } = piece;
  const { rows, ranks } = matches;
  if (rows.length === 0) return;
  const lengths = lengthsIn(piece);
  let distance = ranking.distanceTo(matches.ranking!);
  let singleRanks = 0;
  // The segments come in order, so a row loses a tie with one of an earlier segment.
  const next = (from: number): number =>
    nextAbove(ranks, from, (top.last?.rank ?? 0) - distance, top.last?.segment === segment);
  for (let at = next(0); at < rows.length; at = next(at + 1)) {
    const row = rows[at]!;
    if (lengths[row] === 0) continue;
    if (distance > 0 && ++singleRanks * rowsPerSingleRank > rows.length) {
      matches.rankAgain(segment, terms, ranking);
      distance = 0;
    }
    const ranked = { rank: distance === 0 ? ranks[at]! : matches.rankAt(at, segment, terms, ranking), segment, row };
    if (top.last === undefined || top.compare(ranked, top.last) < 0) yield ranked;
  }
}

function nextAbove(ranks: Float64Array, from: number, floor: number, takesTies: boolean): number {
  let at = from;
  while (at < ranks.length && ranks[at]! <= floor && !(takesTies && ranks[at] === floor)) at++;
  return at;
}

function addStatistics(ranking: Ranking, piece: SegmentPiece, terms: readonly TermHits[]): void {
  const { segment, low, high } = piece;
  const lengths = lengthsIn(piece);
  ranking.rowCount += high - low;
  const isWhole = lengths === segment.lengths;
  if (isWhole) ranking.totalLength += segment.totalLength;
  else for (let rank = low; rank < high; rank++) ranking.totalLength += lengths[segment.order[rank]!]! - 1;
  for (const [at, term] of terms.entries())
    ranking.rowsWithTerm[at]! += isWhole ? term.countLive(segment) : countHits(term.hits, lengths);
}

function countHits(hits: Uint32Array, lengths: Uint32Array): number {
  let count = 0;
  for (let at = 0; at < hits.length; at++) if (lengths[hits[at]! & rowMask] !== 0) count++;
  return count;
}

/** Those of the rows that are in the piece. The next call overwrites them. */
function rowsIn(piece: SegmentPiece, rows: Uint16Array): Uint16Array {
  const lengths = lengthsIn(piece);
  liveRows = withRoom(liveRows, rows.length);
  let count = 0;
  for (let at = 0; at < rows.length; at++) if (lengths[rows[at]!] !== 0) liveRows[count++] = rows[at]!;
  return liveRows.subarray(0, count);
}

function flagsOf(rows: Uint16Array, count: number): Uint8Array {
  const flags = new Uint8Array(count);
  for (let at = 0; at < rows.length; at++) flags[rows[at]!] = 1;
  return flags;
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
  readonly #terms: readonly TermHits[] | undefined;
  #position: string | undefined;

  constructor(query: IndexQuery, segment: Segment, row: number, terms?: readonly TermHits[]) {
    this.#query = query;
    this.#segment = segment;
    this.#row = row;
    this.#terms = terms;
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
    return this.#terms![at]!.weightOf(this.#row);
  }

  outcomeOf(): RowOutcome | undefined {
    return this.#query.outcomeOf(this.#segment, this.#row);
  }
}
