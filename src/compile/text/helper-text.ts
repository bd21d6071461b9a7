/**
 * The helpers that the generated code of oxc expects, as text for the module's first line, so that compiled modules
 * import nothing: one for `using`, and three for legacy decorators, which do what TypeScript's own do.
 */

type Decorator = (target: object, key?: PropertyKey, descriptor?: unknown) => unknown;
type Metadata = {
  decorate?(decorators: readonly Decorator[], target: object, key?: PropertyKey, descriptor?: unknown): unknown;
  metadata?(key: string, value: unknown): Decorator;
};

/**
 * Without `key`, the target is a class. `descriptor` is null for a method, and undefined for a field. What a decorator
 * returns replaces what it was given.
 */
function decorate(decorators: readonly Decorator[], target: object, key?: PropertyKey, descriptor?: unknown): unknown {
  const isClass = key === undefined;
  let result: unknown = isClass
    ? target
    : descriptor === null
      ? Object.getOwnPropertyDescriptor(target, key)
      : descriptor;
  const { decorate: external } = Reflect as Metadata;
  if (typeof external === "function") {
    result = isClass ? external(decorators, target) : external(decorators, target, key, result);
  } else {
    for (let i = decorators.length - 1; i >= 0; i--) {
      const each = decorators[i]!;
      result = (isClass ? each(result as object) : each(target, key, result)) || result;
    }
  }
  if (!isClass && result) Object.defineProperty(target, key, result);
  return result;
}

function decorateMetadata(name: string, value: unknown): Decorator | undefined {
  const { metadata } = Reflect as Metadata;
  return typeof metadata === "function" ? metadata(name, value) : () => undefined;
}

function decorateParam(index: number, decorator: (target: object, key: unknown, index: number) => void): Decorator {
  return (target, key) => decorator(target, key, index);
}

/**
 * Makes `using` and `await using` work in versions of Node that do not have them.
 * It follows the proposal: resources are disposed in reverse order, every error is kept (in a
 * SuppressedError where that exists), null and undefined are allowed.
 *
 * `u` adds a `using` resource, `a` an `await using` resource, `e` sets the error that the block threw, and `d` disposes
 * everything and returns a promise if anything is async.
 */
function usingCtx(): unknown {
  const none = {};
  let error: unknown = none;
  const stack: { value: unknown; dispose: ((this: unknown) => unknown) | undefined; wait: boolean }[] = [];
  const add = (value: unknown, wait: boolean): unknown => {
    if (value === null || value === undefined) {
      if (wait) stack.push({ value, dispose: undefined, wait });
      return value;
    }
    if (Object(value) !== value)
      throw new TypeError("using declarations can only be used with objects, functions, null, or undefined.");
    const resource = value as Record<symbol, unknown>;
    let dispose = wait ? resource[Symbol.asyncDispose ?? Symbol.for("Symbol.asyncDispose")] : undefined;
    if (dispose === null || dispose === undefined) {
      const sync = resource[Symbol.dispose ?? Symbol.for("Symbol.dispose")];
      // What a synchronous dispose returns is not awaited.
      dispose =
        wait && typeof sync === "function"
          ? function (this: unknown) {
              sync.call(this);
            }
          : sync;
    }
    if (typeof dispose !== "function") throw new TypeError("Property [Symbol.dispose] is not a function.");
    stack.push({ value, dispose: dispose as (this: unknown) => unknown, wait });
    return value;
  };
  const failed = (reason: unknown): void => {
    if (error === none) {
      error = reason;
      return;
    }
    const Suppressed = (globalThis as { SuppressedError?: new (error: unknown, suppressed: unknown) => Error })
      .SuppressedError;
    if (Suppressed) {
      error = new Suppressed(reason, error);
    } else {
      const both = { name: "SuppressedError", error: reason, suppressed: error };
      error = Object.assign(new Error("An error was suppressed during disposal."), both);
    }
  };
  const disposeAll = (): unknown => {
    for (let item = stack.pop(); item !== undefined; item = stack.pop()) {
      try {
        const result = item.dispose?.call(item.value);
        if (item.wait) {
          return Promise.resolve(result).then(disposeAll, (reason: unknown) => {
            failed(reason);
            return disposeAll();
          });
        }
      } catch (reason) {
        failed(reason);
        if (item.wait) return Promise.resolve().then(disposeAll);
      }
    }
    if (error !== none) throw error;
    return undefined;
  };
  return {
    set e(reason: unknown) {
      error = reason;
    },
    u: (value: unknown) => add(value, false),
    a: (value: unknown) => add(value, true),
    d: disposeAll,
  };
}

const helpers: Readonly<Record<string, (...list: never[]) => unknown>> = {
  usingCtx,
  decorate,
  decorateMetadata,
  decorateParam,
};

export function hasHelper(name: string): boolean {
  return Object.hasOwn(helpers, name);
}

/** The helpers' own compiled text, on one line, under the names that oxc gives them. */
export function helperText(names: readonly string[]): string {
  if (names.length === 0) return "";
  const texts = names.map((name) => `${name}:${oneLine(String(helpers[name]))}`);
  return `var babelHelpers={${texts.join(",")}};`;
}

function oneLine(text: string): string {
  return text.replace(/\/\/.*$/gm, "").replace(/\s*\n\s*/g, " ");
}
