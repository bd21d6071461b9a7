/**
 * Fills the cache of compiled modules before the program's first start, such as while an image is built.
 */
import { declaredFormat } from "../text/module-format.ts";
import { warningsIn } from "../text/warnings.ts";
import { CompileCache } from "./cache.ts";
import { reachableModules } from "./reachable-modules.ts";
import { compilerVersion } from "./runtime-files.ts";
import { SourceCompiler } from "./source-compiler.ts";

export interface CompiledAhead {
  readonly modules: number;
  /** Modules that cannot be compiled. They matter only if the program loads them. */
  readonly failed: readonly { readonly filename: string; readonly error: unknown }[];
  /** What the modules will print when they load, each with its file and line. */
  readonly warnings: readonly string[];
}

/** `starts`: absolute paths of files and folders. Uses the same settings, and so the same entries, as the loader. */
export function compileAhead(starts: readonly string[], directory: string): CompiledAhead {
  const cache = new CompileCache(directory);
  const version = compilerVersion();
  // Whether Node will be started with --enable-source-maps is not known yet.
  const compilers = [false, true].map((earlierMaps) => new SourceCompiler(cache, { version, earlierMaps }));
  const failed: { filename: string; error: unknown }[] = [];
  const warnings = new Set<string>();
  let modules = 0;
  for (const { filename, source } of reachableModules(starts)) {
    try {
      for (const compiler of compilers)
        for (const warning of warningsIn(compiler.compile(filename, source, declaredFormat(filename)).code))
          warnings.add(warning);
      modules++;
    } catch (error) {
      failed.push({ filename, error });
    }
  }
  return { modules, failed, warnings: [...warnings] };
}
