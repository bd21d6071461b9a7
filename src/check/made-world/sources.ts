/**
 * Reads from an app's source text what is gone at run time: the types of parameters, of users and of the results of
 * effects, and the literals in handlers. Follows declarations by name only; what it cannot follow is unknown.
 */
import { existsSync, readFileSync } from "node:fs";
import { programFiles } from "../../compile/loader/reachable-modules.ts";
import { forEachChild, isClass, isFunction, keyName, type Node } from "../../compile/text/ast.ts";
import { Declarations } from "../../compile/text/declarations.ts";
import { isCompilable } from "../../compile/text/module-format.ts";
import { deepestShape, objectOf, choiceOf, type ValueShape, shapeOfValue, unionOf, unknownShape } from "./shapes.ts";

export interface Parameter {
  readonly name: string;
  readonly shape: ValueShape;
}

const keywords: Readonly<Record<string, ValueShape>> = {
  TSStringKeyword: { kind: "string" },
  TSNumberKeyword: { kind: "number" },
  TSBooleanKeyword: choiceOf(true, false),
  TSBigIntKeyword: choiceOf(1n, 100n),
  TSNullKeyword: choiceOf(null),
  TSUndefinedKeyword: choiceOf(undefined),
  TSVoidKeyword: choiceOf(undefined),
  TSUnknownKeyword: { kind: "string" },
};

export class Sources {
  readonly #declarations = new Declarations();
  readonly #texts: string[] = [];

  /** `file`: the app's module. The modules that it imports are read too, except packages. */
  constructor(file: string) {
    for (const each of programFiles(file)) {
      if (!isCompilable(each) || !existsSync(each)) continue;
      this.#texts.push(readFileSync(each, "utf8"));
      this.#declarations.add(each, this.#texts.at(-1)!);
    }
  }

  /** Whether the app's own module exports this class. */
  exports(className: string): boolean {
    return this.#texts[0]?.includes(`export class ${className} `) === true;
  }

  /** The parameters that a caller must give; undefined if no source has the method. */
  parameters(className: string, method: string): Parameter[] | undefined {
    const all = this.#method(className, method)?.["params"] as Node[] | undefined;
    const end = all?.findIndex((each) => each.type === "AssignmentPattern" || each["optional"] === true) ?? -1;
    return all?.slice(0, end < 0 ? undefined : end).map((each) => {
      const shape = this.#shape(each["typeAnnotation"], 0);
      return {
        name: each["name"] ?? "",
        shape: each.type === "RestElement" && shape.kind === "array" ? shape.item : shape,
      };
    });
  }

