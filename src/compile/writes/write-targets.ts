/**
 * Adds the barrier wherever the language writes a property: `o.x` as the target of an assignment, an update, a delete,
 * a loop or a destructuring pattern becomes `w(o,"~.x").x` (barrier-contract.ts). Such a call is a *touch*. Calls are not
 * writes (see mutator-calls.ts). Neither are the fields of classes, which define properties.
 */
import { bare, lastOptionalLink, type Node } from "../text/ast.ts";
import { hintPrefixes } from "./barrier-contract.ts";
import { closingWithHint, touchKeyed } from "./keyed-touch.ts";
import type { ModuleState } from "./module-state.ts";
import { rewriteChain } from "./optional-chains.ts";

/** `target = value`, `target op= value`. */
export function assignmentTarget(state: ModuleState, node: Node): void {
  const left = bare(node["left"]);
  if (left.type === "MemberExpression") memberTarget(state, left, node["right"], node);
  else patternTargets(state, left);
}

/**
 * Handles the operand of `++` or `--`, or all targets in a pattern, at any depth. Patterns in declarations contain no members, so they stay unchanged.
 */
export function patternTargets(state: ModuleState, pattern: Node): void {
  const node = bare(pattern);
  switch (node.type) {
    case "MemberExpression":
      return memberTarget(state, node, undefined, "pattern");
    case "AssignmentPattern": {
      const left = bare(node["left"]);
      if (left.type === "MemberExpression") return memberTarget(state, left, node["right"], "pattern");
      return patternTargets(state, left);
    }
    case "ArrayPattern":
      for (const element of node["elements"]) if (element !== null) patternTargets(state, element);
      return;
    case "ObjectPattern":
      for (const property of node["properties"])
        patternTargets(state, property.type === "RestElement" ? property.argument : property.value);
      return;
    case "RestElement":
      return patternTargets(state, node["argument"]);
  }
}

/** `delete target`, also through optional links. If the chain ends early, nothing is touched. */
export function deleteTarget(state: ModuleState, node: Node): void {
  const argument = bare(node["argument"]);
  if (argument.type === "MemberExpression") {
    if (argument["object"].type !== "Super") memberTarget(state, argument, undefined, "delete");
    return;
  }
  if (argument.type !== "ChainExpression" || argument["expression"].type !== "MemberExpression") return;
  const member: Node = argument["expression"];
  const object: Node = member["object"];
  state.enterChain(argument);
  const link = member["optional"] ? undefined : lastOptionalLink(object);
  const kept = member["computed"] && state.suspends(member["property"]) ? state.temporary() : undefined;
  const before = kept === undefined ? `${state.use("w")}(` : `(${kept}=`;
  // Deleting adds no key, so the heap does not need to know which key it is.
  if (kept !== undefined) state.touchAfter(member["property"], `${state.use("w")}(${kept})`);
  if (link === undefined) {
    state.setRegion(object, { start: argument.start, end: object.end });
    state.wrap(object, before);
    return;
  }
  const keyword = node.start + "delete".length;
  const first = state.statementStarts.has(node.start) && !state.edits.opensAt(node.start) ? "0," : " ";
  state.edits.replace(node.start, keyword, first);
  rewriteChain(state, link, object.end, before, "||delete ");
}

/** `how`: the assignment whose left side the member is, or the kind of another write. */
function memberTarget(
  state: ModuleState,
  member: Node,
  value: Node | undefined,
  how: Node | "pattern" | "delete",
): void {
  const inPattern = how === "pattern";
  const deletes = how === "delete";
  const object: Node = member["object"];
  const key: Node = member["property"];
  if (object.type === "Super") return superTarget(state, member, inPattern ? undefined : value);
  if (object.type === "Literal") return;
  const keySuspends = member["computed"] === true && state.suspends(key);
  const valueSuspends = value !== undefined && state.suspends(value);
  if (!keySuspends && !valueSuspends) {
    if (typeof how === "object" && state.format === "commonjs" && isModuleExports(object))
      return exportsTarget(state, how, object);
    if (changesPrototype(member)) state.wrap(object, `${state.use("k")}(`, ",null)");
    else if (!touchKeyed(state, member, deletes))
      state.wrap(
        object,
        `${state.use("w")}(`,
        closingWithHint(member, deletes ? hintPrefixes.delete : hintPrefixes.use),
      );
    return;
  }
  const kept = state.temporary();
  const touch = touchOf(state, member, kept);
  if (inPattern && valueSuspends)
    state.wrap(object, `${state.use("w")}(${kept}=`); // the default value may never be evaluated
  else state.wrapParenthesised(object, `(${kept}=`);
  if (value !== undefined && valueSuspends) state.touchAfter(value, touch);
  if (keySuspends && (inPattern || !valueSuspends)) state.touchAfter(key, touch);
}

/**
 * Whether the write changes the object's prototype. The prototype is not a property, and nothing else about the object
 * shows the change.
 */
function changesPrototype({ computed, property }: Node): boolean {
  return (computed === true ? property.value : property.name) === "__proto__";
}

/**
 * The text that touches `object` before a write to `member`. The value of a computed key is not known yet.
 */
function touchOf(state: ModuleState, member: Node, object: string): string {
  if (changesPrototype(member)) return `${state.use("k")}(${object},null)`;
  return member["computed"] === true ? `${state.use("k")}(${object},void 0)` : `${state.use("w")}(${object})`;
}

/**
 * A write through `super` changes `this`. There is no object expression to wrap, so the value or the key includes the
 * touch.
 */
function superTarget(state: ModuleState, member: Node, value: Node | undefined): void {
  const touch = touchOf(state, member, "this");
  if (value === undefined) superKey(state, member, touch);
  else if (state.suspends(value)) state.touchAfter(value, touch);
  else state.wrap(value, `(${touch},`);
}

/** `super.x` -> `super[(touch,"x")]`. */
export function superKey(state: ModuleState, member: Node, touch: string): void {
  const key: Node = member["property"];
  if (member["computed"]) state.touchAfter(key, touch);
  else state.edits.replace(member["object"].end, member.end, `[(${touch},${JSON.stringify(key["name"])})]`);
}

function isModuleExports(object: Node): boolean {
  if (object.type === "Identifier") return object["name"] === "exports" || object["name"] === "module";
  if (object.type !== "MemberExpression" || object["computed"] || object["object"].type !== "Identifier") return false;
  return object["object"].name === "module" && object["property"].name === "exports";
}

/**
 * `exports.x = v` stays as it is written, because importers find the names of a CommonJS module by reading its text. In
 * functions, the touch comes before the assignment: they may run when the object is already part of a heap, and
 * `exports` may be another variable there.
 */
function exportsTarget(state: ModuleState, assignment: Node, object: Node): void {
  const name: string = object["name"] ?? "module";
  if (state.functions.length === 1) return;
  const text = `${state.use("w")}(${object.type === "Identifier" ? name : "module.exports"}),`;
  if (state.statementStarts.has(assignment.start)) state.edits.open(assignment.start, text);
  else state.wrap(assignment, `(${text}`);
}
