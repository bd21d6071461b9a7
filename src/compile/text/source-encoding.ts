/**
 * Detects sources that were not saved as UTF-8. Every tool reads them as UTF-8, and the damaged text shows the mistake.
 */
import { isUtf8 } from "node:buffer";
import { readFileSync } from "node:fs";
import { attempt, MaceKenError } from "../../base/error.ts";
import { withoutStack } from "./compile-error.ts";

/** The character that a decoder puts in place of bytes that are not valid UTF-8. */
export const replacement = "\ufffd";

/** The error for a text that cannot be compiled because characters were lost. */
export function notUtf8(filename: string, line?: number): MaceKenError {
  const problem = "the file is not saved as UTF-8";
  const remedy = "Save it as UTF-8. PowerShell's > writes UTF-16: use Out-File -Encoding utf8 there.";
  const place = line === undefined ? filename : `${filename}:${line}`;
  const details = { file: filename, line: line ?? 1, column: 1, problem };
  return withoutStack(new MaceKenError("MK_COMPILE_FAILED", `${place}: ${problem}`, { remedy, details }));
}

/**
 * Whether characters were lost when the file was read. The replacement character alone does not prove it: somebody may
 * have written it.
 */
export function isMisread(filename: string, text: string): boolean {
  if (!text.includes(replacement)) return false;
  // A module that the bundler made itself has no file.
  return attempt(() => !isUtf8(readFileSync(filename))) ?? false;
}
