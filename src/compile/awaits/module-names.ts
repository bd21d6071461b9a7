/** Says what the names at the top level of a module stand for: imports with their sources, and functions. */
import { bare, isFunction, namesIn, type Node } from "../text/ast.ts";

export class ModuleNames {
  /** The module from which each name is imported or required. */
  readonly sources = new Map<string, string>();
  /** For names that are imported under another name, the exported one. */
  readonly exported = new Map<string, string>();
  readonly functions = new Map<string, Node>();
  /** The functions that are passed to `durable`, by the names of their variables. */
  readonly durables = new Map<string, Node>();
  readonly #declared = new Set<string>();

  constructor(program: Node) {
    for (const written of program["body"] as Node[]) {
      const statement: Node = written.type.startsWith("Export") ? (written["declaration"] ?? written) : written;
      if (statement.type === "ImportDeclaration") this.#addImport(statement);
      else if (statement.type === "VariableDeclaration")
        for (const { id, init } of statement["declarations"] as Node[]) this.#addVariable(id, init);
      else if (statement["id"]) this.#addVariable(statement["id"], statement);
    }
  }

  #addImport({ source, specifiers }: Node): void {
    for (const { local, imported } of specifiers as Node[]) {
      this.sources.set(local.name, source.value);
      if (imported?.name !== undefined) this.exported.set(local.name, imported.name);
    }
  }

  #addVariable(id: Node, init: Node | null): void {
    const value = init === null ? undefined : bare(init);
    const required: unknown = value?.["callee"]?.name === "require" ? value["arguments"][0]?.value : undefined;
    for (const { name } of namesIn(id)) {
      if (typeof required === "string") this.sources.set(name, required);
      else this.#declared.add(name);
    }
    if (id.type === "Identifier" && value !== undefined && isFunction(value)) this.functions.set(id["name"], value);
    const durable: Node | undefined = value?.["callee"]?.name === "durable" ? value["arguments"][0] : undefined;
    if (id.type === "Identifier" && durable !== undefined) this.durables.set(id["name"], durable);
  }

  isGlobal(name: string): boolean {
    return !this.sources.has(name) && !this.#declared.has(name);
  }

  /** The module of Node from which the name comes, without `node:`. */
  builtInOf(name: string): string | undefined {
    const source = this.sources.get(name) ?? "";
    if (source.startsWith("node:")) return source.slice("node:".length);
    return /^(?:buffer|crypto|dns|events|fs|http|https|net|stream|timers|url|util|zlib)(?:\/|$)/.test(source)
      ? source
      : undefined;
  }

  /** The package from which the name comes, unless that is MaceKen. */
  packageOf(name: string): string | undefined {
    const source = this.sources.get(name);
    const isPackage = source !== undefined && /^(?:@[\w.-]+\/)?\w/.test(source) && !/^maceken(?:\/|$)/.test(source);
    return isPackage && this.builtInOf(name) === undefined ? source : undefined;
  }
}
