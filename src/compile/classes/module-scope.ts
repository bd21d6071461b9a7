/**
 * Analyses a module's top-level scope: which of its variables never get another value, and where functions change
 * variables of the module, objects that these hold, or static fields. Such changes are not part of a node's state, so
 * the runtime refuses them in a turn, unless the variable is declared with `volatile`. Does not decide how anything is compiled.
 */
import { importsOf, isCallOf, type MacekenImports } from "../text/maceken-imports.ts";
import { bare, forEachChild, isClass, isFunction, namesIn, type Node, topLevelVariables } from "../text/ast.ts";
import { type Scope, Scopes } from "../text/scopes.ts";

/** An expression that changes something at module scope. */
export interface ModuleWrite {
  /** The variable, or the static field. */
  readonly name: string;
  /** The text of the object that is changed, or of the class. Undefined if the variable itself is assigned. */
  readonly object: string | undefined;
  /** The text of the variable or static field through which the object is reached. */
  readonly root?: string;
  readonly how: "variable" | "static" | "property" | "call";
  readonly isDeclared: boolean;
}

/** With "unknown", a tool has chosen the names at module scope, so they mean nothing in the next version. */
export type ModuleOwner = "program" | "library" | "unknown";

export interface ModuleScope {
  /** The variables that may hold objects and are never reassigned, each with the expression that reads it. */
  readonly constants: ReadonlyMap<string, string>;
  /**
   * The writes, by the expression to which a run-time check can be added: the assignment of a variable, or the object
   * that is changed.
   */
  readonly writes: ReadonlyMap<Node, readonly ModuleWrite[]>;
}

/** Methods that change a Map, Set or array. */
const mutatingMethods: ReadonlySet<string> = new Set([
  "set",
  "add",
  "delete",
  "clear",
  "push",
  "pop",
  "shift",
  "unshift",
  "splice",
]);

/** In a bundle, nothing shows which variables belong to the program and which to a library. */
const isBundle = /\b__commonJS\b|\b__webpack_require__\b|^\/\/ (?:\.\.\/)*node_modules\//m;
/** Minified names mean nothing to a reader, and something else in the next build. */
const isMinified = /^.{10000}/m;

const noWrites: ModuleScope["writes"] = new Map();

/** Analyses the module's scope. The writes of libraries are not reported. `writtenCode` lacks the long lines that our own passes add. */
export function moduleScopeOf(program: Node, code: string, writtenCode: string, owner: ModuleOwner): ModuleScope {
  if (owner === "unknown" || isMinified.test(writtenCode)) return { constants: new Map(), writes: noWrites };
  if (owner === "library") return { constants: objectsIn(program), writes: noWrites };
  const scope = new ScopeReader(program, code);
  return isBundle.test(code) ? { constants: scope.constants, writes: noWrites } : scope;
}

/**
 * The declared or exported variables that may hold an object, each with the expression that reads it. This includes
 * lazily initialised variables.
 */
function objectsIn(program: Node): Map<string, string> {
  const found = new Map<string, string>();
  for (const statement of program["body"] as Node[]) {
    const declaration: Node = statement["declaration"] ?? statement;
    if (declaration.type === "VariableDeclaration") {
      for (const { id, init } of declaration["declarations"] as { id: Node; init: Node | null }[])
        if ((declaration["kind"] !== "const" && isEmpty(init)) || mayBeObject(init))
          for (const { name } of namesIn(id)) found.set(name, name);
    } else if (statement.type === "ExpressionStatement") {
      // `exports.Open = new Status()`, as `tsc` writes it for CommonJS.
      const { type, left, right } = statement["expression"] as Node;
      if (type !== "AssignmentExpression" || left["object"]?.name !== "exports" || left["computed"]) continue;
      if (mayBeObject(right)) found.set(left["property"].name, `exports.${left["property"].name}`);
    }
  }
  return found;
}

/** The context of a node: its scope, and the kind of function that contains it. */
interface Surrounding {
  readonly scope: Scope | undefined;
  readonly isInFunction: boolean;
  /** Whether `this` is a class. */
  readonly isStatic: boolean;
  /** A variable that an enclosing `if` has found to be unset. Assigning it here is lazy initialisation. */
  readonly missing: string | undefined;
}

