/**
 * Writes pieces of the source text on one line without changing their meaning, so that code that must appear twice does
 * not move the lines below it. Comments are removed. Line breaks become spaces, or escapes within templates. If a line
 * break ended a statement, the code that joins the pieces must add a semicolon (edits.ts).
 */
import { type Node, type TextRange, nodesIn } from "./ast.ts";

interface Replaced extends TextRange {
  readonly text: string;
}

const lineBreaks = /\r\n|[\n\r\u2028\u2029]/g;

/** Returns a function that writes pieces of these nodes' text. A piece must not begin or end within a comment or a literal. */
export function flatTextOf(
  code: string,
  comments: () => readonly TextRange[],
  nodes: readonly Node[],
): (start: number, end: number) => string {
  const commentsIn = (node: Node): Replaced[] =>
    comments().flatMap(({ start, end }) => (start >= node.start && end <= node.end ? { start, end, text: " " } : []));
  const replaced = nodes
    .filter(({ start, end }) => hasBreak(code.slice(start, end)))
    .flatMap((node) => [...commentsIn(node), ...literalsIn(code, node)])
    .sort((a, b) => a.start - b.start);
  return (start, end) => {
    if (!hasBreak(code.slice(start, end))) return code.slice(start, end);
    let text = "";
    let from = start;
    for (const each of replaced) {
      if (each.start < start || each.end > end) continue;
      text += code.slice(from, each.start).replace(lineBreaks, " ") + each.text;
      from = each.end;
    }
    return text + code.slice(from, end).replace(lineBreaks, " ");
  };
}

/**
 * Finds templates with line breaks, and strings with a line continuation. Tagged templates keep their text, because
 * the tag can see it in raw form.
 */
function literalsIn(code: string, value: Node): Replaced[] {
  const tagged = nodesIn(value, ({ type }) => type === "TaggedTemplateExpression").flatMap(
    ({ quasi }): Node[] => quasi.quasis,
  );
  const isText = (node: Node): boolean =>
    node.type === "TemplateElement" || (node.type === "Literal" && typeof node["value"] === "string");
  return nodesIn(value, isText).flatMap((node) => {
    const { start, end } = node;
    const text = code.slice(start, end);
    if (tagged.includes(node)) return { start, end, text };
    // A line continuation adds nothing to the string. A line break in a template means \n, whatever line breaks the
    // file uses.
    const joined = text.replace(/(\\\\)|\\(?:\r\n|[\n\r\u2028\u2029])/g, "$1");
    return hasBreak(text) ? { start, end, text: joined.replace(/\r\n|[\n\r]/g, "\\n") } : [];
  });
}

function hasBreak(text: string): boolean {
  return text.search(lineBreaks) >= 0;
}
