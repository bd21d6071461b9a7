/** Undoes what the writer of a CSV file has done to a cell: the backslash escapes of databases, and the guard against formulas. */
import { hasFormulaGuard } from "../command/csv.ts";
import type { CsvDialect } from "./csv-records.ts";

export interface CellOptions extends CsvDialect {
  readonly stripsApostrophes?: boolean | undefined;
}

export const escapedNull = "\\N";

const controls: Readonly<Record<string, string>> = { b: "\b", f: "\f", n: "\n", r: "\r", t: "\t", v: "\v" };
/** Octal and hexadecimal escapes are bytes, and several of them may form one character. */
const escapes = /((?:\\(?:[0-3][0-7]{2}|x[\da-fA-F]{1,2}|0))+)|\\(.)/gs;

export function decodeCell(cell: string, options: CellOptions, isQuoted = false): string | null {
  const { hasEscapes, nullText, quote, stripsApostrophes } = options;
  if ((hasEscapes && cell === escapedNull) || (cell === nullText && !isQuoted)) return null;
  let text = cell;
  if (hasEscapes) text = cell.replace(escapes, decodeEscape);
  else if (quote === "backslash") text = cell.replace(/\\(["\\])/g, "$1");
  return stripsApostrophes && hasFormulaGuard(text) ? text.slice(1) : text;
}

function decodeEscape(_escape: string, bytes: string | undefined, character: string): string {
  if (bytes === undefined) return controls[character] ?? character;
  const codes = bytes.split("\\").slice(1);
  return Buffer.from(codes.map((code) => Number(code.startsWith("x") ? `0${code}` : `0o${code}`))).toString();
}

/** Whether a backslash in the cell begins no escape, as in `C:\Reports`. `special`: further characters that the file escapes. */
export function hasStrayBackslash(cell: string, special: string): boolean {
  const isEscape = (pair: string, bytes: string | undefined, character: string): boolean =>
    bytes === undefined
      ? `bfnrtv\\\n'${special}`.includes(character)
      : !decodeEscape(pair, bytes, "").includes("\ufffd");
  return cell
    .replace(escapes, (pair, bytes, character) => (isEscape(pair, bytes, character) ? "" : pair))
    .includes("\\");
}

/** Databases read octal and hexadecimal escapes, but do not write them. So `C:\101` is more likely a path. */
export function hasByteEscape(cell: string): boolean {
  return /\\(?:\d\d|x)/.test(cell.replaceAll("\\\\", ""));
}

/** Whether the cell has backslashes, and each begins a common escape. */
export function looksEscaped(cell: string): boolean {
  return cell.includes("\\") && !cell.replace(/\\[nrt\\]/g, "").includes("\\");
}
