/**
 * Describes a command of `maceken` as data. The same arguments and options determine how the command line is read
 * (parse.ts) and how it is explained (help.ts), so that the two cannot differ. Types only.
 */

export interface ArgumentSpec {
  readonly name: string;
  readonly help: string;
  readonly optional?: boolean;
  /** Any number of values is accepted, and they are in `lists`. Only for the last argument. */
  readonly multiple?: boolean;
  readonly choices?: readonly string[];
}

export interface OptionSpec {
  /** "number" is a whole number from `min` to `max`, or else a duration or size if the option has a `unit`. */
  readonly type: "string" | "boolean" | "number";
  /** The unit of a bare number, of `min` and `max`, and of the result, which may then be a fraction. */
  readonly unit?: "ms" | "s" | "MB";
  /** A bare number may also be written as `1e6` or `0xff`. */
  readonly anyNotation?: boolean;
  /** With `multiple`: one value may name several, with commas between them. */
  readonly isList?: boolean;
  readonly help: string;
  /** The name of the value in the help text, for options that take a value. */
  readonly value?: string;
  /** The value of the option if it is given without one. Only for numbers. */
  readonly otherwise?: number;
  readonly multiple?: boolean;
  readonly required?: boolean;
  readonly choices?: readonly string[];
  /** Default 1. */
  readonly min?: number;
  readonly max?: number;
}

export interface CommandSpec {
  readonly name: string;
  readonly summary: string;
  /** Further text for --help, in whole sentences. */
  readonly description?: string;
  readonly arguments: readonly ArgumentSpec[];
  readonly options: Readonly<Record<string, OptionSpec>>;
  /** A complete command line that works. */
  readonly example: string;
  /** Returns the exit code, or nothing after a success. Throws MaceKenError. */
  run(input: CommandInput): Promise<number | void>;
}

export interface CommandInput {
  readonly arguments: Readonly<Record<string, string | undefined>>;
  /** The options as they were written, also those that are in `numbers`. */
  readonly values: Readonly<Record<string, string | undefined>>;
  readonly numbers: Readonly<Record<string, number | undefined>>;
  readonly lists: Readonly<Record<string, readonly string[]>>;
  readonly flags: Readonly<Record<string, boolean>>;
}
