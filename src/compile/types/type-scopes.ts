/**
 * Finds what a name in a type means, by TypeScript's rules of scope, and through imports from the project's own files.
 * It does not look into packages.
 */
import { createRequire } from "node:module";
import { dirname, join, resolve } from "node:path";
import { parseSync } from "oxc-parser";
import type { TypeRef } from "../../base/declared-types.ts";
import { isFunction, keyName, namesIn, type Node } from "../text/ast.ts";
import { isDependency } from "../text/module-format.ts";
import { optionsOf } from "../text/tsconfig.ts";
import type { ReadFile } from "./type-files.ts";

export interface TypedModule {
  readonly filename: string;
  readonly source: string;
  readonly program: Node;
}

/** Types and values have separate names. */
export type NameSpace = "type" | "value";

export interface Scope {
  readonly module: TypedModule;
  /** A module, block, function, class or declaration of a type. */
  readonly node: Node;
  readonly parent?: Scope;
  /** The types that were given for the type parameters of `node`. */
  readonly given?: readonly TypeRef[];
}

/** The declarations of one name. An interface may have several, and a name from a package has none. */
export interface Declared {
  readonly nodes: readonly Node[];
  readonly scope: Scope;
}

export function parseTyped(filename: string, source: string): TypedModule {
  const { program } = parseSync(filename, source, { lang: filename.endsWith("x") ? "tsx" : "ts" });
  return { filename, source, program: program as unknown as Node };
}

export const scopeOf = (module: TypedModule): Scope => ({ module, node: module.program });

const onlyTypes: ReadonlySet<string> = new Set(["TSTypeAliasDeclaration", "TSInterfaceDeclaration", "TSTypeParameter"]);
const onlyValues: ReadonlySet<string> = new Set(["VariableDeclarator", "FunctionDeclaration", "Identifier"]);

export class TypeScopes {
  readonly #read: ReadFile;
  readonly #modules = new Map<string, TypedModule | undefined>();
  readonly #names = new Map<Node, Map<string, [string, Node][]>>();
  /** The statement of each import's specifier. */
  readonly #imports = new Map<Node, Node>();

  constructor(read: ReadFile) {
    this.#read = read;
  }

  /** Returns undefined for a name that the program does not declare, which is then global. */
  find(name: string, space: NameSpace, from: Scope | undefined, seen = new Set<string>()): Declared | undefined {
    if (from === undefined) return undefined;
    const others = space === "type" ? onlyValues : onlyTypes;
    const names = this.#names.getOrInsertComputed(from.node, () =>
      Map.groupBy(this.#declaredIn(from.node), ([key]) => key),
    );
    const nodes = (names.get(name) ?? []).map(([, node]) => node).filter(({ type }) => !others.has(type));
    const [first] = nodes;
    if (first === undefined) return this.find(name, space, from.parent, seen);
    if (first.type !== "ImportSpecifier" && first.type !== "ImportDefaultSpecifier") return { nodes, scope: from };
    const wanted = first["imported"] === undefined ? "default" : keyName(first["imported"]);
    return this.exported(this.#imports.get(first)!, wanted, space, from, seen) ?? { nodes: [], scope: from };
  }

  /** The declarations of `name` in the module that `namespace` stands for, if that is an `import * as`. */
  member({ nodes: [namespace], scope }: Declared, name: string, space: NameSpace): Declared | undefined {
    if (namespace?.type !== "ImportNamespaceSpecifier") return undefined;
    return this.exported(this.#imports.get(namespace)!, name, space, scope);
  }

  /** What the module that an import or re-export names has under `name`. `seen` ends cycles of re-exports. */
  exported(
    reference: Node,
    name: string,
    space: NameSpace,
    from: Scope,
    seen = new Set<string>(),
  ): Declared | undefined {
    const module = this.#resolve(reference["source"].value, from.module.filename);
    if (module === undefined || seen.has(`${name} ${module.filename}`)) return undefined;
    seen.add(`${name} ${module.filename}`);
    const scope = scopeOf(module);
    const statements: readonly Node[] = module.program["body"];
    for (const statement of statements) {
      const { type, declaration, specifiers = [], source } = statement;
      let local: string | undefined;
      if (type === "ExportDefaultDeclaration" && name === "default") local = (declaration.id ?? declaration).name;
      if (type === "ExportNamedDeclaration") {
        const specifier = (specifiers as Node[]).find(({ exported }) => keyName(exported) === name);
        if (specifier !== undefined) local = keyName(specifier["local"]);
        else if (declaration && declarationsOf(declaration).some(([key]) => key === name)) local = name;
      }
      if (local === undefined) continue;
      return source ? this.exported(statement, local, space, scope, seen) : this.find(local, space, scope, seen);
    }
    for (const statement of statements) {
      if (statement.type !== "ExportAllDeclaration" || statement["exported"]) continue;
      const found = this.exported(statement, name, space, scope, seen);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  #declaredIn(node: Node): [string, Node][] {
    const found = ((node["typeParameters"]?.params ?? []) as Node[]).map((each): [string, Node] => [
      each["name"].name,
      each,
    ]);
    if (isFunction(node)) for (const id of (node["params"] as Node[]).flatMap(namesIn)) found.push([id["name"], id]);
    for (const statement of (Array.isArray(node["body"]) ? node["body"] : []) as Node[]) {
      if (statement.type !== "ImportDeclaration") found.push(...declarationsOf(statement["declaration"] ?? statement));
      else
        for (const specifier of statement["specifiers"] as Node[]) {
          this.#imports.set(specifier, statement);
          found.push([specifier["local"].name, specifier]);
        }
    }
    return found;
  }

  #resolve(specifier: string, importer: string): TypedModule | undefined {
    for (const path of this.#pathsOf(specifier, importer).flatMap(spellingsOf)) {
      if (isDependency(path) && !isDependency(importer)) continue;
      const module = this.#modules.getOrInsertComputed(path, () => {
        const source = this.#read(path);
        return source === undefined ? undefined : parseTyped(path, source);
      });
      if (module !== undefined) return module;
    }
    return undefined;
  }

