/**
 * Encodes the names of what ran, which records contain for people: the name itself the first time, then only its
 * number. A snapshot does not contain the numbers, so numbering starts again after each snapshot, and with each run of
 * the process.
 */
import type { Reader } from "../../codec/reader.ts";
import type { Writer } from "../../codec/writer.ts";

/** No program has this many methods. Names of system turns, of which there may be any number, must not fill memory. */
const mostNames = 4096;

export class RecordNames {
  readonly #numbers = new Map<string, number>();
  readonly #names: string[] = [];

  /** Records written from now on will be read without the earlier ones. */
  beginAnew(): void {
    this.#numbers.clear();
    this.#names.length = 0;
  }

  write(writer: Writer, name: string): void {
    const known = this.#numbers.get(name);
    if (known !== undefined) {
      writer.uint(known + 1);
      return;
    }
    if (this.#numbers.size === mostNames) this.beginAnew();
    // 0 means that a new name follows, with its number. Number 0 starts the numbering again.
    writer.uint(0);
    writer.uint(this.#numbers.size);
    writer.string(name);
    this.#numbers.set(name, this.#numbers.size);
  }

  read(reader: Reader): string {
    const known = reader.uint();
    if (known > 0) return this.#names[known - 1] ?? reader.fail("the name of what ran is not known");
    const number = reader.uint();
    const name = reader.string();
    if (number === 0) this.#names.length = 0;
    if (number !== this.#names.length) reader.fail("names of what ran are not in order");
    this.#names.push(name);
    return name;
  }
}
