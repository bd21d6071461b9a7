/**
 * Converts between bytes and *narrow* text, in which each character is one byte (Latin-1). The standard has no coder for that, so this
 * borrows those of `Buffer` where the host has them. They do no I/O, and write a kilobyte in 0.2 µs, where a loop takes 6 µs.
 */
declare class TextDecoder {
  decode(bytes: Uint8Array): string;
}

interface Latin1Coders {
  latin1Slice(this: Uint8Array, start: number, end: number): string;
  latin1Write(this: Uint8Array, text: string, at: number, length: number): number;
}

const coders = findCoders();
/** Shorter text is written faster by a loop. */
const minNativeLength = 40;
/** From about a million characters on, Node keeps a string outside of the heap, where the limits of memory would not see it. */
const maxChunkBytes = coders === undefined ? 4096 : 512 * 1024;
const wideCharacter = /[\u0100-\uffff]/;
const decoder = new TextDecoder();
/** The decoder returns this for bytes that are not valid UTF-8. */
const replacement = "\ufffd";

/** The two methods are not documented, so they are tried first. The documented ones need a new view for each call, which triples its cost. */
function findCoders(): Latin1Coders | undefined {
  try {
    const { latin1Slice, latin1Write } = (globalThis as unknown as { Buffer: { prototype: Latin1Coders } }).Buffer
      .prototype;
    const bytes = new Uint8Array(4).subarray(1);
    latin1Write.call(bytes, "\x80\xff", 1, 2);
    return bytes[1] === 0x80 && latin1Slice.call(bytes, 1, 3) === "\x80\xff" ? { latin1Slice, latin1Write } : undefined;
  } catch {
    return undefined;
  }
}

/** Returns a character for each byte. */
export function readNarrow(bytes: Uint8Array, start = 0, end = bytes.length): string {
  if (end - start <= maxChunkBytes) return readChunk(bytes, start, end);
  // Joining chunks takes twice the memory for a moment.
  const ascii = readAscii(bytes.subarray(start, end));
  if (ascii !== undefined) return ascii;
  let text = "";
  for (let at = start; at < end; at += maxChunkBytes) text += readChunk(bytes, at, Math.min(end, at + maxChunkBytes));
  return text;
}

function readChunk(bytes: Uint8Array, start: number, end: number): string {
  if (coders !== undefined) return coders.latin1Slice.call(bytes, start, end);
  return String.fromCharCode.apply(null, bytes.subarray(start, end) as unknown as number[]);
}

/** Returns undefined when the bytes are not ASCII. */
function readAscii(bytes: Uint8Array): string | undefined {
  const text = decoder.decode(bytes);
  // Bytes from 128 on either form groups, which makes the text shorter, or are replaced.
  return text.length === bytes.length && !text.includes(replacement) ? text : undefined;
}

/** Stores a byte for each character. Returns false if one of them needs two. There must be room for the text. */
export function putNarrow(bytes: Uint8Array, at: number, text: string): boolean {
  if (text.length < minNativeLength || coders === undefined) return putInLoop(bytes, at, text);
  // The engine answers this without a search for a string that it stores with one byte for each character.
  if (wideCharacter.test(text)) return false;
  coders.latin1Write.call(bytes, text, at, text.length);
  return true;
}

/**
 * The engine looks up the length and the memory of an array again in each round of a loop, which costs several times as much as storing a
 * byte. So this stores four bytes in a round.
 */
function putInLoop(bytes: Uint8Array, at: number, text: string): boolean {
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
