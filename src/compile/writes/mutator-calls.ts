/**
 * Adds the barrier to calls that mutate their receiver: `o.push(x)` becomes `a(o).push(x)`, `o[k](x)` becomes
 * `c(o,k)[k](x)`. Before `.call`, `.apply` and `.bind` the function itself is replaced if it is one of the engine's
 * mutators: `f(push).call(o, x)`. barrier-contract.ts describes `a`, `c` and `f`. Such a call of the barrier is a
 * *touch*. Two things go unnoticed: a mutator that was stored as another object's method under another name, and a
 * mutator that is passed to the engine as a callback.
 */
import { bare, isFunction, lastOptionalLink, type Node } from "../text/ast.ts";
import { hintPrefixes, mutatorNames } from "./barrier-contract.ts";
import { Refusal } from "../text/compile-error.ts";
import { continuationArrows } from "./continuation-arrows.ts";
import { callHint, closingWithHint } from "./keyed-touch.ts";
import type { ModuleState } from "./module-state.ts";
import { rewriteChain } from "./optional-chains.ts";
import { superKey } from "./write-targets.ts";

export function callExpression(state: ModuleState, call: Node): void {
  const callee = bare(call["callee"]);
  if (callee.type !== "MemberExpression") return;
  const name = staticKey(callee);
  if (name === undefined) return computedCall(state, call, callee);
  if (mutatorNames.has(name)) return mutatorCall(state, call, callee, name);
  if (name === "deferReply" && callee["object"].property?.name === "turn")
    state.refusal ??= new Refusal(
      call.start,
      "this.turn.deferReply() no longer exists: return this.turn.event() instead",
    );
  continuationArrows(state, call);
  if ((name === "call" || name === "apply" || name === "bind") && mayBeMutator(callee["object"]))
    wrapObject(state, callee, `${state.use("f")}(`);
}

/** A tag is called with its object as receiver, so it may be a mutator. The template itself stays as it is. */
export function taggedTemplate(state: ModuleState, node: Node): void {
  const tag = bare(node["tag"]);
  if (tag.type !== "MemberExpression" || tag["object"].type === "Super" || isFresh(tag["object"])) return;
  if (mutatorNames.has(staticKey(tag) ?? "")) state.wrap(tag["object"], `${state.use("a")}(`);
}

/**
 * The key if the text shows it, and "" if it cannot be the name of a mutator. Undefined if it is only known at run
 * time.
 */
function staticKey(member: Node): string | undefined {
  const key: Node = member["property"];
  if (!member["computed"]) return key.type === "Identifier" ? key["name"] : "";
  if (key.type === "Literal") return String(key["value"]);
  if (key.type === "TemplateLiteral" && key["expressions"].length === 0) return key["quasis"][0].value.cooked ?? "";
  return key.type === "MemberExpression" && !key["computed"] && key["object"].name === "Symbol" ? "" : undefined;
}

/** Whether the object is a literal, which is new and so needs no touch. */
function isFresh(object: Node): boolean {
  return ["ArrayExpression", "ObjectExpression", "Literal", "TemplateLiteral"].includes(bare(object).type);
}

function mutatorCall(state: ModuleState, call: Node, member: Node, name: string): void {
  const object: Node = member["object"];
  if (isFresh(object)) return;
  const touch = state.use("a");
  if (object.type === "Super")
    return superKey(state, member, `${touch}(this${closingWithHint(member, hintPrefixes.super)}`);
  const late = lastSuspending(state, call["arguments"]);
  const kept = late === undefined ? undefined : state.temporary();
  if (kept === undefined && state.regions.get(member) === undefined) {
    state.wrap(object, `${touch}(`, `${callHint(state, name, call["arguments"])})`);
    return;
  }
  if (late === undefined) return wrapObject(state, member, `${touch}(`, closingWithHint(member, hintPrefixes.use));
  wrapObject(state, member, `(${kept}=`);
  state.touchAfter(late, `${touch}(${kept})`);
}

