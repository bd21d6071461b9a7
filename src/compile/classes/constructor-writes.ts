/**
 * Finds the fields that a constructor sets anywhere in its body, including private ones, and which of them have the
 * same value in every object. Such a value does not depend on the constructor's variables, and is set exactly once in
 * each run. When the field is new, stored objects get that value. For any other new field, the heap can only report
 * that stored objects do not have it.
 */
import {
  bare,
  constructorOf,
  forEachChild,
  isClass,
  type Node,
  topLevelVariables,
  hasReturn,
  keyName,
} from "../text/ast.ts";
import { freeNames, localNames } from "../text/scopes.ts";
import { operandsOf } from "./uniform-values.ts";

export interface ConstructorWrites {
  /** By name of the field: its value in every object, or null if that is not certain. */
  readonly fields: ReadonlyMap<string, Node | null>;
  /** The methods that the constructor calls on the object. A subclass may override them. */
  readonly calls: readonly string[];
  /** The fields that methods set, by the method's name. */
  readonly ofMethods: ReadonlyMap<string, readonly string[]>;
}

export const noConstructorWrites: ConstructorWrites = { fields: new Map(), calls: [], ofMethods: new Map() };

/** `constants`: the values of the module's variables that never change. */
export function constructorWrites(definition: Node, constants: ReadonlyMap<string, Node>): ConstructorWrites {
  const ofMethods = new Map<string, readonly string[]>();
  const members: readonly Node[] = definition["body"].body;
  for (const { kind, key, value, computed, static: isStatic } of members) {
    if (kind !== "method" || computed === true || isStatic === true) continue;
    const reader = new WriteReader();
    reader.code(value["body"]);
    if (reader.writes.size > 0) ofMethods.set(keyName(key), [...reader.writes.keys()]);
  }
  const constructor = constructorOf(definition);
  if (constructor === undefined) return { ...noConstructorWrites, ofMethods };
  const reader = new WriteReader();
  reader.statements(constructor["body"].body);
  const local = localNames(constructor);
  const fields = new Map<string, Node | null>();
  for (const [name, { value, count, at }] of reader.writes) {
    const isSetByMethod = [...reader.calls].some((call) => ofMethods.get(call)?.includes(name) === true);
    const isAlone = count === 1 && reader.escapedAt < at && !isSetByMethod;
    const isSure = isAlone && value !== null && isPure(value, local, constants);
    const mayChange = isSure && containsObject(value) && reader.mentions.get(name) !== 1;
    fields.set(name, isSure && !mayChange ? value : null);
  }
  return { fields, calls: [...reader.calls], ofMethods };
}

interface Write {
  value: Node | null;
  count: number;
  /** The position of the write, counted in expressions. */
  at: number;
}

class WriteReader {
  readonly writes = new Map<string, Write>();
  readonly calls = new Set<string>();
  /** How often a field is mentioned, writes included. */
  readonly mentions = new Map<string, number>();
  /** The position at which the object was last given to other code, which may write to it. */
  escapedAt = -1;
  #at = 0;
  /** Variables that hold `this`. */
  readonly #aliases = new Set<string>();
  #mayHaveReturned = false;

  /** Reads statements that every run of the function executes, in order. */
  statements(list: readonly Node[]): void {
    for (const statement of list) {
      if (statement.type === "ExpressionStatement" && !this.#mayHaveReturned) this.#always(statement["expression"]);
      else if (statement.type === "BlockStatement") this.statements(statement["body"]);
      else this.code(statement);
      this.#mayHaveReturned ||= hasReturn(statement);
    }
  }

  /** Reads an expression that every run evaluates. */
  #always(expression: Node): void {
    const node = bare(expression);
    if (node.type === "SequenceExpression") for (const each of node["expressions"] as Node[]) this.#always(each);
    else if (node.type === "AssignmentExpression" && node["operator"] === "=")
      this.#assign(node["left"], node["right"]);
    else if (node.type === "CallExpression" && isObjectAssign(node) && this.#isThis(node["arguments"][0]))
      this.#copy((node["arguments"] as Node[]).slice(1));
    else this.code(node);
  }

  #assign(left: Node, right: Node): void {
    const target = bare(left);
    const value = bare(right);
    const isChain = value.type === "AssignmentExpression" && value["operator"] === "=";
    const pairs = assignedPairsOf(target, value);
    if (pairs !== undefined) for (const [member, its] of pairs) this.#assign(member, its);
    else if (this.#fieldOf(target) === undefined) {
      this.code(target, true);
      this.#always(value);
    } else {
      if (isChain) this.#always(value);
      else this.code(value);
      this.#write(target, isChain ? lastValue(value) : value);
    }
  }

