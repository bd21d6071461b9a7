/**
 * Finds variables that stand for a function of `this.turn`, as in `const { sleep } = this.turn`. A function cannot be
 * stored, so compiled async functions read it from `this.turn` again wherever the variable is used.
 */
import { bare, keyName, type Node } from "../text/ast.ts";
import type { Variable } from "../text/scopes.ts";
import type { Variables } from "./variables.ts";

const turnFunctions =
  /^this\.turn\.(?:now|dueAt|random|choose|when|schedule|every|sleep|within|send|end|event|cancel|outside|log\.(?:info|warn|error))$/;

/** Returns a text such as `this.turn.sleep`, or undefined for any other variable. */
export function turnFunctionOf(variable: Variable, variables: Variables): string | undefined {
  const path = pathOfVariable(variable, variables);
  if (path === undefined || !turnFunctions.test(path)) return undefined;
  const hasOtherThis = ({ inside }: { readonly inside: Node }): boolean =>
    ownerOfThis(inside, variables) !== ownerOfThis(variable.scope.owner, variables);
  return variable.uses.some(hasOtherThis) ? undefined : path;
}

function ownerOfThis(inside: Node, variables: Variables): Node | undefined {
  let at: Node | undefined = inside;
  while (at?.type === "ArrowFunctionExpression") at = variables.functionAround(at);
  return at;
}

/** The path from `this` with which a constant is declared, also through patterns and other constants. */
function pathOfVariable(variable: Variable, variables: Variables, depth = 0): string | undefined {
  if (!variable.isConstant || depth > 4) return undefined;
  let steps = "";
  let pattern = variable.declaration;
  let parent = variables.parents.get(pattern);
  while (parent?.type === "Property" && parent["computed"] !== true) {
    steps = `.${keyName(parent["key"])}${steps}`;
    pattern = variables.parents.get(parent)!;
    parent = variables.parents.get(pattern);
  }
  if (parent?.type !== "VariableDeclarator" || parent["id"] !== pattern || parent["init"] === null) return undefined;
  const start = pathOfValue(parent["init"], variables, depth);
  return start === undefined ? undefined : start + steps;
}

function pathOfValue(written: Node, variables: Variables, depth: number): string | undefined {
  const node = bare(written);
  if (node.type === "ThisExpression") return "this";
  if (node.type === "Identifier") {
    const variable = variables.meaning.get(node);
    return variable === undefined ? undefined : pathOfVariable(variable, variables, depth + 1);
  }
  if (node.type === "CallExpression") {
    // `this.turn.sleep.bind(this.turn)` is the same function.
    const path = node["arguments"].length === 1 ? pathOfValue(node["callee"], variables, depth) : undefined;
    return path?.endsWith(".bind") === true ? path.slice(0, -".bind".length) : undefined;
  }
  if (node.type !== "MemberExpression" || node["computed"] === true) return undefined;
  const start = pathOfValue(node["object"], variables, depth);
  return start === undefined ? undefined : `${start}.${keyName(node["property"])}`;
}
