/**
 * Keeps the `?` of optional parameters, which is stripped with the types, as a comment behind the parameter. A start
 * reads it in the function's text, to tell whether stored arguments still fit (service/parameters.ts).
 */
import { forEachChild, isFunction, keyName, type Node } from "../text/ast.ts";
import type { Edits } from "../text/edits.ts";

export const optionalMark = "/*?*/";

/**
 * Matches an optional parameter, or an optional element of a tuple. Most modules have none, and are not parsed again.
 */
const mayHaveOptional = /(?:[(,[]|\*\/|\/\/.*\n)\s*(?:[\w$]+|\{[^{}]*\})\s*\?\s*[:,)]|\?\s*,?\s*\]|\?\s*,/;

/** `source`: the module with its types, whose tree `typed` returns. `program`: the tree of the text that `edits` changes. */
export function markOptionalParameters(source: string, typed: () => Node, program: Node, edits: Edits): void {
  if (!mayHaveOptional.test(source)) return;
  const optional = new Map<string, readonly boolean[]>();
  eachFunction(typed(), "", (key, parameters) => {
    const flags = optionalFlags(parameters);
    if (flags.includes(true)) optional.set(key, flags);
  });
  if (optional.size === 0) return;
  eachFunction(program, "", (key, parameters) => {
    const flags = optional.get(key);
    if (flags === undefined) return;
    for (const [i, node] of flattened(parameters).entries())
      if (flags[i] === true && node !== null) edits.close(node.end, optionalMark);
  });
}

const naming: ReadonlySet<string> = new Set([
  "MethodDefinition",
  "Property",
  "VariableDeclarator",
  "FunctionDeclaration",
]);

/** `key` finds a function in both trees: the name of the nearest member or variable around it, and those of its parameters. */
function eachFunction(node: Node, owner: string, see: (key: string, parameters: readonly Node[]) => void): void {
  const id: Node | null = naming.has(node.type) ? (node["key"] ?? node["id"]) : null;
  const name = id === null ? owner : keyName(id);
  if (isFunction(node)) {
    const parameters = (node["params"] as Node[]).filter((parameter) => parameter["name"] !== "this");
    const names = flattened(parameters).map((each) => each?.["name"] ?? each?.["left"]?.name ?? "");
    see(`${name}(${names.join()})`, parameters);
  }
  forEachChild(node, (child) => eachFunction(child, name, see));
}

/** The parameters, and behind them the elements of a first one that is an array pattern, as in a plain effect. */
function flattened(parameters: readonly Node[]): readonly (Node | null)[] {
  return [...parameters, ...((parameters[0]?.["elements"] as (Node | null)[] | undefined) ?? [])];
}

/** Says which parameters are optional, in the order of `flattened`. */
function optionalFlags(parameters: readonly Node[]): boolean[] {
  const isOptional = (node: Node | undefined): boolean =>
    node?.["optional"] === true || node?.type === "TSOptionalType";
  const annotation: Node | undefined = parameters[0]?.["typeAnnotation"]?.typeAnnotation;
  const tuple: Node | undefined = annotation?.type === "TSTypeOperator" ? annotation["typeAnnotation"] : annotation;
  const types: readonly Node[] = tuple?.["elementTypes"] ?? [];
  return flattened(parameters).map((_, i) => isOptional(parameters[i] ?? types[i - parameters.length]));
}
