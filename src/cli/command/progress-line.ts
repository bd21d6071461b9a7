/**
 * Shows the progress of a command that may take long in one line, which is rewritten in place on a terminal. Elsewhere, as
 * in CI, a new line is printed twice a minute.
 */
import { readableBytes } from "../../observe/format/readable-bytes.ts";

const betweenRewritesSeconds = 0.1;
const betweenLinesSeconds = 30;

export class ProgressLine {
  readonly #stream: NodeJS.WriteStream;
  readonly #beganMs = performance.now();
  #nextAt: number;
  #isShown = false;

  /** A command that ends within `silentSeconds` shows nothing. */
  constructor(silentSeconds = betweenRewritesSeconds, stream: NodeJS.WriteStream = process.stderr) {
    this.#stream = stream;
    this.#nextAt = stream.isTTY ? silentSeconds : betweenLinesSeconds;
  }

  /** `seconds`: since the beginning. May be called as often as you like. */
  show(text: () => string, seconds = (performance.now() - this.#beganMs) / 1_000): void {
    if (seconds < this.#nextAt) return;
    const { isTTY, columns } = this.#stream;
    this.#nextAt = seconds + (isTTY ? betweenRewritesSeconds : betweenLinesSeconds);
    this.#isShown = true;
    // The line must be shorter than the terminal is wide, because a line that wraps cannot be rewritten in place.
    // Some terminals do not report their width.
    this.#stream.write(
      isTTY ? `\r${text().slice(0, (columns || 80) - 1)}\x1b[K` : `${Math.round(seconds)} s: ${text()}\n`,
    );
  }

  readonly clear = (): void => {
    if (this.#stream.isTTY && this.#isShown) this.#stream.write("\r\x1b[K");
  };

  readonly [Symbol.dispose] = this.clear;
}

/** Shows how many items a command has processed. */
export class CountProgress extends ProgressLine {
  readonly #what: string;

  constructor(what: string) {
    super(1);
    this.#what = what;
  }

  set(count: number, total: number): void {
    this.show(() => `${Math.min(count, total).toLocaleString("en")} of ${total.toLocaleString("en")} ${this.#what}`);
  }
}

/** Shows how many bytes a command has processed. */
export class ByteProgress extends ProgressLine {
  readonly #done: string;
  readonly #totalBytes: number;
  #bytes = 0;

  /** `done` completes the text "3 MiB of 8 MiB …". */
  constructor(done: string, totalBytes = Infinity) {
    super(1);
    this.#done = totalBytes === Infinity ? done : `of ${readableBytes(totalBytes)} ${done}`;
    this.#totalBytes = totalBytes;
  }

  readonly add = (bytes: number): void => this.set(this.#bytes + bytes);

  readonly set = (bytes: number): void => {
    this.#bytes = bytes;
    this.show(() => `${readableBytes(Math.min(bytes, this.#totalBytes))} ${this.#done}`);
  };
}
