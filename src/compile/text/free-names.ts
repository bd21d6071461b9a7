/**
 * Finds the names that a piece of code uses but does not declare, and the names that a function declares. Together they
 * show whether code of a function can be repeated outside of it.
 */
import { forEachChild, isClass, isFunction, namesIn, type Node } from "./ast.ts";

/** Includes `arguments` and `new.target` if the code uses those of the function around it. */
export function freeNames(code: Node): ReadonlySet<string> {
  const free = new Set<string>();
  const visit = (node: Node, declared: ReadonlySet<string>): void => {
    const visitAll = (inner: ReadonlySet<string>): void => forEachChild(node, (child) => visit(child, inner));
    if (isFunction(node)) return visitAll(new Set([...declared, ...localNames(node)]));
    if (isClass(node)) return visitAll(node["id"] === null ? declared : new Set([...declared, node["id"].name]));
    switch (node.type) {
      case "Identifier":
        if (!declared.has(node["name"])) free.add(node["name"]);
        return;
      case "MetaProperty":
        if (node["meta"].name === "new" && !declared.has("new.target")) free.add("new.target");
        return;
      case "MemberExpression":
        visit(node["object"], declared);
        if (node["computed"] === true) visit(node["property"], declared);
        return;
      case "Property":
      case "MethodDefinition":
      case "PropertyDefinition":
        if (node["computed"] === true) visit(node["key"], declared);
        if (node["value"] !== null) visit(node["value"], declared);
        return;
      case "BreakStatement":
      case "ContinueStatement":
        return;
      case "LabeledStatement":
        return visit(node["body"], declared);
    }
    visitAll(declared);
  };
  visit(code, new Set());
  return free;
}

/** Parameters and all variables that the function declares, in whatever block, and what only functions have. */
export function localNames(owner: Node): ReadonlySet<string> {
  const names = new Set<string>(owner.type === "ArrowFunctionExpression" ? [] : ["arguments", "new.target"]);
  const declare = (pattern: Node): void => {
    for (const { name } of namesIn(pattern)) names.add(name as string);
  };
  const visit = (node: Node): void => {
    if (node.type === "VariableDeclarator") declare(node["id"]);
    else if (node.type === "CatchClause" && node["param"] !== null) declare(node["param"]);
    else if ((isFunction(node) || isClass(node)) && node["id"] !== undefined && node["id"] !== null)
      declare(node["id"]);
    if (!isFunction(node)) forEachChild(node, visit);
  };
  if (owner["id"] !== undefined && owner["id"] !== null) declare(owner["id"]);
  for (const parameter of owner["params"] as Node[]) {
    declare(parameter);
    visit(parameter);
  }
  visit(owner["body"]);
  return names;
}
