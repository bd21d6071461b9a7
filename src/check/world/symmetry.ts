/**
 * Symmetry reduction for worlds with interchangeable nodes or clients: states that differ only by an exchange of them
 * count as one (Ip and Dill 1996). The *images* of a state are those that any number of swaps make of it, and its
 * fingerprint is the smallest of theirs. The states themselves are kept and explored as they are. Images are reachable
 * states (symmetry-proof.ts), so properties are judged in each of them and need not be symmetric.
 *
 * A *swap* exchanges two of the interchangeable members (swaps.ts). The *partner* of a value is its image under one
 * swap.
 */
import { invalidWorld } from "../../sim/world/world-mistakes.ts";
import { fingerprint, hashHigh, hashLow, type ModelSymmetry } from "../tables/model.ts";
import { PairTable } from "../tables/pair-table.ts";
import type { Refinements } from "../tables/refinements.ts";
import type { AppModel } from "./app-model.ts";
import { wordsSwapped } from "./likeness.ts";
import type { Swap } from "./swaps.ts";
import { SymmetryProof } from "./symmetry-proof.ts";

/** The limit is the number of permutations of six members. */
const maxExchanges = 720;
/** The cache `#passed` is cleared when it has this many entries. */
const maxPassed = 100_000;

/** An exchange is a permutation that is composed of swaps. */
interface Exchange {
  /** For each position in a state, the position to which the exchange moves its value. */
  readonly positions: readonly number[];
  /** For each swap, the exchange that results from applying it after this one. */
  readonly next: number[];
}

export class Symmetry implements ModelSymmetry {
  readonly proof: SymmetryProof;
  low = 0;
  high = 0;
  readonly #model: AppModel;
  /** The first exchange is the identity. */
  readonly #exchanges: Exchange[];
  /**
   * The number of the row for each pair (position, value). A row has the image of the value under each exchange. The
   * two halves of the change that each image makes to a fingerprint, compared with a value of 0, follow.
   */
  readonly #rowNumbers = new PairTable();
  readonly #rows: Int32Array[] = [];
  readonly #zeroRow: Int32Array;
  /** The state that is being expanded, at first -1 in each position, and the fingerprints of its images. */
  readonly #expanded: Int32Array;
  readonly #expandedPrints: Int32Array;
  /** The fingerprints of the images of the state whose fingerprint was computed last. */
  readonly #prints: Int32Array;
  readonly #image: Int32Array;
  /**
   * A cache for `everyImage`: the positions that have been read with all their partners, and the values there that have
   * passed the test.
   */
  #read = { count: 0, positions: [] as readonly number[] };
  readonly #passed = new Set<string>();

