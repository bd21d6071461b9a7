/**
 * Reads from the syntax trees of an app what is gone at run time: the types of parameters, of users and of the results of
 * effects, and the literals in handlers. Classes and constants are found by name.
 *
 * Types are returned as *shapes*: as much of a type as is needed to generate values of it (shapes.ts).
 */
import { existsSync, readFileSync } from "node:fs";
import { pathToFileURL } from "node:url";
import type { StandardSchemaV1 } from "@standard-schema/spec";
import { programFiles } from "../../compile/loader/reachable-modules.ts";
import { forEachChild, isClass, keyName, type Node } from "../../compile/text/ast.ts";
import { Declarations } from "../../compile/text/declarations.ts";
import { isCompilable } from "../../compile/text/module-format.ts";
import { latestInstanceOfFile } from "../../heap/classes/module-instances.ts";
import { shapeOfSchema } from "./schemas.ts";
import { isKnown, unknownShape, type ValueShape } from "./shapes.ts";
import { constantKeys, subtreeOf, TypeShapes } from "./type-shapes.ts";

export interface DeclaredParameter {
  /** The name is empty for a destructured parameter. */
  readonly name: string;
  readonly shape: ValueShape;
}

const equalityOperators: ReadonlySet<string> = new Set(["==", "===", "!=", "!=="]);

export class Sources {
  readonly #declarations = new Declarations();
  readonly #shapes = new TypeShapes(this.#declarations, (name) => this.#shapeOfSchema(name));
  readonly #files: readonly string[];
  /** The syntax trees of the modules. The app's own module is the first. */
  readonly #modules: Node[] = [];
  readonly #readsUser: boolean;

