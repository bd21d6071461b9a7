/**
 * Estimates how much memory JSON takes once it is parsed: three bytes of text can become an object of about sixty.
 * Reads only as much of the text as necessary, because reading megabytes takes milliseconds.
 */

/** Measured on a 64-bit system. */
const objectBytes = 56;
const listBytes = 32;
const stringBytes = 24;
const elementBytes = 8;
/** The largest ratio of memory to text, which `{},` has. */
export const worstFactor = 23;

/** Whether the parsed body would take more than `mostBytes`. Never returns false for a body that does. */
export function isTooHeavy(body: Uint8Array, mostBytes: number): boolean {
  if (body.length * worstFactor <= mostBytes) return false;
  let weight = body.length;
  for (let i = 0; i < body.length && weight <= mostBytes; i++) {
    const byte = body[i];
    if (byte === 0x22) {
      weight += stringBytes;
      for (i++; i < body.length && body[i] !== 0x22; i++) if (body[i] === 0x5c) i++;
    } else if (byte === 0x7b) weight += objectBytes;
    else if (byte === 0x5b) weight += listBytes;
    else if (byte === 0x2c) weight += elementBytes;
  }
  return weight > mostBytes;
}
