/** Finds the fields of `this` on which the rest of a compensation may depend when it waits (turn/current/traced-changes.ts). */
import { forEachChild, type Node, nodesIn, keyName } from "../text/ast.ts";
import type { NamedFunctions } from "./function-flow.ts";

/** The fields that the function reads, also in the methods that it calls: anywhere, and in its `catch` and `finally` blocks. */
export function readFields(fn: Node, methods: NamedFunctions): readonly [all: string[], inBlocks: string[]] {
  const statements = nodesIn(fn, ({ type }) => type === "TryStatement");
  const blocks = statements.flatMap(({ handler, finalizer }) => [handler, finalizer].filter(Boolean));
  return [fieldsIn([fn], methods), fieldsIn(blocks, methods)];
}

function fieldsIn(roots: readonly Node[], methods: NamedFunctions): string[] {
  const names = new Set<string>();
  const visit = (node: Node): void => {
    const name = fieldOf(node);
    if (name !== undefined) names.add(name);
    // A statement that only changes a field, such as `this.stock++` or `this.log.push(…)`, passes its value on to nothing.
    const expression: Node | undefined = node.type === "ExpressionStatement" ? node["expression"] : undefined;
    const isWrite = expression?.type === "AssignmentExpression" || expression?.type === "UpdateExpression";
    const target: Node | undefined = isWrite
      ? (expression["left"] ?? expression["argument"])
      : expression?.["callee"]?.object;
    if (target === undefined || fieldOf(target) === undefined) return forEachChild(node, visit);
    for (const operand of expression!["arguments"] ?? [expression!["right"] ?? []].flat()) visit(operand);
  };
  roots.forEach(visit);
  // The loop also visits the names that it adds.
  for (const name of names) if (methods.has(name)) visit(methods.get(name)!);
  return [...names].filter((name) => name !== "turn" && !methods.has(name));
}

function fieldOf(node: Node): string | undefined {
  return node["object"]?.type === "ThisExpression" && node["computed"] === false
    ? keyName(node["property"])
    : undefined;
}
