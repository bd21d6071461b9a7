/**
 * What a module tells about the compiler that made it: whether that turned the fields of classes into statements, and
 * what its helpers do. Everything is found out when it is first asked for, because few modules need it.
 */
import { bare, expressionsOf, forEachChild, isFunction, namesIn, type Node } from "../text/ast.ts";
import { localNames } from "../text/scopes.ts";

/** Modules of the usual compilers' helpers, whose functions cannot be looked into from here. */
const helperPackages = /^(?:tslib|@swc\/helpers|@babel\/runtime|@oxc-project\/runtime)(?:$|\/)/;

interface Facts {
  /** Functions by the variables that hold them, also after a detour over a property with a computed name. */
  readonly functions: ReadonlyMap<string, readonly Node[]>;
  /** Variables of the module itself. */
  readonly topLevel: ReadonlySet<string>;
  /** Local names of helpers that were imported, with the names that they have in their package. */
  readonly helpers: ReadonlyMap<string, string>;
  readonly declaresFields: boolean;
  readonly readsCells: boolean;
}

export class LoweredModule {
  readonly #program: Node;
  /** Whether the text passes `this` to any function as its first or second argument. */
  readonly passesThis: boolean;
  #facts: Facts | undefined;

  constructor(program: Node, code: string) {
    this.#program = program;
    this.passesThis = /[(,]\s*this\s*[,)]/.test(code);
  }

  /**
   * Whether no class of the module declares a public field. The compiler has then turned such fields into assignments,
   * or the program has none: in either case constructors begin with the initial values.
   */
  get assignsFields(): boolean {
    return !this.#read().declaresFields;
  }

  /** Whether the compiler keeps private values in objects `{ writable, value }`, as the helpers of SWC expect them. */
  get usesCells(): boolean {
    const { functions, helpers, readsCells } = this.#read();
    return (
      readsCells ||
      functions.has("_class_private_field_init") ||
      [...helpers.values()].some((name) => /^@swc\/|classPrivateField(?:Get|Set)\b/.test(name))
    );
  }

