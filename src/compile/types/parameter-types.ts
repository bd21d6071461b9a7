/**
 * Reads the types of the parameters of all methods that may be messages, and finds their classes in the text without types.
 * Which methods are messages is known only at run time, because a subclass in another module may list them.
 */
import { dirname, resolve } from "node:path";
import type { DeclaredTypes } from "../../base/declared-types.ts";
import { forEachChild, isClass, keyName, namesIn, type Node, nodesIn } from "../text/ast.ts";
import { earlierMapOf } from "../text/earlier-map.ts";
import { isTypeScript } from "../text/module-format.ts";
import type { ReadFile } from "./type-files.ts";
import { TypeReader } from "./type-reader.ts";
import { parseTyped, type Scope, scopeOf, type TypedModule, TypeScopes } from "./type-scopes.ts";

/** The types of a module's classes as JSON, in their order, by the names of their methods. */
export type ModuleTypes = ReadonlyMap<string, readonly string[]>;

/** Every service extends a class. Most modules have no such class, and are not parsed again. */
export function mayHaveServices(source: string): boolean {
  return /\bclass\b/.test(source) && /\bextends\b/.test(source);
}

/** The module with its types. For JavaScript, that is the one TypeScript file from which its source map says that it was built. */
export function typedModuleOf(
  filename: string,
  code: string,
  typedSource: string | undefined,
  read: ReadFile,
): TypedModule | undefined {
  const path = isTypeScript(filename) ? filename : sourceOfMap(filename, code);
  const source = path === undefined ? undefined : ((path === filename ? typedSource : undefined) ?? read(path));
  return source === undefined ? undefined : parseTyped(path!, source);
}

function sourceOfMap(filename: string, code: string): string | undefined {
  const { text = "", folder = "" } = earlierMapOf(filename, code) ?? {};
  try {
    const {
      sources: [source, other],
      sourceRoot,
    } = JSON.parse(text);
    return other === undefined && isTypeScript(source)
      ? resolve(dirname(filename), folder, sourceRoot ?? "", source)
      : undefined;
  } catch {
    return undefined;
  }
}

export function readParameterTypes(module: TypedModule, read: ReadFile): ModuleTypes {
  const scopes = new TypeScopes(read);
  const found = new Map<string, string[]>();
  const visit = (node: Node, scope: Scope): void => {
    const signature = signatureOf(node);
    if (signature !== undefined)
      found.getOrInsert(signature, []).push(JSON.stringify(typesOfClass(node, scope, scopes)));
    forEachChild(node, (child) => visit(child, { module, node: child, parent: scope }));
  };
  visit(module.program, scopeOf(module));
  return found;
}

/**
 * Finds the types of each class of `program`, the same module without types. Other compilers rename classes, but keep their
 * order and the names of their methods.
 */
export function typesByClass(types: ModuleTypes, program: Node): Map<Node, string> {
  const classes = Map.groupBy(nodesIn(program, isClass), signatureOf);
  const found = new Map<Node, string>();
  for (const [signature, nodes] of classes) {
    const texts = signature === undefined ? undefined : types.get(signature);
    if (texts?.length === nodes.length) for (const [at, node] of nodes.entries()) found.set(node, texts[at]!);
  }
  return found;
}

/** Undefined for anything but a class that can have messages. */
function signatureOf(node: Node): string | undefined {
  if (!isClass(node) || !node["superClass"]) return undefined;
  const methods = methodsOf(node);
  return methods.length === 0 ? undefined : JSON.stringify(methods.map(({ key }) => keyName(key)));
}

/** The signatures of overloads have no body, and those of the implementation cover them. */
function methodsOf(definition: Node): Node[] {
  return (definition["body"].body as Node[]).filter(
    ({ kind, key, value, computed, static: isStatic }) =>
      kind === "method" &&
      value.body &&
      !isStatic &&
      key.type !== "PrivateIdentifier" &&
      (!computed || key.type === "Literal"),
  );
}

function typesOfClass(definition: Node, scope: Scope, scopes: TypeScopes): DeclaredTypes {
  const reader = new TypeReader(scopes);
  const methods = methodsOf(definition).map(({ key, value }) => {
    const parameters = (value.params as Node[]).filter(({ name }) => name !== "this");
    return {
      name: keyName(key),
      parameters: parameters.map((parameter) =>
        namesIn(parameter)
          .map(({ name }) => name)
          .join(", "),
      ),
      type: reader.ofParameters(parameters, { module: scope.module, node: value, parent: scope }),
    };
  });
  return { table: reader.table.entries, methods };
}
