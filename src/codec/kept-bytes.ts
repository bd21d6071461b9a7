/**
 * Keeps copies of bytes that are released in about the order in which they came. The copies are cut out of shared
 * pieces: from 65 bytes on, separate memory costs the engine more than a microsecond, and a view of a piece a twentieth
 * of that. A piece stays in memory as long as any copy in it. So each queue has its own pieces: what one peer does not
 * take cannot hold memory that was meant for others.
 */

/** Up to this length, the engine stores the bytes inside the object, which is cheapest. */
export const inObjectBytes = 64;
/** Above this length, separate memory costs little compared with the copying. */
const cutUpToBytes = 4 * 1024;
const firstPieceBytes = 1024;
const pieceBytes = 32 * 1024;

export class KeptBytes {
  #piece: ArrayBuffer | undefined;
  #size = 0;
  #used = 0;

  /** A copy of the bytes from `start` to `end`. */
  copy(bytes: Uint8Array, start = 0, end = bytes.length): Uint8Array {
    const length = end - start;
    if (length <= inObjectBytes || length > cutUpToBytes) return bytes.slice(start, end);
    let piece = this.#piece;
    if (piece === undefined || this.#used + length > this.#size) piece = this.#begin(length);
    const at = this.#used;
    this.#used = at + length;
    const copy = new Uint8Array(piece, at, length);
    copy.set(start === 0 && end === bytes.length ? bytes : bytes.subarray(start, end));
    return copy;
  }

  /** Keeps bytes that the caller no longer uses. Copies them only where they may be part of something larger. */
  keep(bytes: Uint8Array): Uint8Array {
    return bytes.length <= inObjectBytes ? bytes : this.copy(bytes);
  }

  /** All copies have been released. A long piece is not kept, because there may be no more bytes to come. */
  allReleased(): void {
    if (this.#size > firstPieceBytes) this.#piece = undefined;
  }

  /** No bytes will come for a long time. Existing copies stay valid. */
  forget(): void {
    this.#piece = undefined;
  }

  #begin(length: number): ArrayBuffer {
    let size = this.#piece === undefined ? firstPieceBytes : Math.min(pieceBytes, this.#size * 4);
    while (size < length) size *= 2;
    this.#used = 0;
    this.#size = size;
    return (this.#piece = new ArrayBuffer(size));
  }
}
