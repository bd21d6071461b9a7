/**
 * Reads the functions that are written as continuations: `this.turn.when(reply, (outcome) => { this.onReply(outcome, id); })`.
 * A continuation must survive a restart, so it is stored as a method's name with its arguments, and the function itself
 * never runs. This file says which method and which arguments that is, or why there are none. It changes no text.
 */
import { bare, isFunction, type Node } from "./ast.ts";

/**
 * For each method of `this.turn` that takes a continuation: the index of the continuation, and the index of the first
 * argument that is passed on to it.
 */
const positions: ReadonlyMap<string, { readonly at: number; readonly rest: number }> = new Map([
  ["when", { at: 1, rest: 2 }],
  ["schedule", { at: 0, rest: 2 }],
  ["every", { at: 0, rest: 2 }],
  ["send", { at: 0, rest: 1 }],
]);

/**
 * `turn` as in `const { turn } = this`, or the temporary in which a step (the state machine of a compiled async
 * function) keeps it over an `await`.
 */
const turnVariable = /^(?:turn(?:\$\d+)?|\$(?:\d+_)?t\d+)$/;
/** The object in which a step keeps the variables that inner functions share. */
const sharedVariables = /^\$(?:\d+_)?\d+$/;

let aliases: { readonly code: string; readonly names: ReadonlySet<string> } | undefined;

