/** Splits text into records, with Papa Parse if it has quotes, and gives each record the number of its first line. */
import Papa from "papaparse";
import { countNewlines, maxRowBytes } from "./source-text.ts";

export interface CsvRecord {
  readonly line: number;
  readonly cells: readonly string[];
  /** Which cells were in quotes. It is only found where that can tell a text from null. */
  readonly quoted?: readonly boolean[] | undefined;
  /** Whether a byte order mark stood before it, as where two files were joined. */
  readonly hasMark?: boolean;
  /** Why the record cannot be read. No record follows such a one. */
  readonly fault?: string;
}

export interface CsvDialect {
  readonly quote?: "double" | "backslash" | "none" | undefined;
  /** The text format of PostgreSQL's COPY, which MySQL and ClickHouse write too. */
  readonly hasEscapes?: boolean | undefined;
  /** A cell with this text is null, unless it is in quotes. */
  readonly nullText?: string | undefined;
}

/** The complete records of a text, and why the next one is not. More text may complete a record that `isOpen`. */
interface ParsedText {
  readonly records: readonly (readonly string[])[];
  readonly quoted?: readonly (readonly boolean[])[] | undefined;
  readonly fault?: string;
  readonly isOpen?: boolean;
}

export const quoteRemedy =
  'If quotes are ordinary characters in this file, add --quote none. If it writes a quote as \\", add --quote backslash. Otherwise put the whole cell in quotes, and write each quote within it twice: "5"" disk".';

const byteOrderMark = "\ufeff";
const notClosed = "a quote opens a cell, and is not closed";
const closedEarly = "a quoted cell has a quote that is not doubled, or its closing quote is missing";

/** Files with commas or semicolons follow RFC 4180. With other delimiters, spreadsheets quote and databases do not. */
export function isOftenUnquoted(delimiter: string): boolean {
  return !/^[,;]/.test(delimiter);
}

export function usesQuotes(delimiter: string, { quote, hasEscapes }: CsvDialect): boolean {
  return quote === undefined ? !(hasEscapes && isOftenUnquoted(delimiter)) : quote !== "none";
}

/** Leaves out records whose cells are all blank, and reports those that are one text in quotes. The lines of `chunks` end with `\n`. */
export function* csvRecords(
  chunks: Iterable<string>,
  delimiter: string,
  dialect: CsvDialect,
  firstLine = 1,
  onBlankText?: (line: number) => void,
): Generator<CsvRecord, void> {
  let line = 1;
  let rest = "";
  /** A record that spans many chunks is parsed again only when its text has doubled. */
  let minLength = 0;
  for (const chunk of piecesOf(chunks)) {
    const isEnd = chunk === undefined;
    rest += chunk ?? "\n";
    if (!isEnd && chunk !== "" && rest.length < minLength) continue;
    const skipped = offsetOfLine(rest, firstLine - line);
    line += countNewlines(rest.slice(0, skipped));
    rest = rest.slice(skipped);
    const text = rest.slice(0, rest.lastIndexOf("\n") + 1);
    const hasMark = text.startsWith(byteOrderMark);
    const { records, quoted, fault, isOpen } = parse(hasMark ? text.slice(1) : text, delimiter, dialect);
    const maySpanLines = dialect.hasEscapes || text.includes('"');
    const lineOfText = line;
    for (const [i, cells] of records.entries()) {
      const isEndOfCopy = dialect.hasEscapes && cells.length === 1 && cells[0] === "\\.";
      if (cells.some(isFilled) && !isEndOfCopy)
        yield { line, cells, quoted: quoted?.[i], hasMark: hasMark && line === lineOfText };
      else if (cells.length === 1 && quoted?.[i]?.[0]) onBlankText?.(line);
      line++;
      if (maySpanLines) for (const cell of cells) line += countNewlines(cell);
    }
    rest = rest.slice(fault === undefined ? text.length : offsetOfLine(text, line - lineOfText));
    minLength = Math.min(2 * rest.length, maxRowBytes);
    const isTooLong = rest.length > maxRowBytes;
    if (fault !== undefined && (!isOpen || isEnd || isTooLong)) return yield { line, cells: [], fault };
    if (isTooLong) return yield { line, cells: [], fault: "the line is longer than 16 MiB" };
  }
}

