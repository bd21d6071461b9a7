/** An ordered set of strings, compared by their code units, in a B+ tree of sorted-btree. It is an index in memory, and is never stored. */
import btree from "sorted-btree";
import bulk from "sorted-btree/extended/bulkLoad.js";

/**
 * An upper bound for prefix searches: it sorts after every character of a name, and after every type tag of
 * lists/rows/sortable.ts.
 */
export const afterAll = "\uffff";

function compare(a: string, b: string): number {
  return a < b ? -1 : a === b ? 0 : 1;
}

export class SortedTexts {
  #tree = new btree.default<string, undefined>(undefined, compare);

  get size(): number {
    return this.#tree.size;
  }

  /** Replaces the content, and returns it in order. It sorts `texts` in place. For 100,000 rows, this takes 55 ms, and adding them 115. */
  load(texts: string[]): readonly string[] {
    const distinct = texts.sort().filter((text, at) => at === 0 || text !== texts[at - 1]);
    this.#tree = bulk.bulkLoad(distinct, new Array<undefined>(distinct.length), this.#tree.maxNodeSize, compare);
    return distinct;
  }

  /** Returns whether the text is new. */
  add(text: string): boolean {
    return this.#tree.set(text, undefined);
  }

  /** Returns whether the text was there. */
  delete(text: string): boolean {
    return this.#tree.delete(text);
  }

  /** The first texts with `from <= text < below`. */
  first(limit: number, from: string, below: string): string[] {
    const found: string[] = [];
    for (const [text] of this.#tree.entries(from, [])) {
      if (found.length === limit || text >= below) break;
      found.push(text);
    }
    return found;
  }

  /** The last texts with `from <= text < below`, the greatest first. */
  last(limit: number, from: string, below: string): string[] {
    const found: string[] = [];
    for (const [text] of this.#tree.entriesReversed(below, [], true)) {
      if (found.length === limit || text < from) break;
      found.push(text);
    }
    return found;
  }

  /** The texts whose positions are multiples of `stride`. */
  everyNth(stride: number): string[] {
    const found: string[] = [];
    this.#tree.forEachPair((text, _, at) => {
      if (at % stride === 0) found.push(text);
    });
    return found;
  }

  /** The texts that begin with `prefix` and sort behind `after`, in order. The set must not change while they are read. */
  *withPrefix(prefix: string, after = ""): Iterable<string> {
    for (const [text] of this.#tree.entries(after < prefix ? prefix : `${after}\0`, [])) {
      if (!text.startsWith(prefix)) return;
      yield text;
    }
  }

  [Symbol.iterator](): Iterator<string> {
    return this.#tree.keys();
  }
}

/** A name, or something that has one. */
type Named = string | { readonly name: string };

const nameOf = (item: Named): string => (typeof item === "string" ? item : item.name);

/** Lazily merges two sequences that are in the order of their names. */
export function* mergeSorted<A extends Named, B extends Named>(
  first: Iterable<A>,
  second: Iterable<B>,
): Iterable<A | B> {
  const others = second[Symbol.iterator]();
  let other = others.next();
  for (const item of first) {
    for (; other.done !== true && nameOf(other.value) < nameOf(item); other = others.next()) yield other.value;
    yield item;
  }
  for (; other.done !== true; other = others.next()) yield other.value;
}
