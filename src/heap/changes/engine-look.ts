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

/** `wrapper` gets no `this`. The engine gives the text of native functions to bound ones. */
export function likeNative(wrapper: AnyFunction, native: AnyFunction): AnyFunction {
  const bound = apply(bind, wrapper, [undefined]) as AnyFunction;
  nativeDefineProperty(bound, "name", { value: native.name, configurable: true });
  nativeDefineProperty(bound, "length", { value: native.length, configurable: true });
  return bound;
}

/** Calls `before` with `this` and the arguments, and then the native method. Slower than `likeNative`. */
export function methodLikeNative(
  native: AnyFunction,
  before: (self: unknown, list: readonly unknown[]) => unknown,
): AnyFunction {
  return new EngineProxy(native, {
    apply(target, self, list: unknown[]) {
      before(self, list);
      return apply(target, self, list);
    },
  });
}
