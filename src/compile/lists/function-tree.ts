/** The syntax tree of one function, with the parent of each node and the variable that each name refers to. */
import { bare, type Node } from "../text/ast.ts";
import { type Scope, Scopes, type Variable } from "../text/scopes.ts";

export class FunctionTree {
  readonly root: Node;
  /** Parents come before their children. Parentheses, labels and the names of properties are left out. */
  readonly nodes: Node[] = [];
  readonly #parents = new Map<Node, Node>();
  readonly #variables = new Map<Node, Variable>();
  readonly #uses = new Map<Variable, Node[]>();

  constructor(root: Node) {
    this.root = root;
    const scopes = new Scopes();
    const visit = (node: Node, scope: Scope | undefined): void => {
      this.nodes.push(node);
      const variable = node.type === "Identifier" ? scopes.find(node["name"], scope) : undefined;
      if (variable !== undefined && variable.kind !== "implicit") this.#addName(node, variable);
      scopes.enter(node, scope, (child, inner) => {
        this.#parents.set(bare(child), node);
        visit(bare(child), inner);
      });
    };
    visit(root, undefined);
    for (const [name, variable] of scopes.meaning) this.#variables.set(name, variable);
  }

  #addName(name: Node, variable: Variable): void {
    this.#variables.set(name, variable);
    if (name !== variable.declaration) this.#uses.getOrInsert(variable, []).push(name);
  }

  /** The root is its own parent. */
  parentOf(node: Node): Node {
    return this.#parents.get(node) ?? this.root;
  }

  /** Undefined unless the node names a variable that the function declares. */
  variableOf(node: Node): Variable | undefined {
    return this.#variables.get(bare(node));
  }

  /** Whether the node names a variable from outside of the function. */
  isFree(node: Node): boolean {
    return node.type === "Identifier" && this.#parents.has(node) && !this.#variables.has(node);
  }

  /** All mentions but the declaration. */
  usesOf(variable: Variable): readonly Node[] {
    return this.#uses.get(variable) ?? [];
  }

  isConstant(variable: Variable): boolean {
    return variable.isConstant && !this.usesOf(variable).some((use) => this.isWritten(use));
  }

  /** The expression with which a constant is declared. Undefined for parameters, patterns and variables that change. */
  initialiserOf(variable: Variable): Node | undefined {
    const { type, init } = this.parentOf(variable.declaration);
    return type === "VariableDeclarator" && init !== null && this.isConstant(variable) ? bare(init) : undefined;
  }

  /** Whether the node stands in this field of its parent. */
  isIn(field: string, node: Node): boolean {
    const child: Node | null | undefined = this.parentOf(node)[field];
    return child !== undefined && child !== null && bare(child) === node;
  }

  /** Whether a variable or member is assigned or deleted here. */
  isWritten(node: Node): boolean {
    const parent = this.parentOf(node);
    switch (parent.type) {
      case "AssignmentExpression":
      case "AssignmentPattern":
      case "ForInStatement":
      case "ForOfStatement":
        return this.isIn("left", node);
      case "VariableDeclarator":
        return this.isIn("id", node);
      case "Property":
        return this.isIn("value", node) && this.parentOf(parent).type === "ObjectPattern";
      case "UnaryExpression":
        return parent["operator"] === "delete";
      case "ChainExpression":
        return this.isWritten(parent);
      default:
        return ["UpdateExpression", "ArrayPattern", "RestElement"].includes(parent.type);
    }
  }
}

export function isInside(inner: Node, outer: Node): boolean {
  return outer.start <= inner.start && inner.end <= outer.end;
}

/** The name in `o.a`, `o["a"]`, `o.#a` or `{ a: 1 }`. Undefined for other nodes, and if only running the code would tell. */
export function propertyNameOf(node: Node): string | undefined {
  if (node.type !== "MemberExpression" && node.type !== "Property") return undefined;
  const key = bare(node["property"] ?? node["key"]);
  if (key.type === "Literal") return String(key["value"]);
  if (key.type === "TemplateLiteral" && key["expressions"].length === 0) return key["quasis"][0].value.cooked;
  if (key.type === "PrivateIdentifier") return `#${key["name"]}`;
  return node["computed"] === true ? undefined : key["name"];
}
