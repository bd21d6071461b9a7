/**
 * Finds the WeakMaps and WeakSets in which a class keeps some of its objects' state. The heap then stores their entries
 * like private fields (heap/changes/side-tables.ts). For `#value = 0` and a target without private fields, compilers
 * write:
 *
 * | | in the constructor | the table |
 * |---|---|---|
 * | tsc | `_Counter_value.set(this, 0)` | a WeakMap |
 * | esbuild | `__privateAdd(this, _value, 0)` | a WeakMap, filled by a helper (lowered-module.ts) |
 * | SWC | `_class_private_field_init(this, _value, { writable: true, value: 0 })` | a WeakMap of *cells* |
 * | loose mode | `Object.defineProperty(this, _value, { writable: true, value: 0 })` | none: a *hidden* property |
 *
 * Tables written by hand count too, such as `slots.set(this, …)`. An entry that is added outside of the construction is
 * a cache, and stays as it is.
 */
import {
  bare,
  called,
  constructorOf,
  expressionsOf,
  forEachChild,
  isClass,
  isFunction,
  type Node,
  rootOf,
  keyName,
} from "../text/ast.ts";
import { localNames } from "../text/scopes.ts";
import type { ModuleState } from "../writes/module-state.ts";
import type { ClassName } from "./class-names.ts";
import { directEntry, fieldStatement, type FieldStatement } from "./constructor-fields.ts";
import type { LoweredModule } from "./lowered-module.ts";

/** One WeakMap or WeakSet, as one class uses it. */
export interface SideTable {
  /** The name of the private field for which it stands, with "#". */
  readonly name: string;
  /** The text that names the table. */
  readonly path: string;
  /** Whether it is not a table but the name of a hidden property. */
  readonly isHidden: boolean;
  /** Whether the values are in cells. */
  readonly hasCells: boolean;
  /** The entry that every object has in the table, if it is accessors or a method rather than state. */
  readonly constant: Node | undefined;
  /** Whether an object may be without entry, as in a table that the program itself writes. */
  readonly isOptional: boolean;
}

interface Names extends ClassName {
  /** Private fields by the variables that stand for them, if the module's source map shows it. */
  readonly fromMap: Readonly<Record<string, string>> | undefined;
}

/** The WeakMaps and hidden properties in which the private fields of one class are kept. */
export class SideTables {
  /** The names that earlier versions of MaceKen gave to tables, with those that they have now. */
  readonly renamed: Record<string, string> = {};
  readonly #code: string;
  readonly #names: Names;
  readonly #byPath = new Map<string, SideTable>();
  /** The literals `{ writable: true, value }` that make entries, each with its value. */
  readonly #cells = new Map<Node, Node>();
  /** The names of the class's private members, those in tables included. */
  readonly #taken = new Set<string>();

  /** `first`: the statements with which the constructor begins. Their tables have an entry for every object. */
  constructor(code: string, definition: Node, names: Names, first: readonly FieldStatement[], module: LoweredModule) {
    this.#code = code;
    this.#names = names;
    if (!module.passesThis) return;
    for (const { key } of definition["body"].body as Node[])
      if (key?.type === "PrivateIdentifier") this.#taken.add(keyName(key));
    const always = new Set(first.map(({ table }) => table));
    for (const statement of entriesMade(definition, module)) this.#add(statement, always.has(statement.table));
  }

