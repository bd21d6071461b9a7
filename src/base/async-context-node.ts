/**
 * Implements async-context.ts for Node's AsyncLocalStorage. An AsyncResource captures a context, and enters it within
 * nanoseconds. `AsyncLocalStorage.run` would slow down all promises of the process on Node 20 and 22, and `snapshot`
 * takes thirty times as long.
 */
import { AsyncResource, executionAsyncResource } from "node:async_hooks";
import { type AsyncContext, installContexts } from "./async-context.ts";

class NodeContext extends AsyncResource implements AsyncContext {
  constructor() {
    super("MaceKen");
  }

  run<T>(action: () => T): T {
    return this.runInAsyncScope(action);
  }
}

/** Captures the context of the calling code. */
export function presentContext(): AsyncContext {
  return new NodeContext();
}

/** Since Node 24, and earlier with an option, the values of AsyncLocalStorage cannot be inspected. */
const areValuesHidden =
  Number.parseInt(process.versions.node) >= 24 ||
  `${process.execArgv.join(" ")} ${process.env["NODE_OPTIONS"]}`.includes("async-context-frame");

/**
 * Most programs use no AsyncLocalStorage, or not everywhere, and checking for its values costs a tenth as much as
 * capturing them.
 */
function presentUnlessEmpty(): AsyncContext | undefined {
  if (areValuesHidden) return presentContext();
  const resource = executionAsyncResource() as Record<symbol, unknown>;
  for (const symbol of Object.getOwnPropertySymbols(resource))
    if (symbol.description === "kResourceStore" && resource[symbol] !== undefined) return presentContext();
  return undefined;
}

/**
 * Clears the context, because a web framework may load this file during its first request. Apart from its two async
 * IDs, a resource has only the properties that AsyncLocalStorage has put there.
 */
function emptied(context: NodeContext): AsyncContext {
  for (const symbol of Object.getOwnPropertySymbols(context))
    if (!symbol.description!.endsWith("async_id_symbol")) Object.assign(context, { [symbol]: undefined });
  return context;
}

installContexts(emptied(new NodeContext()), presentUnlessEmpty);
