/**
 * Hashes the slices of a list's function, and collects what each of them reads. Variables and the service's fields are numbered, and
 * nothing counts that a formatter changes. Nodes store these hashes, so a change of this file can cost their users a rebuild.
 */
import { bare, isFunction, type Node, someNode } from "../text/ast.ts";
import { contentHash } from "../../base/hash.ts";
import type { Variable } from "../text/scopes.ts";
import { effectOfCall } from "./call-effects.ts";
import { FunctionTree, propertyNameOf } from "./function-tree.ts";
import type { ListSlices } from "./list-slices.ts";
import type { ModuleValues } from "./module-values.ts";
import { outerValueAt, isBuiltIn } from "./outer-values.ts";

/** It is `SliceStamp` in service/list.ts, which describes the members. */
export interface HashedSlice {
  readonly hash: string;
  readonly fields: readonly string[];
  readonly properties: readonly string[];
  readonly readsAll: boolean;
  /** The expressions of `outerValues`. */
  readonly outerValues: readonly string[];
}

const layoutFields: ReadonlySet<string> = new Set(["start", "end", "range", "loc", "parent", "raw"]);

/** A slice refers by number to what earlier slices have defined. So its hash only means something while theirs are unchanged. */
export class SliceHasher {
  /** False once the code has used a name whose definition is in no hash, or may have read a member of the service without naming it. */
  isSelfContained = true;
  readonly #slices: ListSlices;
  readonly #module: ModuleValues;
  readonly #isCaptured: (name: string) => boolean;
  /** Numbers variables, definitions of the module, and the names of fields. */
  readonly #numbers = new Map<Variable | Node | string, number>();
  /** That of the list's function, or of a helper. */
  #tree: FunctionTree;
  #fields: string[] = [];
  #properties = new Set<string>();
  #readsAll = false;
  #outerValues = new Set<string>();

  /** `isCaptured`: whether code around the function declares a name, which then hides that of the module. */
  constructor(slices: ListSlices, module: ModuleValues, isCaptured: (name: string) => boolean) {
    this.#slices = slices;
    this.#module = module;
    this.#isCaptured = isCaptured;
    this.#tree = slices.tree;
  }

