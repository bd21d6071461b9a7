/**
 * Gives each call of `list` a *stamp* as its third argument (`ListStamp` in service/list.ts). By it, a start tells whether and how the
 * list's function has changed. The text of the function stays as it is, because earlier releases identify a list by that text.
 */
import { bare, called, isFunction, type Node, rootOf } from "../text/ast.ts";
import { importsOf, isCallOf } from "../text/maceken-imports.ts";
import { type Scope, Scopes } from "../text/scopes.ts";
import { FunctionTree, propertyNameOf } from "./function-tree.ts";
import { ListSlices } from "./list-slices.ts";
import { ModuleValues } from "./module-values.ts";
import { SliceHasher } from "./slice-hashes.ts";

export interface ListCall {
  readonly call: Node;
  /** Whether a function or block around the call declares this name. */
  isCaptured(name: string): boolean;
}

/** The calls that have room for a stamp, in the order of the text. The module may still have its types. */
export function findListCalls(program: Node): ListCall[] {
  const imports = importsOf(program, "list");
  if (imports.functions.size + imports.namespaces.size === 0) return [];
  const found: ListCall[] = [];
  const scopes = new Scopes();
  const visit = (node: Node, scope: Scope | undefined): void => {
    if (isCallOf("list", node, imports) && hasRoom(node["arguments"])) {
      const isCaptured = (name: string): boolean => scopes.find(name, scope) !== undefined;
      if (!isCaptured(rootOf(called(node))["name"])) found.push({ call: node, isCaptured });
    }
    scopes.enter(node, scope, visit);
  };
  visit(program, undefined);
  return found;
}

function hasRoom(given: readonly Node[]): boolean {
  return (given.length === 1 || given.length === 2) && given.every(({ type }) => type !== "SpreadElement");
}

/** The stamp of each call as JSON. It is undefined unless the function is written in the call, or at the top level of the module. */
export function stampsOf(program: Node, code: string): Map<Node, string | undefined> {
  const calls = findListCalls(program);
  if (calls.length === 0) return new Map();
  const module = new ModuleValues(program);
  return new Map(calls.map((each) => [each.call, stampOf(each, module, code)]));
}

/** Where to insert which text, so that the call gets the stamp. */
export function stampInsertion(call: Node, stamp: string): [at: number, text: string] {
  const given: readonly Node[] = call["arguments"];
  return [given.at(-1)!.end, `${given.length === 1 ? ",void 0" : ""},${stamp}`];
}

function stampOf({ call, isCaptured }: ListCall, module: ModuleValues, code: string): string | undefined {
  const given = bare(call["arguments"][0]);
  const isNamed = given.type === "Identifier" && !isCaptured(given["name"]);
  const entry = isNamed ? module.definitions.get(given["name"]) : given;
  if (entry === undefined || !isFunction(entry) || entry["params"].length > 1) return undefined;
  const tree = new FunctionTree(entry);
  if (tree.nodes.some(hidesVariables)) return undefined;
  const slices = new ListSlices(tree);
  const hasher = new SliceHasher(slices, module, (name) => !isNamed && isCaptured(name));
  const group = hasher.hash([entry]);
  const order = hasher.hash(slices.results.map((values) => values.get("order")));
  const row = hasher.hash(slices.results.map((values) => values.get("row")));
  return JSON.stringify({ group, order, row, shortWords: shortWordsOf(tree, code) });
}

/** Whether the node can use a variable without naming it. */
function hidesVariables({ type, name }: Node): boolean {
  return type === "WithStatement" || name === "arguments" || name === "eval";
}

function shortWordsOf(tree: FunctionTree, code: string): string[] {
  const words = new Set<string>();
  for (const node of tree.nodes) {
    const isVerbatim = tree.isFree(node) || node.type === "Literal" || node.type === "TemplateElement";
    const name = propertyNameOf(node) ?? "";
    const text = isVerbatim ? code.slice(node.start, node.end) : node.type === "Property" ? name : "";
    for (const [word] of text.matchAll(/[\w$]+/g)) if (word.length <= 2) words.add(word);
    if (/^#..?$/.test(name)) words.add(name);
  }
  return [...words];
}
