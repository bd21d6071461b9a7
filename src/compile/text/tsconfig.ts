/** Reads the compiler options of a tsconfig.json, with all that it extends. */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";

export interface CompilerOptions {
  readonly experimentalDecorators?: boolean;
  readonly emitDecoratorMetadata?: boolean;
  readonly strict?: boolean;
  readonly strictNullChecks?: boolean;
  readonly baseUrl?: string;
  readonly paths?: Readonly<Record<string, readonly string[]>>;
  /** The folders of the files that have set these two options, whose paths are relative. */
  readonly baseUrlFolder?: string;
  readonly pathsFolder?: string;
}

const maxDepth = 20;

/** Undefined if the file cannot be read. */
export function optionsOf(path: string, depth = 0): CompilerOptions | undefined {
  let config: { extends?: string | string[]; compilerOptions?: CompilerOptions };
  try {
    config = parse(readFileSync(path, "utf8")) as typeof config;
  } catch {
    return undefined;
  }
  let options: CompilerOptions = {};
  if (depth < maxDepth)
    for (const base of [config.extends ?? []].flat()) options = { ...options, ...baseOptions(path, base, depth + 1) };
  const own = config.compilerOptions;
  if (own?.baseUrl !== undefined) options = { ...options, baseUrlFolder: dirname(path) };
  if (own?.paths !== undefined) options = { ...options, pathsFolder: dirname(path) };
  return { ...options, ...own };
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
