/** Undoes what the writer of a CSV file has done to a cell: the backslash escapes of databases, and the guard against formulas. */
import { hasFormulaGuard } from "../command/csv.ts";

export interface CellOptions {
  /** The text format of PostgreSQL's COPY, which MySQL and ClickHouse write too. */
  readonly hasEscapes?: boolean | undefined;
  readonly stripsApostrophes?: boolean | undefined;
}

export const escapedNull = "\\N";

const controls: Readonly<Record<string, string>> = { b: "\b", f: "\f", n: "\n", r: "\r", t: "\t", v: "\v" };
/** Octal and hexadecimal escapes are bytes, and several of them may form one character. */
const escapes = /((?:\\(?:[0-3][0-7]{2}|x[\da-fA-F]{1,2}|0))+)|\\(.)/gs;

export function decodeCell(cell: string, { hasEscapes, stripsApostrophes }: CellOptions): string | null {
  if (hasEscapes && cell === escapedNull) return null;
  const text = hasEscapes ? cell.replace(escapes, decodeEscape) : cell;
  return stripsApostrophes && hasFormulaGuard(text) ? text.slice(1) : text;
}

function decodeEscape(_escape: string, bytes: string | undefined, character: string): string {
  if (bytes === undefined) return controls[character] ?? character;
  const codes = bytes.split("\\").slice(1);
  return Buffer.from(codes.map((code) => Number(code.startsWith("x") ? `0${code}` : `0o${code}`))).toString();
}

/** Whether the cell has backslashes, and each begins a common escape. */
export function looksEscaped(cell: string): boolean {
  return cell.includes("\\") && !cell.replace(/\\[nrt\\]/g, "").includes("\\");
}