  hash(code: readonly (Node | undefined)[]): HashedSlice {
    this.#fields = [];
    this.#properties = new Set();
    this.#readsAll = false;
    this.#outerValues = new Set();
    const hash = contentHash(this.#text(code)).slice(0, 16);
    return {
      hash,
      fields: this.#fields,
      properties: [...this.#properties],
      readsAll: this.#readsAll,
      outerValues: [...this.#outerValues],
    };
  }

  #text(value: unknown): string {
    if (Array.isArray(value)) {
      const texts = value.map((each) => this.#text(each));
      return `[${texts.filter((text) => text !== "")}]`;
    }
    if (typeof value !== "object" || value === null) return JSON.stringify(value ?? null);
    const node = bare(value as Node);
    const isOwn = this.#tree === this.#slices.tree;
    if (isOwn && this.#slices.extracted.has(node)) return "";
    if (effectOfCall(this.#tree, node) === "unknown") this.#readsAll = true;
    if (node.type === "ThisExpression" || node.type === "MetaProperty") this.isSelfContained = false;
    if (isOwn) this.#noteOuterValue(node);
    return this.#normalised(node) ?? this.#asWritten(node);
  }

  #noteOuterValue(node: Node): void {
    const { name, meta } = node;
    const isUnknown = this.#tree.isFree(node) && (this.#isCaptured(name) || !this.#module.definitions.has(name));
    const value = isUnknown || meta?.name === "import" ? outerValueAt(this.#tree, node) : undefined;
    if (value !== undefined) this.#outerValues.add(value);
  }

  #asWritten(node: Node): string {
    const isGiven = (field: string): boolean => !layoutFields.has(field) && (node[field] ?? false) !== false;
    const fields = Object.keys(node).filter(isGiven).sort();
    return `(${fields.map((field) => `${field}:${this.#text(node[field])}`)})`;
  }

  /** Undefined for the nodes that have only one spelling. */
  #normalised(node: Node): string | undefined {
    if (isFunction(node)) return this.#function(node);
    switch (node.type) {
      case "Identifier":
        return this.#name(node);
      case "MemberExpression":
        return this.#member(node);
      case "Property":
        return this.#property(node);
      case "Literal":
        if (node["regex"]) return `regex${this.#text([node["regex"].pattern, [...node["regex"].flags].sort()])}`;
        return `${typeof node["value"]}${this.#text(String(node["value"]))}`;
      case "TemplateLiteral":
        if (this.#tree.isIn("quasi", node))
          return this.#text([node["quasis"].map(({ value }: Node) => value.raw), node["expressions"]]);
        return node["expressions"].length === 0 ? `string${this.#text(node["quasis"][0].value.cooked)}` : undefined;
      case "UnaryExpression":
        return node["operator"] === "void" && node["argument"].type === "Literal" ? "free undefined" : undefined;
      case "LogicalExpression":
        return `${node["operator"]}${this.#text(operandsOf(node, node["operator"]))}`;
      case "ReturnStatement":
        return `return ${node["argument"] === null ? "free undefined" : this.#text(node["argument"])}`;
      case "EmptyStatement":
        return "";
      case "BlockStatement": {
        const texts = (node["body"] as Node[]).map((each) => this.#text(each)).filter((text) => text !== "");
        return texts.length > 1 ? `{${texts}}` : texts.join("");
      }
      case "VariableDeclaration": {
        const text = this.#text(node["declarations"]);
        return text === "[]" ? "" : `${node["kind"] === "const" ? "let" : node["kind"]}${text}`;
      }
      default:
        return undefined;
    }
  }

  #function(node: Node): string {
    const { id, params, body, async, generator } = node;
    const hasContext = someNode(node, ({ type, name }) => type === "ThisExpression" || name === "arguments");
    const variable = id === null ? undefined : this.#tree.variableOf(id);
    const isNamed = variable !== undefined && this.#tree.usesOf(variable).length > 0;
    if (node === this.#slices.tree.root && params.length > 0 && !this.#slices.extracted.has(params[0]))
      this.#notePattern(params[0]);
    const head = this.#text([hasContext && node.type, async, generator, isNamed && id, params]);
    return `function${head}(${node["expression"] === true ? "return " : ""}${this.#text(body)})`;
  }

  /** A pattern with defaults or nested patterns takes the service apart. */
  #notePattern(pattern: Node): void {
    const names =
      pattern.type === "ObjectPattern" ? (pattern["properties"] as Node[]).map(propertyNameOf) : [undefined];
    for (const name of names) {
      if (name === undefined) this.#readsAll = true;
      else this.#field(name);
    }
  }

  #name(node: Node): string | undefined {
    const variable = this.#tree.variableOf(node);
    if (variable === undefined) return this.#tree.isFree(node) ? this.#freeName(node["name"]) : undefined;
    if (variable === this.#slices.service) {
      this.#readsAll = true;
      return "service";
    }
    const field = this.#slices.fields.get(variable);
    if (field !== undefined) return this.#field(field);
    return this.#numbered(variable, () => this.#text(this.#slices.constants.get(variable)));
  }

  #freeName(name: string): string {
    const outer = this.#tree;
    const isImported = this.#module.imports.has(name);
    // Other code may change an array or an object.
    const isDefined = this.#module.isImmutable(name) || isBuiltIn(name);
    if (isImported || !isDefined || this.#isCaptured(name)) this.isSelfContained = false;
    if (outer === this.#slices.tree && this.#isCaptured(name)) return `captured ${name}`;
    const imported = this.#module.imports.get(name);
    if (imported !== undefined) return `import${this.#text(imported)}`;
    const definition = this.#module.definitions.get(name);
    if (definition === undefined) return `free ${name}`;
    return this.#numbered(definition, () => {
      this.#tree = new FunctionTree(definition);
      const text = this.#text(definition);
      this.#tree = outer;
      return text;
    });
  }

  #member(node: Node): string | undefined {
    const name = propertyNameOf(node);
    if (name === undefined && this.#tree.variableOf(node["object"]) !== undefined) this.isSelfContained = false;
    if (name === undefined) return undefined;
    if (this.#tree === this.#slices.tree && this.#slices.isService(node["object"])) return this.#field(name);
    this.#properties.add(name);
    return `member${this.#text([node["object"], name, node["optional"]])}`;
  }

  #property(node: Node): string | undefined {
    const name = propertyNameOf(node);
    if (name === undefined || name === "__proto__") return undefined;
    if (this.#tree.parentOf(node).type === "ObjectPattern") this.#properties.add(name);
    return `${node["kind"]}${this.#text([name, node["value"]])}`;
  }

  #field(name: string): string {
    if (!this.#numbers.has(name)) this.#fields.push(name);
    return this.#numbered(name, () => "field");
  }

  /** The first mention also has the definition. */
  #numbered(what: Variable | Node | string, define: () => string): string {
    const known = this.#numbers.get(what);
    if (known !== undefined) return `$${known}`;
    this.#numbers.set(what, this.#numbers.size);
    return `$(${define()})`;
  }
}

/** A formatter turns `a && (b && c)` into `a && b && c`. */
function operandsOf(written: Node, operator: string): Node[] {
  const node = bare(written);
  if (node.type !== "LogicalExpression" || node["operator"] !== operator) return [node];
  return [...operandsOf(node["left"], operator), ...operandsOf(node["right"], operator)];
}
