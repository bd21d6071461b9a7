/**
 * Implements async-context.ts for Node's AsyncLocalStorage. An AsyncResource captures a context, and enters it within
 * nanoseconds. `AsyncLocalStorage.snapshot` takes thirty times as long.
 */
import { AsyncResource } from "node:async_hooks";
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

/**
 * Clears the context, because a web framework may load this file during its first request. Apart from its two async
 * IDs, a resource has only the properties that AsyncLocalStorage has put there.
 */
function emptied(context: NodeContext): AsyncContext {
  for (const symbol of Object.getOwnPropertySymbols(context))
    if (!symbol.description!.endsWith("async_id_symbol")) Object.assign(context, { [symbol]: undefined });
  return context;
}

installContexts(emptied(new NodeContext()), presentContext);
