/**
 * Finds the WeakMaps and WeakSets in which a class keeps part of its objects' state: private fields, compiled for a
 * target without them, and tables written by hand, such as `slots.set(this, …)` in a constructor. The heap then stores
 * their entries like private fields (heap/changes/side-tables.ts). What is added outside of the construction is a cache, and
 * stays as it is.
 */
import { bare, called, expressionsOf, forEachChild, isClass, isFunction, type Node, rootOf } from "../text/ast.ts";
import { localNames } from "../text/scopes.ts";
import type { ModuleState } from "../writes/module-state.ts";
import { constructorOf, directEntry, fieldStatement, type FieldStatement } from "./constructor-fields.ts";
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
  /** What every object has in it, if that is no state: accessors, or a method. */
  readonly constant: Node | undefined;
  /** Whether an object may be without entry, as in a table that the program itself writes. */
  readonly isOptional: boolean;
}

/** What is known about the names of a class. */
interface Names {
  readonly name: string;
  /** The name under which earlier versions of MaceKen stored the class. */
  readonly former: string;
  /** Private fields by the variables that stand for them, if the module's source map shows it. */
  readonly tables?: Readonly<Record<string, string>> | undefined;
}

/** The tables of one class. */
export class SideTables {
  readonly #code: string;
  readonly #byPath = new Map<string, SideTable>();
  readonly #cells = new Set<Node>();
  /** The names that earlier versions of MaceKen gave to tables, with those that they have now. */
  readonly renamed: Record<string, string> = {};

  /** `first`: the statements with which the constructor begins. */
  constructor(
    state: ModuleState,
    definition: Node,
    { name: className, former: formerClassName, tables }: Names,
    first: readonly FieldStatement[],
    module: LoweredModule,
  ) {
    const { code } = state;
    this.#code = code;
    if (!module.passesThis) return;
    const always = new Set(first.map(({ table }) => table));
    const taken = new Set<string>();
    for (const { key } of definition["body"].body as Node[])
      if (key?.type === "PrivateIdentifier") taken.add(`#${key["name"]}`);
    for (const { table, isHidden, isDirect, inCell, isConstant, value } of entriesMade(definition, module)) {
      const path = this.#pathOf(table!);
      // Only the first statement makes the entry. Later ones set the value in it.
      if (this.#byPath.has(path)) continue;
      if (inCell !== undefined) {
        this.#cells.add(value!);
        replaceCell(state, value!, inCell);
      }
      const variable: string = table!["property"]?.name ?? table!["name"];
      const isNamed = variable.startsWith("_") || (isDirect && variable.length > 2);
      const found = tables?.[variable] ?? (isNamed ? fieldName(code, variable, className) : `#~${this.#byPath.size}`);
      const name = taken.has(found) ? `#${path}` : found;
      taken.add(name);
      const former = isNamed ? fieldName(code, variable, formerClassName) : found;
      if (former !== found) this.renamed[former] = name;
      this.#byPath.set(path, {
        name,
        path,
        isHidden,
        hasCells: inCell !== undefined,
        constant: isConstant ? value! : undefined,
        isOptional: !always.has(table) || (isDirect && !path.startsWith(`_${className}_`)),
      });
    }
  }

  /** The table that an expression names. */
  at(expression: Node | undefined): SideTable | undefined {
    return expression === undefined ? undefined : this.#byPath.get(this.#pathOf(expression));
  }

  /** The value that a statement gives to its field. */
  valueOf({ value, inCell }: FieldStatement): Node | null {
    return inCell !== undefined && this.#cells.has(value!) ? inCell : value;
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
  const look = (call: Node, local: ReadonlySet<string>): void => {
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
    if (node.type === "CallExpression") look(node, local);
    forEachChild(node, (child) => visit(child, local));
  };
  const constructor = constructorOf(definition);
  if (constructor !== undefined) visit(constructor["body"], localNames(constructor));
  for (const { type, value, static: isStatic } of members)
    if (type === "PropertyDefinition" && isStatic !== true && value !== null) visit(value, new Set());
  // A set also visits what is added while it is walked.
  for (const method of methods) {
    const local = localNames(method);
    for (const expression of expressionsOf(method["body"].body))
      if (expression.type === "CallExpression") look(expression, local);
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
  const [, underline, name, digits] = /^(_?)(.*?)(_?\d*)$/.exec(
    variable.startsWith(prefix) ? `_${variable.slice(prefix.length)}` : variable,
  )!;
  if (underline === "" || name === "") return `#${variable}`;
  const isCertain = variable.startsWith(prefix)
    ? !digits!.startsWith("_") || !hasName(code, variable.slice(0, -digits!.length))
    : digits === "" && !code.includes("_classPrivateFieldInitSpec");
  return isCertain ? `#${name}${digits}` : `#${name}~${digits}`;
}

/** Whether the text has this name, and not only longer ones. */
function hasName(code: string, name: string): boolean {
  for (let at = code.indexOf(name); at >= 0; at = code.indexOf(name, at + 1))
    if (!/[\w$]/.test(code[at + name.length] ?? "")) return true;
  return false;
}

/**
 * Replaces a literal `{ writable: true, value }`, in which some compilers keep private values, by a cell that notifies the
 * heap of writes.
 */
function replaceCell(state: ModuleState, cell: Node, value: Node): void {
  state.edits.replace(cell.start, value.start, `${state.use("p")}(this,`);
  state.edits.replace(value.end, cell.end, ")");
}
