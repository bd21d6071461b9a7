/** Inlines the synchronous helpers in an awaited expression, so that an await is recognised after its call has moved into one. */
import type { ReachableCode } from "./function-actions.ts";
import { isFunction, type Node, hasReturn, bare, called, mapChildren, keyName } from "../text/ast.ts";
import { FunctionIndex } from "./activation.ts";

/** Replaces each call of a helper by what that returns, in a copy. Helpers of helpers stay. `outer`: the function that awaits. */
export function inlineHelpers(node: Node, outer: Node, code: ReachableCode): Node {
  const callee = node.type === "CallExpression" ? called(node) : undefined;
  const local = callee && FunctionIndex.of(outer).meaning.get(callee);
  const isMethod = callee?.["object"]?.type === "ThisExpression" && callee["computed"] !== true;
  const helper = isMethod ? code.methods.get(keyName(callee["property"])) : code.functions.get(callee?.["name"]);
  const result = helper && local === undefined ? returnedBy(bare(helper), node["arguments"]) : undefined;
  return result ?? mapChildren(node, (child) => inlineHelpers(child, outer, code));
}

/** The one expression that a synchronous function returns, with the arguments and constants in place of their names. */
function returnedBy(fn: Node, args: readonly Node[]): Node | undefined {
  if (!isFunction(fn) || fn["async"] === true || fn["generator"] === true) return undefined;
  const statements: Node[] = fn["expression"] === true ? [] : fn["body"].body;
  const last = statements.at(-1);
  if (statements.slice(0, -1).some(hasReturn)) return undefined;
  const { meaning, parents } = FunctionIndex.of(fn);
  // Each constant is replaced only once, so that the copy cannot grow exponentially.
  const replaced = new Set<Node>();
  const substitute = (node: Node): Node => {
    const { declaration, kind } = meaning.get(node) ?? {};
    if (declaration === undefined) return mapChildren(node, substitute);
    const position = (fn["params"] as Node[]).findIndex((each) => (each["left"] ?? each) === declaration);
    if (position >= 0) return args[position] ?? fn["params"][position].right ?? node;
    const value: Node | null | undefined = kind === "const" ? parents.get(declaration)!["init"] : undefined;
    if (!value || replaced.has(value)) return node;
    replaced.add(value);
    return substitute(value);
  };
  const result: Node | undefined = last?.type === "ReturnStatement" ? last["argument"] : fn["expression"] && fn["body"];
  return result ? bare(substitute(result)) : undefined;
}
