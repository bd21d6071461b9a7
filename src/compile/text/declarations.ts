/** Finds the classes and types that a program's sources declare, by name. Only reads the sources. */
import { parseSync } from "oxc-parser";
import { isClass, type Node, nodesIn } from "./ast.ts";
import { isTypeScript } from "./module-format.ts";

export class Declarations {
  readonly #found = new Map<string, { readonly node: Node; readonly source: string }>();
  readonly #values = new Map<string, Node>();

  /** Of two declarations with the same name, the first one counts. Returns the module's syntax tree. */
  add(filename: string, source: string): Node {
    const lang = filename.endsWith("x") ? "tsx" : isTypeScript(filename) ? "ts" : "js";
    const program = parseSync(filename, source, { lang }).program as unknown as Node;
    const isType = ({ type }: Node): boolean => type === "TSTypeAliasDeclaration" || type === "TSInterfaceDeclaration";
    for (const node of nodesIn(program, (each) => isClass(each) || isType(each)))
      if (node["id"]) this.#found.getOrInsert(node["id"].name, { node, source });
    for (const statement of program["body"] as Node[]) {
      const declared: Node = statement["declaration"] ?? statement;
      for (const each of (declared["declarations"] ?? [declared]) as Node[]) {
        const name: string | undefined =
          each["id"]?.name ?? (statement.type === "ExportDefaultDeclaration" ? "default" : undefined);
        if (name !== undefined && !this.#values.has(name)) this.#values.set(name, each["init"] ?? each);
      }
    }
    return program;
  }

  /** What the top level of a module declares under this name: a function, an enum, the initialiser of a variable. */
  topLevel(name: string): Node | undefined {
    return this.#values.get(name);
  }

  get(name: string): Node | undefined {
    return this.#found.get(name)?.node;
  }

  /**
   * The code that gives the objects of a class their first values: the constructor, and the initialisers of fields, by
   * field.
   */
  initialisersOf(className: string): Record<string, string> {
    const { node, source = "" } = this.#found.get(className) ?? {};
    if (node === undefined || !isClass(node)) return {};
    const found: Record<string, string> = {};
    for (const { type, kind, key, value, static: isStatic } of node["body"].body as Node[]) {
      if (isStatic || value === null || value === undefined) continue;
      const isInitial = type === "PropertyDefinition" || kind === "constructor";
      if (isInitial) found[source.slice(key.start, key.end)] = source.slice(value.start, value.end);
    }
    return found;
  }
}
