/**
 * Which variable a name refers to. This is the only file that knows what declares a name, and how far it is visible.
 * Scopes are opened while a caller walks down the tree, from whatever node it likes: a name that is declared outside of
 * that node, or at the top level of a module, refers to no variable.
 */
import { bare, forEachChild, isClass, isFunction, namesIn, type Node } from "./ast.ts";

type Kind = "var" | "let" | "const" | "parameter" | "function" | "catch" | "implicit";

export class Variable {
  readonly name: string;
  readonly kind: Kind;
  readonly scope: Scope;
  readonly declaration: Node;
  /** Assignments besides its declaration. This and `uses` are only filled in for async functions (awaits/variables.ts). */
  writes = 0;
  readonly uses: Use[] = [];
  /** The function with which the variable is declared. If `writes` is 0, it never holds anything else. */
  body: Node | undefined;

  constructor(name: string, kind: Kind, scope: Scope, declaration: Node) {
    this.name = name;
    this.kind = kind;
    this.scope = scope;
    this.declaration = declaration;
  }

  /** Its name in the object that inner functions share. A field called `__proto__` would set the object's prototype. */
  get field(): string {
    return this.name === "__proto__" ? "__proto__$" : this.name;
  }

  /** Whether its value never changes after its declaration. */
  get isConstant(): boolean {
    return this.writes === 0 && this.kind !== "var";
  }
}

interface Use {
  readonly node: Node;
  /** The innermost function that contains the use. */
  readonly inside: Node;
}

export class Scope {
  /** A function, block, loop, catch clause or switch, or the name that a function or class expression gives itself. */
  readonly node: Node;
  readonly parent: Scope | undefined;
  /** The function that it belongs to. Outside of functions, the node of the outermost scope. */
  readonly owner: Node;
  readonly variables = new Map<string, Variable>();

  constructor(node: Node, parent: Scope | undefined, owner: Node) {
    this.node = node;
    this.parent = parent;
    this.owner = owner;
  }
}

/** By type of node, the field whose identifier is no use of a variable, unless it is computed. */
const mereNames: ReadonlyMap<string, string> = new Map([
  ["MemberExpression", "property"],
  ["Property", "key"],
  ["MethodDefinition", "key"],
  ["PropertyDefinition", "key"],
  ["LabeledStatement", "label"],
  ["BreakStatement", "label"],
  ["ContinueStatement", "label"],
  ["FunctionDeclaration", "id"],
  ["FunctionExpression", "id"],
  ["ClassDeclaration", "id"],
  ["ClassExpression", "id"],
]);

/** What every function but an arrow has without declaring it. */
const implicitNames: readonly string[] = ["arguments", "new.target"];

export class Scopes {
  /** The scopes that were opened so far, by their functions and statements. */
  readonly scopes = new Map<Node, Scope>();
  /** Their variables, in the order in which they were found. */
  readonly all: Variable[] = [];
  /** For each identifier that declares a variable, that variable. */
  readonly meaning = new Map<Node, Variable>();

  /** Opens the scope of `node`, if it has one, and calls `visit` with each child that is code, and the scope that it is in. */
  enter(node: Node, outer: Scope | undefined, visit: (child: Node, scope: Scope | undefined) => void): void {
    if (node.type === "MetaProperty") return;
    const isSwitch = node.type === "SwitchStatement";
    if (isSwitch) visit(node["discriminant"], outer);
    const inner = this.#scopeOf(node, outer);
    const except = isSwitch ? "discriminant" : mereNames.get(node.type);
    forEachChild(node, (child) => visit(child, inner), except !== undefined && node["computed"] ? undefined : except);
  }

  find(name: string, scope: Scope | undefined): Variable | undefined {
    for (let at = scope; at !== undefined; at = at.parent) {
      const variable = at.variables.get(name);
      if (variable !== undefined) return variable;
      if (implicitNames.includes(name) && hasImplicitNames(at.node))
        return this.#declare(name, "implicit", at, at.node);
    }
    return undefined;
  }

