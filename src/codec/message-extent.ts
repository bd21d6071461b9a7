/**
 * Measures how much a message makes its reader store and visit beyond its own bytes: holes of arrays, and values that
 * are shared by several places. This expansion is measured where a message is written, and again where it is read. A
 * *container* is an object, array or collection in the message. It is *announced* at its first occurrence, which gives
 * it the next *ordinal*, and its content follows later (message-writer.ts). Cycles do not count: code that follows them
 * without checking runs out of stack at once.
 */
import { patternMicroseconds, maxPatternMicroseconds } from "./engine-work.ts";

/**
 * An array of holes takes a few bytes whatever its length. A message may have as many holes as it has bytes, plus this
 * number.
 */
export const freeHoles = 100_000;
/**
 * If shared values were written out at each place, a message may become this many times as long as its bytes plus
 * `freeBytes`.
 */
const maxExpansionPerByte = 1000;
const freeBytes = 10_000;
/**
 * Each reference to an earlier container at most doubles the length, so up to this many references need no counting.
 */
const uncountedReferences = Math.floor(Math.log2(maxExpansionPerByte));

export interface Excess {
  /** The ordinal of the container that causes the excess. */
  readonly ordinal: number;
  /** The description for an error message, such as "an array with …". */
  readonly what: string;
}

export class MessageExtent {
  #holes = 0;
  /** The array with the most holes. */
  #sparsest = { ordinal: 0, holes: 0 };
  /**
   * For each container, by its ordinal: where its content begins, and how many containers had been announced by then.
   */
  readonly #starts: number[] = [];
  readonly #announced: number[] = [];
  /** References to containers that were announced before: the container that has the reference, and its target. */
  readonly #sources: number[] = [];
  readonly #targets: number[] = [];
  /** What a container has beyond its bytes: holes, or elements that are in the bytes of another container. */
  readonly #extras = new Map<number, number>();
  #current = 0;
  /** Whether there is anything to count beyond bytes. */
  #hasCounted = false;
  #patternMicroseconds = 0;
  readonly #allowance: number;

  /**
   * `allowance`: the message counts as this many bytes longer. The reader needs it because the writer may have measured
   * the message with other bytes around it, and the reader must accept what the writer accepted.
   */
  constructor(allowance: number) {
    this.#allowance = allowance;
  }

  /** The content of a container begins at this byte; `announced` containers are known so far. */
  begin(ordinal: number, at: number, announced: number): void {
    this.#current = ordinal;
    this.#starts[ordinal] = at;
    this.#announced[ordinal] = announced;
  }

  /** The content refers to a container that was announced before. */
  refer(ordinal: number): void {
    this.#hasCounted = true;
    this.#sources.push(this.#current);
    this.#targets.push(ordinal);
  }

  addHoles(count: number): void {
    if (count <= 0) return;
    this.#hasCounted = true;
    this.#holes += count;
    this.#extras.set(this.#current, count);
    if (count > this.#sparsest.holes) this.#sparsest = { ordinal: this.#current, holes: count };
  }

  /** The container is a view of this many bytes of a buffer. The rest of the buffer is not visited through it. */
  show(bytes: number, isKnownBuffer: boolean): void {
    if (isKnownBuffer) {
      this.#sources.pop();
      this.#targets.pop();
    }
    this.#hasCounted = true;
    this.#extras.set(this.#current, bytes);
  }

  /** Whether the message may contain this pattern, in addition to those before it. */
  hasTimeFor(source: string, flags: string): boolean {
    this.#hasCounted = true;
    this.#patternMicroseconds += patternMicroseconds(source, flags);
    return this.#patternMicroseconds <= maxPatternMicroseconds;
  }

  /**
   * Returns the limit that a message of `count` containers between these offsets exceeds; undefined if there is none.
   */
  excess(count: number, start: number, end: number): Excess | undefined {
    if (!this.#hasCounted) return undefined;
    const bytes = end - start + this.#allowance;
    const maxHoles = bytes + freeHoles;
    if (this.#holes > maxHoles) {
      const { ordinal, holes } = this.#sparsest;
      return { ordinal, what: `an array with ${holes} holes, where a message of its length may have ${maxHoles}` };
    }
    const references = this.#sources.length;
    if (references === 0 || (references <= uncountedReferences && this.#extras.size === 0)) return undefined;
    const ordinal = this.#longerThan(maxExpansionPerByte * (bytes + freeBytes), count, end);
    if (ordinal === undefined) return undefined;
    return {
      ordinal,
      what: `a value that would be ${maxExpansionPerByte} times as long as its message if what it shares were written out at each place`,
    };
  }

  /**
   * Finds a container that is longer than this when shared values are written out. A container that leads to a cycle
   * has no such length, and is skipped.
   */
  #longerThan(maxLength: number, count: number, end: number): number | undefined {
    const starts = this.#starts;
    const announced = this.#announced;
    const sources = this.#sources;
    const targets = this.#targets;
    const lengths = new Float64Array(count);
    const parents = new Int32Array(count).fill(-1);
    /** Children whose length is not known yet. */
    const missing = new Int32Array(count);
    for (let i = 0; i < count; i++) {
      const isLast = i === count - 1;
      lengths[i] = (isLast ? end : starts[i + 1]!) - starts[i]! + (this.#extras.get(i) ?? 0);
      const next = isLast ? count : announced[i + 1]!;
      missing[i] = next - announced[i]!;
      // Containers are filled in the order in which they were announced, so the children of a container are next to
      // each other.
      parents.fill(i, announced[i], next);
    }
    /**
     * Linked lists of references: for each container its last reference, and for each reference the previous one to the
     * same container.
     */
    const last = new Int32Array(count).fill(-1);
    const before = new Int32Array(sources.length);
    for (let i = 0; i < sources.length; i++) {
      missing[sources[i]!]!++;
      before[i] = last[targets[i]!]!;
      last[targets[i]!] = i;
    }
    const known: number[] = [];
    const add = (parent: number, length: number): void => {
      lengths[parent]! += length;
      if (--missing[parent]! === 0) known.push(parent);
    };
    for (let i = 0; i < count; i++) if (missing[i] === 0) known.push(i);
    for (let at = 0; at < known.length; at++) {
      const child = known[at]!;
      const length = lengths[child]!;
      if (length > maxLength) return child;
      if (parents[child]! >= 0) add(parents[child]!, length);
      for (let i = last[child]!; i >= 0; i = before[i]!) add(sources[i]!, length);
    }
    return undefined;
  }

  /** Prepares for the next message. */
  reset(): void {
    if (this.#starts.length > maxKept) this.#starts.length = this.#announced.length = 0;
    if (!this.#hasCounted) return;
    this.#hasCounted = false;
    this.#sources.length = this.#targets.length = 0;
    this.#extras.clear();
    this.#sparsest = { ordinal: 0, holes: 0 };
    this.#holes = this.#patternMicroseconds = 0;
  }
}

/** Arrays with more entries are not kept: one message with many containers must not take memory for all later ones. */
const maxKept = 1024;
