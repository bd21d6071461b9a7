/**
 * Makes example arguments for a method from the types of its parameters, as JSON can express them: `["apples", 1]` for
 * `place(item: "apples" | "pears", count: number)`. Only reads the sources; a type that they do not explain becomes
 * null.
 */
import { isClass, keyName, type Node } from "./ast.ts";
import type { Declarations } from "./declarations.ts";

/** A limit on nesting, because types may be recursive. */
const maxDepth = 5;

export class ExampleArguments {
  readonly #declarations: Declarations;

  constructor(declarations: Declarations) {
    this.#declarations = declarations;
  }

  /** One value for each parameter that a caller must give. Undefined if no source declares the method. */
  of(className: string, method: string): unknown[] | undefined {
    const type = this.#declarations.get(className);
    if (type === undefined || !isClass(type)) return undefined;
    const found = (type["body"].body as Node[]).find(
      (member) => member.type === "MethodDefinition" && member["key"].name === method && member["value"].body !== null,
    );
    if (found === undefined) return this.of(type["superClass"]?.name ?? "", method);
    const required: unknown[] = [];
    for (const parameter of found["value"].params as Node[]) {
      if (parameter.type === "AssignmentPattern" || parameter.type === "RestElement" || parameter["optional"] === true)
        break;
      const annotated = parameter["typeAnnotation"]?.typeAnnotation as Node | undefined;
      const name = (parameter["name"] as string | undefined) ?? "value";
      required.push(annotated === undefined ? name.replace(/^_/, "") : this.#example(annotated, name, 0));
    }
    return required;
  }

  /** `name`: what the value is called, which serves as an example of a text. */
  #example(type: Node, name: string, depth: number): unknown {
    const inner = (next: Node, called = name): unknown =>
      depth < maxDepth ? this.#example(next, called, depth + 1) : null;
    switch (type.type) {
      case "TSStringKeyword":
        return name.replace(/^_/, "");
      case "TSNumberKeyword":
        return 1;
      case "TSBooleanKeyword":
        return true;
      case "TSLiteralType":
        return type["literal"].value ?? null;
      case "TSUnionType":
        return inner((type["types"] as Node[]).find((each) => !isNothing(each)) ?? type["types"][0]);
      case "TSParenthesizedType":
        return inner(type["typeAnnotation"]);
      case "TSTypeOperator": {
        const operand = type["typeAnnotation"] as Node;
        if (type["operator"] !== "keyof") return inner(operand);
        const key = this.#valueOf(operand["exprName"])?.["properties"]?.[0]?.key as Node | undefined;
        return key === undefined ? null : keyName(key);
      }
      case "TSIndexedAccessType": {
        // `(typeof sizes)[number]`
        const list = (type["objectType"].typeAnnotation ?? type["objectType"]) as Node;
        return this.#firstChoice(list["exprName"]);
      }
      case "TSArrayType":
        return [inner(type["elementType"])];
      case "TSTupleType":
        return (type["elementTypes"] as Node[]).map((each) => inner(each["elementType"] ?? each, each["label"]?.name));
      case "TSTypeLiteral":
        return this.#object(type["members"], inner);
      case "TSTypeReference":
        return this.#named(type, name, depth, inner);
      default:
        return null;
    }
  }

  #named(reference: Node, called: string, depth: number, inner: (next: Node, called?: string) => unknown): unknown {
    const name = reference["typeName"].name as string | undefined;
    const [first, second] = (reference["typeArguments"]?.params ?? []) as Node[];
    if (name === "Array" || name === "ReadonlyArray") return first === undefined ? [] : [inner(first)];
    if (name === "Readonly" && first !== undefined) return inner(first);
    if (name === "Record" && second !== undefined) return {};
    const declared = this.#declarations.get(name ?? "");
    if (declared?.type === "TSTypeAliasDeclaration") return inner(declared["typeAnnotation"]);
    if (declared?.type === "TSInterfaceDeclaration") return this.#object(declared["body"].body, inner);
    // `z.infer<typeof Size>`, and the like in other libraries.
    if (first?.type === "TSTypeQuery") return this.#ofSchema(first["exprName"], called, depth);
    return this.#firstChoice(reference["typeName"]);
  }

  /** A value for a schema that is written as in Zod or Valibot. Refinements, such as a minimum, are not considered. */
  #ofSchema(expression: Node | undefined, name: string, depth: number): unknown {
    const schema = this.#valueOf(expression);
    if (schema?.type !== "CallExpression" || depth > 2 * maxDepth) return null;
    const inner = (next: Node | undefined, called = name): unknown => this.#ofSchema(next, called, depth + 1);
    const callee = schema["callee"] as Node;
    const [first] = schema["arguments"] as Node[];
    const maker = (callee["property"] ?? callee).name as string | undefined;
    // A method of another schema, as in `z.string().trim()`.
    if (this.#valueOf(callee["object"])?.type === "CallExpression")
      return maker === "array" ? [inner(callee["object"])] : inner(callee["object"]);
    switch (maker) {
      case "enum":
      case "nativeEnum":
      case "picklist":
      case "literal":
        return this.#firstChoice(first);
      case "string":
        return name.replace(/^_/, "");
      case "number":
      case "int":
        return 1;
      case "boolean":
        return true;
      case "array":
        return [inner(first)];
      case "union":
        return inner(first?.["elements"]?.[0]);
      case "pipe":
      case "optional":
        return inner(first);
      case "object":
      case "strictObject": {
        const properties = ((first?.["properties"] ?? []) as Node[]).filter(({ type }) => type === "Property");
        return Object.fromEntries(properties.map(({ key, value }) => [keyName(key), inner(value, keyName(key))]));
      }
      default:
        return null;
    }
  }

  /** The value of a literal, or the first value of an enum, an array or an object. */
  #firstChoice(expression: Node | undefined): unknown {
    const choices = this.#valueOf(expression);
    if (choices?.type === "TSEnumDeclaration") {
      const initializer = choices["body"].members[0]?.initializer as Node | null | undefined;
      return initializer ? (initializer["value"] ?? null) : 0;
    }
    const first = (choices?.["elements"]?.[0] ?? choices?.["properties"]?.[0]?.value ?? choices) as Node | undefined;
    return first?.type === "Literal" && first["bigint"] === undefined ? first["value"] : null;
  }

  /** The expression without `as const`; for a name, what the top level declares under it. */
  #valueOf(expression: Node | undefined): Node | undefined {
    let value = expression?.type === "Identifier" ? this.#declarations.topLevel(expression["name"]) : expression;
    while (value?.type === "TSAsExpression" || value?.type === "TSSatisfiesExpression") value = value["expression"];
    return value;
  }

  #object(members: readonly Node[], inner: (next: Node, called?: string) => unknown): object {
    const required = members.filter(({ type, optional }) => type === "TSPropertySignature" && optional !== true);
    return Object.fromEntries(
      required.map(({ key, typeAnnotation }) => {
        const name = keyName(key);
        return [name, typeAnnotation ? inner(typeAnnotation.typeAnnotation, name) : null];
      }),
    );
  }
}

function isNothing({ type }: Node): boolean {
  return type === "TSNullKeyword" || type === "TSUndefinedKeyword";
}
