/**
 * What the compiler must know about one outermost async function, with everything inside: where each variable is used
 * and assigned, where `break` and `continue` lead, and which nodes wait. Refuses syntax that a durable function cannot
 * have. Does not decide how anything is compiled.
 */
import { isClass, isFunction, isLoop, namesIn, type Node } from "../text/ast.ts";
import { Refusal } from "../text/compile-error.ts";
import { type Scope, Scopes } from "../text/scopes.ts";

/** In this subclass, `meaning` also maps the identifiers that use a variable, and not only those that declare it. */
export class Variables extends Scopes {
  readonly parents = new Map<Node, Node>();
  /** For each `break` or `continue`, the statement that it leaves or continues. */
  readonly targets = new Map<Node, Node>();
  /** Names that the function uses but does not declare. */
  readonly free = new Set<string>();
  /** Nodes that contain an await, up to and including the function to which the await belongs. */
  readonly waits = new Set<Node>();
  /** Identifiers that are assigned to. They are counted when their variables are known. */
  readonly written = new Set<Node>();

  constructor(outermost: Node) {
    super();
    this.#visit(outermost, undefined);
  }

  /** The node and those around it, from the inside out. The path ends before `end`. */
  pathFrom(node: Node | undefined, end?: Node): Node[] {
    const path: Node[] = [];
    for (let at = node; at !== undefined && at !== end; at = this.parents.get(at)) path.push(at);
    return path;
  }

  /** Whether `inner` is `outer` or is inside it. */
  isWithin(inner: Node | undefined, outer: Node): boolean {
    return this.pathFrom(inner).includes(outer);
  }

  functionAround(node: Node): Node | undefined {
    return this.pathFrom(this.parents.get(node)).find(isFunction);
  }

  markWaiting(node: Node): void {
    for (let at: Node | undefined = node; at !== undefined && !this.waits.has(at); at = this.parents.get(at)) {
      this.waits.add(at);
      if (isFunction(at)) return;
    }
  }

  #visit(node: Node, scope: Scope | undefined): void {
    const problem = unsupported(node);
    if (problem !== undefined) throw new Refusal(node.start, problem);
    if (node.type === "Identifier") return this.#use(node, scope!);
    if (node.type === "BreakStatement" || node.type === "ContinueStatement") return this.#jump(node);
    if (node.type === "AwaitExpression" || node["await"] === true) this.markWaiting(node);
    const isIteration = node.type === "ForInStatement" || node.type === "ForOfStatement";
    const target = isIteration && node["left"].type !== "VariableDeclaration" ? node["left"] : assignedBy(node);
    if (target !== undefined) for (const name of namesIn(target)) this.written.add(name);
    this.enter(node, scope, (child, inner) => {
      this.parents.set(child, node);
      this.#visit(child, inner);
    });
  }

  #use(node: Node, scope: Scope): void {
    const variable = this.meaning.get(node) ?? this.find(node["name"], scope);
    if (variable === undefined) {
      this.free.add(node["name"]);
      return;
    }
    this.meaning.set(node, variable);
    variable.uses.push({ node, inside: scope.owner });
    if (this.written.has(node)) variable.writes++;
  }

  /** `break L` leaves the loop that L names, if there is one: the same as leaving the labelled statement. */
  #jump(node: Node): void {
    const isBreak = node.type === "BreakStatement";
    const label: string | undefined = node["label"]?.name;
    for (let at = this.parents.get(node); at !== undefined && !isFunction(at); at = this.parents.get(at)) {
      const takesBreak = at.type === "SwitchStatement" || (at.type === "LabeledStatement" && label !== undefined);
      if (!isLoop(at) && !(isBreak && takesBreak)) continue;
      if (label === undefined || this.#hasLabel(at, label)) {
        this.targets.set(node, at);
        return;
      }
    }
  }

  #hasLabel(statement: Node, label: string): boolean {
    const parent = this.parents.get(statement);
    return statement["label"]?.name === label || (parent?.type === "LabeledStatement" && this.#hasLabel(parent, label));
  }
}

/** The target of an assignment or an update. */
export function assignedBy(node: Node): Node | undefined {
  if (node.type === "AssignmentExpression") return node["left"];
  return node.type === "UpdateExpression" ? node["argument"] : undefined;
}

/** Why an async function that contains the node cannot be durable. */
function unsupported(node: Node): string | undefined {
  if (isClass(node)) return "a class is declared inside an async function";
  if (node.type === "WithStatement") return "`with` is used in an async function";
  if (node.type === "MetaProperty" && node["meta"].name === "new") return "`new.target` is used in an async function";
  const isUsing = node.type === "VariableDeclaration" && node["kind"].endsWith("using");
  return isUsing ? "`using` is not supported in JavaScript files" : undefined;
}
