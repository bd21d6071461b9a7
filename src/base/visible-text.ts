/**
 * Escapes untrusted text for a terminal or a log. Characters that would control the terminal, break the line or reorder
 * the text are written as JSON escapes, so JSON text keeps its meaning. Also turns untrusted values into text, which
 * `String` and `JSON.stringify` cannot always do: parsed JSON may have its own `toString`, or be nested too deeply,
 * and a BigInt may be huge.
 */

/** Matches control characters except tab and newline, line separators, and bidirectional overrides. */
const invisible = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f\u2028-\u202e\u2066-\u2069]/g;

export function visibleText(text: string): string {
  return text.replace(invisible, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** Like `visibleText`, but also joins all lines into one. */
export function visibleLine(text: string): string {
  return visibleText(text.replace(/[\t\r\n]+/g, " "));
}

/** Like `String`, but never throws. */
export function asText(value: unknown): string {
  try {
    return String(value);
  } catch {
    return formatGiven(value);
  }
}

/** Shows a value that a program has given, as JSON, in the message that refuses it. Never throws. */
export function formatGiven(value: unknown, maxLength = 1_000): string {
  let text: string;
  try {
    text =
      typeof value === "string" || typeof value === "object" ? (JSON.stringify(value) ?? "an object") : String(value);
  } catch {
    return "an object";
  }
  return text.length > maxLength ? `${text.slice(0, maxLength)}…` : text;
}

const decimalBits = 32_768;

/**
 * Formats a BigInt in decimal. Converting a huge one would take V8 seconds, so only its first hexadecimal digits are
 * shown.
 */
export function bigintText(value: bigint): string {
  if (BigInt.asIntN(decimalBits, value) === value) return String(value);
  const digits = value.toString(16);
  return `${digits.slice(0, 40)}… (${digits.length} hexadecimal digits)`;
}

/** The text as one word of a command for a POSIX shell. */
export function shellWord(text: string): string {
  return /^[\w@%+:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
