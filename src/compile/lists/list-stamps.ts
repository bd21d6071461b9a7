/**
 * Gives each call of `list` a *stamp* as its third argument (`ListStamp` in service/list.ts). By it, a start tells whether and how the
 * list's function has changed. The text of the function stays as it is, because earlier releases identify a list by that text.
 */
import { bare, called, isFunction, type Node, rootOf, someNode } from "../text/ast.ts";
import { importsOf, isCallOf } from "../text/maceken-imports.ts";
import { type Scope, Scopes } from "../text/scopes.ts";
import { FunctionTree, propertyNameOf } from "./function-tree.ts";
import { ListSlices } from "./list-slices.ts";
import { ModuleValues } from "./module-values.ts";
import { type HashedSlice, SliceHasher } from "./slice-hashes.ts";

export interface ListCall {
  readonly call: Node;
  /** Whether a function or block around the call declares this name. */
  isCaptured(name: string): boolean;
}

export interface CompiledStamp extends Readonly<Record<"group" | "order" | "row", HashedSlice>> {
  readonly isSelfContained: boolean;
}

type StampInsertion = [at: number, text: string];

const entryFields: ReadonlySet<string | undefined> = new Set(["group", "order", "row", "text"]);

/** Where to insert which texts into a module, so that its lists get their stamps. `isOwn`: whether it belongs to the program. */
export function stampInsertionsOf(program: Node, code: string, isOwn: boolean): StampInsertion[] {
  const stamps = [...stampsOf(program)];
  const ofCalls = stamps.flatMap(([call, stamp]) => (stamp ? [stampInsertion(call, textOfStamp(stamp, true))] : []));
  if (!isOwn || !/\brow\b/.test(code)) return ofCalls;
  const listed = stamps.map(([call]): string | undefined => bare(call["arguments"][0])["name"]);
  return [...ofCalls, ...stampsForOtherModules(program, listed)];
}

/** Another module may pass a function to `list`. So each one that makes entries, and is not `listed` here, gets its stamp as a property. */
function* stampsForOtherModules(program: Node, listed: readonly (string | undefined)[]): Iterable<StampInsertion> {
  const module = new ModuleValues(program);
  for (const [name, entry] of module.definitions) {
    if (listed.includes(name) || !someNode(entry, isEntryOfList)) continue;
    const stamp = stampOfFunction(entry, module, () => false);
    if (stamp === undefined) continue;
    const statement = (program["body"] as Node[]).find(({ end }) => end >= entry.end)!;
    const descriptor = `{value:${textOfStamp(stamp, true)}}`;
    yield [statement.end, `;globalThis.Reflect.defineProperty(${name},"__macekenStamp",${descriptor});`];
  }
}

function isEntryOfList(node: Node): boolean {
  if (node.type !== "ObjectExpression") return false;
  const names = (node["properties"] as Node[]).map(propertyNameOf);
  return names.includes("row") && names.every((name) => entryFields.has(name));
}

/** The stamp as an expression. `hasNames` is false in a finished bundle, where the names of the source no longer exist. */
export function textOfStamp({ isSelfContained, ...slices }: CompiledStamp, hasNames: boolean): string {
  const members = Object.entries(slices).map(([name, { outerValues, ...slice }]) => {
    const values = hasNames ? `[${outerValues.map((value) => `()=>${value}`)}]` : '"unknown"';
    const last = outerValues.length === 0 ? "" : `,"outerValues":${values}`;
    return `"${name}":${JSON.stringify(slice).slice(0, -1)}${last}}`;
  });
  return `{${members},"isSelfContained":${isSelfContained}}`;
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

/** The stamp of each call. It is undefined unless the function is written in the call, or at the top level of the module. */
export function stampsOf(program: Node): Map<Node, CompiledStamp | undefined> {
  const calls = findListCalls(program);
  if (calls.length === 0) return new Map();
  const module = new ModuleValues(program);
  return new Map(calls.map((each) => [each.call, stampOf(each, module)]));
}

/** Where to insert which text, so that the call gets the stamp. */
export function stampInsertion(call: Node, stamp: string): StampInsertion {
  const given: readonly Node[] = call["arguments"];
  return [given.at(-1)!.end, `${given.length === 1 ? ",void 0" : ""},${stamp}`];
}

function stampOf({ call, isCaptured }: ListCall, module: ModuleValues): CompiledStamp | undefined {
  const given = bare(call["arguments"][0]);
  const isNamed = given.type === "Identifier" && !isCaptured(given["name"]);
  const entry = isNamed ? module.definitions.get(given["name"]) : given;
  return entry && stampOfFunction(entry, module, (name) => !isNamed && isCaptured(name));
}

function stampOfFunction(
  entry: Node,
  module: ModuleValues,
  isCaptured: ListCall["isCaptured"],
): CompiledStamp | undefined {
  if (!isFunction(entry) || entry["params"].length > 1) return undefined;
  const tree = new FunctionTree(entry);
  if (tree.nodes.some(hidesVariables)) return undefined;
  const slices = new ListSlices(tree);
  const hasher = new SliceHasher(slices, module, isCaptured);
  const group = hasher.hash([entry]);
  const order = hasher.hash(slices.results.map((values) => values.get("order")));
  const row = hasher.hash(slices.results.map((values) => values.get("row")));
  return { group, order, row, isSelfContained: hasher.isSelfContained };
}

/** Whether the node can use a variable without naming it. */
function hidesVariables({ type, name }: Node): boolean {
  return type === "WithStatement" || name === "arguments" || name === "eval";
}
