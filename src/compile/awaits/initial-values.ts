/**
 * Constant propagation for one await: finds the value that a variable certainly has when control first arrives there. A
 * suspended call that lacks the variable, such as the counter of a new retry loop, gets that value.
 */
import type { LiteralValue } from "../../base/frame-class.ts";
import { bare, type Node } from "../text/ast.ts";
import type { Variable } from "../text/scopes.ts";
import { assignedBy, type Variables } from "./variables.ts";

export function literalOf(written: Node): LiteralValue | undefined {
  const node = bare(written);
  if (node.type === "Identifier") return node["name"] === "undefined" ? {} : undefined;
  if (node.type === "ArrayExpression") return node["elements"].length === 0 ? { value: [] } : undefined;
  if (node.type === "UnaryExpression" && node["operator"] === "-") {
    const value = literalOf(node["argument"])?.value;
    return typeof value === "number" && value !== 0 ? { value: -value } : undefined;
  }
  if (node.type !== "Literal" || node["regex"] !== undefined || node["bigint"] !== undefined) return undefined;
  return node["value"] === Infinity ? undefined : { value: node["value"] };
}

/** The value of `variable` at the await `node`, in the first iteration of each loop around it. Undefined if it is not known. */
export function firstValueAt(node: Node, variable: Variable, variables: Variables): LiteralValue | undefined {
  const { kind, scope, declaration } = variable;
  const { parents } = variables;
  const declarator = parents.get(declaration);
  if ((kind !== "let" && kind !== "const") || declarator?.type !== "VariableDeclarator") return undefined;
  const statement = parents.get(declarator)!;
  if (parents.get(statement)!["left"] === statement || variables.functionAround(node) !== scope.owner) return undefined;
  let known: LiteralValue | undefined = declarator["init"] === null ? {} : literalOf(declarator["init"]);
  if (known === undefined) return undefined;
  for (const { node: name, inside } of changingUses(variable, known, variables)) {
    if (inside !== scope.owner) return undefined;
    const write = writeOf(name, variables);
    if (runsAfter(write, node, variables)) continue;
    const increment = runsOnceBefore(write, node, variables) ? incrementOf(write) : undefined;
    if (increment === undefined || typeof known.value !== "number") return undefined;
    known = { value: known.value + increment };
  }
  return known;
}

/** The uses that may change a variable which starts with this value. Any use of an array may change it. */
export function changingUses(
  { uses, declaration }: Variable,
  { value }: LiteralValue,
  { written }: Variables,
): Variable["uses"] {
  return uses.filter(({ node }) => written.has(node) || (Array.isArray(value) && node !== declaration));
}

/** The assignment or update whose target has the identifier; otherwise the identifier. */
function writeOf(name: Node, variables: Variables): Node {
  if (!variables.written.has(name)) return name;
  for (let at: Node | undefined = name; at !== undefined; at = variables.parents.get(at)) {
    const target = assignedBy(at);
    if (target !== undefined && variables.isWithin(name, target)) return at;
  }
  return name;
}

function runsAfter(write: Node, node: Node, variables: Variables): boolean {
  let common = write;
  while (!variables.isWithin(node, common)) common = variables.parents.get(common)!;
  if (common === write) return true;
  if (common.type === "ForStatement" && variables.isWithin(write, common["update"])) return true;
  if (common.type === "ForStatement" && variables.isWithin(node, common["update"])) return false;
  return write.start >= node.end;
}

/** Nodes that evaluate each of their children exactly once. */
const unconditional: ReadonlySet<string> = new Set([
  "ExpressionStatement",
  "ParenthesizedExpression",
  "BinaryExpression",
]);

function runsOnceBefore(write: Node, node: Node, variables: Variables): boolean {
  let child = write;
  while (unconditional.has(variables.parents.get(child)!.type)) child = variables.parents.get(child)!;
  if (variables.parents.get(child)!.type === "IfStatement" && variables.parents.get(child)!["test"] === child)
    child = variables.parents.get(child)!;
  const parent = variables.parents.get(child)!;
  const isLoopTest = parent.type === "WhileStatement" && parent["test"] === child;
  return (parent.type === "BlockStatement" || isLoopTest) && variables.isWithin(node, parent);
}

function incrementOf({ operator, right }: Node): number | undefined {
  const amount = right === undefined ? 1 : literalOf(right)?.value;
  if (typeof amount !== "number") return undefined;
  if (operator === "++" || operator === "+=") return amount;
  return operator === "--" || operator === "-=" ? -amount : undefined;
}