  /** Errors: MK_WORLD_INVALID. */
  constructor(model: AppModel, swaps: readonly Swap[]) {
    this.#model = model;
    this.proof = new SymmetryProof(model, swaps);
    this.#image = new Int32Array(model.width);
    const all: Exchange[] = [{ positions: [...this.#image.keys()], next: [] }];
    this.#exchanges = all;
    const keyOf = (positions: readonly number[]): string =>
      `${positions.slice(0, model.nodes.length)} ${positions.slice(model.layout.client(0), model.layout.linear(0))}`;
    const numbers = new Map([[keyOf(all[0]!.positions), 0]]);
    for (const { positions, next } of all)
      for (const partners of this.proof.partners) {
        const after = positions.map((position) => partners.positions[position]!);
        next.push(numbers.getOrInsertComputed(keyOf(after), () => all.push({ positions: after, next: [] }) - 1));
        if (all.length > maxExchanges)
          throw invalidWorld(`the members of \`symmetric\` can be swapped in more than ${maxExchanges} ways`, {
            remedy: "Name fewer of them.",
          });
      }
    this.#zeroRow = new Int32Array(3 * all.length);
    this.#expanded = new Int32Array(model.width).fill(-1);
    this.#expandedPrints = new Int32Array(2 * all.length);
    this.#prints = new Int32Array(2 * all.length);
  }

  /** The refinements with which the search has to start again, if the proof has failed. */
  get instead(): Refinements | undefined {
    const { failure } = this.proof;
    return failure === undefined ? undefined : failure === "order" ? { order: true } : { asymmetric: true };
  }

  /** Returns these timers and their partners in all images. */
  withPartners(timers: readonly string[]): string[] {
    const all = new Set(timers);
    for (const timer of all) for (const { swap } of this.proof.partners) all.add(wordsSwapped(swap)(timer));
    return [...all];
  }

  expanding(state: Int32Array): void {
    this.proof.prove(state);
    if (this.proof.failure !== undefined) return;
    this.#addChanges(this.#expandedPrints, state, 0);
    this.#expanded.set(state);
  }

  fingerprint(rows: Int32Array, from: number): void {
    if (this.proof.failure !== undefined) {
      ({ low: this.low, high: this.high } = fingerprint(rows.subarray(from, from + this.#model.width)));
      return;
    }
    const prints = this.#prints;
    prints.set(this.#expandedPrints);
    this.#addChanges(prints, rows, from);
    let min = 0;
    for (let at = 2; at < prints.length; at += 2)
      if (prints[at]! < prints[min]! || (prints[at] === prints[min] && prints[at + 1]! < prints[min + 1]!)) min = at;
    this.low = prints[min]!;
    this.high = prints[min + 1]!;
  }

  /** Updates the fingerprints of the expanded state's images to those of another state's images. */
  #addChanges(prints: Int32Array, rows: Int32Array, from: number): void {
    const expanded = this.#expanded;
    const count = this.#exchanges.length;
    for (let position = 0; position < expanded.length; position++) {
      if (rows[from + position] === expanded[position]) continue;
      const before = expanded[position]! < 0 ? this.#zeroRow : this.#rowOf(position, expanded[position]!);
      const after = this.#rowOf(position, rows[from + position]!);
      for (let at = 0; at < 2 * count; at++) prints[at]! ^= before[count + at]! ^ after[count + at]!;
    }
  }

  /**
   * Whether `test` is true of all other images of the state whose fingerprint was computed last. Each image overwrites
   * the one before. `read` is given if the test depends only on these positions, and it adds to them. Then it is not
   * repeated for states that agree there.
   */
  everyImage(state: Int32Array, test: (image: Int32Array) => boolean, read: ReadonlySet<number> | undefined): boolean {
    if (this.proof.failure !== undefined || (read !== undefined && this.#passed.has(this.#keyOf(state, read))))
      return true;
    const prints = this.#prints;
    const image = this.#image;
    const filled = [...state.keys()].filter((position) => state[position] !== 0 || position < this.#model.nodes.length);
    const rows = filled.map((position) => this.#rowOf(position, state[position]!));
    const seen = new Map([[prints[0]!, prints[1]!]]);
    for (let exchange = 1; exchange < this.#exchanges.length; exchange++) {
      if (seen.get(prints[2 * exchange]!) === prints[2 * exchange + 1]) continue;
      seen.set(prints[2 * exchange]!, prints[2 * exchange + 1]!);
      const { positions } = this.#exchanges[exchange]!;
      image.fill(0);
      for (let at = 0; at < filled.length; at++) image[positions[filled[at]!]!] = rows[at]![exchange]!;
      if (!test(image)) return false;
    }
    if (this.#passed.size >= maxPassed) this.#passed.clear();
    if (read !== undefined) this.#passed.add(this.#keyOf(state, read));
    return true;
  }

  /** The values that images of the state have at these positions. */
  #keyOf(state: Int32Array, read: ReadonlySet<number>): string {
    if (this.#read.count !== read.size) {
      const positions = new Set(read);
      for (const position of positions)
        for (const partners of this.proof.partners) positions.add(partners.positions[position]!);
      this.#read = { count: read.size, positions: [...positions] };
    }
    let key = `${read.size}`;
    for (const position of this.#read.positions) key += ` ${state[position]}`;
    return key;
  }

  #rowOf(position: number, value: number): Int32Array {
    // An empty queue or a zero counter stays 0 under every exchange.
    if (value === 0 && position >= this.#model.nodes.length) return this.#zeroRow;
    const known = this.#rowNumbers.get(position, value);
    if (known >= 0) return this.#rows[known]!;
    const { partners } = this.proof;
    const count = this.#exchanges.length;
    const row = new Int32Array(3 * count).fill(-1);
    row[0] = value;
    for (let exchange = 0; exchange < count; exchange++) {
      const { positions, next } = this.#exchanges[exchange]!;
      const at = positions[position]!;
      const its = row[exchange]!;
      row[count + 2 * exchange] = hashLow(at, its) ^ hashLow(at, 0);
      row[count + 2 * exchange + 1] = hashHigh(at, its) ^ hashHigh(at, 0);
      for (let swap = 0; swap < next.length; swap++) {
        const partner = partners[swap]!.ofValue(at, its);
        // All ways to reach an exchange must agree, or the state would have more images than there are exchanges.
        if (row[next[swap]!]! >= 0 && row[next[swap]!] !== partner) this.proof.failure ??= "unproven";
        else row[next[swap]!] = partner;
      }
    }
    this.#rowNumbers.set(position, value, this.#rows.length);
    this.#rows.push(row);
    return row;
  }
}
