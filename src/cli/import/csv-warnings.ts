/** Notices the rows of a CSV file that can be sent, but may not arrive as their writer meant them. It changes no row. */
import { hasFormulaGuard } from "../command/csv.ts";
import { escapedNull, hasByteEscape, hasStrayBackslash, looksEscaped } from "./csv-cells.ts";
import { countFurtherHeaders, looksLikeRow, repeatsHeader } from "./csv-header-doubts.ts";
import type { CsvLayout, CsvOptions } from "./csv-layout.ts";
import { type CsvRecord, isFilled, isOftenUnquoted, usesQuotes } from "./csv-records.ts";

const warnings = {
  apostrophe:
    "has an apostrophe before a character such as + or =, as exports for spreadsheets add it; it is kept unless you add --strip-apostrophes",
  escape:
    "has a backslash escape such as \\N or \\n, as databases write it; it stays text unless you add --escapes; if the file escapes nothing but null, use --null '\\N' instead",
  null: "has \\N, as databases write null; it stays text unless you add --null '\\N'",
  quotedNull: "has the text of --null in quotes, so it stays text",
  strayBackslash:
    "has a backslash that may be no escape, so --escapes may change its text; if the file escapes nothing but null, use --null '\\N' instead",
  stripped: "loses an apostrophe through --strip-apostrophes, even if that belonged to the text before the export",
  blank: "has only a blank text, and is left out",
  footer:
    "looks like a report of the program that wrote the file, and is sent as a row; --skip-last N leaves out the last rows",
  quotes:
    "has a quoted cell whose lines look like rows, and is sent as one row; if quotes are ordinary characters, add --quote none",
  unnamed: "has a value in a column without a name, which is left out",
  oneColumn:
    "is read as the name of one column; if it has several, and rows leave out empty last cells, add --fill-rows",
  header: "looks like another header, and is sent as a row",
  repeat: "looks like another header, and is sent as a row unless you add --skip-repeated-headers",
  totals: "looks like totals, and is sent as a row; --skip-last N leaves out the last rows",
  skippedHeader: "repeats the header, and is left out",
  skippedLast: "is left out because of --skip-last",
} as const;

/** The words with which spreadsheets and banks label totals. German and the Nordic languages join them to other words. */
const totalWords = [
  "(?:sub|grand|eind)?tota(?:ls?|les?|li|lt|al|ux|is)",
  "(?:total|del)?sum(?:m?a)?|somm?[ae]|(?:end|zwischen)?summen?|(?:ins)?gesamt\\p{L}*|(?:teil|end)?ergebnis",
  "razem|celkem|toplam|yhteensä|(?:vég)?összeg|összesen|итого?|всего|[合总總総小][计計]|총?합계",
].join("|");
const hasTotalWord = new RegExp(`(?<!\\p{L})(?:${totalWords})(?!\\p{L})`, "iu");
const endsWithTotalWord = new RegExp(`(?<!\\p{L})(?:${totalWords})[\\s:]*$`, "iu");
const currency = /(?<!\p{L})(?:[A-Z]{3}|[A-Z]{1,2}\$|Euro|kr|Fr|Ft|zł|Kč|руб|円|元)(?!\p{L})/gu;
const maxLabelLength = 100;

/** Whether a row has only a word such as "Total", and numbers. As the last row, it gets its file refused. */
export function isCertainlyTotals({ cells }: CsvRecord): boolean {
  const [label = "", ...others] = cells.filter(isFilled);
  const isLabel = /^(?:(?:grand |sub-?)?totals?|sum|summe|gesamt):?$/i.test(label.trim());
  return isLabel && others.length > 0 && others.every((cell) => /^\P{L}*\d\P{L}*$/u.test(cell));
}

/** Whether a line is one such as `(2 rows affected)`, with which the clients of databases end their output. */
export function isFooter(cells: readonly string[]): boolean {
  const report =
    /^(?:\(\d+ \p{L}.*\)$|\d+ (?:row|record)(?:s|\(s\))?(?: \w|\.?$)|(?:Completion time|Elapsed|Time): \d)/u;
  return report.test(cells[0]!.trim()) && !cells.slice(1).some(isFilled);
}

export function hasLabelOfTotals({ cells }: CsvRecord): boolean {
  return cells.some((cell) => cell.length <= maxLabelLength && hasTotalWord.test(cell));
}

/** Whether a row has only such a label, and amounts. */
function mayBeTotals(cells: readonly string[], label: RegExp): boolean {
  const at = cells.findIndex((cell) => /\p{L}/u.test(cell));
  if (at < 0 || cells[at]!.length > maxLabelLength || !label.test(cells[at]!)) return false;
  const amounts = cells.filter((cell) => !label.test(cell)).join(" ");
  return /\d/.test(amounts) && !/\p{L}/u.test(amounts.replace(currency, ""));
}

/** Whether a quoted cell has delimiters, the record's lines would be rows if quotes were ordinary characters, and no option decides. */
export function areQuotesAmbiguous(
  { cells }: CsvRecord,
  { delimiter, width }: CsvLayout,
  options: CsvOptions,
): boolean {
  if (options.quote !== undefined || options.hasEscapes || !isOftenUnquoted(delimiter)) return false;
  if (!cells.some((cell) => cell.includes(delimiter))) return false;
  const lines = cells.join(delimiter).split(/\n+/);
  const widths = lines.map((text) => text.split(delimiter).length);
  return widths.every((each) => each === width || (options.fillsRows && each < width));
}

