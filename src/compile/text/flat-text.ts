/**
 * Writes pieces of the source text on one line without changing their meaning, so that code that must appear twice does
 * not move the lines below it. Comments are removed. Line breaks become spaces, or escapes within templates. If a line
 * break ended a statement, the code that joins the pieces must add a semicolon (edits.ts).
 */
import { forEachChild, type Node, type TextRange } from "./ast.ts";

interface Replaced extends TextRange {
  readonly text: string;
}

const lineBreaks = /\r\n|[\n\r\u2028\u2029]/g;

export class FlatText {
  readonly #code: string;
  readonly #comments: () => readonly TextRange[];

  constructor(code: string, comments: () => readonly TextRange[]) {
    this.#code = code;
    this.#comments = comments;
  }

  /**
   * Returns a function that writes pieces of these nodes' text. A piece must not begin or end within a comment or a
   * literal.
   */
  of(nodes: readonly Node[]): (start: number, end: number) => string {
    const broken = nodes.filter(({ start, end }) => hasBreak(this.#code.slice(start, end)));
    if (broken.length === 0) return (start, end) => this.#code.slice(start, end);
    const replaced = broken
      .flatMap((node) => [...this.#commentsIn(node), ...this.#literalsIn(node)])
      .sort((a, b) => a.start - b.start);
    return (start, end) => this.#flatten(start, end, replaced);
  }

  #flatten(start: number, end: number, replaced: readonly Replaced[]): string {
    if (!hasBreak(this.#code.slice(start, end))) return this.#code.slice(start, end);
    let text = "";
    let from = start;
    for (const each of replaced) {
      if (each.start < start || each.end > end) continue;
      text += this.#code.slice(from, each.start).replace(lineBreaks, " ") + each.text;
      from = each.end;
    }
    return text + this.#code.slice(from, end).replace(lineBreaks, " ");
  }

  #commentsIn({ start, end }: TextRange): Replaced[] {
    return this.#comments()
      .filter((comment) => comment.start >= start && comment.end <= end)
      .map((comment) => ({ start: comment.start, end: comment.end, text: " " }));
  }

  /**
   * Finds templates with line breaks, and strings with a line continuation. Tagged templates keep their text, because
   * the tag can see it in raw form.
   */
  #literalsIn(value: Node): Replaced[] {
    const found: Replaced[] = [];
    const visit = (node: Node): void => {
      if (node.type === "TaggedTemplateExpression") {
        visit(node["tag"]);
        for (const { start, end } of node["quasi"].quasis as Node[])
          found.push({ start, end, text: this.#code.slice(start, end) });
        for (const inner of node["quasi"].expressions as Node[]) visit(inner);
        return;
      }
      if (node.type === "TemplateElement" || (node.type === "Literal" && typeof node["value"] === "string")) {
        const text = this.#code.slice(node.start, node.end);
        // A line continuation adds nothing to the string. A line break in a template means \n, whatever line breaks the
        // file uses.
        const joined = text.replace(/(\\\\)|\\(?:\r\n|[\n\r\u2028\u2029])/g, "$1");
        if (hasBreak(text))
          found.push({ start: node.start, end: node.end, text: joined.replace(/\r\n|[\n\r]/g, "\\n") });
        return;
      }
      forEachChild(node, visit);
    };
    visit(value);
    return found;
  }
}

function hasBreak(text: string): boolean {
  return text.search(lineBreaks) >= 0;
}