  /** Reads `Object.assign(this, …)`. A value is certain only if no unknown source follows it. */
  #copy(sources: readonly Node[]): void {
    const entries: (readonly [name: string, value: Node, isLast: boolean])[] = [];
    let isLast = true;
    for (const source of sources.toReversed()) {
      const literal = bare(source);
      const properties = literal.type === "ObjectExpression" ? (literal["properties"] as Node[]) : [];
      if (literal.type !== "ObjectExpression") isLast = false;
      for (const property of properties.toReversed()) {
        if (property.type === "Property" && !property["computed"])
          entries.push([keyName(property["key"]), property["value"], isLast]);
        else isLast = false;
      }
    }
    for (const source of sources) this.code(source);
    for (const [name, value, isCertain] of entries.toReversed()) this.#note(name, isCertain ? value : null);
  }

  /**
   * Reads code that may run any number of times. `isTarget` means that the node is a pattern whose members are written.
   */
  code(node: Node, isTarget = false): void {
    this.#at++;
    if (isTarget && node.type === "MemberExpression") this.#write(node, null);
    switch (node.type) {
      case "AssignmentExpression":
        this.code(node["left"], true);
        return this.code(node["right"]);
      case "AssignmentPattern":
        this.code(node["left"], isTarget);
        return this.code(node["right"]);
      case "ObjectPattern":
      case "ArrayPattern":
      case "RestElement":
        return forEachChild(node, (child) => this.code(child, true));
      case "Property":
        if (node["computed"]) this.code(node["key"]);
        return this.code(node["value"], isTarget);
      case "UpdateExpression":
        return this.code(bare(node["argument"]), true);
      case "ForInStatement":
      case "ForOfStatement":
        this.code(node["left"], true);
        this.code(node["right"]);
        return this.code(node["body"]);
      case "VariableDeclarator":
        if (node["id"].type === "Identifier" && node["init"] !== null && this.#isThis(node["init"]))
          this.#aliases.add(node["id"].name);
        else if (node["init"] !== null) this.code(node["init"]);
        return;
      case "CallExpression":
      case "NewExpression":
        this.#call(node);
        break;
      case "MemberExpression": {
        const name = this.#fieldOf(node);
        if (name !== undefined) this.mentions.set(name, (this.mentions.get(name) ?? 0) + 1);
        break;
      }
    }
    if (!isClass(node)) forEachChild(node, (child) => this.code(child));
  }

  #call(call: Node): void {
    const callee = bare(call["callee"]);
    const args = call["arguments"] as Node[];
    if (isObjectAssign(call) && args[0] !== undefined && this.#isThis(args[0])) {
      for (const { properties = [] } of args.slice(1).map(bare) as unknown as { properties?: Node[] }[])
        for (const { type, key, computed } of properties)
          if (type === "Property" && computed !== true) this.#note(keyName(key), null);
      return;
    }
    if (args.some((each) => this.#isThis(each))) this.escapedAt = this.#at;
    if (callee.type !== "MemberExpression" || callee["computed"]) return;
    const object = bare(callee["object"]);
    if (object.type === "Super" || this.#isThis(object)) this.calls.add(keyName(callee["property"]));
  }

  #write(member: Node, value: Node | null): void {
    const name = this.#fieldOf(member);
    if (name !== undefined) this.#note(name, value);
  }

  #note(name: string, value: Node | null): void {
    this.mentions.set(name, (this.mentions.get(name) ?? 0) + 1);
    const known = this.writes.get(name);
    if (known === undefined) this.writes.set(name, { value, count: 1, at: ++this.#at });
    else known.count++;
  }

  #fieldOf(member: Node): string | undefined {
    if (member.type !== "MemberExpression" || !this.#isThis(member["object"])) return undefined;
    const key: Node = member["property"];
    if (member["computed"] === true && key.type !== "Literal") return undefined;
    return keyName(key);
  }

  #isThis(node: Node): boolean {
    const object = bare(node);
    return object.type === "ThisExpression" || (object.type === "Identifier" && this.#aliases.has(object["name"]));
  }
}

function isObjectAssign(call: Node): boolean {
  const { type, object, property } = bare(call["callee"]);
  return type === "MemberExpression" && object.name === "Object" && property.name === "assign";
}

function lastValue(assignment: Node): Node {
  const value = bare(assignment["right"]);
  return value.type === "AssignmentExpression" ? lastValue(value) : value;
}

/**
 * The pairs of target and value in `[a, b] = [1, 2]` and `({ a, b } = { a: 1, b: 2 })`; undefined if the text does not
 * show what gets what.
 */
function assignedPairsOf(target: Node, value: Node): (readonly [Node, Node])[] | undefined {
  if (target.type === "ArrayPattern" && value.type === "ArrayExpression") {
    const targets: (Node | null)[] = target["elements"];
    const values: (Node | null)[] = value["elements"];
    const pairs = targets.map((each, i) => [each, values[i]] as const);
    return pairs.every(([each, its]) => each?.type === "MemberExpression" && its && its.type !== "SpreadElement")
      ? (pairs as unknown as [Node, Node][])
      : undefined;
  }
  if (target.type !== "ObjectPattern" || value.type !== "ObjectExpression") return undefined;
  const values = new Map<string, Node>();
  for (const { type, key, computed, value: its } of value["properties"] as Node[]) {
    if (type !== "Property" || computed === true) return undefined;
    values.set(keyName(key), its as Node);
  }
  const pairs = (target["properties"] as Node[]).map(
    ({ type, key, computed, value: member }) =>
      [member, type === "Property" && computed !== true ? values.get(keyName(key)) : undefined] as const,
  );
  return pairs.every(([member, its]) => (member as Node | undefined)?.type === "MemberExpression" && its !== undefined)
    ? (pairs as unknown as [Node, Node][])
    : undefined;
}

/** Whether the expression has the same value whenever, and for whichever object, it is evaluated. */
function isPure(value: Node, local: ReadonlySet<string>, constants: ReadonlyMap<string, Node>): boolean {
  const node = bare(value);
  const all = (...nodes: readonly (Node | null)[]): boolean =>
    nodes.every((each) => each !== null && isPure(each, local, constants));
  const operands = operandsOf(node);
  if (operands !== undefined) return all(...operands);
  switch (node.type) {
    case "ArrayExpression":
      return all(...node["elements"]);
    case "ObjectExpression":
      return (node["properties"] as Node[]).every(
        ({ type, kind, key, computed, method, value: its }) =>
          type === "Property" &&
          kind === "init" &&
          computed !== true &&
          method !== true &&
          keyName(key) !== "__proto__" &&
          all(its as Node),
      );
    case "NewExpression":
      return (
        ["Map", "Set"].includes(node["callee"]["name"]) && !isDeclared(node["callee"]) && all(...node["arguments"])
      );
    case "Identifier": {
      const name: string = node["name"];
      if (local.has(name)) return false;
      const constant = constants.get(name);
      if (constant === undefined) return ["undefined", "NaN", "Infinity"].includes(name);
      return !containsObject(constant) && isPure(constant, new Set(), new Map());
    }
    default:
      return false;
  }

  function isDeclared({ name }: Node): boolean {
    return local.has(name as string) || constants.has(name as string);
  }
}

function containsObject(value: Node): boolean {
  const { type, name } = bare(value);
  return (
    type === "ArrayExpression" ||
    type === "ObjectExpression" ||
    type === "NewExpression" ||
    (type !== "Literal" && name === undefined && freeNames(value).size > 0)
  );
}

/** The values of the variables that the module declares with `const`. */
export function constantsOf(program: Node): ReadonlyMap<string, Node> {
  const constants = topLevelVariables(program).filter(({ kind, id }) => kind === "const" && id.type === "Identifier");
  return new Map(constants.map(({ id, init }) => [id["name"], init!]));
}
