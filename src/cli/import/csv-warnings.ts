/** Notices the rows of a CSV file that can be sent, but may not arrive as their writer meant them. It changes no row. */
import { hasFormulaGuard } from "../command/csv.ts";
import { escapedNull, looksEscaped } from "./csv-cells.ts";
import type { CsvLayout, CsvOptions } from "./csv-layout.ts";
import { type CsvRecord, isFilled, isOftenUnquoted } from "./csv-records.ts";

const warnings = {
  apostrophe:
    "has an apostrophe before a character such as + or =, as exports for spreadsheets add it; it is kept unless you add --strip-apostrophes",
  escape: "has a backslash escape such as \\N or \\n, as databases write it; it stays text unless you add --escapes",
  quotes:
    "has a quoted cell whose lines look like rows, and is sent as one row; if quotes are ordinary characters, add --quote none",
  unnamed: "has a value in a column without a name, which is left out",
  oneColumn:
    "is read as the name of one column; if it has several, and rows leave out empty last cells, add --fill-rows",
  header: "looks like another header, and is sent as a row",
  totals: "looks like totals, and is sent as a row",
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

export class CsvWarnings {
  readonly #layout: CsvLayout;
  readonly #options: CsvOptions;
  readonly #names: ReadonlySet<string>;
  readonly #found = new Map<keyof typeof warnings, { readonly line: number; count: number }>();

  constructor(layout: CsvLayout, options: CsvOptions) {
    this.#layout = layout;
    this.#options = options;
    this.#names = new Set(layout.header.cells.map(folded));
    this.#checkCells(layout.header);
    if (layout.names.length === 1 && /[;|]/.test(layout.names[0]!)) this.#add("oneColumn", layout.header.line);
  }

  check(record: CsvRecord, isLast: boolean): void {
    const { line, cells } = record;
    this.#checkCells(record);
    if (areQuotesAmbiguous(record, this.#layout, this.#options)) this.#add("quotes", line);
    if (cells.some((cell, i) => !this.#layout.names[i] && isFilled(cell))) this.#add("unnamed", line);
    if (cells.every((cell) => this.#names.has(folded(cell))) && new Set(cells).size === this.#names.size)
      this.#add("header", line);
    // Among the other rows, "North Total" is probably a subtotal, but "Total Recall" is not.
    if (mayBeTotals(cells, isLast ? hasTotalWord : endsWithTotalWord)) this.#add("totals", line);
  }

  /** One text for each sort of warning. */
  texts(): string[] {
    return Array.from(this.#found, ([sort, { line, count }]) => {
      return `line ${line} ${warnings[sort]} (${count} ${count === 1 ? "row" : "rows"} in all)`;
    });
  }

  #checkCells({ line, cells }: CsvRecord): void {
    const { hasEscapes, stripsApostrophes } = this.#options;
    if (!stripsApostrophes && cells.some(hasFormulaGuard)) this.#add("apostrophe", line);
    if (hasEscapes) return;
    if (cells.includes(escapedNull) || (this.#layout.delimiter === "\t" && cells.some(looksEscaped)))
      this.#add("escape", line);
  }

  #add(sort: keyof typeof warnings, line: number): void {
    const found = this.#found.get(sort);
    if (found === undefined) this.#found.set(sort, { line, count: 1 });
    else found.count++;
  }
}
