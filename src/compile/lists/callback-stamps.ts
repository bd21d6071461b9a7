/**
 * Stamps the callbacks of `select` that change nothing, and whose results depend only on their row and on values that they capture. The
 * stamp can read these values (lists/scan/row-callbacks.ts), so an index can tell when it already has the results.
 */
import { bare, called, isFunction, type Node } from "../text/ast.ts";
import type { Edits } from "../text/edits.ts";
import { importsOf } from "../text/maceken-imports.ts";
import { type Scope, Scopes, type Variable } from "../text/scopes.ts";
import { effectOfCall } from "./call-effects.ts";
import { FunctionTree, propertyNameOf } from "./function-tree.ts";
import { ModuleValues } from "./module-values.ts";
import { isBuiltIn } from "./outer-values.ts";

const summingMethods: readonly (string | undefined)[] = ["sum", "sumBy"];
/** Code with one of these may see something that no stamp can read. */
const opaqueTypes: readonly string[] = [
  "Super",
  "MetaProperty",
  "ImportExpression",
  "WithStatement",
  "ClassExpression",
];
const opaqueNames: readonly (string | undefined)[] = ["arguments", "eval"];
const unsteadyMethods: readonly (string | undefined)[] = ["random", "now"];

export function stampCallbacks(program: Node, edits: Edits): void {
  const imports = importsOf(program, "select");
  if (imports.functions.size + imports.namespaces.size === 0) return;
  const module = new ModuleValues(program);
  const scopes = new Scopes();
  /** The variables that are declared with one of several functions, which have yet to get their stamps. */
  const choices = new Map<Variable | undefined, [Node, Scope]>();
  const stamp = (given: Node, scope: Scope | undefined, before: string): void => {
    const node = bare(given);
    const variable = node.type === "Identifier" ? scopes.find(node["name"], scope) : undefined;
    const choice = choices.get(variable);
    if (choice !== undefined) {
      choices.delete(variable);
      return stamp(...choice, "");
    }
    if (isChoice(node)) {
      for (const branch of [node["consequent"], node["alternate"], node["right"]]) if (branch) stamp(branch, scope, "");
      return;
    }
    const reads = new OuterReads(module, scopes, scope);
    if (!(isFunction(node) ? reads.addFunction(node, scope) : reads.addHelper(node, scope))) return;
    edits.open(node.start, `${before}globalThis.Object.defineProperty(`);
    edits.close(node.end, `,"__macekenReads",{configurable:true,value:${reads.text}})`);
  };
  const visit = (node: Node, scope: Scope | undefined): void => {
    if (node.type === "CallExpression" && summingMethods.includes(propertyNameOf(called(node))))
      if (!module.imports.has(called(node)["object"].name))
        // The functions of packages, such as `_.sumBy`, may stand in the function of a list, whose text must stay as it is.
        for (const argument of node["arguments"] as Node[]) stamp(argument, scope, "");
    for (const property of node.type === "ObjectExpression" ? (node["properties"] as Node[]) : [])
      if (propertyNameOf(property) === "where" && property["kind"] === "init" && property["method"] !== true)
        stamp(property["value"], scope, property["shorthand"] === true ? "where:" : "");
    if (node.type === "VariableDeclarator" && node["id"].type === "Identifier" && scope !== undefined)
      if (node["init"] !== null && isChoice(bare(node["init"])))
        choices.set(scopes.find(node["id"].name, scope), [node["init"], scope]);
    scopes.enter(node, scope, visit);
  };
  visit(program, undefined);
}

function isChoice({ type }: Node): boolean {
  return type === "ConditionalExpression" || type === "LogicalExpression";
}

/** What a callback, and the helpers that it names, read from outside. Each method returns false if that is not all they do. */
class OuterReads {
  readonly #module: ModuleValues;
  readonly #scopes: Scopes;
  /** Where the stamp stands, and so has to find all names. */
  readonly #site: Scope | undefined;
  readonly #helpers = new Set<string>();
  readonly #values = new Set<string>();

  constructor(module: ModuleValues, scopes: Scopes, site: Scope | undefined) {
    this.#module = module;
    this.#scopes = scopes;
    this.#site = site;
  }

  get text(): string {
    const readers = (expressions: ReadonlySet<string>): string => [...expressions].map((each) => `()=>${each}`).join();
    return `{helpers:[${readers(this.#helpers)}],values:[${readers(this.#values)}]}`;
  }

  /** A helper is a constant function that this module declares. `scope`: where the name is used. */
  addHelper({ type, name }: Node, scope: Scope | undefined): boolean {
    if (type !== "Identifier" || !this.#isVisible(name, scope)) return false;
    if (this.#helpers.has(name)) return true;
    const variable = this.#scopes.find(name, scope);
    const isConstant = variable?.kind === "const" || variable?.kind === "function";
    const body = variable === undefined ? this.#module.definitions.get(name) : isConstant ? variable.body : undefined;
    if (body === undefined || !isFunction(bare(body))) return false;
    this.#helpers.add(name);
    return this.addFunction(bare(body), variable?.scope);
  }

  /** `scope`: where the function is written. */
  addFunction(root: Node, scope: Scope | undefined): boolean {
    const tree = new FunctionTree(root);
    return tree.nodes.every((node) => {
      if (opaqueTypes.includes(node.type) || node["async"] === true || node["generator"] === true) return false;
      if (
        opaqueNames.includes(node["name"]) ||
        (tree.isIn("callee", node) && unsteadyMethods.includes(propertyNameOf(node)))
      )
        return false;
      const isOuter = tree.isFree(node) || node.type === "ThisExpression";
      if (tree.isWritten(node) && (isOuter || node.type === "MemberExpression")) return false;
      if (isOuter) return this.#addOuter(tree, node, scope);
      const effect = effectOfCall(tree, node);
      if (effect === undefined || node.type === "TaggedTemplateExpression") return effect === undefined;
      const callee = called(node);
      // Without an argument or `new`, a Date is the clock.
      if (callee["name"] === "Date") return node.type === "NewExpression" && node["arguments"].length > 0;
      return effect === "reads" || (tree.isFree(callee) && this.addHelper(callee, scope));
    });
  }

  #addOuter(tree: FunctionTree, start: Node, scope: Scope | undefined): boolean {
    if (start.type === "ThisExpression") {
      const isOwn = (node: Node): boolean => isFunction(node) && node.type !== "ArrowFunctionExpression";
      if (scope !== this.#site || tree.nodes.some(isOwn)) return false;
    } else {
      const { name } = start;
      if (!this.#isVisible(name, scope)) return false;
      const isDeclared = this.#scopes.find(name, scope) !== undefined || this.#module.imports.has(name);
      if ((isBuiltIn(name) && !isDeclared) || this.addHelper(start, scope)) return true;
    }
    let text: string = start["name"] ?? "this";
    for (let node = start; tree.isIn("object", node); node = tree.parentOf(node)) {
      const member = tree.parentOf(node);
      if (member["computed"] === true || tree.isIn("callee", member)) break;
      text += `${member["optional"] === true ? "?." : "."}${propertyNameOf(member)}`;
    }
    this.#values.add(text);
    return true;
  }

  #isVisible(name: string, scope: Scope | undefined): boolean {
    return this.#scopes.find(name, scope) === this.#scopes.find(name, this.#site);
  }
}
