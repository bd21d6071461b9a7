/**
 * Chooses the names under which a module's classes are registered: those that the source gives them, whatever compiler
 * the module went through. Compilers for older targets put classes into variables with names of their own, such as
 * `_a`, and count these again in each build.
 *
 * A class has its own name, or that of the variable or property that it is evidently made for. The second `Foo` in the
 * text is `Foo~2`. Others are called after what is around them, such as `mix.anonymous` in a function `mix`. If a
 * function has several, their names contain their rank and count, as in `mix.anonymous1of2`. Adding one then changes
 * all names, so stored classes are reported as missing rather than silently swapped.
 */
import { bare, forEachChild, isClass, isFunction, type Node } from "../text/ast.ts";

export interface ClassName {
  /** Unique in the module. */
  readonly name: string;
  /** The name under which earlier versions of MaceKen stored the class. */
  readonly former: string;
}

interface FoundClass {
  readonly definition: Node;
  /** The class's own name, or that of the variable or property that holds it. */
  readonly written: string | undefined;
  /** The name of what is around the class. */
  readonly location: string | undefined;
  readonly former: string | undefined;
}

/** Returns the names of all classes, in source order. `classPath` is that of the module. */
export function classNamesOf(program: Node, code: string, classPath: string): ReadonlyMap<Node, ClassName> {
  const source = new SourceNames(code, classPath);
  // Earlier versions of MaceKen numbered the anonymous classes through the whole module.
  let anonymousCount = 0;
  const classes = findClasses(program).map(({ definition, written, location, former }) => {
    const name = source.of(written) ?? source.givenTo(definition);
    const around = source.of(location);
    const anonymous = around === undefined ? "anonymous" : `${around}.anonymous`;
    former ??= `anonymous${++anonymousCount}`;
    return { definition, former, name: name ?? anonymous, isAnonymous: name === undefined };
  });
  const byName = Map.groupBy(classes, ({ name }) => name);
  const byFormer = Map.groupBy(classes, ({ former }) => former);
  return new Map(
    classes.map((each) => {
      const { definition, former, name, isAnonymous } = each;
      const alike = byName.get(name)!;
      const number = alike.indexOf(each) + 1;
      const ending = isAnonymous && alike.length > 1 ? `${number}of${alike.length}` : numberSuffix(number);
      return [
        definition,
        { name: name + ending, former: former + numberSuffix(byFormer.get(former)!.indexOf(each) + 1) },
      ];
    }),
  );
}

function numberSuffix(number: number): string {
  return number > 1 ? `~${number}` : "";
}

function findClasses(program: Node): readonly FoundClass[] {
  const found: FoundClass[] = [];
  const givenNames = new Map<Node, string>();
  const formers = new Map<Node, string>();
  const visit = (node: Node, location: string | undefined): void => {
    if (node["declare"] === true) return;
    let inner = location;
    if (isClass(node)) {
      const own: string | undefined = node["id"]?.name;
      found.push({
        definition: node,
        written: own ?? givenNames.get(node),
        location,
        former: own ?? formers.get(node),
      });
    } else {
      const [name, value] = namedValue(node);
      if (name !== undefined) {
        const definition = value ? classIn(value) : undefined;
        if (definition !== undefined && withoutType(value!) === definition) formers.set(definition, name);
        if (!isTemporary(node, name)) {
          // The innermost name counts, but not the `value` in the description of a property.
          if (definition !== undefined && !(name === "value" && givenNames.has(definition)))
            givenNames.set(definition, name);
          if (/^[a-z_$][\w$]*$/i.test(name)) inner = name;
        }
      }
    }
    forEachChild(node, (child) => visit(child, inner));
  };
  visit(program, undefined);
  return found;
}

/** Whether a compiler needs the variable to add static members to a class: `_a = class {}`, `var class_1 = class {}`. */
function isTemporary(node: Node, name: string): boolean {
  return node.type === "AssignmentExpression"
    ? name.startsWith("_") && bare(node["left"]).type === "Identifier"
    : node.type === "VariableDeclarator" && /^class_\d+$/.test(name);
}

/** What a node names, and the value that gets the name. */
function namedValue(node: Node): readonly [name?: string | undefined, value?: Node | null] {
  switch (node.type) {
    case "FunctionDeclaration":
    case "FunctionExpression":
      return [node["id"]?.name];
    case "VariableDeclarator":
      return [node["id"].name, node["init"]];
    case "AssignmentExpression":
      return [assignedName(bare(node["left"])), node["right"]];
    case "AssignmentPattern":
      return [node["left"].name, node["right"]];
    case "MethodDefinition":
    case "Property":
    case "PropertyDefinition":
      return [node["computed"] ? undefined : String(node["key"].name ?? node["key"].value), node["value"]];
    case "ExportDefaultDeclaration":
      return ["default", node["declaration"]];
    case "CallExpression":
      return node["arguments"].length === 3 ? definedProperty(node["arguments"]) : [];
    default:
      return [];
  }
}

