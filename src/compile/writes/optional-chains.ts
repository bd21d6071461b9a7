/**
 * Calls the write barrier for an object in the middle of an optional chain, here its function `a`
 * (barrier-contract.ts). `a?.b.push(x)` cannot become `a(a?.b).push(x)`, because `.push(x)` would then run even if the
 * chain ended early. So the chain is cut at its last optional link before that object:
 * `((t=a)==null?void 0:a(t.b).push(x))`. This evaluates the same things, once and in the same order.
 */
import { assert } from "../../base/assert.ts";
import { lastOptionalLink, type Node, offsetOfToken } from "../text/ast.ts";
import type { ChainCut, ModuleState } from "./module-state.ts";

/**
 * Cuts the chain at `link` and wraps the rest, from the object's left end to `objectEnd`, in `before … after`. `ifPresent`
 * is the text between the test and the rest: `?void 0:` or, for delete, `||delete `. Without `objectEnd`, the caller
 * closes the parenthesis that `before` opened. `upToKey` replaces the link's own `.` or `[`.
 */
export function rewriteChain(
  state: ModuleState,
  link: Node,
  objectEnd: number | undefined,
  before: string,
  ifPresent = "?void 0:",
  upToKey?: string,
  after = ")",
): void {
  const cut = state.cuts.get(link) ?? cutAt(state, link, ifPresent);
  if (objectEnd !== undefined) state.edits.close(objectEnd, after);
  cut.head += before;
  cut.upToKey = upToKey ?? cut.upToKey;
  cut.replacement.text = cut.head + state.shared() + cut.upToKey;
}

function cutAt(state: ModuleState, link: Node, ifPresent: string): ChainCut {
  const region = state.regions.get(link);
  assert(region !== undefined, "an optional link stands in a chain");
  const shared = state.shared();
  const left: Node = link.type === "CallExpression" ? link["callee"] : link["object"];

  state.separateStatement(region.start);
  state.edits.open(region.start, `((${shared}=`);
  state.edits.close(region.end, ")");
  const isCall = link.type === "CallExpression";
  if (isCall && left.type === "MemberExpression") bindCallee(state, left, region.start);
  else state.setRegion(left, { start: region.start, end: left.end });
  const end: number = isCall ? offsetOfToken(state.code, "?.", left.end) + 2 : link["property"].start;
  const punctuation = isCall ? "" : link["computed"] ? "[" : ".";
  const cut = {
    replacement: state.edits.replace(left.end, end, ""),
    head: `)==null${ifPresent}`,
    upToKey: punctuation,
  };
  state.cuts.set(link, cut);
  return cut;
}

/** `o.m?.(…)` calls `m` with `o` as `this`. To keep that, the value that is tested is the bound function. */
function bindCallee(state: ModuleState, member: Node, start: number): void {
  const object: Node = member["object"];
  const key: Node = member["property"];
  if (object.type === "Super") {
    state.edits.close(member.end, "?.bind(this)");
    return;
  }
  const computed: boolean = member["computed"];
  const dot = member["optional"] ? "?." : computed ? "" : ".";
  const bind = computed
    ? `((o,k)=>o${dot}[k]?.bind(o))(`
    : `((o)=>o${dot}${state.code.slice(key.start, key.end)}?.bind(o))(`;
  const inner = member["optional"] ? undefined : lastOptionalLink(object);
  state.setRegion(object, { start, end: inner === undefined ? object.end : member.end });
  if (inner === undefined) state.edits.open(start, bind);
  else rewriteChain(state, inner, undefined, bind);
  if (computed) {
    state.edits.replace(object.end, key.start, ",");
    state.edits.replace(key.end, member.end, ")");
  } else {
    state.edits.replace(object.end, member.end, ")");
  }
}
