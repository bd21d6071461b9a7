/**
 * The CommonJS half of the loader. Compiles everything that `require` loads, including ES modules. It hooks into the
 * same two functions as other tools: Module._extensions and Module.prototype._compile.
 */
import { readFileSync } from "node:fs";
import Module from "node:module";
import { isAbsolute } from "node:path";
import { declaredFormat, isCompilable, type ModuleFormat, retiredFiles } from "../text/module-format.ts";
import { resolveOrOther } from "./other-specifiers.ts";
import { inOwnSpelling, namesMaceken } from "./own-spelling.ts";
import { isOwnFile, isRuntimeFile } from "./runtime-files.ts";
import type { SourceCompiler } from "./source-compiler.ts";

interface ModuleInternals {
  prototype: { _compile(this: Module, content: string, filename: string, format?: string): unknown };
  _extensions: Record<
    string,
    (module: Module & { _compile: ModuleInternals["prototype"]["_compile"] }, filename: string) => unknown
  >;
  _resolveFilename(this: unknown, request: string, ...rest: unknown[]): string;
}

export function installCommonJs(compiler: SourceCompiler): void {
  const internals = Module as unknown as ModuleInternals;
  const compile = internals.prototype._compile;
  internals.prototype._compile = function (content, filename, format) {
    // tsx turns the ES modules that are required into CommonJS. Ours would then be a second copy of maceken.
    if (format !== "module" && isOwnFile(filename) && filename.endsWith(".js"))
      return compile.call(this, readFileSync(filename, "utf8"), filename, "module");
    if (!isAbsolute(filename) || !isCompilable(filename) || isRuntimeFile(filename))
      return compile.call(this, content, filename, format);
    if (filename.endsWith("[turbopack]_runtime.js")) refuseUpdatesByEval();
    // Without a format the text decides, whatever the file's name says: tools such as Next.js compile their own text so.
    const compiled = compiler.compile(filename, content, knownFormat(format), retiredFiles.has(filename));
    return compile.call(this, compiled.code, filename, compiled.format);
  };

  for (const extension of [".ts", ".tsx", ".mts", ".cts"]) {
    const earlier = internals._extensions[extension];
    internals._extensions[extension] = (module, filename) => {
      const format = declaredFormat(filename);
      // Unlike this loader, tsx and ts-node turn `import` and `export` into CommonJS. Their output passes through
      // `_compile`.
      if (format === "commonjs" && earlier !== undefined) return earlier(module, filename);
      return module._compile(readFileSync(filename, "utf8"), filename, format);
    };
  }

  const resolveFilename = internals._resolveFilename;
  internals._resolveFilename = function (request, ...rest) {
    return resolveOrOther(request, (each) => {
      const filename = resolveFilename.call(this, each, ...rest);
      return namesMaceken(each) ? inOwnSpelling(filename) : filename;
    });
  };
}

/**
 * `next dev` passes edited modules to a global function of Turbopack, which runs them with `eval`, where no loader sees
 * them. If there is no such function, it loads their files again.
 */
function refuseUpdatesByEval(): void {
  Object.defineProperty(globalThis, "__turbopack_server_hmr_apply__", { configurable: true, get() {}, set() {} });
}

function knownFormat(format: string | undefined): ModuleFormat | undefined {
  return format === "module" || format === "commonjs" ? format : undefined;
}