/** Returns the surrounding of `child`. `outer` is that of `parent`. */
function surroundingOf(child: Node, parent: Node, scope: Scope | undefined, outer: Surrounding): Surrounding {
  let surrounding = scope === outer.scope ? outer : { ...outer, scope };
  const isStatic = parent["static"] === true;
  if (parent.type === "IfStatement" && child === parent["consequent"])
    surrounding = { ...surrounding, missing: missingIn(parent["test"]) ?? surrounding.missing };
  // An initialiser runs whenever an object is made.
  if (parent.type === "PropertyDefinition" && child === parent["value"])
    surrounding = { ...surrounding, isInFunction: surrounding.isInFunction || !isStatic, isStatic };
  if (!isFunction(child)) return surrounding;
  const isMethod = parent.type === "MethodDefinition" && child === parent["value"];
  const keepsThis = child.type === "ArrowFunctionExpression";
  return {
    scope,
    isInFunction: true,
    isStatic: isMethod ? isStatic : keepsThis && surrounding.isStatic,
    missing: undefined,
  };
}

class ScopeReader implements ModuleScope {
  readonly constants: Map<string, string>;
  readonly writes = new Map<Node, ModuleWrite[]>();
  readonly #code: string;
  readonly #scopes = new Scopes();
  /** The module's own variables, and what it imports. */
  readonly #variables = new Set<string>();
  readonly #volatile: MacekenImports;
  readonly #volatileVariables = new Set<string>();
  readonly #volatileStatics = new Set<string>();
  readonly #classes = new Set<string>();

  constructor(program: Node, code: string) {
    this.#code = code;
    this.constants = objectsIn(program);
    this.#volatile = importsOf(program, "volatile");
    for (const statement of program["body"] as Node[]) {
      const declaration: Node = statement["declaration"] ?? statement;
      if (declaration.type === "ImportDeclaration")
        for (const { local } of declaration["specifiers"] as Node[]) this.#variables.add(local.name);
      else if (isClass(declaration) && declaration["id"] !== null) this.#classes.add(declaration["id"].name);
    }
    for (const { id, init } of topLevelVariables(program))
      for (const { name } of namesIn(id)) {
        this.#variables.add(name);
        if (this.#isVolatile(init)) this.#volatileVariables.add(name);
      }
    if (code.includes("volatile")) this.#findVolatileStatics(program);
    this.#visit(program, { scope: undefined, isInFunction: false, isStatic: false, missing: undefined });
  }

  #isVolatile(init: Node | null): boolean {
    return init !== null && isCallOf("volatile", bare(init), this.#volatile);
  }

  /** Some compilers move `static count = …` behind the class, as `Order.count = …`. */
  #findVolatileStatics(node: Node): void {
    if (node.type === "PropertyDefinition" && node["static"] && this.#isVolatile(node["value"]))
      this.#volatileStatics.add(node["key"].name);
    if (node.type === "AssignmentExpression" && this.#isVolatile(node["right"]))
      this.#volatileStatics.add(node["left"].property?.name);
    if (!isFunction(node)) forEachChild(node, (child) => this.#findVolatileStatics(child));
  }

  #visit(node: Node, surrounding: Surrounding): void {
    switch (node.type) {
      case "AssignmentExpression":
        this.#target(node, bare(node["left"]), surrounding);
        break;
      case "UpdateExpression":
        this.#target(node, bare(node["argument"]), surrounding);
        break;
      case "UnaryExpression":
        if (node["operator"] === "delete") this.#member(bare(node["argument"]), surrounding);
        break;
      case "ForInStatement":
      case "ForOfStatement":
        if (node["left"].type !== "VariableDeclaration") this.#target(node["right"], bare(node["left"]), surrounding);
        break;
      case "CallExpression": {
        const callee = bare(node["callee"]);
        if (callee.type === "MemberExpression" && !callee["computed"] && mutatingMethods.has(callee["property"].name))
          this.#object(callee["object"], "call", surrounding);
        if (callee["object"]?.name === "Object" && callee["property"].name === "assign" && node["arguments"].length > 0)
          this.#object(node["arguments"][0], "property", surrounding);
      }
    }
    this.#scopes.enter(node, surrounding.scope, (child, scope) =>
      this.#visit(child, surroundingOf(child, node, scope, surrounding)),
    );
  }

  #isOfModule(name: string, { scope }: Surrounding): boolean {
    return this.#variables.has(name) && this.#scopes.find(name, scope) === undefined;
  }

  /** `target` gets another value. `node` is the expression to which a check can be added. */
  #target(node: Node, target: Node, surrounding: Surrounding): void {
    if (target.type === "MemberExpression") return this.#member(target, surrounding);
    for (const { name } of namesIn(target)) {
      if (!this.#isOfModule(name, surrounding)) continue;
      // A variable that is set once, when it is first needed, may still hold a constant.
      if (node["operator"] !== "??=" && node["operator"] !== "||=" && surrounding.missing !== name)
        this.constants.delete(name);
      if (surrounding.isInFunction)
        this.#write(node, { name, object: undefined, how: "variable", isDeclared: this.#volatileVariables.has(name) });
    }
  }

