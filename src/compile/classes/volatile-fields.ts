/**
 * Finds the volatile fields of a class: fields initialised with a call of maceken's `volatile`, and fields to which a
 * statement of the constructor assigns such a call. A volatile field is not stored, and gets a new value at each start.
 * For that, the code that makes the value is repeated outside of the constructor, so it must not use anything that
 * exists only there.
 */
import { bare, constructorOf, expressionsOf, isFunction, keyName, type Node, rootOf, someChild } from "../text/ast.ts";
import { Refusal } from "../text/compile-error.ts";
import { isCallOf, type MacekenImports } from "../text/maceken-imports.ts";
import { freeNames, localNames } from "../text/scopes.ts";
import { fieldStatement } from "./constructor-fields.ts";
import type { LoweredModule } from "./lowered-module.ts";
import type { SideTable, SideTables } from "./side-tables.ts";
import { isLiteral } from "./uniform-values.ts";

export interface VolatileField {
  /** The field's name, with the "#" if it is private. */
  readonly key: string;
  /** The call of `volatile`. */
  readonly value: Node;
  readonly isPrivate: boolean;
  /** The WeakMap that has the field, if an earlier compiler has moved a private field there (side-tables.ts). */
  readonly table: SideTable | undefined;
}

/** The warning for a call of `volatile` that marks no field. */
export const misplaced =
  "volatile(…) marks a field where the class declares it or in a statement of its constructor; here the value persists like any other";

/**
 * `ignored` is called for each call of `volatile` in the constructor that cannot be repeated outside, with the reason.
 */
export function volatileFields(
  definition: Node,
  imports: MacekenImports,
  module: LoweredModule,
  tables: SideTables,
  ignored: (call: Node, why: string) => void,
): VolatileField[] {
  if (imports.functions.size === 0 && imports.namespaces.size === 0) return [];
  const fields = new Map<string, VolatileField>();
  const members: readonly Node[] = definition["body"].body;
  for (const member of members) {
    if (member.type !== "PropertyDefinition" || member["static"] || member["value"] === null) continue;
    if (!isCallOf("volatile", bare(member["value"]), imports)) continue;
    if (member["computed"]) throw new Refusal(member.start, "a volatile field cannot have a computed name");
    if (mentionsSuper(member["value"]))
      throw new Refusal(member.start, "`super` is not available in a volatile field's initialiser");
    const key = keyName(member["key"]);
    const isPrivate = member["key"].type === "PrivateIdentifier";
    fields.set(key, { key, value: member["value"], isPrivate, table: undefined });
  }
  const constructor = constructorOf(definition);
  for (const expression of expressionsOf(constructor?.["body"].body ?? [])) {
    const statement = fieldStatement(expression, module);
    const value = statement === undefined ? null : tables.valueOf(statement);
    const call = value === null ? undefined : bare(value);
    if (call === undefined || !isCallOf("volatile", call, imports)) continue;
    const table = tables.at(statement!.table);
    const key = statement!.key ?? table?.name;
    if (key === undefined) continue;
    const local = localUse(call["arguments"], constructor!);
    if (local === undefined) fields.set(key, { key, value: call, isPrivate: key.startsWith("#"), table });
    else
      ignored(
        call,
        `${key} uses ${local}, which exists only in the constructor, so volatile(…) has no effect and the value is stored`,
      );
  }
  return [...fields.values()];
}

/**
 * Returns something that `makers` use but that exists only in the function `owner`, worded for a message. Undefined if
 * there is none.
 */
function localUse(makers: readonly Node[], owner: Node): string | undefined {
  const local = localNames(owner);
  for (const maker of makers.map(bare)) {
    // A maker must be a function, or a path such as `make`, `this.make` or `Cache.make`. Anything else is a value that
    // was computed before the call, and cannot be computed again outside.
    if (!isFunction(maker) && !/^(?:Identifier|ThisExpression)$/.test(rootOf(maker).type)) return "a value";
    if (mentionsSuper(maker)) return "`super`";
    for (const name of freeNames(maker)) if (local.has(name)) return `\`${name}\``;
  }
  return undefined;
}

/** Whether the field's function is an arrow that only returns a literal or an empty collection. */
export function isLiteralVolatile({ value }: VolatileField): boolean {
  const [maker] = (bare(value)["arguments"] as readonly Node[]).map(bare);
  if (maker?.type !== "ArrowFunctionExpression" || maker["async"] === true) return false;
  return maker["params"].length === 0 && isLiteral(maker["body"]);
}

export function mentionsSuper(node: Node): boolean {
  if (node.type === "Super") return true;
  if (isFunction(node) && node.type !== "ArrowFunctionExpression") return false;
  return someChild(node, mentionsSuper);
}
