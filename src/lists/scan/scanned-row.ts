/** A row as a scan sees it. While it is in the scan cache, it memoizes its decoded value and the signature of its words. */
import { encodedValueBehind, startOfWords, valueBehind } from "../rows/row-format.ts";
import { endOfSequence } from "../rows/sortable.ts";
import { copyTree, measureTree } from "./plain-trees.ts";
import { signatureBytes, signatureOfWords } from "./word-signature.ts";

/** The memory of this object and of the headers of its strings. */
const overheadBytes = 160;
/** A signature costs as much as several searches of its row. So the first search makes none, and this many further ones share the work. */
const signingSearches = 4;
const wideCharacter = /[\u0100-\uffff]/;

export class ScannedRow {
  /** See rows/row-format.ts. */
  readonly encoded: string;
  /** That of `encoded`, which a scan of cached rows then need not fetch from memory. */
  readonly length: number;
  readonly positionStart: number;
  /** The index behind the position's terminator. */
  readonly positionEnd: number;
  /** It equals `length` in a row without the field `text`. */
  readonly wordsStart: number;
  /**
   * How the next reader gets its copy of the value. Only the second reader of a cached row memoizes it. The values then lie together in
   * memory, and not between the rows that the first scan has read from the files, which saves 40 % of each later sum in `bench select`.
   */
  #copyBy: "decoding" | "decodingOnce" | "memoizing" | "spreading" | "copyingTree" = "decoding";
  /** The program never gets this object. */
  #value: unknown;
  #signature: string | undefined;
  #searchCount = 0;
  isCached = false;

  constructor(encoded: string, group: string) {
    this.encoded = encoded;
    this.length = encoded.length;
    this.positionStart = group.length;
    this.positionEnd = endOfSequence(encoded, group.length);
    this.wordsStart = startOfWords(encoded, this.positionEnd);
  }

  /** The position without its terminator. */
  get position(): string {
    return this.encoded.slice(this.positionStart, this.positionEnd - 1);
  }

  get group(): string {
    return this.encoded.slice(0, this.positionStart);
  }

  get encodedValue(): string {
    return encodedValueBehind(this.encoded, this.positionEnd);
  }

  /** The encoded value with the words. */
  get content(): string {
    return this.encoded.slice(this.positionEnd);
  }

  /** The most memory that the row takes in the cache. */
  get memoryBytes(): number {
    const encodedBytes = wideCharacter.test(this.encoded) ? 2 * this.length : this.length;
    return overheadBytes + encodedBytes + signatureBytes + this.#maxValueBytes;
  }

  /** A value that needs more memory than this is decoded for each reader. */
  get #maxValueBytes(): number {
    return 256 + 4 * (this.wordsStart - this.positionEnd);
  }

  enterCache(): void {
    this.isCached = true;
    this.#copyBy = "decodingOnce";
  }

  /** Returns a new copy. */
  value(): unknown {
    if (this.#copyBy === "spreading") return { ...(this.#value as object) };
    if (this.#copyBy === "copyingTree") return copyTree(this.#value);
    const value = valueBehind(this.encoded, this.positionEnd);
    if (this.#copyBy === "memoizing" && this.#tryMemoize(value)) return this.value();
    if (this.#copyBy === "decodingOnce") this.#copyBy = "memoizing";
    return value;
  }

  #tryMemoize(value: unknown): boolean {
    const objects: object[] = [];
    if (measureTree(value, objects) > this.#maxValueBytes) {
      this.#copyBy = "decoding";
      return false;
    }
    const isFlat = objects.length === 1 && Object.getPrototypeOf(value) === Object.prototype;
    this.#copyBy = isFlat ? "spreading" : "copyingTree";
    this.#value = value;
    return true;
  }

  /** Call it once for each search. Undefined until the row has been searched a few times. */
  signatureForSearch(): string | undefined {
    if (this.#signature !== undefined) return this.#signature;
    if (this.#searchCount > this.length % signingSearches)
      this.#signature = signatureOfWords(this.encoded, this.wordsStart);
    this.#searchCount++;
    return this.#signature;
  }

  /** The row for a reader that keeps many of them, and needs only their values. */
  withoutWords(): Pick<ScannedRow, "value"> {
    if (this.isCached) return this;
    // Joining makes a copy, where a slice would keep the words in memory.
    return new ScannedRow([this.encoded.slice(this.positionStart, this.wordsStart), " "].join(""), "");
  }
}

/** Compares rows of any groups by their positions. */
export function comparePositions(a: ScannedRow, b: ScannedRow): number {
  const shift = b.positionStart - a.positionStart;
  // With its terminator, no position is the beginning of another one.
  for (let at = a.positionStart; at < a.positionEnd; at++) {
    const difference = a.encoded.charCodeAt(at) - b.encoded.charCodeAt(at + shift);
    if (difference !== 0) return difference;
  }
  return 0;
}