/** Whether the module gives `this.turn` to a variable of that name. */
function isTurnVariable(code: string, name: string): boolean {
  if (aliases?.code !== code) {
    const assignments = code.matchAll(
      /([\w$]+)\s*=\s*this\.turn\b(?!\s*[.?[(])|\bturn\s*:\s*([\w$]+)[^;={]*\}\s*=\s*this\b/g,
    );
    aliases = { code, names: new Set(Array.from(assignments, ([, assigned, renamed]) => (assigned ?? renamed)!)) };
  }
  return turnVariable.test(name) || aliases.names.has(name);
}

export interface Continuation {
  /** The function as it is written. */
  readonly node: Node;
  /** The method of `this.turn` that takes the continuation, such as `schedule`. */
  readonly taker: string;
  /** The text that names the service: usually `this`. */
  readonly service: string;
  /** How many arguments the continuation will be called with. Undefined if they are spread. */
  readonly given: number | undefined;
}

export interface MethodCall {
  /** The method that the continuation calls, such as `this.onReply`. */
  readonly method: Node;
  /** The arguments that follow the function's own. */
  readonly added: readonly Node[];
  /** The added arguments as code on one line. */
  readonly addedText: string;
}

/** The argument of a call that is a continuation, as it is written. */
export function continuationArgument(code: string, call: Node): Node | undefined {
  const [first] = continuationsIn(code, call);
  return first === undefined ? undefined : call["arguments"][positions.get(first.taker)!.at];
}

/**
 * Returns the continuations that a call passes: several if a condition chooses among them, and none for other calls.
 */
export function continuationsIn(code: string, call: Node): Continuation[] {
  const callee = bare(call["callee"]);
  if (callee.type !== "MemberExpression" || callee["computed"]) return [];
  const taker: string = callee["property"].name;
  const position = positions.get(taker);
  if (position === undefined) return [];
  const turn = bare(callee["object"]);
  const isProperty = turn.type === "MemberExpression" && !turn["computed"];
  const variable: Node = isProperty && sharedVariables.test(turn["object"].name ?? "") ? turn["property"] : turn;
  const isMember = variable === turn && isProperty && turn["property"].name === "turn";
  if (!isMember && !(variable.type === "Identifier" && isTurnVariable(code, variable["name"]))) return [];
  const service = isMember ? textOf(code, turn["object"]) : "this";
  const args: readonly Node[] = call["arguments"];
  const isSpread = args.some(({ type }) => type === "SpreadElement");
  const given = isSpread ? undefined : Math.max(0, args.length - position.rest) + Number(taker === "when");
  const written = args[position.at];
  return written === undefined ? [] : choices(written).map((node) => ({ node, taker, service, given }));
}

function choices(written: Node): Node[] {
  const node = bare(written);
  return node.type === "ConditionalExpression" ? [node["consequent"], node["alternate"]].flatMap(choices) : [node];
}

/**
 * The call that can be stored in place of the continuation, or why there is none. Undefined if the text does not show
 * a new function, as for `this.onReply`.
 */
export function methodCallOf(code: string, continuation: Continuation): MethodCall | string | undefined {
  const { node, service, given } = continuation;
  if (isFunction(node)) return callIn(code, node, continuation);
  const callee = node.type === "CallExpression" ? bare(node["callee"]) : undefined;
  if (callee?.type !== "MemberExpression" || callee["computed"] || callee["property"].name !== "bind") return undefined;
  const [receiver, ...bound] = node["arguments"] as Node[];
  const target = bare(callee["object"]);
  if (receiver === undefined || textOf(code, bare(receiver)) !== service) return "it is not bound to the service";
  if (isFunction(target) && bound.length === 0) return callIn(code, target, continuation);
  if (!isMethod(code, target, service)) return "it is no method of the service";
  if (bound.length > 0 && given !== 0) return "bound arguments would come before those that it is called with";
  // `bind` evaluates its arguments at once, so they may read the service.
  return withAdded(code, target, bound, new Set());
}

function callIn(code: string, written: Node, { service, given, taker }: Continuation): MethodCall | string {
  let inner: Node | null | undefined = written["body"];
  if (inner!.type === "BlockStatement") {
    const statements = (inner!["body"] as Node[]).filter(({ type }) => type !== "EmptyStatement");
    const [only] = statements.length === 1 ? statements : [];
    inner =
      only?.type === "ReturnStatement"
        ? only["argument"]
        : only?.type === "ExpressionStatement"
          ? only["expression"]
          : null;
  }
  inner &&= bare(inner);
  if (inner?.type === "UnaryExpression" && inner["operator"] === "void") inner = bare(inner["argument"]);
  if (inner?.type === "AwaitExpression") inner = bare(inner["argument"]);
  if (
    inner?.type !== "CallExpression" ||
    written["generator"] === true ||
    !isMethod(code, bare(inner["callee"]), service)
  )
    return "it does something other than call one method of the service";
  const params: readonly Node[] = written["params"];
  const args: readonly Node[] = inner["arguments"];
  const names = params.map((param) => nameIn(param, "RestElement"));
  if (names.some((name, at) => name === undefined || name !== nameIn(args[at], "SpreadElement")))
    return "it does not pass on its own parameters first";
  const unknown = [service, "arguments", written["id"]?.name, ...names.map((name) => name!.replace("...", ""))];
  const call = withAdded(code, bare(inner["callee"]), args.slice(params.length), new Set(unknown));
  if (typeof call === "string") return call;
  const takesAll = given === undefined || given === params.length || params.at(-1)?.type === "RestElement";
  if (takesAll || call.added.length === 0) return call;
  return taker === "when" && params.length === 0
    ? "the method gets the outcome as its first argument, so the function must pass that on"
    : "it must pass on exactly the arguments that it is called with";
}

/** Returns `id` for a plain name, `...all` for a rest or spread, and undefined for anything else. */
function nameIn(node: Node | undefined, spread: "RestElement" | "SpreadElement"): string | undefined {
  if (node?.type === "Identifier") return node["name"];
  return node?.type === spread && node["argument"].type === "Identifier" ? `...${node["argument"].name}` : undefined;
}

function isMethod(code: string, node: Node, service: string): boolean {
  return node.type === "MemberExpression" && !node["computed"] && textOf(code, bare(node["object"])) === service;
}

function withAdded(
  code: string,
  method: Node,
  added: readonly Node[],
  unknown: ReadonlySet<string>,
): MethodCall | string {
  const addedText = listText(code, added, unknown);
  if (addedText === undefined)
    return "an argument calls something, or reads the service or a parameter; compute it before, in a variable";
  return { method, added, addedText };
}

function listText(code: string, nodes: readonly (Node | null)[], unknown: ReadonlySet<string>): string | undefined {
  const texts = nodes.map((node) => (node === null ? undefined : valueText(code, node, unknown)));
  return texts.includes(undefined) ? undefined : texts.join(",");
}

/**
 * The expression on one line, if it has no effect and can be evaluated now in place of later. `unknown` has the names
 * that may change until then, such as the service, or that do not exist yet.
 */
function valueText(code: string, written: Node, unknown: ReadonlySet<string>): string | undefined {
  const node = bare(written);
  const text = textOf(code, node);
  if (unknown.has(text)) return undefined;
  /** Returns undefined if one of the pieces cannot be evaluated early. */
  const joined = (
    between: TemplateStringsArray,
    ...pieces: (Node | readonly Node[] | string)[]
  ): string | undefined => {
    const texts = pieces.map((piece) => (typeof piece === "string" ? piece : listText(code, [piece].flat(), unknown)));
    return texts.includes(undefined) ? undefined : String.raw({ raw: between }, ...texts);
  };
  switch (node.type) {
    case "Identifier":
    case "ThisExpression":
      return text;
    case "Literal":
      return typeof node["value"] === "string" ? quoted(node["value"]) : text;
    case "TemplateLiteral": {
      const pieces = (node["expressions"] as Node[]).map((piece) => joined`\`\${${piece}}\``);
      const between = (node["quasis"] as Node[]).map(
        (quasi, at) => `${quoted(quasi["value"].cooked)}+${pieces[at] ?? '""'}`,
      );
      return pieces.includes(undefined) ? undefined : `(${between.join("+")})`;
    }
    case "ChainExpression":
      return joined`(${node["expression"]})`;
    case "MemberExpression": {
      const object = node["object"] as Node;
      const key = node["property"] as Node;
      const link = node["optional"] === true ? "?." : node["computed"] ? "" : ".";
      if (bare(object).type === "Literal") return undefined;
      return node["computed"] ? joined`${object}${link}[${key}]` : joined`${object}${link}${textOf(code, key)}`;
    }
    case "UnaryExpression":
      return node["operator"] === "delete" ? undefined : joined`(${node["operator"]} ${node["argument"]})`;
    case "BinaryExpression":
    case "LogicalExpression":
      return joined`(${node["left"]} ${node["operator"]} ${node["right"]})`;
    case "ConditionalExpression":
      return joined`(${node["test"]}?${node["consequent"]}:${node["alternate"]})`;
    case "ArrayExpression":
      return joined`[${node["elements"]}]`;
    case "ObjectExpression":
      return joined`({${node["properties"]}})`;
    case "Property":
      return node["computed"]
        ? joined`[${node["key"]}]:${node["value"]}`
        : joined`${textOf(code, node["key"])}:${node["value"]}`;
    case "SpreadElement":
      return joined`...${node["argument"]}`;
    default:
      return undefined;
  }
}

/** JavaScript counts two more characters as the end of a line than JSON does. */
function quoted(text: string): string {
  return JSON.stringify(text).replace(/[\u2028\u2029]/g, (end) => `\\u${end.charCodeAt(0).toString(16)}`);
}

function textOf(code: string, { start, end }: Node): string {
  return code.slice(start, end);
}