  #scopeOf(node: Node, outer: Scope | undefined): Scope | undefined {
    switch (node.type) {
      case "FunctionDeclaration":
      case "FunctionExpression":
      case "ArrowFunctionExpression":
        return this.#openFunction(node, outer);
      case "ClassExpression":
        return this.#openOwnName(node, outer);
      case "BlockStatement":
        // The body of a function is in the scope of its parameters.
        if (outer !== undefined && isFunction(outer.node) && outer.node["body"] === node) return outer;
        return this.#openBlock(node, outer, node["body"]);
      case "StaticBlock": {
        const scope = this.#openBlock(node, outer, node["body"]);
        this.#declareVars(node, scope);
        return scope;
      }
      case "SwitchStatement":
        return this.#openBlock(
          node,
          outer,
          (node["cases"] as Node[]).flatMap((each) => each["consequent"] as Node[]),
        );
      case "ForStatement":
        return this.#openBlock(node, outer, node["init"] === null ? [] : [node["init"]]);
      case "ForInStatement":
      case "ForOfStatement":
        return this.#openBlock(node, outer, [node["left"]]);
      case "CatchClause": {
        const scope = this.#openBlock(node, outer, []);
        if (node["param"] !== null) this.#declarePattern(node["param"], "catch", scope);
        return scope;
      }
      default:
        return outer;
    }
  }

  #openBlock(node: Node, outer: Scope | undefined, statements: readonly Node[]): Scope {
    const scope = new Scope(node, outer, outer?.owner ?? node);
    this.scopes.set(node, scope);
    this.#declareLexical(statements, scope);
    return scope;
  }

  #openFunction(node: Node, outer: Scope | undefined): Scope {
    const scope = new Scope(node, node.type === "FunctionExpression" ? this.#openOwnName(node, outer) : outer, node);
    this.scopes.set(node, scope);
    for (const parameter of node["params"] as Node[]) this.#declarePattern(parameter, "parameter", scope);
    if (node["expression"] !== true) {
      this.#declareVars(node["body"], scope);
      this.#declareLexical(node["body"].body, scope);
    }
    return scope;
  }

  /** The name of a function or class expression is visible only inside it. */
  #openOwnName(node: Node, outer: Scope | undefined): Scope | undefined {
    if (node["id"] === null) return outer;
    const scope = new Scope(node["id"], outer, isFunction(node) ? node : (outer?.owner ?? node));
    this.#declareNamed(node, scope);
    return scope;
  }

  #declareVars(node: Node, scope: Scope): void {
    if (isFunction(node) || isClass(node)) return;
    if (node.type === "VariableDeclaration" && node["kind"] === "var") this.#declarePattern(node, "var", scope);
    forEachChild(node, (child) => this.#declareVars(child, scope));
  }

  #declareLexical(statements: readonly Node[], scope: Scope): void {
    for (const statement of statements) {
      if (statement.type === "FunctionDeclaration" || statement.type === "ClassDeclaration")
        this.#declareNamed(statement, scope);
      if (statement.type !== "VariableDeclaration" || statement["kind"] === "var") continue;
      this.#declarePattern(statement, statement["kind"] === "let" ? "let" : "const", scope);
      for (const { id, init } of statement["declarations"] as Node[])
        if (id.type === "Identifier" && init !== null && isFunction(bare(init))) this.meaning.get(id)!.body = init;
    }
  }

  #declareNamed(definition: Node, scope: Scope): void {
    this.#declarePattern(definition["id"], isFunction(definition) ? "function" : "let", scope);
    if (isFunction(definition)) this.meaning.get(definition["id"])!.body = definition;
  }

  #declarePattern(pattern: Node, kind: Kind, scope: Scope): void {
    for (const name of namesIn(pattern)) this.meaning.set(name, this.#declare(name["name"], kind, scope, name));
  }

  #declare(name: string, kind: Kind, scope: Scope, declaration: Node): Variable {
    let variable = scope.variables.get(name);
    if (variable === undefined) {
      variable = new Variable(name, kind, scope, declaration);
      scope.variables.set(name, variable);
      this.all.push(variable);
    } else if (kind === "function") variable.writes++;
    return variable;
  }
}

function hasImplicitNames({ type }: Node): boolean {
  return type === "FunctionDeclaration" || type === "FunctionExpression";
}

/** The names that code uses but does not declare, including `arguments` and `new.target` of the function around it. */
export function freeNames(code: Node): ReadonlySet<string> {
  const scopes = new Scopes();
  const free = new Set<string>();
  const visit = (node: Node, scope: Scope | undefined): void => {
    const isNewTarget = node.type === "MetaProperty" && node["meta"].name === "new";
    const name: string | undefined = isNewTarget ? "new.target" : node.type === "Identifier" ? node["name"] : undefined;
    if (name === undefined) scopes.enter(node, scope, visit);
    else if (scopes.find(name, scope) === undefined) free.add(name);
  };
  visit(code, undefined);
  return free;
}

/**
 * The names that exist only in a function: its parameters, and what it declares in whatever block. Code that has none of
 * them among its free names can be repeated outside of the function.
 */
export function localNames(owner: Node): ReadonlySet<string> {
  const scopes = new Scopes();
  const visit = (node: Node, scope: Scope | undefined): void => {
    if (node === owner || !isFunction(node)) scopes.enter(node, scope, visit);
  };
  visit(owner, undefined);
  return new Set([...(hasImplicitNames(owner) ? implicitNames : []), ...scopes.all.map(({ name }) => name)]);
}
