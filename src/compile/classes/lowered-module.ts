/**
 * A module is *lowered* if an earlier compiler has rewritten its classes for an older target: fields become statements of
 * the constructor, which call helpers such as `__publicField(this, "total", 0)`. Minifiers rename these helpers, so a
 * helper is recognised by what its body does, and by its name only if it is imported from a package of helpers. The
 * module is read when the first question is asked, because few modules need it.
 */
import { bare, expressionsOf, forEachChild, isFunction, namesIn, type Node, someNode, keyName } from "../text/ast.ts";
import { localNames } from "../text/scopes.ts";

/** Modules of the usual compilers' helpers, whose code is not visible from here. */
const helperPackages = /^(?:tslib|@swc\/helpers|@babel\/runtime|@oxc-project\/runtime)(?:$|\/)/;

/** A helper calls few other functions, so the search stops after this many. */
const maxHelperCalls = 8;

interface Facts {
  /** Functions by the variables that hold them, also through a property with a computed name. */
  readonly functions: Map<string, Node[]>;
  /** Variables of the module itself. */
  readonly topLevel: Set<string>;
  /** Local names of helpers that were imported, with their package and the names that they have there. */
  readonly helpers: Map<string, string>;
  /** Whether a class declares a public field. */
  declaresFields: boolean;
  /** Whether the module has code that reads *cells*, the objects `{ writable, value }` around private values. */
  readsCells: boolean;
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
    return this.#isHelper(callee, /define_?property|publicfield/i, isEnumerableKey);
  }

  /** Whether the called function writes to a WeakMap or WeakSet: `__privateAdd`, `_class_private_field_init`. */
  fillsTables(callee: Node): boolean {
    return this.#isHelper(callee, /private.*(?:init|set)/i, fillsTable);
  }

  /** Whether the function is imported under such a name, or else has code for which `isTypical` is true, or calls one that has. */
  #isHelper(callee: Node, importedName: RegExp, isTypical: (code: Node) => boolean): boolean {
    const root = callee.type === "MemberExpression" ? bare(callee["object"]) : callee;
    const imported = root.type === "Identifier" ? this.#read().helpers.get(root["name"]) : undefined;
    if (imported !== undefined) return importedName.test(`${imported} ${String(callee["property"]?.name ?? "")}`);
    const seen = new Set<string>();
    const leadsThere = (called: Node): boolean => {
      if (called.type !== "Identifier" || seen.has(called["name"]) || seen.size > maxHelperCalls) return false;
      seen.add(called["name"]);
      return this.#functionsNamed(called).some(({ body }) => someNode(body, isTypical) || someNode(body, callsIt));
    };
    const callsIt = (code: Node): boolean => code.type === "CallExpression" && leadsThere(bare(code["callee"]));
    return leadsThere(callee);
  }

  /**
   * The module's WeakMaps and WeakSets (*tables*) to which a called function unconditionally adds its argument number
   * `at`: `CreateSlots(this)`. Only tables at the top level are found, which the class of the caller sees, too.
   */
  tablesWithArgument(callee: Node, at: number, seen = new Set<Node>()): readonly Node[] {
    const found: Node[] = [];
    for (const each of this.#functionsNamed(callee)) {
      const parameter: unknown = each["params"][at]?.name;
      if (parameter === undefined || seen.has(each) || seen.size > maxHelperCalls) continue;
      seen.add(each);
      for (const call of each["expression"] === true ? [bare(each["body"])] : expressionsOf(each["body"].body)) {
        if (call.type !== "CallExpression") continue;
        const called = bare(call["callee"]);
        const positions = (call["arguments"] as Node[]).flatMap(({ name }, position) =>
          name === parameter ? [position] : [],
        );
        const table = fillsTable(call) ? bare(called["object"]) : undefined;
        if (table === undefined)
          found.push(...positions.flatMap((position) => this.tablesWithArgument(called, position, seen)));
        else if (positions.includes(0) && this.#isTopLevel(table["name"], each)) found.push(table);
      }
    }
    return found;
  }

  #isTopLevel(name: string, inside: Node): boolean {
    return this.#read().topLevel.has(name) && !localNames(inside).has(name);
  }

  #functionsNamed({ type, name }: Node): readonly Node[] {
    return type === "Identifier" ? (this.#read().functions.get(name) ?? []) : [];
  }

  #read(): Facts {
    this.#facts ??= factsOf(this.#program);
    return this.#facts;
  }
}

function factsOf(program: Node): Facts {
  const facts: Facts = {
    functions: new Map(),
    topLevel: new Set(),
    helpers: new Map(),
    declaresFields: false,
    readsCells: false,
  };
  const { functions, helpers } = facts;
  /** Variables that get their value from a property with a computed name. */
  const aliases = new Map<string, string>();
  const noteValue = (target: Node | null, value: Node | null): void => {
    const name = target === null ? undefined : (target["name"] ?? keyVariable(target));
    if (name === undefined || value === null) return;
    // tsc writes `(this && this.__helper) || function …`.
    const made = bare(value.type === "LogicalExpression" ? value["right"] : value);
    if (isFunction(made)) functions.getOrInsert(name, []).push(made);
    const property = keyVariable(made);
    if (property !== undefined) aliases.set(name, property);
    const source = requiredModule(made);
    if (source !== undefined && helperPackages.test(source)) helpers.set(name, source);
  };
  const visit = (node: Node): void => {
    if (node.type === "FunctionDeclaration") noteValue(node["id"], node);
    else if (node.type === "VariableDeclarator") noteValue(node["id"], node["init"]);
    else if (node.type === "AssignmentExpression") noteValue(bare(node["left"]), node["right"]);
    else if (node.type === "PropertyDefinition") facts.declaresFields ||= node["key"].type !== "PrivateIdentifier";
    else if (node.type === "MemberExpression") facts.readsCells ||= isCellRead(node);
    else if (node.type === "ImportDeclaration" && helperPackages.test(node["source"].value))
      for (const { local, imported } of node["specifiers"] as Node[])
        helpers.set(local.name, `${node["source"].value} ${imported === undefined ? "" : keyName(imported)}`);
    forEachChild(node, visit);
  };
  visit(program);
  for (const [name, property] of aliases) if (functions.has(property)) functions.set(name, functions.get(property)!);
  for (const statement of program["body"] as Node[])
    for (const { name } of namesIn(statement)) facts.topLevel.add(name);
  return facts;
}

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

/** The `enumerable: …` of a property's descriptor. */
function isEnumerableKey({ type, computed, key }: Node): boolean {
  return type === "Property" && !computed && keyName(key) === "enumerable";
}
