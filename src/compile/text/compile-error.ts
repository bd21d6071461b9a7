/**
 * Errors in the program's text, in a form that is useful to people: file, line, column, the line itself with a mark
 * under the error, and the remedy. No stack trace of the compiler.
 */
import { MaceKenError } from "../../base/error.ts";
import { Lines } from "./lines.ts";

/** Thrown if the compiler does not accept the code at this offset. */
export class Refusal extends Error {
  readonly offset: number;
  /** Where the variable that the message names is declared. */
  readonly declaration: number | undefined;
  /** Given if the usual remedy of the error's code would mislead. */
  readonly remedy: string | undefined;

  constructor(offset: number, message: string, declaration?: number, remedy?: string) {
    super(message);
    this.offset = offset;
    this.declaration = declaration;
    this.remedy = remedy;
  }

  /** The message, with the line of the declaration if there is one. */
  describe(lineOf: (offset: number) => number): string {
    return this.declaration === undefined
      ? this.message
      : `${this.message} (declared in line ${lineOf(this.declaration)})`;
  }
}

export type CompileErrorCode = "MK_COMPILE_FAILED" | "MK_AWAIT_UNSUPPORTED";

/** `offset` counts UTF-16 code units; `line` and `column` in the details count from one. */
export function compileError(
  filename: string,
  code: string,
  offset: number,
  problem: string,
  errorCode: CompileErrorCode = "MK_COMPILE_FAILED",
  remedy?: string,
): MaceKenError {
  const [line, column] = new Lines(code).positionOf(offset).map((index) => index + 1) as [number, number];
  const lineStart = offset - column + 1;
  const lineEnd = code.indexOf("\n", lineStart);
  const text = code.slice(lineStart, lineEnd < 0 ? code.length : lineEnd).replace(/\r$/, "");
  const from = Math.max(0, column - 101);
  const shown = text.slice(from, from + 160).replaceAll("\t", " ");
  const gutter = `${line} | `;
  const frame = `${gutter}${shown}\n${" ".repeat(gutter.length + column - 1 - from)}^`;
  return withoutStack(
    new MaceKenError(errorCode, `${filename}:${line}:${column}: ${problem}\n${frame}`, {
      details: { file: filename, line, column, problem },
      ...(remedy === undefined ? {} : { remedy }),
    }),
  );
}

/**
 * Node prints the stack of an error that a loader throws. The compiler's stack would hide the program's own position,
 * so the message and the remedy replace it.
 */
export function withoutStack(error: MaceKenError): MaceKenError {
  error.stack = `${error.name} [${error.code}]: ${error.message}\n  remedy: ${error.remedy}`;
  return error;
}
