/**
 * Lists the instance fields of a class that are stored and whose names are not computed, with their initialisers. Objects
 * that an earlier version stored may lack some of them, and get them from these initialisers.
 */
import { constructorOf, keyName, type Node } from "../text/ast.ts";
import { freeNames, localNames } from "../text/scopes.ts";
import { bareVariables, type FieldStatement } from "./constructor-fields.ts";
import type { ConstructorWrites } from "./constructor-writes.ts";
import type { LoweredModule } from "./lowered-module.ts";
import type { SideTables } from "./side-tables.ts";
import type { VolatileField } from "./volatile-fields.ts";

export interface PersistentField {
  /** Includes the "#" of private names. */
  readonly key: string;
  readonly value: Node | null;
  /** Variables without values that the initialiser uses: a compiler puts intermediate results there. */
  readonly temporaries: readonly string[];
  /** Whether only the constructor shows that the class has this public field. */
  readonly isAssigned: boolean;
  /** Whether the field is not declared, but the program's own constructor always sets it to this value. */
  readonly isMade?: true;
}

/**
 * `first`: the statements with which the constructor begins. They count as declarations if the compiler of the module
 * has turned fields into such statements. `tables`: the WeakMaps in which that compiler keeps private fields.
 * `volatiles`: the fields that are not stored.
 */
export function persistentFields(
  definition: Node,
  volatiles: readonly VolatileField[],
  tables: SideTables,
  first: readonly FieldStatement[],
  module: LoweredModule,
  writes: ConstructorWrites,
): PersistentField[] {
  const fields = new Map<string, PersistentField>();
  const isVolatile = (name: string): boolean => volatiles.some(({ key }) => key === name);
  for (const member of definition["body"].body as Node[]) {
    if (member.type !== "PropertyDefinition" || member["static"] || member["computed"]) continue;
    const name = keyName(member["key"]);
    if (!isVolatile(name)) fields.set(name, { key: name, value: member["value"], temporaries: [], isAssigned: false });
  }
  const constructor = constructorOf(definition);
  if (constructor === undefined) return [...fields.values()];
  const local = localNames(constructor);
  const temporaries = bareVariables(constructor);
  for (const statement of first) {
    const { key, table, isDeclared } = statement;
    const value = tables.valueOf(statement);
    const side = tables.at(table);
    const name = key ?? side?.name;
    if (name === undefined || side?.constant !== undefined || isVolatile(name)) continue;
    if (!isDeclared && !module.assignsFields) continue;
    const known = fields.get(name);
    // A declaration with a value takes precedence over later assignments by the program.
    if (known !== undefined && !known.isAssigned && side === undefined && known.value !== null) continue;
    const used = value === null ? [] : [...freeNames(value)].filter((each) => local.has(each));
    const isPrivate = name.startsWith("#");
    if (used.every((each) => temporaries.has(each)))
      fields.set(name, { key: name, value, temporaries: used, isAssigned: !isPrivate && (known?.isAssigned ?? true) });
    else if ((isPrivate || isDeclared) && known === undefined)
      fields.set(name, { key: name, value: null, temporaries: [], isAssigned: !isPrivate });
  }
  for (const [name, value] of writes.fields) {
    const known = fields.get(name);
    if (value === null || isVolatile(name)) continue;
    if (known === undefined) {
      if (!name.startsWith("#"))
        fields.set(name, { key: name, value, temporaries: [], isAssigned: false, isMade: true });
    } else if (known.value === null) fields.set(name, { ...known, value });
  }
  return [...fields.values()];
}
