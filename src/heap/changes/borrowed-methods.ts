/**
 * Tracks changes by engine methods that are not called on their object: `push.call(list, x)`,
 * `Map.prototype.set.apply(m, entry)`, `Reflect.apply(push, list, [x])`, `push.bind(list)`, and functions that
 * libraries make with `Function.prototype.call.bind(push)`. Each engine method that changes its object has a twin,
 * which announces the change and then does the same. Compiled code calls `borrowed` to get the twin before `.call`,
 * `.apply` and `.bind`. The methods that show the order of a Map or Set have twins too (virtual-order.ts).
 */
import { arrayMutators, touch, touchArray } from "./barrier.ts";
import { copyNameAndLength, replaceNative } from "./native-disguise.ts";
import { collectionMethods } from "./tracked-collections.ts";
import { orderReaders } from "./virtual-order.ts";

type Callable = (this: unknown, ...list: unknown[]) => unknown;

const twins = new Map<unknown, unknown>();

/** Returns the twin of an engine mutator, and any other value unchanged. */
export function borrowed<T>(method: T): T {
  return typeof method === "function" ? ((twins.get(method) as T | undefined) ?? method) : method;
}

const nativeApply = Reflect.apply;
const { bind, call, apply } = Function.prototype;

function addTwin(native: unknown, twin: Callable): void {
  if (typeof native !== "function") return;
  copyNameAndLength(native, twin);
  twins.set(native, twin);
}

function touchingReceiver(native: unknown): Callable {
  const name = native === Array.prototype.push ? "push" : undefined;
  return function (this: unknown, ...list) {
    // Array methods also work on objects that are not arrays.
    if (Array.isArray(this) || ArrayBuffer.isView(this)) touchArray(this, name);
    else touch(this);
    return nativeApply(native as Callable, this, list);
  };
}

/** Adds twins for those `names` that the prototype has in this version of Node. */
function addMutators(prototype: object, names: Iterable<string>): void {
  for (const name of names) {
    const native = Object.getOwnPropertyDescriptor(prototype, name)?.value as unknown;
    addTwin(native, touchingReceiver(native));
  }
}

addMutators(Array.prototype, arrayMutators);
addMutators(Object.getPrototypeOf(Uint8Array.prototype) as object, ["set", "sort", "reverse", "fill", "copyWithin"]);
addMutators(Uint8Array.prototype, ["setFromBase64", "setFromHex"]);
addMutators(
  DataView.prototype,
  Object.getOwnPropertyNames(DataView.prototype).filter((name) => name.startsWith("set")),
);
const { Buffer } = globalThis as { Buffer?: { readonly prototype: object } };
if (Buffer !== undefined) {
  const names = Object.getOwnPropertyNames(Buffer.prototype).filter((name) => /^(write|swap|fill)|Write$/.test(name));
  addMutators(Buffer.prototype, names);
}
for (const { builtIn, descriptors } of Object.values(collectionMethods)) {
  for (const name of Reflect.ownKeys(descriptors)) {
    addTwin((builtIn as Record<string | symbol, unknown>)[name], descriptors[name as string]!.value as Callable);
  }
}
for (const { native, replacement } of orderReaders) addTwin(native, replacement as Callable);
addTwin(call, function (this: unknown, self, ...list) {
  return nativeApply(borrowed(this) as Callable, self, list);
});
addTwin(apply, function (this: unknown, self, list) {
  return nativeApply(apply, borrowed(this), [self, list]);
});
addTwin(bind, function (this: unknown, ...list) {
  return nativeApply(bind, borrowed(this), list);
});

/** The compiler does not handle calls of Reflect.apply, so the function itself is wrapped. */
export function installBorrowedApply(): void {
  const wrapper = (target: unknown, self: unknown, list: ArrayLike<unknown>): unknown =>
    nativeApply(borrowed(target) as Callable, self, list);
  replaceNative(Reflect, "apply", wrapper);
}
