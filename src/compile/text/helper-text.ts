/**
 * The helpers that the generated code of oxc expects, as text for the module's first line, so that compiled modules
 * import nothing: one for `using`, and three for legacy decorators, which do what TypeScript's own do.
 */
import { usingCtx } from "./using-helper.ts";

type Decorator = (target: object, key?: PropertyKey, descriptor?: unknown) => unknown;
type Metadata = {
  decorate?(decorators: readonly Decorator[], target: object, key?: PropertyKey, descriptor?: unknown): unknown;
  metadata?(key: string, value: unknown): Decorator;
};

/**
 * Without `key`, the target is a class. `descriptor` is null for a method, and undefined for a field. What a decorator
 * returns takes the place of what it got.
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
