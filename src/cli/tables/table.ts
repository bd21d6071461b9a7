/**
 * The rows of one kind or service. The columns and their types are known only after the last row, so the rows wait in a spool, and
 * memory does not grow with their number.
 */
import { visibleLine } from "../../base/visible-text.ts";
import { fieldsOf } from "../../observe/format/view.ts";
import { Spool } from "../operate/spool.ts";
import { type CellType, cellOf, commonType, textJson, withoutLoneSurrogates } from "./cells.ts";

export interface Column {
  readonly name: string;
  readonly type: CellType;
}

interface GrowingColumn {
  /** The parameter's or the field's own name. */
  readonly name: string;
  readonly index: number;
  type: CellType;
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
  rowCount = 0;
  /** The characters of the longest row, and of all rows. */
  maxRowLength = 0;
  length = 0;
  #isAscii = true;
  readonly #params: readonly string[];
  readonly #columns: GrowingColumn[] = [];
  /** A class and its base may both have a private field of one name. */
  readonly #byField = new Map<string, GrowingColumn[]>();
  #others: GrowingColumn | undefined;
  /** A line for each row, with tabs between its cells. JSON has neither character. */
  readonly #spool: Spool<string> | undefined;
  #batch = "";

  /** The rows are kept in a file in `spoolDirectory`. Without one, they are only counted. */
  constructor(name: string, path: string | undefined, params: readonly string[], spoolDirectory: string | undefined) {
    this.name = name;
    this.path = path;
    this.#params = params;
    this.#spool = spoolDirectory === undefined ? undefined : new Spool(undefined, 1, spoolDirectory);
    for (const param of params) this.#addColumn(param, -1).type = "VARCHAR";
  }

  add(params: readonly string[], service: object): void {
    const cells = params.map(textJson);
    const put = (column: GrowingColumn, value: unknown): void => {
      const { json, type } = cellOf(value, service, column.name);
      cells[column.index] = json;
      column.type = commonType(column.type, type);
      column.isShown ||= value !== undefined && value !== params[column.param];
    };
    const others: [string, unknown][] = [];
    for (const field of fieldsOf(service)) {
      const column = this.#columnOf(field[0], cells);
      if (column === undefined) others.push(field);
      else put(column, field[1]);
    }
    if (others.length > 0) {
      this.#others ??= this.#addColumn(otherFields, -1);
      put(this.#others, new Map(others));
    }
    const line = cells.join("\t");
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

  /** Whether all rows are. */
  get isAscii(): boolean {
    return this.#isAscii && Buffer.byteLength(this.#batch) === this.#batch.length;
  }

  /** `cells` are those that the row has so far. Undefined if the table has too many columns for another. */
  #columnOf(field: string, cells: readonly string[]): GrowingColumn | undefined {
    const known = this.#byField.get(field) ?? [];
    for (const column of known) if (cells[column.index] === undefined) return column;
    if (this.#columns.length >= maxColumns) return undefined;
    const column = this.#addColumn(field, this.#params.indexOf(field));
    this.#byField.set(field, [...known, column]);
    return column;
  }

  #addColumn(name: string, param: number): GrowingColumn {
    const column: GrowingColumn = { name, index: this.#columns.length, type: "NULL", param, isShown: param < 0 };
    this.#columns.push(column);
    return column;
  }

  /** The parameters, then the fields. Call it after the last `add`. */
  get columns(): Column[] {
    const shown = this.#columns.filter(({ isShown }) => isShown);
    const names = new UniqueNames();
    // A column that can have its own name gets it before another one is renamed to it.
    const own = shown.map(({ name, param }) =>
      param < 0 && name === printable(name) ? names.tryTake(name) : undefined,
    );
    return shown.map(({ name, param, type }, index) => ({
      name: own[index] ?? names.take(param < 0 ? printable(name) : `${name}_field`),
      type,
    }));
  }

  /** The rows in batches, each row with a JSON text for each column. `forUtf8`: see `withoutLoneSurrogates`. It can be called once. */
  *batches({ forUtf8 }: { readonly forUtf8: boolean }): Generator<string[][], void> {
    const indexes = this.#columns.filter(({ isShown }) => isShown).map(({ index }) => index);
    const rowsIn = (batch: string): string[][] =>
      (forUtf8 ? withoutLoneSurrogates(batch) : batch).split("\n").map((line) => {
        const cells = line.split("\t");
        return indexes.map((index) => cells[index] || "null");
      });
    for (const batch of this.#spool!.drain()) yield rowsIn(batch);
    if (this.#batch !== "") yield rowsIn(this.#batch);
  }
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
