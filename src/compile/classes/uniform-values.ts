/**
 * Finds initialisers of fields that give every object the same value, or an empty collection of its own: a literal, a
 * variable, an operation on these. When a class gains such a field, the heap need not write each stored object
 * (heap/loading/growth.ts).
 */
import { bare, type Node } from "../text/ast.ts";

/** Whether evaluating the expression once says what it gives for every object. */
export function isUniform(value: Node): boolean {
  const node = bare(value);
  const operands = operandsOf(node);
  if (operands !== undefined) return operands.every(isUniform);
  switch (node.type) {
    case "Identifier":
      return true;
    case "MemberExpression":
      return node["computed"] !== true && node["object"].type === "Identifier";
    case "ArrayExpression":
      return node["elements"].length === 0;
    case "ObjectExpression":
      return node["properties"].length === 0;
    case "NewExpression":
      return ["Map", "Set"].includes(node["callee"]["name"]) && node["arguments"].length === 0;
    default:
      return false;
  }
}

/** Like `isUniform`, but without variables, so that it does not matter when the expression is evaluated. */
export function isLiteral(value: Node): boolean {
  const node = bare(value);
  if (node.type === "Identifier") return node["name"] === "undefined";
  return operandsOf(node)?.every(isLiteral) ?? (node.type !== "MemberExpression" && isUniform(node));
}

/**
 * The operands of a literal or an operation, whose value depends on nothing else; undefined for any other expression.
 */
export function operandsOf(node: Node): readonly Node[] | undefined {
  switch (node.type) {
    case "Literal":
      return node["regex"] === undefined || node["regex"] === null ? [] : undefined;
    case "TemplateLiteral":
      return node["expressions"];
    case "UnaryExpression":
      return node["operator"] === "delete" ? undefined : [node["argument"]];
    case "BinaryExpression":
    case "LogicalExpression":
      return [node["left"], node["right"]];
    case "ConditionalExpression":
      return [node["test"], node["consequent"], node["alternate"]];
    default:
      return undefined;
  }
}
