/** The rows of a CSV file. Each is an object with the text of each column; no cell is converted or trimmed. */
import { extname } from "node:path";
import Papa from "papaparse";
import { type CsvOptions, delimiterNames, findCsvLayout, lacksSpace } from "./csv-layout.ts";
import { type CsvRecord, csvRecords, isFilled } from "./csv-records.ts";
import type { ImportSource, SourceRow } from "./row-source.ts";
import type { SourceText } from "./source-text.ts";

const totalLabel = /^(?:(?:grand |sub-?)?totals?|sum|summe|gesamt):?$/i;

/** Whether a row has only a word such as "Total", and numbers. */
function isTotals({ cells }: CsvRecord): boolean {
  const [label = "", ...others] = cells.filter(isFilled);
  return totalLabel.test(label.trim()) && others.length > 0 && others.every((cell) => /^\P{L}*\d\P{L}*$/u.test(cell));
}

/** `required` are the columns that the URL names. Errors: MK_IMPORT_INVALID. */
export function csvSource(source: SourceText, required: readonly string[], options: CsvOptions): ImportSource {
  const { delimiter, header, names, width, hasTitle, hasSpaces } = findCsvLayout(source, required, options);
  const columns = names.filter(isFilled);
  const positions = required.map((name) => names.indexOf(name));
  // The JSON is written directly, which is faster than through an object, and right for a column called `__proto__`.
  const labels = Array.from({ length: width }, (_, i) => (names[i] ? `${JSON.stringify(names[i])}:` : undefined));

  function withoutSpaces({ line, cells }: CsvRecord): string[] {
    if (cells.some((cell, i) => i > 0 && cell.startsWith(' "')))
      throw source.invalid(line, "a space stands before the quote that opens a cell", "Remove the space.");
    return cells.map((cell, i) => (i > 0 && cell.startsWith(" ") ? cell.slice(1) : cell));
  }

  function rowOf(record: CsvRecord): SourceRow {
    const { line, fault } = record;
    const cells = hasSpaces ? withoutSpaces(record) : record.cells;
    if (fault !== undefined)
      throw source.invalid(
        line,
        fault,
        'Put the whole cell in quotes, and write each quote within it twice: "5"" disk".',
      );
    if (delimiter.length > 1 && lacksSpace(record, delimiter[0]!))
      throw source.invalid(
        line,
        "only some delimiters have a space behind them",
        "Save the file without these spaces.",
      );
    if (cells.length !== width)
      throw source.invalid(
        line,
        `the row has ${cells.length} ${cells.length === 1 ? "cell" : "cells"}, but the header in line ${header.line} has ${names.length}`,
        cells.length > width
          ? "Put a cell in quotes if it contains the delimiter. If the header is in another line, add --header-line N."
          : "Complete the row, or remove it if it is no data. A cell with a line break needs quotes.",
      );
    let fields = "";
    let isHeader = columns.length > 1;
    for (const [i, cell] of cells.entries()) {
      const label = labels[i];
      if (label !== undefined) fields += `${fields === "" ? "" : ","}${label}${JSON.stringify(cell)}`;
      else if (isFilled(cell))
        throw source.invalid(line, `column ${i + 1} has a value, but no name in the header`, "Name the column.");
      isHeader &&= record.cells[i] === (header.cells[i] ?? "");
    }
    if (isHeader) throw source.invalid(line, "the header is repeated", "Remove this line.");
    return { line, json: `{${fields}}`, placeholders: positions.map((position) => cells[position]) };
  }

  /** Other delimiters are quoted too, so that the copy is not ambiguous. */
  const lineOf = (cells: readonly string[]): string =>
    `${Papa.unparse([cells], { delimiter: delimiter[0]!, quotes: (cell: string) => /[,;\t|]/.test(cell) })}\n`;
  const separators = delimiterNames[delimiter[0]!] ?? JSON.stringify(delimiter[0]);
  const extension = extname(source.path);
  return {
    description: `CSV with ${separators}, header in line ${header.line}`,
    note: hasTitle ? `the header is in line ${header.line}, and the text above it is left out` : undefined,
    extension: /^\.(?:tsv|txt)$/i.test(extension) ? extension : ".csv",
    head: (source.needsMark ? "\ufeff" : "") + lineOf(columns),
    *rows() {
      let last = header;
      let count = 0;
      for (const record of csvRecords(source.chunks(), delimiter, header.line)) {
        if (record.line === header.line) continue;
        last = record;
        count++;
        yield rowOf(record);
      }
      if (count > 1 && isTotals(last))
        throw source.invalid(
          last.line,
          "the last row looks like totals",
          "Remove it. If it is data, move it up a row.",
        );
    },
    format(json) {
      const row = JSON.parse(json) as Readonly<Record<string, string>>;
      return lineOf(columns.map((name) => row[name]!));
    },
  };
}
