/**
 * Announces to the heap which keys or range of an object will change, where the text shows it: `a[i] = v` becomes
 * `k(a,i)[i] = v`, and `list.splice(at, 1)` becomes `a(list,"splice",at,1).splice(at, 1)`. Large arrays, dictionaries
 * and buffers are undone and logged by such ranges. The heap notices the write itself even without this information.
 * The barrier's functions `k` (keyed write), `a` (array mutation) and `w` (plain write) are described in
 * barrier-contract.ts.
 */
import { bare, type Node } from "../text/ast.ts";
import type { ModuleState } from "./module-state.ts";

/**
 * Wraps the target `o[k]` of a write. Nothing may suspend the function between evaluating the key and writing. Returns
 * false if the key is not computed: then `w` is enough.
 */
export function touchKeyed(state: ModuleState, member: Node, deletes: boolean): boolean {
  const object: Node = member["object"];
  const key: Node = member["property"];
  if (!member["computed"]) return false;
  const touch = state.use("k");
  const suffix = deletes ? ",1" : "";
  state.edits.open(object.start, `${touch}(`);
  if (isRepeatable(key)) {
    state.edits.close(object.end, `,${state.code.slice(key.start, key.end)}${suffix})`);
    return true;
  }
  const shared = state.shared();
  state.edits.replace(object.end, key.start, `,${shared}=(`);
  const bracket = member.end - 1;
  if (key.end === bracket) state.edits.replace(key.end, member.end, `)${suffix})[${shared}]`);
  else {
    // A line break after the key must not come to stand before `++`.
    state.edits.replace(key.end, bracket, `)${suffix})`);
    state.edits.replace(bracket, member.end, `[${shared}]`);
  }
  return true;
}

/** Whether evaluating the node twice, and earlier, gives the same value and has no effect. */
function isRepeatable(node: Node): boolean {
  if (node.type === "Identifier") return true;
  if (node.type === "Literal") return node["regex"] === undefined;
  return node.type === "UnaryExpression" && node["operator"] === "-" && node["argument"].type === "Literal";
}

/** The text that closes a call of the barrier, with a hint (heap/changes/write-hints.ts) if the member has a public name. */
export function closingWithHint(member: Node, prefix: string): string {
  const key: Node = member["property"];
  return member["computed"] || key.type !== "Identifier" ? ")" : `,${JSON.stringify(prefix + key["name"])})`;
}

const hintedArguments = 2;

/**
 * The arguments after the receiver in the call of `a`: the method's name and its first arguments, or an empty name if
 * evaluating the arguments may change the receiver.
 */
export function callHint(state: ModuleState, name: string, list: readonly Node[]): string {
  // `push` only adds its arguments, so they may be any code.
  if (name === "push") return `,"push"`;
  if (!list.every((argument) => isRepeatable(bare(argument)))) return `,""`;
  const hints = list.slice(0, hintedArguments).map((argument) => `,${state.code.slice(argument.start, argument.end)}`);
  return `,${JSON.stringify(name)}${hints.join("")}`;
}
