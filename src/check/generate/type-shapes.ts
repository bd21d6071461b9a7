/**
 * Reads shapes from the syntax tree of TypeScript: from type annotations, and from simple expressions where a function has
 * no return type. There is no type checker here. Declarations are followed by name, and everything else is unsupported.
 *
 * A *shape* is as much of a type as is needed to generate values of it (shapes.ts).
 */
import { findTemporalClass } from "../../codec/temporal.ts";
import { forEachChild, isFunction, keyName, type Node } from "../../compile/text/ast.ts";
import type { Declarations } from "../../compile/text/declarations.ts";
import {
  choiceOf,
  maxShapeDepth,
  objectOf,
  tooDeep,
  unionOf,
  unknownShape,
  unsupportedShape,
  type ValueShape,
} from "./shapes.ts";

const booleanShape = choiceOf(true, false);
const keywordShapes: Readonly<Record<string, ValueShape>> = {
  TSStringKeyword: { kind: "string" },
  TSNumberKeyword: { kind: "number" },
  TSBooleanKeyword: booleanShape,
  TSBigIntKeyword: choiceOf(1n, 100n),
  TSNullKeyword: choiceOf(null),
  TSUndefinedKeyword: choiceOf(undefined),
  TSVoidKeyword: choiceOf(undefined),
  TSUnknownKeyword: { kind: "string" },
};

/** One level of a type takes about two nodes of the tree, such as a reference and its declaration. */
const maxTypeDepth = 2 * maxShapeDepth;
const comparisons: ReadonlySet<string> = new Set(["==", "===", "!=", "!==", "<", "<=", ">", ">="]);
const stringFunctions: ReadonlySet<string> = new Set(["text", "String", "toString", "randomUUID"]);
const numberFunctions: ReadonlySet<string> = new Set(["Number", "parseInt", "parseFloat"]);
const unreadExpression = unsupportedShape("an expression without a type");

export class TypeShapes {
  readonly #declarations: Declarations;
  readonly #ofSchema: (name: string) => ValueShape | undefined;

  /** `ofSchema` returns the shape of the schema that a top-level constant holds. */
  constructor(declarations: Declarations, ofSchema: (name: string) => ValueShape | undefined) {
    this.#ofSchema = ofSchema;
    this.#declarations = declarations;
  }

  ofType(type: Node | null | undefined, depth = 0): ValueShape {
    if (!type) return unknownShape;
    if (depth > maxTypeDepth) return tooDeep;
    const inner = (next: Node | undefined): ValueShape => this.ofType(next, depth + 1);
    switch (type.type) {
      case "TSTypeAnnotation":
        return this.ofType(type["typeAnnotation"], depth);
      case "TSParenthesizedType":
      case "TSTypeAliasDeclaration":
        return inner(type["typeAnnotation"]);
      case "TSTypeOperator":
        return type["operator"] === "keyof" ? this.#ofKeys(type["typeAnnotation"]) : inner(type["typeAnnotation"]);
      case "TSIndexedAccessType": {
        const whole = inner(type["objectType"]);
        if (whole.kind === "object") return whole.fields[type["indexType"].literal?.value] ?? unsupportedNode(type);
        return type["indexType"].type === "TSNumberKeyword" ? this.#ofKeys(type["objectType"]) : unsupportedNode(type);
      }
      case "TSLiteralType":
        return type["literal"].type === "Literal" ? choiceOf(type["literal"].value) : unsupportedNode(type["literal"]);
      case "TSUnionType":
        return unionOf((type["types"] as Node[]).map(inner));
      case "TSIntersectionType":
        return intersectionOf((type["types"] as Node[]).map(inner));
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
        return intersectionOf([type["body"], ...(type["extends"] ?? [])].map(inner));
      case "TSInterfaceBody":
      case "TSTypeLiteral":
        return this.#ofMembers(type["members"] ?? type["body"], depth + 1);
      case "TSEnumDeclaration":
        return choiceOf(...(type["body"].members as Node[]).map(({ initializer }, at) => initializer?.value ?? at));
      case "TSInterfaceHeritage":
      case "TSTypeReference":
        return this.#ofReference(type, depth + 1);
      default:
        return keywordShapes[type.type] ?? unsupportedNode(type);
    }
  }

