/**
 * Prints the output of commands: lines on stdout, errors on stderr as `CODE: message` and `remedy: …`. The stack is
 * only printed if DEBUG is set or the error is a bug in maceken. If nobody reads the output any more, only the printing
 * ends.
 */
import { writeSync } from "node:fs";
import { attempt, MaceKenError, messageOf, ownStackOf, withoutFalseCalls } from "../../base/error.ts";
import { visibleLine, visibleText } from "../../base/visible-text.ts";
import { formatNames } from "../../observe/format/format-names.ts";
import { withKeyPaths } from "../../observe/format/json-names.ts";
import { programFrames } from "../../observe/format/program-frames.ts";

/** Writes to stdout immediately, because `process.stdout` is a stream that takes milliseconds to create. */
export function printNow(text: string): void {
  // stdout may be closed, or a full pipe. Neither may stop the node.
  attempt(() => writeSync(1, text));
}

let hasErrorListener = false;

/**
 * Prints longer output and waits until it is written, because everything that a pipe has not taken is lost when the
 * process exits.
 */
export function print(text: string): Promise<void> {
  return printStyled(visibleText(text));
}

/** Like `print`, but lets escape sequences through, so that the text can be coloured. */
export function printStyled(text: string): Promise<void> {
  // Each write reports its error to its own callback. But without a listener, the stream's error event would end the
  // process.
  if (!hasErrorListener) process.stdout.on("error", () => {});
  hasErrorListener = true;
  return new Promise((resolve) => process.stdout.write(text, () => resolve()));
}

export function printJson(value: unknown): Promise<void> {
  return print(`${JSON.stringify(value, null, 2)}\n`);
}

/** Like `printJson`, for a report that may have the stored names of keys. */
export function printReport(report: unknown): Promise<void> {
  return printJson(withKeyPaths(report));
}

export function countText(count: number, noun: string): string {
  return `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`;
}

/** It goes to stderr, so that stdout has only what scripts read. */
export function printWarning(text: string): void {
  process.stderr.write(`warning: ${visibleText(text)}\n`);
}

export function printError(error: unknown, json: boolean): void {
  // If nobody reads stderr, the exit code still reports the failure.
  attempt(() => writeSync(2, visibleText(`${json ? JSON.stringify(errorAsJson(error)) : errorAsText(error)}\n`)));
}

function errorAsText(error: unknown): string {
  if (error instanceof MaceKenError) {
    const debug = process.env["DEBUG"] === undefined ? "" : `\n${error.stack ?? ""}`;
    return `${error.code}: ${messageText(error)}${locationOf(error)}\n  remedy: ${remedyText(error)}${debug}`;
  }
  const what = error instanceof Error ? (error.stack ?? `${error.name}: ${error.message}`) : String(error);
  return `internal error: ${what}\n  remedy: This is a bug in maceken: please report it with these lines.`;
}

/** The further lines of a remedy may quote other errors, which have stored names (executor/start/refusals.ts). */
function remedyText({ remedy }: MaceKenError): string {
  return remedy.replace(/(?<=\n).*/g, (line) => formatNames(line));
}

const codesOfRunningCode: ReadonlySet<string> = new Set(["MK_START_FAILED", "MK_UPGRADE_FAILED", "MK_UNCAUGHT"]);

/** MaceKen's own messages may have several lines. The message of a program's error may quote a caller, so it is kept on one line, and has no stored names. */
function messageText({ code, message, cause }: MaceKenError): string {
  if (!codesOfRunningCode.has(code) || cause === undefined || cause instanceof MaceKenError)
    return formatNames(message);
  const quoted = message.includes(messageOf(cause)) ? messageOf(cause) : withoutFalseCalls(messageOf(cause));
  const at = message.indexOf(quoted);
  if (at < 0) return formatNames(message);
  return formatNames(message.slice(0, at)) + visibleLine(quoted) + formatNames(message.slice(at + quoted.length));
}

const codesWithLocation: ReadonlySet<string> = new Set(["MK_START_FAILED", "MK_UPGRADE_FAILED", "MK_WORLD_INVALID"]);

/** The lines of the program that threw in a start, or in a function of a world. */
function locationOf({ code, cause }: MaceKenError): string {
  if (!codesWithLocation.has(code) || !(cause instanceof Error)) return "";
  const frames = programFrames(ownStackOf(cause) ?? "", "");
  return frames === "" ? "" : `\n${frames}`;
}

export function errorAsJson(error: unknown): object {
  if (error instanceof MaceKenError)
    return {
      code: error.code,
      message: messageText(error),
      remedy: remedyText(error),
      details: withKeyPaths(error.details ?? null),
    };
  return {
    code: null,
    message: error instanceof Error ? `${error.name}: ${error.message}` : String(error),
    remedy: "This is a bug in maceken.",
    details: null,
  };
}

/** Rows with aligned columns; numbers to the right. A row is one line, whatever its texts contain. */
export function table(head: readonly string[], rows: readonly (readonly (string | number)[])[]): string {
  const layout = new TableLayout(head);
  for (const row of rows) layout.fit(row);
  return [head, ...rows].map((row) => layout.line(row)).join("");
}

/** The columns of a table whose rows need not be in memory together. Give all rows to `fit` before the first goes to `line`. */
export class TableLayout {
  readonly #widths: number[];
  /** By column: whether all its cells are numbers. Empty before the first row. */
  readonly #isNumeric: boolean[] = [];

  constructor(head: readonly string[]) {
    this.#widths = head.map((cell) => textWidth(visibleLine(cell)));
  }

  fit(row: readonly (string | number)[]): void {
    for (const [i, width] of this.#widths.entries()) {
      this.#widths[i] = Math.max(width, textWidth(visibleLine(String(row[i]))));
      this.#isNumeric[i] = this.#isNumeric[i] !== false && typeof row[i] === "number";
    }
  }

  line(row: readonly (string | number)[]): string {
    const cells = row.map((cell, i) => {
      const text = visibleLine(String(cell));
      const spaces = " ".repeat(Math.max(0, this.#widths[i]! - textWidth(text)));
      return this.#isNumeric[i] === true ? spaces + text : text + spaces;
    });
    return `${cells.join("  ").trimEnd()}\n`;
  }
}

const printableAscii = /^[ -~]*$/;
/** Combining marks and format characters. */
const zeroWidth = /[\p{Mn}\p{Me}\p{Cf}]/u;
/** The wide and fullwidth blocks of Chinese, Japanese and Korean, and emoji. */
const doubleWidth =
  /[\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff01-\uff60\uffe0-\uffe6\u{20000}-\u{3fffd}\p{Emoji_Presentation}]/u;

/** How many columns of a terminal a text takes, so that tables stay aligned with keys in any script. An estimate: terminals differ for rare characters. */
export function textWidth(text: string): number {
  if (printableAscii.test(text)) return text.length;
  let width = 0;
  for (const character of text) {
    if (!zeroWidth.test(character)) width += doubleWidth.test(character) ? 2 : 1;
  }
  return width;
}
