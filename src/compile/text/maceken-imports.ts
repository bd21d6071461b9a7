/**
 * Finds the local names under which a module imports one of maceken's functions, and recognises calls of that function.
 */
import { called, type Node, keyName } from "./ast.ts";

/** The local names of one of maceken's functions in a module, and of namespaces that contain the function. */
export interface MacekenImports {
  readonly functions: ReadonlySet<string>;
  readonly namespaces: ReadonlySet<string>;
}

export function isCallOf(name: string, node: Node, imports: MacekenImports): boolean {
  if (node.type !== "CallExpression") return false;
  const callee = called(node);
  if (callee.type === "Identifier") return imports.functions.has(callee["name"]);
  if (callee.type !== "MemberExpression" || callee["computed"]) return false;
  return callee["property"].name === name && imports.namespaces.has(callee["object"].name);
}

/** Finds the local names under which the module imports `name` from maceken, as an ES module or through `require`. */
export function importsOf(program: Node, name: string): MacekenImports {
  const functions = new Set<string>();
  const namespaces = new Set<string>();
  const fromMaceken = (source: unknown): boolean => typeof source === "string" && /^#?maceken(?:\/|$)/.test(source);
  for (const statement of program["body"] as Node[]) {
    if (statement.type === "ImportDeclaration" && fromMaceken(statement["source"].value)) {
      for (const specifier of statement["specifiers"] as Node[]) {
        if (specifier.type === "ImportNamespaceSpecifier") namespaces.add(specifier["local"].name);
        else if (specifier.type === "ImportSpecifier" && keyName(specifier["imported"]) === name)
          functions.add(specifier["local"].name);
      }
    }
    if (statement.type !== "VariableDeclaration") continue;
    for (const { id, init } of statement["declarations"] as { id: Node; init: Node | null }[]) {
      const isRequired = init?.type === "CallExpression" && init["callee"].name === "require";
      if (!isRequired || !fromMaceken(init["arguments"][0]?.value)) continue;
      if (id.type === "Identifier") namespaces.add(id["name"]);
      if (id.type !== "ObjectPattern") continue;
      for (const property of id["properties"] as Node[]) {
        if (property.type !== "Property" || property["key"].name !== name) continue;
        if (property["value"].type === "Identifier") functions.add(property["value"].name);
      }
    }
  }
  return { functions, namespaces };
}
