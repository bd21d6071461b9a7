/**
 * Reads types from TypeScript's syntax into a table. There is no type checker here, so a type that needs one is *unread*: it
 * keeps its text, and takes every value. The result never refuses a value because something was guessed.
 */
import type { Keyword, TypeRef } from "../../base/declared-types.ts";
import { keyName, type Node, shortText } from "../text/ast.ts";
import type { Declared, NameSpace, Scope, TypeScopes } from "./type-scopes.ts";
import { type PropertyType, TypeTable } from "./type-table.ts";

const keywords: Readonly<Record<string, Keyword>> = {
  TSStringKeyword: "string",
  TSNumberKeyword: "number",
  TSBooleanKeyword: "boolean",
  TSBigIntKeyword: "bigint",
  TSNullKeyword: "null",
  TSUndefinedKeyword: "undefined",
  TSVoidKeyword: "undefined",
  TSObjectKeyword: "object",
};

/** A generic type may expand without end, as `type Deep<T> = { next: Deep<T[]> }` does. */
const maxDepth = 100;
const maxInstances = 5000;

export class TypeReader {
  readonly table = new TypeTable();
  readonly #scopes: TypeScopes;
  /** For each declaration, its type by its arguments. While it is being read, it has one only if it contains itself. */
  readonly #instances = new Map<Node, Map<string, TypeRef | undefined>>();
  #instanceCount = 0;
  #depth = 0;

  constructor(scopes: TypeScopes) {
    this.#scopes = scopes;
  }

