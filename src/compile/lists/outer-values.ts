/**
 * Finds the *outer values* of a list's function, such as `Status.Open` and `process.env.REGION`. A bundler may write them into the function
 * after it was stamped, so the stamp has to evaluate them too.
 */
import type { Node } from "../text/ast.ts";
import { effectOfCall, readingGlobals } from "./call-effects.ts";
import { type FunctionTree, propertyNameOf } from "./function-tree.ts";

const constantGlobals: readonly string[] = ["undefined", "NaN", "Infinity", "Object", "Intl"];

export function isBuiltIn(name: string): boolean {
  return readingGlobals.has(name) || constantGlobals.includes(name);
}

/** The expression for the value that begins with this free name or `import.meta`. Undefined for built-in values and for helpers. */
export function outerValueAt(tree: FunctionTree, start: Node): string | undefined {
  let text: string = start["name"] ?? "import.meta";
  if (isBuiltIn(text) || tree.isIn("callee", start)) return undefined;
  for (let node = start; !tree.isWritten(node); node = tree.parentOf(node)) {
    const member = tree.parentOf(node);
    const name = tree.isIn("object", node) ? propertyNameOf(member) : undefined;
    if (name === undefined || name.startsWith("#")) return text;
    if (tree.isIn("callee", member)) return effectOfCall(tree, tree.parentOf(member)) === "reads" ? text : undefined;
    text += /^[A-Za-z_$][\w$]*$/.test(name) ? `.${name}` : `[${JSON.stringify(name)}]`;
  }
  return undefined;
}
