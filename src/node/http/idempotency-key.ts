/**
 * Reads the header Idempotency-Key. Clients write it in two ways: bare, or as a string in quotes (RFC 8941, section
 * 3.3.3), as the IETF's draft for this header says. Both mean the same key. Does not remember keys.
 */
import { MaceKenError } from "../../base/error.ts";
import { formatGiven } from "../../base/visible-text.ts";

const maxKeyLength = 255;
const rule = `has 1 to ${maxKeyLength} printable ASCII characters`;
const quote = 0x22;

/**
 * The key in this value of the header. Earlier versions stored keys as they were written. So if `isKnown` knows
 * the key in some spelling, that spelling is returned, and the one in this request is tried first. Throws
 * MK_HTTP_BAD_REQUEST.
 */
export function idempotencyKeyOf(sent: string, isKnown?: (key: string) => boolean): string {
  const key = sent.charCodeAt(0) === quote ? withoutQuotes(sent) : sent;
  if (!isValidKey(key)) throw new MaceKenError("MK_HTTP_BAD_REQUEST", `an Idempotency-Key ${rule}`);
  return isKnown === undefined ? key : ([sent, key, withQuotes(key)].find(isKnown) ?? key);
}

/** Checks a key that a program gives. Errors: MK_USAGE. */
export function validateIdempotencyKey(key: string): string {
  if (typeof key === "string" && isValidKey(key)) return key;
  throw new MaceKenError("MK_USAGE", `an \`idempotencyKey\` ${rule}, unlike ${formatGiven(key)}`);
}

function isValidKey(key: string): boolean {
  return key.length > 0 && key.length <= maxKeyLength && isPrintable(key);
}

/** The header that is read as this key: in quotes if it begins or ends with something that a bare key cannot keep. */
export function keyHeader(key: string): string {
  return /^[" ]| $/.test(key) ? withQuotes(key) : key;
}

/** The content of a string in quotes. Any other text, and an empty string in quotes, is a key as it stands. */
function withoutQuotes(text: string): string {
  const [, inner] = /^"((?:[^"\\]|\\["\\])+)"$/.exec(text) ?? [];
  return inner === undefined ? text : inner.replace(/\\(.)/g, "$1");
}

function withQuotes(key: string): string {
  return `"${key.replace(/["\\]/g, "\\$&")}"`;
}

/** Whether the text is printable ASCII, which includes blanks. */
export function isPrintable(text: string): boolean {
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x20 || unit > 0x7e) return false;
  }
  return true;
}
