/**
 * Writes a function's syntax tree as text that describes what the function does and not its layout: without blanks,
 * comments, parentheses and kinds of quotes. A stored frame can continue in any function that has the same structure.
 */
import type { Node } from "./ast.ts";

const leftOut: ReadonlySet<string> = new Set(["type", "start", "end", "range", "raw", "parent", "loc"]);

/** `isLeftOut`: of such a node below `node`, the text only says that there is one. */
export function structureOf(node: Node, isLeftOut: (node: Node) => boolean = () => false): string {
  const parts: string[] = [];
  add(node, parts, isLeftOut);
  return parts.join("");
}

function add(value: unknown, parts: string[], isLeftOut: (node: Node) => boolean): void {
  if (Array.isArray(value)) {
    parts.push("[");
    for (const each of value) add(each, parts, isLeftOut);
    parts.push("]");
  } else if (value instanceof RegExp) parts.push(String(value));
  else if (typeof value === "object" && value !== null) {
    const node = value as Node;
    if (node.type === "ParenthesizedExpression") return add(node["expression"], parts, isLeftOut);
    if (isLeftOut(node)) return void parts.push("…");
    parts.push("(", node.type ?? "");
    for (const key in node) {
      if (leftOut.has(key)) continue;
      const field: unknown = node[key];
      if (field === undefined || field === null || field === false) continue;
      parts.push(" ", key, ":");
      add(field, parts, isLeftOut);
    }
    parts.push(")");
  } else parts.push(typeof value === "string" ? JSON.stringify(value) : String(value));
}
