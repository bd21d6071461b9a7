/** What the names at the top level of a module stand for, as far as their declarations show it. */
import { bare, isFunction, keyName, type Node } from "../text/ast.ts";

export class ModuleValues {
  /** Functions, and constants that are functions or literal data. Their text says all about them, so their names do not matter. */
  readonly definitions = new Map<string, Node>();
  /** The module and the export, by the local name. */
  readonly imports = new Map<string, string>();

  constructor(program: Node) {
    for (const statement of program["body"] as Node[]) {
      const node: Node = statement["declaration"] ?? statement;
      if (node.type === "ImportDeclaration") this.#addImports(node);
      if (node.type === "FunctionDeclaration" && node["id"] !== null) this.definitions.set(node["id"].name, node);
      if (node.type !== "VariableDeclaration" || node["kind"] !== "const") continue;
      for (const { id, init } of node["declarations"] as Node[])
        if (id.type === "Identifier" && (isFunction(bare(init)) || isLiteralData(init)))
          this.definitions.set(id.name, bare(init));
    }
  }

  /** Whether the name stands for a function or a primitive among the `definitions`. */
  isImmutable(name: string): boolean {
    const type = this.definitions.get(name)?.type;
    return type !== undefined && type !== "ArrayExpression" && type !== "ObjectExpression";
  }

  #addImports({ source, specifiers }: Node): void {
    // A build may change the extension.
    const path: string = source.value.replace(/\.[cm]?[jt]sx?$/, "");
    for (const { type, local, imported } of specifiers as Node[])
      this.imports.set(local.name, `${path} ${imported === undefined ? type : keyName(imported)}`);
  }
}

/** An empty collection does not count, because other code will fill it. */
function isLiteralData(written: Node | null): boolean {
  if (written === null) return false;
  const node = bare(written);
  switch (node.type) {
    case "TemplateLiteral":
      return node["expressions"].length === 0;
    case "UnaryExpression":
      return isLiteralData(node["argument"]);
    case "BinaryExpression":
      return isLiteralData(node["left"]) && isLiteralData(node["right"]);
    case "Property":
      return node["computed"] !== true && isLiteralData(node["value"]);
    case "ArrayExpression":
    case "ObjectExpression": {
      const children: readonly Node[] = node["elements"] ?? node["properties"];
      return children.length > 0 && children.every(isLiteralData);
    }
    default:
      return node.type === "Literal";
  }
}