  /** Whether the called function defines a property of its first argument: `__publicField`, `_define_property`. */
  definesFields(callee: Node): boolean {
    return this.#does(callee, /define_?property|publicfield/i, (body) =>
      mentions(body, (node) => keyOf(node) === "enumerable"),
    );
  }

  /** Whether the called function writes to a WeakMap or WeakSet: `__privateAdd`, `_class_private_field_init`. */
  fillsTables(callee: Node): boolean {
    return this.#does(callee, /private.*(?:init|set)/i, (body) => mentions(body, fillsTable));
  }

  /**
   * The module's tables to which a called function adds its argument number `at`, whatever happens: `CreateSlots(this)`.
   * Only tables at the top level are found, which the class of the caller sees, too.
   */
  tablesWithArgument(callee: Node, at: number): readonly Node[] {
    const { functions, topLevel } = this.#read();
    const found: Node[] = [];
    const seen = new Set<Node>();
    const search = (called: Node, place: number): void => {
      for (const each of called.type === "Identifier" ? (functions.get(called["name"]) ?? []) : []) {
        const parameter: unknown = each["params"][place]?.name;
        if (parameter === undefined || seen.has(each) || seen.size > callsMost) continue;
        seen.add(each);
        for (const call of each["expression"] === true ? [bare(each["body"])] : expressionsOf(each["body"].body)) {
          if (call.type !== "CallExpression") continue;
          const target = bare(call["callee"]);
          const list: readonly Node[] = call["arguments"];
          const table: Node | undefined = fillsTable(call) ? bare(target["object"]) : undefined;
          if (table === undefined) list.forEach(({ name }, i) => name === parameter && search(target, i));
          else if (
            list[0]?.["name"] === parameter &&
            topLevel.has(table["name"]) &&
            !localNames(each).has(table["name"])
          )
            found.push(table);
        }
      }
    };
    search(callee, at);
    return found;
  }

  /** Whether a function, or one that it calls, does what `isIt` looks for. */
  #does(callee: Node, helperName: RegExp, isIt: (body: Node) => boolean): boolean {
    const { functions, helpers } = this.#read();
    const root = callee.type === "MemberExpression" ? bare(callee["object"]) : callee;
    if (root.type !== "Identifier") return false;
    const name: string = root["name"];
    const helper = helpers.get(name);
    if (helper !== undefined) return helperName.test(`${helper} ${String(callee["property"]?.name ?? "")}`);
    if (root !== callee) return false;
    const seen = new Set<string>();
    const search = (from: string): boolean => {
      if (seen.has(from) || seen.size > callsMost) return false;
      seen.add(from);
      return (functions.get(from) ?? []).some(
        (each) =>
          isIt(each["body"]) ||
          mentions(each["body"], (node) => {
            const called = node.type === "CallExpression" ? bare(node["callee"]) : undefined;
            return called?.type === "Identifier" && search(called["name"]);
          }),
      );
    };
    return search(name);
  }

  #read(): Facts {
    if (this.#facts !== undefined) return this.#facts;
    const functions = new Map<string, Node[]>();
    const helpers = new Map<string, string>();
    let declaresFields = false;
    let readsCells = false;
    const properties = new Map<string, string>();
    const note = (id: Node | null | undefined, value: Node | null): void => {
      const name = id === null || id === undefined ? undefined : (id["name"] ?? keyVariable(id));
      if (name === undefined || value === null) return;
      // tsc writes `(this && this.__helper) || function …`.
      const made = bare(value.type === "LogicalExpression" ? value["right"] : value);
      if (isFunction(made)) functions.set(name, [...(functions.get(name) ?? []), made]);
      const property = keyVariable(made);
      if (property !== undefined) properties.set(name, property);
      const source = requiredModule(made);
      if (source !== undefined && helperPackages.test(source)) helpers.set(name, source);
    };
    const visit = (node: Node): void => {
      if (node.type === "FunctionDeclaration") note(node["id"], node);
      else if (node.type === "VariableDeclarator") note(node["id"], node["init"]);
      else if (node.type === "AssignmentExpression") note(bare(node["left"]), node["right"]);
      else if (node.type === "PropertyDefinition") declaresFields ||= node["key"].type !== "PrivateIdentifier";
      else if (node.type === "MemberExpression") readsCells ||= isCellRead(node);
      else if (node.type === "ImportDeclaration" && helperPackages.test(node["source"].value as string))
        for (const specifier of node["specifiers"] as Node[])
          helpers.set(
            specifier["local"].name,
            `${String(node["source"].value)} ${String(specifier["imported"]?.name ?? specifier["imported"]?.value ?? "")}`,
          );
      forEachChild(node, visit);
    };
    visit(this.#program);
    for (const [name, property] of properties)
      if (functions.has(property)) functions.set(name, functions.get(property)!);
    const topLevel = new Set<string>();
    for (const statement of this.#program["body"] as Node[])
      if (statement.type === "VariableDeclaration")
        for (const { id } of statement["declarations"] as Node[])
          for (const { name } of namesIn(id)) topLevel.add(name);
    return (this.#facts = { functions, topLevel, helpers, declaresFields, readsCells });
  }
}

/** Helpers call few others. A function that calls more is none. */
const callsMost = 8;

/** The module that `require("…")` loads, also inside of a call that makes a namespace of it. */
function requiredModule(value: Node): string | undefined {
  if (value.type !== "CallExpression") return undefined;
  const argument: Node | undefined = value["arguments"][0];
  if (argument === undefined) return undefined;
  if (value["callee"].name === "require") return argument.type === "Literal" ? String(argument["value"]) : undefined;
  return requiredModule(bare(argument));
}

/** `table.set(object, value)`, `table.add(object)`, or `cell.value = value` for a value that is kept in a cell. */
function fillsTable(node: Node): boolean {
  if (node.type === "AssignmentExpression") return bare(node["left"])["property"]?.name === "value";
  const callee = node.type === "CallExpression" ? bare(node["callee"]) : undefined;
  const name: unknown = callee?.type === "MemberExpression" ? callee["property"].name : undefined;
  return (name === "set" && node["arguments"].length === 2) || (name === "add" && node["arguments"].length === 1);
}

/** `cell.writable`, or `cell.get.call(…)` of accessors in a cell: no other code of a compiler contains these. */
function isCellRead({ property, object }: Node): boolean {
  return property.name === "writable" || (property.name === "call" && bare(object)["property"]?.name === "get");
}

/** `[key]` for `globalThis[key]`: functions that several copies of a library share are found in this way. */
function keyVariable(node: Node): string | undefined {
  return node.type === "MemberExpression" && node["computed"] && node["property"].type === "Identifier"
    ? `[${node["property"].name}]`
    : undefined;
}

function keyOf(node: Node): unknown {
  return node.type === "Property" && !node["computed"] ? (node["key"].name ?? node["key"].value) : undefined;
}

function mentions(node: Node, isIt: (node: Node) => boolean): boolean {
  if (isIt(node)) return true;
  let found = false;
  forEachChild(node, (child) => {
    found ||= mentions(child, isIt);
  });
  return found;
}
