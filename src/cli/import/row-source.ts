/** What an import needs of a file, whatever its format. Only types. */

export interface SourceRow {
  /** The line of the file in which the row begins. */
  readonly line: number;
  /** The argument of the message. */
  readonly json: string;
  /** The values of the columns that the URL names, in the order of the URL. */
  readonly placeholders: readonly unknown[];
}

export interface ImportSource {
  /** How the file is read, for people: `CSV with semicolons, header in line 3`. */
  readonly description: string;
  /** What was left out above the header, if anything. */
  readonly note?: string | undefined;
  /** The extension of a copy with some of the rows, and the text before its rows. */
  readonly extension: string;
  readonly head: string;
  /** Each call reads from the beginning. Errors: MK_IMPORT_INVALID. */
  rows(): Generator<SourceRow, void>;
  /** A row as it stands in such a copy, with its line end. */
  format(json: string): string;
}
