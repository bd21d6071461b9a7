/**
 * Builds a text from generated text and ranges of a source, with a source map that shows where each piece came from.
 * For code whose order differs from its source, which a list of edits could not describe.
 */
import type { TextRange } from "./ast.ts";
import { Lines } from "./lines.ts";

/**
 * For each line of the result, entries of [column, 0, line in the source, column in the source], as in decoded source
 * maps.
 */
export type DecodedMappings = [number, number, number, number][][];

export class MappedText {
  readonly #source: string;
  readonly #lines: Lines;
  readonly mappings: DecodedMappings = [[]];
  readonly #pieces: string[] = [];
  #column = 0;

  constructor(source: string) {
    this.#source = source;
    this.#lines = new Lines(source);
  }

  toString(): string {
    return this.#pieces.join("");
  }

  /** `at`: the offset in the source to which the text is mapped. */
  add(text: string, at?: number): void {
    if (text === "") return;
    if (at !== undefined) this.#map(at);
    this.#pieces.push(text);
    const lastBreak = text.lastIndexOf("\n");
    if (lastBreak < 0) this.#column += text.length;
    else {
      for (let i = text.indexOf("\n"); i >= 0; i = text.indexOf("\n", i + 1)) this.mappings.push([]);
      this.#column = text.length - lastBreak - 1;
    }
  }

  /** Copies a range of the source and maps it word by word. */
  copy({ start, end }: TextRange): void {
    const word = /[\w$]+|\n/g;
    word.lastIndex = start;
    let from = start;
    this.#map(start);
    for (let found = word.exec(this.#source); found !== null && found.index < end; found = word.exec(this.#source)) {
      if (found[0] === "\n") {
        this.add(this.#source.slice(from, found.index + 1));
        from = found.index + 1;
        if (from < end) this.#map(from);
      } else if (found.index > from) {
        this.add(this.#source.slice(from, found.index));
        from = found.index;
        this.#map(from);
      }
    }
    this.add(this.#source.slice(from, end));
  }

  #map(at: number): void {
    this.mappings.at(-1)!.push([this.#column, 0, ...this.#lines.positionOf(at)]);
  }
}
