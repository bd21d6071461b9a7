/**
 * Finds the fields that a constructor makes by statements. Compilers write such statements for fields that the target
 * does not have: `this.total = 0`, `__publicField(this, "total", 0)`, `_value.set(this, 0)`,
 * `_class_private_field_init(this, _value, { writable: true, value: 0 })`. Only the form of a statement counts, because
 * minified helpers have other names. side-tables.ts and class-registration.ts use what was found.
 *
 * A private field may be in a *side table* (a WeakMap by object) or in a *hidden*, non-enumerable property. A *cell* is
 * an object `{ writable: true, value }` around its value.
 */
import { bare, called, constructorOf, expressionsOf, isPath, keyName, type Node } from "../text/ast.ts";
import type { LoweredModule } from "./lowered-module.ts";

/** One statement that makes a field of `this` or sets it. */
export interface FieldStatement {
  /** The name of a public field, or of a private one with its "#". Undefined if the field is in a side table. */
  readonly key: string | undefined;
  /** The WeakMap or WeakSet that has the field, as the statement names it; or the name of a hidden property. */
  readonly table: Node | undefined;
  readonly isHidden: boolean;
  /** Whether the table's own method is called, `slots.set(this, …)`, and no helper. */
  readonly isDirect: boolean;
  /** The assigned value; null if the statement has none. */
  readonly value: Node | null;
  /** If the value is a literal `{ writable: true, value }`, in which some compilers keep private values: what is in it. */
  readonly inCell: Node | undefined;
  /** Whether only a field can be written in this way, and not an assignment of the program. */
  readonly isDeclared: boolean;
  /** Whether the value has only functions of the module: accessors or a method, which are not state. */
  readonly isConstant: boolean;
}

/** Recognises an expression that creates or sets a field. Returns undefined for any other. */
export function fieldStatement(expression: Node, module: LoweredModule): FieldStatement | undefined {
  if (expression.type === "AssignmentExpression") return assignment(expression);
  if (expression.type !== "CallExpression") return undefined;
  const [first, second, third] = (expression["arguments"] as Node[]).map(bare);
  const callee = called(expression);
  const method = callee.type === "MemberExpression" && !callee["computed"] ? callee["property"].name : undefined;
  if (first?.type === "ThisExpression") {
    if (second === undefined)
      return method === "add" && isPath(callee["object"]) ? directEntry(callee["object"], null) : undefined;
    if (method === "set" && isPath(callee["object"])) return directEntry(callee["object"], second);
    if (method === "defineProperty") return defined(second, third);
    if (second.type === "Literal" && typeof second["value"] === "string")
      return module.definesFields(callee) ? inObject(second["value"], third ?? null, true) : undefined;
    return isPath(second) && module.fillsTables(callee) ? given(second, third, module) : undefined;
  }
  // Newer versions of Babel pass the table first.
  return second?.type === "ThisExpression" && first !== undefined && isPath(first) && module.fillsTables(callee)
    ? given(first, third, module)
    : undefined;
}

function assignment(expression: Node): FieldStatement | undefined {
  const target = bare(expression["left"]);
  if (expression["operator"] !== "=" || target.type !== "MemberExpression") return undefined;
  const object = bare(target["object"]);
  const key: Node = target["property"];
  // `_class_private_field_loose_base(this, _value)[_value] = 0`
  if (object.type === "CallExpression" && target["computed"] && isPath(key)) {
    const [first, second] = object["arguments"] as Node[];
    const isSame = first?.type === "ThisExpression" && second?.["name"] === key["name"];
    return isSame ? { ...inTable(key, expression["right"]), isHidden: true } : undefined;
  }
  if (object.type !== "ThisExpression") return undefined;
  if (key.type === "PrivateIdentifier") return inObject(`#${key["name"]}`, expression["right"]);
  if (!target["computed"]) return inObject(key["name"], expression["right"]);
  const name = key.type === "Literal" ? String(key["value"]) : "#";
  return name.startsWith("#") ? undefined : inObject(name, expression["right"]);
}

/**
 * `Object.defineProperty(this, "total", { enumerable: true, configurable: true, writable: true, value: 0 })`, or
 * `Object.defineProperty(this, _value, { writable: true, value: 0 })` for a private field in a hidden property.
 */
