/**
 * Rewrites a module of an earlier version of the app, which is loaded for its suspended functions. These run on objects
 * of the current classes. So private names are looked up where the current classes keep them, and the module's own
 * classes are replaced with the current ones. Lines do not move. Runs between async-functions.ts and barrier.ts.
 */
import MagicString from "magic-string";
import { retiredKey } from "../../base/frame-class.ts";
import { bare, forEachChild, isClass, type Node, privateMembers } from "../text/ast.ts";
import { barrierName } from "../writes/barrier-contract.ts";

interface ClassScope {
  readonly name: string;
  readonly privates: ReadonlySet<string>;
}

export function retireModule(code: string, program: Node): string {
  const output = new MagicString(code);
  const declarations = (program["body"] as Node[]).map((statement): Node => statement["declaration"] ?? statement);
  const classes = new Set(
    declarations.flatMap(({ type, id }): string[] => (type === "ClassDeclaration" && id !== null ? [id.name] : [])),
  );
  const symbolOf = (scopes: readonly ClassScope[], name: string): string | undefined => {
    const scope = scopes.findLast(({ privates }) => privates.has(name));
    return scope === undefined || !classes.has(scope.name)
      ? undefined
      : `Symbol.for(${JSON.stringify(retiredKey(scope.name, `#${name}`))})`;
  };
  /**
   * Replaces a class of the module with the current one where it is used as a class: in `new`, in `instanceof`, or to
   * read a member.
   */
  const successor = (node: Node | undefined): void => {
    if (node === undefined) return;
    const used = bare(node);
    if (used.type === "Identifier" && classes.has(used["name"]))
      output.overwrite(used.start, used.end, `(${barrierName}.d.n(${used["name"]}))`);
  };
  const visit = (node: Node, scopes: readonly ClassScope[]): void => {
    if (isClass(node)) {
      const privates = new Set<string>(privateMembers(node).map(({ key }) => key.name));
      if (node["superClass"] !== null) visit(node["superClass"], scopes);
      // Only this module uses classes that are not at its top level, and their objects, so those stay as they are.
      const name = scopes.length === 0 && node.type === "ClassDeclaration" ? (node["id"]?.name ?? "") : "";
      return visit(node["body"], [...scopes, { name, privates }]);
    }
    if (node.type === "NewExpression") successor(node["callee"]);
    else if (node.type === "BinaryExpression" && node["operator"] === "instanceof") successor(node["right"]);
    else if (node.type === "BinaryExpression" && node["left"].type === "PrivateIdentifier") {
      const symbol = symbolOf(scopes, node["left"].name);
      if (symbol !== undefined) output.overwrite(node["left"].start, node["left"].end, symbol);
      return visit(node["right"], scopes);
    } else if (node.type === "MemberExpression") {
      const { property, object, optional } = node;
      if (property.type !== "PrivateIdentifier") successor(object);
      else {
        const symbol = symbolOf(scopes, property.name);
        // `?.#x` becomes `?.[…]`, and `.#x` becomes `[…]`.
        const from = optional === true ? property.start : code.lastIndexOf(".", property.start);
        if (symbol !== undefined) output.overwrite(from, property.end, `[${symbol}]`);
        return visit(object, scopes);
      }
    }
    forEachChild(node, (child) => visit(child, scopes));
  };
  visit(program, []);
  return output.toString();
}
