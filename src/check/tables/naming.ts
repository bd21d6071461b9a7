/**
 * Makes several cores use the same numbers. When a core meets something new, it writes it into a log that all cores
 * read; the place in the log decides the number. A state consists of such numbers, so it is the same on each core. Each
 * core keeps its own tables, which have the entries of the other cores too once it has read the log.
 */
import { assert } from "../../base/assert.ts";
import { Reader } from "../../codec/reader.ts";
import { Writer } from "../../codec/writer.ts";
import type { SharedLog } from "./shared-log.ts";

/**
 * Returns the number of something that this core's table does not have yet. `find` looks it up there again, once the
 * entries of other cores have been read; `write` writes it to the log if it is still missing.
 */
export type Name = (find: () => number | undefined, write: (writer: Writer) => void) => number;

export interface Naming {
  /**
   * Adds a table. `enter` reads an entry that one of the cores has written and gives it the table's next number. Every
   * core must add its tables in the same order.
   */
  table(enter: (reader: Reader) => void): Name;
  /** Reads what the other cores have written into the log, and enters it into the tables. */
  catchUp(): void;
}

export class SharedNames implements Naming {
  readonly #log: SharedLog;
  readonly #tables: ((reader: Reader) => void)[] = [];
  readonly #writer = new Writer();
  #readTo = 0;

  constructor(log: SharedLog) {
    this.#log = log;
  }

  table(enter: (reader: Reader) => void): Name {
    const table = this.#tables.push(enter) - 1;
    return (find, write) =>
      this.#log.locked(() => {
        this.catchUp();
        const known = find();
        if (known !== undefined) return known;
        this.#writer.reset();
        this.#writer.uint(table);
        write(this.#writer);
        this.#log.append(this.#writer.view());
        this.catchUp();
        const number = find();
        assert(number !== undefined, "what was written has a number");
        return number;
      });
  }

  catchUp(): void {
    const end = this.#log.endBytes;
    while (this.#readTo < end) {
      const { entry, nextAt } = this.#log.read(this.#readTo);
      this.#readTo = nextAt;
      const reader = new Reader(entry);
      this.#tables[reader.uint()]!(reader);
    }
  }
}
