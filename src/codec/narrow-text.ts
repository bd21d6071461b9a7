/**
 * Converts between bytes and *narrow* text, in which each character is one byte (Latin-1). Long text goes through the engine's own
 * coders where they fit, because they are ten times as fast as a loop over characters. Every JavaScript host has them, and they do no I/O.
 */
declare class TextEncoder {
  encodeInto(text: string, to: Uint8Array): { readonly read: number; readonly written: number };
}
declare class TextDecoder {
  constructor(encoding?: string);
  decode(bytes: Uint8Array | Uint16Array): string;
}

const encoder = new TextEncoder();
const decoder = new TextDecoder();
/** The decoder returns this for bytes that are not valid UTF-8. */
const replacement = "\ufffd";
const isLittleEndian = new Uint8Array(Uint16Array.of(1).buffer)[0] === 1;
/** Made at its first use, because some hosts of a web page decode only UTF-8. */
let unitDecoder: TextDecoder | undefined;
const units = new Uint16Array(4096);

/** Writes the text with one byte for each character, and returns whether it was ASCII. There must be room for it. */
export function writeAscii(text: string, to: Uint8Array): boolean {
  const { read, written } = encoder.encodeInto(text, to);
  return read === text.length && written === read;
}

/** Returns undefined when the bytes are not ASCII. */
export function readAscii(bytes: Uint8Array): string | undefined {
  const text = decoder.decode(bytes);
  // Bytes from 128 on either form groups, which makes the text shorter, or are replaced.
  return text.length === bytes.length && !text.includes(replacement) ? text : undefined;
}

/**
 * The decoder that is called "latin1" changes some bytes, so the bytes are widened and decoded as UTF-16. For a kilobyte, that takes a
 * quarter of the time of `String.fromCharCode`.
 */
export function readNarrow(bytes: Uint8Array): string {
  unitDecoder ??= new TextDecoder(isLittleEndian ? "utf-16le" : "utf-16be");
  let text = "";
  for (let at = 0; at < bytes.length; at += units.length) {
    const chunk = bytes.subarray(at, at + units.length);
    units.set(chunk);
    text += unitDecoder.decode(units.subarray(0, chunk.length));
  }
  return text;
}

/**
 * Stores a byte for each character. Returns false if one of them needs two. The engine looks up the length and the memory of an array
 * again in each round of a loop, which costs several times as much as storing a byte. So this stores four bytes in a round.
 */
export function putNarrow(bytes: Uint8Array, at: number, text: string): boolean {
  const { length } = text;
  let i = 0;
  for (; i + 4 <= length; i += 4) {
    const a = text.charCodeAt(i);
    const b = text.charCodeAt(i + 1);
    const c = text.charCodeAt(i + 2);
    const d = text.charCodeAt(i + 3);
    if ((a | b | c | d) > 0xff) return false;
    bytes[at + i] = a;
    bytes[at + i + 1] = b;
    bytes[at + i + 2] = c;
    bytes[at + i + 3] = d;
  }
  for (; i < length; i++) {
    const unit = text.charCodeAt(i);
    if (unit > 0xff) return false;
    bytes[at + i] = unit;
  }
  return true;
}
