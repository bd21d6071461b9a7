/**
 * Writes a function's syntax tree as text that describes what the function does and not its layout: without blanks,
 * comments, parentheses and kinds of quotes. A suspended call that was stored can continue in any function that has the
 * same structure.
 */
import { keyName, type Node } from "./ast.ts";

const leftOut: ReadonlySet<string> = new Set(["type", "start", "end", "range", "raw", "parent", "loc"]);

/**
 * Formatters add and remove the quotes around keys, and choose between `{ a }` and `{ a: a }`, `o.a` and `o["a"]`. With
 * "plain" or "quoted", all of these count as the short form, or as that with quoted keys. "long" is like "plain",
 * but has `{ a: a }`, which stays the same when the variable is renamed.
 */
export type Spelling = "written" | "plain" | "quoted" | "long";

/** Nodes below `root` for which `isLeftOut` is true appear only as a placeholder. */
export function structureOf(
  root: Node,
  isLeftOut: (node: Node) => boolean = () => false,
  spelling: Spelling = "written",
): string {
  const pieces: string[] = [];
  const add = (value: unknown): void => {
    if (Array.isArray(value)) {
      pieces.push("[");
      for (const each of value) add(each);
      pieces.push("]");
    } else if (value instanceof RegExp) pieces.push(String(value));
    else if (typeof value === "object" && value !== null) addNode(value as Node);
    else pieces.push(typeof value === "string" ? JSON.stringify(value) : String(value));
  };
  const addNode = (written: Node): void => {
    if (written.type === "ParenthesizedExpression") return add(written["expression"]);
    if (isLeftOut(written)) {
      pieces.push("…");
      return;
    }
    const node = spelling === "written" ? written : respelled(written, spelling);
    pieces.push("(", node.type ?? "");
    for (const key in node) {
      if (leftOut.has(key)) continue;
      const field: unknown = node[key];
      if (field === undefined || field === null || field === false) continue;
      pieces.push(" ", key, ":");
      add(field);
    }
    pieces.push(")");
  };
  add(root);
  return pieces.join("");
}

const identifier = /^[\p{ID_Start}$_][\p{ID_Continue}$]*$/u;

function respelled(node: Node, spelling: Spelling): Node {
  const made = (fields: object): Node => fields as Node;
  switch (node.type) {
    case "Property": {
      if (node["computed"] === true) return node;
      const name = keyName(node["key"]);
      const isShort = name !== "__proto__" && node["kind"] === "init" && node["value"].name === name;
      const shorthand = spelling !== "long" && (isShort || node["shorthand"] === true);
      const isQuoted = spelling === "quoted" && !shorthand;
      if (identifier.test(name) && !isQuoted) return { ...node, key: made({ type: "Identifier", name }), shorthand };
      const value = String(Number(name)) === name && !isQuoted ? Number(name) : name;
      return { ...node, key: made({ type: "Literal", value }) };
    }
    case "MemberExpression": {
      const name: unknown = node["computed"] === true ? node["property"].value : undefined;
      if (typeof name !== "string" || !identifier.test(name)) return node;
      return { ...node, computed: false, property: made({ type: "Identifier", name }) };
    }
    case "TemplateLiteral":
      return node["expressions"].length > 0 ? node : made({ type: "Literal", value: node["quasis"][0].value.cooked });
    case "Literal":
      if (node["regex"] === undefined) return node;
      return { ...node, regex: { ...node["regex"], flags: [...node["regex"].flags].sort().join("") } };
    default:
      return node;
  }
}
