/**
 * Says which kind of collection the initialiser of a field makes, if its text shows that. A start compares it with what
 * stored objects have in the field (heap/loading/field-risks.ts).
 */
import { bare, isFunction, type Node } from "../text/ast.ts";
import type { ValueKind } from "../../base/compiler-contract.ts";

const kindOfMaker: ReadonlyMap<string, ValueKind> = new Map([
  ["Array", "array"],
  ["Array.from", "array"],
  ["Array.of", "array"],
  ["Map", "Map"],
  ["Set", "Set"],
  ["Object.fromEntries", "record"],
]);

export function valueKindOf(value: Node): ValueKind | undefined {
  const node = bare(value);
  if (isFunction(node)) return "function";
  if (node.type === "ArrayExpression") return "array";
  if (node.type === "ObjectExpression") return "record";
  if (node.type !== "NewExpression" && node.type !== "CallExpression") return undefined;
  const { name, object, property } = node["callee"] as Node;
  const maker: string = name ?? `${object?.name}.${property?.name}`;
  return maker === "Object.create" && node["arguments"][0]?.raw === "null" ? "record" : kindOfMaker.get(maker);
}
