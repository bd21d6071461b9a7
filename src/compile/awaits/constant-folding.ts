/** Computes expressions that consist of literals and constants. All results can be written as JSON. */
import type { LiteralValue } from "../../base/frame-class.ts";
import { bare, type Node, topLevelVariables } from "../text/ast.ts";

/** The known values of a module's top-level variables. */
export type Constants = ReadonlyMap<string, LiteralValue | undefined>;

const operations: Readonly<Record<string, (a: number, b: number) => number | boolean>> = {
  "+": (a, b) => a + b,
  "-": (a, b) => a - b,
  "*": (a, b) => a * b,
  "/": (a, b) => a / b,
  "**": (a, b) => a ** b,
  "<": (a, b) => a < b,
  "<=": (a, b) => a <= b,
  ">": (a, b) => a > b,
  ">=": (a, b) => a >= b,
  "===": (a, b) => a === b,
  "!==": (a, b) => a !== b,
};

/** Undefined if the value is not known. `read` gives the value of an identifier. */
export function foldConstant(written: Node, read?: (name: Node) => LiteralValue | undefined): LiteralValue | undefined {
  const node = bare(written);
  const fold = (operand: Node): LiteralValue | undefined => foldConstant(operand, read);
  switch (node.type) {
    case "Literal":
      return node["regex"] === undefined && node["bigint"] === undefined ? asJson(node["value"]) : undefined;
    case "Identifier": {
      const found = node["name"] === "undefined" ? {} : read?.(node);
      // An array that has two names can change through the other one.
      return Array.isArray(found?.value) ? undefined : found;
    }
    case "ArrayExpression": {
      const values = (node["elements"] as (Node | null)[]).map((each) => each && fold(each)?.value);
      return values.every((each) => typeof each === "number" || typeof each === "string")
        ? { value: values }
        : undefined;
    }
    case "UnaryExpression":
      return node["operator"] === "-" ? foldOperation("*", { value: -1 }, fold(node["argument"])) : undefined;
    case "BinaryExpression":
      return foldOperation(node["operator"], fold(node["left"]), fold(node["right"]));
    default:
      return undefined;
  }
}

export function foldOperation(
  operator: string,
  left: LiteralValue | undefined,
  right: LiteralValue | undefined,
): LiteralValue | undefined {
  const operation = operations[operator];
  if (operation === undefined || typeof left?.value !== "number" || typeof right?.value !== "number") return undefined;
  return asJson(operation(left.value, right.value));
}

function asJson(value: string | number | boolean | null): LiteralValue | undefined {
  return Object.is(JSON.parse(JSON.stringify(value)), value) ? { value } : undefined;
}

/** `changing`: the names that the module assigns to. A `var` counts too, because bundlers turn `const` into it. */
export function constantsOfModule(program: Node, changing: ReadonlySet<string>): Constants {
  const constants = new Map<string, LiteralValue | undefined>();
  for (const { kind, id, init } of topLevelVariables(program)) {
    if (id.type !== "Identifier" || init === null) continue;
    const mayChange = kind !== "const" && (changing.has(id["name"]) || constants.has(id["name"]));
    constants.set(id["name"], mayChange ? undefined : foldConstant(init, ({ name }) => constants.get(name)));
  }
  return constants;
}
