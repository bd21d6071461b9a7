/**
 * Installs the compiler between Node and the program's modules: ES modules and CommonJS, the program's own and its
 * dependencies', TypeScript and JavaScript. The runtime of the barrier must be in place first (barrier-contract.ts).
 * Compiles nothing itself.
 */
import { dirname } from "node:path";
import { cacheDirectory, CompileCache } from "./cache.ts";
import { installCommonJs } from "./commonjs.ts";
import { installHooks } from "./hooks.ts";
import { compilerVersion, SourceCompiler } from "./source-compiler.ts";

export interface LoaderOptions {
  /** By path, text that is loaded in place of what the file has now. */
  readonly keptSources?: Readonly<Record<string, string>> | undefined;
}

const installed = Symbol.for("maceken.loader");

/** Installs the loader once per process; further calls do nothing. Modules that were loaded before are not compiled. */
export function installLoader(options: LoaderOptions = {}): void {
  const marks = globalThis as { [installed]?: boolean };
  if (marks[installed] === true) return;
  marks[installed] = true;

  const directory = cacheDirectory(process.cwd(), dirname(process.argv[1] ?? ""));
  const settings = {
    version: compilerVersion(),
    // True if Node was started with --enable-source-maps.
    earlierMaps: process.sourceMapsEnabled,
    keptSources: options.keptSources,
  };
  const compiler = new SourceCompiler(new CompileCache(directory), settings);
  process.setSourceMapsEnabled(true);
  installHooks(compiler);
  installCommonJs(compiler);
}