function defined(key: Node, descriptor: Node | undefined): FieldStatement | undefined {
  const entries = entriesOf(descriptor);
  const value = entries.get("value");
  if (key.type === "Literal")
    return value !== undefined && entries.has("enumerable") ? inObject(String(key["value"]), value, true) : undefined;
  if (!isPath(key) || entries.size === 0 || entries.has("enumerable") || entries.has("configurable")) return undefined;
  if (value !== undefined && entries.has("writable")) return { ...inTable(key, value), isHidden: true };
  return [...entries.values()].every(isConstant)
    ? { ...inTable(key, descriptor!), isHidden: true, isConstant: true }
    : undefined;
}

function inObject(key: string, value: Node | null, isDeclared = false): FieldStatement {
  return { ...inTable(undefined, value), key, isDeclared };
}

function inTable(table: Node | undefined, value: Node | null): FieldStatement {
  const usual = { key: undefined, inCell: undefined, isHidden: false, isDirect: false, isConstant: false };
  return { ...usual, table, value, isDeclared: true };
}

/** `slots.set(this, value)` */
export function directEntry(table: Node, value: Node | null): FieldStatement {
  return { ...inTable(table, value), isDirect: true };
}

/** An entry as a helper gets it: some compilers keep values in cells, and put pairs of accessors beside them. */
function given(table: Node, value: Node | undefined, module: LoweredModule): FieldStatement {
  const made = inTable(table, value ?? null);
  const entries = entriesOf(value);
  if (entries.size === 0 || !module.usesCells) return made;
  if (entries.size === 2 && entries.has("writable") && entries.has("value"))
    return { ...made, inCell: entries.get("value")! };
  const isConst = [...entries].every(([key, each]) => (key === "get" || key === "set") && isConstant(each));
  return { ...made, isConstant: isConst };
}

/** Whether the value is a function of the module, or undefined. */
function isConstant(value: Node): boolean {
  return isPath(bare(value)) || (value.type === "UnaryExpression" && value["operator"] === "void");
}

/** The properties of a literal by name; empty for anything else. */
function entriesOf(literal: Node | undefined): ReadonlyMap<string, Node> {
  const entries = new Map<string, Node>();
  if (literal?.type !== "ObjectExpression") return entries;
  for (const property of literal["properties"] as Node[]) {
    if (property.type !== "Property" || property["computed"] || property["kind"] !== "init") return new Map();
    entries.set(keyName(property["key"]), property["value"]);
  }
  return entries;
}

/**
 * The statements at the beginning of a constructor, behind `super(…)`, that make fields. Assignments count until the first
 * statement that does anything else: later ones belong to the program.
 */
export function firstStatements(definition: Node, module: LoweredModule): FieldStatement[] {
  const constructor = constructorOf(definition);
  if (constructor === undefined) return [];
  const body: readonly Node[] = constructor["body"].body;
  const isDerived = definition["superClass"] !== null;
  const superAt = isDerived ? body.findIndex((statement) => expressionsOf([statement]).some(isSuperCall)) : 0;
  if (superAt < 0) return [];
  const behind = body.slice(superAt);
  // Variables without values are the compilers' temporaries.
  const end = behind.findIndex((statement) => statement.type !== "ExpressionStatement" && !isBareVar(statement));
  const expressions = expressionsOf(end < 0 ? behind : behind.slice(0, end));
  const found: FieldStatement[] = [];
  let isBeginning = true;
  for (const expression of expressions.slice(isDerived ? expressions.findIndex(isSuperCall) + 1 : 0)) {
    const statement = fieldStatement(expression, module);
    if (statement === undefined) isBeginning &&= expression.type === "Literal";
    else if (isBeginning || statement.isDeclared) found.push(statement);
  }
  return found;
}

function isSuperCall(expression: Node): boolean {
  return expression.type === "CallExpression" && expression["callee"].type === "Super";
}

function isBareVar(statement: Node): boolean {
  return (
    statement.type === "VariableDeclaration" &&
    (statement["declarations"] as Node[]).every((declarator) => declarator["init"] === null)
  );
}

/** The names of the variables that the function declares without values, outside of blocks. */
export function bareVariables(owner: Node): ReadonlySet<string> {
  const statements = (owner["body"].body as Node[]).filter(isBareVar);
  return new Set(statements.flatMap(({ declarations }) => (declarations as Node[]).map(({ id }) => id.name as string)));
}
