/** The rows of a CSV file. Each is an object with the text of each column; without an option, no cell is converted or trimmed. */
import { extname } from "node:path";
import { csvLine, csvStyles } from "../command/csv.ts";
import { decodeCell } from "./csv-cells.ts";
import { looksLikeValue, repeatsHeader } from "./csv-header-doubts.ts";
import { type CsvLayout, type CsvOptions, delimiterNames, findCsvLayout, lacksSpace } from "./csv-layout.ts";
import { type CsvRecord, csvRecords, isFilled, isOftenUnquoted, quoteRemedy, usesQuotes } from "./csv-records.ts";
import { areQuotesAmbiguous, CsvWarnings, hasLabelOfTotals, isCertainlyTotals, isFooter } from "./csv-warnings.ts";
import { jsonLinesCopy } from "./json-rows.ts";
import type { CopyFormat, ImportSource, SourceRow } from "./row-source.ts";
import type { SourceText } from "./source-text.ts";

const maxFooterRows = 20;

/** `required` are the columns that the URL names. Errors: MK_IMPORT_INVALID. */
export function csvSource(source: SourceText, required: readonly string[], options: CsvOptions): ImportSource {
  const layout = findCsvLayout(source, required, options);
  const { delimiter, header, firstLine, names, width, hasTitle, hasSpaces } = layout;
  const { skipLast = 0 } = options;
  const hasQuotes = usesQuotes(delimiter, options);
  const hasOneColumn = names.filter(isFilled).length === 1;
  const positions = required.map((name) => names.indexOf(name));
  // The JSON is written directly, which is faster than through an object, and right for a column called `__proto__`.
  const labels = Array.from({ length: width }, (_, i) => (names[i] ? `${JSON.stringify(names[i])}:` : undefined));
  let warningTexts: readonly string[] | undefined;

  function withoutSpaces({ line, cells }: CsvRecord): string[] {
    if (hasQuotes && cells.some((cell, i) => i > 0 && cell.startsWith(' "')))
      throw source.invalid(line, "a space stands before the quote that opens a cell", "Remove the space.");
    return cells.map((cell, i) => (i > 0 && cell.startsWith(" ") ? cell.slice(1) : cell));
  }

  function validateRecord(record: CsvRecord): void {
    const { line, fault, cells, hasMark } = record;
    if (fault !== undefined) throw source.invalid(line, fault, hasQuotes ? quoteRemedy : "Correct the line.");
    const isHeader = hasRightWidth(record)
      ? labels.every((_, i) => (cells[i] ?? "") === (header.cells[i] ?? ""))
      : repeatsHeader(record, header);
    if (isHeader && (hasMark || !hasOneColumn))
      throw source.invalid(line, "the header is repeated", "Leave such lines out with --skip-repeated-headers.");
    if (hasQuotes && delimiter.length > 1 && lacksSpace(record, delimiter[0]!))
      throw source.invalid(
        line,
        "only some delimiters have a space behind them",
        "Save the file without these spaces.",
      );
    // With other delimiters than tabs, a record that fits the header only gets a warning.
    if ((delimiter[0] === "\t" || cells.length !== width) && areQuotesAmbiguous(record, layout, options))
      throw source.invalid(
        line,
        "two quotes may enclose one cell, or may be ordinary characters in different cells",
        "Add --quote none if they are ordinary characters, and otherwise --quote double.",
      );
    if (!hasRightWidth(record))
      throw source.invalid(
        line,
        wrongWidth(record),
        (headerRemedy(record) || footerRemedy(record)) + widthRemedy(record),
      );
    // pandas and R write the numbers of the rows in a first column without a name.
    const unnamed = cells.findIndex((cell, i) => i > 0 && labels[i] === undefined && isFilled(cell));
    if (unnamed >= 0 && !options.skipsUnnamed && options.columns === undefined)
      throw source.invalid(
        line,
        `column ${unnamed + 1} has a value, but no name in the header`,
        `${headerRemedy(record) || footerRemedy(record)}Name the column, or leave it out with --skip-unnamed. If the header has several lines, add --columns a,b,c --first-row N.`,
      );
  }

  function hasRightWidth({ cells }: CsvRecord): boolean {
    return cells.length === width || (cells.length < width && options.fillsRows === true);
  }

  function wrongWidth(record: CsvRecord): string {
    const { length } = record.cells;
    const row = hasLabelOfTotals(record) && footerRemedy(record) !== "" ? "the row looks like totals, and" : "the row";
    const named = options.columns ? "--columns" : `the header in line ${header.line}`;
    return `${row} has ${length} ${length === 1 ? "cell" : "cells"}, but ${width === names.length ? named : "the first row"} has ${width}`;
  }

  /** Advises --header-line if a wider table begins at or below a refused row, as the transactions below a statement's balances. */
  function headerRemedy({ line }: CsvRecord): string {
    const later = layout.rows.find(
      ({ line: own, cells }, i) =>
        own >= line &&
        cells.filter(isFilled).length > names.filter(isFilled).length &&
        !cells.some(looksLikeValue) &&
        layout.rows[i + 1]?.cells.length === cells.length,
    );
    return later === undefined ? "" : `If the header is in line ${later.line}, add --header-line ${later.line}. `;
  }

  /** Advises --skip-last if no ordinary row follows a refused one. Otherwise it returns the empty text. */
  function footerRemedy({ line }: CsvRecord): string {
    if (line === layout.rows[0]?.line) return "";
    let count = skipLast;
    for (const record of recordsFrom(line)) {
      const isOrdinary = record.line > line && hasRightWidth(record) && !hasLabelOfTotals(record);
      count++;
      if (isOrdinary || record.fault !== undefined || count > maxFooterRows) return "";
    }
    const keptCount = layout.rows.filter((row) => row.line < line).length;
    if (count - skipLast > keptCount) return "If the header is in a later line, add --header-line N. ";
    return `If only totals or notes follow from this line on, add --skip-last ${count}. `;
  }

  /** Yields the records that are meant as rows. A broken one is never skipped, because it hides all later rows. */
  function* recordsFrom(line: number, warnings?: CsvWarnings): Generator<CsvRecord, void> {
    const held: CsvRecord[] = [];
    const onBlankText = (blankLine: number): void => warnings?.noteBlankText(blankLine);
    for (const record of csvRecords(source.chunks(), delimiter, options, line, onBlankText)) {
      if (record.fault !== undefined) return yield* [...held, record];
      if (record.line === header.line || record.line < (options.firstRow ?? 0)) continue;
      if (options.skipsRepeatedHeaders && repeatsHeader(record, header)) warnings?.add("skippedHeader", record.line);
      else held.push(record);
      if (held.length > skipLast) yield held.shift()!;
    }
    for (const record of held) warnings?.add("skippedLast", record.line);
  }

  function widthRemedy({ line, cells }: CsvRecord): string {
    if (options.columns !== undefined && line === layout.rows[0]?.line)
      return "Give one name for each column. If the rows begin in a later line, add --first-row N.";
    if (isFooter(cells)) return "The line looks like a report of the program that wrote the file. Remove it.";
    if (options.quote === undefined && hasQuotes && cells.some((cell) => cell.includes('\\"'))) return quoteRemedy;
    if (!options.hasEscapes && isOftenUnquoted(delimiter) && cells.some((cell) => cell.endsWith("\\")))
      return "If a backslash escapes the delimiter or the line end behind it, add --escapes. Otherwise correct the row.";
    return cells.length > width
      ? "Put a cell in quotes if it contains the delimiter. If the header is in another line, add --header-line N."
      : "If the file leaves out empty last cells, add --fill-rows. Otherwise complete or remove the row. A cell with a line break needs quotes.";
  }

  function rowOf({ line, cells, quoted }: CsvRecord): SourceRow {
    const values = labels.map((_, i) => decodeCell(cells[i] ?? "", options, quoted?.[i]));
    let fields = "";
    for (const [i, label] of labels.entries())
      if (label !== undefined) fields += `${fields === "" ? "" : ","}${label}${JSON.stringify(values[i])}`;
    return { line, json: `{${fields}}`, placeholders: positions.map((position) => values[position]) };
  }

  const separators = delimiterNames[delimiter[0]!] ?? JSON.stringify(delimiter[0]);
  const changesCells = options.hasEscapes || options.stripsApostrophes || options.quote === "backslash";
  const isPlain =
    hasQuotes &&
    !changesCells &&
    (options.nullText ?? options.columns ?? options.firstRow ?? options.skipLast) === undefined;
  return {
    description: `CSV with ${separators}, ${header.line === 0 ? "without a header" : `header in line ${header.line}`}`,
    note: hasTitle ? `the header is in line ${header.line}, and the text above it is left out` : undefined,
    // A copy in JSON Lines gives the same rows whether or not the user repeats the options.
    ...(isPlain ? csvCopy(source, layout) : jsonLinesCopy),
    warnings: () => warningTexts ?? [],
    *rows() {
      const warnings = warningTexts === undefined ? new CsvWarnings(layout, options, required.length > 0) : undefined;
      let last = header;
      let count = 0;
      for (const record of recordsFrom(firstLine, warnings)) {
        if (count > 0) warnings?.check(last, false);
        last = hasSpaces ? { ...record, cells: withoutSpaces(record) } : record;
        count++;
        validateRecord(record);
        yield rowOf(last);
      }
      if (count > 1 && isCertainlyTotals(last))
        throw source.invalid(
          last.line,
          "the last row looks like totals",
          `Leave it out with --skip-last ${skipLast + 1}. If it is data, move it up a row.`,
        );
      if (count > 0) warnings?.check(last, true);
      warningTexts ??= warnings?.texts();
    },
  };
}

function csvCopy({ path, needsMark }: SourceText, { delimiter, names }: CsvLayout): CopyFormat {
  const columns = names.filter(isFilled);
  const lineOf = (cells: readonly string[]): string => csvLine(cells, csvStyles.exact, delimiter[0]);
  const extension = extname(path);
  return {
    extension: /^\.(?:tsv|txt)$/i.test(extension) ? extension : ".csv",
    head: (needsMark ? "\ufeff" : "") + lineOf(columns),
    format(json) {
      const row = JSON.parse(json) as Readonly<Record<string, string>>;
      return lineOf(columns.map((name) => row[name]!));
    },
  };
}
