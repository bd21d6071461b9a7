/**
 * Replaces the results of the random functions of `crypto` by values that depend only on a seed. The real function runs first, so it
 * checks the arguments and chooses the type of the result.
 */
import { createHash } from "node:crypto";

/** Gets the result and the arguments of the real function, and returns the result that the handler gets. */
export type SimulatedResult = (seed: number, result: any, args: readonly any[]) => unknown;

export const simulatedCrypto: Readonly<Record<string, SimulatedResult>> = {
  getRandomValues: (seed, array: ArrayBufferView) => fill(seed, array),
  randomBytes: (seed, buffer: Buffer) => fill(seed, buffer),
  randomFillSync: (seed, target: ArrayBufferView | ArrayBuffer, [, offset, size]) => fill(seed, target, offset, size),
  randomInt(seed, _result, [first, second]) {
    const [min, max]: [number, number] = second === undefined ? [0, first] : [first, second];
    return min + (bytesOf(seed, 6).readUIntBE(0, 6) % (max - min));
  },
  randomUUID(seed) {
    const digits = bytesOf(seed, 15).toString("hex");
    // The fixed digits are the version and the variant.
    return digits.replace(/(.{8})(.{4})(.{3})(.{3})(.{12})/, "$1-$2-4$3-8$4-$5");
  },
};

function bytesOf(seed: number, length: number): Buffer {
  return createHash("shake256", { outputLength: length }).update(String(seed)).digest();
}

/** `offset` and `size` count the elements of a typed array, and otherwise bytes. */
function fill<T extends ArrayBufferView | ArrayBuffer>(seed: number, target: T, offset = 0, size = Infinity): T {
  const view: ArrayBufferView = ArrayBuffer.isView(target) ? target : new DataView(target);
  const unit = (view as Partial<Uint8Array>).BYTES_PER_ELEMENT ?? 1;
  const all = new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
  const range = all.subarray(offset * unit, (offset + size) * unit);
  range.set(bytesOf(seed, range.length));
  return target;
}
