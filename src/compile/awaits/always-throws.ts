/**
 * Finds out whether a `catch` block ends with an error on every path, so that its call is known to fail while the block still waits
 * (turn/current/compensations.ts). It follows calls of the class's methods and of the module's functions, but not of imports.
 */
import { bare, type Node, someOwnNode, keyName } from "../text/ast.ts";
import { Refusal } from "../text/compile-error.ts";
import type { NamedFunctions } from "./function-flow.ts";
import { Variables } from "./variables.ts";

export interface KnownFunctions {
  readonly methods: NamedFunctions;
  /** Only those that are never replaced, and that no variable around the class hides. */
  readonly functions: NamedFunctions;
}

/** Returns undefined if the block may end without an error. Otherwise returns the methods that must not be overridden for that to hold. */
export function alwaysThrows(
  block: Node,
  variables: Variables,
  callees: KnownFunctions,
): readonly string[] | undefined {
  const relied = new Set<string>();
  const known = { awaited: new Map<Node, boolean>(), plain: new Map<Node, boolean>() };

  const calleeThrows = (fn: Node | undefined, isAwaited: boolean): boolean => {
    if (fn === undefined || fn["generator"] === true || (fn["async"] === true && !isAwaited)) return false;
    const results = isAwaited ? known.awaited : known.plain;
    if (results.has(fn)) return results.get(fn)!;
    // A recursive call gets this result.
    results.set(fn, false);
    try {
      results.set(fn, bodyThrows(fn["body"], new Variables(fn), isAwaited));
    } catch (error) {
      // An ordinary function may have syntax that a durable one cannot have.
      if (!(error instanceof Refusal)) throw error;
    }
    return results.get(fn)!;
  };

  /** `isResultAwaited`: it also counts if the body returns a rejected promise. */
  const bodyThrows = (root: Node, { meaning, targets }: Variables, isResultAwaited: boolean): boolean => {
    const throws = (written: Node | null, isAwaited: boolean): boolean => {
      const node = written === null ? undefined : bare(written);
      if (node?.type === "AwaitExpression") return throws(node["argument"], true);
      if (node?.type !== "CallExpression") return false;
      const callee = bare(node["callee"]);
      if (callee.type === "Identifier")
        return !meaning.has(callee) && calleeThrows(callees.functions.get(callee["name"]), isAwaited);
      if (callee.type !== "MemberExpression" || callee["computed"] === true) return false;
      const { object, property } = callee;
      const name = keyName(property);
      if (object.name === "Promise") return isAwaited && name === "reject" && !meaning.has(object);
      if (object.type !== "ThisExpression" || !calleeThrows(callees.methods.get(name), isAwaited)) return false;
      if (property.type !== "PrivateIdentifier") relied.add(name);
      return true;
    };
    const leaves = (node: Node): boolean =>
      node.type === "ReturnStatement"
        ? !throws(node["argument"], isResultAwaited)
        : (targets.get(node)?.start ?? Infinity) < root.start;
    const mayComplete = (node: Node | null): boolean => {
      switch (node?.type) {
        case "ThrowStatement":
        case "ReturnStatement":
          return false;
        case "ExpressionStatement":
          return !throws(node["expression"], false);
        case "BlockStatement":
          return node["body"].every(mayComplete);
        case "IfStatement":
          return mayComplete(node["consequent"]) || mayComplete(node["alternate"]);
        case "SwitchStatement":
          return (
            node["cases"].every(({ test }: Node) => test !== null) ||
            node["cases"].at(-1).consequent.every(mayComplete) ||
            someOwnNode(node, (inner) => targets.get(inner) === node)
          );
        case "TryStatement":
          return (
            mayComplete(node["finalizer"]) &&
            (mayComplete(node["block"]) || (node["handler"] !== null && mayComplete(node["handler"].body)))
          );
        default:
          return true;
      }
    };
    if (root.type !== "BlockStatement") return throws(root, isResultAwaited);
    return !mayComplete(root) && !someOwnNode(root, leaves);
  };

  return bodyThrows(block, variables, true) ? [...relied] : undefined;
}