  /** The texts and numbers that a method compares or computes with, also through constants and the methods it calls. */
  literals(className: string, method: string): unknown[] {
    const found = new Set<unknown>();
    const seen = new Set<Node>();
    const visit = (node: Node | undefined, parent?: Node): void => {
      if (node === undefined || seen.has(node)) return;
      seen.add(node);
      const literal = node.type === "Identifier" ? this.#declarations.topLevel(node["name"]) : node;
      const isCompared = parent?.type === "SwitchCase" || /^[!=]==?$/.test(parent?.["operator"] ?? "");
      const value: unknown = literal?.type === "Literal" ? literal["value"] : undefined;
      const isType = parent?.["left"]?.operator === "typeof";
      if (typeof value === "number" || (typeof value === "string" && isCompared && !isType)) found.add(value);
      if (literal !== node && literal !== undefined && !isClass(literal) && !isFunction(literal))
        for (const key of keysOf(literal)) found.add(key);
      if (node["object"]?.type === "ThisExpression") visit(this.#method(className, keyName(node["property"])));
      forEachChild(node, (child) => visit(child, node));
    };
    visit(this.#method(className, method));
    return [...found];
  }

  /** The names of the methods that a class calls on anything but itself. */
  callsOf(className: string): string[] {
    const found: string[] = [];
    for (const type of this.#lineage(className))
      for (const { type: kind, callee } of descendants(type))
        if (kind === "CallExpression" && callee.property !== undefined && callee.object.type !== "ThisExpression")
          found.push(keyName(callee.property));
    return found;
  }

  /** The shape of `this.turn.sender.user`; undefined if the class does not look at it. */
  user(className: string): ValueShape | undefined {
    const lineage = this.#lineage(className);
    const declared: Node | undefined = lineage.at(-1)?.["superTypeArguments"]?.params[1];
    if (declared !== undefined) return this.#shape(declared, 0);
    return lineage.length > 0 &&
      this.#texts.some((text) => /\bsender\.user\b|\buser\b.*= this\.turn\.sender/.test(text))
      ? { kind: "string" }
      : undefined;
  }

  /** What an effect returns. It is looked for in the objects at the top level of the modules, and in `.outside({…})`. */
  result(effect: string): ValueShape {
    const owners = this.#texts.flatMap((text) => Array.from(text.matchAll(/\bconst (\w+)/g), ([, name]) => name!));
    for (const owner of [...owners, "default"])
      for (const node of descendants(this.#declarations.topLevel(owner))) {
        if (node.type !== "Property" || keyName(node["key"]) !== effect) continue;
        const run = this.#function(node["value"], 0);
        if (run !== undefined) return this.#returned(run, 0);
      }
    return unknownShape;
  }

  #lineage(className: string | undefined): Node[] {
    const found: Node[] = [];
    let type = this.#declarations.get(className ?? "");
    for (; type !== undefined && isClass(type) && !found.includes(type); ) {
      found.push(type);
      type = this.#declarations.get(type["superClass"]?.name ?? "");
    }
    return found;
  }

  #method(className: string, method: string): Node | undefined {
    return this.#lineage(className)
      .flatMap((type) => type["body"].body as Node[])
      .find((each) => each.type === "MethodDefinition" && keyName(each["key"]) === method && each["value"].body)?.[
      "value"
    ];
  }

  /** The function that an expression is, names, passes to `effect` and the like, or gets from a function that makes it. */
  #function(node: Node | undefined, depth: number): Node | undefined {
    if (node === undefined || depth > deepestShape) return undefined;
    if (isFunction(node)) return node;
    if (node.type === "Identifier") return this.#function(this.#declarations.topLevel(node["name"]), depth + 1);
    const maker = node["callee"]?.name === undefined ? undefined : this.#function(node["callee"], depth + 1);
    const made =
      maker === undefined
        ? []
        : [maker["body"], ...descendants(maker["body"], isFunction).map((each) => each["argument"] ?? undefined)];
    return [...((node["arguments"] ?? []) as Node[]), ...made]
      .map((each) => this.#function(each, depth + 1))
      .find(Boolean);
  }

  #returned(run: Node, depth: number): ValueShape {
    if (run["returnType"]) return this.#shape(run["returnType"], depth);
    if (run["body"].type !== "BlockStatement") return this.#value(run["body"], run, depth);
    const returns = descendants(run["body"], isFunction).filter(
      (each) => each.type === "ReturnStatement" && each["argument"],
    );
    return returns.length === 0
      ? choiceOf(undefined)
      : unionOf(returns.map((each) => this.#value(each["argument"], run, depth)));
  }

  /** The shape of an expression in the function `run`, where that is plain to see. */
  #value(node: Node | undefined, run: Node, depth: number): ValueShape {
    if (!node || depth > deepestShape) return unknownShape;
    const inner = (next: Node | undefined): ValueShape => this.#value(next, run, depth + 1);
    switch (node.type) {
      case "TSAsExpression":
        return unionOf([this.#shape(node["typeAnnotation"], depth)]);
      case "ParenthesizedExpression":
      case "AwaitExpression":
        return inner(node["expression"] ?? node["argument"]);
      case "Literal":
        return choiceOf(node["value"]);
      case "TemplateLiteral":
        return { kind: "string" };
      case "UnaryExpression":
        return node["operator"] === "!"
          ? choiceOf(true, false)
          : node["operator"] === "void"
            ? choiceOf(undefined)
            : unknownShape;
      case "BinaryExpression":
        return /^[!=<>]=*$/.test(node["operator"])
          ? choiceOf(true, false)
          : unionOf([inner(node["left"]), inner(node["right"])]);
      case "ConditionalExpression":
        return unionOf([inner(node["consequent"]), inner(node["alternate"])]);
      case "ObjectExpression":
        return objectOf(
          (node["properties"] as Node[]).flatMap(({ key, value }) =>
            key ? [[keyName(key), inner(value)] as const] : [],
          ),
        );
      case "MemberExpression":
        return node["property"].name === "ok" ? choiceOf(true, false) : unknownShape;
      case "Identifier": {
        const { name } = node;
        const declared = descendants(run).find(
          (each) => each["id"]?.name === name || (each["name"] === name && each["typeAnnotation"]),
        );
        const annotation: Node | undefined = (declared?.["id"] ?? declared)?.typeAnnotation;
        return annotation ? this.#shape(annotation, depth) : inner(declared?.["init"]);
      }
      case "CallExpression": {
        const { name, property } = node["callee"];
        if (/^(?:text|String|toString|randomUUID)$/.test(name ?? property?.name)) return { kind: "string" };
        if (/^(?:Number|parseInt|parseFloat)$/.test(name ?? property?.name)) return { kind: "number" };
        const called = name === undefined ? undefined : this.#function(node["callee"], 0);
        return called === undefined ? unknownShape : this.#returned(called, depth + 1);
      }
      default:
        return unknownShape;
    }
  }

  #shape(type: Node | null | undefined, depth: number): ValueShape {
    if (!type || depth > 2 * deepestShape) return unknownShape;
    const inner = (next: Node | undefined): ValueShape => this.#shape(next, depth + 1);
    switch (type.type) {
      case "TSTypeAnnotation":
      case "TSParenthesizedType":
      case "TSTypeAliasDeclaration":
        return inner(type["typeAnnotation"]);
      case "TSTypeOperator":
        return type["operator"] === "keyof" ? this.#keys(type["typeAnnotation"]) : inner(type["typeAnnotation"]);
      case "TSIndexedAccessType": {
        const whole = inner(type["objectType"]);
        if (whole.kind === "object") return whole.fields[type["indexType"].literal?.value] ?? unknownShape;
        return type["indexType"].type === "TSNumberKeyword" ? this.#keys(type["objectType"]) : unknownShape;
      }
      case "TSLiteralType":
        return type["literal"].type === "Literal" ? choiceOf(type["literal"].value) : unknownShape;
      case "TSUnionType":
        return unionOf((type["types"] as Node[]).map(inner));
      case "TSIntersectionType":
        return joined((type["types"] as Node[]).map(inner));
      case "TSArrayType":
        return { kind: "array", item: inner(type["elementType"]) };
      case "TSTupleType":
        return {
          kind: "tuple",
          items: (type["elementTypes"] as Node[]).map((each) =>
            inner(each.type === "TSNamedTupleMember" ? each["elementType"] : each),
          ),
        };
      case "TSInterfaceDeclaration":
        return joined([inner(type["body"]), ...((type["extends"] ?? []) as Node[]).map(inner)]);
      case "TSInterfaceBody":
      case "TSTypeLiteral":
        return objectOf(
          ((type["members"] ?? type["body"]) as Node[])
            .filter((each) => each.type === "TSPropertySignature" && each["optional"] !== true)
            .map(({ key, typeAnnotation }) => [keyName(key), inner(typeAnnotation)]),
        );
      case "TSEnumDeclaration":
        return choiceOf(...(type["body"].members as Node[]).map(({ initializer }, at) => initializer?.value ?? at));
      case "TSInterfaceHeritage":
      case "TSTypeReference":
        return this.#named(
          (type["typeName"] ?? type["expression"]).name ?? "",
          ((type["typeArguments"]?.params ?? []) as Node[]).map(inner),
          inner,
        );
      default:
        return keywords[type.type] ?? unknownShape;
    }
  }

  #named(
    name: string,
    [first = unknownShape, second = unknownShape]: readonly ValueShape[],
    inner: (next: Node | undefined) => ValueShape,
  ): ValueShape {
    const declared = this.#declarations.get(name) ?? this.#declarations.topLevel(name);
    if (declared !== undefined) return inner(declared);
    if (/^(?:Readonly)?Array$/.test(name)) return { kind: "array", item: first };
    if (/^(?:Readonly|Promise|Partial|Required|NonNullable)$/.test(name)) return first;
    if (name === "Record")
      return objectOf((first.kind === "one of" ? first.values : ["a"]).map((key) => [String(key), second]));
    if (name === "Date") return shapeOfValue(new Date(Date.UTC(2030, 0, 1)));
    if (name === "Duration") return choiceOf("1 min");
    if ((name !== "Pick" && name !== "Omit") || first.kind !== "object" || second.kind !== "one of")
      return unknownShape;
    return objectOf(Object.entries(first.fields).filter(([key]) => second.values.includes(key) === (name === "Pick")));
  }

  /** Of `typeof table`. */
  #keys(type: Node): ValueShape {
    const table = this.#declarations.topLevel((type["typeAnnotation"] ?? type).exprName?.name ?? "");
    const keys = table === undefined ? [] : keysOf(table);
    return keys.length === 0 ? unknownShape : choiceOf(...keys);
  }
}

