/**
 * Reads the file of an import as text, in chunks. It turns every line end into `\n`. It never guesses an encoding, because a
 * wrong guess would change names without an error. Node's own decoder is not used, because it misreads Korean and Chinese.
 */
import { closeSync, constants, fstatSync, openSync, readSync, realpathSync } from "node:fs";
import { getBOMEncoding, TextDecoder } from "@exodus/bytes/encoding.js";
import { MaceKenError, messageOf } from "../../base/error.ts";

const chunkBytes = 64 * 1024;
const encodingRemedy =
  "Save the file as UTF-8, or name its encoding, as in --encoding windows-1252 or --encoding utf-16le.";

/** A node refuses a longer body. A longer row in a file usually comes from a quote that is not closed. */
export const maxRowBytes = 16 * 1024 * 1024;

/** The first bytes of files that are often mistaken for text, in hexadecimal. */
const signatures: readonly (readonly [hex: string, what: string])[] = [
  ["504b0304", "a workbook or a ZIP archive"],
  ["d0cf11e0", "a workbook"],
  ["1f8b", "compressed with gzip"],
  ["5041523115", "a Parquet file"],
  ["fffe0000", "encoded as UTF-32"],
  ["0000feff", "encoded as UTF-32"],
];

export class SourceText {
  readonly path: string;
  /** These two tell this file from another one with the same rows. */
  readonly realPath: string;
  readonly changedAtMs: number;
  readonly encoding: string;
  /** Whether a copy in UTF-8 needs a byte order mark, so that the program that wrote this file reads the copy. */
  readonly needsMark: boolean;
  readonly bytes: number;
  /** How far the latest reading has come. */
  bytesRead = 0;
  readonly #file: number;

  /** `encoding` is for a file without a byte order mark. Errors: MK_FILE_NOT_FOUND, MK_IMPORT_INVALID. */
  constructor(path: string, encoding = "utf-8") {
    this.path = path;
    this.#file = openFile(path);
    const stats = fstatSync(this.#file);
    if (!stats.isFile())
      throw new MaceKenError("MK_IMPORT_INVALID", `${path} is not a regular file`, {
        remedy: "Save the rows in a file. An import reads it twice, and again if it is repeated.",
      });
    this.realPath = realpathSync(path);
    this.bytes = stats.size;
    this.changedAtMs = stats.mtimeMs;
    const start = this.#read(0);
    const hex = start.toString("hex", 0, 8);
    const other = signatures.find(([signature]) => hex.startsWith(signature));
    if (other !== undefined) throw this.invalid(1, `the file is ${other[1]}`, "Save it as CSV or JSON, in UTF-8.");
    const marked = getBOMEncoding(start);
    this.encoding = marked ?? new TextDecoder(encoding).encoding;
    this.needsMark = marked !== null || this.encoding !== "utf-8";
    // UTF-16 with only ASCII in it is valid in most other encodings.
    if (/^[^\n]*\n?\0/.test(new TextDecoder(this.encoding).decode(start)))
      throw this.invalid(1, `the text is not ${this.encoding.toUpperCase()}`, encodingRemedy);
  }

  /** Each call reads from the beginning. Errors: MK_IMPORT_INVALID, and MK_IMPORT_STOPPED if the file is written meanwhile. */
  *chunks(): Generator<string, void> {
    const decoder = new TextDecoder(this.encoding, { fatal: true });
    let heldReturn = "";
    this.bytesRead = 0;
    for (let position = 0, isEnd = false; !isEnd;) {
      const bytes = this.#read(position);
      isEnd = bytes.length === 0;
      let text: string;
      try {
        text = heldReturn + decoder.decode(bytes, { stream: !isEnd });
      } catch {
        throw this.#notEncoded(position);
      }
      position += bytes.length;
      this.bytesRead = position;
      // The `\n` of a `\r\n` may be in the next chunk.
      heldReturn = !isEnd && text.endsWith("\r") ? "\r" : "";
      yield withNewlines(text.slice(0, text.length - heldReturn.length));
    }
  }

  invalid(line: number, cause: string, remedy: string): MaceKenError {
    return new MaceKenError("MK_IMPORT_INVALID", `${this.path}, line ${line}: ${cause}`, {
      remedy: `${remedy} Nothing was sent.`,
      details: { line },
    });
  }

  [Symbol.dispose](): void {
    closeSync(this.#file);
  }

  #read(position: number): Buffer {
    const buffer = Buffer.allocUnsafe(chunkBytes);
    const length = readSync(this.#file, buffer, 0, chunkBytes, position);
    const { size, mtimeMs } = fstatSync(this.#file);
    if (size !== this.bytes || mtimeMs !== this.changedAtMs)
      throw new MaceKenError("MK_IMPORT_STOPPED", `${this.path} was changed while it was being read`, {
        remedy: "Repeat the command when the file is complete. It checks that the rows that were sent are unchanged.",
      });
    return buffer.subarray(0, length);
  }

  /** Reads the file again without failing, to find the first bad bytes in the chunk at `failedAt`. */
  #notEncoded(failedAt: number): MaceKenError {
    const decoder = new TextDecoder(this.encoding);
    let line = 1;
    let hadReturn = false;
    for (let position = 0; position <= failedAt && position < this.bytes; position += chunkBytes) {
      const whole = decoder.decode(this.#read(position), { stream: true });
      const text = position === failedAt ? whole.split("\ufffd", 1)[0]! : whole;
      line += countNewlines(withNewlines(text)) - Number(hadReturn && text.startsWith("\n"));
      hadReturn = text.endsWith("\r");
    }
    return this.invalid(line, `the text is not ${this.encoding.toUpperCase()}`, encodingRemedy);
  }
}

function openFile(path: string): number {
  try {
    // Opening a named pipe would otherwise wait for its writer.
    return openSync(path, constants.O_RDONLY | (constants.O_NONBLOCK ?? 0));
  } catch (cause) {
    throw new MaceKenError("MK_FILE_NOT_FOUND", `${path} cannot be read: ${messageOf(cause)}`, { cause });
  }
}

function withNewlines(text: string): string {
  return text.includes("\r") ? text.replace(/\r\n?/g, "\n") : text;
}

export function countNewlines(text: string): number {
  let count = 0;
  for (let at = text.indexOf("\n"); at >= 0; at = text.indexOf("\n", at + 1)) count++;
  return count;
}