  #member(member: Node, surrounding: Surrounding): void {
    if (member.type !== "MemberExpression" || !surrounding.isInFunction) return;
    const object = bare(member["object"]);
    if (isMaybeClass(object, surrounding) && !member["computed"]) {
      const { name } = member["property"] as Node;
      const text = this.#code.slice(object.start, object.end);
      this.#write(object, { name, object: text, how: "static", isDeclared: this.#volatileStatics.has(name) });
    }
    this.#object(object, "property", surrounding);
  }

  #write(node: Node, write: ModuleWrite): void {
    this.writes.getOrInsert(node, []).push(write);
  }

  /** Records that the object's content changes, if a path of properties leads to it from a variable or a static field. */
  #object(node: Node, how: "property" | "call", surrounding: Surrounding): void {
    if (!surrounding.isInFunction) return;
    const path = [bare(node)];
    while (path[0]!.type === "MemberExpression") path.unshift(bare(path[0]!["object"]));
    const [first, second] = path as [Node, Node | undefined];
    const isStatic = first.type === "ThisExpression" ? surrounding.isStatic : this.#isClass(first, surrounding);
    const root = isStatic ? second : first;
    if (root === undefined || (isStatic ? root["computed"] : !this.#isOfModule(first["name"], surrounding))) return;
    // The check evaluates the path again, so it ends before a key that may run code. That object then stands for the changed one.
    const end = path.findIndex(
      (each) => each["optional"] === true || (each["computed"] && !isPlainKey(each["property"])),
    );
    const checked = path.at(end < 0 ? -1 : end - 1)!;
    if (checked.end < root.end || (end >= 0 && how === "call")) return;
    const textOf = ({ start, end }: Node): string => this.#code.slice(start, end).replace(/(?:\/\/.*)?\r?\n\s*/g, "");
    this.#write(checked, {
      name: textOf(root),
      root: textOf(root),
      object: textOf(checked),
      how,
      isDeclared: isStatic
        ? this.#volatileStatics.has(root["property"].name)
        : this.#volatileVariables.has(first["name"]),
    });
  }

  #isClass({ name }: Node, { scope }: Surrounding): boolean {
    return this.#classes.has(name) && this.#scopes.find(name, scope) === undefined;
  }
}

function isPlainKey(key: Node): boolean {
  if (key.type === "MemberExpression") return !key["computed"] && isPlainKey(key["object"]);
  return key.type === "Identifier" || key.type === "Literal" || key.type === "ThisExpression";
}

/** Whether the expression may be a class: `Order`, `this` in a static method, or `this.constructor`. */
function isMaybeClass(object: Node, { isStatic }: Surrounding): boolean {
  if (object.type === "Identifier") return /^[A-Z]/.test(object["name"]);
  if (object.type === "ThisExpression") return isStatic;
  return (
    object.type === "MemberExpression" &&
    object["object"].type === "ThisExpression" &&
    !object["computed"] &&
    object["property"].name === "constructor"
  );
}

/** The name in `!name`, `name === undefined` and `name == null`. */
function missingIn(test: Node): string | undefined {
  const node = bare(test);
  if (node.type === "UnaryExpression" && node["operator"] === "!") return bare(node["argument"])["name"];
  if (node.type !== "BinaryExpression" || !/^===?$/.test(node["operator"])) return undefined;
  const { left, right } = node as unknown as { left: Node; right: Node };
  return isNothing(right) ? left["name"] : undefined;
}

/** Whether the node is `undefined` or `null`. */
function isNothing(node: Node): boolean {
  return node["name"] === "undefined" || (node.type === "Literal" && node["value"] === null);
}

/** Whether a variable has no value at first. */
function isEmpty(init: Node | null): boolean {
  return init === null || isNothing(bare(init));
}

/** False for values that are certainly no objects with state: literals, functions and classes. */
function mayBeObject(init: Node | null): boolean {
  if (init === null) return false;
  const node = bare(init);
  // `exports.a = exports.b = undefined`
  if (node.type === "AssignmentExpression") return mayBeObject(node["right"]);
  return !(
    isFunction(node) ||
    isClass(node) ||
    node["name"] === "undefined" ||
    ["Literal", "TemplateLiteral", "UnaryExpression", "BinaryExpression", "UpdateExpression"].includes(node.type)
  );
}
