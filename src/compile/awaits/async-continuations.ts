/**
 * Finds the async functions that are continuations, the callbacks of timers and replies (text/continuations.ts):
 * `this.turn.schedule(async () => { await this.expire(id); }, ms)`. Only the method that such a function calls is
 * stored. The function itself never runs, so it need not be durable.
 */
import { forEachChild, type Node } from "../text/ast.ts";
import { continuationsIn, type MethodCall, methodCallOf } from "../text/continuations.ts";

const found = new WeakMap<Node, MethodCall>();

/** Call this before any other pass over the module. */
export function findAsyncContinuations(code: string, program: Node): void {
  if (!/\bturn\b/.test(code) || !/\basync\s*(?:\(|function\b|[\w$]+\s*=>)/.test(code)) return;
  const visit = (node: Node): void => {
    if (node.type === "CallExpression")
      for (const continuation of continuationsIn(code, node)) {
        const call = continuation.node["async"] === true ? methodCallOf(code, continuation) : undefined;
        if (typeof call === "object") found.set(continuation.node, call);
      }
    forEachChild(node, visit);
  };
  visit(program);
}

/** Returns the method call that an async continuation stands for; undefined for all other functions. */
export function asyncContinuation(node: Node): MethodCall | undefined {
  return found.get(node);
}
