/** Says what a call may do to the values that it gets. Types are unknown, so a method with the name of a built-in one counts as that. */
import { bare, called, chainNext, isFunction, type Node } from "../text/ast.ts";
import { type FunctionTree, propertyNameOf } from "./function-tree.ts";

/** "changes": it may change its receiver and its arguments. "unknown": it is a method of the program, which may also reach its service. */
export type CallEffect = "reads" | "changes" | "unknown";

// Stamps depend on these names, so they are not taken from the prototypes of the running version of Node.
/** The result of these contains no object of their receiver. */
export const describingMethods: ReadonlySet<string> =
  wordsOf(`charAt charCodeAt codePointAt endsWith includes indexOf join lastIndexOf localeCompare match
  normalize padEnd padStart repeat replace replaceAll split startsWith substring toFixed toISOString toLocaleLowerCase
  toLocaleUpperCase toLowerCase toString toUpperCase trim trimEnd trimStart getTime getDate getDay getFullYear getHours
  getMinutes getMonth getUTCDate getUTCDay getUTCFullYear getUTCHours getUTCMinutes getUTCMonth has test`);
const selectingMethods = wordsOf("at concat entries flat get keys slice toReversed toSpliced values with");
const iteratingMethods = wordsOf(
  "every filter find findIndex findLast findLastIndex flatMap forEach map reduce some toSorted",
);
const changingMethods = wordsOf("add clear delete fill pop push reverse set shift sort splice unshift");
export const readingGlobals: ReadonlySet<string> =
  wordsOf(`Array BigInt Boolean Date Error JSON Map Math Number Set String isFinite isNaN parseFloat
  parseInt structuredClone`);

function wordsOf(text: string): ReadonlySet<string> {
  return new Set(text.split(/\s+/));
}

/** Undefined if the node is no call. */
export function effectOfCall(tree: FunctionTree, node: Node): CallEffect | undefined {
  if (node.type === "TaggedTemplateExpression") return "unknown";
  if (node.type !== "CallExpression" && node.type !== "NewExpression") return undefined;
  const callee = called(node);
  const isReadingGlobal = (name: Node): boolean => tree.isFree(name) && readingGlobals.has(name["name"]);
  if (callee.type === "Identifier" || isFunction(callee)) return isReadingGlobal(callee) ? "reads" : "changes";
  const method = propertyNameOf(callee) ?? "";
  if (iteratingMethods.has(method) || method === "from") {
    // The code of a callback that is written in place is examined like all other code.
    const callback: Node | undefined = node["arguments"][method === "from" ? 1 : 0];
    return callback === undefined || isFunction(bare(callback)) || isReadingGlobal(callback) ? "reads" : "changes";
  }
  // Nobody drops the result of the built-in `trim()`, so such a call is one of the program's methods.
  if ((describingMethods.has(method) || selectingMethods.has(method)) && !isDropped(tree, node)) return "reads";
  if (callee.type === "MemberExpression" && isReadingGlobal(bare(callee["object"]))) return "reads";
  return changingMethods.has(method) || tree.isFree(chainStart(callee)) ? "changes" : "unknown";
}

function isDropped(tree: FunctionTree, value: Node): boolean {
  const parent = tree.parentOf(value);
  return parent.type === "ChainExpression" ? isDropped(tree, parent) : parent.type === "ExpressionStatement";
}

/** Returns `a` for `a.b(c).d`. */
function chainStart(node: Node): Node {
  const next = node.type === "CallExpression" ? called(node) : chainNext(node);
  return next === undefined ? node : chainStart(bare(next));
}
