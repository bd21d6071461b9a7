/**
 * Describes which call an `await` waits for, leaving out the call's arguments. A suspended function has already made
 * its call, so it can resume in new code that passes other arguments (async/moved-frames.ts).
 */
import { bare, isFunction, keyName, mapChildren, type Node } from "../text/ast.ts";

/**
 * Some functions of MaceKen and of the language wrap the call that matters, or take an effect's name. This gives the
 * index of that argument.
 */
const decidingArguments: ReadonlyMap<string, number> = new Map([
  ...["outside", "send", "finalCall", "all", "allSettled", "any", "race", "resolve", "map", "flatMap"].map(
    (name): [string, number] => [name, 0],
  ),
  ["within", 1],
  ["from", 1],
]);

/**
 * Returns the outline of an awaited expression. `structureOf` gives the exact text for the subexpressions that must
 * stay the same.
 */
export function outlineOf(
  written: Node,
  structureOf: (node: Node) => string,
  memberName: (key: Node) => string = keyName,
): string {
  const node = bare(written);
  const outline = (inner: Node | null | undefined): string => (inner ? outlineOf(inner, structureOf, memberName) : "");
  switch (node.type) {
    case "ChainExpression":
      return outline(node["expression"]);
    case "CallExpression":
      return `${outline(node["callee"])}(${outline(decidingArgument(node))})`;
    case "MemberExpression":
      return node["computed"] === true && typeof node["property"].value !== "string"
        ? `${outline(node["object"])}[${structureOf(node["property"])}]`
        : `${outline(node["object"])}.${memberName(node["property"])}`;
    case "AwaitExpression":
      return `await ${outline(node["argument"])}`;
    case "ArrayExpression":
      return `[${(node["elements"] as (Node | null)[]).map(outline).join()}]`;
    case "SpreadElement":
      return `...${outline(node["argument"])}`;
    case "ConditionalExpression":
      return `${structureOf(node["test"])}?${outline(node["consequent"])}:${outline(node["alternate"])}`;
    default:
      return isFunction(node) && node["async"] !== true ? `=>${outline(resultOf(node))}` : structureOf(node);
  }
}

/** `node`: an `await`, or a `for await`. */
export function awaitedBy(node: Node): Node {
  return node.type === "AwaitExpression" ? bare(node["argument"]) : (node["right"] as Node);
}

/** Replaces each `turn.within(limit, reply)` by `reply`, in a copy. Subtrees without such a call are not copied. */
export function withoutTimeLimits(node: Node): Node {
  const { callee, arguments: args } = node;
  const isLimit =
    endOfPath(callee) === "within" && (callee.type === "Identifier" || endOfPath(callee.object) === "turn");
  if (isLimit && args.length === 2) return withoutTimeLimits(bare(args[1]));
  return mapChildren(node, withoutTimeLimits);
}

function decidingArgument(call: Node): Node | undefined {
  const callee = bare(call["callee"]);
  const name: string = callee["name"] ?? (callee["computed"] === true ? "" : callee["property"]?.name);
  const isOfTurn = callee.type === "Identifier" || endOfPath(callee["object"]) === "turn";
  const at = name === "send" && !isOfTurn ? undefined : decidingArguments.get(name);
  const argument: Node | undefined = at === undefined ? undefined : call["arguments"][at];
  if (name !== "outside" || argument?.type !== "ObjectExpression") return argument;
  const effect = (argument["properties"] as Node[]).find(({ key }) => (key?.name ?? key?.value) === "effect");
  return effect?.["value"] ?? argument;
}

/** Returns `b` for `b` and for `a.b`. */
export function endOfPath(node: Node | undefined): string {
  return node?.["name"] ?? node?.["property"]?.name ?? "";
}

/** The one expression that a function consists of; otherwise its whole body. */
function resultOf({ body }: Node): Node {
  const [only, other] = body.type === "BlockStatement" ? (body["body"] as Node[]) : [];
  const inner: Node | null | undefined = only?.type === "ReturnStatement" ? only["argument"] : only?.["expression"];
  return other === undefined && inner ? inner : body;
}
