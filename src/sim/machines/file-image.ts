/**
 * The bytes of a file on a simulated disk. Zeros at the end take no space: the segments of a log are filled with zeros
 * long before they are used, and a world may have ten thousand of them.
 */
export class FileImage {
  size = 0;
  /** The first `#written` bytes are the contents; the rest is unused capacity, all zero. */
  #bytes = none;
  #written = 0;

  copy(): FileImage {
    const copy = new FileImage();
    copy.size = this.size;
    copy.#written = this.#written;
    copy.#bytes = this.#bytes.slice(0, this.#written);
    return copy;
  }

  /** Returns how many bytes were read. */
  read(position: number, into: Uint8Array): number {
    const count = Math.max(0, Math.min(into.length, this.size - position));
    const there = this.#bytes.subarray(Math.min(position, this.#written), Math.min(position + count, this.#written));
    into.set(there);
    into.fill(0, there.length, count);
    return count;
  }

  write(position: number, bytes: Uint8Array): void {
    const end = position + bytes.length;
    this.size = Math.max(this.size, end);
    if (position >= this.#written && areZero(bytes)) return;
    if (end > this.#written) this.#grow(end);
    this.#bytes.set(bytes, position);
  }

  #grow(written: number): void {
    if (written > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(written, 2 * this.#bytes.length));
      grown.set(this.#bytes.subarray(0, this.#written));
      this.#bytes = grown;
    }
    this.#written = written;
  }

  resize(size: number): void {
    this.size = size;
    if (size >= this.#written) return;
    this.#bytes.fill(0, size, this.#written);
    this.#written = size;
  }
}

const none = new Uint8Array(0);
let zeros: Uint8Array = none;

function areZero(bytes: Uint8Array): boolean {
  if (zeros.length < bytes.length) zeros = new Uint8Array(bytes.length);
  return Buffer.compare(bytes, zeros.subarray(0, bytes.length)) === 0;
}
