/**
 * Questions about syntax trees (ESTree, as oxc-parser makes it) that several passes of the compiler ask. Changes
 * nothing.
 */
import { visitorKeys } from "oxc-parser";

export interface TextRange {
  readonly start: number;
  readonly end: number;
}

/** Loosely typed on purpose: the walker reads nodes generically, and ESTree's union would need a cast at every step. */
export interface Node extends TextRange {
  readonly type: string;
  // biome-ignore lint/suspicious/noExplicitAny: see above
  readonly [field: string]: any;
}

const noKeys: readonly string[] = [];

/** `except`: the field of a child that is left out. */
export function forEachChild(node: Node, visit: (child: Node) => void, except?: string): void {
  for (const key of visitorKeys[node.type] ?? noKeys) {
    const child = node[key];
    if (child === null || child === undefined || key === except) continue;
    if (Array.isArray(child)) {
      for (const element of child) if (element !== null) visit(element);
    } else {
      visit(child);
    }
  }
}

/** Returns a copy with other children, or the node itself if `map` changes none. */
export function mapChildren(node: Node, map: (child: Node) => Node): Node {
  let copy = node;
  forEachChild(node, (child) => {
    const changed = map(child);
    if (changed === child) return;
    const replace = (value: unknown): unknown => {
      if (Array.isArray(value)) return value.map(replace);
      return value === child ? changed : value;
    };
    copy = Object.fromEntries(Object.entries(copy).map(([key, value]) => [key, replace(value)])) as Node;
  });
  return copy;
}

export function someChild(node: Node, test: (child: Node) => boolean): boolean {
  let found = false;
  forEachChild(node, (child) => {
    found ||= test(child);
  });
  return found;
}

/** Whether the test holds for the node, or for one below it. */
export function someNode(node: Node, test: (node: Node) => boolean): boolean {
  return test(node) || someChild(node, (child) => someNode(child, test));
}

/** Like `someNode`, but does not look into functions. */
export function someOwnNode(node: Node, test: (node: Node) => boolean): boolean {
  return test(node) || (!isFunction(node) && someChild(node, (child) => someOwnNode(child, test)));
}

export function hasReturn(node: Node): boolean {
  return someOwnNode(node, ({ type }) => type === "ReturnStatement");
}

/** The nodes of a tree for which the test holds. Parents come before their children. */
export function nodesIn(root: Node, test: (node: Node) => boolean): Node[] {
  const found: Node[] = [];
  const visit = (node: Node): void => {
    if (test(node)) found.push(node);
    forEachChild(node, visit);
  };
  visit(root);
  return found;
}

/** The declarators of a module's variables, exported or not. */
export function topLevelVariables(program: Node): { kind: string; id: Node; init: Node | null }[] {
  return (program["body"] as Node[]).flatMap((statement) => {
    const { kind, declarations = [] } = statement["declaration"] ?? statement;
    return (declarations as Node[]).map(({ id, init }) => ({ kind, id, init }));
  });
}

/** The expression inside of any parentheses. */
export function bare(node: Node): Node {
  let inner = node;
  while (inner.type === "ParenthesizedExpression") inner = inner.expression;
  return inner;
}

/** The function of a call, without the `(0, …)` that keeps `this` from it. */
export function called(call: Node): Node {
  const callee = bare(call["callee"]);
  if (callee.type !== "SequenceExpression") return callee;
  const [first, second, ...others] = callee["expressions"] as Node[];
  return first?.type === "Literal" && second !== undefined && others.length === 0 ? bare(second) : callee;
}

export function isFunction(node: Node): boolean {
  return (
    node.type === "FunctionExpression" || node.type === "FunctionDeclaration" || node.type === "ArrowFunctionExpression"
  );
}

export function isClass(node: Node): boolean {
  return node.type === "ClassExpression" || node.type === "ClassDeclaration";
}

const loops = new Set(["ForStatement", "ForInStatement", "ForOfStatement", "WhileStatement", "DoWhileStatement"]);

export function isLoop(node: Node): boolean {
  return loops.has(node.type);
}

/** The name of a property or member whose key is not computed, or is a literal. Private names begin with "#". */
export function keyName(key: Node): string {
  return key.type === "PrivateIdentifier" ? `#${key["name"]}` : String(key["name"] ?? key["value"]);
}

export function constructorOf(definition: Node): Node | undefined {
  const members: readonly Node[] = definition["body"].body;
  return members.find((member) => member["kind"] === "constructor")?.["value"] as Node | undefined;
}

