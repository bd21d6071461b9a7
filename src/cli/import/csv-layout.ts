/**
 * Finds the delimiter and the header of a CSV file from its first rows (dialect detection). Each delimiter is tried, and the one
 * under which most rows are as wide as the header wins. Where two readings are equally good, it throws and names the option that decides.
 */
import { nearestName } from "../../base/near-names.ts";
import { type CellOptions, decodeCell } from "./csv-cells.ts";
import { cannotBeHeader, looksLikeValue, repeatsHeader } from "./csv-header-doubts.ts";
import { type CsvRecord, csvRecords, isFilled, quoteRemedy } from "./csv-records.ts";
import type { SourceText } from "./source-text.ts";

export interface CsvOptions extends CellOptions {
  readonly delimiter?: string | undefined;
  readonly headerLine?: number | undefined;
  /** The names of the columns. The file then needs no header. */
  readonly columns?: readonly string[] | undefined;
  /** The line of the first row. */
  readonly firstRow?: number | undefined;
  /** How many rows at the end are left out. Empty ones do not count. */
  readonly skipLast?: number | undefined;
  readonly skipsRepeatedHeaders?: boolean | undefined;
  /** Whether a row may lack its last cells, which are then empty. */
  readonly fillsRows?: boolean | undefined;
  /** Whether any column without a name is left out, and not only the first. */
  readonly skipsUnnamed?: boolean | undefined;
}

export interface CsvLayout {
  /** It ends with a space in a file that has one after each delimiter. */
  readonly delimiter: string;
  /** If the file has none, this has the given names, and the line 0. */
  readonly header: CsvRecord;
  /** The line from which the file is CSV. */
  readonly firstLine: number;
  /** The first rows, as a sample. */
  readonly rows: readonly CsvRecord[];
  /** By position. A column without a name has the empty text. */
  readonly names: readonly string[];
  /** The number of cells in each row. */
  readonly width: number;
  /** Whether text above the header is left out. */
  readonly hasTitle: boolean;
  /** Whether the header and most cells have a space behind the delimiter, which is then no part of the cell. */
  readonly hasSpaces: boolean;
}

export const delimiterNames: Readonly<Record<string, string>> = {
  ",": "commas",
  ";": "semicolons",
  "\t": "tabs",
  "|": "bars",
};

const columnsRemedy = "If the file has no header, name its columns with --columns a,b,c.";

const maxTitleLines = 30;
const sampleRows = 200;
const sampleLength = 256 * 1024;
/** A first line such as `sep=;` tells Excel which delimiter the file uses. */
const delimiterLine = /^"?sep=(.)"?[,;\t ]*(?:\n|$)/i;

interface Reading extends CsvLayout {
  /** The number of sampled records that fit, with the header. */
  readonly fitting: number;
  readonly isConsistent: boolean;
}

/** `required` are the columns that the URL names. Errors: MK_IMPORT_INVALID. */
export function findCsvLayout(source: SourceText, required: readonly string[], options: CsvOptions): CsvLayout {
  const sample = new Sample(source, options);
  if (options.columns !== undefined) return sample.withColumns(options.columns);
  const reading = sample.bestReading(required) ?? sample.bestReading([]);
  if (reading === undefined) throw sample.withoutHeader();
  const { names, header } = reading;
  const missing = required.find((name) => !names.includes(name));
  if (missing !== undefined) {
    const near = names.find((name) => name.toLowerCase() === missing.toLowerCase()) ?? nearestName(missing, names);
    const listed = names.filter(isFilled).map((name) => JSON.stringify(name.slice(0, 40)));
    throw source.invalid(
      header.line,
      `the URL has {${missing}}, but the header has only ${listed.slice(0, 20).join(", ")}`,
      near === undefined
        ? `Name a column in the URL. If the header is in another line, add --header-line N. ${columnsRemedy}`
        : `Did you mean {${near}}?`,
    );
  }
  const twice = names.find((name, i) => name !== "" && names.indexOf(name) < i);
  if (twice !== undefined)
    throw source.invalid(
      header.line,
      `two columns are called ${JSON.stringify(twice)}`,
      `Rename one of them, or name all columns with --columns a,b,c --header-line ${header.line}. If this line is a row, leave out --header-line.`,
    );
  if (options.firstRow !== undefined && options.firstRow <= header.line)
    throw source.invalid(
      header.line,
      "the header is not above the line of --first-row",
      `Give a later line. ${columnsRemedy}`,
    );
  const doubt = options.headerLine === undefined && required.length === 0 ? doubtAboutHeader(reading) : undefined;
  if (doubt !== undefined)
    throw source.invalid(
      header.line,
      `it is not clear whether this line is the header, because ${doubt}`,
      `Give the line of the header with --header-line N. ${columnsRemedy}`,
    );
  return reading;
}

