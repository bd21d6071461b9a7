/**
 * The *members* of a world are what runs as one process: each node that is not sharded, and each part (shard) of the
 * others. The simulator, the model checker and tests run members, but show whole nodes to clients and properties.
 */
import { nameOfPart, type NodePart } from "../../base/part.ts";
import type { AppDefinition } from "../../service/app.ts";

/** A node as a world or a test declares it. */
export interface DeclaredNode {
  readonly app: AppDefinition;
  /** Undefined if the node dials all others. */
  readonly dials: readonly string[] | undefined;
  /** Undefined for a node in one piece. */
  readonly parts?: number | undefined;
}

export interface Member {
  /** `carts` or `carts.3`. */
  readonly name: string;
  /** The name of the whole node. */
  readonly node: string;
  readonly app: AppDefinition;
  readonly part: NodePart | undefined;
}

type Nodes = ReadonlyMap<string, DeclaredNode>;

/** Returns the members by name, in the order of the nodes. */
export function membersOf(nodes: Nodes): ReadonlyMap<string, Member> {
  const members = new Map<string, Member>();
  for (const [node, { app, parts: count = 1 }] of nodes)
    for (let index = 0; index < count; index++) {
      const name = nameOfPart(node, index);
      members.set(name, { name, node, app, part: count === 1 ? undefined : { node, index, count } });
    }
  return members;
}

export function namesOfParts(nodes: Nodes, node: string): string[] {
  return Array.from({ length: nodes.get(node)!.parts ?? 1 }, (_, index) => nameOfPart(node, index));
}

/** The member that has the service of this name. */
export function memberWith(nodes: Nodes, node: string, service: string): string {
  const declared = nodes.get(node);
  return declared?.parts === undefined ? node : nameOfPart(node, declared.app.partOf(service, declared.parts));
}

/** The name of the kind whose key a call is for; undefined for any other service. */
export function kindOfCall(
  nodes: Nodes,
  call: { readonly node: string; readonly service: string },
): string | undefined {
  return nodes.get(call.node)?.app.kinds.keyOf(call.service)?.kind.name;
}

/** Why the nodes cannot have these parts; undefined if they can. Errors: MK_APP_INVALID for an app with `parts: false`. */
export function mistakeInParts(nodes: Nodes): { readonly what: string; readonly remedy: string } | undefined {
  for (const [node, { app, parts }] of nodes) {
    if (parts === undefined) continue;
    app.requireParts();
    if (!app.hasKeys)
      return {
        what: `${node} cannot have parts, because its app has no keyed services`,
        remedy: "Remove `parts` for this node: only keys are divided among parts.",
      };
    const taken = namesOfParts(nodes, node).find((name) => name !== node && nodes.has(name));
    if (taken !== undefined)
      return { what: `${taken} is the name of a node, and of a part of ${node}`, remedy: "Rename one of the nodes." };
  }
  return undefined;
}

/** The names of the parts that other nodes do not know. */
export function innerParts(members: ReadonlyMap<string, Member>): string[] {
  return [...members.values()].filter(({ name, node }) => name !== node).map(({ name }) => name);
}
