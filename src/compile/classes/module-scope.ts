/**
 * Looks at what lies at a module's scope: which of its variables never get another value, and where functions change
 * variables of the module, objects that these hold, or static fields. Such changes are not part of a node's state, so
 * the runtime warns if a turn makes one. Does not decide how anything is compiled.
 */
import { bare, forEachChild, isClass, isFunction, namesIn, type Node } from "../text/ast.ts";

/** A place that changes something at module scope. */
export interface ModuleWrite {
  /** The variable, or the static field. */
  readonly name: string;
  /** The text of the object that the variable holds, or of the class. Undefined if the variable itself is assigned. */
  readonly object: string | undefined;
  readonly isStatic: boolean;
}

/** Unknown: the names at module scope are not the author's, so they mean nothing in the next version. */
export type ModuleOwner = "program" | "library" | "unknown";

export interface ModuleScope {
  /** What may hold objects and is never assigned again: the expressions to read it, by name. */
  readonly constants: ReadonlyMap<string, string>;
  /** By the expression that can include a check: the assignment of a variable, or the object that is changed. */
  readonly writes: ReadonlyMap<Node, readonly ModuleWrite[]>;
}

/** Methods that change a Map, Set or array. */
const changers: ReadonlySet<string> = new Set([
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

/** A variable with such a name may lose its content at any time, and says so. */
const saysSo = /cache|memo/i;

const noWrites: ModuleScope["writes"] = new Map();

/** What libraries change at module scope is their own business. */
export function moduleScopeOf(program: Node, code: string, owner: ModuleOwner): ModuleScope {
  if (owner === "unknown" || isMinified.test(code)) return { constants: new Map(), writes: noWrites };
  if (owner === "library") return { constants: objectsIn(program), writes: noWrites };
  const scope = new ScopeReader(program, code);
  return isBundle.test(code) ? { constants: scope.constants, writes: noWrites } : scope;
}

/**
 * What may hold an object that the module declares or exports: the expressions to read it, by name. That includes
 * variables whose value is made when it is needed.
 */
function objectsIn(program: Node): Map<string, string> {
  const found = new Map<string, string>();
  for (const statement of program["body"] as Node[]) {
    const declaration: Node = statement["declaration"] ?? statement;
    if (declaration.type === "VariableDeclaration") {
      for (const { id, init } of declaration["declarations"] as { id: Node; init: Node | null }[])
        if ((declaration["kind"] !== "const" && isEmpty(init)) || mayBeObject(init))
          for (const { name } of namesIn(id) as unknown as { name: string }[]) found.set(name, name);
    } else if (statement.type === "ExpressionStatement") {
      // `exports.Open = new Status()`, as `tsc` writes it for CommonJS.
      const { type, left, right } = statement["expression"] as Node;
      if (type !== "AssignmentExpression" || left["object"]?.name !== "exports" || left["computed"]) continue;
      if (mayBeObject(right)) found.set(left["property"].name, `exports.${left["property"].name}`);
    }
  }
  return found;
}

/** What a node is inside of. */
interface Place {
  /** Names of the module that mean something else here. */
  readonly hidden: ReadonlySet<string>;
  readonly isInFunction: boolean;
  /** Whether `this` is a class. */
  readonly isStatic: boolean;
  /** A variable that has no value yet, as an `if` around this place has found out. It is being made when it is needed. */
  readonly missing: string | undefined;
}

class ScopeReader implements ModuleScope {
  readonly constants: Map<string, string>;
  readonly writes = new Map<Node, ModuleWrite[]>();
  readonly #code: string;
  readonly #variables = new Set<string>();
  readonly #assigned = new Set<string>();

  constructor(program: Node, code: string) {
    this.#code = code;
    for (const statement of program["body"] as Node[]) {
      for (const { local } of (statement.type === "ImportDeclaration" ? statement["specifiers"] : []) as Node[])
        this.#variables.add(local.name);
      const declaration: Node = statement["declaration"] ?? statement;
      if (declaration.type !== "VariableDeclaration") continue;
      for (const { id } of declaration["declarations"] as { id: Node }[])
        for (const { name } of namesIn(id) as unknown as { name: string }[]) this.#variables.add(name);
    }
    this.#visit(program, { hidden: new Set(), isInFunction: false, isStatic: false, missing: undefined });
    this.constants = objectsIn(program);
    for (const name of this.#assigned) this.constants.delete(name);
  }

  #visit(node: Node, place: Place): void {
    const inner = this.#placeIn(node, place);
    switch (node.type) {
      case "AssignmentExpression":
        this.#assignment(node, inner);
        break;
      case "UpdateExpression":
        this.#target(node, bare(node["argument"]), inner);
        break;
      case "UnaryExpression":
        if (node["operator"] === "delete") this.#member(bare(node["argument"]), inner);
        break;
      case "ForInStatement":
      case "ForOfStatement":
        if (node["left"].type !== "VariableDeclaration") this.#target(node["right"], bare(node["left"]), inner);
        break;
      case "CallExpression": {
        const callee = bare(node["callee"]);
        if (callee.type === "MemberExpression" && !callee["computed"] && changers.has(callee["property"].name))
          this.#object(callee["object"], inner);
        break;
      }
      case "IfStatement": {
        const missing = missingIn(node["test"]);
        this.#visit(node["test"], inner);
        this.#visit(node["consequent"], missing === undefined ? inner : { ...inner, missing });
        if (node["alternate"] !== null) this.#visit(node["alternate"], inner);
        return;
      }
      case "PropertyDefinition":
        // An initialiser runs whenever an object is made.
        if (node["computed"]) this.#visit(node["key"], inner);
        if (node["value"] !== null)
          this.#visit(node["value"], {
            ...inner,
            isInFunction: inner.isInFunction || node["static"] !== true,
            isStatic: node["static"] === true,
          });
        return;
      case "MethodDefinition":
        if (node["computed"]) this.#visit(node["key"], inner);
        this.#visitFunction(node["value"], inner, node["static"] === true);
        return;
    }
    if (isFunction(node))
      return this.#visitFunction(node, inner, node.type === "ArrowFunctionExpression" && inner.isStatic);
    forEachChild(node, (child) => this.#visit(child, inner));
  }

  #visitFunction(node: Node, place: Place, isStatic: boolean): void {
    const names = new Set(place.hidden);
    if (node.type === "FunctionExpression" && node["id"] !== null) names.add(node["id"].name);
    for (const parameter of node["params"] as Node[]) for (const { name } of namesIn(parameter)) names.add(name);
    addVars(node["body"], names);
    const inner = { hidden: names, isInFunction: true, isStatic, missing: undefined };
    for (const parameter of node["params"] as Node[]) this.#visit(parameter, inner);
    this.#visit(node["body"], inner);
  }

  /** The place of a node's children: a block may declare names of its own. */
  #placeIn(node: Node, place: Place): Place {
    if (node.type === "Program") return place;
    const names: Node[] = [];
    const statements: unknown = node.type === "SwitchStatement" ? undefined : node["body"];
    if (Array.isArray(statements) && !isClass(node) && node.type !== "ClassBody")
      for (const statement of statements as Node[]) names.push(...lexicalNames(statement));
    if (node.type === "SwitchStatement")
      for (const { consequent } of node["cases"] as Node[])
        for (const statement of consequent as Node[]) names.push(...lexicalNames(statement));
    if (node.type === "CatchClause" && node["param"] !== null) names.push(...namesIn(node["param"]));
    const head: Node | null | undefined = node.type === "ForStatement" ? node["init"] : node["left"];
    if (node.type.startsWith("For") && head?.type === "VariableDeclaration") names.push(...namesIn(head));
    if (isClass(node) && node["id"] !== null && node.type === "ClassExpression") names.push(node["id"]);
    const hiding = names.map(({ name }) => name as string).filter((name) => this.#variables.has(name));
    return hiding.length === 0 ? place : { ...place, hidden: new Set([...place.hidden, ...hiding]) };
  }

  #assignment(node: Node, place: Place): void {
    const left = bare(node["left"]);
    // `??=` makes a value when it is needed, and would make it again after a restart.
    const isMaking = node["operator"] === "??=" || node["operator"] === "||=";
    this.#target(node, left, isMaking ? { ...place, missing: left["name"] as string | undefined } : place, isMaking);
  }

  /** `target` gets another value. `node` is the expression to which a check can be added. */
  #target(node: Node, target: Node, place: Place, isMaking = false): void {
    if (target.type === "MemberExpression") return isMaking ? undefined : this.#member(target, place);
    for (const { name } of namesIn(target) as unknown as { name: string }[]) {
      if (!this.#variables.has(name) || place.hidden.has(name) || place.missing === name) continue;
      this.#assigned.add(name);
      if (place.isInFunction && !saysSo.test(name)) this.#write(node, { name, object: undefined, isStatic: false });
    }
  }

  #member(member: Node, place: Place): void {
    if (member.type !== "MemberExpression") return;
    const object = bare(member["object"]);
    const key: Node = member["property"];
    if (!place.isInFunction) return;
    if (isMaybeClass(object, place) && !member["computed"] && key.type === "Identifier") {
      if (saysSo.test(key["name"])) return;
      const text = this.#code.slice(object.start, object.end);
      this.#write(object, { name: key["name"], object: text, isStatic: true });
    } else this.#object(object, place);
  }

  #write(node: Node, write: ModuleWrite): void {
    const known = this.writes.get(node);
    if (known === undefined) this.writes.set(node, [write]);
    else known.push(write);
  }

  /** The object's content changes. */
  #object(node: Node, place: Place): void {
    const object = bare(node);
    if (object.type !== "Identifier" || !place.isInFunction) return;
    const name: string = object["name"];
    if (this.#variables.has(name) && !place.hidden.has(name) && !saysSo.test(name))
      this.#write(object, { name, object: name, isStatic: false });
  }
}

