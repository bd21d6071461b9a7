/**
 * The states that a search has seen, each stored by hash compaction as a fingerprint of 64 bits (Stern and Dill 1995),
 * with how it was found. A state takes 10 to 12 bytes, or 15 to 18 if its number or its sleep set is kept too.
 *
 * The first bits of a fingerprint select one of many hash tables. Each grows on its own and in small steps, so that
 * only a small fraction of the memory is copied at a time.
 *
 * A state's *word* is the one optional integer that is stored with its fingerprint.
 */
import { FoundPaths } from "./found-paths.ts";

const shardBits = 8;
/** The bits of a fingerprint's upper half that say where in its shard it belongs. */
const slotBits = 32 - shardBits;
const firstCapacity = 16;
const maxLoadFactor = 0.85;
const growth = 1.15;
/**
 * A table has extra slots at its end for fingerprints that collisions push past their home slots. One of them always
 * stays empty.
 */
const slack = 8;

/**
 * One of the tables, an ordered hash table: its fingerprints are sorted, and each is as near to its home slot as that
 * allows (Amble and Knuth 1974).
 */
class Shard {
  count = 0;
  capacity = firstCapacity;
  /**
   * A slot has the low and the high half of a fingerprint, and optionally a third integer. The high half is 0 in an
   * empty slot.
   */
  slots: Int32Array;

  constructor(slotWidth: number) {
    this.slots = new Int32Array((firstCapacity + slack) * slotWidth);
  }
}

export class VisitedStates {
  count = 0;
  readonly paths = new FoundPaths();
  readonly #slotWidth: number;
  readonly #keepsNumbers: boolean;
  readonly #shards: readonly Shard[];
  /** The position of the state that was looked up last. It is valid until another state is added. */
  #slots: Int32Array;
  #at = 0;

  /**
   * `keeps` says what is kept with each fingerprint: the state's number, its sleep set (sleep-sets.ts), or by default
   * nothing.
   */
  constructor(keeps?: "numbers" | "words") {
    this.#keepsNumbers = keeps === "numbers";
    this.#slotWidth = keeps === undefined ? 2 : 3;
    this.#shards = Array.from({ length: 1 << shardBits }, () => new Shard(this.#slotWidth));
    this.#slots = this.#shards[0]!.slots;
  }

  /** Memory for each state, including the empty slots of all tables. */
  get bytesPerState(): number {
    return (
      (this.#shards.reduce((sum, { slots }) => sum + slots.byteLength, 0) + this.paths.byteLength) /
      Math.max(1, this.count)
    );
  }

  /**
   * Adds a state that was reached from `parent` by the action with this number. Returns the state's number, or -1 if it
   * was there before.
   */
  add(low: number, high: number, parent: number, action: number, word = 0): number {
    // 0 would mark an empty slot, so 1 is used in its place.
    if (high === 0) high = 1;
    const shard = this.#shards[high >>> slotBits]!;
    if (this.#find(shard, low, high)) return -1;
    const number = this.paths.note(parent, action);
    this.count++;
    this.#insert(shard, low, high, this.#keepsNumbers ? number : word);
    return number;
  }

  /** The word of a state that is in the table: with `keeps: "numbers"`, its number. Setting `word` then changes it. */
  wordOf(low: number, high: number): number {
    this.has(low, high);
    return this.word;
  }

  /** The word of the state that `add` has just found to be there, or that `wordOf` was called for. */
  get word(): number {
    return this.#slots[this.#at + 2]!;
  }

  set word(word: number) {
    this.#slots[this.#at + 2] = word;
  }

  has(low: number, high: number): boolean {
    if (high === 0) high = 1;
    return this.#find(this.#shards[high >>> slotBits]!, low, high);
  }

  /** Finds the fingerprint and returns true, or finds the slot where it has to go and returns false. */
  #find({ slots, capacity }: Shard, low: number, high: number): boolean {
    const width = this.#slotWidth;
    let at = slotOf(high, capacity) * width;
    let there = slots[at + 1]!;
    // All upper halves in a shard have the same sign, so comparing them as signed integers keeps their order.
    while (there !== 0 && (there < high || (there === high && slots[at]! < low))) {
      at += width;
      there = slots[at + 1]!;
    }
    this.#slots = slots;
    this.#at = at;
    return there === high && slots[at] === low;
  }

  /**
   * Inserts a fingerprint at the slot that `#find` has found. The entries from there up to the next empty slot move by
   * one.
   */
  #insert(shard: Shard, low: number, high: number, third: number): void {
    const { slots } = shard;
    const width = this.#slotWidth;
    let at = this.#at;
    for (;;) {
      const lowThere = slots[at]!;
      const highThere = slots[at + 1]!;
      slots[at] = low;
      slots[at + 1] = high;
      if (width === 3) {
        const thirdThere = slots[at + 2]!;
        slots[at + 2] = third;
        third = thirdThere;
      }
      at += width;
      if (highThere === 0) break;
      low = lowThere;
      high = highThere;
    }
    shard.count++;
    if (shard.count > shard.capacity * maxLoadFactor || at === slots.length) this.#grow(shard);
  }

  /** Copies a table into a larger one. Fingerprints are sorted, so both are walked from one end to the other. */
  #grow(shard: Shard): void {
    const before = shard.slots;
    const width = this.#slotWidth;
    let after: Int32Array;
    let capacity = shard.capacity;
    let end: number;
    do {
      capacity = Math.ceil(capacity * growth);
      after = new Int32Array((capacity + slack) * width);
      end = 0;
      for (let from = 0; from < before.length; from += width) {
        const high = before[from + 1]!;
        if (high === 0) continue;
        const at = Math.max(slotOf(high, capacity) * width, end);
        after[at] = before[from]!;
        after[at + 1] = high;
        if (width === 3) after[at + 2] = before[from + 2]!;
        end = at + width;
      }
    } while (end >= after.length);
    shard.slots = after;
    shard.capacity = capacity;
  }
}

/**
 * The slot where a fingerprint belongs, in proportion to its value. The capacity need not be a power of two, so a table
 * can grow by less than a factor of two.
 */
function slotOf(high: number, capacity: number): number {
  return ((high & ((1 << slotBits) - 1)) * capacity * 2 ** -slotBits) | 0;
}