  #ofMembers(members: readonly Node[], depth: number): ValueShape {
    const required = members.filter((each) => each.type === "TSPropertySignature" && each["optional"] !== true);
    const shape = objectOf(
      required.map(({ key, typeAnnotation }) => [keyName(key), this.ofType(typeAnnotation, depth)]),
    );
    const others = members.filter((each) => each.type !== "TSPropertySignature");
    return { ...shape, unsupported: others.map(constructName) };
  }

  /** A declaration of the program hides a built-in type of the same name. */
  #ofReference(reference: Node, depth: number): ValueShape {
    const typeName: Node = reference["typeName"] ?? reference["expression"];
    const name: string = typeName["name"] ?? "";
    const declared = this.#declarations.get(name) ?? this.#declarations.topLevel(name);
    if (declared !== undefined) return this.ofType(declared, depth);
    const typeArguments: readonly Node[] = reference["typeArguments"]?.params ?? [];
    const builtIn = builtInShape(name, this.ofType(typeArguments[0], depth), this.ofType(typeArguments[1], depth));
    // Each library has its own spelling of `z.infer<typeof schema>`.
    const inferred = this.#ofSchema(typeArguments[0]?.["exprName"]?.name ?? "");
    return builtIn ?? inferred ?? temporalShape(qualifiedName(typeName)) ?? unsupportedShape(qualifiedName(typeName));
  }

  /** The shape of `keyof typeof table` or `(typeof list)[number]`, given the `typeof` in it. */
  #ofKeys(query: Node): ValueShape {
    const table = this.#declarations.topLevel((query["typeAnnotation"] ?? query).exprName?.name ?? "");
    const keys = table === undefined ? [] : constantKeys(table);
    return keys.length === 0 ? unsupportedShape("keys of a type") : choiceOf(...keys);
  }

  /** Finds the function that an expression is, names, passes to a wrapper such as `effect`, or gets from a factory. */
  functionOf(node: Node | undefined, depth = 0): Node | undefined {
    if (!node || depth > maxShapeDepth) return undefined;
    if (isFunction(node)) return node;
    if (node.type === "Identifier") return this.functionOf(this.#declarations.topLevel(node["name"]), depth + 1);
    const candidates: Node[] = [...(node["arguments"] ?? [])];
    const factory = node["callee"]?.name === undefined ? undefined : this.functionOf(node["callee"], depth + 1);
    if (factory !== undefined)
      candidates.push(factory["body"], ...subtreeOf(factory["body"], isFunction).map((each) => each["argument"]));
    return candidates.map((each) => this.functionOf(each, depth + 1)).find((each) => each !== undefined);
  }

  /** The shape of what a function returns. */
  ofResult(owner: Node, depth = 0): ValueShape {
    if (owner["returnType"]) return this.ofType(owner["returnType"], depth);
    if (owner["generator"] === true) return { kind: "array", item: this.#ofYields(owner, depth) };
    if (owner["body"].type !== "BlockStatement") return this.#ofExpression(owner["body"], owner, depth);
    const returned: Node[] = subtreeOf(owner["body"], isFunction).flatMap((each) =>
      each.type === "ReturnStatement" ? (each["argument"] ?? []) : [],
    );
    if (returned.length === 0) return choiceOf(undefined);
    return unionOf(returned.map((each) => this.#ofExpression(each, owner, depth)));
  }

  #ofYields(owner: Node, depth: number): ValueShape {
    const yields = subtreeOf(owner["body"], isFunction).filter(({ type }) => type === "YieldExpression");
    const shapeOf = (each: Node): ValueShape =>
      each["delegate"] === true ? unreadExpression : this.#ofExpression(each["argument"], owner, depth);
    return unionOf(yields.map(shapeOf));
  }

  /** `owner` is the function that contains the expression. */
  #ofExpression(node: Node | undefined, owner: Node, depth: number): ValueShape {
    if (!node || depth > maxShapeDepth) return unreadExpression;
    const inner = (next: Node | undefined): ValueShape => this.#ofExpression(next, owner, depth + 1);
    switch (node.type) {
      case "TSAsExpression":
        return unionOf([this.ofType(node["typeAnnotation"], depth)]);
      case "ParenthesizedExpression":
      case "AwaitExpression":
        return inner(node["expression"] ?? node["argument"]);
      case "Literal":
        return choiceOf(node["value"]);
      case "TemplateLiteral":
        return { kind: "string" };
      case "UnaryExpression":
        if (node["operator"] === "!") return booleanShape;
        return node["operator"] === "void" ? choiceOf(undefined) : unreadExpression;
      case "BinaryExpression":
        if (comparisons.has(node["operator"])) return booleanShape;
        // One operand that can be read is enough to tell the type of the result.
        return withoutUnsupported(unionOf([inner(node["left"]), inner(node["right"])]));
      case "ConditionalExpression":
        return unionOf([inner(node["consequent"]), inner(node["alternate"])]);
      case "ObjectExpression": {
        const properties = (node["properties"] as Node[]).filter(({ key }) => key !== undefined);
        return objectOf(properties.map(({ key, value }) => [keyName(key), inner(value)]));
      }
      case "MemberExpression":
        // Effects often return the `ok` of a response to `fetch`.
        return node["property"].name === "ok" ? booleanShape : unreadExpression;
      case "Identifier": {
        const declared = declarationIn(owner, node["name"]);
        const annotation: Node | undefined = (declared?.["id"] ?? declared)?.typeAnnotation;
        return annotation ? this.ofType(annotation, depth) : inner(declared?.["init"]);
      }
      case "CallExpression":
        return this.#ofCall(node["callee"], depth + 1);
      default:
        return unreadExpression;
    }
  }

  #ofCall(callee: Node, depth: number): ValueShape {
    const name: string = callee["name"] ?? callee["property"]?.name ?? "";
    if (stringFunctions.has(name)) return { kind: "string" };
    if (numberFunctions.has(name)) return { kind: "number" };
    const called = callee.type === "Identifier" ? this.functionOf(callee) : undefined;
    return called === undefined ? unreadExpression : this.ofResult(called, depth);
  }
}

