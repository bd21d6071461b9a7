/**
 * Divides the function of a list into *slices*: the code that only computes `row`, the code that only computes `order`, and the rest,
 * which decides the groups that a key is in. Code belongs to the rest unless it is certain that its value goes nowhere else.
 */
import { bare, forEachChild, isFunction, type Node, someNode } from "../text/ast.ts";
import type { Variable } from "../text/scopes.ts";
import { effectOfCall } from "./call-effects.ts";
import { type FunctionTree, isInside, propertyNameOf } from "./function-tree.ts";

export class ListSlices {
  readonly tree: FunctionTree;
  /** The parameter, if it always holds the service. */
  readonly service: Variable | undefined;
  /** The variables of `({ id, name }) =>` and `const { id, name } = service`, with their fields. */
  readonly fields = new Map<Variable, string>();
  /** The values of the constants that belong to the slices that use them, wherever they are declared. */
  readonly constants = new Map<Variable, Node>();
  /** For each object that the function returns as a row: the values of `order` and `row`, unless they belong to the rest. */
  readonly results: Map<string, Node>[] = [];
  /** The properties, declarators and parameters that the members above stand for. */
  readonly extracted = new Set<Node>();
  readonly #objects = new Set<Node>();
  /** The calls `rows.push(…)` of an array that is only returned. */
  readonly #pushes = new Set<Node>();

  constructor(tree: FunctionTree) {
    this.tree = tree;
    const [parameter] = tree.root["params"] as Node[];
    const variable = parameter && tree.variableOf(parameter);
    this.service = variable !== undefined && tree.isConstant(variable) ? variable : undefined;
    if (this.service !== undefined) this.extracted.add(parameter!);
    else if (parameter !== undefined) this.#extractFields(parameter, parameter);
    const declarators = tree.nodes.filter(({ type, init }) => type === "VariableDeclarator" && init !== null);
    for (const each of declarators) if (this.isService(each["init"])) this.#extractFields(each["id"], each);
    // With a `try`, an error in one slice can decide what another one returns.
    if (tree.nodes.some(({ type }) => type === "TryStatement")) return;
    this.#findReturned(tree.root);
    for (const object of this.#objects) this.#extractProperties(object);
    const isLocalChange = (node: Node): boolean => !this.#pushes.has(node) && this.#changesVariable(node, node);
    if (!tree.nodes.some(isLocalChange)) for (const each of declarators) this.#extractConstant(each);
  }

  isService(node: Node): boolean {
    return this.service !== undefined && this.tree.variableOf(node) === this.service;
  }

  #extractFields(pattern: Node, declaration: Node): void {
    if (pattern.type !== "ObjectPattern") return;
    const fields = new Map<Variable, string>();
    for (const property of pattern["properties"] as Node[]) {
      const name = propertyNameOf(property);
      const variable = name === undefined ? undefined : this.tree.variableOf(property["value"]);
      if (variable === undefined || !this.tree.isConstant(variable)) return;
      fields.set(variable, name!);
    }
    for (const [variable, name] of fields) this.fields.set(variable, name);
    this.extracted.add(declaration);
  }

