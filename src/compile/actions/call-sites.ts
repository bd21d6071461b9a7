/** Finds the methods of a class that await one of its async methods, and what they run before and after it. */
import { bare, keyName, type Node } from "../text/ast.ts";
import { FunctionIndex } from "./activation.ts";

interface CallerSite {
  readonly caller: Node;
  /** The `await` or `return` around the call. */
  readonly node: Node;
}

/** A method that is awaited more often is a general helper, and is described without its callers. */
const maxCallSites = 6;

const knownSites = new WeakMap<object, ReadonlyMap<Node, readonly CallerSite[]>>();

/** The awaited calls of the method, of its callers, and so on. */
export function callSitesOf(method: Node, methods: ReadonlyMap<string, Node>): readonly CallerSite[] {
  const sitesOf = (callee: Node): readonly CallerSite[] =>
    knownSites.getOrInsertComputed(methods, () => findCallSites(methods)).get(callee) ?? [];
  const callees = new Set([method]);
  // The loop also visits the callers that it adds.
  for (const callee of callees) for (const { caller } of sitesOf(callee)) callees.add(caller);
  const sites = [...callees].flatMap(sitesOf).filter(({ caller }) => caller !== method);
  return sites.length > maxCallSites ? [] : sites;
}

function findCallSites(methods: ReadonlyMap<string, Node>): Map<Node, CallerSite[]> {
  const sites = new Map<Node, CallerSite[]>();
  for (const caller of methods.values()) {
    if (caller["async"] !== true) continue;
    const { parents } = FunctionIndex.of(caller);
    for (const call of parents.keys()) {
      const member = call.type === "CallExpression" ? bare(call["callee"]) : undefined;
      const callee = member?.["object"]?.type === "ThisExpression" && methods.get(keyName(member["property"]));
      if (!callee) continue;
      let node: Node | undefined = call;
      while (node !== undefined && node.type !== "AwaitExpression" && node.type !== "ReturnStatement")
        node = parents.get(node);
      if (node !== undefined) sites.getOrInsert(callee, []).push({ caller, node });
    }
  }
  return sites;
}

/** The other statements of the blocks around the call. */
export function statementsAround({ caller, node }: CallerSite): Record<"before" | "after", readonly Node[]> {
  const { parents } = FunctionIndex.of(caller);
  const before: Node[] = [];
  const after: Node[] = [];
  let hasReturned = false;
  for (let child = node; child !== caller; child = parents.get(child)!) {
    const parent = parents.get(child)!;
    const statements: unknown = parent["consequent"] ?? parent["body"];
    if (!Array.isArray(statements)) continue;
    const position = statements.indexOf(child);
    before.push(...statements.slice(0, position));
    if (!hasReturned) after.push(...statements.slice(position + 1));
    hasReturned ||= statements.at(-1)?.type === "ReturnStatement";
  }
  return { before, after };
}
