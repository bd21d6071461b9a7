/**
 * The rows of one kind or service. The columns and their types are known only after the last row, so the rows wait in a spool, and
 * memory does not grow with their number. A column that is not needed gets no cells, but keeps its name from the others.
 */
import { visibleLine } from "../../base/visible-text.ts";
import type { FieldFilter } from "../../heap/loading/subgraph-reader.ts";
import type { Properties } from "../../heap/objects/own-properties.ts";
import { sameKeys } from "../../heap/objects/shapes.ts";
import { fieldNamesOf } from "../../observe/format/view.ts";
import { Spool } from "../operate/spool.ts";
import {
  addTraits,
  type CellTraits,
  type CellType,
  cellOf,
  commonType,
  textJson,
  withoutLoneSurrogates,
} from "./cells.ts";

export interface Column extends Readonly<CellTraits> {
  readonly name: string;
  readonly type: CellType;
}

interface GrowingColumn {
  /** The parameter's or the field's own name. */
  readonly name: string;
  /** The position of its cell in a row; undefined if the column is not needed. */
  readonly index: number | undefined;
  type: CellType;
  readonly traits: CellTraits;
  /** Whether a cell may have a number such as 1e+21. */
  hasExponent: boolean;
  /** For a field that has the name of a parameter: the index of that parameter. Otherwise -1. */
  readonly param: number;
  /** False as long as such a field has only repeated its parameter. */
  isShown: boolean;
}

/** A service that is used as a dictionary may have any number of fields. The others then share one column. */
const maxColumns = 1_000;
const otherFields = "other_fields";
/** Rows are spooled and read in batches of about this many characters. */
const batchLength = 64 * 1024;

export class SpooledTable {
  readonly name: string;
  /** The path of the kind; undefined for other tables. */
  readonly path: string | undefined;
  /** The fields whose values `add` uses; undefined for all. */
  readonly fieldFilter: FieldFilter | undefined;
  rowCount = 0;
  /** The characters of the longest row, and of all rows. */
  maxRowLength = 0;
  length = 0;
  #isAscii = true;
  readonly #params: readonly string[];
  readonly #columns: GrowingColumn[] = [];
  /** The stems of the needed columns; undefined for all. */
  readonly #needed: ReadonlySet<string> | undefined;
  #cellCount = 0;
  /** The fields of the last row, and their columns. Most rows have the same fields. */
  #lastFields: readonly string[] = [];
  #lastColumns: readonly (GrowingColumn | undefined)[] = [];
  /** A class and its base may both have a private field of one name. */
  readonly #byField = new Map<string, GrowingColumn[]>();
  #others: GrowingColumn | undefined;
  /** A line for each row, with tabs between its cells. JSON has neither character. */
  readonly #spool: Spool<string> | undefined;
  #batch = "";

  /**
   * The rows are kept in a file in `spoolDirectory`. Without one, they are only counted. `columns` has the names of the needed
   * columns in lower case. The first column is always needed, because a table cannot be without one.
   */
  constructor(
    name: string,
    path: string | undefined,
    params: readonly string[],
    spoolDirectory: string | undefined,
    columns?: ReadonlySet<string>,
  ) {
    this.name = name;
    this.path = path;
    this.#params = params;
    this.#spool = spoolDirectory === undefined ? undefined : new Spool(undefined, 1, spoolDirectory);
    const stems = columns && new Set(Array.from(columns, stemOf));
    this.#needed = stems?.has(otherFields) === true ? undefined : stems;
    this.fieldFilter = this.#needed && ((field) => this.#isNeeded(field, params.indexOf(field)));
    for (const param of params) this.#addColumn(param, -1).type = "VARCHAR";
  }

