/**
 * Continuations written as arrows around one method: `this.turn.when(reply, (outcome) => this.onReply(outcome, id))`. A
 * continuation must survive a restart, so it is stored as a method's name with its arguments. The runtime is hints which
 * method the arrow calls and which values it adds (heap/classes/stored-arrows.ts). Any other function is refused at run time.
 */
import { bare, type Node } from "../text/ast.ts";
import { mutatorNames } from "./barrier-contract.ts";
import type { ModuleState } from "./module-state.ts";

/** The methods of `this.turn` that take a continuation, and which argument that is. */
const places: Readonly<Record<string, number>> = { when: 1, schedule: 0, every: 0, send: 0 };

export function continuationArrow(state: ModuleState, call: Node, name: string): void {
  const place = Object.hasOwn(places, name) ? places[name]! : undefined;
  const turn: Node = bare(bare(call["callee"])["object"]);
  if (place === undefined || turn.type !== "MemberExpression" || turn["computed"] || turn["property"].name !== "turn")
    return;
  const arrow: Node | undefined = call["arguments"][place];
  if (arrow?.type !== "ArrowFunctionExpression" || arrow["async"] === true) return;
  const textOf = ({ start, end }: Node): string => state.code.slice(start, end);
  const service = textOf(turn["object"]);
  const inner = bare(arrow["body"]);
  const method = inner.type === "CallExpression" && inner["optional"] !== true ? (inner["callee"] as Node) : undefined;
  if (method?.type !== "MemberExpression" || method["computed"] || textOf(method["object"]) !== service) return;
  if (mutatorNames.has(method["property"].name)) return;
  const params: readonly Node[] = arrow["params"];
  const args: readonly Node[] = inner["arguments"];
  const passesOn = params.every(
    (param, at) => param.type === "Identifier" && args[at]?.type === "Identifier" && args[at]["name"] === param["name"],
  );
  const added = args.slice(params.length);
  const names = new Set(params.map((param) => param["name"]));
  if (!passesOn || !added.every((arg) => isValue(arg, service, names, textOf))) return;
  // No line may move.
  const flat = (node: Node): string => textOf(node).replace(/\s*\n\s*/g, "");
  state.wrap(arrow, `${state.use("q")}(`, `,${flat(method)},[${added.map(flat).join(",")}])`);
}

/**
 * Whether the value is the same now as when the arrow would run: a literal, a variable, or a property of one. State of the
 * service may change until then, and the arrow's own parameters do not exist yet.
 */
function isValue(node: Node, service: string, params: ReadonlySet<string>, textOf: (node: Node) => string): boolean {
  if (node.type === "Literal") return true;
  if (textOf(node) === service) return false;
  if (node.type === "Identifier") return !params.has(node["name"]);
  return node.type === "MemberExpression" && !node["computed"] && isValue(node["object"], service, params, textOf);
}
