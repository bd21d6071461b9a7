/**
 * ES module hooks for versions of Node without `module.registerHooks`. Node runs this file on a separate thread, so it
 * is small and starts quickly. The main thread handles CommonJS (commonjs.ts).
 */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import type { LoadFnOutput, LoadHookContext, ResolveFnOutput, ResolveHookContext } from "node:module";
import { fileURLToPath } from "node:url";
import { sumLoadedHelpersIn } from "../../base/hash.ts";
import { declaredFormat, isCompilable, isRetired } from "../text/module-format.ts";
import { barrierName } from "../writes/barrier-contract.ts";
import { CompileCache } from "./cache.ts";
import { isNotFound, otherSpecifiers } from "./other-specifiers.ts";
import { resolvedInOwnSpelling } from "./own-spelling.ts";
import { isRuntimeFile } from "./runtime-files.ts";
import { SourceCompiler, type SourceCompilerOptions } from "./source-compiler.ts";
import { withoutWarnings } from "./without-warnings.ts";

let compiler: SourceCompiler;

interface HookSettings {
  readonly cacheDirectory: string | undefined;
  readonly options: SourceCompilerOptions;
  readonly helpersSum: SharedArrayBuffer;
}

export function initialize(data: HookSettings): void {
  sumLoadedHelpersIn(data.helpersSum);
  compiler = new SourceCompiler(new CompileCache(data.cacheDirectory), data.options);
  offerRuntime();
}

/**
 * Loaders that are registered after this one run on this thread too, and Node loads their modules through these hooks,
 * so they are compiled. The runtime that they then need is loaded when the first of them asks for it.
 */
function offerRuntime(): void {
  const globals = globalThis as unknown as Record<string, unknown>;
  Object.defineProperty(globals, barrierName, {
    configurable: true,
    get() {
      delete globals[barrierName];
      try {
        withoutWarnings(() => createRequire(import.meta.url)("maceken/runtime"));
      } catch (error) {
        // The compiler, which shares files with the runtime, is loading it at this moment.
        if ((error as { code?: unknown }).code !== "ERR_REQUIRE_CYCLE_MODULE") throw error;
      }
      return globals[barrierName];
    },
  });
}

export async function resolve(
  specifier: string,
  context: ResolveHookContext,
  next: (specifier: string, context?: Partial<ResolveHookContext>) => ResolveFnOutput | Promise<ResolveFnOutput>,
): Promise<ResolveFnOutput> {
  try {
    return resolvedInOwnSpelling(specifier, await next(specifier, context));
  } catch (error) {
    if (!isNotFound(error)) throw error;
    for (const other of otherSpecifiers(specifier)) {
      try {
        return await next(other, context);
      } catch {
        // If every attempt fails, report the error for the specifier that the program contains.
      }
    }
    throw error;
  }
}

export async function load(
  url: string,
  context: LoadHookContext,
  next: (url: string, context?: Partial<LoadHookContext>) => LoadFnOutput | Promise<LoadFnOutput>,
): Promise<LoadFnOutput> {
  if (!url.startsWith("file:") || context.importAttributes?.["type"] !== undefined) return next(url, context);
  const filename = fileURLToPath(url);
  if (!isCompilable(filename) || isRuntimeFile(filename)) return next(url, context);
  const format = declaredFormat(filename);
  // If there is no source, Node loads the CommonJS module with the loader on the main thread.
  if (format === "commonjs") return { format, source: undefined, shortCircuit: true };
  const compiled = compiler.compile(filename, readFileSync(filename, "utf8"), format, isRetired(url));
  if (compiled.format === "commonjs") return { format: "commonjs", source: undefined, shortCircuit: true };
  return { format: "module", source: compiled.code, shortCircuit: true };
}
