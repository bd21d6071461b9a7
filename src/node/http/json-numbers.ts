/**
 * Finds numbers in JSON text that would arrive as different numbers, because a double holds only about 16 digits and
 * has a largest value (RFC 8259, section 6): identifiers of 64 bits, amounts with many digits, 1e400. The text must be
 * valid JSON. Changes nothing.
 */
export interface ChangedNumber {
  /** The number as it is written in the text. */
  readonly text: string;
  /** The number that would arrive. */
  readonly value: number;
  /** The keys and indexes that lead to the number. */
  readonly path: readonly (string | number)[];
}

/** Only numbers with 16 digits or with an exponent of three digits can change, and most texts have neither. */
const suspicious = /[\d.]{16}|\d[eE][-+]?\d{3}/;

/** The first number that would change, or undefined. */
export function findChangedNumber(json: string): ChangedNumber | undefined {
  if (!suspicious.test(json)) return undefined;
  /** For each array or object around the current position: the index, or the key as it is written. */
  const path: (string | number)[] = [];
  let isKeyNext = false;
  for (let at = 0; at < json.length; at++) {
    switch (json.charCodeAt(at)) {
      case 0x5b: // [
        path.push(0);
        break;
      case 0x7b: // {
        path.push("");
        isKeyNext = true;
        break;
      case 0x5d: // ]
      case 0x7d: // }
        path.pop();
        isKeyNext = false;
        break;
      case 0x2c: {
        // ,
        const last = path.at(-1)!;
        if (typeof last === "number") path[path.length - 1] = last + 1;
        else isKeyNext = true;
        break;
      }
      case 0x22: {
        // "
        const end = endOfString(json, at);
        if (isKeyNext) path[path.length - 1] = json.slice(at, end + 1);
        isKeyNext = false;
        at = end;
        break;
      }
      default: {
        const end = endOfNumber(json, at);
        if (end === at) break;
        const text = json.slice(at, end);
        if (isChanged(text)) return { text, value: Number(text), path: path.map(keyOf) };
        at = end - 1;
      }
    }
  }
  return undefined;
}

function keyOf(step: string | number): string | number {
  return typeof step === "string" ? (JSON.parse(step) as string) : step;
}

/** The position of the closing quote. */
function endOfString(json: string, from: number): number {
  for (let end = json.indexOf('"', from + 1); ; end = json.indexOf('"', end + 1)) {
    let backslashes = 0;
    while (json.charCodeAt(end - 1 - backslashes) === 0x5c) backslashes++;
    if (backslashes % 2 === 0) return end;
  }
}

/** The position behind the number; `from` itself if no number begins there (blanks, colons, words). */
function endOfNumber(json: string, from: number): number {
  const first = json.charCodeAt(from);
  if (!isDigit(first) && first !== 0x2d) return from;
  let end = from + 1;
  while (isDigit(json.charCodeAt(end)) || ".eE+-".includes(json.charAt(end) || " ")) end++;
  return end;
}

function isDigit(unit: number): boolean {
  return unit >= 0x30 && unit <= 0x39;
}

/**
 * Whether a number would change. A number that JavaScript writes back in the same way does not change, such as 0.1,
 * although no double is exactly that. So all numbers written by JavaScript pass. Other languages write a double with 17
 * digits or more, such as 0.10000000000000001: that is the same double, so it passes too. This second rule is not for
 * whole numbers: they may be identifiers, in which each digit counts.
 */
function isChanged(text: string): boolean {
  const value = Number(text);
  if (!Number.isFinite(value)) return true;
  const given = digitsOf(text);
  if (given === digitsOf(String(value))) return false;
  if (/^-?\d+$/.test(text)) return true;
  const precision = given.indexOf("e");
  return precision > 100 || value === 0 || given !== digitsOf(value.toPrecision(precision));
}

/** The number in a unique form, without its sign: digits that neither begin nor end with zero, and an exponent. */
function digitsOf(text: string): string {
  const [mantissa = "", exponent = "0"] = (text.startsWith("-") ? text.slice(1) : text).split(/[eE]/);
  const [whole = "", fraction = ""] = mantissa.split(".");
  const digits = whole + fraction;
  let start = 0;
  while (digits[start] === "0") start++;
  let end = digits.length;
  while (end > start && digits[end - 1] === "0") end--;
  return start === end
    ? "0e0"
    : `${digits.slice(start, end)}e${Number(exponent) - fraction.length + digits.length - end}`;
}
