/** Grows and measures the typed arrays of an index. */
type Numbers = Uint8Array | Uint16Array | Uint32Array | Float64Array;

/** Returns the array, or a longer copy if it has fewer elements than this. */
export function withRoom<T extends Numbers>(array: T, length: number): T {
  if (length <= array.length) return array;
  const copy = new (array.constructor as new (length: number) => T)(length + Math.max(length >> 2, 64));
  copy.set(array);
  return copy;
}

/** With about what their objects take in the heap. */
export function bytesOfArrays(...arrays: readonly Numbers[]): number {
  return arrays.reduce((sum, { byteLength }) => sum + byteLength + 200, 0);
}