function parse(text: string, delimiter: string, dialect: CsvDialect): ParsedText {
  if (dialect.quote === "backslash") return parseBackslashQuoted(text, delimiter, dialect);
  if (usesQuotes(delimiter, dialect)) return parseQuoted(text, delimiter, dialect);
  if (dialect.hasEscapes) return parseEscaped(text, delimiter);
  const lines = text.split("\n").slice(0, -1);
  return { records: lines.map((line) => line.split(delimiter)) };
}

function parseQuoted(text: string, delimiter: string, { nullText }: CsvDialect): ParsedText {
  const { data, errors } = Papa.parse<string[]>(text, { delimiter, newline: "\n" });
  const [error] = errors;
  // The last record is either empty, because the text ends with a line end, or the one with the error.
  const records = data.slice(0, error?.row ?? -1);
  const needsQuotes = nullText !== undefined || text.includes("\\N") || records[0]?.length === 1;
  const parsed = { records, quoted: needsQuotes ? findQuotedCells(text, delimiter, records) : undefined };
  if (error === undefined) return parsed;
  const isOpen = error.code !== "InvalidQuotes";
  return { ...parsed, fault: isOpen ? notClosed : closedEarly, isOpen };
}

/** Papa Parse does not say which cells were in quotes, so this follows its records through the text. */
function findQuotedCells(text: string, delimiter: string, records: ParsedText["records"]): boolean[][] {
  let at = 0;
  return records.map((cells) =>
    cells.map((cell, i) => {
      const isQuoted = text[at] === '"';
      const length = isQuoted ? cell.replaceAll('"', '""').length + 2 : cell.length;
      const end = i === cells.length - 1 ? "\n" : delimiter;
      at = text.indexOf(end, at + length) + end.length;
      return isQuoted;
    }),
  );
}

/** Hides escaped quotes and delimiters from the parser as lone surrogates, which no decoded text has. The cells keep their backslashes. */
function parseBackslashQuoted(text: string, delimiter: string, dialect: CsvDialect): ParsedText {
  const masks = new Map([['\\"', "\\\udc00"]]);
  if (dialect.hasEscapes) masks.set(`\\${delimiter[0]}`, "\\\udc01");
  const unmask = (cell: string): string => [...masks].reduce((rest, [pair, mask]) => rest.replaceAll(mask, pair), cell);
  const masked = text.replace(/\\./gs, (pair) => masks.get(pair) ?? pair);
  const parsed = parseQuoted(masked, delimiter, dialect);
  return { ...parsed, records: parsed.records.map((cells) => cells.map(unmask)) };
}

/** A delimiter or a line end behind a backslash belongs to the cell. The cells keep their backslashes. */
function parseEscaped(text: string, delimiter: string): ParsedText {
  const lines = splitUnescaped(text, "\n");
  const records = lines.slice(0, -1).map((line) => splitUnescaped(line, delimiter));
  return lines.at(-1) === "" ? { records } : { records, fault: "the row ends with a backslash", isOpen: true };
}

function splitUnescaped(text: string, separator: string): string[] {
  const pieces: string[] = [];
  let start = 0;
  for (let at = 0; at < text.length; at++) {
    if (text[at] === "\\") at++;
    else if (text.startsWith(separator, at)) {
      pieces.push(text.slice(start, at));
      start = at + separator.length;
    }
  }
  return [...pieces, text.slice(start)];
}

export function isFilled(cell: string): boolean {
  return cell.trim() !== "";
}

/**
 * Yields the text, and then undefined. An empty piece asks for the text so far to be parsed. It comes before each line with a byte order
 * mark, so the mark begins the next text, unless it is within a quoted cell.
 */
function* piecesOf(chunks: Iterable<string>): Generator<string | undefined, void> {
  for (const chunk of chunks)
    for (const piece of chunk.includes(byteOrderMark) ? chunk.split(/(?<=\n)(?=\ufeff)/) : [chunk]) {
      if (piece.startsWith(byteOrderMark)) yield "";
      yield piece;
    }
  yield undefined;
}

/** The position behind the first `count` line ends, or behind the last one if there are fewer. */
function offsetOfLine(text: string, count: number): number {
  let offset = 0;
  for (let i = 0; i < count && text.includes("\n", offset); i++) offset = text.indexOf("\n", offset) + 1;
  return offset;
}