class Sample {
  readonly #source: SourceText;
  readonly #options: CsvOptions;
  readonly #text: string;
  readonly #isWholeFile: boolean;
  readonly #firstLine: number;
  readonly #isHeaderGiven: boolean;
  readonly #delimiters: readonly string[];

  constructor(source: SourceText, options: CsvOptions) {
    const { delimiter, headerLine } = options;
    let text = "";
    let isWholeFile = true;
    for (const chunk of source.chunks()) {
      text += chunk;
      isWholeFile = text.length < sampleLength;
      if (!isWholeFile) break;
    }
    const declared = delimiterLine.exec(text)?.[1];
    const known = delimiter ?? declared;
    this.#source = source;
    this.#options = options;
    this.#text = text;
    this.#isWholeFile = isWholeFile;
    this.#firstLine = headerLine ?? (declared === undefined ? 1 : 2);
    this.#isHeaderGiven = headerLine !== undefined;
    this.#delimiters = known === undefined ? Object.keys(delimiterNames) : [known];
  }

  /** Undefined if no line can be a header with these columns. */
  bestReading(required: readonly string[]): Reading | undefined {
    const readings = this.#delimiters.flatMap((delimiter) => this.#spacedOrPlain(delimiter, required) ?? []);
    readings.sort((a, b) => b.fitting - a.fitting || a.header.line - b.header.line);
    const [best, second] = readings;
    const single = this.#singleColumn(required);
    if (best === undefined) return single;
    // Short rows do not turn a header into one name if they are expected, or if that name would have a tab.
    const isSplit = (this.#options.fillsRows || best.delimiter === "\t") && best.header.line === single?.header.line;
    const hasRows = (best.isConsistent || isSplit) && best.rows.length > 0;
    if (single !== undefined && !hasRows && single.fitting > best.fitting) return single;
    if (second?.fitting !== best.fitting || second.header.line !== best.header.line) return best;
    throw this.#twoDelimiters(best, second);
  }

  /** The layout of a file whose columns are given. */
  withColumns(names: readonly string[]): CsvLayout {
    const { headerLine, firstRow } = this.#options;
    const firstLine = headerLine ?? firstRow ?? this.#firstLine;
    const readings = this.#delimiters.map((delimiter) => {
      const records = this.#records(delimiter, firstLine);
      const header = (headerLine === undefined ? undefined : records.shift()) ?? { line: 0, cells: names };
      const rows = this.#fromFirstRow(records.length > 0 ? records : this.#records(delimiter, this.#firstLine));
      // Rows of another width count a little, so that the refusal has their true number of cells.
      const scores = rows.map(({ cells }) => (cells.length === names.length ? sampleRows : Number(cells.length > 1)));
      return { delimiter, header, firstLine, rows, score: scores.reduce((sum, each) => sum + each, 0) };
    });
    const [best, second] = names.length === 1 ? readings.slice(0, 1) : readings.sort((a, b) => b.score - a.score);
    if (second?.score === best!.score && second.score >= sampleRows) throw this.#twoDelimiters(best!, second);
    const { header, rows } = best!;
    if (header.fault !== undefined) throw this.#source.invalid(header.line, header.fault, quoteRemedy);
    const isName = (cell: string, i: number): boolean =>
      isFilled(cell) && cell.trim().toLowerCase() === names[i]?.toLowerCase();
    if (headerLine === undefined && firstRow === undefined && rows[0]?.cells.some(isName)) {
      const { line } = rows[0];
      const remedy = `Add --header-line ${line} if it is the header, and otherwise --first-row ${line}.`;
      throw this.#source.invalid(line, "the first row has a name of --columns, and may be a header", remedy);
    }
    const width = this.#widthOf(this.#withoutRepeats(header, rows), names.length, names.length);
    const hasSpaces = 2 * rows.filter(isProse).length > rows.length;
    return { ...best!, names, width, hasTitle: false, hasSpaces };
  }

  #twoDelimiters(...readings: readonly Pick<CsvLayout, "delimiter" | "firstLine">[]): Error {
    const both = readings.map(({ delimiter }) => delimiterNames[delimiter[0]!]).join(" or by ");
    const remedy = "Name the delimiter, as in --delimiter ';' or --delimiter tab.";
    return this.#source.invalid(readings[0]!.firstLine, `the columns may be separated by ${both}`, remedy);
  }

  withoutHeader(): Error {
    const broken = this.#records(this.#delimiters[0]!, this.#firstLine).find(({ fault }) => fault !== undefined);
    if (broken !== undefined) return this.#source.invalid(broken.line, broken.fault!, quoteRemedy);
    return this.#source.invalid(
      this.#firstLine,
      "the file has no header",
      "Begin it with the names of the columns, or give them with --columns a,b,c.",
    );
  }

  #records(delimiter: string, firstLine: number): CsvRecord[] {
    const { skipLast = 0 } = this.#options;
    const records: CsvRecord[] = [];
    for (const record of csvRecords([this.#text], delimiter, this.#options, firstLine)) {
      records.push(record);
      if (records.length === sampleRows + skipLast) return records.slice(0, sampleRows);
    }
    // The end of the sample may have cut the last record.
    return records.slice(0, Math.max(1, records.length - skipLast - Number(!this.#isWholeFile)));
  }

  /** If the first row is beyond the sample, the earlier records have to show the delimiter. */
  #fromFirstRow(records: readonly CsvRecord[]): readonly CsvRecord[] {
    const rows = records.filter(({ line }) => line >= (this.#options.firstRow ?? 0));
    return rows.length > 0 ? rows : records;
  }

  /** A space after each delimiter belongs to the delimiter if the header and all rows have it. */
  #spacedOrPlain(delimiter: string, required: readonly string[]): Reading | undefined {
    const plain = this.#severalColumns(delimiter, required);
    const spaced = this.#severalColumns(`${delimiter} `, required);
    if (spaced === undefined || !spaced.isConsistent || spaced.rows.some((row) => lacksSpace(row, delimiter)))
      return plain;
    const isSameHeader = spaced.header.line === plain?.header.line && spaced.names.length === plain.names.length;
    return plain === undefined || isSameHeader ? spaced : plain;
  }

  #severalColumns(delimiter: string, required: readonly string[]): Reading | undefined {
    const above: CsvRecord[] = [];
    const lines = this.#text.split("\n", this.#firstLine + maxTitleLines);
    let candidate: Reading | undefined;
    for (let line = this.#firstLine; line <= lines.length; line++) {
      // A title is not CSV and may have any quotes, so each line is parsed alone.
      const [record] = csvRecords([lines[line - 1]!], delimiter, this.#options);
      if (record === undefined) continue;
      const mayBeHeader = record.fault !== undefined || filledIn(record) > 1 || record.cells.length === 2;
      const reading = mayBeHeader ? this.#readingFrom(line, delimiter, above.length > 0) : undefined;
      if (
        reading !== undefined &&
        (filledIn(reading.header) > 1 || isIndexedColumn(reading)) &&
        hasAll(reading, required)
      ) {
        const isBelowTitles = above.every((title) => isTitle(title, reading, above, required.length > 0));
        if (isBelowTitles && (reading.isConsistent || required.length > 0)) return reading;
        if (isBelowTitles) candidate ??= reading;
      }
      if (this.#isHeaderGiven) break;
      above.push({ ...record, line });
    }
    return candidate;
  }

  /** The header of a single column is the first line, or the line with the name that the URL has. */
  #singleColumn(required: readonly string[]): Reading | undefined {
    for (const [i, { line }] of this.#records(this.#delimiters[0]!, this.#firstLine)
      .slice(0, required.length === 0 || this.#isHeaderGiven ? 1 : maxTitleLines)
      .entries()) {
      const text = this.#text.split("\n", line).at(-1)!;
      const delimiter = this.#delimiters.find((each) => text.endsWith(each)) ?? this.#delimiters[0]!;
      const reading = this.#readingFrom(line, delimiter, i > 0);
      if (reading === undefined || filledIn(reading.header) > 1 || !hasAll(reading, required)) continue;
      const isPlain = ({ cells }: CsvRecord): boolean =>
        cells.filter(isFilled).length === 1 && !this.#delimiters.some((each) => cells[0]!.includes(each));
      return { ...reading, fitting: [reading.header, ...reading.rows].filter(isPlain).length };
    }
    return undefined;
  }

  #withoutRepeats(header: CsvRecord, rows: readonly CsvRecord[]): readonly CsvRecord[] {
    return this.#options.skipsRepeatedHeaders ? rows.filter((row) => !repeatsHeader(row, header)) : rows;
  }

  /**
   * Some programs end only the header, or only the rows, with a delimiter. If the rows disagree, the majority decides,
   * so that a refusal names the odd row. `named`: the width of the header up to its last name.
   */
  #widthOf(rows: readonly CsvRecord[], headerWidth: number, named: number): number {
    const first = rows[0]?.cells.length ?? 0;
    const alike = rows.filter(({ cells }) => cells.length === first && !cells.slice(named).some(isFilled));
    if (first < named || alike[0] !== rows[0]) return headerWidth;
    if (this.#options.fillsRows && first < headerWidth && alike.length < rows.length) return headerWidth;
    return alike.length >= rows.filter(({ cells }) => cells.length === headerWidth).length ? first : headerWidth;
  }

  #readingFrom(line: number, delimiter: string, hasTitle: boolean): Reading | undefined {
    const [header, ...below] = this.#records(delimiter, line);
    if (header === undefined || header.fault !== undefined) return undefined;
    const rows = this.#fromFirstRow(this.#withoutRepeats(header, below));
    const names = header.cells.map((cell) => (decodeCell(cell, this.#options) ?? cell).trim());
    const named = names.findLastIndex(isFilled) + 1;
    const width = this.#widthOf(rows, names.length, named);
    // A row of one cell would fit under any delimiter.
    const minWidth = this.#options.fillsRows ? Math.min(2, width) : width;
    const fitting = 1 + rows.filter(({ cells }) => cells.length >= minWidth && cells.length <= width).length;
    const later = rows.flatMap(({ cells }) => cells.slice(1).filter(isFilled));
    const spaced = later.filter((cell) => cell.startsWith(" "));
    const hasSpaces = isProse(header) && spaced.length > 0 && 2 * spaced.length >= later.length;
    return {
      delimiter,
      header,
      firstLine: header.line,
      names,
      width,
      hasTitle,
      hasSpaces,
      rows,
      fitting,
      isConsistent: fitting > rows.length,
    };
  }
}

/** For a record that was split at delimiters with a space: whether a quoted cell may follow a delimiter without one. */
export function lacksSpace({ cells }: CsvRecord, delimiter: string): boolean {
  return cells.some((cell) => cell.includes(`${delimiter}"`));
}

function filledIn({ cells }: CsvRecord): number {
  return cells.filter(isFilled).length;
}

/** Whether one named column follows an index without a name. The line is no title, because the next one cannot be a header. */
function isIndexedColumn({ names, rows: [first], isConsistent, hasTitle }: Reading): boolean {
  if (names[0] !== "" || hasTitle || !isConsistent || first === undefined) return false;
  return isFilled(first.cells[0]!) && first.cells.some(looksLikeValue);
}

function hasAll({ names }: CsvLayout, required: readonly string[]): boolean {
  return required.every((name) => names.includes(name));
}

/** Whether each delimiter is followed by a space, as in a sentence. */
function isProse({ cells }: CsvRecord): boolean {
  const [, ...later] = cells.filter(isFilled);
  return later.length > 0 && later.every((cell) => cell.startsWith(" "));
}

/**
 * Whether a line above the header can be left out without losing a row or the true header. `isCertain` says that the header has
 * the columns of the URL.
 */
function isTitle(record: CsvRecord, { header }: Reading, above: readonly CsvRecord[], isCertain: boolean): boolean {
  if (filledIn(record) <= 1 || record.cells[0]!.startsWith("# ")) return true;
  if (isProse(record) && !isProse(header) && filledIn(record) !== filledIn(header)) return true;
  const isNarrower = filledIn(record) < filledIn(header);
  const isSetOff = above.at(-1)!.line < header.line - 1;
  return isCertain ? isNarrower || isSetOff || isProse(record) : isNarrower && isSetOff;
}

/** Without a placeholder, nothing proves that a line is the header. Returns the reason if it may be a title or a row. */
function doubtAboutHeader({ header, names, rows, width, delimiter, hasTitle, hasSpaces }: Reading): string | undefined {
  const value = names.find(looksLikeValue);
  if (value !== undefined) return `${JSON.stringify(value)} looks like a value`;
  const [first, second] = rows;
  if (first === undefined) return undefined;
  const isSpaced = delimiter.length > 1 || hasSpaces;
  const isSetOff = first.line > header.line + 1 && second?.line === first.line + 1;
  // Quotes behind a space stay in the name, which hardly anybody means.
  const hasQuotes = names.some((name) => name.startsWith('"'));
  const isAboveRows = !isSetOff && first.cells.length === width && !hasQuotes && cannotBeHeader(rows);
  const mayBeTitle = isProse(header) && !isProse(first) && !isAboveRows;
  if (isSpaced ? hasTitle && names.length === 2 : mayBeTitle)
    return "it has a space behind each delimiter, like a sentence";
  return isSetOff && filledIn(header) === 1 ? "an empty line follows it" : undefined;
}