/** The private instance members that the class itself declares: fields, methods, accessors. */
export function privateMembers(definition: Node): Node[] {
  const all = (definition["body"].body as Node[]).filter(
    (each) => !each["static"] && each["key"]?.type === "PrivateIdentifier",
  );
  return Array.from(Map.groupBy(all, ({ key }) => key.name).values(), ([first]) => first!);
}

/** How many parameters count for a function's `length`. */
export function lengthOf(parameters: readonly Node[]): number {
  const end = parameters.findIndex(({ type }) => type === "AssignmentPattern" || type === "RestElement");
  return end < 0 ? parameters.length : end;
}

/** The next link of a chain towards its left end, or undefined when `node` is that end. */
export function chainNext(node: Node): Node | undefined {
  if (node.type === "MemberExpression") return node.object;
  if (node.type === "CallExpression") return node.callee;
  return undefined;
}

/** The rightmost `?.` at or below `node`, along the chain only. */
export function lastOptionalLink(node: Node): Node | undefined {
  for (let link: Node | undefined = node; link !== undefined; link = chainNext(link)) {
    if (link["optional"] === true) return link;
  }
  return undefined;
}

/**
 * True if evaluating `node` can suspend the function that contains it: it has an await or yield that does not belong to
 * an inner function.
 */
export function suspends(node: Node): boolean {
  if (node.type === "AwaitExpression" || node.type === "YieldExpression") return true;
  if (isFunction(node) || node.type === "StaticBlock") return false;
  if (node.type === "PropertyDefinition" || node.type === "MethodDefinition")
    return node["computed"] === true && suspends(node["key"]);
  return someChild(node, suspends);
}

/** Where statements may be inserted into a body: after its directives. */
export function afterDirectives(statements: readonly Node[], bodyStart: number): number {
  return statements.findLast(({ directive }) => typeof directive === "string")?.end ?? bodyStart;
}

/** Returns `a` for `a.b.c`, and the expression itself if it is not such a path. */
export function rootOf(path: Node): Node {
  return path.type === "MemberExpression" && path["computed"] !== true ? rootOf(path["object"]) : path;
}

/**
 * Whether the node is a plain path such as `slots` or `tables_1.slots`, which names the same table wherever it is
 * evaluated.
 */
export function isPath(node: Node): boolean {
  const { type, name } = rootOf(node);
  return type === "Identifier" && name !== "undefined" && name !== "arguments";
}

/** The expressions that a function evaluates one after the other, whatever happens. */
export function expressionsOf(body: readonly Node[]): Node[] {
  const operandsOf = (expression: Node): Node[] => {
    const inner = bare(expression);
    return inner.type === "SequenceExpression" ? inner["expressions"].flatMap(operandsOf) : [inner];
  };
  const evaluated = body.filter(({ type }) => type === "ExpressionStatement" || type === "ReturnStatement");
  return evaluated.flatMap((statement) => statement["expression"] ?? statement["argument"] ?? []).flatMap(operandsOf);
}

/** The identifiers to which a pattern assigns a value. Members such as `o.x` are not included. */
export function namesIn(pattern: Node): Node[] {
  switch (pattern.type) {
    case "Identifier":
      return [pattern];
    case "ParenthesizedExpression":
      return namesIn(pattern["expression"]);
    case "AssignmentPattern":
      return namesIn(pattern["left"]);
    case "RestElement":
      return namesIn(pattern["argument"]);
    case "ArrayPattern":
      return (pattern["elements"] as (Node | null)[]).flatMap((element) => (element === null ? [] : namesIn(element)));
    case "ObjectPattern":
      return (pattern["properties"] as Node[]).flatMap((property) =>
        namesIn(property.type === "RestElement" ? property["argument"] : property["value"]),
      );
    case "VariableDeclaration":
      return (pattern["declarations"] as { id: Node }[]).flatMap(({ id }) => namesIn(id));
    default:
      return [];
  }
}

/** The offset of the next `token` that is not in a comment. Only punctuation, blanks and comments may come before it. */
export function offsetOfToken(code: string, token: string, from: number): number {
  const pattern = new RegExp(`//.*|/\\*[^]*?\\*/|${RegExp.escape(token)}`, "g");
  pattern.lastIndex = from;
  return code.matchAll(pattern).find(([text]) => text === token)!.index;
}

const maxShortText = 60;

/** The node's text for people, on one line. */
export function shortText(code: string, { start, end }: TextRange): string {
  const text = code.slice(start, end).replace(/\s+/g, " ");
  return text.length <= maxShortText ? text : `${text.slice(0, maxShortText - 1)}…`;
}
