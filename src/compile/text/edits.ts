/**
 * Collects insertions and replacements for one source text and applies them together. An insertion's text may only be
 * known later than its position (such as how many temporaries a function needs), but it must still nest properly with
 * other insertions at the same position. Edit outer nodes before inner ones: that order determines the nesting. Knows
 * nothing about syntax.
 */
import type MagicString from "magic-string";
import type { TextRange } from "./ast.ts";

export interface Insertion {
  readonly at: number;
  text: string;
}

export interface Replacement extends TextRange {
  text: string;
}

/** The numbers of edits at one moment. */
export interface EditsMark {
  readonly opens: number;
  readonly closes: number;
  readonly replacements: number;
  readonly statementEnds: number;
}

const identifierCharacter = /[\w$\u0080-\uffff]/;

export class Edits {
  readonly #code: string;
  readonly #opens: Insertion[] = [];
  readonly #closes: Insertion[] = [];
  readonly #replacements: Replacement[] = [];
  readonly #opened = new Set<number>();
  readonly #statementEnds: number[] = [];

  constructor(code: string) {
    this.#code = code;
  }

  get empty(): boolean {
    return this.#opens.length === 0 && this.#closes.length === 0 && this.#replacements.length === 0;
  }

  /**
   * Inserts text before the node that starts at `at`, inside of everything that was opened there before. Adds a space
   * where the text would join the word before it, as in minified `else(o).x=1`.
   */
  open(at: number, text: string): Insertion {
    const glued =
      !this.#opened.has(at) &&
      at > 0 &&
      identifierCharacter.test(this.#code[at - 1] as string) &&
      identifierCharacter.test(text[0] ?? " ");
    const insertion = { at, text: glued ? ` ${text}` : text };
    this.#opened.add(at);
    this.#opens.push(insertion);
    return insertion;
  }

  /** Inserts text after the node that ends at `at`, inside of everything that was closed there before. */
  close(at: number, text: string): Insertion {
    const insertion = { at, text };
    this.#closes.push(insertion);
    return insertion;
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
    this.#statementEnds.push(at);
  }

  #semicolons(): number[] {
    const ends = new Set(this.#statementEnds);
    const closed = this.#closes.filter(({ at, text }) => text !== "" && ends.has(at));
    return [...new Set(closed.map(({ at }) => at))];
  }

  /** Replaces punctuation between nodes. Its line breaks are kept, so that lines do not move. */
  replace(start: number, end: number, text: string): Replacement {
    const replacement = { start, end, text };
    this.#replacements.push(replacement);
    return replacement;
  }

  #withBreaks({ start, end, text }: Replacement): string {
    return text + "\n".repeat(this.#code.slice(start, end).split("\n").length - 1);
  }

  applyTo(target: MagicString): void {
    for (const replacement of this.#replacements) {
      const { start, end } = replacement;
      const text = this.#withBreaks(replacement);
      if (text === "") target.remove(start, end);
      else target.update(start, end, text);
    }
    for (const { at, text } of this.#opens) if (text !== "") target.appendRight(at, text);
    for (const { at, text } of this.#closes) if (text !== "") target.prependLeft(at, text);
    for (const at of this.#semicolons()) target.appendLeft(at, ";");
  }

  /** Marks this moment for `render`, which ignores all earlier edits. */
  mark(): EditsMark {
    return {
      opens: this.#opens.length,
      closes: this.#closes.length,
      replacements: this.#replacements.length,
      statementEnds: this.#statementEnds.length,
    };
  }

  /**
   * Returns the text of each range with the edits made since the mark, for code that must appear twice. The ranges must
   * be in order and must not overlap. `flat` returns a piece of the source text without line breaks, so that lines do
   * not move. Every statement then needs a semicolon.
   */
  render(ranges: readonly TextRange[], since: EditsMark, flat: (start: number, end: number) => string): string[] {
    if (ranges.length === 0) return [];
    // At one offset, `rank` puts closing texts (0) before opening ones (1) and replacements (2). `order` nests them.
    const pieces: { at: number; until: number; rank: number; order: number; text: string }[] = [];
    const closes = this.#closes.slice(since.closes);
    this.#opens
      .slice(since.opens)
      .forEach(({ at, text }, order) => pieces.push({ at, until: at, rank: 1, order, text }));
    closes.forEach(({ at, text }, order) => pieces.push({ at, until: at, rank: 0, order: -order, text }));
    for (const { start, end, text } of this.#replacements.slice(since.replacements))
      pieces.push({ at: start, until: end, rank: 2, order: 0, text });
    for (const at of this.#statementEnds.slice(since.statementEnds))
      pieces.push({ at, until: at, rank: 0, order: Number.MAX_SAFE_INTEGER, text: ";" });
    pieces.sort((a, b) => a.at - b.at || a.rank - b.rank || a.order - b.order);
    let next = 0;
    return ranges.map(({ start, end }) => {
      let text = "";
      let from = start;
      for (; next < pieces.length && pieces[next]!.at <= end; next++) {
        const { at, until, rank, order, text: inserted } = pieces[next]!;
        // At the edges, text that opens at the end or closes at the start belongs to the neighbouring node, and so does
        // the semicolon after the end.
        if (
          at < start ||
          until > end ||
          (rank === 0 ? at === start || (at === end && order === Number.MAX_SAFE_INTEGER) : at === end)
        )
          continue;
        text += flat(from, at) + inserted;
        from = until;
      }
      return text + flat(from, end);
    });
  }
}
