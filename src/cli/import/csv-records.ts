/** Feeds Papa Parse with whole lines, and gives each record the number of its first line. */
import Papa from "papaparse";
import { countNewlines, maxRowBytes } from "./source-text.ts";

export interface CsvRecord {
  readonly line: number;
  readonly cells: readonly string[];
  /** Why the record cannot be read. No record follows such a one. */
  readonly fault?: string;
}

const notClosed = "a quote opens a cell, and is not closed";
const closedEarly = "a quoted cell has a quote that is not doubled, or its closing quote is missing";

/** Leaves out records whose cells are all blank. The lines of `chunks` end with `\n`. */
export function* csvRecords(chunks: Iterable<string>, delimiter: string, firstLine = 1): Generator<CsvRecord, void> {
  let line = 1;
  let rest = "";
  /** A record that spans many chunks is parsed again only when its text has doubled. */
  let minLength = 0;
  for (const chunk of withEnd(chunks)) {
    const isEnd = chunk === undefined;
    rest += chunk ?? "\n";
    if (!isEnd && rest.length < minLength) continue;
    const skipped = offsetOfLine(rest, firstLine - line);
    line += countNewlines(rest.slice(0, skipped));
    rest = rest.slice(skipped);
    const text = rest.slice(0, rest.lastIndexOf("\n") + 1);
    const { data, errors } = Papa.parse<string[]>(text, { delimiter, newline: "\n" });
    const [error] = errors;
    const hasQuotes = text.includes('"');
    const lineOfText = line;
    // The last record is either empty, because the text ends with a line end, or the one with the error.
    for (const cells of data.slice(0, error?.row ?? -1)) {
      if (cells.some(isFilled)) yield { line, cells };
      line++;
      if (hasQuotes) for (const cell of cells) line += countNewlines(cell);
    }
    rest = rest.slice(error === undefined ? text.length : offsetOfLine(text, line - lineOfText));
    minLength = Math.min(2 * rest.length, maxRowBytes);
    const isTooLong = rest.length > maxRowBytes;
    if (error?.code === "InvalidQuotes") return yield { line, cells: [], fault: closedEarly };
    if (error !== undefined && (isEnd || isTooLong)) return yield { line, cells: [], fault: notClosed };
    if (isTooLong) return yield { line, cells: [], fault: "the line is longer than 16 MiB" };
  }
}

export function isFilled(cell: string): boolean {
  return cell.trim() !== "";
}

function* withEnd(chunks: Iterable<string>): Generator<string | undefined, void> {
  yield* chunks;
  yield undefined;
}

/** The position behind the first `count` line ends, or behind the last one if there are fewer. */
function offsetOfLine(text: string, count: number): number {
  let offset = 0;
  for (let i = 0; i < count && text.includes("\n", offset); i++) offset = text.indexOf("\n", offset) + 1;
  return offset;
}
