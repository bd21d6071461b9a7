/**
 * Context propagation: decides what the program's code finds in AsyncLocalStorage. Code that runs for a caller in this
 * process has the context of that caller. All other code has an empty context, and never that of the event that happens
 * to wake the node. Contexts exist only in memory. This file is pure; async-context-node.ts implements contexts for
 * Node.
 */
export interface AsyncContext {
  run<T>(action: () => T): T;
}

/** Where there is no AsyncLocalStorage, there is only one context. */
let empty: AsyncContext = { run: (action) => action() };
let copyPresent = (): AsyncContext | undefined => undefined;

/** Installs the platform's contexts. `copy` captures the present context. */
export function installContexts(emptyContext: AsyncContext, copy: () => AsyncContext): void {
  empty = emptyContext;
  copyPresent = copy;
}

/**
 * The context of the caller for whom code runs now. It is undefined for the empty context, and before any was entered.
 */
let current: AsyncContext | undefined;
/** The context of the call that is being made, until its turn has run. */
let calling: AsyncContext | undefined;

/** Runs the action in this context, whichever context is active now. */
export function enterContext<T>(context: AsyncContext | undefined, action: () => T): T {
  const before = current;
  current = context;
  try {
    return (context ?? empty).run(action);
  } finally {
    current = before;
  }
}

export function enterEmptyContext<T>(action: () => T): T {
  return enterContext(undefined, action);
}

/**
 * Wraps each entry into the node: runs the action in the empty context, unless the node is working for a known caller.
 */
export function leaveUnknownContext(action: () => void): void {
  if (current === undefined) empty.run(action);
  else action();
}

/**
 * Like `enterContext`, but does not switch if the context is already active. Use it only inside `leaveUnknownContext`.
 */
export function runIn<T>(context: AsyncContext | undefined, action: () => T): T {
  if (context !== current) return enterContext(context, action);
  if (context === calling) calling = undefined;
  return action();
}

/** Returns a callback that runs in this context, no matter who calls it. */
export function boundTo<A>(context: AsyncContext | undefined, callback: (value: A) => void): (value: A) => void {
  return context === undefined ? callback : (value) => runIn(context, () => callback(value));
}

/**
 * Calls the node, and passes the present context to it. Nearly always the turn runs at once; the context is copied only
 * if it does not, or if it `isNeededLater`, because a copy costs a twentieth of a turn.
 */
export function callInContext<T>(call: (context: AsyncContext) => T, isNeededLater = false): T {
  const currentBefore = current;
  const callingBefore = calling;
  let copy = empty;
  const context: AsyncContext = { run: (action) => copy.run(action) };
  current = calling = context;
  try {
    return call(context);
  } finally {
    if (calling === context || isNeededLater) copy = copyPresent() ?? empty;
    current = currentBefore;
    calling = callingBefore;
  }
}

export function currentContext(): AsyncContext | undefined {
  return current;
}

// ---- contexts of work that continues in later turns

const kept = new WeakMap<object, AsyncContext>();
let isAnyKept = false;

/**
 * Captures the present context, which the program may have changed since it was called. Returns undefined if the code
 * runs for no caller.
 */
export function contextToKeep(): AsyncContext | undefined {
  return current && copyPresent();
}

/** Attaches the context to an object, such as a pending call, so that its later turns run in that context. */
export function keepContext(begun: object, context: AsyncContext | undefined): void {
  if (context === undefined) return;
  kept.set(begun, context);
  isAnyKept = true;
}

/** Whether any object has a context. In most nodes none has, so turns can skip the lookup. */
export function areContextsKept(): boolean {
  return isAnyKept;
}

export function contextOf(begun: object): AsyncContext | undefined {
  return kept.get(begun);
}