  /** An import is relative, is one of the `imports` of package.json, or is an alias of the nearest tsconfig.json. */
  #pathsOf(specifier: string, importer: string): string[] {
    if (specifier.startsWith(".")) return [resolve(dirname(importer), specifier)];
    if (specifier.startsWith("#")) {
      try {
        return [createRequire(importer).resolve(specifier)];
      } catch {
        // It may be an alias too.
      }
    }
    let folder = dirname(importer);
    while (this.#read(join(folder, "tsconfig.json")) === undefined) {
      if (dirname(folder) === folder) return [];
      folder = dirname(folder);
    }
    const { paths, baseUrl, baseUrlFolder = "", pathsFolder = "" } = optionsOf(join(folder, "tsconfig.json")) ?? {};
    const base = typeof baseUrl === "string" ? resolve(baseUrlFolder, baseUrl) : pathsFolder;
    // The pattern with the longest beginning counts.
    for (const [pattern, targets] of Object.entries(paths ?? {}).sort(([a], [b]) => b.length - a.length)) {
      const star = new RegExp(`^${pattern.split("*").map(RegExp.escape).join("(.*)")}$`).exec(specifier);
      if (star !== null)
        return [targets].flat().map((target) =>
          resolve(
            base,
            `${target}`.replace("*", () => star[1] ?? ""),
          ),
        );
    }
    return [];
  }
}

function declarationsOf(statement: Node): [string, Node][] {
  if (statement.type !== "VariableDeclaration") return statement["id"]?.name ? [[statement["id"].name, statement]] : [];
  // Only a constant has the type of its initialiser.
  return (statement["declarations"] as Node[]).flatMap((each) =>
    namesIn(each["id"]).map((id): [string, Node] => [
      id["name"],
      statement["kind"] === "const" && id === each["id"] ? each : id,
    ]),
  );
}

/** The files that TypeScript tries for a path. */
function spellingsOf(path: string): string[] {
  if (/\.[cm]?tsx?$/.test(path)) return [path];
  const [, stem, variant] = /^(.*)\.([cm]?)jsx?$/.exec(path) ?? [];
  if (stem !== undefined) return [`.${variant}ts`, ".tsx", `.d.${variant}ts`].map((ending) => stem + ending);
  return [path, join(path, "index")].flatMap((each) => [".ts", ".tsx", ".d.ts"].map((ending) => each + ending));
}
