/**
 * The asynchronous context in which code of the program runs: what it finds in AsyncLocalStorage. Code that runs for a
 * caller in this process has the context of that caller; all other code has an empty one, and never that of whoever
 * happens to wake the node. Contexts are in memory only. Pure: async-context-node.ts knows what they are.
 */
export interface AsyncContext {
  run<T>(action: () => T): T;
}

/** Where there is no AsyncLocalStorage, there is only one context. */
let empty: AsyncContext = { run: (action) => action() };
let copyPresent = (): AsyncContext | undefined => undefined;

/** `copy`: of the present context; undefined if that is empty. */
export function installContexts(ofNobody: AsyncContext, copy: () => AsyncContext | undefined): void {
  empty = ofNobody;
  copyPresent = copy;
}

/** That of the caller for whom code runs now. Undefined for the empty one, and as long as nobody has called `enter…`. */
let current: AsyncContext | undefined;
/** The call that is being made and whose turn has not run yet. */
let calling: AsyncContext | undefined;

/** Leaves whatever context there is. */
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

/** The door of the node: does the same, unless it is known who calls. */
export function leaveUnknownContext(action: () => void): void {
  if (current === undefined) empty.run(action);
  else action();
}

/** Behind that door: the same as `enterContext`, but costs nothing where the context is the right one already. */
export function runIn<T>(context: AsyncContext | undefined, action: () => T): T {
  return enterAtOnce(context) ? action() : enterContext(context, action);
}

/** True if the context is the right one already. Otherwise use `runIn`. */
export function enterAtOnce(context: AsyncContext | undefined): boolean {
  if (context !== current) return false;
  if (context === calling) calling = undefined;
  return true;
}

/** A callback that runs there whoever calls it. */
export function boundTo<A>(context: AsyncContext | undefined, callback: (value: A) => void): (value: A) => void {
  return context === undefined ? callback : (value) => runIn(context, () => callback(value));
}

/**
 * Calls the node, and passes the present context to it. Nearly always the turn runs at once; the context is copied only if
 * it does not, or if it `isNeededLater`, because that takes a twentieth of a turn.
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

// ---- what goes on later

const kept = new WeakMap<object, AsyncContext>();
let isAnyKept = false;

/** A copy of the present context, which the program may have changed since it was called; undefined if it works for no caller. */
export function contextToKeep(): AsyncContext | undefined {
  return current && copyPresent();
}

/** What the running code has begun will go on in this context, for as long as the object exists. */
export function keepContext(begun: object, context: AsyncContext | undefined): void {
  if (context === undefined) return;
  kept.set(begun, context);
  isAnyKept = true;
}

/** Whether any object has a context. Most nodes have only turns without one, and save the search. */
export function areContextsKept(): boolean {
  return isAnyKept;
}

export function contextOf(begun: object): AsyncContext | undefined {
  return kept.get(begun);
}
