/** Grows and measures the typed arrays of an index. */
type Numbers = Uint8Array | Uint16Array | Uint32Array | Float64Array;

/** Returns the array, or a longer copy if it has fewer elements than this. */
export function withRoom<T extends Numbers>(array: T, length: number): T {
  if (length <= array.length) return array;
  const copy = new (array.constructor as new (length: number) => T)(length + Math.max(length >> 2, 64));
  copy.set(array);
  return copy;
}

/** A view with so many further elements. Its buffer has room for a few more, so that one write does not cause a copy. */
export function extended<T extends Numbers>(array: T, added: number): T {
  const type = array.constructor as new (buffer: ArrayBufferLike, offset: number, length: number) => T;
  const length = array.length + added;
  const bytes = length * array.BYTES_PER_ELEMENT;
  if (bytes <= array.buffer.byteLength) return new type(array.buffer, 0, length);
  const copy = new type(new ArrayBuffer(bytes + (bytes >> 5)), 0, length);
  copy.set(array);
  return copy;
}

/** With about what their objects take in the heap. */
export function bytesOfArrays(...arrays: readonly Numbers[]): number {
  return arrays.reduce((sum, { byteLength }) => sum + byteLength + 200, 0);
}