/** An intersection of types. The brand of a text or a number is ignored. */
function joined(parts: readonly ValueShape[]): ValueShape {
  return (
    parts.find(({ kind }) => kind !== "object") ??
    objectOf(parts.flatMap((each) => (each.kind === "object" ? Object.entries(each.fields) : [])))
  );
}

/** The keys of a constant object or Map, or the items of a constant array or Set. */
function keysOf(table: Node): unknown[] {
  if (table.type === "TSAsExpression" || table.type === "TSSatisfiesExpression") return keysOf(table["expression"]);
  if (table.type === "NewExpression") return table["arguments"][0] ? keysOf(table["arguments"][0]) : [];
  if (table.type === "ObjectExpression")
    return (table["properties"] as Node[]).flatMap(({ key }) => (key ? keyName(key) : []));
  return ((table["elements"] ?? []) as (Node | null)[]).flatMap((each) => {
    const first: Node | null = each?.["elements"]?.[0] ?? each;
    return first?.type === "Literal" ? [first["value"]] : [];
  });
}

/** A node and all below it, without those that `isSkipped` names. */
function descendants(root: Node | undefined, isSkipped: (node: Node) => boolean = () => false): Node[] {
  const found = root === undefined ? [] : [root];
  for (const node of found) forEachChild(node, (child) => void (isSkipped(child) || found.push(child)));
  return found;
}
