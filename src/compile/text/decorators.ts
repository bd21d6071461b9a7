/**
 * Finds out whether the decorators of a TypeScript file are the legacy ones, as in Nest, TypeORM and class-validator:
 * `experimentalDecorators` and `emitDecoratorMetadata` of the nearest tsconfig.json, with all that it extends.
 */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, dirname, join } from "node:path";
import { isTypeScript } from "./module-format.ts";

export interface Decorators {
  /** Whether types are kept for `Reflect.getMetadata`. */
  readonly metadata: boolean;
  /** Whether the type of a field that may be null counts as `Object`. */
  readonly strictNulls: boolean;
}

interface CompilerOptions {
  readonly experimentalDecorators?: boolean;
  readonly emitDecoratorMetadata?: boolean;
  readonly strict?: boolean;
  readonly strictNullChecks?: boolean;
}

const byFolder = new Map<string, Decorators | undefined>();

/** Returns undefined if the file has no legacy decorators. */
export function decoratorsOf(filename: string, code: string): Decorators | undefined {
  return isTypeScript(filename) && code.includes("@") ? decoratorsIn(dirname(filename)) : undefined;
}

function decoratorsIn(folder: string): Decorators | undefined {
  if (byFolder.has(folder)) return byFolder.get(folder);
  const parent = dirname(folder);
  const options = optionsOf(join(folder, "tsconfig.json"), 0);
  const found =
    options !== undefined
      ? settingsOf(options)
      : parent === folder || basename(parent) === "node_modules"
        ? undefined
        : decoratorsIn(parent);
  byFolder.set(folder, found);
  return found;
}

function settingsOf(options: CompilerOptions): Decorators | undefined {
  if (options.experimentalDecorators !== true) return undefined;
  const strictNulls = options.strictNullChecks ?? options.strict ?? false;
  return { metadata: options.emitDecoratorMetadata === true, strictNulls };
}

const maxDepth = 20;

function optionsOf(path: string, depth: number): CompilerOptions | undefined {
  let config: { extends?: string | string[]; compilerOptions?: CompilerOptions };
  try {
    config = parse(readFileSync(path, "utf8")) as typeof config;
  } catch {
    return undefined;
  }
  let options: CompilerOptions = {};
  if (depth < maxDepth)
    for (const base of [config.extends ?? []].flat()) options = { ...options, ...baseOptions(path, base, depth + 1) };
  return { ...options, ...config.compilerOptions };
}

function baseOptions(path: string, base: string, depth: number): CompilerOptions | undefined {
  if (/^\.{0,2}\//.test(base)) {
    const file = base.startsWith("/") ? base : join(dirname(path), base);
    return optionsOf(file, depth) ?? optionsOf(`${file}.json`, depth);
  }
  const require = createRequire(path);
  for (const name of [base, `${base}.json`, `${base}/tsconfig.json`]) {
    try {
      const file = require.resolve(name);
      if (file.endsWith(".json")) return optionsOf(file, depth);
    } catch {
      // Try the next spelling of the name.
    }
  }
  return undefined;
}

/** JSON with comments and commas at the end of lists. */
function parse(text: string): unknown {
  const strings = /("(?:\\.|[^"\\])*")/;
  const bare = text.replace(new RegExp(`${strings.source}|//.*|/\\*[^]*?\\*/`, "g"), "$1");
  return JSON.parse(bare.replace(new RegExp(`${strings.source}|,(?=\\s*[}\\]])`, "g"), "$1"));
}
