/**
 * Finds out which variable each name in an async function refers to, where the variable is declared and which functions
 * use it. Also finds where `break` and `continue` lead, and which nodes wait. Covers one outermost function with
 * everything inside. Does not decide how anything is compiled.
 */
import { forEachChild, isClass, isFunction, namesIn, type Node } from "../text/ast.ts";
import { Refusal } from "../text/compile-error.ts";

type Kind = "var" | "let" | "const" | "parameter" | "function" | "catch" | "arguments";

export class Variable {
  readonly name: string;
  readonly kind: Kind;
  readonly scope: Scope;
  /** Where it is declared. */
  readonly declaration: Node;
  /** Assignments besides its declaration. */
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

export interface Use {
  readonly node: Node;
  /** The innermost function that contains the use. */
  readonly inside: Node;
}

export class Scope {
  /** A function, block, loop, catch clause or switch. */
  readonly node: Node;
  readonly parent: Scope | undefined;
  /** The function that it belongs to. */
  readonly owner: Node;
  readonly variables = new Map<string, Variable>();

  constructor(node: Node, parent: Scope | undefined, owner: Node) {
    this.node = node;
    this.parent = parent;
    this.owner = owner;
  }
}

interface JumpTarget {
  readonly node: Node;
  readonly labels: readonly string[];
  readonly takes: "break" | "both" | "label";
}

export class Variables {
  /** For each identifier, the variable that it refers to or declares, if the function contains that variable. */
  readonly meaning = new Map<Node, Variable>();
  readonly parents = new Map<Node, Node>();
  /** The scopes of functions and statements. */
  readonly scopes = new Map<Node, Scope>();
  /** For each `break` or `continue`, the statement that it leaves or continues. */
  readonly targets = new Map<Node, Node>();
  /** Names that the function uses but does not declare. */
  readonly free = new Set<string>();
  /** Nodes that contain an await, up to and including the function to which the await belongs. */
  readonly waits = new Set<Node>();
  readonly all: Variable[] = [];
  #jumps: JumpTarget[] = [];

  constructor(outermost: Node) {
    this.#function(outermost, undefined);
  }

  /** Whether `inner` is `outer` or is inside it. */
  isWithin(inner: Node | undefined, outer: Node): boolean {
    for (let at = inner; at !== undefined; at = this.parents.get(at)) if (at === outer) return true;
    return false;
  }

  /** The innermost function around a node. */
  functionAround(node: Node): Node | undefined {
    let at = this.parents.get(node);
    while (at !== undefined && !isFunction(at)) at = this.parents.get(at);
    return at;
  }

  markWaiting(node: Node): void {
    for (let at: Node | undefined = node; at !== undefined && !this.waits.has(at); at = this.parents.get(at)) {
      this.waits.add(at);
      if (isFunction(at)) return;
    }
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

  #declarePattern(pattern: Node, kind: Kind, scope: Scope): void {
    for (const name of namesIn(pattern)) this.meaning.set(name, this.#declare(name["name"], kind, scope, name));
  }

  #function(node: Node, outer: Scope | undefined): void {
    let around = outer;
    if (node.type === "FunctionExpression" && node["id"] !== null) {
      around = new Scope(node["id"], outer, node);
      const own = this.#declare(node["id"].name, "function", around, node["id"]);
      this.meaning.set(node["id"], own);
      own.body = node;
    }
    const scope = new Scope(node, around, node);
    this.scopes.set(node, scope);
    const jumps = this.#jumps;
    this.#jumps = [];
    for (const parameter of node["params"] as Node[]) this.#declarePattern(parameter, "parameter", scope);
    const body: Node = node["body"];
    this.parents.set(body, node);
    if (node["expression"] !== true) {
      this.#hoistVars(body, scope);
      this.#declareLexical(body["body"], scope);
    }
    for (const parameter of node["params"] as Node[]) this.#child(parameter, node, scope);
    if (node["expression"] === true) this.visit(body, scope);
    else for (const statement of body["body"] as Node[]) this.#child(statement, body, scope);
    this.#jumps = jumps;
  }

  #hoistVars(node: Node, scope: Scope): void {
    if (isFunction(node) || isClass(node)) return;
    if (node.type === "VariableDeclaration" && node["kind"] === "var") {
      for (const { id } of node["declarations"] as { id: Node }[]) this.#declarePattern(id, "var", scope);
    }
    forEachChild(node, (child) => this.#hoistVars(child, scope));
  }

  #declareLexical(statements: readonly Node[], scope: Scope): void {
    for (const statement of statements) {
      if (statement.type === "FunctionDeclaration") {
        const variable = this.#declare(statement["id"].name, "function", scope, statement["id"]);
        this.meaning.set(statement["id"], variable);
        variable.body = statement;
      } else if (statement.type === "VariableDeclaration" && statement["kind"] !== "var")
        this.#declareLet(statement, scope);
    }
  }

