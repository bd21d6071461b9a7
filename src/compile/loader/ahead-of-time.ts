/**
 * Fills the cache of compiled modules before the program's first start, such as while an image is built.
 */
import { declaredFormat } from "../text/module-format.ts";
import { CompileCache } from "./cache.ts";
import { reachableModules } from "./reachable-modules.ts";
import { compilerVersion, SourceCompiler } from "./source-compiler.ts";

export interface CompiledAhead {
  readonly modules: number;
  /** Modules that cannot be compiled. They matter only if the program loads them. */
  readonly failed: readonly { readonly filename: string; readonly error: unknown }[];
}

/** `starts`: absolute paths of files and folders. Uses the same settings, and so the same entries, as the loader. */
export function compileAhead(starts: readonly string[], directory: string): CompiledAhead {
  const cache = new CompileCache(directory);
  const settings = { version: compilerVersion(), dependencyMaps: false };
  // Whether Node will be started with --enable-source-maps is not known yet.
  const compilers = [false, true].map((earlierMaps) => new SourceCompiler(cache, { ...settings, earlierMaps }));
  const failed: { filename: string; error: unknown }[] = [];
  let modules = 0;
  for (const { filename, source } of reachableModules(starts)) {
    try {
      for (const compiler of compilers) compiler.compile(filename, source, declaredFormat(filename));
      modules++;
    } catch (error) {
      failed.push({ filename, error });
    }
  }
  return { modules, failed };
}
