/**
 * A *continuation* is a callback for a timer or a reply, which is stored as a method with its arguments. This file
 * tells the runtime which method a continuation calls and which values it adds (text/continuations.ts,
 * heap/classes/stored-arrows.ts). Any other function is refused when it is passed. The module only warns of it as it
 * loads, because a program may never come to that line, and other classes may have a `turn` too.
 */
import { isFunction, type Node } from "../text/ast.ts";
import { continuationsIn, methodCallOf } from "../text/continuations.ts";
import { barrierName } from "./barrier-contract.ts";
import type { ModuleState } from "./module-state.ts";

export function continuationArrows(state: ModuleState, call: Node): void {
  const { code } = state;
  for (const continuation of continuationsIn(code, call)) {
    const { node, taker, service } = continuation;
    const found = isLocalFunction(state, node) ? "it is not written in the call" : methodCallOf(code, continuation);
    if (found === undefined) continue;
    if (typeof found === "string") {
      // A step of an async function repeats the function's text, and the original already has the warning.
      const message = `MK_CONTINUATION_ANONYMOUS: this.turn.${taker} will refuse this function: ${found}`;
      if (mayHaveServices(code) && !code.slice(node.start, node.end).includes(barrierName))
        state.warnings.push({ offset: node.start, message });
      continue;
    }
    const { start, end } = found.method["property"] as Node;
    // Keep the text on one line, so that line numbers do not shift.
    const method = `${service.replace(/\s*\n\s*/g, "")}.${code.slice(start, end)}`;
    state.wrap(node, `${state.use("q")}(`, `,${method},[${found.addedText}])`);
  }
}

function mayHaveServices(code: string): boolean {
  return /\.turn\b|\bturn\b[^;]*\}\s*=\s*this\b/.test(code) && /\bextends\b|["']maceken["']/.test(code);
}

/** Whether the node names a function that the enclosing function declares. */
function isLocalFunction(state: ModuleState, node: Node): boolean {
  if (node.type !== "Identifier") return false;
  const statements: unknown = state.functions.at(-1)!.node["body"]?.body;
  if (!Array.isArray(statements)) return false;
  return (statements as Node[])
    .flatMap((each): Node[] => (each["kind"] === "const" ? each["declarations"] : [each]))
    .some((each) => each["id"]?.name === node["name"] && isFunction(each["init"] ?? each));
}