  #add({ table, isHidden, isDirect, inCell, isConstant, value }: FieldStatement, isAlways: boolean): void {
    const path = this.#pathOf(table!);
    // Only the first statement makes the entry. Later ones set the value in it.
    if (this.#byPath.has(path)) return;
    if (inCell !== undefined) this.#cells.set(value!, inCell);
    const isByHand = isDirect && !path.startsWith(`_${this.#names.name}_`);
    this.#byPath.set(path, {
      name: this.#chooseName(table!, isDirect),
      path,
      isHidden,
      hasCells: inCell !== undefined,
      constant: isConstant ? value! : undefined,
      isOptional: isByHand || !isAlways,
    });
  }

  /** The name of the private field for which the table stands. If a minifier has named the table, only its number is known. */
  #chooseName(table: Node, isDirect: boolean): string {
    const { name: className, former: formerClassName, fromMap } = this.#names;
    const variable: string = table["property"]?.name ?? table["name"];
    const isNamed = variable.startsWith("_") || (isDirect && variable.length > 2);
    const found =
      fromMap?.[variable] ?? (isNamed ? fieldName(this.#code, variable, className) : `#~${this.#byPath.size}`);
    const name = this.#taken.has(found) ? `#${this.#pathOf(table)}` : found;
    this.#taken.add(name);
    const former = isNamed ? fieldName(this.#code, variable, formerClassName) : found;
    if (former !== found) this.renamed[former] = name;
    return name;
  }

  /** Replaces each literal `{ writable: true, value }` by a cell that notifies the heap of writes. */
  replaceCells(state: ModuleState): void {
    for (const [cell, value] of this.#cells) {
      state.edits.replace(cell.start, value.start, `${state.use("p")}(this,`);
      state.edits.replace(value.end, cell.end, ")");
    }
  }

  /** The table that an expression names. */
  at(expression: Node | undefined): SideTable | undefined {
    return expression === undefined ? undefined : this.#byPath.get(this.#pathOf(expression));
  }

  /** The value that a statement gives to its field. */
  valueOf({ value }: FieldStatement): Node | null {
    return this.#cells.get(value!) ?? value;
  }

  [Symbol.iterator](): Iterator<SideTable> {
    return this.#byPath.values();
  }

  #pathOf({ start, end }: Node): string {
    return this.#code.slice(start, end);
  }
}

/**
 * The statements that fill a table while an object is constructed: in the constructor and in initialisers of fields. Of
 * the methods that these call, only statements that always run count: `if (!sums.has(this)) sums.set(this, …)` is a cache.
 */
function entriesMade(definition: Node, module: LoweredModule): FieldStatement[] {
  const members: readonly Node[] = definition["body"].body;
  const found: FieldStatement[] = [];
  const methods = new Set<Node>();
  const inspect = (call: Node, local: ReadonlySet<string>): void => {
    const callee = bare(call["callee"]);
    if (callee.type === "MemberExpression" && callee["object"].type === "ThisExpression") {
      const { name, type } = callee["property"] as Node;
      const method = members.find(({ key, kind }) => kind === "method" && key.type === type && key.name === name);
      if (method !== undefined) methods.add(method["value"]);
    }
    const statement = fieldStatement(call, module);
    if (statement?.table !== undefined && !local.has(rootOf(statement.table)["name"])) found.push(statement);
    (call["arguments"] as Node[]).forEach((argument, at) => {
      if (argument.type !== "ThisExpression") return;
      for (const table of module.tablesWithArgument(called(call), at)) found.push(directEntry(table, null));
    });
  };
  const visit = (node: Node, local: ReadonlySet<string>): void => {
    if (isClass(node) || isFunction(node)) return;
    if (node.type === "CallExpression") inspect(node, local);
    forEachChild(node, (child) => visit(child, local));
  };
  const constructor = constructorOf(definition);
  if (constructor !== undefined) visit(constructor["body"], localNames(constructor));
  for (const { type, value, static: isStatic } of members)
    if (type === "PropertyDefinition" && isStatic !== true && value !== null) visit(value, new Set());
  // Iterating over a Set also visits the methods that are added during the loop.
  for (const method of methods) {
    const local = localNames(method);
    for (const expression of expressionsOf(method["body"].body))
      if (expression.type === "CallExpression") inspect(expression, local);
  }
  return found;
}

/**
 * The name of the private field for which a compiler made a variable. tsc writes `_Counter_value`, others `_value`. If
 * that is taken they add digits, and some remove those that the field had. Then the name ends with "~" and the digits,
 * and the heap finds the field by the rest (heap/objects/private-names.ts).
 */
function fieldName(code: string, variable: string, className: string): string {
  const prefix = `_${className.replace(/~\d+$/, "")}_`;
  const isOfTsc = variable.startsWith(prefix);
  const [, name = "", digits = ""] =
    /^_(.*?)(_?\d*)$/.exec(isOfTsc ? `_${variable.slice(prefix.length)}` : variable) ?? [];
  if (name === "") return `#${variable}`;
  // tsc adds `_1` only if the name without it is taken. Babel removes digits, so none of its names is certain.
  const isCertain = isOfTsc
    ? !digits.startsWith("_") || !hasName(code, variable.slice(0, -digits.length))
    : digits === "" && !code.includes("_classPrivateFieldInitSpec");
  return isCertain ? `#${name}${digits}` : `#${name}~${digits}`;
}

/** Whether the text has this name, and not only longer ones. */
function hasName(code: string, name: string): boolean {
  return new RegExp(`${RegExp.escape(name)}(?![\\w$])`).test(code);
}
