/**
 * Recognises expressions whose values cannot be stored, by the way they are created. No types are available here, so
 * this covers only the language, the platform and imports from packages.
 */
import type { Variables } from "./variables.ts";
import { bare, chainNext, isFunction, keyName, type Node } from "../text/ast.ts";
import type { ModuleNames } from "./module-names.ts";

export interface Unstorable {
  /** The kind of value for a message, such as "a function". */
  readonly what: string;
  /** The name of a class that the program may make storable with `persistent`. */
  readonly unlessPersistent?: string;
}

const globalClasses =
  /^(?:Weak(?:Map|Set|Ref)|FinalizationRegistry|Proxy|Text(?:En|De)coder|Abort(?:Controller|Signal)|Headers|Request|Response|Blob|File|FormData|EventTarget|\w+Stream|URL|URLSearchParams)$/;
const schemaPackages = /^(?:zod|valibot|arktype|yup|joi|superstruct|@sinclair\/typebox)(?:\/|$)/;
/** Matches the functions of these packages that return data and not a schema. */
const parsers = /parse|valid|assert|check|cast|decode|encode|format|flatten|prettify|treeify|json|^is|^allows$/i;
/** Methods of a date or decimal that certainly return another one. */
const chainableMethods = /^(?:now|utc|local|from\w*|plus|minus|times|div|add|subtract|set|startOf|endOf|update|clone)$/;

export class ValueOrigins {
  readonly #names: ModuleNames;
  readonly #variables: Variables;
  readonly #methods: ReadonlySet<string>;

  /** `methods`: those of the class that the function belongs to. */
  constructor(names: ModuleNames, variables: Variables, methods: ReadonlySet<string>) {
    this.#names = names;
    this.#variables = variables;
    this.#methods = methods;
  }

  unstorable(written: Node | null): Unstorable | undefined {
    if (written === null) return undefined;
    const node = bare(written);
    if (isFunction(node)) return { what: "a function" };
    switch (node.type) {
      case "Identifier":
        return this.#isFunctionName(node) ? { what: "a function" } : undefined;
      case "MemberExpression":
        if (node["object"].type === "ThisExpression" && node["computed"] !== true)
          return this.#methods.has(keyName(node["property"])) ? { what: "a method" } : undefined;
        return node["property"].name === "searchParams" ? this.unstorable(node["object"]) : undefined;
      case "ConditionalExpression":
        return this.unstorable(node["consequent"]) ?? this.unstorable(node["alternate"]);
      case "LogicalExpression":
        return this.unstorable(node["right"]);
      case "ArrayExpression":
        return this.#inside("an array", node["elements"]);
      case "ObjectExpression":
        return this.#inside(
          "an object",
          (node["properties"] as Node[]).map((each) => each["value"] ?? null),
        );
      case "NewExpression":
        return this.#instance(node["callee"]);
      case "CallExpression":
        return this.#result(node);
      default:
        return undefined;
    }
  }

  #isFunctionName(node: Node): boolean {
    const variable = this.#variables.meaning.get(node);
    return variable === undefined ? this.#names.functions.has(node["name"]) : variable.body !== undefined;
  }

  #inside(container: string, values: readonly (Node | null)[]): Unstorable | undefined {
    for (const value of values) {
      const found = this.unstorable(value);
      if (found !== undefined) return { ...found, what: `${container} with ${found.what}` };
    }
    return undefined;
  }

  /** The name at the left end of a chain, unless it is a variable of the function. */
  rootNameOf(chain: Node): string | undefined {
    let root = bare(chain);
    for (let next = chainNext(root); next !== undefined; next = chainNext(root)) root = bare(next);
    return root.type === "Identifier" && !this.#variables.meaning.has(root) ? root["name"] : undefined;
  }

  #instance(type: Node): Unstorable | undefined {
    const root = this.rootNameOf(type);
    const path = dottedNameOf(type);
    if (root === undefined || path === undefined || /(?:Error|Exception)$/.test(path)) return undefined;
    const isOfPlatform = this.#names.isGlobal(root)
      ? root === "Intl" || globalClasses.test(path)
      : this.#names.builtInOf(root) !== undefined;
    if (!isOfPlatform && this.#names.packageOf(root) === undefined) return undefined;
    const mayBePersistent = !isOfPlatform || /^URL/.test(path);
    return { what: `an instance of ${path}`, ...(mayBePersistent ? { unlessPersistent: path } : {}) };
  }

  #result(call: Node): Unstorable | undefined {
    const callee = bare(call["callee"]);
    const root = this.rootNameOf(callee);
    const isMethod = callee.type === "MemberExpression" && callee["computed"] !== true;
    const name: string = isMethod ? keyName(callee["property"]) : (this.#names.exported.get(root ?? "") ?? root ?? "");
    if (isMethod && name === "bind" && call["arguments"][0]?.type === "ThisExpression") return { what: "a function" };
    if (isMethod && name === "matchAll") return { what: "an iterator" };
    if (this.#isGenerator(callee)) return { what: "a running generator" };
    const receiver = isMethod ? bare(callee["object"]) : undefined;
    if (receiver?.type === "CallExpression" || receiver?.type === "NewExpression") {
      const ofReceiver = this.unstorable(receiver);
      if (ofReceiver?.what === "a schema") return parsers.test(name) ? undefined : ofReceiver;
      if (ofReceiver !== undefined && name === "digest" && call["arguments"].length === 0) return { what: "a Buffer" };
      return chainableMethods.test(name) ? ofReceiver : undefined;
    }
    return root === undefined ? undefined : this.#resultOfImport(root, name, dottedNameOf(callee) ?? "");
  }

  #isGenerator(callee: Node): boolean {
    if (callee.type === "MemberExpression")
      return callee["object"].type === "ThisExpression" && this.#methods.has(`*${keyName(callee["property"])}`);
    const variable = this.#variables.meaning.get(callee);
    const body = variable === undefined ? this.#names.functions.get(callee["name"]) : variable.body;
    return body?.["generator"] === true;
  }

  #resultOfImport(root: string, name: string, path: string): Unstorable | undefined {
    const builtIn = this.#names.builtInOf(root);
    const isGlobal = this.#names.isGlobal(root);
    const source = this.#names.packageOf(root);
    if (isGlobal && path === "Symbol") return { what: "a symbol" };
    if (isGlobal && /^Intl\.[A-Z]\w+$/.test(path)) return { what: `an instance of ${path}` };
    if ((isGlobal || builtIn !== undefined) && /^Buffer\.(?:from|alloc|concat)/.test(path)) return { what: "a Buffer" };
    if (builtIn !== undefined && name === "randomBytes") return { what: "a Buffer" };
    if (builtIn !== undefined && /^create[A-Z]/.test(name)) return { what: `an object of node:${builtIn}` };
    if (source === undefined) return undefined;
    if (schemaPackages.test(source)) return parsers.test(name) ? undefined : { what: "a schema" };
    const isValue = /^(?:dayjs|moment)$/.test(path) || (/^[A-Z]\w*\.\w+$/.test(path) && chainableMethods.test(name));
    return isValue ? { what: `a value of the package ${source}`, unlessPersistent: root } : undefined;
  }
}

/** Returns `a.b.c` if the node is such a chain of names, and otherwise undefined. */
export function dottedNameOf(written: Node): string | undefined {
  const node = bare(written);
  if (node.type === "Identifier") return node["name"];
  if (node.type === "ThisExpression") return "this";
  const start =
    node.type === "MemberExpression" && node["computed"] !== true ? dottedNameOf(node["object"]) : undefined;
  return start === undefined ? undefined : `${start}.${keyName(node["property"])}`;
}