function wrapObject(state: ModuleState, member: Node, before: string, after = ")"): void {
  const object: Node = member["object"];
  const region = state.regions.get(member);
  const link = region === undefined || member["optional"] ? undefined : lastOptionalLink(object);
  if (link !== undefined) return rewriteChain(state, link, object.end, before, undefined, undefined, after);
  if (region !== undefined) state.setRegion(object, { start: region.start, end: object.end });
  if (before.startsWith("(")) state.wrapParenthesised(object, before);
  else state.wrap(object, before, after);
}

function lastSuspending(state: ModuleState, list: readonly Node[]): Node | undefined {
  return list.findLast((argument) => state.suspends(argument));
}

/**
 * The key is evaluated once, after the object. If it is a variable, the variable is used twice. Otherwise the shared
 * temporary holds the key.
 */
function computedCall(state: ModuleState, call: Node, member: Node): void {
  const object: Node = member["object"];
  const key: Node = member["property"];
  if (isFresh(object)) return;
  const touch = state.use("c");
  if (object.type === "Super") {
    const shared = state.shared();
    state.wrap(key, `(${touch}(this,${shared}=(`, `)),${shared})`);
    return;
  }
  const region = state.regions.get(member);
  const link = region === undefined ? undefined : member["optional"] ? member : lastOptionalLink(object);
  if (region !== undefined && link === undefined) state.setRegion(object, { start: region.start, end: object.end });
  const late = lastSuspending(state, call["arguments"]);
  if (late !== undefined) return lateComputedCall(state, member, link, late);
  if (key.type === "Identifier" && link === undefined) {
    state.wrap(object, `${touch}(`, `,${key["name"]})`);
    return;
  }
  const shared = state.shared();
  const toKey = `,${shared}=(`;
  if (link === member) rewriteChain(state, link, undefined, `${touch}(`, undefined, toKey);
  else {
    if (link === undefined) state.edits.open(object.start, `${touch}(`);
    else rewriteChain(state, link, undefined, `${touch}(`);
    state.edits.replace(object.end, key.start, toKey);
  }
  state.edits.replace(key.end, member.end, `))[${shared}]`);
}

/** `o[k](await f())`: the touch must come after the await, so two temporaries hold the object and the key. */
function lateComputedCall(state: ModuleState, member: Node, link: Node | undefined, late: Node): void {
  const object: Node = member["object"];
  const key: Node = member["property"];
  const keptObject = state.temporary();
  const keptKey = state.temporary();
  if (link === member) rewriteChain(state, link, undefined, `(${keptObject}=`, undefined, ")[");
  else if (link === undefined) state.wrapParenthesised(object, `(${keptObject}=`);
  else rewriteChain(state, link, object.end, `(${keptObject}=`);
  state.wrap(key, `${keptKey}=(`);
  state.touchAfter(late, `${state.use("c")}(${keptObject},${keptKey})`);
}

/**
 * False if the text shows that the value is not one of the engine's mutators: a function written here,
 * `Object.prototype.hasOwnProperty`, `[].slice`.
 */
function mayBeMutator(value: Node): boolean {
  const node = bare(value);
  if (isFunction(node) || node.type === "Super") return false;
  if (node.type !== "MemberExpression") return true;
  if (node["object"].type === "Super") return false;
  const name = staticKey(node);
  const owner = bare(node["object"]);
  const isBuiltIn = isFresh(owner) || (owner.type === "MemberExpression" && staticKey(owner) === "prototype");
  return !isBuiltIn || name === undefined || mutatorNames.has(name) || borrowable.has(name);
}

/** Methods of prototypes that change their receiver, or call other functions that may do so. */
const borrowable: ReadonlySet<string> = new Set([
  "call",
  "apply",
  "bind",
  "add",
  "delete",
  "clear",
  "getOrInsert",
  "getOrInsertComputed",
  "exec",
  "test",
  "compile",
  ...Object.getOwnPropertyNames(Date.prototype).filter((name) => name.startsWith("set")),
]);
