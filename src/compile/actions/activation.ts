/**
 * One call of a function, as the compiler sees it: it follows variables to their declarations, and parameters to the
 * arguments of that call (copy propagation). So an expression has the same description whether it is written in one
 * piece, through variables, or in a helper.
 */
import { type LiteralValue, traitOfLiteral } from "../../base/frame-class.ts";
import { bare, called, forEachChild, isFunction, type Node, rootOf, suspends, keyName } from "../text/ast.ts";
import { type Scope, Scopes, type Variable } from "../text/scopes.ts";

/** The variables of an outermost function with their uses, and the parent of each of its nodes. */
export class FunctionIndex extends Scopes {
  static readonly #known = new WeakMap<Node, FunctionIndex>();
  readonly parents = new Map<Node, Node>();

  static of(outermost: Node): FunctionIndex {
    return FunctionIndex.#known.getOrInsertComputed(outermost, () => {
      const index = new FunctionIndex();
      index.#visit(outermost, undefined);
      return index;
    });
  }

  #visit(node: Node, scope: Scope | undefined): void {
    const variable = node.type === "Identifier" ? this.find(node["name"], scope) : undefined;
    if (variable !== undefined) this.meaning.set(node, variable);
    variable?.uses.push({ node, inside: scope!.owner });
    this.enter(node, scope, (child, inner) => {
      this.parents.set(child, node);
      this.#visit(child, inner);
    });
  }
}

/** An expression, with the call in which it is evaluated. */
export interface Evaluation {
  readonly node: Node;
  readonly activation: Activation;
}

/** A variable has got its value from these `keys` of an expression. */
interface Origin extends Evaluation {
  readonly keys: readonly string[];
}

/** The first step of a path that begins with a parameter of the outermost call, and of one that begins with any other value. */
export const parameterRoot = "?parameter";
const unknownRoot = "?";

export class Activation {
  readonly fn: Node;
  readonly index: FunctionIndex;
  readonly constants: ReadonlyMap<string, LiteralValue | undefined>;
  /** The call expression. Undefined for the function that is being described. */
  readonly site: Evaluation | undefined;
  readonly #traits = new Map<Variable, readonly string[]>();

  constructor(fn: Node, constants: Activation["constants"], site?: Evaluation) {
    this.fn = fn;
    this.index = site?.activation.index.parents.has(fn) ? site.activation.index : FunctionIndex.of(fn);
    this.constants = constants;
    this.site = site;
  }

  isInside(fn: Node): boolean {
    return this.fn === fn || this.site?.activation.isInside(fn) === true;
  }

  /** Returns `["ref", "(Bank", "pay"]` for `ref(Bank, id).pay`. Computed keys are left out, and a string stands for itself. */
  pathOf(written: Node | undefined): readonly string[] {
    const node = written && bare(written);
    switch (node?.type) {
      case "ThisExpression":
        return ["this"];
      case "Super":
        return ["super"];
      case "Literal":
        return [String(node["value"])];
      case "TemplateLiteral":
        return [node["quasis"][0].value.cooked];
      case "ChainExpression":
        return this.pathOf(node["expression"]);
      case "LogicalExpression":
        return this.pathOf(node["left"]);
      case "MemberExpression":
        return [...this.pathOf(node["object"]), ...keysOf(node)];
      case "CallExpression": {
        const callee = this.pathOf(called(node));
        if (callee.at(-1) === "bind") return callee.slice(0, -1);
        return [...callee, `(${isAddressing(callee.at(-1)) ? this.pathOf(node["arguments"][0]).join(".") : ""}`];
      }
      case "Identifier": {
        const variable = this.index.meaning.get(node);
        if (variable === undefined) return [String(this.constants.get(node["name"])?.value ?? node["name"])];
        const origin = this.#originOf(variable, node);
        if (origin !== undefined) return [...origin.activation.pathOf(origin.node), ...origin.keys];
        return [variable.kind === "parameter" ? parameterRoot : unknownRoot];
      }
      default:
        return [unknownRoot];
    }
  }

  /** The literals, fields, properties and variables from which a value is computed, as in `FlowAction.traits`. */
  traitsOf(node: Node): readonly string[] {
    if (node.type === "Literal") return [traitOfLiteral(node["value"])];
    if (node.type === "TemplateElement") return node["value"].cooked ? [traitOfLiteral(node["value"].cooked)] : [];
    if (node.type === "Property") return this.traitsOf(node["value"]);
    if (node.type === "AwaitExpression") return [];
    if (this.#isOfModule(node)) {
      const name: string = node["name"] ?? keyName(node["property"]);
      return [(node["name"] && this.constants.get(name)?.value) ?? name].flat().map(traitOfLiteral);
    }
    if (node.type === "Identifier") return this.#traitsOfVariable(node);
    if (node.type === "MemberExpression" && keysOf(node).length > 0)
      return [...this.traitsOf(node["object"]), `.${keysOf(node)[0]}`];
    const receiver: Node | undefined = node["callee"] && called(node)["object"];
    const traits = receiver === undefined || this.#isOfModule(receiver) ? [] : [...this.traitsOf(receiver)];
    forEachChild(node, (child) => traits.push(...this.traitsOf(child)), "callee");
    return [...new Set(traits)];
  }

  /** Whether the node is a name of the module, or a member of one, such as `Status.paid`. */
  #isOfModule(node: Node): boolean {
    const root = rootOf(node);
    return root.type === "Identifier" && !this.index.meaning.has(root);
  }

  #traitsOfVariable(use: Node): readonly string[] {
    const variable = this.index.meaning.get(use)!;
    const origin = this.#originOf(variable, use);
    if (origin === undefined) return this.site === undefined ? [variable.field] : [];
    const find = (): string[] => [...origin.activation.traitsOf(origin.node), ...origin.keys.map((key) => `.${key}`)];
    return this.#traits.getOrInsertComputed(variable, find);
  }

  /** Only a declaration before the use counts, so there are no cycles. An element stands for its collection. */
  #originOf({ declaration, scope }: Variable, use: Node): Origin | undefined {
    const { parents } = this.index;
    const isCaptured = scope.owner.start < this.fn.start || scope.owner.end > this.fn.end;
    if (isCaptured) return { node: use, activation: this.site!.activation, keys: [] };
    const keys: string[] = [];
    let pattern = declaration;
    let parent = parents.get(pattern);
    while (parent !== undefined && /Pattern$|^Property$|^RestElement$/.test(parent.type)) {
      if (parent.type === "Property") keys.unshift(keyName(parent["key"]));
      pattern = parent;
      parent = parents.get(pattern);
    }
    if (parent === this.fn) {
      const node: Node | undefined = this.site?.node["arguments"][parent["params"].indexOf(pattern)];
      return node && { node, activation: this.site!.activation, keys };
    }
    let node: Node | undefined;
    if (parent?.type === "VariableDeclarator") node = parent["init"] ?? parents.get(parents.get(parent)!)!["right"];
    else if (parent !== undefined && isFunction(parent)) node = parents.get(parent)?.["callee"]?.object;
    return node === undefined || node.end > use.start || suspends(node) ? undefined : { node, activation: this, keys };
  }
}

/** Whether a function of this name returns a service that takes messages. */
export function isAddressing(name: string | undefined): boolean {
  return name === "ref" || name === "direct";
}

function keysOf({ computed, property }: Node): string[] {
  return computed === true && typeof property.value !== "string" ? [] : [keyName(property)];
}
