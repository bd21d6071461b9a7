/**
 * A slab allocator for copies of bytes that are released in roughly the order of their arrival. The copies are views of
 * shared slabs (`piece`): from 65 bytes on, a separate allocation costs the engine more than a microsecond, and a view
 * a twentieth of that. A slab stays in memory as long as any copy in it. So each queue has its own slabs, and the
 * backlog for one peer cannot pin memory that was used for others.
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

  /** Call it when all copies have been released. A large slab is dropped, because no more bytes may come. */
  allReleased(): void {
    if (this.#size > firstPieceBytes) this.#piece = undefined;
  }

  /** Drops the current slab, for a queue that will be idle for long. Existing copies stay valid. */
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
