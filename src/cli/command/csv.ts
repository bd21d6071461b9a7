/** Writes CSV (RFC 4180) for all commands, and guards against texts that a spreadsheet would run (CSV injection). */
import { print, printStyled } from "./output.ts";

/** A spreadsheet would run such a text, or take it for a signed number. */
const formula = /^(?:[\t\r\n]|\s*[=+\-@＝＋－＠])/;

/** A number as libraries of decimals write it. A plus in front is left out, because it usually begins a phone number. */
export const plainNumber = /^-?\d+(?:\.\d+)?(?:e[-+]?\d+)?$/i;

export interface CsvStyle {
  /** The texts that get no apostrophe, although they begin like a formula. */
  readonly unguarded?: RegExp;
  /** The texts that are quoted, besides those that RFC 4180 requires. */
  readonly quoted: RegExp;
}

/** Quotes tell the empty text from NULL, and digits from a number. Some spreadsheets also split at semicolons and tabs. */
const quotedInTables = /[;\t]|^[\d.eE]*$/;

export const csvStyles = {
  text: { quoted: quotedInTables },
  /** For a column with numbers that are stored as texts. */
  decimal: { unguarded: plainNumber, quoted: quotedInTables },
  /** The result of `query` has no types, so any text may be a number, such as that of `toFixed`. */
  untyped: { unguarded: /^[=+\-@\t\r]\d*\.?\d+$/, quoted: /[;\t]\s*[=+\-@]/ },
  /** For rows that will be imported again: no text changes, and no other delimiter can be taken for the file's. */
  exact: { unguarded: /^/, quoted: /[,;\t|\ufeff]|^ | $/ },
} as const satisfies Record<string, CsvStyle>;

export function csvText(text: string, style: CsvStyle, delimiter = ","): string {
  const safe = formula.test(text) && style.unguarded?.test(text) !== true ? `'${text}` : text;
  return /["\r\n]/.test(safe) || safe.includes(delimiter) || style.quoted.test(safe) ? csvQuoted(safe) : safe;
}

export function csvQuoted(text: string): string {
  return `"${text.replaceAll('"', '""')}"`;
}

export function csvLine(texts: readonly string[], style: CsvStyle, delimiter = ","): string {
  return `${texts.map((text) => csvText(text, style, delimiter)).join(delimiter)}\n`;
}

/** Whether a cell begins with the apostrophe that `csvText` adds. */
export function hasFormulaGuard(cell: string): boolean {
  return cell.startsWith("'") && formula.test(cell.slice(1));
}

/** A file gets the texts as they are, and a terminal gets no control characters. */
export function printCsv(lines: string): Promise<void> {
  return process.stdout.isTTY ? print(lines) : printStyled(lines);
}
