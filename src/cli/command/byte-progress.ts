/** Shows on stderr how many bytes a command has processed. A command that ends soon shows nothing. */
import { performance } from "node:perf_hooks";
import { readableBytes } from "../../observe/format/readable-bytes.ts";
import { progressLine } from "./progress-line.ts";

const silentSeconds = 1;

export class ByteProgress {
  readonly #line = progressLine(process.stderr);
  readonly #beganMs = performance.now();
  readonly #done: string;
  readonly #totalBytes: number | undefined;
  #bytes = 0;

  /** `done` completes the text "3 MiB of 8 MiB …". */
  constructor(done: string, totalBytes?: number) {
    this.#done = done;
    this.#totalBytes = totalBytes;
  }

  add(bytes: number): void {
    this.set(this.#bytes + bytes);
  }

  set(bytes: number): void {
    this.#bytes = bytes;
    const seconds = (performance.now() - this.#beganMs) / 1_000;
    if (seconds < silentSeconds) return;
    const total = this.#totalBytes === undefined ? "" : ` of ${readableBytes(this.#totalBytes)}`;
    this.#line.show(seconds, `${readableBytes(Math.min(bytes, this.#totalBytes ?? Infinity))}${total} ${this.#done}`);
  }

  end(): void {
    this.#line.clear();
  }
}
