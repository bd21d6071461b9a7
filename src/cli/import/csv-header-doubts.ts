/** Compares the first lines of a CSV file with the rows below them, to notice a header that is a row, and rows that are headers. */
import { escapedNull } from "./csv-cells.ts";
import { type CsvRecord, isFilled } from "./csv-records.ts";

const maxFurtherHeaders = 3;
const missingValue = /^(?:\\N|null|none|nan|n\/?a|unknown|[-?]?)$/i;

export function looksLikeValue(cell: string): boolean {
  return /^[-+]?\d[\d\s.,:/TZ+-]*$/.test(cell);
}

function columnOf(rows: readonly CsvRecord[], position: number): string[] {
  return rows.map(({ cells }) => cells[position]?.trim() ?? "").filter((cell) => !missingValue.test(cell));
}

/** Codes of one length have the same pattern, and so have all mail addresses, URLs, UUIDs or amounts of money. */
function patternOf(cell: string): string {
  const mark = /@(?=\w+[.-])|:\/\/|^[$€£](?=\d)/.exec(cell)?.[0];
  if (mark !== undefined) return mark;
  return /^[\da-f-]{24,}$/.test(cell) ? "hex" : cell.replace(/[\p{Lu}\d]/gu, "X").replace(/\p{Ll}+/gu, "x");
}

/** Whether no name stands above numbers, and some name occurs in its column, or has the pattern of most values there. */
export function looksLikeRow(names: readonly string[], rows: readonly CsvRecord[]): boolean {
  if (names.includes(escapedNull)) return true;
  const columns = names.map((name, position) => ({ name, values: columnOf(rows, position) }));
  const named = columns.filter(({ name, values }) => name !== "" && values.length > 0);
  if (named.some(({ values }) => values.every(looksLikeValue))) return false;
  const hasLowerCase = names.some((name) => /\p{Ll}/u.test(name));
  return named.some(({ name, values }) => {
    const isCode = /[\d@]|:\/\//.test(name) || (hasLowerCase && /^(?!ID$|SKU$)[A-Z]{2,}$/.test(name));
    const alike = values.filter((value) => patternOf(value) === patternOf(name));
    return values.includes(name) || (isCode && 2 * alike.length >= values.length);
  });
}

/** Whether the first of these rows has values. Years and months do not count, because they also name columns. */
export function cannotBeHeader([first, ...below]: readonly CsvRecord[]): boolean {
  const others = below.filter((row) => !repeatsHeader(row, first!));
  const isPeriod = (cell: string): boolean => /^(?:\d\d?[-/.])?(?:19|20)\d\d(?:[-/.]\d\d?)?$/.test(cell);
  return first!.cells.some((cell) => looksLikeValue(cell) && !isPeriod(cell)) || looksLikeRow(first!.cells, others);
}

/** Whether a record has the header's names in their order, apart from case, spaces and empty last cells. */
export function repeatsHeader({ cells }: CsvRecord, header: CsvRecord): boolean {
  const folded = (cell = ""): string => cell.trim().toLowerCase();
  const longer = cells.length > header.cells.length ? cells : header.cells;
  return longer.every((_, i) => folded(cells[i]) === folded(header.cells[i]));
}

/** The number of rows at the beginning that hold labels, units, or a rule of dashes. Surveys and instruments write such rows. */
export function countFurtherHeaders(rows: readonly CsvRecord[]): number {
  const isMarked = ({ cells }: CsvRecord): boolean =>
    cells.filter(isFilled).every((cell) => /^\s*(?:\{["']ImportId["']|[-+]{2,}\s*$)/.test(cell));
  for (let count = Math.min(maxFurtherHeaders, rows.length); count > 0; count--) {
    if (isMarked(rows[count - 1]!)) return count;
    const numeric = [...rows[0]!.cells.keys()].filter((position) => {
      const values = columnOf(rows.slice(count), position);
      return values.length > count && values.every(looksLikeValue);
    });
    const hasWordsThere = (row: CsvRecord): boolean => {
      const cells = numeric.flatMap((position) => columnOf([row], position));
      return cells.some((cell) => !/\d/.test(cell)) && !cells.some(looksLikeValue);
    };
    if (rows.slice(0, count).every(hasWordsThere)) return count;
  }
  return 0;
}