  #extractConstant(declarator: Node): void {
    const variable = this.tree.variableOf(declarator["id"]);
    const value = variable && this.tree.initialiserOf(variable);
    if (value === undefined) return;
    const uses = this.tree.usesOf(variable!);
    const isFilled = uses.some((use) => this.#pushOf(use) !== undefined);
    if (uses.length === 0 || isFilled || someNode(value, (node) => this.#pushes.has(node))) return;
    this.constants.set(variable!, value);
    this.extracted.add(declarator);
  }

  #extractProperties(object: Node): void {
    const properties: readonly Node[] = object["properties"];
    const names = properties.map((each) => (each["kind"] === "init" ? propertyNameOf(each) : undefined));
    if (names.includes(undefined) || new Set(names).size < names.length) return;
    const values = new Map<string, Node>();
    // A property can be taken out if neither it nor a later one changes a variable. Its place among those then does not matter.
    for (const property of properties.toReversed()) {
      if (someNode(property, (node) => this.#changesVariable(node, property))) break;
      const name = propertyNameOf(property);
      if (name !== "order" && name !== "row") continue;
      values.set(name, property["value"]);
      this.extracted.add(property);
    }
    this.results.push(values);
  }

  /** Whether this node may change a variable that is declared outside of `boundary`, or an object that such a variable holds. */
  #changesVariable(node: Node, boundary: Node): boolean {
    const { tree } = this;
    const isUse = node.type === "MemberExpression" || tree.variableOf(node)?.declaration !== node;
    const isTarget = ["Identifier", "MemberExpression"].includes(node.type) && isUse && tree.isWritten(node);
    if (!isTarget && (effectOfCall(tree, node) ?? "reads") === "reads") return false;
    return someNode(node, (each) => {
      const variable = tree.variableOf(each);
      return variable !== undefined && !isInside(variable.declaration, boundary) && !this.#isStored(each);
    });
  }

  /** Whether the value is part of the service, which the function of a list cannot change. */
  #isStored(written: Node): boolean {
    const { tree } = this;
    const node = bare(written);
    if (node.type === "MemberExpression") return this.#isStored(node["object"]);
    const variable = tree.variableOf(node);
    if (variable === undefined || !tree.isConstant(variable)) return false;
    if (variable === this.service || this.fields.has(variable)) return true;
    const origin = tree.initialiserOf(variable) ?? this.#collectionOf(variable);
    return origin !== undefined && origin.end <= node.start && this.#isStored(origin);
  }

  /** Returns `items` for the variable in `for (const item of items)` and `items.map((item) => …)`. */
  #collectionOf({ scope: { node }, declaration }: Variable): Node | undefined {
    if (node.type === "ForOfStatement")
      return node["left"].declarations[0].id === declaration ? node["right"] : undefined;
    const call = this.tree.parentOf(node);
    const isElement = mapperOf(call) === node && node["params"].includes(declaration);
    return isElement ? call["callee"].object : undefined;
  }

  #findReturned(owner: Node): void {
    // A function expression that calls itself can read its own results.
    const self = owner["id"] === null ? undefined : this.tree.variableOf(owner["id"]);
    if (self !== undefined && this.tree.usesOf(self).length > 0) return;
    if (owner["expression"] === true) return this.#findResults(owner["body"]);
    const visit = (node: Node): void => {
      if (node.type === "ReturnStatement") this.#findResults(node["argument"]);
      else if (!isFunction(node)) forEachChild(node, visit);
    };
    visit(owner["body"]);
  }

  /** `written`: an expression whose value the function returns without looking at it, alone or in an array. */
  #findResults(written: Node | null): void {
    if (written === null) return;
    const node = bare(written);
    const mapper = mapperOf(node);
    if (node.type === "ObjectExpression") this.#objects.add(node);
    else if (mapper !== undefined) this.#findReturned(mapper);
    else if (node.type === "Identifier") this.#findInVariable(node);
    else for (const operand of passedOperands(node)) this.#findResults(operand);
  }

  #findInVariable(result: Node): void {
    const { tree } = this;
    const variable = tree.variableOf(result);
    const value = variable && tree.initialiserOf(variable);
    if (value === undefined || value.end > result.start) return;
    const others = tree.usesOf(variable!).filter((use) => use !== result);
    const pushes = others.flatMap((use) => this.#pushOf(use) ?? []);
    if (pushes.length < others.length) return;
    this.#findResults(value);
    for (const push of pushes) {
      this.#pushes.add(push);
      for (const each of push["arguments"] as Node[]) this.#findResults(each);
    }
  }

  #pushOf(array: Node): Node | undefined {
    const member = this.tree.parentOf(array);
    return propertyNameOf(member) === "push" && this.tree.isIn("callee", member)
      ? this.tree.parentOf(member)
      : undefined;
  }
}

/** The callback of `map`, `flatMap` or `Array.from`, if it is written in the call. */
function mapperOf(node: Node): Node | undefined {
  if (node.type !== "CallExpression") return undefined;
  const method = propertyNameOf(node["callee"]);
  const isFrom = method === "from" && node["callee"].object.name === "Array";
  if (!isFrom && method !== "map" && method !== "flatMap") return undefined;
  const callback: Node | undefined = node["arguments"][isFrom ? 1 : 0];
  return callback !== undefined && isFunction(bare(callback)) ? bare(callback) : undefined;
}

/** The operands whose values become the value of the expression, or its elements. */
function passedOperands(node: Node): readonly (Node | null)[] {
  switch (node.type) {
    case "ConditionalExpression":
      return [node["consequent"], node["alternate"]];
    case "LogicalExpression":
      return node["operator"] === "&&" ? [node["right"]] : [node["left"], node["right"]];
    case "SequenceExpression":
      return node["expressions"].slice(-1);
    case "ArrayExpression":
      return node["elements"];
    case "SpreadElement":
      return [node["argument"]];
    case "ChainExpression":
      return [node["expression"]];
    default:
      return [];
  }
}
