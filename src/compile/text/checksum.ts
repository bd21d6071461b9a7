/** Detects damage in the bytes that the compiler has cached. */

/** Differs if a single bit differs. Takes four bytes at a time, because it runs for every module of a start. */
export function checksum(bytes: Buffer, from: number): number {
  const words = new Int32Array(bytes.buffer, bytes.byteOffset + from, (bytes.length - from) >> 2);
  let sum = bytes.length - from;
  for (let i = 0; i < words.length; i++) sum = Math.imul(sum ^ words[i]!, 0x9e3779b1);
  for (let i = from + words.length * 4; i < bytes.length; i++) sum = Math.imul(sum ^ bytes[i]!, 0x9e3779b1);
  return sum >>> 0;
}
