/**
 * Makes functions that replace the engine's own look like them: name, length, no `prototype`, not to be called with
 * `new`, and a text that says `[native code]`. Libraries ask for these things before they use an engine function:
 * lodash, for example, does without Object.defineProperty if its text is not native.
 */
import { nativeDefineProperty } from "../objects/own-properties.ts";

type AnyFunction = (...args: never[]) => unknown;

const { bind } = Function.prototype;
const { apply } = Reflect;
const EngineProxy = Proxy;

/** Replaces a function of the engine by `wrapper`, which is called without `this`. */
export function replaceNative(owner: object, name: string, wrapper: AnyFunction): void {
  // The engine gives the text of native functions to bound ones.
  const bound = apply(bind, wrapper, [undefined]) as AnyFunction;
  copyNameAndLength(Reflect.get(owner, name) as AnyFunction, bound);
  replaceValue(owner, name, bound);
}

/**
 * Makes a method of the engine call `before` first, with `this` and the arguments, which `before` may replace. Slower
 * than `replaceNative`.
 */
export function precedeMethod(owner: object, name: string, before: (self: unknown, list: unknown[]) => unknown): void {
  interceptMethod(owner, name, (method, self, list) => {
    before(self, list);
    return apply(method, self, list);
  });
}

/** Makes each call of a method of the engine go to `call`, which gets the original method. */
export function interceptMethod(
  owner: object,
  name: string,
  call: (method: AnyFunction, self: unknown, list: unknown[]) => unknown,
): void {
  replaceValue(owner, name, new EngineProxy(Reflect.get(owner, name) as AnyFunction, { apply: call }));
}

export function copyNameAndLength(from: Function, to: Function): void {
  nativeDefineProperty(to, "name", { value: from.name, configurable: true });
  nativeDefineProperty(to, "length", { value: from.length, configurable: true });
}

/** The property stays as enumerable as it was. */
function replaceValue(owner: object, name: string, value: unknown): void {
  nativeDefineProperty(owner, name, { value, writable: true, configurable: true });
}
