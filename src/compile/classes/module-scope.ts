/**
 * Analyses a module's top-level scope: which of its variables never get another value, and where functions change
 * variables of the module, objects that these hold, or static fields. Such changes are not part of a node's state, so
 * the runtime warns if a turn makes one. Does not decide how anything is compiled.
 */
import { bare, isClass, isFunction, namesIn, type Node } from "../text/ast.ts";
import { type Scope, Scopes } from "../text/scopes.ts";

/** An expression that changes something at module scope. */
export interface ModuleWrite {
  /** The variable, or the static field. */
  readonly name: string;
  /** The text of the object that the variable holds, or of the class. Undefined if the variable itself is assigned. */
  readonly object: string | undefined;
  readonly isStatic: boolean;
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

/**
 * A variable with such a name is taken for a cache, which may lose its content at any time, so writes to it cause no
 * warning.
 */
const cacheName = /cache|memo/i;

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

  constructor(program: Node, code: string) {
    this.#code = code;
    this.constants = objectsIn(program);
    for (const statement of program["body"] as Node[]) {
      const declaration: Node = statement["declaration"] ?? statement;
      if (declaration.type === "ImportDeclaration")
        for (const { local } of declaration["specifiers"] as Node[]) this.#variables.add(local.name);
      else if (declaration.type === "VariableDeclaration")
        for (const { name } of namesIn(declaration)) this.#variables.add(name);
    }
    this.#visit(program, { scope: undefined, isInFunction: false, isStatic: false, missing: undefined });
  }

  #visit(node: Node, surrounding: Surrounding): void {
    switch (node.type) {
      case "AssignmentExpression":
        this.#assignment(node, surrounding);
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
          this.#object(callee["object"], surrounding);
      }
    }
    this.#scopes.enter(node, surrounding.scope, (child, scope) =>
      this.#visit(child, surroundingOf(child, node, scope, surrounding)),
    );
  }

  #isOfModule(name: string, { scope }: Surrounding): boolean {
    return this.#variables.has(name) && this.#scopes.find(name, scope) === undefined;
  }

  #assignment(node: Node, surrounding: Surrounding): void {
    const left = bare(node["left"]);
    // `??=` is lazy initialisation, which would be repeated after a restart.
    const isLazyInit = node["operator"] === "??=" || node["operator"] === "||=";
    this.#target(
      node,
      left,
      isLazyInit ? { ...surrounding, missing: left["name"] as string | undefined } : surrounding,
      isLazyInit,
    );
  }

  /** `target` gets another value. `node` is the expression to which a check can be added. */
  #target(node: Node, target: Node, surrounding: Surrounding, isLazyInit = false): void {
    if (target.type === "MemberExpression") return isLazyInit ? undefined : this.#member(target, surrounding);
    for (const { name } of namesIn(target)) {
      if (!this.#isOfModule(name, surrounding) || surrounding.missing === name) continue;
      this.constants.delete(name);
      if (surrounding.isInFunction && !cacheName.test(name))
        this.#write(node, { name, object: undefined, isStatic: false });
    }
  }

  #member(member: Node, surrounding: Surrounding): void {
    if (member.type !== "MemberExpression") return;
    const object = bare(member["object"]);
    const key: Node = member["property"];
    if (!surrounding.isInFunction) return;
    if (isMaybeClass(object, surrounding) && !member["computed"] && key.type === "Identifier") {
      if (cacheName.test(key["name"])) return;
      const text = this.#code.slice(object.start, object.end);
      this.#write(object, { name: key["name"], object: text, isStatic: true });
    } else this.#object(object, surrounding);
  }

  #write(node: Node, write: ModuleWrite): void {
    const known = this.writes.get(node);
    if (known === undefined) this.writes.set(node, [write]);
    else known.push(write);
  }

  /** Records that the object's content changes. */
  #object(node: Node, surrounding: Surrounding): void {
    const object = bare(node);
    if (object.type !== "Identifier" || !surrounding.isInFunction) return;
    const name: string = object["name"];
    if (this.#isOfModule(name, surrounding) && !cacheName.test(name))
      this.#write(object, { name, object: name, isStatic: false });
  }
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