function folded(name: string): string {
  return name.trim().toLowerCase();
}

function warningOfHeader(
  { header, names, rows }: CsvLayout,
  options: CsvOptions,
  isCertain: boolean,
): string | undefined {
  const [first] = rows;
  if (options.firstRow !== undefined || first === undefined) return undefined;
  const count = countFurtherHeaders(rows);
  if (count > 0) {
    const line = rows[count]?.line ?? rows[count - 1]!.line + 1;
    return `line ${first.line} looks like a header or units, and is sent as a row; if the rows begin in line ${line}, add --first-row ${line}`;
  }
  if (isCertain || (options.headerLine ?? options.columns) !== undefined || !looksLikeRow(names, rows))
    return undefined;
  return `line ${header.line} looks like a row, but is read as the header and not sent; if the file has no header, add --columns a,b,c`;
}

export class CsvWarnings {
  readonly #layout: CsvLayout;
  readonly #options: CsvOptions;
  readonly #names: ReadonlySet<string>;
  readonly #found = new Map<keyof typeof warnings, { readonly line: number; count: number }>();
  readonly #ofHeader: string | undefined;
  /** What the rows so far say about whether the file is in a database's text format. */
  readonly #signs = { hasEscape: false, hasStrayBackslash: false, hasQuotedCell: false };

  /** `isHeaderCertain`: whether the header has the columns of the URL. */
  constructor(layout: CsvLayout, options: CsvOptions, isHeaderCertain: boolean) {
    this.#ofHeader = warningOfHeader(layout, options, isHeaderCertain);
    this.#layout = layout;
    this.#options = options;
    this.#names = new Set(layout.header.cells.map(folded));
    this.#checkCells(layout.header);
    if (layout.names.length === 1 && /[;|]/.test(layout.names[0]!)) this.add("oneColumn", layout.header.line);
  }

  check(record: CsvRecord, isLast: boolean): void {
    const { line, cells } = record;
    this.#checkCells(record);
    if (areQuotesAmbiguous(record, this.#layout, this.#options)) this.add("quotes", line);
    if (cells.some((cell, i) => !this.#layout.names[i] && isFilled(cell))) this.add("unnamed", line);
    if (cells.every((cell) => this.#names.has(folded(cell))) && new Set(cells).size === this.#names.size)
      this.add(repeatsHeader(record, this.#layout.header) ? "repeat" : "header", line);
    if (isFooter(cells)) this.add("footer", line);
    // Among the other rows, "North Total" is probably a subtotal, but "Total Recall" is not.
    if (mayBeTotals(cells, isLast ? hasTotalWord : endsWithTotalWord)) this.add("totals", line);
  }

  noteBlankText(line: number): void {
    if (this.#layout.width === 1) this.add("blank", line);
  }

  /** One text for each sort of warning. */
  texts(): string[] {
    const { hasEscape, hasStrayBackslash, hasQuotedCell } = this.#signs;
    const isTextFormat = isOftenUnquoted(this.#layout.delimiter) && !hasStrayBackslash && (hasEscape || !hasQuotedCell);
    const ofRows = [...this.#found]
      .filter(([sort]) => sort !== (isTextFormat ? "null" : "escape"))
      .map(
        ([sort, { line, count }]) => `line ${line} ${warnings[sort]} (${count} ${count === 1 ? "row" : "rows"} in all)`,
      );
    return this.#ofHeader === undefined ? ofRows : [this.#ofHeader, ...ofRows];
  }

  #checkCells(record: CsvRecord): void {
    const { line, cells, quoted } = record;
    const { nullText, stripsApostrophes } = this.#options;
    if (cells.some(hasFormulaGuard)) this.add(stripsApostrophes ? "stripped" : "apostrophe", line);
    if (nullText && cells.some((cell, i) => cell === nullText && quoted?.[i])) this.add("quotedNull", line);
    this.#signs.hasQuotedCell ||= quoted?.includes(true) === true;
    if (cells.some((cell) => cell.includes("\\"))) this.#checkBackslashes(record);
  }

  #checkBackslashes({ line, cells, quoted }: CsvRecord): void {
    const { hasEscapes, nullText, quote } = this.#options;
    const { delimiter } = this.#layout;
    const texts = cells.filter((cell, i) => cell.includes("\\") && (cell !== escapedNull || quoted?.[i]));
    if (hasEscapes) {
      // Programs that write a quote twice do not escape anything.
      const isPlainCsv = quote !== "backslash" && usesQuotes(delimiter, this.#options);
      const escaped = delimiter[0] + (quote === "backslash" ? '"' : "");
      const isDoubtful = (cell: string): boolean => hasStrayBackslash(cell, escaped) || hasByteEscape(cell);
      if (texts.some((cell) => isPlainCsv || isDoubtful(cell))) this.add("strayBackslash", line);
      return;
    }
    const hasNull = nullText !== escapedNull && cells.includes(escapedNull);
    this.#signs.hasEscape ||= texts.some(looksEscaped);
    this.#signs.hasStrayBackslash ||= texts.some((cell) => hasStrayBackslash(cell, delimiter[0]!));
    if (hasNull) this.add("null", line);
    if (hasNull || (delimiter === "\t" && texts.some(looksEscaped))) this.add("escape", line);
  }

  add(sort: keyof typeof warnings, line: number): void {
    this.#found.getOrInsert(sort, { line, count: 0 }).count++;
  }
}