  add(params: readonly string[], service: object): void {
    const line = lineOf(this.#cellsOf(params, service));
    this.rowCount++;
    this.length += line.length;
    this.maxRowLength = Math.max(this.maxRowLength, line.length);
    if (this.#spool === undefined) return;
    this.#batch += this.#batch === "" ? line : `\n${line}`;
    if (this.#batch.length < batchLength) return;
    this.#isAscii = this.isAscii;
    this.#spool.add(this.#batch);
    this.#batch = "";
  }

  #cellsOf(params: readonly string[], service: object): string[] {
    const cells: string[] = [];
    for (let i = 0; i < params.length; i++) if (this.#columns[i]!.index !== undefined) cells.push(textJson(params[i]!));
    const { names, others: privates } = fieldNamesOf(service);
    const fields = privates.length === 0 ? names : [...names, ...privates.map(([name]) => name)];
    const columns = this.#columnsOf(fields);
    const others: [string, unknown][] = [];
    for (let i = 0; i < columns.length; i++) {
      const column = columns[i];
      if (column !== undefined && column.index === undefined) continue;
      // A stored object has no accessors of its own.
      const value = i < names.length ? (service as Properties)[names[i]!] : privates[i - names.length]![1];
      if (column === undefined) others.push([fields[i]!, value]);
      else {
        putCell(cells, column, value, service);
        column.isShown ||= value !== undefined && value !== params[column.param];
      }
    }
    if (others.length > 0) {
      this.#others ??= this.#addColumn(otherFields, -1);
      if (this.#others.index !== undefined) putCell(cells, this.#others, new Map(others), service);
    }
    return cells;
  }

  /** Whether no column was left out. */
  get isWhole(): boolean {
    return this.#cellCount === this.#columns.length;
  }

  /**
   * Whether a column that was left out could change how the others are read. DuckDB respells 1e+21 within JSON as 1e21, unless the
   * table has a column of bigints.
   */
  get needsAllColumns(): boolean {
    return !this.isWhole && this.#columns.some(({ type, hasExponent }) => hasExponent && type.startsWith("JSON"));
  }

  /** Whether all rows are. */
  get isAscii(): boolean {
    return this.#isAscii && Buffer.byteLength(this.#batch) === this.#batch.length;
  }

  #columnsOf(fields: readonly string[]): readonly (GrowingColumn | undefined)[] {
    if (sameKeys(fields, this.#lastFields)) return this.#lastColumns;
    const taken = new Set<GrowingColumn | undefined>();
    this.#lastFields = fields;
    this.#lastColumns = fields.map((field) => {
      const column = this.#columnOf(field, taken);
      taken.add(column);
      return column;
    });
    return this.#lastColumns;
  }

  /** `taken` has the columns of the row's earlier fields. Undefined if the table has too many columns for another. */
  #columnOf(field: string, taken: ReadonlySet<GrowingColumn | undefined>): GrowingColumn | undefined {
    const known = this.#byField.get(field) ?? [];
    for (const column of known) if (!taken.has(column)) return column;
    if (this.#columns.length >= maxColumns) return undefined;
    const column = this.#addColumn(field, this.#params.indexOf(field));
    this.#byField.set(field, [...known, column]);
    return column;
  }

  #addColumn(name: string, param: number): GrowingColumn {
    const index = this.#columns.length === 0 || this.#isNeeded(name, param) ? this.#cellCount : undefined;
    if (index !== undefined) this.#cellCount++;
    const column: GrowingColumn = {
      name,
      index,
      type: "NULL",
      traits: {},
      hasExponent: false,
      param,
      isShown: param < 0,
    };
    this.#columns.push(column);
    return column;
  }

  #isNeeded(name: string, param: number): boolean {
    return this.#needed?.has(stemOf(preferredName(name, param).toLowerCase())) ?? true;
  }

  /** The parameters, then the fields. Call it after the last `add`. */
  get columns(): Column[] {
    const shown = this.#columns.filter(({ isShown }) => isShown);
    const names = new UniqueNames();
    // A column that can have its own name gets it before another one is renamed to it.
    const own = shown.map(({ name, param }) =>
      param < 0 && name === printable(name) ? names.tryTake(name) : undefined,
    );
    return shown.flatMap(({ name, param, type, traits, index }, at) => {
      const unique = own[at] ?? names.take(preferredName(name, param));
      return index === undefined ? [] : [{ name: unique, type, ...traits }];
    });
  }

  /** The rows in batches, each row with a JSON text for each column. `forUtf8`: see `withoutLoneSurrogates`. It can be called once. */
  *batches({ forUtf8 }: { readonly forUtf8: boolean }): Generator<string[][], void> {
    const indexes = this.#columns.filter(({ isShown }) => isShown).flatMap(({ index }) => index ?? []);
    const rowsIn = (batch: string): string[][] =>
      (forUtf8 ? withoutLoneSurrogates(batch) : batch).split("\n").map((line) => {
        const cells = cellsIn(line);
        return indexes.map((index) => cells[index] || "null");
      });
    for (const batch of this.#spool!.drain()) yield rowsIn(batch);
    if (this.#batch !== "") yield rowsIn(this.#batch);
  }
}

function putCell(cells: string[], column: GrowingColumn, value: unknown, service: object): void {
  const cell = cellOf(value, service, column.name);
  const { json, type } = cell;
  addTraits(column.traits, cell);
  column.hasExponent ||= type !== "VARCHAR" && type !== "BIGINT" && /\de\+\d+(?:[,\]}]|$)/.test(json);
  cells[column.index!] = json;
  column.type = commonType(column.type, type);
}

/** Like `join`, as `cellsIn` is like `split`. For rows of two cells, those two took 6 % of the time of a sum. */
function lineOf(cells: readonly string[]): string {
  let line = cells[0]!;
  for (let i = 1; i < cells.length; i++) line += `\t${cells[i] ?? ""}`;
  return line;
}

function cellsIn(line: string): string[] {
  const cells: string[] = [];
  let start = 0;
  for (let end = line.indexOf("\t"); end >= 0; end = line.indexOf("\t", start)) {
    cells.push(line.slice(start, end));
    start = end + 1;
  }
  cells.push(line.slice(start));
  return cells;
}

/** The name that a column gets unless another one has it. */
function preferredName(name: string, param: number): string {
  return param < 0 ? printable(name) : `${name}_field`;
}

/** A name without the numbers that `UniqueNames` may have added. Only columns with the same stem compete for a name. */
function stemOf(name: string): string {
  return name.replace(/(?:_\d+)+$/, "");
}

/** A name that SQL and a header of CSV can hold. */
function printable(name: string): string {
  return visibleLine(name).replace(/\p{Surrogate}/gu, "\ufffd") || "field";
}

/** Gives out names that differ in more than their case, which neither SQL nor some file systems tell apart. */
export class UniqueNames {
  readonly #taken = new Set<string>();

  tryTake(name: string): string | undefined {
    if (this.#taken.has(name.toLowerCase())) return undefined;
    this.#taken.add(name.toLowerCase());
    return name;
  }

  /** Returns the name, or else the first free one of `name_2`, `name_3` and so on. */
  take(name: string): string {
    let taken = this.tryTake(name);
    for (let number = 2; taken === undefined; number++) taken = this.tryTake(`${name}_${number}`);
    return taken;
  }
}
