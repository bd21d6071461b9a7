/**
 * Finds out whether the decorators of a TypeScript file are the legacy ones, as in Nest, TypeORM and class-validator:
 * `experimentalDecorators` and `emitDecoratorMetadata` of the nearest tsconfig.json, with all that it extends.
 */
import { basename, dirname, join } from "node:path";
import { isTypeScript } from "./module-format.ts";
import { optionsOf } from "./tsconfig.ts";

export interface Decorators {
  /** Whether types are kept for `Reflect.getMetadata`. */
  readonly metadata: boolean;
  /** Whether the type of a field that may be null counts as `Object`. */
  readonly strictNulls: boolean;
}

const byFolder = new Map<string, Decorators | undefined>();

/** Returns undefined if the file has no legacy decorators. */
export function decoratorsOf(filename: string, code: string): Decorators | undefined {
  return isTypeScript(filename) && code.includes("@") ? decoratorsIn(dirname(filename)) : undefined;
}

function decoratorsIn(folder: string): Decorators | undefined {
  return byFolder.getOrInsertComputed(folder, () => {
    const options = optionsOf(join(folder, "tsconfig.json"));
    if (options !== undefined) {
      if (options.experimentalDecorators !== true) return undefined;
      const strictNulls = options.strictNullChecks ?? options.strict ?? false;
      return { metadata: options.emitDecoratorMetadata === true, strictNulls };
    }
    const parent = dirname(folder);
    return parent === folder || basename(parent) === "node_modules" ? undefined : decoratorsIn(parent);
  });
}
