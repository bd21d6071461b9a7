/**
 * A set of object IDs that never copies more than one page when it grows. A Set of 10^6 numbers stops for tens of
 * milliseconds then, and takes twenty times the memory. Each page covers 32,768 consecutive IDs. A page is a sorted
 * list while it holds few of them, then a bitmap, like the containers of Roaring bitmaps (D. Lemire, G. Ssi-Yan-Kai, O.
 * Kaser, "Consistently faster and smaller compressed bitmaps with Roaring", Software: Practice and Experience 46,
 * 2016). IDs are never removed.
 */
const pageIds = 32_768;
/** A list of this length takes as much memory as the bitmap. */
const maxListLength = pageIds / 16;

interface Page {
  /** A sorted list of `count` positions, or a bitmap if `count` is above `maxListLength`. */
  positions: Uint16Array;
  count: number;
}

export class IdSet {
  readonly #pages = new Map<number, Page>();
  #size = 0;
  /** The page used last: ids come in runs. */
  #lastNumber = -1;
  #last: Page | undefined;

  get size(): number {
    return this.#size;
  }

  has(id: number): boolean {
    const page = this.#page(Math.floor(id / pageIds));
    if (page === undefined) return false;
    const position = id % pageIds;
    if (page.count > maxListLength) return ((page.positions[position >>> 4]! >>> (position & 15)) & 1) === 1;
    const at = findPosition(page, position);
    return at < page.count && page.positions[at] === position;
  }

  /** Returns true if the ID was not in the set yet. */
  add(id: number): boolean {
    const number = Math.floor(id / pageIds);
    let page = this.#page(number);
    if (page === undefined) {
      page = { positions: new Uint16Array(4), count: 0 };
      this.#pages.set(number, page);
      this.#last = page;
    }
    const isNew = page.count > maxListLength ? setBit(page, id % pageIds) : insert(page, id % pageIds);
    if (isNew) this.#size++;
    return isNew;
  }

  #page(number: number): Page | undefined {
    if (number !== this.#lastNumber) {
      this.#lastNumber = number;
      this.#last = this.#pages.get(number);
    }
    return this.#last;
  }
}

/** Returns the index at which the position is in the page's list, or would be inserted (binary search). */
function findPosition({ positions, count }: Page, position: number): number {
  // Ids mostly come in order.
  if (count === 0 || positions[count - 1]! < position) return count;
  let from = 0;
  let to = count - 1;
  while (from < to) {
    const middle = (from + to) >>> 1;
    if (positions[middle]! < position) from = middle + 1;
    else to = middle;
  }
  return from;
}

function insert(page: Page, position: number): boolean {
  const { positions, count } = page;
  const at = findPosition(page, position);
  if (at < count && positions[at] === position) return false;
  if (count === maxListLength) {
    toBitmap(page);
    return setBit(page, position);
  }
  if (count === positions.length) {
    page.positions = new Uint16Array(count * 2);
    page.positions.set(positions);
  }
  page.positions.copyWithin(at + 1, at, count);
  page.positions[at] = position;
  page.count++;
  return true;
}

function toBitmap(page: Page): void {
  const bits = new Uint16Array(pageIds / 16);
  for (let i = 0; i < page.count; i++) bits[page.positions[i]! >>> 4]! |= 1 << (page.positions[i]! & 15);
  page.positions = bits;
}

function setBit(page: Page, position: number): boolean {
  const bit = 1 << (position & 15);
  const word = page.positions[position >>> 4]!;
  if ((word & bit) !== 0) return false;
  page.positions[position >>> 4] = word | bit;
  page.count++;
  return true;
}
