/**
 * Reads conditions such as `if (from < 2)` in `upgraded(from)`. Programs keep the steps of their earlier upgrades, and those must not
 * count in every later one.
 */
import { bare, type Node } from "../text/ast.ts";
import { FunctionTree } from "./function-tree.ts";

/** The highest version `from` for which the node can run. Infinity if there is no such limit. */
export function versionBoundOf(tree: FunctionTree, node: Node): number {
  // A declared function can be called from anywhere in its scope.
  if (node === tree.root || node.type === "FunctionDeclaration") return Infinity;
  return Math.min(boundInParent(tree, node), versionBoundOf(tree, tree.parentOf(node)));
}

/** Whether the node is the parameter `from`. */
export function isVersion(tree: FunctionTree, node: Node | undefined): boolean {
  const variable = node && tree.variableOf(node);
  return variable !== undefined && variable.declaration === tree.root["params"][0] && tree.isConstant(variable);
}

function boundInParent(tree: FunctionTree, node: Node): number {
  const parent = tree.parentOf(node);
  switch (parent.type) {
    case "IfStatement":
    case "ConditionalExpression":
      return tree.isIn("test", node) ? Infinity : boundIf(tree, parent["test"], tree.isIn("consequent", node));
    case "LogicalExpression":
      if (tree.isIn("left", node) || parent["operator"] === "??") return Infinity;
      return boundIf(tree, parent["left"], parent["operator"] === "&&");
    case "BlockStatement": {
      const earlier: readonly Node[] = parent["body"].slice(0, parent["body"].indexOf(node));
      const exits = earlier.filter(({ type, consequent }) => type === "IfStatement" && endsWithReturn(consequent));
      return Math.min(...exits.map(({ test }) => boundIf(tree, test, false)));
    }
    case "SwitchStatement": {
      if (node.type !== "SwitchCase" || !isVersion(tree, parent["discriminant"])) return Infinity;
      // Earlier cases may fall through.
      const cases: readonly Node[] = parent["cases"].slice(0, parent["cases"].indexOf(node) + 1);
      return Math.max(...cases.map(({ test }) => (test === null ? Infinity : integerOf(test))));
    }
    default:
      return Infinity;
  }
}

function endsWithReturn(statement: Node): boolean {
  return (statement.type === "BlockStatement" ? statement["body"].at(-1) : statement)?.type === "ReturnStatement";
}

/** The highest version for which the condition can have this outcome. */
function boundIf(tree: FunctionTree, condition: Node, outcome: boolean): number {
  const { operator, left, right, argument, type } = bare(condition);
  if (operator === "!") return boundIf(tree, argument, !outcome);
  if (operator === "&&" || operator === "||") {
    const bounds = [boundIf(tree, left, outcome), boundIf(tree, right, outcome)];
    return outcome === (operator === "&&") ? Math.min(...bounds) : Math.max(...bounds);
  }
  if (type !== "BinaryExpression" || !isVersion(tree, left)) return Infinity;
  if (operator === (outcome ? "<" : ">=")) return integerOf(right) - 1;
  return (outcome ? ["<=", "==", "==="] : [">", "!=", "!=="]).includes(operator) ? integerOf(right) : Infinity;
}

function integerOf(node: Node): number {
  const { value } = bare(node);
  return Number.isInteger(value) ? value : Infinity;
}
