/**
 * Collects insertions and replacements for one source text and applies them together. An insertion's text may only be
 * known later than its position (such as how many temporaries a function needs), but it must still nest properly with
 * other insertions at the same position. Edit outer nodes before inner ones: that order determines the nesting. Knows
 * nothing about syntax.
 */
import type MagicString from "magic-string";
import type { TextRange } from "./ast.ts";

/** The range of an insertion is empty. */
export interface Edit extends TextRange {
  readonly kind: keyof typeof ranks;
  text: string;
}

/** The order of the texts at one offset. */
const ranks = { close: 0, semicolon: 1, open: 2, replace: 3 } as const;

const identifierCharacter = /[\w$\u0080-\uffff]/;

export class Edits {
  readonly #code: string;
  readonly #edits: Edit[] = [];
  readonly #opened = new Set<number>();

  constructor(code: string) {
    this.#code = code;
  }

  get empty(): boolean {
    return this.#edits.every(({ kind }) => kind === "semicolon");
  }

  #add(kind: Edit["kind"], start: number, end: number, text: string): Edit {
    const edit = { kind, start, end, text };
    this.#edits.push(edit);
    return edit;
  }

  /**
   * Inserts text before the node that starts at `at`, inside of everything that was opened there before. Adds a space
   * where the text would join the word before it, as in minified `else(o).x=1`.
   */
  open(at: number, text: string): Edit {
    const glued =
      !this.#opened.has(at) &&
      at > 0 &&
      identifierCharacter.test(this.#code[at - 1] as string) &&
      identifierCharacter.test(text[0] ?? " ");
    this.#opened.add(at);
    return this.#add("open", at, at, glued ? ` ${text}` : text);
  }

  /** Inserts text after the node that ends at `at`, inside of everything that was closed there before. */
  close(at: number, text: string): Edit {
    return this.#add("close", at, at, text);
  }

  /** True if text was already inserted before the node that starts at `at`. */
  opensAt(at: number): boolean {
    return this.#opened.has(at);
  }

  /**
   * Notes that a statement or field without a semicolon ends here. If text is inserted at its end, it gets a semicolon:
   * `x = y++` ends at a line break before `[`, but `x = (y++)` would continue.
   */
  endsWithoutSemicolon(at: number): void {
    this.#add("semicolon", at, at, ";");
  }

  /** Replaces punctuation between nodes. Its line breaks are kept, so that lines do not move. */
  replace(start: number, end: number, text: string): Edit {
    return this.#add("replace", start, end, text);
  }

  applyTo(target: MagicString): void {
    const { replace = [], open = [], close = [], semicolon = [] } = Object.groupBy(this.#edits, ({ kind }) => kind);
    for (const { start, end, text } of replace) {
      const withBreaks = text + "\n".repeat(this.#code.slice(start, end).split("\n").length - 1);
      if (withBreaks === "") target.remove(start, end);
      else target.update(start, end, withBreaks);
    }
    for (const { start, text } of open) if (text !== "") target.appendRight(start, text);
    for (const { start, text } of close) if (text !== "") target.prependLeft(start, text);
    const closed = new Set(close.filter(({ text }) => text !== "").map(({ start }) => start));
    for (const { start } of semicolon) if (closed.delete(start)) target.appendLeft(start, ";");
  }

  /** Marks this moment for `render`, which ignores all earlier edits. */
  mark(): number {
    return this.#edits.length;
  }

  /**
   * Returns the text of each range with the edits made since the mark, for code that must appear twice. The ranges must
   * be in order and must not overlap. `flat` returns a piece of the source text without line breaks, so that lines do
   * not move. Every statement then needs a semicolon.
   */
  render(ranges: readonly TextRange[], since: number, flat: (start: number, end: number) => string): string[] {
    if (ranges.length === 0) return [];
    // Of the closing texts at one offset, the later ones come first.
    const pieces = this.#edits
      .slice(since)
      .map((edit, index) => ({ ...edit, order: edit.kind === "close" ? -index : index }));
    pieces.sort((a, b) => a.start - b.start || ranks[a.kind] - ranks[b.kind] || a.order - b.order);
    let next = 0;
    return ranges.map(({ start, end }) => {
      let text = "";
      let from = start;
      for (; next < pieces.length && pieces[next]!.start <= end; next++) {
        const { start: at, end: until, kind, text: inserted } = pieces[next]!;
        // At the edges, text that opens at the end or closes at the start belongs to the neighbouring node, and so does
        // the semicolon after the end.
        const isOfNeighbour = (at === start && ranks[kind] < ranks.open) || (at === end && kind !== "close");
        if (at < start || until > end || isOfNeighbour) continue;
        text += flat(from, at) + inserted;
        from = until;
      }
      return text + flat(from, end);
    });
  }
}
