/**
 * Writes values as texts that sort as the values do: null, false, true, numbers, texts. No encoded value is the beginning of another,
 * so a sequence of them sorts by its first value, then by its second, and so on. Stored rows depend on this format.
 */

const tag = { null: "\x01", false: "\x02", true: "\x03", number: "\x04", text: "\x05" } as const;

/** Ends a text, and a sequence of values. It sorts before every value. */
export const terminator = "\0";

const numberBytes = new DataView(new ArrayBuffer(8));

/** Undefined for a value that cannot be sorted. Undefined itself counts as null, because JSON and optional fields mix the two. */
export function encodeSortable(value: unknown): string | undefined {
  if (typeof value === "string") return tag.text + withoutTerminators(value) + terminator;
  if (typeof value === "number") return Number.isNaN(value) ? undefined : tag.number + encodeNumber(value);
  if (typeof value === "boolean") return value ? tag.true : tag.false;
  return value === null || value === undefined ? tag.null : undefined;
}

/** Every value but null sorts at or behind this text. */
export const firstNonNull = tag.false;

/** The bounds between which the values of a type lie. `type`: "boolean", "number" or "string". */
export function rangeOfType(type: string): { readonly from: string; readonly below: string } {
  if (type === "boolean") return { from: tag.false, below: tag.number };
  return type === "number" ? { from: tag.number, below: tag.text } : { from: tag.text, below: "\x06" };
}

function withoutTerminators(text: string): string {
  if (!text.includes("\0") && !text.includes("\x01")) return text;
  return text.replaceAll("\x01", "\x01\x02").replaceAll("\0", "\x01\x01");
}

/** The bytes of a double sort as numbers do once the sign bit of a positive one, or every bit of a negative one, is flipped. */
function encodeNumber(value: number): string {
  // Adding 0 turns -0 into 0.
  numberBytes.setFloat64(0, value + 0);
  const codes: number[] = [];
  for (let i = 0; i < 8; i++) codes.push(numberBytes.getUint8(i) ^ (value < 0 ? 0xff : i === 0 ? 0x80 : 0));
  return String.fromCharCode(...codes);
}

/** The values of the sequence with which the text begins. The sequence may lack its terminator. */
export function decodeSequence(text: string): (null | boolean | number | string)[] {
  const values: (null | boolean | number | string)[] = [];
  let at = 0;
  while (at < text.length && text[at] !== terminator) {
    const next = text[at++];
    if (next === tag.number) {
      values.push(decodeNumber(text, at));
      at += 8;
    } else if (next === tag.text) {
      const end = text.indexOf(terminator, at);
      const pieces = text.slice(at, end).split("\x01\x01");
      values.push(pieces.map((piece) => piece.replaceAll("\x01\x02", "\x01")).join("\0"));
      at = end + 1;
    } else values.push(next === tag.null ? null : next === tag.true);
  }
  return values;
}

function decodeNumber(text: string, start: number): number {
  const isNegative = text.charCodeAt(start) < 0x80;
  for (let i = 0; i < 8; i++)
    numberBytes.setUint8(i, text.charCodeAt(start + i) ^ (isNegative ? 0xff : i === 0 ? 0x80 : 0));
  return numberBytes.getFloat64(0);
}

/** The index behind the terminator of the sequence that begins at `start`; -1 if the text has no such sequence there. */
export function endOfSequence(text: string, start: number): number {
  let at = start;
  while (at >= 0 && at < text.length) {
    const next = text[at++]!;
    if (next === terminator) return at;
    if (next === tag.number) at += 8;
    else if (next === tag.text) {
      const end = text.indexOf(terminator, at);
      if (end < 0) return -1;
      at = end + 1;
    } else if (next > tag.text) return -1;
  }
  return -1;
}

/** A quick test, which a text can pass too. The sequence has no terminator. */
export function mayEndWithNumber(sequence: string): boolean {
  return sequence.at(-9) === tag.number;
}
