/**
 * Records the changes of one ArrayBuffer in one turn, by pages: a page is copied before it is first written, through
 * whatever view. Of each copied page, only the range that differs goes into the log. K1.
 */
import type { OwnBefore } from "../objects/own-before.ts";

export const pageBytes = 4096;

export class ByteChanges {
  readonly bytes: Uint8Array;
  /** The old content of the pages that may have changed. */
  readonly pages = new Map<number, Uint8Array>();

  readonly own: OwnBefore;

  constructor(buffer: ArrayBuffer, own: OwnBefore) {
    this.bytes = new Uint8Array(buffer);
    this.own = own;
  }

  /** Call it before bytes from `start` to below `end` are written. */
  beforeBytes(start: number, end: number): void {
    const { bytes, pages } = this;
    const last = Math.min(end, bytes.length) - 1;
    if (last < start) return;
    for (let page = Math.floor(start / pageBytes); page <= Math.floor(last / pageBytes); page++) {
      if (!pages.has(page)) pages.set(page, bytes.slice(page * pageBytes, (page + 1) * pageBytes));
    }
  }

  /**
   * The range in which a kept page differs from the current content: the first differing byte and the one after the
   * last, within the page.
   */
  difference(page: number): { from: number; to: number } | undefined {
    const { bytes } = this;
    const before = this.pages.get(page)!;
    const at = page * pageBytes;
    let from = 0;
    while (from < before.length && before[from] === bytes[at + from]) from++;
    if (from === before.length) return undefined;
    let to = before.length;
    while (before[to - 1] === bytes[at + to - 1]) to--;
    return { from, to };
  }

  /** Takes the pages that only a later record of the same buffer has. */
  absorb(later: ByteChanges): void {
    for (const [page, before] of later.pages) if (!this.pages.has(page)) this.pages.set(page, before);
  }

  undo(): void {
    // A buffer that was transferred away has no bytes to restore. The commit refuses it, and the audit reports it.
    if (this.bytes.length === 0) return;
    for (const [page, before] of this.pages) this.bytes.set(before, page * pageBytes);
  }
}

/** The max number of bytes that one `set…` of a DataView writes. */
const widest = 8;

/**
 * Predicts which bytes of a view a call of one of its mutators will write. Undefined if the method's name and first
 * arguments do not show it. The call may then write all bytes.
 */
export function writtenBytes(
  view: ArrayBufferView,
  name: string,
  first: unknown,
  second: unknown,
  third: unknown,
): { start: number; end: number } | undefined {
  if (view instanceof DataView) {
    return name.startsWith("set") && typeof first === "number" ? { start: first, end: first + widest } : undefined;
  }
  const size = (view as Uint8Array).BYTES_PER_ELEMENT;
  if (
    name === "set" &&
    (Array.isArray(first) || ArrayBuffer.isView(first)) &&
    (second === undefined || typeof second === "number")
  ) {
    const offset = second ?? 0;
    return { start: offset * size, end: (offset + (first as ArrayLike<unknown>).length) * size };
  }
  if (name === "fill" && typeof second === "number" && second >= 0) {
    const end = typeof third === "number" && third >= 0 ? Math.ceil(third) * size : view.byteLength;
    return { start: Math.floor(second) * size, end };
  }
  if (name === "copyWithin" && typeof first === "number" && first >= 0)
    return { start: Math.floor(first) * size, end: view.byteLength };
  return undefined;
}