  #declareLet(declaration: Node, scope: Scope): void {
    for (const { id, init } of declaration["declarations"] as { id: Node; init: Node | null }[]) {
      this.#declarePattern(id, declaration["kind"] === "let" ? "let" : "const", scope);
      if (id.type === "Identifier" && init !== null && isPlainFunction(init)) this.meaning.get(id)!.body = init;
    }
  }

  #child(child: Node, parent: Node, scope: Scope): void {
    this.parents.set(child, parent);
    this.visit(child, scope);
  }

  /** The parent of `node` must already be recorded. */
  visit(node: Node, scope: Scope): void {
    const children = (of: Node, inner: Scope): void => forEachChild(of, (child) => this.#child(child, of, inner));
    switch (node.type) {
      case "FunctionExpression":
      case "FunctionDeclaration":
      case "ArrowFunctionExpression":
        return this.#function(node, scope);
      case "ClassExpression":
      case "ClassDeclaration":
        throw new Refusal(node.start, "a class is declared inside an async function");
      case "Identifier":
        return this.#reference(node, scope);
      case "AwaitExpression":
        children(node, scope);
        return this.markWaiting(node);
      case "BlockStatement": {
        const inner = this.#open(node, scope);
        this.#declareLexical(node["body"], inner);
        return children(node, inner);
      }
      case "SwitchStatement": {
        this.#child(node["discriminant"], node, scope);
        const inner = this.#open(node, scope);
        this.#declareLexical(
          (node["cases"] as Node[]).flatMap((each) => each["consequent"] as Node[]),
          inner,
        );
        return this.#within(node, "break", () => {
          for (const each of node["cases"] as Node[]) this.#child(each, node, inner);
        });
      }
      case "ForStatement":
      case "ForInStatement":
      case "ForOfStatement":
        return this.#loop(node, scope);
      case "WhileStatement":
      case "DoWhileStatement":
        return this.#within(node, "both", () => children(node, scope));
      case "CatchClause": {
        const inner = this.#open(node, scope);
        if (node["param"] !== null) this.#declarePattern(node["param"], "catch", inner);
        return children(node, inner);
      }
      case "LabeledStatement":
        return this.#within(node, "label", () => this.#child(node["body"], node, scope));
      case "BreakStatement":
      case "ContinueStatement":
        return this.#jump(node);
      case "MemberExpression":
        this.#child(node["object"], node, scope);
        if (node["computed"] === true) this.#child(node["property"], node, scope);
        return;
      case "Property":
        if (node["computed"] === true) this.#child(node["key"], node, scope);
        return this.#child(node["value"], node, scope);
      case "AssignmentExpression":
        this.#writes(node["left"]);
        return children(node, scope);
      case "UpdateExpression":
        this.#writes(node["argument"]);
        return children(node, scope);
      case "MetaProperty":
        if (node["meta"].name === "new") throw new Refusal(node.start, "`new.target` is used in an async function");
        return;
      case "VariableDeclaration":
        if (node["kind"] === "await using" || node["kind"] === "using")
          throw new Refusal(node.start, "`using` is not supported in JavaScript files");
        return children(node, scope);
      case "WithStatement":
        throw new Refusal(node.start, "`with` is used in an async function");
      default:
        return children(node, scope);
    }
  }

  /** Identifiers that are assigned to. They are counted when their variables are known. */
  readonly #written = new Set<Node>();

  #writes(target: Node): void {
    for (const name of namesIn(target)) this.#written.add(name);
  }

  #open(node: Node, scope: Scope): Scope {
    const inner = new Scope(node, scope, scope.owner);
    this.scopes.set(node, inner);
    return inner;
  }

  #loop(node: Node, scope: Scope): void {
    const head: Node | null = node["init"] ?? node["left"] ?? null;
    const inner = this.#open(node, scope);
    if (head?.type === "VariableDeclaration" && head["kind"] !== "var") this.#declareLet(head, inner);
    if (node.type !== "ForStatement" && head !== null && head.type !== "VariableDeclaration") this.#writes(head);
    this.#within(node, "both", () => {
      forEachChild(node, (child) => this.#child(child, node, inner));
    });
    if (node["await"] === true) this.markWaiting(node);
  }

  #within(node: Node, takes: JumpTarget["takes"], visit: () => void): void {
    const labels: string[] = [];
    for (let at = this.parents.get(node); at?.type === "LabeledStatement"; at = this.parents.get(at))
      labels.push(at["label"].name);
    if (takes === "label") labels.push(node["label"].name);
    this.#jumps.push({ node, labels, takes });
    visit();
    this.#jumps.pop();
  }

  #jump(node: Node): void {
    const isBreak = node.type === "BreakStatement";
    const label: string | undefined = node["label"]?.name;
    const target = this.#jumps.findLast(({ labels, takes }) => {
      if (label === undefined) return takes === "both" || (takes === "break" && isBreak);
      // `break L` leaves the loop that L names, if there is one: the same as leaving the labelled statement.
      return labels.includes(label) && (isBreak || takes === "both");
    });
    if (target !== undefined) this.targets.set(node, target.node);
  }

  #reference(node: Node, scope: Scope): void {
    const name: string = node["name"];
    let variable = this.meaning.get(node);
    for (let at: Scope | undefined = scope; variable === undefined && at !== undefined; at = at.parent) {
      variable = at.variables.get(name);
      if (
        variable === undefined &&
        name === "arguments" &&
        at.node === at.owner &&
        at.owner.type !== "ArrowFunctionExpression"
      )
        variable = this.#declare(name, "arguments", at, at.owner);
    }
    if (variable === undefined) {
      this.free.add(name);
      return;
    }
    this.meaning.set(node, variable);
    variable.uses.push({ node, inside: scope.owner });
    if (this.#written.has(node)) variable.writes++;
  }
}

/** Whether the node is a function. Creating one has no effect, even if it is async or a generator. */
function isPlainFunction(node: Node): boolean {
  let inner = node;
  while (inner.type === "ParenthesizedExpression") inner = inner["expression"];
  return isFunction(inner);
}