function assignedName(target: Node): string | undefined {
  if (target.type === "Identifier") return target["name"];
  if (target.type !== "MemberExpression" || target["computed"]) return undefined;
  return target["object"].name === "module" && target["property"].name === "exports"
    ? "default"
    : target["property"].name;
}

/** `Object.defineProperty(Shop, "Order", { value: … })`, or the same with a helper: `__publicField(Shop, "Order", …)`. */
function definedProperty([, key, given]: readonly Node[]): readonly [name?: string, value?: Node] {
  if (typeof key!["value"] !== "string") return [];
  const value = (given!["properties"] as Node[] | undefined)?.find((each) => each["key"]?.name === "value");
  return [key!["value"], value?.["value"] ?? given];
}

/** The class that an expression returns, perhaps through a variable: `(_a = class {}, _a.next = 1, _a)`. */
function classIn(value: Node): Node | undefined {
  const inner = withoutType(value);
  if (isClass(inner)) return inner;
  if (inner.type === "AssignmentExpression") return classIn(inner["right"]);
  if (inner.type === "SequenceExpression") {
    const pieces = (inner["expressions"] as Node[]).map(bare);
    const last = pieces.at(-1)!;
    const returned =
      last.type === "Identifier"
        ? pieces.find(({ type, left }) => type === "AssignmentExpression" && left.name === last["name"])
        : last;
    return returned && classIn(returned);
  }
  const callee = inner.type === "CallExpression" ? bare(inner["callee"]) : inner;
  if (callee === inner || !isFunction(callee)) return undefined;
  const body: Node = callee["body"];
  const result: Node | undefined = callee["expression"] === true ? body : body["body"].at(-1)?.argument;
  return result && classIn(result);
}

/** In sources: `value` of `value as Type` and the like, so that a class has the name that it has without types. */
function withoutType(node: Node): Node {
  const inner = bare(node);
  // A method without a body has `expression: false`.
  return inner.type.startsWith("TS") && inner["expression"]?.type ? withoutType(inner["expression"]) : inner;
}

/** Recovers the source's names from the names that a compiler has generated. */
class SourceNames {
  readonly #code: string;
  /** Variables that esbuild makes for what a module exports as default: `order_default`. */
  readonly #defaults: ReadonlySet<string>;

  constructor(code: string, classPath: string) {
    this.#code = code;
    // esbuild names an index after its folder.
    const file = classPath
      .replace(/(?<=.)\/index$/, "")
      .replace(/^.*\//, "")
      .replace(/[^\w$]+/g, "_");
    this.#defaults = new Set([`${file}_default`, "stdin_default"]);
  }

  /** Undefined if the source has no name there. */
  of(name: string | undefined): string | undefined {
    if (name === undefined) return undefined;
    const isMade = /^_[cC]lass\d*$/.test(name);
    const isDefault = isMade || this.#defaults.has(name.replace(/^_/, "")) || /^(?:default_\d+|_default)$/.test(name);
    const own = RegExp.escape(name);
    if (isDefault && this.#find(`\\bdefault\\b[^;]{0,150}?(?<![\\w$])${own}(?![\\w$])|(?<![\\w$])${own} as default\\b`))
      return "default";
    if (isMade) return undefined;
    if (!name.startsWith("_")) return name;
    // esbuild: `const _Order = class _Order {}; let Order = _Order;`, in bundles `var Order = class _Order {}`.
    const original = `(?<![\\w$.])(${RegExp.escape(name.slice(1).replace(/\d+$/, ""))}\\d*)`;
    const found = this.#find(`${original}\\s*=\\s*(?:${own}\\s*[;,\\n]|class\\s+${own}(?![\\w$]))`);
    return found === undefined ? name : this.of(found);
  }

  /** The name that a helper gives to the class: `__setFunctionName(_a, "Order")`. */
  givenTo({ end, body }: Node): string | undefined {
    const call = /^[\s,;)]*(?:\(0, ?)?(?:\w+\.)?__(?:setFunctionN|n)ame\)?\([\w$]+, ?"([\w$]+)"\)/;
    const first = (body["body"] as Node[]).find(({ type }) => type === "StaticBlock");
    const block = first === undefined ? "" : this.#code.slice(first["body"][0]?.start, first.end);
    return (call.exec(this.#code.slice(end, end + 200)) ?? call.exec(block))?.[1];
  }

  /** What the pattern's group contains, or all of it. */
  #find(pattern: string): string | undefined {
    const found = new RegExp(pattern).exec(this.#code);
    return found?.[1] ?? found?.[0];
  }
}
