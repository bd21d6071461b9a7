/** What an import needs of a file, whatever its format. Only types. */

export interface SourceRow {
  /** The line of the file in which the row begins. */
  readonly line: number;
  /** The argument of the message. */
  readonly json: string;
  /** The values of the columns that the URL names, in the order of the URL. */
  readonly placeholders: readonly unknown[];
}

/** How a copy with some of the rows is written. */
export interface CopyFormat {
  readonly extension: string;
  /** The text before the rows. */
  readonly head: string;
  /** A row with its line end. */
  format(json: string): string;
}

export interface ImportSource extends CopyFormat {
  /** How the file is read, for people: `CSV with semicolons, header in line 3`. */
  readonly description: string;
  /** What was left out above the header, if anything. */
  readonly note?: string | undefined;
  /** Each call reads from the beginning. Errors: MK_IMPORT_INVALID. */
  rows(): Generator<SourceRow, void>;
  /** About rows that may not arrive as they were meant. They are known once all rows have been read. */
  warnings?(): readonly string[];
}