/** `first` and `second` are the type arguments. Returns undefined for a type that is not supported. */
function builtInShape(name: string, first: ValueShape, second: ValueShape): ValueShape | undefined {
  switch (name) {
    case "Array":
    case "ReadonlyArray":
    // A world gives the values of an effect that yields as an array.
    case "AsyncGenerator":
    case "AsyncIterable":
      return { kind: "array", item: first };
    case "Readonly":
    case "Promise":
    case "Partial":
    case "Required":
    case "NonNullable":
      return first;
    case "Record":
      return objectOf((first.kind === "one of" ? first.values : ["a"]).map((key) => [String(key), second]));
    case "Date":
      return choiceOf(new Date(Date.UTC(2030, 0, 1)));
    case "Duration":
    case "DurationLike":
      return choiceOf("1 min");
    case "Pick":
    case "Omit":
      if (first.kind !== "object" || second.kind !== "one of") return undefined;
      return objectOf(
        Object.entries(first.fields).filter(([key]) => second.values.includes(key) === (name === "Pick")),
      );
    default:
      return undefined;
  }
}

/** One value of a type such as `Temporal.PlainDate`. Undefined for any other type, and if there is no Temporal. */
function temporalShape(name: string): ValueShape | undefined {
  // Each of the other types takes the fields that it has from this text.
  const text = name === "Temporal.Duration" ? "PT1M" : "2030-01-01T00:00+00:00[UTC]";
  const value = findTemporalClass(name)?.from(text);
  return value === undefined ? undefined : choiceOf(value);
}

/** Merges object types. If one member is no object, the others are taken for its brand and ignored. */
function intersectionOf(members: readonly ValueShape[]): ValueShape {
  const branded = members.find(({ kind }) => kind !== "object");
  if (branded !== undefined) return branded;
  const merged = objectOf(members.flatMap((each) => (each.kind === "object" ? Object.entries(each.fields) : [])));
  return { ...merged, unsupported: members.flatMap(({ unsupported = [] }) => unsupported) };
}

function withoutUnsupported(shape: ValueShape): ValueShape {
  return shape.kind === "unknown" ? shape : { ...shape, unsupported: [] };
}

/** The variable, or the annotated parameter, of this name in a function. */
function declarationIn(owner: Node, name: string): Node | undefined {
  return subtreeOf(owner).find(
    (each) => each["id"]?.name === name || (each["name"] === name && each["typeAnnotation"]),
  );
}

function unsupportedNode(node: Node): ValueShape {
  return unsupportedShape(constructName(node));
}

/** Names a node for the report: a class by its name, `TSFunctionType` as "function type", and `TSAnyKeyword` as "any". */
function constructName({ type, id }: Node): string {
  if (id?.name !== undefined) return id.name;
  return type
    .replaceAll(/^TS|Keyword$/g, "")
    .replaceAll(/\B(?=[A-Z])/g, " ")
    .toLowerCase();
}

function qualifiedName(name: Node): string {
  if (name.type !== "TSQualifiedName") return name["name"] ?? constructName(name);
  return `${qualifiedName(name["left"])}.${name["right"].name}`;
}

/** The keys of a constant object or Map, or the items of a constant array or Set. */
export function constantKeys(table: Node | undefined): unknown[] {
  switch (table?.type) {
    case "TSAsExpression":
    case "TSSatisfiesExpression":
      return constantKeys(table["expression"]);
    case "NewExpression":
      return constantKeys(table["arguments"][0]);
    case "ObjectExpression":
      return (table["properties"] as Node[]).flatMap(({ key }) => (key ? keyName(key) : []));
    case "ArrayExpression":
      return (table["elements"] as (Node | null)[]).flatMap((element) => {
        const key: Node | null = element?.["elements"]?.[0] ?? element;
        return key?.type === "Literal" ? [key["value"]] : [];
      });
    default:
      return [];
  }
}

/** A node and its descendants in breadth-first order, without the subtrees for which `isSkipped` is true. */
export function subtreeOf(root: Node | undefined, isSkipped: (node: Node) => boolean = () => false): Node[] {
  const found = root === undefined ? [] : [root];
  for (const node of found)
    forEachChild(node, (child) => {
      if (!isSkipped(child)) found.push(child);
    });
  return found;
}
