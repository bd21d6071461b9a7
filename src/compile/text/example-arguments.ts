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
      case "TSTypeOperator":
        return inner(type["typeAnnotation"]);
      case "TSArrayType":
        return [inner(type["elementType"])];
      case "TSTupleType":
        return (type["elementTypes"] as Node[]).map((each) => inner(each["elementType"] ?? each, each["label"]?.name));
      case "TSTypeLiteral":
        return this.#object(type["members"], inner);
      case "TSTypeReference":
        return this.#named(type, inner);
      default:
        return null;
    }
  }

  #named(reference: Node, inner: (next: Node, called?: string) => unknown): unknown {
    const name = reference["typeName"].name as string | undefined;
    const [first, second] = (reference["typeArguments"]?.params ?? []) as Node[];
    if (name === "Array" || name === "ReadonlyArray") return first === undefined ? [] : [inner(first)];
    if (name === "Readonly" && first !== undefined) return inner(first);
    if (name === "Record" && second !== undefined) return {};
    const declared = this.#declarations.get(name ?? "");
    if (declared?.type === "TSTypeAliasDeclaration") return inner(declared["typeAnnotation"]);
    if (declared?.type === "TSInterfaceDeclaration") return this.#object(declared["body"].body, inner);
    return null;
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
