/**
 * Lets the heap add a class's private members to an object without running the program's code. The heap does this when
 * it loads (*revives*) a stored object, and sets the run time's flag `v.on` (writes/barrier-contract.ts). While the
 * flag is true, the constructor of a class with private instance members skips the initialisers of fields, gives
 * parameters inert values and returns at the start of its body. Classes without private instance members stay
 * unchanged, because the heap can restore their objects from outside.
 *
 * The constructor's `length` stays the same. Two things are not skipped: a pattern as the rest parameter (`...[{a}]`),
 * and class expressions as initialisers.
 */
import { afterDirectives, bare, isClass, isFunction, lengthOf, type Node } from "../text/ast.ts";
import type { ModuleState } from "../writes/module-state.ts";

/** Rewrites fields and constructor. Returns text for the static block. */
export function skipWhileReviving(state: ModuleState, definition: Node): string {
  const on = `${state.use("v")}.on`;
  let staticText = "";
  for (const member of definition["body"].body as Node[]) {
    if (member["static"] === true) continue;
    if (member.type === "PropertyDefinition" && member["value"] !== null && !isInert(member["value"])) {
      state.wrap(member["value"], `${on}?void 0:(`);
    }
    if (member.type === "MethodDefinition" && member["kind"] === "constructor") {
      const constructor: Node = member["value"];
      const length = skipDefaults(state, constructor["params"], on);
      if (length !== undefined && !definesLength(definition)) {
        staticText = `Object.defineProperty(this,"length",{value:${length},configurable:true});`;
      }
      const leave = definition["superClass"] === null ? "return" : "{super();return}";
      const body: Node = constructor["body"];
      state.edits.close(afterDirectives(body["body"], body.start + 1), `;if(${on})${leave};`);
    }
  }
  return staticText;
}

/**
 * Whether evaluating the value runs none of the program's code. Functions must not be wrapped in any case, because they
 * get their name from the field.
 */
function isInert(value: Node): boolean {
  const node = bare(value);
  if (isFunction(node) || isClass(node) || node.type === "Literal") return true;
  if (node.type === "Identifier") return node["name"] === "undefined";
  if (node.type === "TemplateLiteral") return node["expressions"].length === 0;
  if (node.type === "ArrayExpression") return node["elements"].length === 0;
  if (node.type === "ObjectExpression") return node["properties"].length === 0;
  return node.type === "UnaryExpression" && node["argument"].type === "Literal";
}

/** Returns the `length` to restore if a parameter got a default here, which may change the constructor's `length`. */
function skipDefaults(state: ModuleState, parameters: readonly Node[], on: string): number | undefined {
  let changed = false;
  for (const parameter of parameters) {
    if (parameter.type === "AssignmentPattern") {
      const left: Node = parameter["left"];
      const isPattern = left.type !== "Identifier";
      if (isPattern) skipKeys(state, left, on);
      if (isPattern || !isInert(parameter["right"]))
        state.wrap(parameter["right"], `${on}?${isPattern ? inertValue(state, left) : "void 0"}:(`);
    } else if (parameter.type === "ObjectPattern" || parameter.type === "ArrayPattern") {
      skipKeys(state, parameter, on);
      state.edits.close(parameter.end, `=${on}?${inertValue(state, parameter)}:void 0`);
      changed = true;
    }
  }
  return changed ? lengthOf(parameters) : undefined;
}

/** A literal that the pattern can destructure without evaluating any of its defaults. */
function inertValue(state: ModuleState, pattern: Node): string {
  switch (pattern.type) {
    case "ObjectPattern": {
      const entries = (pattern["properties"] as Node[])
        .filter((property) => property.type === "Property")
        .map((property, index) => {
          const key: Node = property["key"];
          return `${property["computed"] ? `k${index}` : state.code.slice(key.start, key.end)}:${inertValue(state, property["value"])}`;
        });
      return `{${entries.join(",")}}`;
    }
    case "ArrayPattern": {
      const elements = pattern["elements"] as (Node | null)[];
      return `[${elements.map((element) => (element === null ? "0" : inertValue(state, element))).join(",")}]`;
    }
    case "AssignmentPattern":
      return inertValue(state, pattern["left"]);
    default:
      return "0";
  }
}

/** Skips the computed keys of a pattern, because they are the program's code, too. */
function skipKeys(state: ModuleState, pattern: Node, on: string): void {
  if (pattern.type === "AssignmentPattern") return skipKeys(state, pattern["left"], on);
  if (pattern.type === "ArrayPattern") {
    for (const element of pattern["elements"]) if (element !== null) skipKeys(state, element, on);
  }
  if (pattern.type !== "ObjectPattern") return;
  (pattern["properties"] as Node[]).forEach((property, index) => {
    if (property.type !== "Property") return;
    if (property["computed"]) state.wrap(property["key"], `${on}?"k${index}":(`);
    skipKeys(state, property["value"], on);
  });
}

function definesLength(definition: Node): boolean {
  const members = (definition["body"].body as Node[]).filter(({ type }) => type === "MethodDefinition");
  return members.some((member) => member["static"] === true && !member["computed"] && member["key"].name === "length");
}