  /** `file` is the app's module. The modules that it imports are read too, except for packages. */
  constructor(file: string) {
    this.#files = [...programFiles(file)].filter((each) => isCompilable(each) && existsSync(each));
    for (const each of this.#files) this.#modules.push(this.#declarations.add(each, readFileSync(each, "utf8")));
    this.#readsUser = this.#modules.some((module) => subtreeOf(module).some(readsUserOfSender));
  }

  /** Whether the app's own module exports this class under its name. */
  exports(className: string): boolean {
    const statements: readonly Node[] = this.#modules[0]?.["body"] ?? [];
    const isSpecifier = ({ local, exported }: Node): boolean =>
      keyName(local) === className && keyName(exported) === className;
    return statements.some(
      ({ type, declaration, specifiers }) =>
        type === "ExportNamedDeclaration" && (declaration?.id?.name === className || specifiers.some(isSpecifier)),
    );
  }

  /** The required parameters of a method, or undefined if no module declares the method. */
  parameters(className: string, method: string): DeclaredParameter[] | undefined {
    const all: Node[] | undefined = this.#method(className, method)?.["params"];
    if (all === undefined) return undefined;
    const firstOptional = all.findIndex((each) => each.type === "AssignmentPattern" || each["optional"] === true);
    const required = firstOptional < 0 ? all : all.slice(0, firstOptional);
    return required.map((each) => {
      const shape = this.#shapes.ofType(each["typeAnnotation"]);
      // A rest parameter gets one argument.
      const isRest = each.type === "RestElement" && shape.kind === "array";
      return { name: each["name"] ?? "", shape: isRest ? shape.item : shape };
    });
  }

  /**
   * The numbers that a method uses, the strings that it compares with, and the keys of the constant tables that it names.
   * The methods that it calls on `this` are included.
   */
  literals(className: string, method: string): unknown[] {
    const found = new Set<unknown>();
    const visited = new Set<Node>();
    const visit = (node: Node | undefined, parent?: Node): void => {
      if (node === undefined || visited.has(node)) return;
      visited.add(node);
      const constant = node.type === "Identifier" ? this.#declarations.topLevel(node["name"]) : undefined;
      const { type, value } = constant ?? node;
      const isUseful = typeof value === "number" || (typeof value === "string" && comparesValues(parent));
      if (type === "Literal" && isUseful) found.add(value);
      if (typeof value === "number" && parent?.["right"] === node && /^(?:>|<=)$/.test(parent["operator"]))
        found.add(value + 1);
      for (const key of constantKeys(constant)) found.add(key);
      if (node["object"]?.type === "ThisExpression") visit(this.#method(className, keyName(node["property"])));
      forEachChild(node, (child) => visit(child, node));
    };
    visit(this.#method(className, method));
    return [...found];
  }

  /** The names of the methods that a class calls on anything but `this`. */
  calledMethods(className: string): string[] {
    return this.#lineage(className)
      .flatMap((type) => subtreeOf(type))
      .filter(({ type, callee }) => type === "CallExpression" && callee.property !== undefined)
      .filter(({ callee }) => callee.object.type !== "ThisExpression")
      .map(({ callee }) => keyName(callee.property));
  }

  /** The shape of `this.turn.sender.user`, or undefined if the class declares none and the program never reads it. */
  user(className: string): ValueShape | undefined {
    const base = this.#lineage(className).at(-1);
    if (base === undefined) return undefined;
    // The type of the user is the second type argument of `Service`.
    const declared: Node | undefined = base["superTypeArguments"]?.params[1];
    if (declared !== undefined) return this.#shapes.ofType(declared);
    return this.#readsUser ? { kind: "string" } : undefined;
  }

  /** The shape of an effect's result. */
  result(effect: string): ValueShape {
    const implementation = this.#effect(effect);
    return implementation === undefined ? unknownShape : this.#shapes.ofResult(implementation);
  }

  /** The codes of the Rejections that an effect makes, also in the top-level functions that it calls. */
  rejectionCodes(effect: string): (string | number)[] {
    const nodes = new Set(subtreeOf(this.#effect(effect)));
    for (const { callee } of nodes)
      for (const node of subtreeOf(this.#declarations.topLevel(callee?.name ?? ""))) nodes.add(node);
    const options = [...nodes].flatMap((node) => (node["callee"]?.name === "Rejection" ? subtreeOf(node) : []));
    return [...new Set(options.flatMap(({ key, value }) => (key?.name === "code" ? (value.value ?? []) : [])))];
  }

  /** The function of an effect, which is a property in a top-level constant or in the default export. */
  #effect(effect: string): Node | undefined {
    for (const owner of [...this.#modules.flatMap(constantNamesOf), "default"])
      for (const node of subtreeOf(this.#declarations.topLevel(owner))) {
        if (node.type !== "Property" || keyName(node["key"]) !== effect) continue;
        const implementation = this.#shapes.functionOf(node["value"]);
        if (implementation !== undefined) return implementation;
      }
    return undefined;
  }

  /** Only a module that has been loaded has the value of a constant. */
  #shapeOfSchema(name: string): ValueShape | undefined {
    return this.#files
      .map((file) => latestInstanceOfFile(pathToFileURL(file).href)?.variables()[name]?.() as StandardSchemaV1)
      .map(shapeOfSchema)
      .find(isKnown);
  }

  /** The class and those of its superclasses that the program declares. */
  #lineage(className: string): Node[] {
    const found: Node[] = [];
    let type = this.#declarations.get(className);
    while (type !== undefined && isClass(type) && !found.includes(type)) {
      found.push(type);
      type = this.#declarations.get(type["superClass"]?.name ?? "");
    }
    return found;
  }

  /** The implementation of a method. The signatures of overloads have no body. */
  #method(className: string, method: string): Node | undefined {
    const members = this.#lineage(className).flatMap((type): Node[] => type["body"].body);
    const definition = members.find(
      ({ type, key, value }) => type === "MethodDefinition" && keyName(key) === method && value.body,
    );
    return definition?.["value"];
  }
}

function constantNamesOf(module: Node): string[] {
  return (module["body"] as Node[])
    .map((statement): Node => statement["declaration"] ?? statement)
    .filter(({ type, kind }) => type === "VariableDeclaration" && kind === "const")
    .flatMap(({ declarations }) => (declarations as Node[]).flatMap(({ id }) => id.name ?? []));
}

/** A comparison with the result of `typeof` does not count, because its string names a type. */
function comparesValues(node: Node | undefined): boolean {
  if (node === undefined || node["left"]?.operator === "typeof") return false;
  return node.type === "SwitchCase" || equalityOperators.has(node["operator"]);
}

/** Whether the node is `sender.user`, or destructures `user` from `sender`. */
function readsUserOfSender(node: Node): boolean {
  if (node.type === "MemberExpression") return node["property"].name === "user" && isSender(node["object"]);
  const pattern: Node | undefined = node["id"] ?? node["left"];
  if (pattern?.type !== "ObjectPattern") return false;
  const hasUser = (pattern["properties"] as Node[]).some(({ key }) => key?.name === "user");
  return hasUser && isSender(node["init"] ?? node["right"]);
}

function isSender(node: Node | null | undefined): boolean {
  if (!node) return false;
  // Parentheses, `!` and `as` wrap an expression.
  if (typeof node["expression"] === "object") return isSender(node["expression"]);
  return (node["property"] ?? node).name === "sender";
}
