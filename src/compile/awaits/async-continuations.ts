/**
 * Finds the async functions that are continuations, the callbacks of timers and replies (text/continuations.ts):
 * `this.turn.schedule(async () => { await this.expire(id); }, ms)`. Only the method that such a function calls is
 * stored. The function itself never runs, so it need not be durable.
 */
import { type Node, nodesIn } from "../text/ast.ts";
import { continuationsIn, type MethodCall, methodCallOf } from "../text/continuations.ts";

const found = new WeakMap<Node, MethodCall>();

/** Call this before any other pass over the module. */
export function findAsyncContinuations(code: string, program: Node): void {
  if (!/\bturn\b/.test(code) || !/\basync\s*(?:\(|function\b|[\w$]+\s*=>)/.test(code)) return;
  for (const node of nodesIn(program, ({ type }) => type === "CallExpression"))
    for (const continuation of continuationsIn(code, node)) {
      const call = continuation.node["async"] === true ? methodCallOf(code, continuation) : undefined;
      if (typeof call === "object") found.set(continuation.node, call);
    }
}

/** Returns the method call that an async continuation stands for; undefined for all other functions. */
export function asyncContinuation(node: Node): MethodCall | undefined {
  return found.get(node);
}
