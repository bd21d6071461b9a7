/**
 * The resources that `using` and `await using` declare in a block that waits, and whether to await the disposal of
 * each, as an object of the heap. Has the same interface and order as `usingCtx` in compile/text/helper-text.ts, which
 * is for blocks that do not wait. Generated code dictates the short names: `u` adds a `using` resource, `a` adds an
 * `await using` resource, `e` takes the error of the block, and `d` disposes of everything.
 */
import { touch } from "../heap/changes/barrier.ts";
import { registerClass } from "../heap/classes/class-registry.ts";
import { DurablePromise, promiseOf, resolveWith, settle, subscribe, takeError } from "./durable-promise.ts";
import { enqueue, type Waiter } from "./ready-jobs.ts";

interface Resource {
  readonly value: unknown;
  readonly waits: boolean;
}

export class UsingScope {
  readonly resources: Resource[] = [];
  hasFailed = false;
  error: unknown = undefined;

  /** Compiled code assigns the error that the block itself has thrown. */
  set e(reason: unknown) {
    const written = touch(this);
    written.hasFailed = true;
    written.error = reason;
  }

  u(value: unknown): unknown {
    return add(this, value, false);
  }

  a(value: unknown): unknown {
    return add(this, value, true);
  }

  /** Disposes of all resources, the last first. Returns a promise if one disposal has to be awaited. */
  d(): DurablePromise | undefined {
    while (this.resources.length > 0) {
      const { value, waits } = touch(this.resources).pop()!;
      const result = new DurablePromise(null);
      const step = new Disposal(this, result);
      try {
        const answer = value === null || value === undefined ? undefined : methodOf(value, waits)!.call(value);
        if (!waits) continue;
        const promise = promiseOf(answer);
        if (promise === undefined) enqueue(step, true, undefined, null);
        else subscribe(promise, step);
        return result;
      } catch (reason) {
        fail(this, reason);
        if (!waits) continue;
        enqueue(step, true, undefined, null);
        return result;
      }
    }
    if (this.hasFailed) throw this.error;
    return undefined;
  }

  /** Continues after a disposal that was awaited. */
  continueWith(ok: boolean, reason: unknown, result: DurablePromise): void {
    if (!ok) fail(this, reason);
    let rest: DurablePromise | undefined;
    try {
      rest = this.d();
    } catch (error) {
      return settle(result, false, error);
    }
    resolveWith(result, rest);
  }
}

function add(scope: UsingScope, value: unknown, waits: boolean): unknown {
  if (value === null || value === undefined) {
    if (waits) touch(scope.resources).push({ value, waits });
    return value;
  }
  if (Object(value) !== value)
    throw new TypeError("using declarations can only be used with objects, functions, null, or undefined.");
  if (typeof methodOf(value, waits) !== "function") throw new TypeError("Property [Symbol.dispose] is not a function.");
  touch(scope.resources).push({ value, waits });
  return value;
}

function fail(scope: UsingScope, reason: unknown): void {
  scope.e = scope.hasFailed ? new SuppressedError(reason, scope.error) : reason;
}

/** Looked up only when it is needed, because a function could not be stored. */
function methodOf(value: unknown, waits: boolean): ((this: unknown) => unknown) | undefined {
  const resource = value as Record<symbol, ((this: unknown) => unknown) | undefined | null>;
  const disposeAsync = waits ? resource[Symbol.asyncDispose] : undefined;
  if (disposeAsync !== undefined && disposeAsync !== null) return disposeAsync;
  const dispose = resource[Symbol.dispose];
  // What a synchronous dispose returns is not awaited.
  return waits && typeof dispose === "function"
    ? function (this: unknown) {
        dispose.call(this);
      }
    : (dispose ?? undefined);
}

class Disposal implements Waiter {
  readonly scope: UsingScope;
  readonly result: DurablePromise;

  constructor(scope: UsingScope, result: DurablePromise) {
    this.scope = scope;
    this.result = result;
  }

  get passesTo(): DurablePromise {
    return this.result;
  }

  settled(ok: boolean, value: unknown, promise: DurablePromise | null): void {
    if (!ok) takeError(promise, this.result);
    this.scope.continueWith(ok, value, this.result);
  }
}

registerClass(UsingScope, "maceken#UsingScope");
registerClass(Disposal, "maceken#Disposal");

// A failed disposal can reject a promise of the heap, so its error must be storable.
registerClass(SuppressedError, "maceken#SuppressedError");
