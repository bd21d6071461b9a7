/**
 * A *continuation* is a callback for a timer or a reply, which is stored as a method with its arguments. This file
 * tells the runtime which method a continuation calls and which values it adds (text/continuations.ts,
 * heap/classes/stored-arrows.ts). Any other function is refused: here if its class is visibly a service, and otherwise
 * when it is passed, because other classes may have a `turn` too.
 */
import { isFunction, type Node } from "../text/ast.ts";
import { Refusal } from "../text/compile-error.ts";
import { continuationsIn, methodCallOf } from "../text/continuations.ts";
import { barrierName } from "./barrier-contract.ts";
import type { ModuleState } from "./module-state.ts";

const remedy =
  "Let the function do nothing but call one method of the service, as in `(outcome) => this.onReply(outcome, id)`.";

/** Whether the class extends `Service` or declares `messages`. */
export function isServiceClass({ superClass, body }: Node): boolean {
  if (superClass === null) return false;
  const members: readonly Node[] = body.body;
  if (members.some((member) => member["key"]?.name === "turn")) return false;
  const parent = superClass.property ?? superClass;
  return parent.name === "Service" || members.some((member) => member["static"] && member["key"]?.name === "messages");
}

export function continuationArrows(state: ModuleState, call: Node): void {
  const { code } = state;
  for (const continuation of continuationsIn(code, call)) {
    const { node, taker, service } = continuation;
    const found = isLocalFunction(state, node) ? "it is not written in the call" : methodCallOf(code, continuation);
    if (found === undefined) continue;
    if (typeof found === "string") {
      // A step of an async function repeats the function's text, and the original is already reported.
      if (code.slice(node.start, node.end).includes(barrierName)) continue;
      const problem = `MK_CONTINUATION_ANONYMOUS: this.turn.${taker} cannot store this function: ${found}`;
      const isOwnTurn = service === "this" && (taker === "when" || code.startsWith("this.turn.", call.start));
      if (state.isInService && isOwnTurn) state.refusal ??= new Refusal(node.start, problem, undefined, remedy);
      else if (mayHaveServices(code)) state.warnings.push({ offset: node.start, message: problem });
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