/** `Order`, `this` in a static method, `this.constructor`. */
function isMaybeClass(object: Node, { isStatic }: Place): boolean {
  if (object.type === "Identifier") return /^[A-Z]/.test(object["name"]);
  if (object.type === "ThisExpression") return isStatic;
  return (
    object.type === "MemberExpression" &&
    object["object"].type === "ThisExpression" &&
    !object["computed"] &&
    object["property"].name === "constructor"
  );
}

function lexicalNames(statement: Node): Node[] {
  if (statement.type === "FunctionDeclaration" || statement.type === "ClassDeclaration") return [statement["id"]];
  return statement.type === "VariableDeclaration" && statement["kind"] !== "var" ? namesIn(statement) : [];
}

function addVars(node: Node, names: Set<string>): void {
  if (isFunction(node) || isClass(node)) return;
  if (node.type === "VariableDeclaration" && node["kind"] === "var")
    for (const { name } of namesIn(node)) names.add(name);
  forEachChild(node, (child) => addVars(child, names));
}

/** The name in `!name`, `name === undefined` and `name == null`. */
function missingIn(test: Node): string | undefined {
  const node = bare(test);
  if (node.type === "UnaryExpression" && node["operator"] === "!") return bare(node["argument"])["name"];
  if (node.type !== "BinaryExpression" || !/^===?$/.test(node["operator"])) return undefined;
  const { left, right } = node as unknown as { left: Node; right: Node };
  return isNothing(right) ? left["name"] : undefined;
}

/** `undefined` or `null`. */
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