  /** The tuple of a function's parameters. */
  ofParameters(parameters: readonly Node[], scope: Scope): TypeRef {
    const { table } = this;
    const typeOf = (parameter: Node): TypeRef => {
      const annotation: Node | undefined = (parameter["left"] ?? parameter).typeAnnotation;
      if (annotation) return this.#ofType(annotation, scope);
      return parameter["right"] ? this.#ofValue(parameter["right"], scope, false) : table.unread("no type");
    };
    const isOptional = ({ type, optional }: Node): boolean => optional === true || type === "AssignmentPattern";
    return this.#ofElements(parameters, "RestElement", (each) =>
      isOptional(each) ? table.optional(typeOf(each)) : typeOf(each),
    )!;
  }

  /** Returns undefined if elements follow a rest element. */
  #ofElements(elements: readonly Node[], restType: string, typeOf: (element: Node) => TypeRef): TypeRef | undefined {
    const items = elements.map(typeOf);
    const restAt = elements.findIndex(({ type }) => type === restType);
    if (restAt < 0) return this.table.array(items);
    if (restAt < elements.length - 1) return undefined;
    const rest = this.table.entryOf(items.pop()!);
    if (rest?.kind === "array") return this.table.array([...items, ...rest.items], rest.rest);
    return this.table.array(items, this.table.unread(rest?.kind === "unread" ? rest.text : "a union of tuples"));
  }

  #ofType(node: Node, scope: Scope): TypeRef {
    return this.#read(node, scope) ?? this.#unread(node, scope);
  }

  #unread(node: Node, scope: Scope, rest?: TypeRef): TypeRef {
    return this.table.unread(shortText(scope.module.source, node), rest);
  }

  #read(node: Node, scope: Scope): TypeRef | undefined {
    const { table } = this;
    const inner = (next: Node): TypeRef => this.#ofType(next, scope);
    switch (node.type) {
      case "TSTypeAnnotation":
      case "TSParenthesizedType":
      case "TSRestType":
        return inner(node["typeAnnotation"]);
      case "TSOptionalType":
        return table.optional(inner(node["typeAnnotation"]));
      case "TSNamedTupleMember":
        return node["optional"] ? table.optional(inner(node["elementType"])) : inner(node["elementType"]);
      case "TSNeverKeyword":
        return table.union([]);
      case "TSLiteralType":
        return this.#readValue(node["literal"], scope, true);
      case "TSTemplateLiteralType":
        return this.#unread(node, scope, "string");
      case "TSUnionType":
        return table.union(node["types"].map(inner));
      case "TSIntersectionType":
        return (node["types"] as Node[])
          .map(inner)
          .reduce((all, next) => table.intersection(all, next) ?? this.#unread(node, scope));
      case "TSArrayType":
        return table.array([], inner(node["elementType"]));
      case "TSTupleType":
        return this.#ofElements(node["elementTypes"], "TSRestType", inner);
      case "TSTypeLiteral":
        return this.#ofMembers(node["members"], scope);
      case "TSTypeOperator":
        return node["operator"] === "keyof"
          ? table.keysOf(inner(node["typeAnnotation"]))
          : inner(node["typeAnnotation"]);
      case "TSIndexedAccessType":
        return table.indexed(inner(node["objectType"]), inner(node["indexType"]));
      case "TSTypeQuery":
        return this.#ofName(node["exprName"], scope, true);
      case "TSImportType": {
        const found = this.#scopes.exported(node, node["qualifier"]?.name ?? "", "type", scope);
        return found && this.#ofDeclared(found, (node["typeArguments"]?.params ?? []).map(inner));
      }
      case "TSInterfaceHeritage":
      case "TSTypeReference":
        return this.#ofReference(node, (node["typeArguments"]?.params ?? []).map(inner), scope);
      default:
        return keywords[node.type];
    }
  }

  #ofMembers(members: readonly Node[], scope: Scope): TypeRef | undefined {
    const properties: PropertyType[] = [];
    const rests: TypeRef[] = [];
    let symbol: Node | undefined;
    for (const member of members) {
      const { type, key, typeAnnotation, optional, computed } = member;
      if (type === "TSCallSignatureDeclaration" || type === "TSConstructSignatureDeclaration") return undefined;
      const own = typeAnnotation ? this.#ofType(typeAnnotation, scope) : this.#unread(member, scope);
      if (type === "TSIndexSignature") rests.push(own);
      else if (computed && key.type !== "Literal") symbol = member;
      else properties.push([keyName(key), optional ? this.table.optional(own) : own]);
    }
    const record = this.table.record(properties, rests.length === 0 ? undefined : this.table.union(rests));
    return symbol === undefined ? record : this.#unread(symbol, scope, record);
  }

  #find(name: Node, space: NameSpace, scope: Scope): Declared | undefined {
    if (name.type === "Identifier") return this.#scopes.find(name["name"], space, scope);
    const owner = name["left"] ?? name["object"];
    const namespace = owner && !name["computed"] && this.#find(owner, space, scope);
    return namespace ? this.#scopes.member(namespace, (name["right"] ?? name["property"]).name, space) : undefined;
  }

  #ofReference(reference: Node, given: readonly TypeRef[], scope: Scope): TypeRef | undefined {
    const name: Node = reference["typeName"] ?? reference["expression"];
    const found = this.#find(name, "type", scope);
    if (found !== undefined) return this.#ofDeclared(found, given);
    if (name.type === "Identifier") return this.#ofGlobal(reference, name["name"], given, scope);
    const [owner] = (name["left"] && this.#find(name["left"], "type", scope)?.nodes) ?? [];
    if (owner?.type !== "TSEnumDeclaration") return undefined;
    return new Map(this.#enumMembers(owner, scope)).get(name["right"].name);
  }

  #ofGlobal(reference: Node, name: string, [first, second]: readonly TypeRef[], scope: Scope): TypeRef | undefined {
    const { table } = this;
    if (name === "Date" || name === "Uint8Array") return name;
    if (first === undefined) return undefined;
    if (second === undefined)
      switch (name) {
        case "Array":
        case "ReadonlyArray":
          return table.array([], first);
        case "Set":
        case "ReadonlySet":
          return table.add({ kind: "Set", rest: first });
        case "Readonly":
          return first;
        case "NonNullable":
          return table.without(first, "null", "undefined");
        case "Partial":
          return table.mapProperties(first, (type) => table.optional(type));
        case "Required":
          return table.mapProperties(first, (type) => table.without(type, "undefined"));
        default:
          return undefined;
      }
    switch (name) {
      case "Map":
      case "ReadonlyMap":
        return table.add({ kind: "Map", rest: table.array([first, second]) });
      case "Record": {
        const names = table.namesIn(first);
        return names === undefined ? table.record([], second) : table.record(names.map((key) => [key, second]));
      }
      case "Pick":
      case "Omit":
        return table.filterProperties(first, second, name === "Pick");
      case "Exclude":
        if (table.namesIn(first) && table.namesIn(second)) return table.without(first, ...table.membersOf(second));
        return this.#unread(reference, scope, first);
      default:
        return undefined;
    }
  }

  #ofDeclared({ nodes, scope }: Declared, given: readonly TypeRef[]): TypeRef | undefined {
    const { table } = this;
    const [first] = nodes;
    if (first === undefined) return undefined;
    if (first.type === "TSTypeParameter") {
      const type = scope.given?.[scope.node["typeParameters"].params.indexOf(first)];
      if (type !== undefined) return type;
      // The type parameters of classes and methods are not given, so only their constraints are known.
      const bound: Node | null = first[scope.given === undefined ? "constraint" : "default"];
      return bound ? this.#nested(() => this.#ofType(bound, scope)) : undefined;
    }
    if (nodes.every(({ type }) => type === "TSEnumDeclaration"))
      return table.union(nodes.flatMap((node) => this.#enumMembers(node, scope).map(([, type]) => type)));
    const inside = (node: Node): Scope => ({ module: scope.module, node, parent: scope, given });
    if (first.type === "TSTypeAliasDeclaration")
      return this.#instance(first, given, () => this.#ofType(first["typeAnnotation"], inside(first)));
    if (nodes.some(({ type }) => type !== "TSInterfaceDeclaration")) return undefined;
    return this.#instance(first, given, () => {
      const bases = nodes.flatMap((node) =>
        (node["extends"] as Node[]).map((base) => this.#ofType(base, inside(node))),
      );
      const own = nodes.map(
        (node) => this.#ofMembers(node["body"].body, inside(node)) ?? this.#unread(node["id"], scope),
      );
      return [...bases, ...own].reduce(
        (all, next) => table.intersection(all, next, true) ?? this.#unread(first["id"], scope, next),
      );
    });
  }

  #instance(declaration: Node, given: readonly TypeRef[], read: () => TypeRef): TypeRef | undefined {
    const instances = this.#instances.getOrInsertComputed(declaration, () => new Map());
    const key = given.join();
    if (instances.has(key)) {
      const known = instances.get(key) ?? this.table.reserve();
      instances.set(key, known);
      return known;
    }
    return this.#nested(() => {
      instances.set(key, undefined);
      const type = read();
      const reserved = instances.get(key);
      if (reserved !== undefined) this.table.fill(reserved as number, type);
      instances.set(key, type);
      return type;
    });
  }

  #nested(read: () => TypeRef | undefined): TypeRef | undefined {
    if (this.#depth >= maxDepth || this.#instanceCount >= maxInstances) return undefined;
    this.#instanceCount++;
    this.#depth++;
    const type = read();
    this.#depth--;
    return type;
  }

  /** A member that is computed may be a flag, which callers combine. So it takes every number. */
  #enumMembers(declaration: Node, scope: Scope): PropertyType[] {
    let previous: unknown = -1;
    return (declaration["body"].members as Node[]).map(({ id, initializer }) => {
      const value = initializer ? literalOf(initializer) : typeof previous === "number" ? previous + 1 : undefined;
      previous = value;
      const computed = (): TypeRef => this.#unread(declaration["id"], scope, this.table.union(["number", "string"]));
      return [keyName(id), value === undefined ? computed() : this.table.literal(value)];
    });
  }

  /** The type that TypeScript infers for an expression. With `isExact`, literals are not widened, as under `as const`. */
  #ofValue(node: Node, scope: Scope, isExact: boolean): TypeRef {
    return this.#readValue(node, scope, isExact) ?? this.#unread(node, scope);
  }

  #readValue(node: Node, scope: Scope, isExact: boolean): TypeRef | undefined {
    const literal = literalOf(node);
    if (literal !== undefined) return isExact ? this.table.literal(literal) : (typeof literal as Keyword);
    const inner = (next: Node): TypeRef => this.#ofValue(next, scope, isExact);
    switch (node.type) {
      case "TemplateLiteral":
        return "string";
      case "ParenthesizedExpression":
      case "TSSatisfiesExpression":
        return inner(node["expression"]);
      case "TSAsExpression":
        if (node["typeAnnotation"].typeName?.name === "const") return this.#ofValue(node["expression"], scope, true);
        return this.#ofType(node["typeAnnotation"], scope);
      case "ArrayExpression": {
        const elements: readonly (Node | null)[] = node["elements"];
        if (!elements.every((each): each is Node => each !== null && each.type !== "SpreadElement")) return undefined;
        if (isExact) return this.table.array(elements.map(inner));
        return this.table.array(
          [],
          elements.length === 0 ? this.table.unread("any") : this.table.union(elements.map(inner)),
        );
      }
      case "ObjectExpression": {
        const properties: readonly Node[] = node["properties"];
        if (properties.some(({ type, computed }) => type !== "Property" || computed)) return undefined;
        return this.table.record(properties.map(({ key, value }) => [keyName(key), inner(value)]));
      }
      case "Identifier":
        return this.#ofName(node, scope, isExact);
      default:
        return undefined;
    }
  }

  /** The type of a constant, or of the object of an enum. */
  #ofName(name: Node, from: Scope, isExact: boolean): TypeRef | undefined {
    const { nodes: [node, merged] = [], scope = from } = this.#find(name, "value", from) ?? {};
    if (node?.type === "TSEnumDeclaration" && merged === undefined)
      return this.table.record(this.#enumMembers(node, scope));
    if (node?.type !== "VariableDeclarator") return undefined;
    const { id, init } = node;
    if (id.typeAnnotation) return this.#nested(() => this.#ofType(id.typeAnnotation, scope));
    return init
      ? this.#nested(() => this.#readValue(init, scope, isExact && literalOf(init) !== undefined))
      : undefined;
  }
}

function literalOf({
  type,
  value,
  operator,
  argument,
  expressions,
  quasis,
}: Node): string | number | boolean | undefined {
  if (type === "UnaryExpression" && operator === "-" && Number.isFinite(argument.value)) return -argument.value;
  if (type === "TemplateLiteral" && expressions.length === 0) return quasis[0].value.cooked;
  const isPlain = typeof value === "string" || typeof value === "boolean" || Number.isFinite(value);
  return type === "Literal" && isPlain ? value : undefined;
}
